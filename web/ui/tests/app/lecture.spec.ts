// SPDX-License-Identifier: MIT
// What a lecturer relies on: a remote, buttons that stay in place, a table that scrolls, and a true status.
import type { Page } from "@playwright/test";
import { expect, test } from "../fixtures";
import { partsOf } from "./page";

const orders = (count: number) =>
  Array.from({ length: count }, (_, index) => `${1_000_000_000 + index * 100_000_000}:propose:1:v${index + 2}`).join();

/** Returns the texts, messages and signs on the stage, without their places. */
const sight = (page: Page) =>
  page.locator(".stage-ring, .stage-log").evaluateAll((parts) =>
    parts
      .flatMap((part) => [part, ...part.querySelectorAll("*")])
      .map((each) => [
        each.getAttribute("class"),
        each.getAttribute("data-message"),
        each.children.length || each.textContent,
      ])
      .join(),
  );

test("a remote steps visibly, whatever has the focus @firefox", async ({ page, labUrl }) => {
  const { button, slider } = partsOf(page);
  const speed = page.getByLabel("Speed");
  async function step(key: string) {
    const [time, before] = [await slider.inputValue(), await sight(page)];
    await page.keyboard.press(key);
    await expect(slider).not.toHaveValue(time);
    expect(await sight(page), `${key} at ${time}`).not.toBe(before);
  }
  await page.goto(`${labUrl}#play=log&do=${orders(3)}&at=0`);
  for (const control of [speed, button("Copy link"), page.getByLabel("Protocol"), slider]) {
    await control.focus();
    await step("PageDown");
    await page.keyboard.press("f");
    await expect(page.locator(".page-header")).toBeHidden();
    for (const key of ["PageDown", "ArrowRight", "PageUp"]) await step(key);
    await page.keyboard.press("f");
    await expect(page.locator(".page-header")).toBeVisible();
  }
  await expect(speed).toHaveValue("1");
  await expect(page.getByLabel("Protocol")).toHaveValue("log");
  for (const run of [
    `play=log&do=${orders(3)}&at=999000000`,
    "play=register&do=200000000:propose:1:tea&at=200000000",
  ]) {
    await page.goto(`${labUrl}#${run}`);
    await expect(slider).toHaveValue(run.replace(/.*=/, ""));
    for (let count = 0; count < 12; count++) await step("PageDown");
    for (let count = 0; count < 8; count++) await step("PageUp");
  }
});

test("a double click on Crash only crashes, and no button moves", async ({ page, labUrl }) => {
  const { tool, node } = partsOf(page);
  const places = () =>
    page
      .locator(".tools-selection button")
      .evaluateAll((all) => all.map((each) => each.getBoundingClientRect().toJSON()));
  for (const [protocol, view] of [
    ["synod", "Shift"],
    ["log", "Shift"],
    ["log", "f"],
  ] as const) {
    await page.goto(`${labUrl}#play=${protocol}&seed=${view.length}&at=1000000000`);
    await node(2).click();
    await page.keyboard.press(view);
    await tool("Isolate").scrollIntoViewIfNeeded();
    const before = await places();
    await tool("Crash").dblclick({ delay: 60 });
    await expect(tool("Restart")).toBeVisible();
    await expect(tool("Freeze")).toBeDisabled();
    expect(await places()).toEqual(before);
    await tool("Isolate").click();
    await expect(page).toHaveURL(/do=\d+:crash:2,\d+:cut:/);
    expect(await places()).toEqual(before);
  }
});

test("the table scrolls to the first slot, and back", async ({ page, labUrl }) => {
  const { button } = partsOf(page);
  const heads = page.locator(".log-grid thead th");
  await page.goto(`${labUrl}#play=log&do=${orders(11)}&at=3000000000`);
  await expect(heads.last()).toHaveText("13");
  await expect(button("Scroll forward")).toBeDisabled();
  await heads.last().hover();
  await page.mouse.wheel(-2000, 0);
  await expect(heads.nth(1)).toHaveText("1");
  await expect(page.locator('.log-grid [data-row="3"] td').nth(1)).toContainText(/v2.*knows it is chosen/);
  await button("Scroll forward").click();
  await expect(heads.nth(1)).not.toHaveText("1");
  await button("Scroll back").click();
  await expect(heads.nth(1)).toHaveText("1");
});

test("a request that waits is named, with its cause", async ({ page, labUrl }) => {
  const { button, status, hurry } = partsOf(page);
  const texts = {
    "log&do=900000000:crash:2,900000000:crash:3,2000000000:propose:1:tea":
      "at n1 waits for a quorum: it needs 2 working voters, and has 1",
    "synod&holdTimers=1&do=0:propose:1:tea,5000000:drop:1,5000000:drop:2": "at n1 still waits for its answer",
    "synod&do=7:propose:1:tea": "All is quiet",
  };
  for (const [run, text] of Object.entries(texts)) {
    await page.goto(`${labUrl}#play=${run}`);
    await hurry();
    await button("Play").click();
    await expect(status).toContainText(text);
  }
});

// SPDX-License-Identifier: MIT
// Home, links and history in Chromium, and the page in browsers that lack something.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { lessons } from "../../lab/lessons";
import { puzzles } from "../../lab/puzzles";
import { expect, expectAccessible, test } from "../fixtures";
import { builtPage } from "../support/places";
import { partsOf } from "./page";

test("reload, Back and Forward return to the moment, and a bad link says why @thorough", async ({ page, labUrl }) => {
  const { button, tool, node, status, slider, hurry, expectLastAction } = partsOf(page);
  await page.goto(labUrl);
  await button("Switch to the dark theme").click();
  await expectAccessible(page);
  await page.getByRole("link", { name: "Open the playground" }).click();
  await hurry();
  await node(1).click();
  await tool("Propose tea").click();
  await expect(status).toHaveAttribute("data-state", "resting");
  const time = await slider.inputValue();
  await page.reload();
  await expect(slider).toHaveValue(time);
  await expect(page.locator("html")).toHaveCSS("color-scheme", "dark");
  await page.getByRole("combobox", { name: "Nodes", exact: true }).selectOption("7");
  await expect(node(7)).toBeVisible();
  await page.goBack();
  await expect(slider).toHaveValue(time);
  await expect(status).toContainText("tea");
  await page.goBack();
  await page.getByLabel("Seed, or options").fill("decree sim --calm --seconds 100ms --operations 10 --trace | less");
  await button("Open").click();
  await expect(page.getByText("The checkers find nothing")).toBeVisible();

  await page.goto(`${labUrl}#puzzle=${puzzles[0]?.id}`);
  await node(3).click();
  await tool("Propose water").click();
  await expectLastAction({ value: "water" });
  expect(page.url()).toMatch(/#puzzle=[\w-]+&scene=1&step=1&do=\d+:propose:3:water&at=\d+$/);
  await page.goBack();
  // Wait for the URL, because goBack() also returns when the running lab only rewrites the old address.
  await page.waitForURL(/#sim=/);
  await page.goForward();
  await page.getByRole("tab", { name: "Actions" }).click();
  await expect(page.locator(".action-list li")).toHaveText([/water/]);

  const reasons = {
    "lesson=<b>x": "no lesson “<b>x”",
    [`lesson=${lessons[0]?.id}&scene=99`]: "scene 99",
    "play=synod&do=0:drop:9": "not under way",
    "sim=--nonsense": "nonsense",
  };
  for (const [hash, reason] of Object.entries(reasons)) {
    await page.goto(`${labUrl}#${hash}`);
    await expect(page.getByRole("alert")).toContainText(reason);
  }
});

test("the lab works without storage, and copies its link without the clipboard's API", async ({ page, labUrl }) => {
  const { button } = partsOf(page);
  await page.addInitScript(() => {
    Object.defineProperty(navigator, "clipboard", { value: undefined });
    Object.defineProperty(window, "localStorage", {
      get() {
        throw new DOMException("Access is denied.", "SecurityError");
      },
    });
  });
  await page.goto(`${labUrl}#play=synod&at=5`);
  await button("Switch to the dark theme").click();
  await expect(page.locator("html")).toHaveCSS("color-scheme", "dark");
  await button("Copy link").click();
  await expect(page.getByRole("alert")).toContainText("127.0.0.1 means “this computer”");
  await button("n1").click();
  await page.getByLabel("Your own value").press("Control+v");
  await expect(page.getByLabel("Your own value")).toHaveValue(`${labUrl}#play=synod&nodes=3&seed=1&at=5`);
});

test("as a file, the page says how to serve it", async ({ page, expectedErrors }) => {
  expectedErrors.push(/main\.js/);
  await page.goto(pathToFileURL(join(builtPage("lab"), "index.html")).href);
  await page.evaluate(() => {
    for (const animation of document.getAnimations()) animation.finish();
  });
  await expect(page.getByText("It needs a web server")).toHaveCSS("opacity", "1");
});

test.describe("without JavaScript", () => {
  test.use({ javaScriptEnabled: false });

  test("the page is painted, and says what it needs", async ({ page, labUrl }) => {
    await page.goto(labUrl);
    await expect(page.getByRole("heading")).toHaveText("See how computers agree");
    await expect(page.locator("noscript p")).toBeVisible();
    await expect(page.getByText("It needs a web server")).toBeHidden();
  });
});

test("the whole lab is below 1 MB, even from a server that compresses nothing", () => {
  const folder = builtPage("lab");
  const names = readdirSync(folder).filter((name) => !name.startsWith("words."));
  expect(names.reduce((sum, name) => sum + readFileSync(join(folder, name)).length, 0)).toBeLessThan(1_000_000);
});

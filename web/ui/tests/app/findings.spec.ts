// SPDX-License-Identifier: MIT
// What the page says and marks when a run of the simulator fails.
import type { Page } from "@playwright/test";
import { linkToHash } from "../../lab/app/link";
import { findFailure, RULES } from "../../lab/app/rules";
import { wrongAnswer } from "../../lab/views/wrong-answer";
import { expect, expectAccessible, test } from "../fixtures";
import { openRun } from "../open-run";
import { partsOf } from "./page";

/** Opens the first run that fails without this rule, and goes to its violation. */
async function goToViolation(page: Page, labUrl: string, name: string): Promise<void> {
  const rule = RULES.find((each) => each.name === name);
  const found = rule && (await findFailure(openRun, rule, 1, (seed) => seed <= 40));
  if (!found) throw new Error(`no early seed exposes the rule ${name}`);
  await page.goto(labUrl + linkToHash({ setup: found.setup, actions: [], at: 0 }));
  await partsOf(page).button("Go to the violation").click();
}

test("a wrong decision has its node, and a mark in the table @thorough", async ({ page, labUrl }) => {
  await goToViolation(page, labUrl, "sync");
  const last = page.locator(".harm-list button").last();
  await expect(last).toHaveText(/ms n\d takes .* as decided for slot \d+/);
  const [, node, value, slot] = /n(\d) takes “(.*)”.* slot (\d+)/.exec(await last.innerText()) ?? [];
  await expect(page.getByRole("alert")).toContainText(new RegExp(`“${value}” in \\S+, as n${node} believes`));
  await expect(page.locator(".log-grid thead .is-harmed")).toHaveText(`${slot} went wrong`);
  const cell = page.locator(`.log-grid [data-row="${node}"] .is-harmed`);
  await expect(cell).toContainText(String(value));
  await expect(cell).toHaveAttribute("data-state", "decided");
  await expectAccessible(page);
});

test("a stale read has an alarm that names the read and the write @thorough", async ({ page, labUrl }) => {
  const { slider, status } = partsOf(page);
  const story =
    /n\d answers a read with “k\d+=\d+”.* before that request began, n\d had confirmed the write “k\d+=\d+”/;
  await goToViolation(page, labUrl, "read");
  await expect(page.getByRole("alert")).toContainText(story);
  await expect(page.getByRole("alert")).not.toContainText("The run ends here");
  await expect(page.locator(".ring-plate.is-alarm")).toContainText(/n\d has answered/);
  const events = page.locator(".harm-list button");
  await expect(events).toHaveText([/ms n\d confirms the write/, /ms n\d answers a read/]);
  await expectAccessible(page);
  await page.keyboard.press("f");
  await expect(status).toContainText(story);
  await page.keyboard.press("f");
  const time = await slider.inputValue();
  await events.first().click();
  await expect(page.getByRole("alert")).toHaveCount(0);
  await events.last().click();
  await expect(slider).toHaveValue(time);
});

test("an answer is called outdated only if the report proves that", () => {
  const missed = (operations: string) =>
    wrongAnswer({ checker: "linearizability", text: `key 2: no order explains the last of: ${operations}` })?.missed
      ?.value;
  const read = (value: number) => `c2@n1[5.000,6.000]read=${value}`;
  expect(missed(`c5@n3[1.000,4.000]swap 5=3 ${read(3)}`)).toBe(5);
  expect(missed(`c5@n3[1.000,2.000]put 3 c5@n3[3.000,4.000]put 5 ${read(3)}`)).toBe(5);
  expect(missed(`c5@n3[1.000,4.000]put 5 ${read(0)}`)).toBe(5);
  expect(missed(`c5@n3[1.000,5.000]swap 5=3 ${read(3)}`), "the write may overlap the read").toBeUndefined();
  expect(missed(`c4@n3[1.000,3.500]put 3 c5@n3[3.000,4.000]put 5 ${read(3)}`), "the writes overlap").toBeUndefined();
  expect(missed(`c5@n3[1.000,4.000]put 5 ${read(3)}`), "the report lacks the older write").toBeUndefined();
  expect(missed(`c5@n3[1.000,4.000]read=5 ${read(0)}`), "a read is no write").toBeUndefined();
});

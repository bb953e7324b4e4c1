// SPDX-License-Identifier: MIT
// What the page says and marks when a run of the simulator fails.
import type { Page } from "@playwright/test";
import { linkToHash } from "../../lab/app/link";
import { findFailure, RULES } from "../../lab/app/rules";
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

// SPDX-License-Identifier: MIT
// Runs of the simulator: the table of the log, the broken rules, and the way from a rule to a link.
import { findFailure, RULES } from "../../lab/app/rules";
import { TIME_MAX } from "../../lab/run/limits";
import { logTable, SLOTS_MAX } from "../../lab/views/log-model";
import { lastChoices } from "../../lab/views/quorums";
import { harmEvents, harmOf } from "../../lab/views/violation";
import { expect, expectAccessible, test } from "../fixtures";
import { openRun } from "../open-run";
import { partsOf } from "./page";

const MIXED = "--calm --seconds 300ms --operations 100 --register-clients 3 --keys 1 --crash 100ms --loss 0.1";

test("beside registers, the table and the ring show only the log", async () => {
  for (const seed of [1, 2]) {
    const options = `${MIXED} --seed ${seed}`.split(" ");
    const run = await openRun({ setup: { protocol: "sim", options }, actions: [] });
    await run.reach(TIME_MAX);
    const { chosen } = run.moment(run.horizon);
    const ofLog = chosen.filter(({ key }) => key === undefined);
    const shareNumbers = chosen.some(({ key, slot }) => key !== undefined && ofLog.some((each) => each.slot === slot));
    expect(shareNumbers, "the run has both kinds of traffic").toBe(true);
    const wrong = chosen.filter(({ at }) => {
      const now = run.moment(at);
      const { slots, chosen: cells, rows } = logTable(now, SLOTS_MAX);
      const expected = slots.map((slot) => ofLog.filter((each) => each.slot === slot && each.at <= at));
      const votes = rows.flatMap((row) => row.cells.flatMap(({ vote }) => vote ?? []));
      const isOfRegister = [...votes, ...lastChoices(now)].some(({ key }) => key !== undefined);
      return isOfRegister || JSON.stringify(cells) !== JSON.stringify(expected);
    });
    expect(wrong).toEqual([]);
  }
});

test("each broken rule has a run that fails, which the shipped code passes @thorough", async () => {
  for (const rule of RULES) {
    const found = await findFailure(openRun, rule, 1, (seed) => seed <= 40);
    if (!found) throw new Error(`no early seed exposes ${rule.mutant}; tune its options`);
    const [broken, shipped] = await Promise.all(
      [rule.mutant, undefined].map((mutant) => openRun({ setup: { ...found.setup, mutant }, actions: [] })),
    );
    await Promise.all([broken?.reach(TIME_MAX), shipped?.reach(TIME_MAX)]);
    expect(shipped?.moment(TIME_MAX).violation, rule.name).toBeUndefined();
    const last = broken?.moment(TIME_MAX);
    if (!broken || !last?.violation) throw new Error(`${rule.mutant} does not fail again`);
    expect(harmOf(last, last.violation), rule.name).not.toBe("other");
    const [first] = harmEvents(broken, last, last.violation);
    expect(first?.text, `${rule.name} has a node and a place`).toMatch(/^n\d.* (slot |version |“k)\d/);
  }
});

test("a student breaks a rule, reads what goes wrong, and shares the moment @thorough @firefox", async ({
  page,
  labUrl,
}) => {
  const { button, slider, status } = partsOf(page);
  const panel = page.locator("#panel");
  await page.goto(labUrl);
  await page.getByLabel("Rule to break").selectOption("A leader needs a quorum of promises");
  await button("Find a run that fails").click();
  await expect(page.getByRole("alert")).toContainText(/Two values are (chosen|decided)!/);
  await expect(panel).toContainText("breaks a rule: A leader needs a quorum of promises");
  await expect(panel).toContainText("one promise too few");
  const events = panel.locator(".harm-list button");
  await expect(events).toHaveText([/ms n\d.* for slot \d+/, /ms n\d.* for slot \d+/]);
  const slot = /slot (\d+)/.exec(await events.first().innerText())?.[1];
  await expect(page.locator(".log-grid thead").getByText(`${slot} went wrong`)).toBeVisible();
  await expectAccessible(page);

  const [link, time] = [page.url(), await slider.inputValue()];
  await events.first().click();
  await expect(status).not.toHaveAttribute("data-state", "violated");
  await page.goto("about:blank");
  await page.goto(link);
  await expect(slider).toHaveValue(time);
  await expect(status).toHaveAttribute("data-state", "violated");

  await page.getByLabel("Seed, or options").fill("--calm --seconds 100ms --operations 10");
  await button("Open").click();
  await expect(panel).toContainText("The mistake does harm only in some runs");
  expect(page.url()).toContain("mutant=prepare_quorum_one_short");
  await page.getByLabel("Rule to break").selectOption("A decision needs a quorum of votes");
  await button("Find a run that fails").click();
  await expect(page.getByRole("alert")).toContainText("A slot is decided without a quorum!");
  await expect(page.getByRole("alert").getByText("expected votes in one ballot")).toBeHidden();
});

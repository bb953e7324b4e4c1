// SPDX-License-Identifier: MIT
// Each task has a solution with the tools of its scene, waiting solves none, and the texts say what really happens.
import { isTask } from "../../lab/guide/referee";
import { lessons } from "../../lab/lessons";
import { drinks, knowsDecision, leaders, nodeOf, successes } from "../../lab/lessons/facts";
import { handOver } from "../../lab/lessons/hand";
import type { Moment } from "../../lab/run/recording";
import { MILLISECOND } from "../../lab/run/script";
import { logTable } from "../../lab/views/log-model";
import { expect, test } from "../fixtures";
import { sitDown } from "./sitting";

const slots = (now: Moment) =>
  drinks(now)
    .map(({ slot, value }) => `${slot} ${value}`)
    .join(", ");
const leading = (now: Moment) =>
  leaders(now)
    .map(({ id }) => id)
    .join();
const votes = (now: Moment) => now.nodes.map(({ acceptor }) => acceptor.votes.at(-1)?.value ?? "-").join(" ");
const gapOfThird = (now: Moment) =>
  logTable(now, 4)
    .rows[2]?.cells.slice(0, 3)
    .map(({ state }) => state)
    .join(" ");

/**
 * For each scene: a function that describes the cluster, its result according to the story, and its result according to
 * the outcome.
 */
const CLAIMS: Record<string, [(now: Moment) => unknown, unknown, unknown]> = {
  "one-phase 2": [votes, "tea coffee water", "tea coffee water"],
  "one-phase 3": [votes, "tea tea -", "tea coffee coffee"],
  "promises 2": [(now) => [votes(now), now.nodes.some(knowsDecision)], ["tea tea -", false], ["tea tea tea", false]],
  "duels 2": [(now) => nodeOf(now, 3).acceptor.promised, "1.n3", "2.n2"],
  "duels 3": [votes, "- tea -", "coffee tea coffee"],
  "quorums 2": [(now) => now.chosen[0]?.voters, [1, 2], [1, 2]],
  "register 1": [(now) => now.answers.map(({ rounds }) => rounds), [], [2, 1]],
  "register 2": [(now) => successes(now, "read")[0]?.value, undefined, "water"],
  "log 2": [(now) => now.chosen.map(({ special, value }) => special ?? value), ["members"], ["members", "tea"]],
  "log 3": [gapOfThird, "decided missing voted", "decided missing voted"],
  "log 4": [slots, "2 tea", "2 tea, 3 coffee, 4 water"],
  "fail-over 1": [slots, "2 tea", "2 tea, 3 coffee"],
  "fail-over 3": [(now) => [slots(now), leaders(now).length], ["2 tea, 3 coffee", 2], ["2 tea, 3 coffee, 4 water", 1]],
  "partitions 1": [leading, "1", "1"],
  "partitions 2": [leading, "1", "2"],
  "partitions 3": [
    (now) => [slots(now), votes(now), leading(now)],
    ["2 tea, 3 coffee", "coffee tea coffee coffee coffee", ""],
    ["2 tea, 3 coffee, 4 water", "coffee water water water coffee", "2"],
  ],
  "members 1": [(now) => now.members.voters, [1, 2, 3], [1, 2, 3, 4]],
};

async function solveScene(name: string): Promise<void> {
  const { scene, run, start, referee, tasks } = await sitDown(name);
  const prepared = run.script.actions.length;
  const opening = run.moment(start);
  let at = start;
  for (const task of tasks) {
    const index = scene.steps.indexOf(task);
    const later = at + 2000 * MILLISECOND;
    await run.reach(later);
    expect([referee.verdict(later).open, referee.deadEnd(later)], `${name}, idle`).toEqual([index, undefined]);
    const hand = handOver(run, at);
    await task.solve(hand);
    await hand.until((now) => referee.verdict(now.at).open > index);
    at = referee.verdict(hand.now.at).since;
  }
  for (let time = start; time < at; time = run.next(time) ?? at) {
    if (referee.deadEnd(time)) throw new Error(`${name}: the solution passes a dead end at ${time}`);
  }
  expect(scene.tools).toEqual(expect.arrayContaining(run.script.actions.slice(prepared).map((action) => action.do)));
  const [view, ...claimed] = CLAIMS[name] ?? [];
  if (view) expect([view(opening), view(run.moment(at))], name).toEqual(claimed);
}

for (const { id, scenes } of lessons) {
  test(`${id}: the solutions count, and waiting does not`, async () => {
    for (const index of scenes.keys()) await solveScene(`${id} ${index + 1}`);
    expect(scenes.at(-1)?.steps.map(isTask).at(-1), "the last step is a task").toBe(true);
  });
}

test("all texts exist, are short, and name real controls", () => {
  const steps = lessons.flatMap(({ scenes }) => scenes.flatMap((scene) => scene.steps));
  const texts = steps.flatMap((step) =>
    isTask(step)
      ? [step.story, step.goal, step.outcome, ...step.hints]
      : [step.question, ...step.choices.flatMap(({ text, reason }) => [text, reason])],
  );
  const isFaulty = (text: string) =>
    /[{}]|^\w+\.\w|\bp[12][ab]\b|scout|PreVote/.test(text) || text.split(/\s+/).length > 60;
  expect(texts.map((text) => text()).filter(isFaulty)).toEqual([]);
});

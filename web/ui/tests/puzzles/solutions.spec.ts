// SPDX-License-Identifier: MIT
// Each solution breaks its mutant, and does not break the shipped code.
import type { Hand, Question, Scene, Task } from "../../lab/lessons/exercise";
import { handOver } from "../../lab/lessons/hand";
import { puzzles } from "../../lab/puzzles";
import { catalogue } from "../../lab/puzzles/catalogue";
import { deliverAll, type Move, playMove, playMoves } from "../../lab/puzzles/moves";
import { MILLISECOND } from "../../lab/run/script";
import { expect, test } from "../fixtures";
import { openRun } from "../open-run";

const LONG = 400 * MILLISECOND;

async function begin(index: number, code: "mutant" | "shipped") {
  const scene = puzzles[index]?.scenes[0] as Scene;
  const run = await openRun({
    setup: code === "mutant" ? scene.setup : { ...scene.setup, mutant: undefined },
    actions: [],
  });
  const hand = handOver(run);
  await scene.prepare?.(hand);
  const [task, question] = scene.steps as [Task, Question];
  return { scene, run, hand, task, question };
}

function candidates(hand: Hand, move: Extract<Move, { type: string }>) {
  return hand.now.flights.filter(
    ({ type, from, to, ballot }) =>
      type === move.type && from === move.from && to === move.to && ballot === (move.ballot ?? ballot),
  );
}

for (const [index, { number, solution }] of catalogue.entries()) {
  test(`puzzle ${number}: the solution breaks the mutant`, async () => {
    const { scene, run, hand, task, question } = await begin(index, "mutant");
    expect(task.isDone(hand.now, run, 0)).toBe(false);
    await task.solve(hand);
    expect(task.isDone(hand.now, run, 0)).toBe(true);
    expect(hand.now.violation?.conflict?.map(({ value }) => value).sort()).toEqual(["coffee", "tea"]);
    expect(solution.filter((move) => !scene.tools?.includes(move.do))).toEqual([]);
    expect(question.choices.filter(({ isRight }) => isRight)).toHaveLength(1);
    expect(run.mutation?.[0]?.lines.join("\n")).toMatch(/^\+/m);
  });

  test(`puzzle ${number}: a slow player can follow the last hint`, async () => {
    const { run, hand, task } = await begin(index, "mutant");
    for (const move of solution) {
      if (hand.now.violation) break; // a heartbeat can bring a decision before the player does
      expect(task.deadEnd?.(hand.now, run, 0)).toBeUndefined();
      if ("type" in move) expect(candidates(hand, move).filter(({ copyOf }) => !copyOf).length).toBeLessThan(2);
      await playMove(hand, move);
      await hand.wait(LONG);
    }
    expect(task.isDone(hand.now, run, 0)).toBe(true);
  });

  test(`puzzle ${number}: the shipped code survives the same moves`, async () => {
    const { hand } = await begin(index, "shipped");
    for (const move of solution) {
      // Skip a move whose message does not exist, because the shipped code never sends some of them.
      if (!("type" in move) || candidates(hand, move).length > 0) await playMove(hand, move);
    }
    await hand.wait(LONG);
    await deliverAll(hand);
    expect(hand.now.violation).toBeUndefined();
    expect(hand.now.chosen.filter(({ special }) => !special)).not.toEqual([]);
  });
}

test("a decision that all nodes know is a dead end", async () => {
  const { run, hand, task } = await begin(1, "mutant");
  await playMoves(hand, [{ do: "propose", node: 1, value: "tea" }]);
  await deliverAll(hand);
  expect(task.deadEnd?.(hand.now, run, 0)).toContain("Too many nodes know the decision");
});

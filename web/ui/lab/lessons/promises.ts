// SPDX-License-Identifier: MIT
// Lesson 2: phase 1 finds a chosen value, even after a crash.

import english from "../../words/en/lesson-promises.json" with { type: "json" };
import type { Scene } from "./exercise";
import { isExhausted, knowsDecision, nodeOf, proposals } from "./facts";
import { lessonWords } from "./lesson-words";
import { BY_HAND, carry, chooseWith, dropAll, getPromise, propose, rest } from "./moves";

const { lesson, question, say, task } = lessonWords("promises", english);

const bothPhases: Scene = {
  setup: BY_HAND,
  tools: ["deliver"],
  async prepare(hand) {
    await propose(hand, 1, "tea");
    await rest(hand);
  },
  steps: [
    task("prepare", {
      isDone: (now) => nodeOf(now, 1).proposer.phase === "phase2",
      solve: (hand) => getPromise(hand, 1, 2),
    }),
    task("accept", {
      isDone: (now) => knowsDecision(nodeOf(now, 1)),
      async solve(hand) {
        await carry(hand, "accept", 1, 2);
        await carry(hand, "accepted", 2, 1);
      },
    }),
  ],
};

const witness: Scene = {
  setup: BY_HAND,
  tools: ["propose", "deliver"],
  async prepare(hand) {
    await chooseWith(hand, 1, 2, "tea");
    await dropAll(hand);
    await hand.act({ do: "crash", node: 1 }, { do: "crash", node: 2 });
    await rest(hand);
    await hand.act({ do: "restart", node: 2 });
    await rest(hand);
  },
  steps: [
    { ...question("crash", "c"), hides: "chosen" },
    task("coffee", {
      isDone: (now) =>
        proposals(now).some(({ node, value }) => value !== "tea" && nodeOf(now, node).proposer.phase === "phase2"),
      deadEnd: (now) => (now.nodes.some(knowsDecision) || isExhausted(now) ? say("coffee.stuck") : undefined),
      async solve(hand) {
        await propose(hand, 3, "coffee");
        await getPromise(hand, 3, 2);
      },
    }),
  ],
};

export const promises = lesson(bothPhases, witness);

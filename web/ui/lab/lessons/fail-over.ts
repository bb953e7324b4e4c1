// SPDX-License-Identifier: MIT
// Lesson 7: a new leader inherits the votes of the old one, and two leaders do no harm.

import english from "../../words/en/lesson-fail-over.json" with { type: "json" };
import type { Hand, Scene } from "./exercise";
import { isDown, leaders, successes } from "./facts";
import { lessonWords } from "./lesson-words";
import { beginWithTea, calm, electFirst, order, propose } from "./moves";

const { lesson, question, say, task } = lessonWords("fail-over", english);

const setup = { protocol: "log", nodes: 3, seed: 1 } as const;

const inheritance: Scene = {
  setup,
  tempo: 1.5,
  tools: ["propose"],
  async prepare(hand) {
    await electFirst(hand);
    await propose(hand, 1, "tea");
    await hand.message({ type: "p2b", from: 2 });
    await hand.message({ type: "p2b", from: 3 });
    await hand.act({ do: "crash", node: 1 });
  },
  steps: [
    task("inherit", {
      isDone: (now) => successes(now, "propose").length > 0,
      solve: (hand) => order(hand, 3, "coffee"),
    }),
  ],
};

async function electRival(hand: Hand): Promise<void> {
  await hand.act({ do: "freeze", node: 1 });
  await hand.until((now) => leaders(now).length > 1);
}

const rivals: Scene = {
  setup,
  tools: ["propose", "crash", "restart", "freeze", "thaw", "cut", "mend", "timeout"],
  prepare: beginWithTea,
  steps: [
    task("two", {
      isDone: (now) => leaders(now).length > 1,
      deadEnd: (now) => (now.nodes.some(isDown) ? say("two.crashed") : undefined),
      solve: electRival,
    }),
    question("safe", "b"),
  ],
};

const awakening: Scene = {
  setup,
  tools: ["propose", "thaw"],
  async prepare(hand) {
    await beginWithTea(hand);
    await electRival(hand);
    await order(hand, 2, "coffee");
    await calm(hand);
  },
  steps: [
    task("wake", {
      isDone: (now) => successes(now, "propose").filter(({ node }) => node === 1).length > 1,
      async solve(hand) {
        await hand.act({ do: "thaw", node: 1 });
        await order(hand, 1, "water");
      },
    }),
  ],
};

export const failOver = lesson(inheritance, rivals, awakening);

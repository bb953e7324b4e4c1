// SPDX-License-Identifier: MIT
// Lesson 6: a leader does phase 1 once for all slots, and a node that was away catches up.

import english from "../../words/en/lesson-log.json" with { type: "json" };
import { MILLISECOND } from "../run/script";
import type { Scene } from "./exercise";
import { drinks, isDown, leaders, nodeOf, successes } from "./facts";
import { lessonWords } from "./lesson-words";
import { beginWithTea, calm, electFirst, order, propose } from "./moves";

const { lesson, question, say, task } = lessonWords("log", english);

const setup = { protocol: "log", nodes: 3, seed: 1 } as const;

const election: Scene = {
  setup: { ...setup, holdTimers: true },
  tools: ["timeout"],
  prepare: calm,
  steps: [
    task("elect", {
      isDone: (now) => leaders(now).length > 0,
      solve: (hand) => hand.act({ do: "timeout", node: 1 }),
    }),
  ],
};

const orders: Scene = {
  setup,
  tools: ["propose"],
  prepare: electFirst,
  steps: [
    task("forward", {
      isDone: (now) => successes(now, "propose").some(({ node }) => node !== 1),
      solve: (hand) => order(hand, 2, "tea"),
    }),
  ],
};

const gap: Scene = {
  setup,
  tools: [],
  async prepare(hand) {
    await electFirst(hand);
    await propose(hand, 1, "tea");
    await hand.act({ do: "drop", message: (await hand.message({ type: "p2a", to: 3 })).id });
    await hand.wait(MILLISECOND);
    await propose(hand, 1, "coffee");
    await hand.until((now) => nodeOf(now, 2).replica?.slotOut === 4);
  },
  steps: [question("gap", "a")],
};

const catchingUp: Scene = {
  setup,
  tools: ["propose", "crash", "restart"],
  prepare: beginWithTea,
  steps: [
    task("catch", {
      isDone: (now, recording) =>
        now.nodes.some(({ id, replica }) => {
          const performed = drinks(now).filter(({ slot }) => slot < (replica?.slotOut ?? 0));
          return performed.filter(({ at }) => isDown(nodeOf(recording.moment(at), id))).length >= 2;
        }),
      deadEnd: (now) => (now.nodes.filter(isDown).length > 1 ? say("catch.few") : undefined),
      async solve(hand) {
        await hand.act({ do: "crash", node: 3 });
        await order(hand, 1, "coffee");
        await order(hand, 1, "water");
        await calm(hand);
        await hand.act({ do: "restart", node: 3 });
      },
    }),
  ],
};

export const log = lesson(election, orders, gap, catchingUp);

// SPDX-License-Identifier: MIT
// Lesson 5: a value that changes is a row of synods, and needs no leader.

import english from "../../words/en/lesson-register.json" with { type: "json" };
import type { Scene } from "./exercise";
import { drinks, isDown, nodeOf, successes } from "./facts";
import { lessonWords } from "./lesson-words";
import { calm, order, rest } from "./moves";

const { lesson, question, say, task } = lessonWords("register", english);

const setup = { protocol: "register", nodes: 3, seed: 1 } as const;

const versions: Scene = {
  setup,
  tools: ["propose"],
  steps: [
    task("set", {
      isDone: (now) => successes(now, "propose").length > 0,
      solve: (hand) => order(hand, 1, "tea"),
    }),
    task("fast", {
      isDone: (now) => successes(now, "propose").some(({ rounds }) => rounds === 1),
      solve: (hand) => order(hand, successes(hand.now, "propose").at(-1)?.node ?? 1, "coffee"),
    }),
  ],
};

const absence: Scene = {
  setup,
  tools: ["propose", "read", "crash", "restart"],
  async prepare(hand) {
    await order(hand, 1, "tea");
    await calm(hand);
  },
  steps: [
    question("read", "c"),
    task("missed", {
      isDone: (now, recording) =>
        successes(now, "read").some((read) =>
          drinks(now).some(({ slot, at }) => slot === read.slot && isDown(nodeOf(recording.moment(at), read.node))),
        ),
      deadEnd: (now) => (now.nodes.filter(isDown).length > 1 ? say("missed.few") : undefined),
      async solve(hand) {
        await hand.act({ do: "crash", node: 1 });
        await order(hand, 2, "water");
        await calm(hand);
        await hand.act({ do: "restart", node: 1 });
        await rest(hand);
        await hand.act({ do: "read", node: 1 });
      },
    }),
  ],
};

export const register = lesson(versions, absence);

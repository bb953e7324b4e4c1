// SPDX-License-Identifier: MIT
// Lesson 4: quorums may have any sizes, as long as those of the two phases overlap.

import english from "../../words/en/lesson-quorums.json" with { type: "json" };
import type { Scene } from "./exercise";
import { hasTwoChosen, isDown, isSettled } from "./facts";
import { lessonWords } from "./lesson-words";
import { BY_HAND, carry, chooseWith, dropAll, getPromise, propose, rest } from "./moves";

const { lesson, question, say, task } = lessonWords("quorums", english);

const majority: Scene = {
  setup: { ...BY_HAND, nodes: 5, holdMessages: false },
  tools: ["propose", "crash", "restart", "timeout"],
  steps: [
    task("three", {
      isDone: (now) => now.chosen[0]?.at === now.at && now.nodes.filter(isDown).length >= 2,
      deadEnd(now) {
        if (now.chosen.length > 0) return say("three.early");
        return now.nodes.filter(isDown).length > 2 ? say("three.few") : undefined;
      },
      async solve(hand) {
        await hand.act({ do: "crash", node: 4 }, { do: "crash", node: 5 });
        await propose(hand, 1, "tea");
      },
    }),
  ],
};

const flexible: Scene = {
  setup: { ...BY_HAND, nodes: 5, prepareQuorum: 4, voteQuorum: 2 },
  tools: [],
  async prepare(hand) {
    await propose(hand, 1, "tea");
    for (const acceptor of [2, 3, 4]) await getPromise(hand, 1, acceptor);
    await carry(hand, "accept", 1, 2);
    await dropAll(hand);
    await rest(hand);
  },
  steps: [{ ...question("sizes", "b"), hides: "promises" }],
};

const halves: Scene = {
  setup: { ...BY_HAND, nodes: 4, prepareQuorum: 2, voteQuorum: 2, mutant: "quorums_need_not_overlap" },
  tools: ["propose", "deliver", "drop", "timeout"],
  steps: [
    task("split", {
      isDone: hasTwoChosen,
      deadEnd: (now) => (isSettled(now) ? say("split.stuck") : undefined),
      async solve(hand) {
        await chooseWith(hand, 1, 2, "tea");
        await chooseWith(hand, 4, 3, "coffee");
      },
    }),
  ],
};

export const quorums = lesson(majority, flexible, halves);

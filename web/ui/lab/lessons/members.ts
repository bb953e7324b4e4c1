// SPDX-License-Identifier: MIT
// Lesson 9: the log itself chooses its next members.

import english from "../../words/en/lesson-members.json" with { type: "json" };
import type { Moment } from "../run/recording";
import type { Hand, Scene } from "./exercise";
import { drinks, isDown, nodeOf } from "./facts";
import { lessonWords } from "./lesson-words";
import { beginWithTea, calm, order } from "./moves";

const { lesson, question, say, task } = lessonWords("members", english);

const setup = { protocol: "log", nodes: 5, founders: 3, seed: 1 } as const;

async function add(hand: Hand, node: number): Promise<void> {
  await hand.act({ do: "add", node });
  await hand.until((now) => now.members.voters.includes(node));
  await calm(hand);
}

function hasQuorum(now: Moment): boolean {
  return now.members.voters.filter((id) => !isDown(nodeOf(now, id))).length >= now.members.voteQuorum;
}

const isGone = (now: Moment, id: number) => isDown(nodeOf(now, id)) || !now.members.voters.includes(id);

const joining: Scene = {
  setup,
  tempo: 2,
  tools: ["add", "propose"],
  prepare: beginWithTea,
  steps: [
    question("danger", "a"),
    task("join", {
      isDone: (now) => now.members.voters.length > 3,
      solve: (hand) => add(hand, 4),
    }),
  ],
};

const leaving: Scene = {
  setup: { ...setup, founders: 4 },
  tempo: 2,
  tools: ["add", "remove", "propose", "crash", "restart"],
  prepare: beginWithTea,
  steps: [
    task("leave", {
      isDone: (now) =>
        isGone(now, 2) &&
        isGone(now, 3) &&
        drinks(now).some(({ at, voters }) => at === now.at && !voters.includes(2) && !voters.includes(3)),
      deadEnd: (now) => (hasQuorum(now) ? undefined : say("leave.few")),
      async solve(hand) {
        await add(hand, 5);
        await hand.act({ do: "crash", node: 2 }, { do: "crash", node: 3 });
        await order(hand, 1, "water");
      },
    }),
  ],
};

export const members = lesson(joining, leaving);

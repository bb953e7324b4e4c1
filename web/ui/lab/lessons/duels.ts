// SPDX-License-Identifier: MIT
// Lesson 3: a higher ballot preempts a lower one, until a value is chosen.

import english from "../../words/en/lesson-duels.json" with { type: "json" };
import type { Hand, Scene } from "./exercise";
import { knowsDecision, nodeOf } from "./facts";
import { lessonWords } from "./lesson-words";
import { BY_HAND, carry, chooseWith, dropAll, getPromise, propose, rest } from "./moves";

const { lesson, question, say, task } = lessonWords("duels", english);

/** Prepares a scene in which n2 has the promise of n1, and has voted for tea. Its requests for votes are under way. */
async function almostTea(hand: Hand): Promise<void> {
  await propose(hand, 2, "tea");
  await getPromise(hand, 2, 1);
  await dropAll(hand, "prepare");
  await rest(hand);
}

const duel: Scene = {
  setup: BY_HAND,
  tools: ["deliver"],
  async prepare(hand) {
    await almostTea(hand);
    await propose(hand, 3, "coffee");
    await rest(hand);
  },
  steps: [
    task("refuse", {
      isDone: (now) => now.flights.some(({ type, from, to }) => type === "refused" && from === 1 && to === 2),
      deadEnd(now) {
        const canAsk = now.flights.some(({ type, from, to }) => type === "accept" && from === 2 && to === 1);
        return canAsk && !knowsDecision(nodeOf(now, 1)) ? undefined : say("refuse.stuck");
      },
      async solve(hand) {
        await carry(hand, "prepare", 3, 1);
        await carry(hand, "accept", 2, 1);
      },
    }),
  ],
};

const revenge: Scene = {
  setup: BY_HAND,
  tools: ["deliver", "timeout"],
  async prepare(hand) {
    await almostTea(hand);
    await propose(hand, 3, "coffee");
    await carry(hand, "prepare", 3, 1);
    await carry(hand, "accept", 2, 1);
    await carry(hand, "refused", 1, 2);
    await dropAll(hand);
    await rest(hand);
  },
  steps: [
    task("again", {
      isDone: (now) => nodeOf(now, 3).acceptor.promised.endsWith(".n2"),
      deadEnd: (now) => (knowsDecision(nodeOf(now, 3)) ? say("again.stuck") : undefined),
      async solve(hand) {
        await hand.act({ do: "timeout", node: 2 });
        await carry(hand, "prepare", 2, 3);
      },
    }),
    question("end", "a"),
  ],
};

const upset: Scene = {
  setup: BY_HAND,
  tools: ["propose", "deliver", "drop", "timeout"],
  prepare: almostTea,
  steps: [
    task("lose", {
      isDone: (now) => now.chosen.some(({ value }) => value !== "tea"),
      deadEnd: (now) => (now.chosen.length > 0 ? say("lose.stuck") : undefined),
      solve: (hand) => chooseWith(hand, 3, 1, "coffee"),
    }),
  ],
};

export const duels = lesson(duel, revenge, upset);

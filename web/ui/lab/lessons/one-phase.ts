// SPDX-License-Identifier: MIT
// Lesson 1: votes alone either end in a tie, or choose two values. Its synod has no phase 1.

import english from "../../words/en/lesson-one-phase.json" with { type: "json" };
import type { Scene } from "./exercise";
import { hasTwoChosen, isExhausted, isSettled } from "./facts";
import { lessonWords } from "./lesson-words";
import { BY_HAND, carry, dropAll, propose, rest } from "./moves";

const { lesson, question, say, task } = lessonWords("one-phase", english);

const VOTES_ONLY = { setup: { ...BY_HAND, mutant: "synod_without_phase_1" }, hidesPromises: true };

const firstVote: Scene = {
  ...VOTES_ONLY,
  tools: ["propose", "deliver"],
  steps: [
    task("propose", {
      isDone: (now) => now.flights.length > 0,
      solve: (hand) => propose(hand, 1, "tea"),
    }),
    task("choose", {
      isDone: (now) => now.chosen.length > 0,
      solve: (hand) => hand.deliver({ type: "accept" }),
    }),
  ],
};

const tie: Scene = {
  ...VOTES_ONLY,
  tools: [],
  async prepare(hand) {
    await propose(hand, 1, "tea");
    await propose(hand, 2, "coffee");
    await propose(hand, 3, "water");
    await rest(hand);
    await dropAll(hand);
    await rest(hand);
  },
  steps: [question("tie", "b")],
};

const secondVote: Scene = {
  ...VOTES_ONLY,
  tools: ["propose", "deliver"],
  async prepare(hand) {
    await propose(hand, 1, "tea");
    await carry(hand, "accept", 1, 2);
    await dropAll(hand);
    await rest(hand);
  },
  steps: [
    task("break", {
      isDone: hasTwoChosen,
      deadEnd: (now) => (isSettled(now) || isExhausted(now) ? say("break.stuck") : undefined),
      async solve(hand) {
        await propose(hand, 3, "coffee");
        await carry(hand, "accept", 3, 2);
      },
    }),
  ],
};

export const onePhase = lesson(firstVote, tie, secondVote);

// SPDX-License-Identifier: MIT
// "Break it": each puzzle runs code that lacks one rule. The player gets two values chosen, and then names the rule.

import type { Exercise, Hand, Question, Scene, Task } from "../lessons/exercise";
import type { Moment } from "../run/recording";
import { MILLISECOND } from "../run/script";
import { catalogue, type Puzzle } from "./catalogue";
import { deliverAll, describeMoves, playMoves } from "./moves";
import { say } from "./puzzle-words";

/**
 * The tools of all puzzles. They are the same, so that they give no hint. Wiping a disk is not among them, because that
 * would break a correct synod too.
 */
const TOOLS: Scene["tools"] = [
  "propose",
  "timeout",
  "deliver",
  "drop",
  "duplicate",
  "crash",
  "restart",
  "stall",
  "unstall",
];

/** A puzzle begins at this time, because the nodes of a log or a register first greet each other. */
const START = 200 * MILLISECOND;

const isBroken = (now: Moment) => now.violation?.checker === "agreement";

async function prepare(hand: Hand, { protocol, opening }: Puzzle): Promise<void> {
  if (protocol !== "synod") await hand.wait(START);
  if (protocol === "log") {
    await playMoves(hand, [{ do: "timeout", node: 1 }]);
    await deliverAll(hand);
    await hand.wait(START);
  }
  if (!opening) return;
  await playMoves(hand, opening);
  await hand.act(...hand.now.flights.map(({ id }) => ({ do: "drop" as const, message: id })));
}

/**
 * Returns true if no second value can be chosen any more. A node of a synod stops voting once it has stored the
 * decision. But it may have voted before that, in a ballot that is still in phase 2.
 */
function isSettled({ nodes, members, flights, chosen }: Moment): boolean {
  const open = nodes.filter(({ acceptor, disk }) => disk !== "idle" || !acceptor.votes.some((vote) => vote.decided));
  const hasRival = flights.some(({ type, votes }) => type === "accept" && votes[0]?.value !== chosen[0]?.value);
  return (
    open.length === 0 || (open.length < members.voteQuorum && !hasRival && open.every(({ disk }) => disk === "idle"))
  );
}

function deadEnd(now: Moment, { protocol }: Puzzle): string | undefined {
  if (now.violation) return isBroken(now) ? undefined : say("stuck.stopped");
  return protocol === "synod" && isSettled(now) ? say("stuck.decided") : undefined;
}

function task(puzzle: Puzzle): Task {
  const { number, protocol, solution } = puzzle;
  return {
    story: () => `${say(`${number}.story`)}\n\n${say("rules", { count: solution.length })}`,
    goal: () => say(`goal.${protocol}`),
    isDone: isBroken,
    deadEnd: (now) => deadEnd(now, puzzle),
    hints: [() => say(`${number}.hint1`), () => say(`${number}.hint2`), () => describeMoves(solution)],
    async solve(hand) {
      await playMoves(hand, solution);
      await hand.until(isBroken);
    },
    outcome: () => say("outcome"),
  };
}

function question({ number, choices }: Puzzle): Question {
  return {
    question: () => say("question"),
    choices: choices.map((choice) => ({
      text: () => say(`${choice}.rule`),
      isRight: choice === number,
      reason: () => say(choice === number ? `${choice}.why` : `${choice}.kept`),
    })),
    showsMutation: true,
  };
}

function exercise(puzzle: Puzzle): Exercise {
  const { number, protocol, nodes = 3 } = puzzle;
  const id = `puzzle-${number}`;
  const scene: Scene = {
    setup: { protocol, nodes, seed: 1, holdTimers: true, holdMessages: true, mutant: id },
    tools: TOOLS,
    prepare: (hand) => prepare(hand, puzzle),
    steps: [task(puzzle), question(puzzle)],
  };
  return { id, title: () => say(`${number}.title`), summary: () => say(`${number}.summary`), scenes: [scene] };
}

export const puzzles: Exercise[] = catalogue.map(exercise);

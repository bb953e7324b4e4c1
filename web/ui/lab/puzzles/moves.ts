// SPDX-License-Identifier: MIT
// The solution of a puzzle is a list of moves. "Show me" plays the list, and the last hint spells it out.

import type { Hand } from "../lessons/exercise";
import { MILLISECOND, type NodeId } from "../run/script";
import { typeName } from "../views/message-text";
import { say } from "./puzzle-words";

export type Move =
  | { do: "propose"; node: NodeId; value: "tea" | "coffee" | "water" }
  | { do: "timeout" | "crash" | "restart" | "stall" | "unstall"; node: NodeId }
  | { do: "deliver" | "duplicate"; type: string; from: NodeId; to: NodeId; ballot?: string };

/**
 * The pause between two moves, in which disks finish their writes and new messages come to rest. A reader is never
 * faster.
 */
const PAUSE = 10 * MILLISECOND;

export async function playMove(hand: Hand, move: Move): Promise<void> {
  if ("type" in move) await hand.act({ do: move.do, message: (await hand.message(move)).id });
  else await hand.act(move);
  await hand.wait(PAUSE);
}

export async function playMoves(hand: Hand, moves: readonly Move[]): Promise<void> {
  for (const move of moves) await playMove(hand, move);
}

/** Delivers all held messages, and their answers, until none is left. */
export async function deliverAll(hand: Hand): Promise<void> {
  const held = () => hand.now.flights.filter((flight) => flight.due === null);
  while (held().length > 0 && !hand.now.violation) {
    await hand.act(...held().map(({ id }) => ({ do: "deliver" as const, message: id })));
    await hand.wait(PAUSE);
  }
}

function describeMove(move: Move, index: number): string {
  const parts = { number: index + 1, ...move, ...("type" in move && { type: typeName(move) }) };
  return say("ballot" in move ? "move.deliverInBallot" : `move.${move.do}`, parts);
}

export function describeMoves(moves: readonly Move[]): string {
  return moves.map(describeMove).join("\n\n");
}

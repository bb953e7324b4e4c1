// SPDX-License-Identifier: MIT
// The log as a table: the state of each of the last slots at each node. The versions of a register look the same.

import type { NodeState, Vote } from "../run/events";
import type { Moment } from "../run/recording";
import type { Protocol } from "./format";

/** A node reports its votes in this many slots: LAB_VOTES_MAX in web/lab/lab_events.h. */
export const SLOTS_MAX = 8;

export interface LogCell {
  /** "lost": another value is chosen. "coming": the node lacks the slot, and a message with it is on its way. */
  state: "empty" | "missing" | "coming" | "voted" | "lost" | "decided";
  vote?: Vote;
  isApplied: boolean;
}

export interface LogTable {
  slots: number[];
  chosen: (Vote | undefined)[];
  /** `behind` counts the slots that another node has carried out, and this one has not. */
  rows: { node: NodeState; cells: LogCell[]; behind: number }[];
}

/**
 * Returns true if the run can be shown as a table of slots. A simulation of registers cannot: it has many keys, and the
 * nodes report different ones.
 */
export const hasLog = ({ nodes }: Moment, protocol: Protocol) =>
  protocol === "register" || nodes.some((node) => node.replica);

function cellOf(node: NodeState, slot: number, chosen: Vote | undefined, { flights }: Moment): LogCell {
  const { votes } = node.acceptor;
  const vote = votes.find((each) => each.slot === slot);
  const isApplied = slot < (node.replica?.slotOut ?? 0);
  if (vote) {
    const hasLost = chosen && (chosen.value !== vote.value || chosen.special !== vote.special);
    return { state: vote.decided ? "decided" : hasLost ? "lost" : "voted", vote, isApplied };
  }
  // The node has applied the slot but has no vote in it, because a checkpoint has replaced the slot.
  if (isApplied) return { state: "decided", vote: chosen, isApplied };
  const brings = ({ to, kind, votes: carried }: Moment["flights"][number]) =>
    to === node.id && (kind === "phase2" || kind === "decision") && carried.some((each) => each.slot === slot);
  if (node.process !== "down" && flights.some(brings)) return { state: "coming", isApplied };
  const isPassed = votes.some((each) => each.slot > slot);
  // A log needs all slots. A register needs only its latest version, so an older version is never "missing".
  const isNeeded = node.replica ? chosen || isPassed : chosen && !isPassed;
  return { state: isNeeded && node.member !== "outside" ? "missing" : "empty", isApplied };
}

/** Returns the table of the last `count` slots. It ends with a free slot, or with several if the log is still short. */
export function logTable(moment: Moment, count: number): LogTable {
  const lastChosen = moment.chosen.reduce((highest, { slot }) => Math.max(highest, slot), 0);
  const last = Math.max(lastChosen, ...moment.nodes.map(({ acceptor }) => acceptor.votes.at(-1)?.slot ?? 0));
  const slots = Array.from({ length: count }, (_, index) => Math.max(1, last + 2 - count) + index);
  const chosen = slots.map((slot) => (slot > last ? undefined : moment.chosen.findLast((each) => each.slot === slot)));
  const furthest = Math.max(...moment.nodes.map(({ replica }) => replica?.slotOut ?? 0));
  const rows = moment.nodes.map((node) => ({
    node,
    cells: slots.map((slot, index) => cellOf(node, slot, chosen[index], moment)),
    behind: node.replica && node.member !== "outside" ? furthest - node.replica.slotOut : 0,
  }));
  return { slots, chosen, rows };
}

// SPDX-License-Identifier: MIT
// The log as a table: the state of a few slots at each node. The versions of a register look the same.

import type { Instance, NodeState, Vote } from "../run/events";
import type { Moment } from "../run/recording";
import { isSameValue, type Protocol } from "./format";
import { suspects } from "./violation";

/** A node reports its votes in this many slots: LAB_VOTES_MAX in web/lab/lab_events.h. */
export const SLOTS_MAX = 8;
/** Even the narrowest table has this many slots. */
export const SLOTS_MIN = 3;

export interface LogCell {
  /**
   * "lost": another value is chosen. "coming": the node lacks the slot, and a message with it is on its way.
   * "unknown": the slot is older than those that the node reports.
   */
  state: "empty" | "missing" | "coming" | "voted" | "lost" | "decided" | "unknown";
  vote?: Vote;
  isApplied: boolean;
}

export interface LogTable {
  slots: number[];
  /** The values that are chosen in each slot. Only broken code chooses two. */
  chosen: Vote[][];
  /** The slot that a violation is about. */
  harmed?: number;
  /** The highest slot at which the table can end. */
  lastEnd: number;
  /** `behind` counts the slots that another node has carried out, and this one has not. */
  rows: { node: NodeState; cells: LogCell[]; behind: number }[];
}

/**
 * Returns true if the run can be shown as a table of slots. A simulation of registers cannot: it has many keys, and the
 * nodes report different ones.
 */
export const hasLog = ({ nodes }: Moment, protocol: Protocol) =>
  protocol === "register" || nodes.some((node) => node.replica);

/** Returns true for the instances that the nodes show. Beside a log, the simulator also runs registers, which they do not. */
export const isShownInstance = ({ nodes }: Moment, { key }: Instance) => key === undefined || !nodes[0]?.replica;

function cellOf(node: NodeState, slot: number, chosen: readonly Vote[], moment: Moment): LogCell {
  const { votes } = node.acceptor;
  const vote = votes.find((each) => each.slot === slot);
  const isApplied = slot < (node.replica?.slotOut ?? 0);
  if (vote) {
    const hasLost = chosen.length > 0 && !chosen.some((each) => isSameValue(each, vote));
    return { state: vote.decided ? "decided" : hasLost ? "lost" : "voted", vote, isApplied };
  }
  // The node has applied the slot but reports no vote in it, because the slot is old, or a checkpoint has replaced it.
  if (isApplied) return { state: "decided", vote: chosen.length === 1 ? chosen[0] : undefined, isApplied };
  if (slot <= (votes.at(-1)?.slot ?? 0) - SLOTS_MAX) return { state: "unknown", isApplied };
  const brings = ({ to, kind, votes: carried }: Moment["flights"][number]) =>
    to === node.id &&
    (kind === "phase2" || kind === "decision") &&
    carried.some((each) => each.slot === slot && isShownInstance(moment, each));
  if (node.process !== "down" && moment.flights.some(brings)) return { state: "coming", isApplied };
  const isPassed = votes.some((each) => each.slot > slot);
  // A log needs all slots. A register needs only its latest version, so an older version is never "missing".
  const isNeeded = node.replica ? chosen.length > 0 || isPassed : chosen.length > 0 && !isPassed;
  return { state: isNeeded && node.member !== "outside" ? "missing" : "empty", isApplied };
}

/**
 * Returns the table of `count` slots up to `end`. By default it ends with a free slot, or with several if the log is still
 * short. After a violation, it shows the slot of that violation.
 */
export function logTable(moment: Moment, count: number, end?: number): LogTable {
  const choices = moment.chosen.filter((each) => isShownInstance(moment, each));
  const lastChosen = choices.reduce((highest, { slot }) => Math.max(highest, slot), 0);
  const last = Math.max(lastChosen, ...moment.nodes.map(({ acceptor }) => acceptor.votes.at(-1)?.slot ?? 0));
  const lastEnd = Math.max(count, last + 1);
  const harmed =
    moment.violation && suspects(moment, moment.violation).find((each) => isShownInstance(moment, each))?.slot;
  const wantedEnd = end ?? (harmed ? harmed + count - 2 : lastEnd);
  const first = Math.max(1, Math.min(wantedEnd, lastEnd) + 1 - count);
  const slots = Array.from({ length: count }, (_, index) => first + index);
  const chosen = slots.map((slot) => choices.filter((each) => each.slot === slot));
  const furthest = Math.max(...moment.nodes.map(({ replica }) => replica?.slotOut ?? 0));
  const rows = moment.nodes.map((node) => ({
    node,
    cells: slots.map((slot, index) => cellOf(node, slot, chosen[index] ?? [], moment)),
    behind: node.replica && node.member !== "outside" ? furthest - node.replica.slotOut : 0,
  }));
  return { slots, chosen, harmed, lastEnd, rows };
}

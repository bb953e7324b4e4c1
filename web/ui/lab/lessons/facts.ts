// SPDX-License-Identifier: MIT
// Facts about a moment, from which the lessons build their checks.

import type { Answer, NodeState } from "../run/events";
import type { Moment } from "../run/recording";
import type { NodeId } from "../run/script";

export const nodeOf = (now: Moment, id: NodeId) => now.nodes[id - 1] as NodeState;
export const isDown = (node: NodeState) => node.process === "down";
export const knowsDecision = (node: NodeState) => node.acceptor.votes.some((vote) => vote.decided);
export const hasTwoChosen = (now: Moment) => now.violation?.checker === "agreement";

/** Returns the nodes that have won phase 1, and know of no higher ballot. The ring shows these nodes as leaders. */
export const leaders = (now: Moment) => now.nodes.filter((node) => !isDown(node) && node.proposer.phase === "phase2");

/** The chosen values that a client has proposed. */
export const drinks = (now: Moment) => now.chosen.filter((chosen) => !chosen.special);

export const successes = (now: Moment, request: Answer["request"]) =>
  now.answers.filter((answer) => answer.request === request && !answer.error);

/** True if the link is cut in at least one direction. */
export const isCut = (now: Moment, a: NodeId, b: NodeId) =>
  now.cuts.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));

/** The nodes that run, and whose link to this one works in both directions. */
export const neighbours = (now: Moment, id: NodeId) =>
  now.nodes.filter((node) => node.id !== id && !isDown(node) && !isCut(now, id, node.id));

export const proposals = (now: Moment) => now.actions.filter((action) => action.do === "propose");

/**
 * Returns true if nothing can happen any more in a synod whose timers are held. No message may be under way, and each
 * node must be down, know the decision, or have made the one proposal that it can make.
 */
export function isExhausted(now: Moment): boolean {
  const hasProposed = (node: NodeState) => proposals(now).some((action) => action.node === node.id);
  const isSpent = (node: NodeState) => isDown(node) || knowsDecision(node) || hasProposed(node);
  return now.flights.length === 0 && now.nodes.every((node) => node.disk !== "syncing" && isSpent(node));
}

/**
 * Returns true if too few nodes of a synod are left to choose another value. A node that knows the decision votes no
 * more.
 */
export function isSettled(now: Moment): boolean {
  const rest = now.nodes.filter((node) => !knowsDecision(node));
  const mayVote = (node: NodeState) =>
    node.disk === "syncing" ||
    now.flights.some(
      ({ type, to, votes }) => type === "accept" && to === node.id && votes[0]?.value !== now.chosen[0]?.value,
    );
  return rest.length < now.members.voteQuorum && !now.nodes.some(mayVote);
}

// SPDX-License-Identifier: MIT
// Finds the groups of promises and votes that matter at a moment, and the nodes in which they overlap.

import { compareBallots } from "../run/ballots";
import type { Ballot, Vote } from "../run/events";
import type { Moment } from "../run/recording";
import type { NodeId } from "../run/script";
import { isSameInstance } from "./format";
import { isShownInstance } from "./log-model";
import { isProposing } from "./node-text";

export interface Tally {
  vote: Vote;
  nodes: NodeId[];
  isChosen: boolean;
}

export interface Quorums {
  /** The promises that the proposer of the highest ballot has received. */
  promises?: { ballot: Ballot; nodes: NodeId[] };
  /** The votes for one value. There are two tallies only if two values are chosen. */
  tallies: Tally[];
  /** These nodes have voted, and then promised a higher ballot. So they carry the value into that ballot. */
  shared: NodeId[];
}

/** Returns the value chosen in the latest instance, or both values of a conflict. */
export function lastChoices(moment: Moment): Moment["chosen"] {
  const { chosen, violation } = moment;
  const instance = violation?.conflict?.[0] ?? chosen.findLast((each) => isShownInstance(moment, each));
  return instance ? chosen.filter((each) => isSameInstance(each, instance)) : [];
}

/** The votes of the highest ballot, in the last instance that is still open. */
function openTally({ nodes, members, chosen }: Moment): Tally | undefined {
  const cast = nodes
    .filter(({ id }) => members.voters.includes(id))
    .flatMap(({ id, acceptor }) => acceptor.votes.map((vote) => ({ id, vote })))
    .filter(({ vote }) => !vote.decided && !chosen.findLast((each) => isSameInstance(each, vote)));
  const [best] = cast.sort((a, b) => compareBallots(b.vote.ballot, a.vote.ballot) || b.vote.slot - a.vote.slot);
  if (!best) return undefined;
  const alike = cast.filter(({ vote }) => isSameInstance(vote, best.vote) && vote.ballot === best.vote.ballot);
  return { vote: best.vote, nodes: alike.map(({ id }) => id), isChosen: false };
}

export function quorumsOf(moment: Moment): Quorums {
  const open = moment.violation ? undefined : openTally(moment);
  const tallies = open ? [open] : lastChoices(moment).map((vote) => ({ vote, nodes: vote.voters, isChosen: true }));
  const [highest] = moment.nodes
    .filter(isProposing)
    .map(({ proposer }) => proposer)
    .sort((a, b) => compareBallots(b.ballot, a.ballot));
  const [tally] = tallies;
  // Show promises only for a ballot above that of the votes. Once a ballot has votes, its promises no longer matter.
  const isAhead = highest && (!tally || compareBallots(highest.ballot, tally.vote.ballot) > 0);
  if (!isAhead || highest.promises.length === 0 || moment.violation) return { tallies, shared: [] };
  const shared = highest.promises.filter((id) => tally?.nodes.includes(id));
  return { promises: { ballot: highest.ballot, nodes: highest.promises }, tallies, shared };
}

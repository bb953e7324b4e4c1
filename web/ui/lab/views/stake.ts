// SPDX-License-Identifier: MIT
// Finds the invariant that matters most at a moment.

import { compareBallots } from "../run/ballots";
import type { Moment } from "../run/recording";
import { isSameInstance, nodeName, nodeNames, type Protocol, valueText } from "./format";
import { isLeader, isProposing } from "./node-text";
import { say } from "./say";

export function stakeText({ nodes, members, chosen }: Moment, protocol: Protocol, hidesPromises = false): string {
  const { prepareQuorum, voteQuorum, voters } = members;
  const quorums = { prepare: prepareQuorum, vote: voteQuorum, voters: voters.length };
  if (hidesPromises) return say("stake.synod", quorums);
  if (voters.length && prepareQuorum + voteQuorum <= voters.length) return say("stake.disjoint", quorums);

  const wiped = nodes.find((node) => node.disk === "wiped" || node.member === "emptied");
  if (wiped) return say("stake.wiped", { node: nodeName(wiped.id) });
  const leaders = nodes.filter(isLeader);
  if (leaders.length > 1) return say("stake.leaders", { nodes: nodeNames(leaders.map(({ id }) => id)) });

  const last = chosen.at(-1);
  const proposers = nodes.filter(isProposing).sort((a, b) => compareBallots(b.proposer.ballot, a.proposer.ballot));
  const [highest] = proposers;
  const parts = {
    ...quorums,
    node: nodeName(highest?.id ?? 0),
    ballot: highest?.proposer.ballot ?? "",
    value: last ? valueText(last, 16) : "",
  };
  if (last && protocol === "synod") {
    const isKnown = nodes.some((node) =>
      node.acceptor.votes.some((vote) => vote.decided && isSameInstance(vote, last)),
    );
    return say(isKnown ? "stake.chosen" : "stake.unknown", parts);
  }
  const stalled = nodes.find((node) => node.disk === "stalled" && node.process === "up");
  if (stalled) return say("stake.stalled", { node: nodeName(stalled.id) });
  if (proposers.length > 1) return say("stake.duel", parts);
  if (!highest) return say(`stake.${protocol}`, parts);
  if (highest.proposer.phase === "phase1") return say("stake.phase1", parts);
  if (!isLeader(highest)) return say("stake.phase2", parts);
  return say(
    highest.acceptor.votes.some((vote) => vote.special === "members" && !vote.decided)
      ? "stake.members"
      : "stake.leader",
    parts,
  );
}

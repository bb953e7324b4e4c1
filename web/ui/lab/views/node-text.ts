// SPDX-License-Identifier: MIT
// The state of a node in words, and as a circle of the ring.

import type { RingNode } from "../../pictures/ring-model";
import type { Members, NodeState } from "../run/events";
import { ballotText, bareValue, inInstance, nodeName, type Protocol, valueText, voteText } from "./format";
import type { Looks } from "./looks";
import { say } from "./say";

export const isProposing = (node: NodeState) => node.process !== "down" && node.proposer.phase !== "idle";
export const isLeader = (node: NodeState) =>
  isProposing(node) && node.proposer.phase === "phase2" && node.replica !== undefined;

/** True for a node that is not a member and does not run. It is not shown as failed. */
export const isSpare = (node: NodeState) => node.member === "outside" && node.process === "down";

/** Returns a word for each unusual thing about a node, such as a stalled disk. */
export function conditions(node: NodeState): string[] {
  if (isSpare(node)) return [say("node.outside")];
  const { process, disk, member } = node;
  return [
    process !== "up" && say(`node.${process}`),
    (disk === "stalled" || disk === "wiped") && say(`node.${disk}`),
    member !== "voter" && say(`node.${member}`),
  ].filter((text) => text !== false);
}

export function proposerText(node: NodeState, members: Members): string {
  const { phase, ballot, promises, votes } = node.proposer;
  if (isLeader(node)) return say("proposer.leads", { ballot });
  if (!isProposing(node)) {
    const leader = node.process !== "down" && node.replica?.leader;
    return leader && leader !== node.id ? say("proposer.follows", { node: nodeName(leader) }) : "";
  }
  return phase === "phase1"
    ? say("proposer.promises", { count: promises.length, quorum: members.prepareQuorum })
    : say("proposer.votes", { count: votes.length, quorum: members.voteQuorum });
}

function briefActivity(node: NodeState, { prepareQuorum, voteQuorum }: Members): string {
  if (node.member === "outside") return say("brief.outside");
  if (!isProposing(node) || conditions(node).length) return "";
  if (isLeader(node)) return say("brief.leads");
  const { phase, promises, votes } = node.proposer;
  return say(
    "brief.count",
    phase === "phase1"
      ? { count: promises.length, quorum: prepareQuorum }
      : { count: votes.length, quorum: voteQuorum },
  );
}

function roleOf(node: NodeState): RingNode["role"] {
  if (isProposing(node)) return isLeader(node) ? "leader" : "scout";
  return node.member === "emptied" ? "outside" : node.member;
}

interface NodeOptions {
  hidesPromises?: boolean;
  hasLog: boolean;
  looks: Looks;
}

/** Returns a node as the ring draws it. Its caption omits the vote if the log is drawn beside the ring. */
export function ringNode(node: NodeState, members: Members, protocol: Protocol, options: NodeOptions): RingNode {
  const { hidesPromises, hasLog, looks } = options;
  const promised = hidesPromises ? "" : node.acceptor.promised;
  const vote = node.acceptor.votes.at(-1);
  const activity = proposerText(node, members);
  const sentence = vote?.decided ? "node.knows" : "node.description";
  const description = say(hidesPromises ? "node.voter" : sentence, {
    node: [nodeName(node.id), ...conditions(node), activity].filter(Boolean).join(", "),
    promised: ballotText(promised),
    vote: vote ? inInstance(voteText(vote), vote, protocol) : say("none"),
  });
  const shown = hasLog ? undefined : vote;
  const voteLine = (last: NonNullable<typeof vote>) =>
    protocol === "synod"
      ? say(last.decided ? "node.decided" : "node.voted", { value: valueText(last, 12), vote: voteText(last, 12) })
      : inInstance(valueText(last, 12), last, protocol);
  return {
    id: node.id,
    name: nodeName(node.id),
    state: isSpare(node) ? "up" : node.process,
    role: roleOf(node),
    disk: isSpare(node) ? "idle" : node.disk,
    hasDecided: shown?.decided && node.process !== "down",
    look: looks(shown),
    briefs: [briefActivity(node, members), promised, shown ? `${bareValue(shown.value, 6)} ${shown.ballot}` : ""],
    tones: [
      node.member === "outside" || node.member === "learner"
        ? "other"
        : conditions(node).length
          ? "refusal"
          : undefined,
      "phase1",
      vote?.decided ? "decision" : "phase2",
    ],
    lines: [
      conditions(node)[0] ?? activity,
      promised && say("node.promised", { ballot: promised }),
      ...(hasLog ? [] : [shown ? voteLine(shown) : ""]),
    ],
    description,
  };
}

// SPDX-License-Identifier: MIT
// The events that the C code in web/lab/ reports, one line of JSON for each, in the order of their times.

import type { MessageId, NodeId, Time } from "./script";

/**
 * "2.n1"; "" is the bottom ballot. A register adds the node's restarts to its round: "2+1.n1". A member that has joined
 * later adds its id: "2.n1#68". compareBallots() gives their order.
 */
export type Ballot = string;

/** One instance of Paxos: a slot of the log, a version of a register's key, or slot 1 in a synod. */
export interface Instance {
  slot: number;
  key?: string;
}

/**
 * A vote in a ballot. `value` is the player's text, unless `special` is set: then it describes the members, or is
 * empty.
 */
export interface Vote extends Instance {
  ballot: Ballot;
  value: string;
  special?: "noop" | "members";
}

/** The kind of a message. Heartbeats and greetings have the kind "routine". */
export type MessageKind = "phase1" | "phase2" | "decision" | "refusal" | "other" | "routine";

export interface Message {
  id: MessageId;
  from: NodeId;
  to: NodeId;
  protocol: "synod" | "register" | "log" | "roster";
  /** The message's name in the public headers: "prepare", "p2a". */
  type: string;
  kind: MessageKind;
  ballot: Ballot;
  /** The first few votes that the message asks for, reports or announces as decided. */
  votes: Vote[];
  /** The message's other fields, as far as its type uses them, by their names in the public headers. */
  fields: Record<string, string | number>;
  copyOf?: MessageId;
}

/** The state of a node. One that is down shows the promise and the votes on its disk. */
export interface NodeState {
  id: NodeId;
  process: "up" | "down" | "frozen";
  disk: "idle" | "syncing" | "stalled" | "wiped";
  /** A member is "emptied" if it has lost its disk, and waits to be replaced. */
  member: "voter" | "learner" | "emptied" | "outside";
  acceptor: {
    promised: Ballot;
    /** The votes in the last few instances. `decided` means that this node knows that the value is chosen. */
    votes: (Vote & { decided: boolean })[];
  };
  /** The node's proposer. In a log, a node whose proposer is in phase 2 is the leader. */
  proposer: {
    phase: "idle" | "phase1" | "phase2";
    ballot: Ballot;
    promises: NodeId[];
    votes: NodeId[];
    value?: string;
  };
  /** Present only if the protocol is a log. `leader` is 0 if the node knows none. */
  replica?: { slotIn: number; slotOut: number; leader: NodeId; reachesQuorum: boolean };
}

export interface Members {
  voters: NodeId[];
  prepareQuorum: number;
  voteQuorum: number;
}

/** A step at one node. "simulator" is a line of the trace of `decree sim`, and may have node 0. */
export interface Note {
  node: NodeId;
  step:
    | "scouting"
    | "promised"
    | "adopted"
    | "preempted"
    | "resigned"
    | "following"
    | "accepted"
    | "decided"
    | "synced"
    | "simulator";
  ballot?: Ballot;
  slot?: number;
  text?: string;
}

/**
 * A chosen value: a vote quorum has this vote on its disks, whether or not any node knows that. It is reported once for
 * each value. If the members change, a slot of the log is reported only after all lower slots, because those determine
 * its voters.
 */
export interface Chosen extends Vote {
  voters: NodeId[];
}

/** The end of a "propose", "read" or change of members. */
export interface Answer {
  node: NodeId;
  request: "propose" | "read" | "members";
  asked: Time;
  value?: string;
  slot?: number;
  /** The number of round trips that a register's request took. */
  rounds?: number;
  /** A key of words/en/refusals.json. */
  error?: string;
}

/**
 * A broken invariant, which ends the run. `checker` is "agreement" if two values are chosen or decided, and "assert" if
 * the code stops itself.
 */
export interface Violation {
  checker: string;
  text: string;
  conflict?: [Vote, Vote];
  /**
   * The time at which the fault occurred. It is set if the checker finds the fault only later, at the end of the run.
   */
  occurred?: Time;
}

/** "lost": by the network, or at a node that is down. "dropped": by the player. */
export type Fate = "arrived" | "lost" | "dropped";

export type RunEvent = { at: Time } & (
  | ({ event: "sent"; due: Time | null } & Message)
  /** A new time of arrival; null: it is held. */
  | { event: "due"; id: MessageId; due: Time | null }
  | { event: "ended"; id: MessageId; fate: Fate }
  /** A node's state is reported at the start, and after each change. */
  | ({ event: "node" } & NodeState)
  /**
   * The node's timer is set, and expires after `wait` unless it changes before. 0: the node has no timer, or it is
   * held.
   */
  | { event: "timer"; node: NodeId; wait: Time }
  | ({ event: "members" } & Members)
  | { event: "link"; from: NodeId; to: NodeId; cut: boolean }
  | ({ event: "note" } & Note)
  | ({ event: "chosen" } & Chosen)
  | ({ event: "answer" } & Answer)
  | ({ event: "violation" } & Violation)
  /** The setup or an action is impossible, and has no effect. `reason` is a key of words/en/refusals.json. */
  | { event: "refused"; reason: string; text?: string }
  /** The run ends here, because it has too many messages under way, or takes too many steps. */
  | { event: "limit"; limit: "messages" | "work" }
  /** A run of `decree sim` is complete. */
  | { event: "end"; digest: string }
);

// SPDX-License-Identifier: MIT
// A script is a setup and the player's actions. It determines a run completely, so a link carries nothing else.

/** Simulated nanoseconds since the start; a whole number. */
export type Time = number;
/** A node's number, from 1. The pages show node 2 as "n2". */
export type NodeId = number;
/** A message's number, from 1, in the order of sending. A duplicate has a number of its own. */
export type MessageId = number;

export const MILLISECOND: Time = 1_000_000;

/** A calm cluster, in which all requests and faults come from the player. A message takes about 10 ms, a sync 3 ms. */
export interface HandSetup {
  protocol: "synod" | "register" | "log";
  /** The number of nodes, from 3 to 7. */
  nodes: number;
  seed: number;
  /** The number of nodes that are members at the start; default: all. Not for a synod. */
  founders?: number;
  /** Both quorums are majorities by default. */
  prepareQuorum?: number;
  voteQuorum?: number;
  /** Nodes begin no ballot and repeat no message by themselves: they wait for the action "timeout". */
  holdTimers?: boolean;
  /** Each message waits on its way for the action "deliver". Routine ones travel by themselves. */
  holdMessages?: boolean;
  /** The name of a mutant in tests/mutants/. */
  mutant?: string;
}

/** A run of `decree sim`, with its clients and faults. */
export interface SimSetup {
  protocol: "sim";
  /** The words of its command line, such as ["--seed", "7", "--nodes", "5"]. */
  options: string[];
  mutant?: string;
}

export type Setup = HandSetup | SimSetup;

export type Action =
  /** Proposes a value of 1 to 32 bytes of UTF-8. For a register, it is the new value; for a log, it is a command. */
  | { do: "propose"; node: NodeId; value: string }
  /** A linearizable read of the latest value; the node of a synod asks the others for the decision. */
  | { do: "read"; node: NodeId }
  /** The node stops waiting: it tries a new ballot, or repeats its messages. */
  | { do: "timeout"; node: NodeId }
  /** A crash loses the records that are not synced. A wipe is a crash that empties the disk. */
  | { do: "crash" | "restart" | "freeze" | "thaw" | "stall" | "unstall" | "wipe"; node: NodeId }
  /** The operator asks for a change of the members. */
  | { do: "add" | "remove" | "replace"; node: NodeId }
  /** One direction of a link. */
  | { do: "cut" | "mend"; from: NodeId; to: NodeId }
  /** After "deliver", the message arrives within a millisecond. After "hold", it waits for "deliver". */
  | { do: "deliver" | "hold" | "drop" | "duplicate"; message: MessageId }
  /** The message arrives at this time instead. */
  | { do: "delay"; message: MessageId; until: Time };

/**
 * An action with its time. It happens after everything else of that time, including earlier actions and their immediate
 * effects.
 */
export type TimedAction = Action & { at: Time };

export interface Script {
  setup: Setup;
  actions: readonly TimedAction[];
}

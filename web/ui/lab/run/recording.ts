// SPDX-License-Identifier: MIT
// The lab computes a run ahead of the time that it shows, and records the events. So going back in time needs no
// computation. An action discards the future, which is then computed again.

import type { Answer, Chosen, Fate, Members, Message, NodeState, Note, Violation } from "./events";
import type { Action, MessageId, NodeId, Script, Time, TimedAction } from "./script";

export type Timed<T> = T & { at: Time };

/** A message as it is at some time. */
export interface Flight extends Message {
  sent: Time;
  /** null: it is held. */
  due: Time | null;
  /** From 0 to 1 along its link. It never jumps, and a held message comes to rest on the way. */
  progress: number;
  ended?: { at: Time; fate: Fate };
}

/** A node's timer, which was set at the time `at` and expires after `wait`. */
export type Timer = Timed<{ node: NodeId; wait: Time }>;

/** The beginning of a fault, whether the player or the simulator has caused it. */
export type Fault = Timed<{ kind: "down" | "frozen" | "stalled" | "wiped" | "cut"; node: NodeId; to?: NodeId }>;

/** The cluster at one time. A part that has not changed is the same object as in the previous Moment. */
export interface Moment {
  at: Time;
  /** Node n is at index n - 1. */
  nodes: readonly NodeState[];
  members: Members;
  cuts: readonly { from: NodeId; to: NodeId }[];
  /** The timers that run. */
  timers: readonly Timer[];
  /** The messages that are under way. */
  flights: readonly Flight[];
  /** These three lists reach from the start to this time. */
  chosen: readonly Timed<Chosen>[];
  answers: readonly Timed<Answer>[];
  actions: readonly TimedAction[];
  violation?: Timed<Violation>;
}

/** Everything between two times, both included, as it is known at the later one. */
export interface Span {
  flights: readonly Flight[];
  notes: readonly Timed<Note>[];
  /** The state of each node at the span's start, followed by the changes of state. */
  states: readonly Timed<NodeState>[];
}

/** The events of a run, by time. All queries are cheap enough for each frame. */
export interface Recording {
  moment(at: Time): Moment;
  /**
   * Returns what happens between two times. Routine messages are left out if `routine` is false, which matters because
   * a long idle time has thousands of them.
   */
  span(from: Time, to: Time, routine?: boolean): Span;
  flight(id: MessageId, at: Time): Flight | undefined;
  /** Returns the faults up to this time. Links that are cut together are one fault. */
  faults(upTo: Time): readonly Fault[];
  /** The time of the nearest recorded event after or before `at`. Routine messages count only if `routine` is set. */
  next(at: Time, routine?: boolean): Time | undefined;
  previous(at: Time, routine?: boolean): Time | undefined;
}

/** A place in which a mutant differs from the shipped code. Each line begins with "-", "+" or " ", as in a diff. */
export interface SourceChange {
  file: string;
  line: number;
  lines: string[];
}

/**
 * A recording that can be extended and changed. Its calls run in their order. If one fails, it rejects with an Error
 * for the reader, and changes nothing.
 */
export interface Run extends Recording {
  readonly script: Script;
  /** The recording is complete up to here. */
  readonly horizon: Time;
  /**
   * The time at which the run ends, once that is known. The cause is a violation, the end of a seed, or a limit of the
   * lab.
   */
  readonly end: Time | undefined;
  /** Explains the end to the reader, if a limit has caused it. */
  readonly endNotice?: string;
  /** The changes of the run's mutant. */
  readonly mutation?: readonly SourceChange[];
  /** Records up to this time at least, or up to the end. */
  reach(at: Time): Promise<void>;
  /** Discards the actions after this time, and adds these. */
  act(at: Time, ...actions: Action[]): Promise<void>;
  /** Keeps only the first `count` actions. */
  keep(count: number): Promise<void>;
  close(): void;
}

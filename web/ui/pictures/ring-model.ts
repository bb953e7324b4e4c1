// SPDX-License-Identifier: MIT
// The input of the ring: a cluster as circles, with links and messages. The lab and the console both draw it.

import type { Size } from "./plane";

/** The number of a value's colour and shape. */
export type ValueLook = number;

export interface RingNode {
  id: number;
  name: string;
  state: "up" | "down" | "frozen" | "sick";
  role: "leader" | "scout" | "voter" | "learner" | "outside";
  disk?: "idle" | "syncing" | "stalled" | "wiped";
  /** Up to three short lines beside the circle. */
  lines: string[];
  /** Shorter forms of the lines, for a tight ring. */
  briefs?: string[];
  /** The colours of the lines. */
  tones?: (RingMessage["kind"] | undefined)[];
  /** The value that the node holds. It colours the circle, and the last line. */
  look?: ValueLook;
  /** The circle gets a tick. */
  hasDecided?: boolean;
  /** The text for screen readers. */
  description: string;
}

export interface RingMessage {
  id: number;
  from: number;
  to: number;
  /** How far the message has come along its link, from 0 to 1. */
  progress: number;
  kind: "phase1" | "phase2" | "decision" | "refusal" | "other" | "routine";
  isHeld: boolean;
  /** A reply is drawn hollow. */
  isReply?: boolean;
  label: string;
  /** A second line of the label. */
  note?: string;
  /** The value that it carries. */
  look?: ValueLook;
  description: string;
}

/** A loop around the nodes that have promised a ballot, or have voted in it. */
export interface RingGroup {
  kind: "promises" | "votes";
  nodes: readonly number[];
  look?: ValueLook;
  isQuorum: boolean;
}

/** The plate in the middle of the ring. */
export interface RingPlate {
  title: string;
  values: readonly { text: string; look?: ValueLook }[];
  isAlarm: boolean;
}

export type Target =
  { kind: "node"; id: number } | { kind: "message"; id: number } | { kind: "link"; a: number; b: number };

export interface RingProps {
  label: string;
  nodes: readonly RingNode[];
  cuts: readonly { from: number; to: number }[];
  messages: readonly RingMessage[];
  groups?: readonly RingGroup[];
  /** The nodes that are highlighted because they are in two groups. */
  shared?: readonly number[];
  plate?: RingPlate;
  /** The running timers. `left` is the remaining fraction, from 1 to 0. */
  timers?: readonly { node: number; left: number }[];
  /** In a larger box, the ring is magnified together with its texts; default: never. */
  usualSize?: Size;
  selected?: Target;
  /** The kinds that can be selected; default: all. */
  selectable?: readonly Target["kind"][];
  onSelect?(target: Target | undefined): void;
  /** Called when the pointer or the focus comes to a target, and with undefined when it leaves. */
  onHover?(target: Target | undefined): void;
  /** The effects that dragging can have; default: all. */
  drags?: readonly ("deliver" | "drop" | "delay")[];
  /** Called when the user picks a message up, or lets it go. */
  onGrab?(isGrabbed: boolean): void;
  /**
   * Called when a message was dragged: onto its receiver ("deliver"), away from its link ("drop"), or back along its
   * link (`to` is then the new progress).
   */
  onDrag?(id: number, to: "deliver" | "drop" | number): void;
}

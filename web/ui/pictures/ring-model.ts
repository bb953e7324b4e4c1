// SPDX-License-Identifier: MIT
// The input of the ring: a cluster as circles, with links and messages. The lab and the console both draw it.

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
  /** The circle gets a tick. */
  hasDecided?: boolean;
  /** For screen readers. */
  description: string;
}

export interface RingMessage {
  id: number;
  from: number;
  to: number;
  /** From 0 to 1. */
  progress: number;
  kind: "phase1" | "phase2" | "decision" | "refusal" | "other" | "routine";
  isHeld: boolean;
  /** A reply is drawn hollow. */
  isReply?: boolean;
  label: string;
  description: string;
}

export type Target =
  { kind: "node"; id: number } | { kind: "message"; id: number } | { kind: "link"; a: number; b: number };

export interface RingProps {
  label: string;
  nodes: readonly RingNode[];
  cuts: readonly { from: number; to: number }[];
  messages: readonly RingMessage[];
  selected?: Target;
  /** The kinds that can be selected; default: all. */
  selectable?: readonly Target["kind"][];
  onSelect?(target: Target | undefined): void;
  /** The pointer or the focus is on this target, or has left it. */
  onHover?(target: Target | undefined): void;
  /** The effects that dragging can have; default: all. */
  drags?: readonly ("deliver" | "drop" | "delay")[];
  /** A message is picked up, or put down. */
  onGrab?(isGrabbed: boolean): void;
  /** A message was dragged onto its receiver, away from its link, or back along it to this progress. */
  onDrag?(id: number, to: "deliver" | "drop" | number): void;
}

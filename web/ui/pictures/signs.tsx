// SPDX-License-Identifier: MIT
// The small signs of the pictures. They are paths around the origin, so they do not depend on the reader's fonts.

import { type Point, translate } from "./plane";
import type { RingMessage, ValueLook } from "./ring-model";
import "./signs.css";

export const SIGNS = {
  cross: "M-3.2-3.2l6.4 6.4m0-6.4l-6.4 6.4",
  tick: "M-4 .3l2.7 2.9L4-3",
  crown: "M-4 3.2l-.8-5.7 2.7 2L0-4.2l2.1 3.7 2.7-2L4 3.2z",
  flag: "M-3 4.5v-9l7 2.8-7 2.8",
  snow: "M0-5V5M-4.3-2.5l8.6 5m0-5l-8.6 5",
  alert: "M0-4.2v4.7m0 3.3v.2",
  pause: "M-2-3v6m4-6v6",
  disk: "M-4-2.8a4 1.7 0 0 0 8 0a4 1.7 0 0 0-8 0v5.6a4 1.7 0 0 0 8 0v-5.6",
  hourglass: "M-3-4h6l-6 8h6z",
  empty: "M-3.5 0a3.5 3.5 0 0 0 7 0a3.5 3.5 0 0 0-7 0M-4 4l8-8",
  one: "M-2-2.2L.8-4.2v8.4",
  two: "M-2.6-2.4c.6-2.8 6-2.4 4.8 1C1.6 0-1 2-2.6 4h5.4",
  dots: "M-3.6 0h.1M0 0h.1M3.6 0h.1",
} as const;

export type Sign = keyof typeof SIGNS;

export function Badge({ sign, at = { x: 0, y: 0 } }: { sign: Sign; at?: Point }) {
  return (
    <g class={`sign-badge sign-${sign}`} transform={translate(at)}>
      <circle r={9} />
      <path d={SIGNS[sign]} />
    </g>
  );
}

/**
 * The shapes of values. The numbers of shapes and of colours have no common factor, so they give 56 different looks.
 */
const VALUE_SHAPES = [
  "M-5 0a5 5 0 0 0 10 0a5 5 0 0 0-10 0",
  "M-4.5-4.5h9v9h-9z",
  "M0-5.5l6 10.5h-12z",
  "M0-6l6 6-6 6-6-6z",
  "M-2-5.5h4v3.5h3.5v4h-3.5v3.5h-4v-3.5h-3.5v-4h3.5z",
  "M0 5.5l6-10.5h-12z",
  "M0-6.5l1.9 4 4.3.5-3.2 3 .8 4.3L0 3.2l-3.8 2.1.8-4.3-3.2-3 4.3-.5z",
];
const VALUE_COLOURS = 8;

/** Returns the CSS class that sets the variable --value to a value's colour. */
export const lookClass = (look: ValueLook | undefined) => `look-${look === undefined ? "none" : look % VALUE_COLOURS}`;

export function ValueSign({ look, at = { x: 0, y: 0 } }: { look: ValueLook; at?: Point }) {
  const shape = VALUE_SHAPES[look % VALUE_SHAPES.length];
  return <path class={`sign-value ${lookClass(look)}`} d={shape} transform={translate(at)} />;
}

/** A value's sign, for use within a line of text. */
export function ValueIcon({ look }: { look: ValueLook | undefined }) {
  return look === undefined ? null : (
    <svg class="value-icon" viewBox="-7 -7 14 14" aria-hidden="true">
      <ValueSign look={look} />
    </svg>
  );
}

const KIND_SIGNS = { phase1: "one", phase2: "two", decision: "tick", refusal: "cross", other: "dots" } as const;

/** A message's sign: a drop that points at the receiver. */
export function MessageSign(props: Pick<RingMessage, "kind" | "isReply"> & { isHeld?: boolean; angle?: number }) {
  if (props.kind === "routine") return <circle class="sign-routine" r={3} />;
  return (
    <g class={`sign-message kind-${props.kind}${props.isReply ? " is-reply" : ""}`}>
      {props.isHeld && <circle class="sign-held" r={13} />}
      <path class="sign-drop" d="M15.5 0L5.5 7.1A9 9 0 1 1 5.5-7.1z" transform={`rotate(${props.angle ?? 0})`} />
      <path class="sign-glyph" d={SIGNS[KIND_SIGNS[props.kind]]} />
    </g>
  );
}

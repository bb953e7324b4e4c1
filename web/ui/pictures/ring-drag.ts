// SPDX-License-Identifier: MIT
// The effect of letting go of a message at some point of the ring.

import { distance, distanceToSegment, type Point, partAlong } from "./plane";
import type { RingProps } from "./ring-model";
import type { Token } from "./ring-traffic";

const LANE_REACH = 40;

export type DragEffect = "deliver" | "drop" | "delay" | "none";

function effectAt(token: Token, at: Point, radius: number): DragEffect {
  const { from, to } = token.lane;
  if (distance(at, token.receiver) < radius + 12) return "deliver";
  if (distance(at, token) < 12) return "none";
  if (distanceToSegment(from, to, at) > LANE_REACH && distance(at, token) > LANE_REACH) return "drop";
  return !token.message.isHeld && distance(at, to) > distance(token, to) + 8 ? "delay" : "none";
}

export function dragEffect(token: Token, at: Point, radius: number, allowed: RingProps["drags"]): DragEffect {
  const effect = effectAt(token, at, radius);
  return effect !== "none" && allowed?.includes(effect) === false ? "none" : effect;
}

export function releaseToken(token: Token, at: Point, radius: number, props: RingProps): void {
  const effect = dragEffect(token, at, radius, props.drags);
  if (effect === "none") return;
  props.onDrag?.(token.message.id, effect === "delay" ? partAlong(token.lane.from, token.lane.to, at) : effect);
}

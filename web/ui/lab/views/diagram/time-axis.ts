// SPDX-License-Identifier: MIT
// The axis of the space-time diagram. It keeps the order of times, but not their proportions: it stretches bursts,
// folds silences, and squeezes the whole future into the room right of the present.

import { clamp } from "../../../pictures/plane";
import type { Time } from "../../run/script";

const KNOTS_MAX = 1200;
/**
 * These widths are in units of the width of a message's trip. A gap between two events is drawn to scale if its width
 * is between EVENT_GAP and SILENCE. A longer gap is drawn at most FOLD wider than SILENCE.
 */
const SILENCE = 0.7;
const FOLD = 0.4;
const EVENT_GAP = 0.03;
/** The axis reaches this far beyond the left edge, so that labels do not jump when an arrow leaves. */
const OVERHANG = 250;

interface Knot {
  at: Time;
  x: number;
}

export interface AxisInput {
  now: Time;
  /** The time of the nearest earlier event. */
  previous(at: Time): Time | undefined;
  trip: Time;
  tripWidth: number;
  left: number;
  right: number;
}

export interface TimeAxis {
  from: Time;
  nowX: number;
  /** The events, oldest first. */
  knots: Knot[];
  folds: { left: number; right: number }[];
  xOf(at: Time): number;
  /** Returns the time at this x; Infinity at the right edge. */
  timeAt(x: number): Time;
}

function gapWidth(trips: number): number {
  if (trips <= SILENCE) return Math.max(trips, Math.min(EVENT_GAP, trips * 20));
  return SILENCE + (FOLD * (trips - SILENCE)) / (trips - SILENCE + FOLD);
}

function interpolate(knots: Knot[], given: keyof Knot, value: number, wanted: keyof Knot): number {
  let [low, high] = [0, knots.length - 1];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if ((knots[middle]?.[given] ?? 0) <= value) low = middle;
    else high = middle;
  }
  const [a, b] = [knots[low], knots[high]];
  if (!a || !b) return 0;
  return a[wanted] + (b[wanted] - a[wanted]) * clamp((value - a[given]) / (b[given] - a[given] || 1), 0, 1);
}

export function timeAxis({ now, previous, trip, tripWidth, left, right }: AxisInput): TimeAxis {
  const pastWidth = right - left - clamp((right - left) * 0.2, 60, 170);
  let oldest: Knot = { at: now, x: 0 };
  const knots = [oldest];
  while (oldest.at > 0 && -oldest.x < pastWidth + OVERHANG && knots.length < KNOTS_MAX) {
    const at = previous(oldest.at) ?? 0;
    oldest = { at, x: oldest.x - tripWidth * gapWidth((oldest.at - at) / trip) };
    knots.push(oldest);
  }
  const nowX = left + Math.min(pastWidth, -oldest.x);
  for (const knot of knots.reverse()) knot.x += nowX;
  const folds = knots.flatMap((knot, index) => {
    const next = knots[index + 1];
    return next && next.at - knot.at > 2 * trip ? [{ left: knot.x, right: next.x }] : [];
  });
  const futureWidth = right - nowX;
  const halfway = Math.max(1, futureWidth / tripWidth) * trip;
  const xOf = (at: Time) =>
    at > now
      ? nowX + (futureWidth * (at - now)) / (at - now + halfway)
      : Math.max(left - OVERHANG, interpolate(knots, "at", at, "x"));
  const timeAt = (x: number) =>
    Math.round(x > nowX ? now + (halfway * (x - nowX)) / Math.max(0, right - x) : interpolate(knots, "x", x, "at"));
  return { from: oldest.at, nowX, knots, folds, xOf, timeAt };
}

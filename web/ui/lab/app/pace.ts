// SPDX-License-Identifier: MIT
// How simulated time passes on the screen: slowly after each event, quickly while the cluster waits, and not at all
// if no event is ahead.

import type { Flight, Run } from "../run/recording";
import { type Action, MILLISECOND, type Time } from "../run/script";

export interface Pace {
  /** The time that a typical message takes. */
  trip: Time;
  /** Whether heartbeats count as events. */
  routine: boolean;
}

/** Returns a text that differs for two times if the stage looks different at them. */
export type Look = (at: Time) => string;

export const HAND_TRIP = 10 * MILLISECOND;
/** At normal speed, a message's trip takes TRIP_MS of real time, and a wait of any length takes WAIT_MS. */
const TRIP_MS = 1200;
const WAIT_MS = 500;
/**
 * If a timer expires within this many message trips of the next event, the wait is shown more slowly, so that the
 * reader sees the timers run out.
 */
const TIMEOUT_TRIPS = 6;
const TIMEOUT_WAIT_MS = 2500;
/** After this time without an event, the cluster counts as quiet. It is longer than any timer of a calm cluster. */
const QUIET = 5000 * MILLISECOND;
/** These actions show their effect only when time passes. */
const SLOW_ACTIONS: readonly Action["do"][] = [
  "propose",
  "read",
  "timeout",
  "restart",
  "thaw",
  "unstall",
  "add",
  "remove",
  "replace",
  "deliver",
];

export const isMoving = (flight: Flight): boolean => flight.due !== null && flight.kind !== "routine";
export const needsTime = (action: Action): boolean => SLOW_ACTIONS.includes(action.do);

/** Returns the time of the next recorded event or action; Infinity if none is known. */
export function nextRecorded(run: Run, at: Time, routine: boolean): Time {
  return Math.min(
    run.next(at, routine) ?? Infinity,
    run.script.actions.find((action) => action.at > at)?.at ?? Infinity,
  );
}

export function previousEvent(run: Run, at: Time, routine: boolean): Time {
  return Math.max(run.previous(at, routine) ?? 0, run.script.actions.findLast((action) => action.at < at)?.at ?? 0);
}

/** Computes ahead until it finds an event. Returns undefined if the cluster stays quiet. */
export async function nextEvent(run: Run, at: Time, { trip, routine }: Pace): Promise<Time | undefined> {
  for (let ahead = 4 * trip; ; ahead *= 2) {
    const next = nextRecorded(run, at, routine);
    if (next <= run.horizon) return next;
    if (run.end !== undefined && run.horizon >= run.end) return run.end > at ? run.end : undefined;
    const isAwaited = next < Infinity || run.script.setup.protocol === "sim" || run.moment(at).flights.some(isMoving);
    if (!isAwaited && run.horizon >= previousEvent(run, at + 1, routine) + QUIET) return undefined;
    await run.reach(run.horizon + Math.min(ahead, QUIET / 4));
  }
}

/** Returns the next event that changes the stage, or the run's end. Returns undefined if there is neither. */
export async function nextSight(run: Run, at: Time, pace: Pace, look: Look): Promise<Time | undefined> {
  const present = look(at);
  let next = await nextEvent(run, at, pace);
  while (next !== undefined && next !== run.end && look(next) === present) next = await nextEvent(run, next, pace);
  return next;
}

/** Returns the latest event that has changed the stage, and at which the stage differs from that at this time. */
export function previousSight(run: Run, at: Time, { trip, routine }: Pace, look: Look): Time {
  const sightUpTo = (time: Time) => {
    const shown = look(time);
    let first = previousEvent(run, time + 1, routine);
    while (first > 0 && look(first - 1) === shown) first = previousEvent(run, first, routine);
    return first;
  };
  const latest = sightUpTo(at);
  const haveMessagesMoved = at - latest > trip / 4 && run.moment(at).flights.some(isMoving);
  return haveMessagesMoved || latest === 0 ? latest : sightUpTo(latest - 1);
}

/** Returns the simulated time to show after `elapsedMs` of real time. It is `at` itself if no event is ahead. */
export async function timeAfter(run: Run, at: Time, elapsedMs: number, pace: Pace): Promise<Time> {
  const stride = Math.ceil((elapsedMs * pace.trip) / TRIP_MS);
  const settled = previousEvent(run, at + 1, pace.routine) + pace.trip;
  if (at < settled) {
    if (run.horizon < at + stride) await run.reach(at + stride + 4 * pace.trip);
    return Math.min(at + stride, settled, run.end ?? Infinity);
  }
  const next = await nextEvent(run, at, pace);
  if (next === undefined) return at;
  const isTimeout = run.moment(next - 1).timers.some(({ at, wait }) => at + wait <= next + TIMEOUT_TRIPS * pace.trip);
  const share = elapsedMs / (isTimeout ? TIMEOUT_WAIT_MS : WAIT_MS);
  return Math.min(next, at + Math.max(stride, Math.ceil((next - settled) * share)));
}

/**
 * Returns the time to advance to, so that the effect of these actions is visible. If possible, that is before any other
 * message arrives.
 */
export function effectTime(run: Run, at: Time, actions: readonly Action[], trip: Time): Time {
  if (!actions.some(needsTime)) return at;
  const delivered = actions.flatMap((action) => (action.do === "deliver" ? [action.message] : []));
  let earliest = at;
  let latest = at + Math.round(0.8 * trip);
  for (const { id, due } of run.moment(at).flights.filter(isMoving)) {
    if (delivered.includes(id)) earliest = Math.max(earliest, due ?? at);
    else latest = Math.min(latest, (due ?? at) - 1);
  }
  return Math.max(earliest, latest);
}

/**
 * Returns the median travel time of the messages near this time. It is measured, because each seed of the simulator has
 * its own network delays.
 */
export function measureTrip(run: Run, at: Time): Time {
  const reach = 500 * MILLISECOND;
  const trips = run
    .span(Math.max(0, at - reach), Math.min(run.horizon, at + reach))
    .flights.flatMap(({ sent, ended }) => (ended?.fate === "arrived" ? [ended.at - sent] : []))
    .sort((a, b) => a - b);
  return trips[trips.length >> 1] || HAND_TRIP;
}

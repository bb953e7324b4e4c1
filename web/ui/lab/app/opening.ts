// SPDX-License-Identifier: MIT
// Opens the run of a script or of a scene, and finds the time to show first.

import { Referee } from "../guide/referee";
import type { Scene } from "../lessons/exercise";
import { handOver } from "../lessons/hand";
import { TIME_MAX } from "../run/limits";
import type { Run } from "../run/recording";
import type { Script, Time, TimedAction } from "../run/script";
import { harmTime } from "../views/violation";
import { HAND_TRIP, measureTrip } from "./pace";
import { say } from "./say";

export type Open = (script: Script) => Promise<Run>;

/** A point of a run: a time, and the number of actions until then. */
export interface Mark {
  at: Time;
  kept: number;
}

/** The reader's progress in a scene, from which it can be resumed. The default of `at` is the last action's time. */
export interface Resume {
  actions: readonly TimedAction[];
  at?: Time;
  /** The index of the step to show, from 0; default: the step that the reader was working on. */
  step?: number;
  /** The latest time that the reader had seen. */
  seen?: Time;
}

export interface Opening {
  run: Run;
  floor: Mark;
  at: Time;
  trip: Time;
}

export const START: Mark = { at: 0, kept: 0 };
/** A failed run of the simulator opens this many message trips before its violation, unless its link names a time. */
const LEAD_TRIPS = 3;

export async function openScript(open: Open, script: Script, wanted?: Time): Promise<Opening> {
  const run = await open(script);
  const at = wanted ?? script.actions.at(-1)?.at ?? 0;
  if (script.setup.protocol !== "sim") return { run, floor: START, at, trip: HAND_TRIP };
  await run.reach(TIME_MAX);
  if (wanted !== undefined) return { run, floor: START, at, trip: measureTrip(run, Math.min(at, run.horizon)) };
  const { violation } = run.moment(run.horizon);
  const found = violation && harmTime(violation);
  const trip = measureTrip(run, found ?? at);
  return { run, floor: START, at: found === undefined ? at : Math.max(0, found - LEAD_TRIPS * trip), trip };
}

export async function openScene(open: Open, scene: Scene, resume: Resume = { actions: [] }): Promise<Opening> {
  const { setup, prepare } = scene;
  const { actions, at, step = 0 } = resume;
  const prepared = await open({ setup, actions: [] });
  const hand = handOver(prepared, 0);
  await prepare?.(hand);
  const floor = { at: hand.now.at, kept: prepared.script.actions.length };
  if (step > 0 && actions.length === 0 && at === undefined) {
    // A link that only names a step gets the solutions of the tasks before it.
    await new Referee(scene, prepared, floor.at).solve(hand, 0, step);
    return { run: prepared, floor, at: hand.now.at + 1, trip: HAND_TRIP };
  }
  if (actions.some((action) => action.at < floor.at)) throw new Error(say("link.early"));
  // Open a second run with all actions at once. Adding them by act() would repeat the run for each one.
  const run = actions.length > 0 ? await open({ setup, actions: [...prepared.script.actions, ...actions] }) : prepared;
  return { run, floor, at: at ?? actions.at(-1)?.at ?? floor.at, trip: HAND_TRIP };
}

// SPDX-License-Identifier: MIT
// The bounds of a run. web/lab/build-wasm also limits the memory of the C code, to 1 GiB.

import { MILLISECOND, type Time } from "./script";

export const MINUTE: Time = 60_000 * MILLISECOND;

/**
 * The longest run in which the reader acts. It is shorter than a run of the simulator, because each action repeats the
 * run from its start.
 */
export const HAND_TIME_MAX: Time = 10 * MINUTE;
export const TIME_MAX: Time = 60 * MINUTE;
export const ACTIONS_MAX = 1000;
export const VALUE_BYTES_MAX = 32;
export const LINE_LENGTH_MAX = 2000;
/** The limit for all events of a run, counted as JSON. */
export const RECORDING_BYTES_MAX = 512 * 2 ** 20;
/** The real time that the worker may take for one request. */
export const WORK_SECONDS_MAX = 60;

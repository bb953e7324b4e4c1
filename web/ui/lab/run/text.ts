// SPDX-License-Identifier: MIT
// Writes a script as the lines of text that web/lab/lab.h defines.

import { ACTIONS_MAX, LINE_LENGTH_MAX, VALUE_BYTES_MAX } from "./limits";
import { say } from "./run-words";
import type { Action, Script, Setup, TimedAction } from "./script";

const SIZES = [
  ["founders", "founders"],
  ["prepare-quorum", "prepareQuorum"],
  ["vote-quorum", "voteQuorum"],
] as const;
const SWITCHES = [
  ["hold-timers", "holdTimers"],
  ["hold-messages", "holdMessages"],
] as const;

function isValue(value: string): boolean {
  return /^[^\0\p{Surrogate}]+$/u.test(value) && new TextEncoder().encode(value).length <= VALUE_BYTES_MAX;
}

/** Returns the line of setup. It omits the mutant, which is another build of the C code. */
function setupToText(setup: Setup): string {
  if (setup.protocol === "sim") return ["sim", ...setup.options.map(encodeURIComponent)].join(" ");
  return [
    `${setup.protocol} nodes=${setup.nodes} seed=${setup.seed}`,
    ...SIZES.filter(([, key]) => setup[key]).map(([word, key]) => `${word}=${setup[key]}`),
    ...SWITCHES.filter(([, key]) => setup[key]).map(([word]) => word),
  ].join(" ");
}

function operands(action: Action): (string | number)[] {
  if (action.do === "propose") {
    if (!isValue(action.value)) throw new Error(say("badValue", { bytes: VALUE_BYTES_MAX }));
    return [action.node, encodeURIComponent(action.value)];
  }
  if (action.do === "delay") return [action.message, action.until];
  if ("message" in action) return [action.message];
  return "node" in action ? [action.node] : [action.from, action.to];
}

function actionToText(action: TimedAction): string {
  return [action.at, action.do, ...operands(action)].join(" ");
}

/** Returns the script's lines. Throws an Error for the reader if it is too large. The C code checks all the rest. */
export function scriptLines({ setup, actions }: Script): string[] {
  const first = setupToText(setup);
  if (first.length > LINE_LENGTH_MAX) throw new Error(say("longOptions"));
  if (actions.length > ACTIONS_MAX) throw new Error(say("tooManyActions", { count: ACTIONS_MAX }));
  return [first, ...actions.map(actionToText)];
}

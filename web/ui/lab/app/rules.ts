// SPDX-License-Identifier: MIT
// The rules that the reader can break in the simulator, and the search for a seed that exposes one.

import type { Run } from "../run/recording";
import { MILLISECOND, type SimSetup, type Time } from "../run/script";
import { harmOf, harmTime } from "../views/violation";
import type { Open } from "./opening";

const PARTITIONS = "--calm --seconds 1s --partition 100ms";
const NEW_LEADERS = "--calm --seconds 1s --operations 150 --partition 60ms --leader-loss 0.5 --loss 0.1";
const CRASHES = "--calm --seconds 1s --operations 150 --crash 60ms --crash-time 20ms";
const RIVAL_WRITERS = "--calm --registers --seconds 1s --operations 150 --keys 1 --loss 0.2 --think 1ms";

/**
 * Each rule has the mutant of tests/mutants/ that breaks it, and options under which many seeds expose that. Its texts in
 * words/en/app.json begin with "rule.NAME".
 */
export const RULES = [
  { name: "promise", mutant: "forget_promise", options: PARTITIONS },
  { name: "adopt", mutant: "ignore_accepted", options: NEW_LEADERS },
  { name: "promises", mutant: "prepare_quorum_one_short", options: NEW_LEADERS },
  { name: "votes", mutant: "puzzle-5", options: NEW_LEADERS },
  { name: "sync", mutant: "skip_sync_before_p2b", options: CRASHES },
  { name: "learn", mutant: "puzzle-9", options: NEW_LEADERS },
  { name: "read", mutant: "read_unconfirmed", options: NEW_LEADERS },
  { name: "register", mutant: "puzzle-3", options: RIVAL_WRITERS },
] as const;

export type Rule = (typeof RULES)[number];

export const SEARCHED_SEEDS = 200;
/** With the options above, a run has ended by this time, unless its cluster is stuck. */
const SEARCHED_TIME = 10_000 * MILLISECOND;

export const ruleOf = (mutant: string | undefined): Rule | undefined => RULES.find((rule) => rule.mutant === mutant);

/** Returns the time of the run's violation, if it has done any harm to the data. */
async function timeOfHarm(run: Run): Promise<Time | undefined> {
  await run.reach(SEARCHED_TIME);
  const last = run.moment(run.horizon);
  return last.violation && harmOf(last, last.violation) !== "stuck" ? harmTime(last.violation) : undefined;
}

/** Tries the seeds from `first` on. It stops early if `mayTry` returns false for the next seed. */
export async function findFailure(
  open: Open,
  { mutant, options }: Rule,
  first: number,
  mayTry: (seed: number) => boolean,
): Promise<{ setup: SimSetup; at: Time } | undefined> {
  for (let seed = first; seed < first + SEARCHED_SEEDS && mayTry(seed); seed++) {
    const setup: SimSetup = { protocol: "sim", options: `--seed ${seed} ${options}`.split(" "), mutant };
    const run = await open({ setup, actions: [] });
    const at = await timeOfHarm(run).finally(() => run.close());
    if (at !== undefined) return { setup, at };
  }
  return undefined;
}

// SPDX-License-Identifier: MIT
// Changes the playground's setup, and adjusts its other fields so that the lab can run it.

import type { HandSetup } from "../run/script";

/** The mutant that accepts quorums which need not overlap. The shipped code refuses them. */
export const UNSAFE_QUORUMS = "quorums_need_not_overlap";
export const VOTERS_MIN = 3;

export const votersOf = (setup: HandSetup): number => setup.founders ?? setup.nodes;
export const majorityOf = (setup: HandSetup): number => Math.floor(votersOf(setup) / 2) + 1;

export function changeSetup(old: HandSetup, change: Partial<HandSetup>): HandSetup {
  const setup = { ...old, ...change };
  // Holding messages also holds the timers, because running timers would resend each held message without end.
  if (change.holdMessages) setup.holdTimers = true;
  if (setup.protocol === "synod" || votersOf(setup) >= setup.nodes) setup.founders = undefined;
  if (votersOf(setup) !== votersOf(old)) setup.prepareQuorum = setup.voteQuorum = undefined;
  if (setup.mutant === undefined || setup.mutant === UNSAFE_QUORUMS) {
    const { prepareQuorum = majorityOf(setup), voteQuorum = majorityOf(setup) } = setup;
    setup.mutant = prepareQuorum + voteQuorum > votersOf(setup) ? undefined : UNSAFE_QUORUMS;
  }
  return setup;
}

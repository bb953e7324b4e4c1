// SPDX-License-Identifier: MIT
// The answers of one member to one poll, compared with its previous answers.

import type { MembersReport } from "../api/messages";
import type { Metrics } from "../api/metrics";
import { hasRestarted, type Interval, requests } from "./measures";

/**
 * Rates are computed only between polls that are at most this far apart. An average over a longer time would not show
 * the present rate.
 */
const INTERVAL_MS_MAX = 6000;

export interface Answers {
  at: number;
  metrics: Metrics;
  /** Absent if the member refuses the calls, for instance because it has forgotten the token. */
  report?: MembersReport;
  /** The round of the ballot of the leader that `report` names. */
  round?: number;
  /** The errors that the member's Status lists. */
  errors: readonly string[];
}

export interface Reading extends Answers {
  /** The metrics of this poll and the previous one. Absent at first, after a gap in the polls, and after a restart. */
  interval?: Interval;
  slotsPerSecond?: number;
  readsPerSecond?: number;
  writesPerSecond?: number;
}

export function nextReading(previous: Reading | undefined, answers: Answers): Reading {
  if (!previous) return answers;
  const interval = { before: previous.metrics, after: answers.metrics };
  const ms = answers.at - previous.at;
  const slots = answers.metrics.slot - previous.metrics.slot;
  if (ms <= 0 || ms > INTERVAL_MS_MAX || slots < 0 || hasRestarted(interval)) return answers;
  return {
    ...answers,
    interval,
    slotsPerSecond: (1000 * slots) / ms,
    readsPerSecond: (1000 * requests("read", interval)) / ms,
    writesPerSecond: (1000 * requests("write", interval)) / ms,
  };
}

export const ALARM = /^memberID:(\d+) alarm:(NOSPACE|CORRUPT)/;

/**
 * Returns the text of the member's own problem, if it has one. In the errors of Status, it is the last that is no
 * alarm.
 */
export function troubleOf({ metrics, errors }: Answers): string | undefined {
  return metrics.get("decree_trouble") ? errors.findLast((text) => !ALARM.test(text)) : undefined;
}

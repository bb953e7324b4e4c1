// SPDX-License-Identifier: MIT
// The answers of one member to one poll, compared with its previous answers.

import type { MembersReport } from "../api/messages";
import type { Metrics } from "../api/metrics";
import { growth, hasRestarted, type Interval } from "./measures";

/** After a longer break, an average would pass for a present rate. */
const INTERVAL_MS_MAX = 6000;

export interface Answers {
  at: number;
  metrics: Metrics;
  /** Absent if the member refuses the calls, for instance because it has forgotten the token. */
  report?: MembersReport;
  /** Of the ballot of the report's leader. */
  round?: number;
  /** Those of Status. */
  errors: readonly string[];
}

export interface Reading extends Answers {
  /** Absent at first, after a break, and after a restart. */
  interval?: Interval;
  slotsPerSecond?: number;
  /** How long votes have waited without a completed sync. */
  diskWaitMs: number;
  /** How long slots have waited without a decision. */
  logWaitMs: number;
}

export function nextReading(previous: Reading | undefined, answers: Answers): Reading {
  const first = { ...answers, diskWaitMs: 0, logWaitMs: 0 };
  if (!previous) return first;
  const interval = { before: previous.metrics, after: answers.metrics };
  const ms = answers.at - previous.at;
  const slots = answers.metrics.slot - previous.metrics.slot;
  if (ms <= 0 || ms > INTERVAL_MS_MAX || slots < 0 || hasRestarted(interval)) return first;
  const waits = (gauge: string) => interval.before.get(gauge) && interval.after.get(gauge);
  const syncs = growth(interval, "etcd_disk_wal_fsync_duration_seconds_count");
  return {
    ...answers,
    interval,
    slotsPerSecond: (1000 * slots) / ms,
    diskWaitMs: waits("decree_replies_held") && syncs === 0 ? previous.diskWaitMs + ms : 0,
    logWaitMs: waits("decree_window_slots") && slots === 0 ? previous.logWaitMs + ms : 0,
  };
}

export const ALARM = /^memberID:(\d+) alarm:(NOSPACE|CORRUPT)/;

/** Status lists the member's own problem last before the alarms. */
export function troubleOf({ metrics, errors }: Answers): string | undefined {
  return metrics.get("decree_trouble") ? errors.findLast((text) => !ALARM.test(text)) : undefined;
}

// SPDX-License-Identifier: MIT
// Rates and latencies between two pages of one member's metrics.

import type { Metrics, Series } from "../api/metrics";

/**
 * The histograms from which the curves of latency are drawn. They count only reads and writes of keys, so the console's
 * own polls are not in them.
 */
const HISTOGRAMS = {
  write: { name: "grpc_server_handling_seconds", methods: ["Put", "DeleteRange", "Txn"] },
  read: { name: "grpc_server_handling_seconds", methods: ["Range"] },
  sync: { name: "etcd_disk_wal_fsync_duration_seconds", methods: undefined },
  trip: { name: "etcd_network_peer_round_trip_time_seconds", methods: undefined },
};

export type LatencyKind = keyof typeof HISTOGRAMS;
export const LATENCY_KINDS = Object.keys(HISTOGRAMS) as LatencyKind[];

/** All times are in seconds. */
export interface Latency {
  mean: number;
  /** The upper bound of the bucket that holds the 99th percentile. A value inside the bucket would be a guess. */
  p99: number;
  /** True if the percentile is above the highest bound of the buckets. `p99` then holds that bound. */
  isBeyond: boolean;
}

export interface Interval {
  before: Metrics;
  after: Metrics;
}

export function growth({ before, after }: Interval, name: string): number {
  return (after.get(name) ?? 0) - (before.get(name) ?? 0);
}

/**
 * Returns true if the member has restarted in this interval. Counters that fall show a restart, but they may have
 * passed their old values again by the next poll. So the start time is checked too.
 */
export function hasRestarted(interval: Interval): boolean {
  return Math.abs(growth(interval, "process_start_time_seconds")) > 1 || growth(interval, "decree_turns_total") < 0;
}

/** Returns the latency over these intervals, or undefined if nothing was timed in them. */
export function latency(kind: LatencyKind, intervals: readonly Interval[]): Latency | undefined {
  const { name, methods } = HISTOGRAMS[kind];
  const growths = (suffix: string) =>
    intervals
      .flatMap((interval) => seriesGrowth(interval, name + suffix))
      .filter(({ labels }) => methods?.includes(labels.grpc_method ?? "") ?? true);
  const buckets = new Map<number, number>();
  for (const { labels, value } of growths("_bucket")) {
    if (value < 0) return undefined;
    const bound = labels.le === "+Inf" ? Infinity : Number(labels.le);
    buckets.set(bound, (buckets.get(bound) ?? 0) + value);
  }
  const total = buckets.get(Infinity);
  if (!total) return undefined;
  const bounds = [...buckets.keys()].filter(Number.isFinite).sort((a, b) => a - b);
  const p99 = bounds.find((bound) => (buckets.get(bound) ?? 0) >= 0.99 * total);
  const sum = growths("_sum").reduce((seconds, { value }) => seconds + value, 0);
  return { mean: sum / total, p99: p99 ?? bounds.at(-1) ?? 0, isBeyond: p99 === undefined };
}

/** Returns the number of reads or writes of keys that have ended in this interval. */
export function requests(kind: "read" | "write", interval: Interval): number {
  const { name, methods } = HISTOGRAMS[kind];
  return seriesGrowth(interval, `${name}_count`)
    .filter(({ labels }) => methods.includes(labels.grpc_method ?? ""))
    .reduce((sum, { value }) => sum + value, 0);
}

function seriesGrowth({ before, after }: Interval, name: string): Series[] {
  const earlier = new Map(before.all(name).map(({ labels, value }) => [JSON.stringify(labels), value]));
  return after
    .all(name)
    .map(({ labels, value }) => ({ labels, value: value - (earlier.get(JSON.stringify(labels)) ?? 0) }));
}

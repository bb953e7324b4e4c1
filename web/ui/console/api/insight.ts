// SPDX-License-Identifier: MIT
// Messages of src/proto/insight.proto. Each member answers for itself.

import type { Int64 } from "./messages";

export interface Finding {
  kind: string;
  key: string;
  severity: "critical" | "warning" | "notice";
  text: string;
  advice?: string;
  since_at_ms?: Int64;
}

export interface Diagnosis {
  member_id: Int64;
  leader_id?: Int64;
  audience: "root" | "user" | "stranger";
  version?: string;
  now_at_ms: Int64;
  started_at_ms: Int64;
  quorum: { voters?: number; running?: number; needed?: number; survives?: number; text: string };
  members?: { id: Int64; name?: string; client_urls?: string[]; is_heard?: boolean; since_at_ms?: Int64 }[];
  findings?: Finding[];
  sync_us?: Int64;
  syncs?: Int64;
}

export interface MemberVerdict {
  id: Int64;
  state: "runs" | "indirect" | "cut_off" | "down" | "unheard";
  has_failed_disk?: boolean;
}

/** The diagnoses of all members, combined by one member. */
export interface Verdict {
  quorum: Diagnosis["quorum"];
  assumption?: string;
  findings?: { finding: Finding; age_ms?: Int64 }[];
  stop?: "no_quorum" | "disks" | "undecided";
  members?: MemberVerdict[];
}

export interface LoadRow {
  client?: string;
  user?: string;
  method?: string;
  prefix?: string;
  calls?: Int64;
  received_bytes?: Int64;
  sent_bytes?: Int64;
  ms?: Int64;
}

export interface SlowRequest extends Omit<LoadRow, "prefix" | "calls"> {
  key?: string;
  range_end?: string;
  ended_at_ms?: Int64;
  status?: string;
}

export interface LaggingWatcher {
  client?: string;
  user?: string;
  key?: string;
  range_end?: string;
  revisions_behind?: Int64;
  is_blocked?: boolean;
}

export type LoadTable = "flows" | "clients" | "connections" | "users" | "methods" | "prefixes";

export interface LoadReport extends Partial<Record<LoadTable, LoadRow[]>> {
  covered_ms?: Int64;
  total?: LoadRow;
  slowest?: SlowRequest[];
  watchers?: LaggingWatcher[];
  watcher_count?: Int64;
}

export interface MemberEvent {
  last_at_ms: Int64;
  first_at_ms: Int64;
  count?: number;
  level: "info" | "warn" | "error";
  kind: string;
  subject?: string;
  text: string;
}

export type Figures = Partial<
  Record<
    | "ended_at_ms"
    | "ms"
    | "reads"
    | "writes"
    | "failures"
    | "slow_requests"
    | "received_bytes"
    | "sent_bytes"
    | "syncs"
    | "sync_us"
    | "round_trip_us"
    | "store_bytes"
    | "leaderless_ms",
    Int64
  >
>;

export interface EventsReport {
  events?: MemberEvent[];
  figures?: Figures[];
}

export interface UsageEntry {
  name?: string;
  is_cut?: boolean;
  depth?: number;
  keys?: Int64;
  live_bytes?: Int64;
  history_bytes?: Int64;
  revisions?: Int64;
}

export interface UsageReport {
  total?: UsageEntry;
  entries?: UsageEntry[];
  largest?: UsageEntry[];
  most_rewritten?: UsageEntry[];
  most_history?: UsageEntry[];
  next?: string;
  store_bytes?: Int64;
  quota_bytes?: Int64;
}

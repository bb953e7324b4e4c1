// SPDX-License-Identifier: MIT
// The sizes of folders and keys. A member reads all keys below the prefix for them, so these calls can take long.

import { api } from "../api";
import type { UsageEntry, UsageReport } from "../api/insight";
import { amount } from "../api/messages";
import type { Bytes } from "./bytes";

export const PAGE_ENTRIES = 50;
/** A member truncates names that are longer than this. */
export const NAME_BYTES_MAX = 512;
const SCAN_TIMEOUT_MS = 600_000;

export interface Entry {
  name: Bytes;
  /** The depth of a folder; 0 for a key. */
  depth: number;
  isCut: boolean;
  keys: number;
  live: number;
  history: number;
  revisions: number;
}

export function entryOf(entry: UsageEntry = {}): Entry {
  return {
    name: atob(entry.name ?? ""),
    depth: entry.depth ?? 0,
    isCut: entry.is_cut ?? false,
    keys: amount(entry.keys),
    live: amount(entry.live_bytes),
    history: amount(entry.history_bytes),
    revisions: amount(entry.revisions),
  };
}

export function readUsage(prefix: Bytes, more: object, signal: AbortSignal): Promise<UsageReport> {
  return api.read("/v3/insight/usage", { prefix: btoa(prefix), ...more }, { signal, timeoutMs: SCAN_TIMEOUT_MS });
}

/** A row of the tree of folders. With `isRest`, it has all that the other rows leave of the folder `name`. */
export type Folder = Entry & { isRest?: boolean };

/** Sorts the folders below `parent` as a tree: each comes before its subfolders, and the larger of two siblings first. */
export function asTree(folders: readonly Entry[], parent: Entry): Folder[] {
  const depth = parent.depth + 1;
  const rows: Folder[] = folders.filter((folder) => folder.depth === depth && folder.name.startsWith(parent.name));
  const rest = { ...parent, depth, isRest: true };
  for (const row of rows)
    for (const figure of ["keys", "live", "history", "revisions"] as const) rest[figure] -= row[figure];
  if (rows.length > 0 && rest.revisions > 0) rows.push(rest);
  return rows
    .sort((a, b) => b.live + b.history - a.live - a.history)
    .flatMap((row) => (row.isRest ? row : [row, ...asTree(folders, row)]));
}

export interface Level {
  entries: Entry[];
  /** The start of the next page. */
  next?: Bytes;
}

/** Returns one page of a folder's entries, without those that have only deleted keys. */
export async function readLevel(prefix: Bytes, from: Bytes, signal: AbortSignal): Promise<Level> {
  const found = new Map<Bytes, Entry>();
  let start: string | undefined = btoa(from);
  for (let limit = PAGE_ENTRIES + 1; start !== undefined && found.size <= PAGE_ENTRIES; limit = 1000) {
    const report = await readUsage(prefix, { lists: true, limit, start }, signal);
    for (const entry of (report.entries ?? []).map(entryOf)) if (entry.keys > 0) found.set(entry.name, entry);
    start = report.next;
  }
  const entries = [...found.values()];
  return { entries: entries.slice(0, PAGE_ENTRIES), next: entries[PAGE_ENTRIES]?.name };
}

/**
 * Returns the folders that contain a prefix, the outermost first. A leading slash alone is no folder, which is also the
 * members' rule.
 */
export function foldersOf(prefix: Bytes): Bytes[] {
  return [...prefix.slice(0, NAME_BYTES_MAX).matchAll(/.[^/]*\//gs)].map(({ 0: name, index }) =>
    prefix.slice(0, index + name.length),
  );
}

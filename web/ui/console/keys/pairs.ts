// SPDX-License-Identifier: MIT
// Keys, values and ranges: as the JSON gateway writes them, and as the pages use them.

import { type Int64, int } from "../api/messages";
import type { Bytes } from "./bytes";

export const PREVIEW_BYTES = 80;

export interface KeyValue {
  key: string;
  value?: string;
  create_revision?: Int64;
  mod_revision: Int64;
  version?: Int64;
  lease?: Int64;
}

export interface Pair {
  key: Bytes;
  value: Bytes;
  created: bigint;
  changed: bigint;
  /** The key's version; 0 marks a deletion. */
  version: bigint;
  lease?: Int64;
}

/** The keys from `from` up to, but without, `end`. */
export interface Span {
  from: Bytes;
  end: Bytes;
}

export function pairOf({ key, value = "", create_revision, mod_revision, version, lease }: KeyValue): Pair {
  return {
    key: atob(key),
    value: atob(value),
    created: int(create_revision),
    changed: int(mod_revision),
    version: int(version),
    lease,
  };
}

export function rangeOf({ from, end }: Span) {
  return { key: btoa(from || "\0"), range_end: btoa(end) };
}

/** The form of a lease's id in decree's commands. */
export function leaseName(id: Int64): string {
  return int(id)
    .toString(16)
    .replace(/^\w+/, (digits) => digits.padStart(16, "0"));
}

// SPDX-License-Identifier: MIT
// The page of keys keeps its place in the URL, so links and the browser's Back work:
//
//   #/keys?prefix=P           the search; with end=E, the keys from P up to E
//          &key=K&at=N        the open key, as it was at revision N
//          &new=1&lease=ID    the form for a new key, which gets that lease

import type { Int64 } from "../api";
import { query } from "../route";
import { type Bytes, fromEscaped, prefixEnd, toEscaped } from "./bytes";
import type { Span } from "./pairs";

type Place = { prefix?: Bytes; end?: Bytes; key?: Bytes; at?: string; new?: string; lease?: Int64 };

export function placePart(name: keyof Place): Bytes {
  return fromEscaped(query.value.get(name) ?? "").bytes;
}

export function searchedSpan(): Span {
  return { from: placePart("prefix"), end: placePart("end") || prefixEnd(placePart("prefix")) };
}

/** Returns the revision at which the open key is shown, or 0 for the present. */
export function openRevision(): bigint {
  return /^\d{1,18}$/.test(placePart("at")) ? BigInt(placePart("at")) : 0n;
}

export function leaseIn(parameter: "id" | "lease"): Int64 | undefined {
  return /^-?\d{1,19}$/.exec(query.value.get(parameter) ?? "")?.[0];
}

/** Returns a link into the page of keys. It keeps the present search, unless `place` names another. */
export function keysLink(place: Place = {}): string {
  const parts = Object.entries({ prefix: placePart("prefix"), end: placePart("end"), ...place });
  const given = parts.filter(([, value]) => value).map(([name, value]) => [name, toEscaped(value)]);
  return `#/keys?${new URLSearchParams(given)}`;
}

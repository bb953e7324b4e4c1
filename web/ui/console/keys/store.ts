// SPDX-License-Identifier: MIT
// The calls that read and write keys. Each write is a txn that first compares the key with the state that the user saw.
// So it overwrites no unseen change, and repeating it does no harm.

import { type ApiError, api, type Int64, int, type ResponseHeader } from "../api";
import type { Bytes } from "./bytes";
import { type KeyValue, type Pair, pairOf, rangeOf, type Span } from "./pairs";

export const PAGE_KEYS = 25;

interface RangeResponse {
  header: ResponseHeader;
  kvs?: KeyValue[];
  count?: Int64;
}

export interface Listing {
  pairs: Pair[];
  /** `count` is the number of keys on this page and all later ones. `next` is the first key of the next page. */
  count: number;
  next?: Bytes;
}

/**
 * Returns one page of keys, without their values. It reads at the present revision, because there the store can count
 * the keys without visiting them.
 */
export async function listKeys(span: Span, signal: AbortSignal): Promise<Listing> {
  const request = { ...rangeOf(span), limit: PAGE_KEYS + 1, keys_only: true, serializable: api.isLeaderless };
  const { kvs = [], count = "0" } = await api.read<RangeResponse>("/v3/kv/range", request, { signal });
  const pairs = kvs.map(pairOf);
  return { pairs: pairs.slice(0, PAGE_KEYS), count: Number(count), next: pairs[PAGE_KEYS]?.key };
}

export interface Reading {
  /** Undefined if the key does not exist. */
  pair?: Pair;
  storeRevision: bigint;
}

/** Reads a key at the revision `at`, where 0 is the present. */
export async function readKey(key: Bytes, at: bigint, withValue: boolean, signal: AbortSignal): Promise<Reading> {
  const request = { key: btoa(key), revision: String(at), keys_only: !withValue, serializable: api.isLeaderless };
  const { header, kvs = [] } = await api.read<RangeResponse>("/v3/kv/range", request, { signal });
  return { pair: kvs.map(pairOf)[0], storeRevision: int(header.revision) };
}

export function isCompacted(error: ApiError): boolean {
  return error.reason.includes("has been compacted");
}

export interface Conflict {
  /** The key as it is now; undefined if it was deleted. */
  found?: Pair;
}

/** Sets the key, or deletes it if the value is undefined. It does so only if the key still has the state `seen`. */
export async function changeKey(
  name: Bytes,
  seen: Pair | undefined,
  value?: Bytes,
  lease = seen?.lease,
): Promise<Conflict | undefined> {
  const key = btoa(name);
  const change =
    value === undefined ? { request_delete_range: { key } } : { request_put: { key, value: btoa(value), lease } };
  const answer = await api.write<{ succeeded?: boolean; responses: { response_range?: RangeResponse }[] }>(
    "/v3/kv/txn",
    {
      compare: [{ key, target: "MOD", result: "EQUAL", mod_revision: String(seen?.changed ?? 0) }],
      success: [change],
      failure: [{ request_range: { key } }],
    },
  );
  const found = answer.responses[0]?.response_range?.kvs?.map(pairOf)[0];
  // It is no conflict if the key already has the wanted state. The user or the browser may have repeated a write whose
  // answer was lost.
  const isInEffect = found ? found.value === value && found.lease === lease : value === undefined;
  return answer.succeeded || isInEffect ? undefined : { found };
}

export async function readRoles(name: string, signal: AbortSignal): Promise<string[]> {
  return (await api.read<{ roles?: string[] }>("/v3/auth/user/get", { name }, { signal })).roles ?? [];
}

export interface Permission {
  type: "READ" | "WRITE" | "READWRITE";
  span: Span;
}

export async function readPermissions(role: string, signal: AbortSignal): Promise<Permission[]> {
  type Role = { perm?: { permType?: Permission["type"]; key?: string; range_end?: string }[] };
  const { perm = [] } = await api.read<Role>("/v3/auth/role/get", { role }, { signal });
  return perm.map(({ permType = "READ", key = "", range_end = "" }) => ({
    type: permType,
    span: { from: atob(key), end: atob(range_end) || `${atob(key)}\0` },
  }));
}

/** Returns the ranges that the roles of a user may read. */
export async function readableSpans(name: string, signal: AbortSignal): Promise<Span[]> {
  const spans = new Map<string, Span>();
  for (const role of (await readRoles(name, signal)).slice(0, PAGE_KEYS)) {
    for (const { type, span } of await readPermissions(role, signal))
      if (type !== "WRITE") spans.set(JSON.stringify(span), span);
  }
  return [...spans.values()].slice(0, 4 * PAGE_KEYS);
}

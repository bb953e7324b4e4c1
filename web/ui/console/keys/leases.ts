// SPDX-License-Identifier: MIT
// The calls for leases.

import { api, asApiError, type Int64 } from "../api";
import type { Bytes } from "./bytes";

export const PAGE_LEASES = 10;
/** A list of leases or keys with more items than this is not refreshed, because the API cannot return it in pages. */
const REPEATED_ITEMS_MAX = 5000;

export interface Lease {
  id: Int64;
  /** Negative if the lease has ended. */
  secondsLeft: number;
  secondsGranted: number;
  keys: Bytes[];
}

async function timeToLive(id: Int64, withKeys: boolean, signal: AbortSignal): Promise<Lease> {
  type Answer = { TTL?: Int64; grantedTTL?: Int64; keys?: string[] };
  const answer = await api.read<Answer>("/v3/lease/timetolive", { ID: id, keys: withKeys }, { signal });
  const { TTL = "0", grantedTTL = "0", keys = [] } = answer;
  return { id, secondsLeft: Number(TTL), secondsGranted: Number(grantedTTL), keys: keys.map(atob).sort() };
}

export async function readLease(id: Int64, signal: AbortSignal, last?: Lease): Promise<Lease> {
  if (!last || last.keys.length <= REPEATED_ITEMS_MAX) return timeToLive(id, true, signal);
  return { ...(await timeToLive(id, false, signal)), keys: last.keys };
}

/** Returns the ids of all leases. They are sorted, so a renewal moves no row. */
export async function readLeaseIds(signal: AbortSignal, last?: Int64[]): Promise<Int64[]> {
  if (last && last.length > REPEATED_ITEMS_MAX) return last;
  const { leases = [] } = await api.read<{ leases?: { ID: Int64 }[] }>("/v3/lease/leases", {}, { signal });
  return Array.from(BigInt64Array.from(leases, ({ ID }) => BigInt(ID)).sort(), String);
}

/** Reads these leases one at a time, so that the browser's other connections stay free for the console's probes. */
export async function readLeases(
  ids: readonly Int64[],
  signal: AbortSignal,
  last?: ReadonlyMap<Int64, Lease>,
): Promise<Map<Int64, Lease>> {
  const leases = new Map<Int64, Lease>();
  for (const id of ids) leases.set(id, await readLease(id, signal, last?.get(id)));
  return leases;
}

/**
 * Sends a write, and ignores a refusal with `reasonOfRepeat`. The browser may send a request twice, and the store then
 * refuses the second with that reason.
 */
async function writeOnce(path: string, request: object, reasonOfRepeat: string): Promise<undefined> {
  try {
    await api.write(path, request);
  } catch (error) {
    if (!asApiError(error).reason.includes(reasonOfRepeat)) throw error;
  }
}

/** The page chooses the id of a lease, so a repeated request grants no second one. */
export function newLeaseId(): Int64 {
  const [bits = 0n] = crypto.getRandomValues(new BigUint64Array(1));
  return String((bits >> 1n) | 1n);
}

export function grantLease(id: Int64, seconds: number): Promise<undefined> {
  return writeOnce("/v3/lease/grant", { ID: id, TTL: String(seconds) }, "lease already exists");
}

export function revokeLease(id: Int64): Promise<undefined> {
  return writeOnce("/v3/lease/revoke", { ID: id }, "lease not found");
}

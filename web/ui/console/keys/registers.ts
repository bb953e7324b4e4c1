// SPDX-License-Identifier: MIT
// Reads a register's versions backwards. The API lists them only forwards, and their numbers may have gaps of any size.

import { api, asApiError, type Int64, int } from "../api";
import type { Bytes } from "./bytes";

const NOT_FOUND = 5;
const OUT_OF_RANGE = 11;

type Wire = { version?: Int64; value?: string };
export type Version = { version: bigint; value: Bytes };

/** Returns the first `count` versions between two numbers, both included. */
async function readFirst(
  key: string,
  from: bigint,
  to: bigint,
  count: number,
  signal: AbortSignal,
): Promise<Version[]> {
  const found: Version[] = [];
  // The size of an answer is limited, so large versions need several requests.
  for (let next = from; next <= to && found.length < count;) {
    const request = { key, from: String(next), limit: count - found.length };
    const { versions = [] } = await api.read<{ versions?: Wire[] }>("/v3/register/history", request, { signal });
    if (versions.length === 0) break;
    found.push(...versions.map(({ version, value = "" }) => ({ version: int(version), value: atob(value) })));
    next = int(versions.at(-1)?.version) + 1n;
  }
  return found.filter(({ version }) => version <= to);
}

/** Returns the last `count` versions between two numbers, newest first. It halves a range that has more. */
async function readLast(key: string, from: bigint, to: bigint, count: number, signal: AbortSignal): Promise<Version[]> {
  if (count === 0) return [];
  const found = await readFirst(key, from, to, count + 1, signal);
  if (found.length <= count) return found.reverse();
  const middle = (from + to + 1n) / 2n;
  const upper = await readLast(key, middle, to, count, signal);
  return [...upper, ...(await readLast(key, from, middle - 1n, count - upper.length, signal))];
}

/** Returns `count` versions up to `last`, or up to the latest, newest first. */
export async function readRegister(
  name: Bytes,
  last: bigint | undefined,
  count: number,
  signal: AbortSignal,
): Promise<Version[]> {
  const key = btoa(name);
  try {
    const end = last ?? int((await api.read<{ found?: Wire }>("/v3/register/get", { key }, { signal })).found?.version);
    // Without a gap, this range has them all.
    const from = end < count ? 0n : end - BigInt(count - 1);
    const near = (await readFirst(key, from, end, count, signal)).reverse();
    return [...near, ...(await readLast(key, 0n, from - 1n, count - near.length, signal))];
  } catch (error) {
    if ([NOT_FOUND, OUT_OF_RANGE].includes(asApiError(error).code)) return [];
    throw error;
  }
}

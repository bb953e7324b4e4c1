// SPDX-License-Identifier: MIT
// Reads a key's history backwards. The API has no such call, so this reads the key at the revision before each change.
// That does not work across a deletion, so the caller supplies the revisions of the deletions.

import { asApiError } from "../api";
import type { Bytes } from "./bytes";

import { isCompacted, readKey } from "./store";

export const PAGE_VERSIONS = 8;
/** Once a page has this many bytes of values, its remaining versions are listed without their values. */
const PAGE_BYTES_MAX = 256 << 10;

export interface Version {
  changed: bigint;
  /**
   * The last revision at which this version was current; undefined for a deletion. The version can be read there even
   * when `changed` is compacted.
   */
  until?: bigint;
  value?: Bytes;
}

export interface Versions {
  list: Version[];
  /** The revision at which the next page begins, or the reason why there is none. */
  end: bigint | "compacted" | "absent";
}

/**
 * Returns one page of a key's versions, backwards from the revision `from`, where 0 is the present. `deletions` is in
 * ascending order.
 */
export async function readVersions(
  key: Bytes,
  from: bigint,
  deletions: readonly bigint[],
  signal: AbortSignal,
): Promise<Versions> {
  const list: Version[] = [];
  let bytes = 0;
  try {
    for (let at = from; ;) {
      const withValue = bytes < PAGE_BYTES_MAX && list.length < PAGE_VERSIONS;
      const { pair, storeRevision } = await readKey(key, at, withValue, signal);
      const until = at || storeRevision;
      const changed = pair?.changed ?? deletions.findLast((revision) => revision <= until);
      if (changed === undefined) return { list, end: "absent" };
      if (list.length === PAGE_VERSIONS) return { list, end: until };
      list.push(pair ? { changed, until, value: withValue ? pair.value : undefined } : { changed });
      bytes += pair?.value.length ?? 0;
      at = changed - 1n;
    }
  } catch (error) {
    if (!isCompacted(asApiError(error))) throw error;
    return { list, end: "compacted" };
  }
}

// SPDX-License-Identifier: MIT
// A list in the order of time, with binary search.

import type { Time } from "./script";

/** Returns the number of items whose key is at most `limit`. The keys must not decrease. */
export function countUpTo<Item>(items: readonly Item[], limit: number, key: (item: Item) => number): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (key(items[middle] as Item) <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

export class Timeline<Item extends { at: Time }> {
  private readonly items: Item[] = [];
  private prefix: readonly Item[] = [];

  get last(): Item | undefined {
    return this.items.at(-1);
  }

  add(item: Item): void {
    this.items.push(item);
  }

  discardFrom(at: Time): void {
    this.items.length = this.count(at - 1);
    if (this.prefix.length > this.items.length) this.prefix = [];
  }

  latest(at: Time): Item | undefined {
    return this.items[this.count(at) - 1];
  }

  after(at: Time): Item | undefined {
    return this.items[this.count(at)];
  }

  before(at: Time): Item | undefined {
    return this.latest(Math.ceil(at) - 1);
  }

  /** Returns the items between two times, both included. */
  between(from: Time, to: Time): Item[] {
    return this.items.slice(this.count(Math.ceil(from) - 1), this.count(to));
  }

  /** Returns the items up to this time. If they are those of the last call, it returns the same array. */
  upTo(at: Time): readonly Item[] {
    const count = this.count(at);
    if (count !== this.prefix.length) this.prefix = this.items.slice(0, count);
    return this.prefix;
  }

  private count(at: Time): number {
    return countUpTo(this.items, at, (item) => item.at);
  }
}

// SPDX-License-Identifier: MIT
// Runs the player's operations in their order, and publishes the changes of each all at once.

import { batch } from "@preact/signals";

/** The result of an operation: a function that writes its changes to the signals. */
export type Changes = (() => void) | undefined;

export class Operations {
  private last: Promise<unknown> = Promise.resolve();
  private current = new AbortController();

  constructor(private readonly onFailure: (reason: string) => void) {}

  /** Queues an operation. Resolves to true if it has had an effect. */
  add(work: (signal: AbortSignal) => Promise<Changes>): Promise<boolean> {
    const { signal } = this.current;
    const result = this.last.then(async () => {
      try {
        const changes = !signal.aborted && (await work(signal));
        if (!changes || signal.aborted) return false;
        batch(changes);
        return true;
      } catch (error) {
        if (!signal.aborted) this.onFailure(error instanceof Error ? error.message : String(error));
        return false;
      }
    });
    this.last = result;
    return result;
  }

  /** Cancels all operations that have not finished, so a slow run never delays the next one. */
  abandon(): void {
    this.current.abort();
    this.current = new AbortController();
    this.last = Promise.resolve();
  }
}

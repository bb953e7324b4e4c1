// SPDX-License-Identifier: MIT
// A watch that continues at another member, without a gap and without a repeated change.

import type { Client } from "../api/client";
import { type ApiError, asApiError, refusal } from "../api/errors";
import { type Int64, int, type ResponseHeader } from "../api/messages";
import { pause } from "../pause";
import type { KeyValue } from "./pairs";

const RETRY_MS = 250;

export interface WatchResponse {
  header: ResponseHeader;
  created?: boolean;
  compact_revision?: Int64;
  cancel_reason?: string;
  fragment?: boolean;
  events?: { kv: KeyValue }[];
}

export interface WatchListener {
  onChanges(changes: KeyValue[]): void;
  /** Called if the changes before this revision are compacted. The watch misses them, and continues there. */
  onCompacted(revision: bigint): void;
  /**
   * Called without an error when the watch runs, and with one when it fails. It retries if the kind is "unavailable".
   */
  onState(error?: ApiError): void;
}

export class Watch {
  /** How many changes of the revision `next` were delivered already. A large revision arrives in several fragments. */
  private delivered = 0;

  /** `next` is the first revision to report. With 0, the watch reports only future changes. */
  constructor(
    private readonly client: Pick<Client, "stream">,
    private readonly request: object,
    private next: bigint,
    private readonly listener: WatchListener,
  ) {}

  /** Watches until the signal aborts or the server refuses. A later call continues where this one has stopped. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.follow(signal);
      } catch (error) {
        this.listener.onState(asApiError(error));
        if (asApiError(error).kind !== "unavailable") return;
      }
      await pause(RETRY_MS, signal);
    }
  }

  private async follow(signal: AbortSignal): Promise<void> {
    const create_request = { ...this.request, start_revision: String(this.next), fragment: true };
    let repeats = this.delivered;
    for await (const response of this.client.stream<WatchResponse>("/v3/watch", { create_request }, signal)) {
      if (signal.aborted) return;
      if (response.compact_revision) {
        this.moveTo(int(response.compact_revision));
        this.listener.onCompacted(this.next);
        return;
      }
      if (response.cancel_reason) throw refusal(response.cancel_reason);
      if (response.created) {
        this.next ||= int(response.header.revision) + 1n;
        this.listener.onState();
      }
      const changes = (response.events ?? []).map(({ kv }) => kv);
      repeats -= changes.splice(0, repeats).length;
      if (changes.length > 0) this.deliver(changes, response.fragment === true);
    }
  }

  private deliver(changes: KeyValue[], isFragment: boolean): void {
    const last = changes.at(-1)?.mod_revision;
    if (int(last) !== this.next) this.moveTo(int(last));
    if (isFragment) this.delivered += changes.filter(({ mod_revision }) => mod_revision === last).length;
    else this.moveTo(this.next + 1n);
    this.listener.onChanges(changes);
  }

  private moveTo(revision: bigint): void {
    this.next = revision;
    this.delivered = 0;
  }
}

// SPDX-License-Identifier: MIT
// An address at which the browser may find a member, and the outcome of its last probe.

import type { ApiError } from "./errors";
import type { Metrics } from "./metrics";

export type Reach =
  | "untried"
  | "ok"
  /** No answer in time. */
  | "silent"
  /** The request has failed. The browser does not reveal whether the connection, TLS or CORS was the cause. */
  | "failed"
  /** A member of another cluster answers. */
  | "foreign"
  /** The server does not name its cluster. */
  | "unproven";

export class Endpoint {
  reach: Reach = "untried";
  error?: ApiError;
  /**
   * The last /metrics that named the right cluster, and when they came. The time is from Date.now(), because that clock
   * keeps running while a laptop sleeps.
   */
  metrics?: Metrics;
  provenAt = 0;
  probing?: Promise<Metrics | undefined>;
  refusedToken?: string;
  private reads = new AbortController();

  /** The URL has no slash at its end. */
  constructor(readonly url: string) {}

  /** Calls go to the endpoint with the lowest rank. */
  get rank(): number {
    if (this.reach !== "ok" || !this.metrics) return 4;
    if (this.metrics.get("etcd_server_is_learner")) return 3;
    if (!this.metrics.get("etcd_server_has_leader")) return 2;
    return this.metrics.get("decree_trouble") ? 1 : 0;
  }

  get abandoned(): AbortSignal {
    return this.reads.signal;
  }

  /** Aborts the open reads and streams. Otherwise a watch at a frozen or cut-off member would stay silent for ever. */
  abandon(): void {
    this.reads.abort();
    this.reads = new AbortController();
  }
}

/** Returns the origins of those client URLs that a browser can use. */
export function webOrigins(urls: readonly string[] = []): string[] {
  return urls.flatMap((text) => {
    try {
      return /^https?:/.test(text) ? [new URL(text).origin] : [];
    } catch {
      return [];
    }
  });
}

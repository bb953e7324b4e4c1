// SPDX-License-Identifier: MIT
// Hooks that keep a view up to date. A hidden tab makes no calls, because all tabs share six connections to a member.

import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, asApiError } from "../api";
import { pause } from "../pause";

export const POLL_MS = 2000;
const DENIED_POLL_MS = 5000;
/**
 * The pause after a read is this many times the read's duration, up to a limit. So a slow read is repeated less often.
 */
const IDLE_FACTOR = 10;
const IDLE_INTERVALS_MAX = 5;

const isHidden = signal(document.hidden);
document.addEventListener("visibilitychange", () => {
  isHidden.value = document.hidden;
});

let refresh = new AbortController();

/** Makes all views read again at once. */
export function refreshViews(): void {
  refresh.abort();
  refresh = new AbortController();
}

/** Runs a task while the tab is visible, and starts it again whenever `subject` changes. */
export function useTask(subject: unknown, task: (signal: AbortSignal) => unknown): void {
  const hidden = isHidden.value;
  useEffect(() => {
    const controller = new AbortController();
    if (!hidden) task(controller.signal);
    return () => controller.abort();
  }, [subject, hidden]);
}

/** The result of usePolled(). After a failure, `data` is that of the last success. */
export interface Polled<Data> {
  data?: Data;
  error?: ApiError;
}

/**
 * Calls `read` again and again, one call at a time, until the server refuses for good. A missing right may be
 * granted later. `read` receives its previous result for the same `subject` as `last`.
 */
export function usePolled<Data>(
  subject: string,
  read: (signal: AbortSignal, last?: Data) => Promise<Data>,
  intervalMs = POLL_MS,
  idleIntervalsMax = IDLE_INTERVALS_MAX,
): Polled<Data> {
  const [state, setState] = useState<Polled<Data> & { subject?: string }>({});
  const current = state.subject === subject ? state : {};
  const latestRead = useRef(read);
  latestRead.current = read;

  useTask(subject, async (signal) => {
    let { data } = current;
    while (!signal.aborted) {
      const [refreshed, began] = [refresh.signal, performance.now()];
      let error: ApiError | undefined;
      try {
        data = await latestRead.current(signal, data);
      } catch (thrown) {
        error = asApiError(thrown);
      }
      const isRefused = error !== undefined && error.kind !== "unavailable";
      if (isRefused) data = undefined;
      if (!signal.aborted) setState({ subject, data, error });
      if (isRefused && error?.kind !== "denied") return;
      const restMs = Math.min(IDLE_FACTOR * (performance.now() - began), idleIntervalsMax * intervalMs);
      const idleMs = isRefused ? DENIED_POLL_MS : error ? POLL_MS : restMs;
      await pause(Math.max(intervalMs, idleMs), signal, refreshed);
    }
  });
  return current;
}

// SPDX-License-Identifier: MIT
// The changes of the searched keys, as they happen. Under load the list keeps the newest ones, and counts all.

import { signal } from "@preact/signals";
import { useMemo, useState } from "preact/hooks";
import { type ApiError, api } from "../api";
import { KeyText, ValuePreview } from "./bytes-view";
import { spanText } from "./key-list";
import { type KeyValue, type Pair, PREVIEW_BYTES, pairOf, rangeOf, type Span } from "./pairs";
import { keysLink } from "./place";
import { useTask } from "./polling";
import { say } from "./say";
import { Watch, type WatchListener } from "./watch";

const ROWS_MAX = 50;
const DRAW_MS = 250;

class Feed implements WatchListener {
  readonly shown = signal({ rows: [] as Pair[], count: 0 });
  readonly state = signal(say("live.connecting"));
  readonly compacted = signal(0n);
  readonly watch: Watch;
  private newest: KeyValue[] = [];
  private count = 0;

  constructor(span: Span) {
    this.watch = new Watch(api, rangeOf(span), 0n, this);
  }

  onChanges(changes: KeyValue[]): void {
    if (this.newest.length === 0) setTimeout(() => this.draw(), DRAW_MS);
    this.newest = this.newest.concat(changes).slice(-ROWS_MAX);
    this.count += changes.length;
  }

  onCompacted(revision: bigint): void {
    this.compacted.value = revision;
  }

  onState(error?: ApiError): void {
    this.state.value = error?.kind === "unavailable" ? say("live.resuming") : (error?.message ?? say("live.on"));
  }

  private draw(): void {
    const rows = this.newest.map((change) => pairOf({ ...change, value: change.value?.slice(0, 4 * PREVIEW_BYTES) }));
    this.newest = [];
    this.shown.value = { rows: [...rows.reverse(), ...this.shown.value.rows].slice(0, ROWS_MAX), count: this.count };
  }
}

export function LiveChanges({ span }: { span: Span }) {
  const [{ isOn, starts }, setSwitch] = useState({ isOn: false, starts: 0 });
  const feed = useMemo(() => new Feed(span), [span.from, span.end, starts]);
  useTask(isOn && feed, (aborted) => isOn && feed.watch.run(aborted));
  const { rows, count } = feed.shown.value;
  return (
    <div class="card keys-stack">
      <div class="keys-heading">
        <div>
          <h2 tabIndex={-1}>{say("live.title")}</h2>
          <p class="muted">{spanText(span)}</p>
        </div>
        <button type="button" onClick={() => setSwitch({ isOn: !isOn, starts: isOn ? starts : starts + 1 })}>
          {say(isOn ? "live.stop" : "live.start")}
        </button>
      </div>
      <div class="keys-bar">
        <p role="status">{isOn ? feed.state.value : say("live.off")}</p>
        {count > 0 && (
          <p class="muted">
            {say(count > ROWS_MAX ? "live.many" : "live.count", { count: count.toLocaleString(), shown: ROWS_MAX })}
          </p>
        )}
      </div>
      {feed.compacted.value > 0n && (
        <p role="alert" class="keys-note tone-warn">
          {say("live.compacted", { revision: String(feed.compacted.value) })}
        </p>
      )}
      <ol class="keys-rows keys-feed" aria-label={say("live.title")}>
        {rows.map(({ key, value, changed, version }, index) => (
          <li key={count - index}>
            <a href={keysLink({ key })}>
              <KeyText bytes={key} />
              <span class="muted">
                {version ? <ValuePreview bytes={value} /> : <i class="tone-bad toned">{say("deleted")}</i>}
              </span>
              <small>{say("revision", { revision: String(changed) })}</small>
            </a>
          </li>
        ))}
      </ol>
    </div>
  );
}

// SPDX-License-Identifier: MIT
// Polls once a second, and publishes the view, the findings, the curves and the events as signals.

import { batch, computed, signal } from "@preact/signals";
import type { Client } from "../api/client";
import type { Diagnosis, Verdict } from "../api/insight";
import { pause } from "../pause";
import { eventsBetween } from "./events";
import { findingsOf } from "./findings";
import type { Statement } from "./health";
import { extendHistory, type History } from "./history";
import { Poller } from "./poller";
import { type ClusterView, viewOf } from "./view";

const ROUND_MS = 1000;
const EVENTS_MAX = 100;
const WAITING: Statement = { tone: "plain", word: "outage.waiting" };

export type LoggedEvent = Statement & { at: number; number: number };

export class Monitor {
  readonly view = signal<ClusterView>();
  /** The reason why the view is missing or old. */
  readonly outage = signal<Statement | undefined>(WAITING);
  readonly history = signal<History>(new Map());
  /** The events, the newest first. */
  readonly events = signal<readonly LoggedEvent[]>([]);
  /** The diagnoses of the members that have answered the last poll. They need no login. */
  readonly diagnoses = signal<readonly Diagnosis[]>([]);
  readonly verdict = signal<Verdict>();
  readonly findings = computed(() => findingsOf(this.verdict.value));
  private readonly poller: Poller;
  private isActive = false;
  private isLooping = false;
  private isLost = false;
  private isDiagnosing = false;

  constructor(private readonly client: Client) {
    this.poller = new Poller(client);
    // Forget the findings at each login or logout, because the next user may not be allowed to see them.
    client.session.login.subscribe(() => {
      this.diagnoses.value = [];
      this.verdict.value = undefined;
    });
  }

  setActive(isActive: boolean): void {
    this.isActive = isActive;
    if (isActive && !this.isLooping) void this.loop();
  }

  /** Polls the members once, and publishes the result. It does not wait for members that miss the deadline. */
  async refresh(deadline = pause(ROUND_MS)): Promise<void> {
    await Promise.race([this.poller.poll().then(() => this.diagnose()), deadline]);
    batch(() => this.publish(Date.now()));
  }

  private async loop(): Promise<void> {
    this.isLooping = true;
    try {
      while (this.isActive) {
        const deadline = pause(ROUND_MS);
        await this.refresh(deadline);
        await deadline;
      }
    } finally {
      this.isLooping = false;
      this.outage.value = WAITING;
    }
  }

  private async diagnose(): Promise<void> {
    if (this.isDiagnosing) return;
    this.isDiagnosing = true;
    const login = this.client.session.login.value;
    const asked_ms = Math.floor(performance.now());
    const answers = await this.client.askAll<Diagnosis>("/v3/insight/diagnose", {}).catch(() => undefined);
    const answered_ms = Math.ceil(performance.now());
    const diagnoses = [...(answers?.values() ?? [])].map((answer) => ({ ...answer, asked_ms, answered_ms }));
    const verdict = await this.client.askAny<Verdict>(answers?.keys() ?? [], "/v3/insight/judge", { diagnoses });
    this.isDiagnosing = false;
    if (login !== this.client.session.login.value) return;
    batch(() => {
      this.diagnoses.value = diagnoses;
      this.verdict.value = verdict;
    });
  }

  private publish(now: number): void {
    if (this.client.session.needsLogin.value) {
      this.outage.value = WAITING;
      return;
    }
    const previous = this.view.value;
    const view = viewOf(this.poller.contacts(now), now, previous, {
      diagnoses: this.diagnoses.value,
      verdict: this.verdict.value,
    });
    this.outage.value = view ? undefined : this.explainOutage();
    const isLost = !view && (this.isLost || this.outage.value !== WAITING);
    if (previous && isLost !== this.isLost)
      this.log(now, isLost ? { tone: "bad", word: "event.lost" } : { tone: "good", word: "event.found" });
    this.isLost = isLost;
    if (!view) return;
    this.poller.setMembers(view.members.map(({ row }) => row));
    for (const event of eventsBetween(previous, view)) this.log(now, event);
    this.history.value = extendHistory(this.history.value, previous, view);
    this.view.value = view;
  }

  private explainOutage(): Statement {
    const { home, endpoints } = this.client;
    const mayAnswer = endpoints.some(
      ({ reach, error }) => reach === "ok" && error?.kind !== "refused" && error?.kind !== "denied",
    );
    if (home.reach === "untried" || mayAnswer) return WAITING;
    if (home.reach === "foreign") return { tone: "bad", word: "outage.foreign" };
    if (home.error && home.error.kind !== "unavailable")
      return { tone: "bad", word: "outage.refused", parts: { reason: home.error.reason } };
    return { tone: "bad", word: this.view.value ? "outage.lost" : "outage.never", parts: { url: home.url } };
  }

  private log(at: number, event: Statement): void {
    const events = this.events.value;
    this.events.value = [{ ...event, at, number: (events[0]?.number ?? 0) + 1 }, ...events].slice(0, EVENTS_MAX);
  }
}

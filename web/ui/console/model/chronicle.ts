// SPDX-License-Identifier: MIT
// Joins the events that the members remember.

import type { EventsReport, MemberEvent } from "../api/insight";
import { amount } from "../api/messages";
import type { Tone } from "./view";

/** Members that report the same within this time mean one event. */
const SAME_MS = 5000;
/** Peers hear a member again within this time of the end of its stall. */
const STALL_END_MS = 2000;
const TONES: Record<MemberEvent["level"], Tone> = { info: "plain", warn: "warn", error: "bad" };

export interface Remembered {
  id: string;
  at: number;
  firstAt: number;
  count: number;
  tone: Tone;
  kind: string;
  subject?: string;
  text: string;
  /** The ids of the members that remember it. */
  witnesses: string[];
}

/** The reports are by member id. Returns the newest event first. */
export function mergeEvents(reports: ReadonlyMap<string, EventsReport>): Remembered[] {
  const all = [...reports].flatMap(([witness, { events = [] }]) =>
    events.map(({ last_at_ms, first_at_ms, count = 1, level, kind, subject, text }) => ({
      id: JSON.stringify([witness, kind, subject, first_at_ms]),
      at: amount(last_at_ms),
      firstAt: amount(first_at_ms),
      count,
      tone: TONES[level],
      kind,
      subject,
      text,
      witnesses: [witness],
    })),
  );
  const latest = new Map<string, Remembered>();
  return foldStalls(all.sort((a, b) => b.at - a.at)).filter((event) => {
    const twin = latest.get(event.text);
    const isTwin = twin && twin.at - event.at < SAME_MS && !event.witnesses.some((id) => twin.witnesses.includes(id));
    if (isTwin) {
      twin.witnesses.push(...event.witnesses);
      twin.count = Math.max(twin.count, event.count);
      twin.firstAt = Math.min(twin.firstAt, event.firstAt);
    } else latest.set(event.text, event);
    return !isTwin;
  });
}

/** The peers of a member that stalls lose it and find it again. Only the member knows the cause, so its event stands for theirs. */
function foldStalls(newestFirst: Remembered[]): Remembered[] {
  const folded = new Set<Remembered | undefined>();
  for (const stall of newestFirst.filter(({ kind }) => kind === "stalled")) {
    const about = (kind: string) =>
      newestFirst.filter((event) => event.kind === kind && event.subject === stall.subject);
    for (const back of about("peer_back")) {
      if (Math.abs(back.at - stall.at) > STALL_END_MS || back.count > stall.count) continue;
      folded
        .add(back)
        .add(about("peer_lost").find(({ at, witnesses }) => at <= back.at && witnesses[0] === back.witnesses[0]));
      stall.witnesses.push(...back.witnesses);
    }
  }
  return newestFirst.filter((event) => !folded.has(event));
}

/** A member that returns learns of a leader long after its election, so only the first report of each counts. */
export function leadersOf(events: readonly Remembered[]): Remembered[] {
  const elections = events.filter(({ kind }) => kind === "leader_changed");
  return elections.filter(({ text }, index) => elections.findLastIndex((other) => other.text === text) === index);
}

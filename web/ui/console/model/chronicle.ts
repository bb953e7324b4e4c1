// SPDX-License-Identifier: MIT
// Merges the events that the members have stored into one list.

import type { EventsReport, MemberEvent } from "../api/insight";
import { amount } from "../api/messages";
import type { Tone } from "./view";

/** If several members report the same text within this time, that is one event. */
const SAME_MS = 5000;
/** After a member's stall has ended, its peers hear from it again within this time. */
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
  /** The ids of the members that have reported this event. */
  witnesses: string[];
}

/** Merges the reports, which are by member id, into one list with the newest event first. */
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

/**
 * Drops the events peer_lost and peer_back that peers have reported because a member stalled. That member's own event
 * "stalled" is kept instead, since it names the cause.
 */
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

/**
 * Returns the elections. Only the first report of each election counts, because a member that was away reports it late.
 */
export function leadersOf(events: readonly Remembered[]): Remembered[] {
  const elections = events.filter(({ kind }) => kind === "leader_changed");
  return elections.filter(({ text }, index) => elections.findLastIndex((other) => other.text === text) === index);
}

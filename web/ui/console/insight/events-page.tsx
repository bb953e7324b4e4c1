// SPDX-License-Identifier: MIT
// The page of events: those that the members have stored, the earlier leaders, and an hour of figures.

import { useMemo, useState } from "preact/hooks";
import { api } from "../api";
import type { EventsReport, Figures } from "../api/insight";
import { amount } from "../api/messages";
import { Chart } from "../cluster/chart";
import { ToneSign } from "../cluster/parts";
import { bytes, clock, duration, moment, rate, span } from "../format";
import { PlainText } from "../keys/bytes-view";
import { usePolled } from "../keys/polling";
import { leadersOf, mergeEvents, type Remembered } from "../model/chronicle";
import { Missing, missingMembers, nameOf, RootProgress } from "./parts";
import { say, type Word } from "./say";

const EVENTS_MS = 3000;
const FIGURES_MS = 10_000;
const PAGE_EVENTS = 100;
const MINUTE_MS = 60_000;

/** `answered` has the members that have answered the latest poll. */
type Reports = { reports: ReadonlyMap<string, EventsReport>; answered: ReadonlySet<string> };

/** Polls the members for their events. It keeps the last answer of a member that has failed since. */
export function useReports(figures: boolean) {
  return usePolled<Reports>(
    "",
    async (signal, last) => {
      const fresh = await api.askAll<EventsReport>("/v3/insight/events", { figures }, { signal });
      return { reports: new Map([...(last?.reports ?? []), ...fresh]), answered: new Set(fresh.keys()) };
    },
    figures ? FIGURES_MS : EVENTS_MS,
  );
}

export function EventsPage() {
  const polled = useReports(false);
  const events = useMemo(() => mergeEvents(polled.data?.reports ?? new Map()), [polled.data]);
  const [isGraveOnly, setGraveOnly] = useState(false);
  const [limit, setLimit] = useState(PAGE_EVENTS);
  const chosen = events.filter(({ tone }) => !isGraveOnly || tone !== "plain");
  return (
    <div class="insight-page">
      <h1 class="unseen">{say("events")}</h1>
      <RootProgress of={polled} />
      {polled.data && (
        <>
          <Missing members={missingMembers(polled.data.answered)} />
          <Hour />
          <div class="insight-past">
            <section class="card live-panel" aria-label={say("events")}>
              <div class="live-heading">
                <h2>{say("events")}</h2>
                <button type="button" aria-pressed={isGraveOnly} onClick={() => setGraveOnly(!isGraveOnly)}>
                  {say("events.grave")}
                </button>
              </div>
              {chosen.length === 0 && <p class="muted">{say("events.none")}</p>}
              <ol class="event-list">
                <EventRows events={chosen.slice(0, limit)} hasWitnesses />
              </ol>
              {chosen.length > limit && (
                <button type="button" class="table-more" onClick={() => setLimit(limit + PAGE_EVENTS)}>
                  {say("events.older")}
                </button>
              )}
            </section>
            <Leaders events={events} />
          </div>
        </>
      )}
    </div>
  );
}

export function EventRows({ events, hasWitnesses }: { events: readonly Remembered[]; hasWitnesses?: boolean }) {
  return (
    <>
      {events.map(({ id, at, firstAt, count, tone, text, witnesses }) => (
        <li key={id}>
          <time class="muted">{moment(at)}</time>
          <ToneSign tone={tone} />
          <span>
            <PlainText text={text} />
            {count > 1 && <b> {say("events.repeated", { count, time: moment(firstAt) })}</b>}
            {hasWitnesses && (
              <small class="muted"> {say("events.by", { names: witnesses.map(nameOf).sort().join(", ") })}</small>
            )}
          </span>
        </li>
      ))}
    </>
  );
}

function Leaders({ events }: { events: readonly Remembered[] }) {
  const leaders = leadersOf(events).slice(0, 12);
  return (
    <section class="card live-panel" aria-label={say("leaders")}>
      <h2>{say("leaders")}</h2>
      {leaders.length === 0 && <p class="muted">{say("leaders.none")}</p>}
      <ol class="event-list">
        <EventRows events={leaders} />
      </ol>
      {leaders[0] && <p class="muted">{say("leaders.last", { span: span((Date.now() - leaders[0].at) / 1000) })}</p>}
    </section>
  );
}

const perSecond = (figures: Figures, ...names: (keyof Figures)[]) =>
  (1000 * names.reduce((sum, name) => sum + amount(figures[name]), 0)) / Math.max(1, amount(figures.ms));
const microseconds = (number?: string) => (number ? amount(number) / 1e6 : undefined);

const CURVES: [Word, (figures: Figures) => number | undefined, (value?: number) => string, number][] = [
  ["hour.reads", (figures) => perSecond(figures, "reads"), rate, 10],
  ["hour.writes", (figures) => perSecond(figures, "writes"), rate, 10],
  ["hour.bytes", (figures) => perSecond(figures, "received_bytes", "sent_bytes"), bytes, 1000],
  ["hour.failures", (figures) => perSecond(figures, "failures", "slow_requests"), rate, 1],
  ["hour.sync", ({ sync_us }) => microseconds(sync_us), duration, 0.001],
  ["hour.trip", ({ round_trip_us }) => microseconds(round_trip_us), duration, 0.001],
  ["hour.store", ({ store_bytes }) => amount(store_bytes), bytes, 1000],
  ["hour.leaderless", ({ leaderless_ms }) => amount(leaderless_ms) / 1000, duration, 1],
];

function Hour() {
  const reports = [...(useReports(true).data?.reports ?? [])].sort(([a], [b]) => nameOf(a).localeCompare(nameOf(b)));
  const members = reports.map(([id, { figures = [] }]) => ({
    label: nameOf(id),
    points: figures.map((each) => ({ ...each, at: amount(each.ended_at_ms) })),
  }));
  const times = members.flatMap(({ points }) => points.map(({ at }) => at));
  const to = times.length > 0 ? Math.max(...times) : Date.now();
  const from = to - MINUTE_MS * Math.max(1, Math.ceil((to - Math.min(to, ...times)) / MINUTE_MS));
  return (
    <section class="card live-panel" aria-label={say("hour")}>
      <h2>
        {say("hour")} <small class="muted">{say("hour.from", { time: clock(from) })}</small>
      </h2>
      <div class="charts">
        {CURVES.map(([title, value, format, topMin]) => (
          <Chart<Figures & { at: number }>
            key={title}
            title={say(title)}
            lines={members.map((member, colour) => ({ ...member, value, colour }))}
            points={[]}
            gapMs={2.5 * FIGURES_MS}
            {...{ from, to, format, topMin }}
          />
        ))}
      </div>
    </section>
  );
}

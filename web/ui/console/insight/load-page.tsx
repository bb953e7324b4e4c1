// SPDX-License-Identifier: MIT
// The load: calls by client, user, method and prefix, the slowest requests, and watchers that lag.

import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { api } from "../api";
import type { LaggingWatcher, LoadReport, LoadTable, SlowRequest } from "../api/insight";
import { amount } from "../api/messages";
import { bytes, clock, count, duration, names, rate } from "../format";
import { PlainText } from "../keys/bytes-view";
import { Fact } from "../keys/parts";
import { usePolled } from "../keys/polling";
import { type Labels, type Load, mergeLoad, totalLoad } from "../model/load";
import { Missing, missingMembers, nameOf, RootProgress } from "./parts";
import { say } from "./say";
import { Bar, type Column, Table } from "./table";

const WINDOWS = [10, 30, 60];
const GROUPS = { clients: "client", users: "user", methods: "method", prefixes: "prefix" } as const;

export function LoadPage() {
  const [seconds, setSeconds] = useState(10);
  const [chosen, choose] = useState("");
  const [isPaused, setPaused] = useState(false);
  const polled = usePolled(String(seconds), (signal) =>
    api.askAll<LoadReport>("/v3/insight/load", { seconds }, { signal }),
  );
  const shown = useRef(polled.data);
  if (!isPaused) shown.current = polled.data;
  const all = [...(shown.current ?? [])];
  const member = shown.current?.has(chosen) ? chosen : "";
  const missing = shown.current ? missingMembers(shown.current) : [];
  return (
    <div class="insight-page">
      <h1 class="unseen">{say("load")}</h1>
      <RootProgress of={polled} />
      <Missing members={missing} />
      {shown.current && (
        <Report reports={all.filter(([id]) => !member || id === member)}>
          <select aria-label={say("load.of")} value={member} onChange={(event) => choose(event.currentTarget.value)}>
            <option value="">
              {missing.length > 0 ? say("load.without", { names: names(missing) }) : say("load.all")}
            </option>
            {all.map(([id]) => (
              <option value={id}>{nameOf(id)}</option>
            ))}
          </select>
          <select
            aria-label={say("load.window")}
            value={seconds}
            onChange={(event) => {
              setPaused(false);
              setSeconds(Number(event.currentTarget.value));
            }}
          >
            {WINDOWS.map((each) => (
              <option value={each}>{say("load.last", { seconds: each })}</option>
            ))}
          </select>
          <button type="button" aria-pressed={isPaused} onClick={() => setPaused(!isPaused)}>
            {say("load.pause")}
          </button>
        </Report>
      )}
    </div>
  );
}

function Report({ reports, children }: { reports: [string, LoadReport][]; children: ComponentChildren }) {
  const plain = reports.map(([, report]) => report);
  const total = totalLoad(plain);
  const rows = (table: LoadTable) => mergeLoad(plain, table);
  const slowest = reports.flatMap(([id, { slowest = [] }]) => slowest.map((row) => ({ ...row, id })));
  const watchers = reports.flatMap(([id, { watchers = [] }]) => watchers.map((row) => ({ ...row, id })));
  const empty = say("load.none");
  return (
    <>
      <div class="card insight-bar">
        <dl class="insight-totals">
          <Fact name={say("column.calls")}>{rate(total.calls)}</Fact>
          <Fact name={say("column.received")}>{bytes(total.received)}</Fact>
          <Fact name={say("column.sent")}>{bytes(total.sent)}</Fact>
          <Fact name={say("load.watchers")}>
            {count(plain.reduce((sum, { watcher_count }) => sum + amount(watcher_count), 0))}
          </Fact>
        </dl>
        <div class="keys-buttons">{children}</div>
      </div>
      <Table
        title={say("load.flows")}
        rows={rows("flows")}
        columns={[...labels(rows("flows"), "client", "user", "method", "prefix"), ...figures()]}
        empty={empty}
        limit={6}
      />
      <div class="insight-pair">
        {Object.entries(GROUPS).map(([table, label]) => (
          <Table
            key={table}
            title={say(`load.by.${label}`)}
            rows={rows(table as LoadTable)}
            columns={[labelColumn(label), ...figures()]}
            empty={label === "user" ? say("load.noUsers") : empty}
            limit={5}
          />
        ))}
      </div>
      <Table
        title={say("load.slowest")}
        rows={slowest.sort((a, b) => amount(b.ms) - amount(a.ms))}
        columns={slowColumns(slowest)}
        empty={say("load.noSlow")}
        limit={5}
      />
      <Table
        title={say("load.lagging")}
        rows={watchers.sort((a, b) => amount(b.revisions_behind) - amount(a.revisions_behind))}
        columns={watcherColumns(watchers)}
        empty={say("load.noLag")}
        limit={5}
      />
      <Table
        title={say("load.connections")}
        rows={rows("connections")}
        columns={[labelColumn("client"), ...figures()]}
        empty={empty}
        limit={5}
      />
      <p class="muted">{say("load.about")}</p>
    </>
  );
}

function labelColumn(label: keyof Labels): Column<Labels> {
  return { title: say(`column.${label}`), cell: (row) => <Label text={row[label]} /> };
}

/** Returns the table's columns for these labels. A column that would be empty in all rows is left out. */
function labels(rows: readonly Labels[], ...wanted: (keyof Labels)[]): Column<Labels>[] {
  return wanted.filter((label) => rows.some((row) => row[label])).map(labelColumn);
}

function Label({ text }: { text?: string }) {
  return text ? (
    <code>
      <PlainText text={text} />
    </code>
  ) : (
    <span class="muted">{count()}</span>
  );
}

function numbers<Row>(title: string, number: (row: Row) => number, format: (number: number) => string): Column<Row> {
  return { title, number, cell: (row) => format(number(row)) };
}

function figures(): Column<Load>[] {
  return [
    numbers(say("column.calls"), ({ calls }) => calls, rate),
    numbers(say("column.received"), ({ received }) => received, bytes),
    numbers(say("column.sent"), ({ sent }) => sent, bytes),
    numbers(say("column.each"), ({ ms, calls }) => (calls ? ms / calls / 1000 : 0), duration),
    {
      title: say("column.share"),
      number: ({ share }) => share,
      cell: ({ share, of }) => (
        <>
          {say(`share.${of}`, { number: count(100 * share) })}
          <Bar part={share} />
        </>
      ),
    },
  ];
}

type At<Row> = Row & { id: string };

function placeColumns(): Column<At<{ key?: string; range_end?: string }>>[] {
  return [
    {
      title: say("column.keys"),
      cell: ({ key = "", range_end }) => <Label text={range_end ? say("load.range", { key, end: range_end }) : key} />,
    },
    { title: say("column.member"), cell: ({ id }) => nameOf(id) },
  ];
}

function slowColumns(rows: readonly SlowRequest[]): Column<At<SlowRequest>>[] {
  return [
    ...labels(rows, "client", "user", "method"),
    ...placeColumns(),
    { title: say("column.status"), cell: ({ status }) => status },
    numbers(say("column.ended"), ({ ended_at_ms }) => amount(ended_at_ms), clock),
    numbers(say("column.answer"), ({ sent_bytes }) => amount(sent_bytes), bytes),
    numbers(say("column.took"), ({ ms }) => amount(ms) / 1000, duration),
  ];
}

function watcherColumns(rows: readonly LaggingWatcher[]): Column<At<LaggingWatcher>>[] {
  return [
    ...labels(rows, "client", "user"),
    ...placeColumns(),
    { title: say("column.cause"), cell: ({ is_blocked }) => say(is_blocked ? "load.blocked" : "load.replaying") },
    numbers(say("column.behind"), ({ revisions_behind }) => amount(revisions_behind), count),
  ];
}

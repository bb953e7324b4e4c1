// SPDX-License-Identifier: MIT
// What fills the store (#/space?prefix=P): the largest folders as a tree, and the largest and most rewritten keys.

import type { UsageReport } from "../api/insight";
import { amount } from "../api/messages";
import { Steps } from "../cluster/members-page";
import { bytes, count } from "../format";
import { Bar, type Column, Table } from "../insight/table";
import { monitor } from "../live";
import { clusterAdvice } from "../model/advice";
import { type Bytes, prefixEnd, toEscaped } from "./bytes";
import { KeyText } from "./bytes-view";
import { entryLink, Path } from "./folders";
import { spanText } from "./key-list";
import { Fact, Progress, StaleNote } from "./parts";
import { keysLink, placePart } from "./place";
import { usePolled } from "./polling";
import { say } from "./say";
import { asTree, type Entry, entryOf, type Folder, readUsage } from "./usage";

const SCAN_MS = 5000;
const REMEDIES = ["delete", "compact"];

export const spaceLink = (prefix: Bytes) => `#/space?${new URLSearchParams({ prefix: toEscaped(prefix) })}`;

export function SpacePage() {
  const prefix = placePart("prefix");
  const usage = usePolled(prefix, (signal) => readUsage(prefix, { limit: 20 }, signal), SCAN_MS, Infinity);
  const view = monitor.outage.value ? undefined : monitor.view.value;
  const steps = view ? clusterAdvice(view).filter(({ id }) => REMEDIES.includes(id)) : [];
  return (
    <div class="insight-page">
      <h1 class="unseen">{say("space.title")}</h1>
      <StaleNote />
      <div class="card keys-stack">
        <div class="keys-bar">
          <Path prefix={prefix} link={spaceLink} />
          <a href={keysLink({ prefix, end: "" })}>{say("space.browse")}</a>
        </div>
        {prefix && <p>{spanText({ from: prefix, end: prefixEnd(prefix) })}</p>}
        {usage.error?.kind === "denied" ? <p>{say("space.denied")}</p> : <Progress of={usage} />}
        {usage.data && <Totals report={usage.data} />}
      </div>
      {usage.data && <Tables report={usage.data} prefix={prefix} />}
      {steps.length > 0 && (
        <div class="card keys-stack">
          <h2>{say("space.remedy")}</h2>
          <Steps steps={steps} />
        </div>
      )}
    </div>
  );
}

function Totals({ report }: { report: UsageReport }) {
  const total = entryOf(report.total);
  const [used, quota] = [amount(report.store_bytes), amount(report.quota_bytes)];
  return (
    <dl class="insight-totals">
      <Fact name={say("space.keys")}>{count(total.keys)}</Fact>
      <Fact name={say("space.live")}>{bytes(total.live)}</Fact>
      <Fact name={say("space.freed")}>{bytes(total.history)}</Fact>
      <Fact name={say("space.store")}>
        {quota ? say("space.quota", { used: bytes(used), quota: bytes(quota) }) : bytes(used)}
        {quota > 0 && <Bar part={used / quota} />}
      </Fact>
    </dl>
  );
}

function figure(name: "keys" | "live" | "history" | "revisions"): Column<Entry> {
  const format = name === "live" || name === "history" ? bytes : count;
  return { title: say(`space.${name}`), number: (entry) => entry[name], cell: (entry) => format(entry[name]) };
}

function Tables({ report, prefix }: { report: UsageReport; prefix: Bytes }) {
  const total = entryOf(report.total);
  const whole = total.live + total.history;
  const folder: Column<Folder> = {
    title: say("space.folder"),
    cell: ({ name, depth, isRest }) => (
      <a
        href={isRest ? keysLink({ prefix: name, end: "" }) : spaceLink(name)}
        style={{ paddingLeft: `${depth - 1}rem` }}
      >
        {isRest ? say("space.rest") : <KeyText bytes={name} />}
      </a>
    ),
  };
  const share: Column<Entry> = {
    title: say("space.share"),
    cell: ({ live, history }) => <Bar part={live / whole} more={history / whole} />,
  };
  const key: Column<Entry> = {
    title: say("edit.key"),
    cell: (entry) => (
      <a href={entryLink(entry)}>
        <KeyText bytes={entry.name} size={96} />
      </a>
    ),
  };
  return (
    <>
      <Table
        title={say("space.folders")}
        rows={asTree((report.entries ?? []).map(entryOf), { ...total, name: prefix, depth: 0 })}
        columns={[folder, figure("keys"), figure("live"), figure("history"), share]}
        empty={say("space.noFolders")}
        limit={10}
        isFixed
      />
      <div class="insight-pair">
        {(["largest", "most_rewritten", "most_history"] as const).map((list) => (
          <Table
            key={list}
            title={say(`space.${list}`)}
            rows={(report[list] ?? []).map(entryOf)}
            columns={[key, figure("live"), figure("history"), figure("revisions")]}
            empty={say("space.noKeys")}
            limit={5}
            isFixed
          />
        ))}
      </div>
    </>
  );
}

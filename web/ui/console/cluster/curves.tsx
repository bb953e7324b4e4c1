// SPDX-License-Identifier: MIT
// The curves of throughput and latency.

import { useSignal } from "@preact/signals";
import { count, duration, names } from "../format";
import { monitor } from "../live";
import { type Point, WHOLE_CLUSTER } from "../model/history";
import { LATENCY_KINDS, type LatencyKind } from "../model/measures";
import type { ClusterView } from "../model/view";
import { say } from "../say";
import { Chart, type Line } from "./chart";

const MINUTE_MS = 60_000;

/** Returns the points and the time range of a chart. All charts show the same whole minutes. */
function curveOf(id: string, view: ClusterView) {
  const history = monitor.history.value;
  const age = view.at - (history.get(WHOLE_CLUSTER)?.[0]?.at ?? view.at);
  return {
    points: history.get(id) ?? [],
    from: view.at - MINUTE_MS * Math.max(1, Math.ceil(age / MINUTE_MS)),
    to: view.at,
  };
}

export function Requests({ view }: { view: ClusterView }) {
  const lines: Line<Point>[] = [
    { label: say("chart.writes"), value: ({ writes }) => writes },
    { label: say("chart.reads"), isDashed: true, value: ({ reads }) => reads },
  ];
  const missing = view.members.filter(({ reach }) => reach !== "ok");
  return (
    <>
      <Chart title={say("chart.requests")} {...curveOf(WHOLE_CLUSTER, view)} lines={lines} topMin={10} format={count} />
      {missing.length > 0 && <p class="muted">{say("chart.without", { names: names(missing) })}</p>}
    </>
  );
}

export function Slots({ view }: { view: ClusterView }) {
  const lines: Line<Point>[] = [{ label: say("chart.decided"), value: ({ slots }) => slots }];
  return (
    <Chart title={say("chart.slots")} {...curveOf(WHOLE_CLUSTER, view)} lines={lines} topMin={10} format={count} />
  );
}

export function Latencies({ view }: { view: ClusterView }) {
  const choice = useSignal(WHOLE_CLUSTER);
  const id = monitor.history.value.has(choice.value) ? choice.value : WHOLE_CLUSTER;
  const missing = view.members.filter((member) => member.reach !== "ok" && (id === WHOLE_CLUSTER || id === member.id));
  return (
    <section class="card live-panel" aria-label={say("latency")}>
      <div class="live-heading">
        <h2>{say("latency")}</h2>
        <select
          aria-label={say("latency.of")}
          value={id}
          onChange={(event) => {
            choice.value = event.currentTarget.value;
          }}
        >
          <option value={WHOLE_CLUSTER}>{say("latency.all")}</option>
          {view.members.map((member) => (
            <option key={member.id} value={member.id}>
              {member.name}
            </option>
          ))}
        </select>
      </div>
      <div class="charts">
        {LATENCY_KINDS.map((kind) => (
          <Chart
            key={kind}
            title={say(`chart.${kind}`)}
            {...curveOf(id, view)}
            lines={linesOf(kind)}
            topMin={0.001}
            format={duration}
          />
        ))}
      </div>
      {missing.length > 0 && <p class="muted">{say("latency.missing", { names: names(missing) })}</p>}
    </section>
  );
}

function linesOf(kind: LatencyKind): Line<Point>[] {
  return [
    { label: say("chart.mean"), value: (point) => point[kind]?.mean },
    {
      label: say("chart.p99"),
      isDashed: true,
      value: (point) => point[kind]?.p99,
      text: (point) => `${point[kind]?.isBeyond ? ">" : "≤"} ${duration(point[kind]?.p99)}`,
    },
  ];
}

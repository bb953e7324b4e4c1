// SPDX-License-Identifier: MIT
// The points of the curves, for each member and for the whole cluster.

import { LATENCY_KINDS, type Latency, type LatencyKind, latency } from "./measures";
import type { Reading } from "./reading";
import type { ClusterView } from "./view";

export const HISTORY_MS = 300_000;
export const WHOLE_CLUSTER = "";

export type Point = { at: number; slots?: number } & Partial<Record<LatencyKind, Latency>>;

/** The points of each curve, by the member's id or WHOLE_CLUSTER. */
export type History = ReadonlyMap<string, readonly Point[]>;

/** Adds the readings that the previous view did not have. */
export function extendHistory(history: History, previous: ClusterView | undefined, view: ClusterView): History {
  const known = new Set(previous?.members.map(({ reading }) => reading));
  const isNew = (reading?: Reading): reading is Reading => reading !== undefined && !known.has(reading);
  const extend = (id: string, readings: (Reading | undefined)[], pace?: Reading): [string, Point[]] => {
    const intervals = readings.filter(isNew).flatMap(({ interval }) => interval ?? []);
    const point: Point = { at: view.at, slots: isNew(pace) ? pace.slotsPerSecond : undefined };
    for (const kind of LATENCY_KINDS) point[kind] = latency(kind, intervals);
    const kept = history.get(id)?.filter(({ at }) => at < view.at && at > view.at - HISTORY_MS) ?? [];
    return [id, readings.some(isNew) ? [...kept, point] : kept];
  };
  return new Map([
    extend(
      WHOLE_CLUSTER,
      view.members.map(({ reading }) => reading),
      view.witness,
    ),
    ...view.members.map(({ id, reading }) => extend(id, [reading], reading)),
  ]);
}

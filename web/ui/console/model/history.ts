// SPDX-License-Identifier: MIT
// The points of the curves, for each member and for the whole cluster.

import { LATENCY_KINDS, type Latency, type LatencyKind, latency } from "./measures";
import type { Reading } from "./reading";
import { type ClusterView, currentReading } from "./view";

export const HISTORY_MS = 300_000;
export const WHOLE_CLUSTER = "";

export type Point = { at: number; slots?: number; reads?: number; writes?: number } & Partial<
  Record<LatencyKind, Latency>
>;

/** The points of each curve, by the member's id or WHOLE_CLUSTER. */
export type History = ReadonlyMap<string, readonly Point[]>;

/** Adds the readings that the previous view did not have. */
export function extendHistory(history: History, previous: ClusterView | undefined, view: ClusterView): History {
  const known = new Set(previous?.members.map(({ reading }) => reading));
  const isNew = (reading?: Reading): reading is Reading => reading !== undefined && !known.has(reading);
  // Behind a balancer, each poll reaches another member. So a rate counts for as long as its reading is current.
  const current = new Set(view.members.map(currentReading));
  const sumOf = (readings: (Reading | undefined)[], rate: "readsPerSecond" | "writesPerSecond") => {
    const rates = readings.filter((reading) => current.has(reading)).flatMap((reading) => reading?.[rate] ?? []);
    return rates.length > 0 ? rates.reduce((sum, each) => sum + each) : undefined;
  };
  const extend = (id: string, readings: (Reading | undefined)[], pace?: Reading): [string, Point[]] => {
    const intervals = readings.filter(isNew).flatMap(({ interval }) => interval ?? []);
    const point: Point = {
      at: view.at,
      slots: isNew(pace) ? pace.slotsPerSecond : undefined,
      reads: sumOf(readings, "readsPerSecond"),
      writes: sumOf(readings, "writesPerSecond"),
    };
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

// SPDX-License-Identifier: MIT
// The order of ballots, from their texts.

import type { Ballot } from "./events";

function partsOf(ballot: Ballot) {
  const [, round = 0, restarts = 0, node = 0, id = node] = /^(\d+)(?:\+(\d+))?\.n(\d+)(?:#(\d+))?$/.exec(ballot) ?? [];
  return { round: Number(round), restarts: Number(restarts), id: Number(id) };
}

/** Returns a negative number if the first ballot is the lower one. */
export function compareBallots(first: Ballot, second: Ballot): number {
  const [a, b] = [partsOf(first), partsOf(second)];
  return a.round - b.round || a.restarts - b.restarts || a.id - b.id;
}

// SPDX-License-Identifier: MIT
// What the ring and the table show of a moment, apart from motion. Many events change none of it.

import type { Moment } from "../run/recording";
import type { Protocol } from "./format";
import { hasLog, logTable, SLOTS_MIN } from "./log-model";
import { looksOf } from "./looks";
import { ringNode } from "./node-text";
import { isShown } from "./pointing";
import { lastChoices, quorumsOf } from "./quorums";

/** Returns a text that differs for two moments only if the stage looks different at them. */
export function stageLook(
  moment: Moment,
  protocol: Protocol,
  { routine, hidesPromises }: { routine: boolean; hidesPromises?: boolean },
): string {
  const options = { hidesPromises, hasLog: hasLog(moment, protocol), looks: looksOf(moment.actions) };
  const nodes = moment.nodes.map((node) => ringNode(node, moment.members, protocol, options));
  const { tallies, promises } = quorumsOf(moment);
  const table = options.hasLog ? logTable(moment, SLOTS_MIN) : undefined;
  return JSON.stringify([
    nodes.map(({ state, role, disk, lines }) => [state, role, disk, lines]),
    moment.flights.filter((flight) => isShown(flight, routine)).map(({ id }) => id),
    moment.cuts,
    tallies.map(({ vote, nodes, isChosen }) => [vote.slot, vote.ballot, nodes, isChosen]),
    hidesPromises || promises,
    lastChoices(moment),
    table?.rows.map(({ cells }) => cells),
    moment.answers.length,
    moment.violation,
  ]);
}

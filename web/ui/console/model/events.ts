// SPDX-License-Identifier: MIT
// Derives events from the changes between two views, for users who may not read the members' own events.

import type { Statement } from "./health";
import { growth, hasRestarted } from "./measures";
import { type ClusterView, CONDITIONS, type Member } from "./view";

export function eventsBetween(before: ClusterView | undefined, after: ClusterView): Statement[] {
  if (!before) return [{ tone: "plain", word: "event.opened" }];
  const events = after.members.flatMap((member) =>
    memberEvents(
      before.members.find(({ id }) => id === member.id),
      member,
    ),
  );
  for (const { id, name } of before.members) {
    if (!after.members.some((member) => member.id === id))
      events.push({ tone: "plain", word: "event.left", parts: { name } });
  }
  if (before.leader && !after.leader)
    events.push({ tone: "bad", word: "event.noLeader", parts: { name: before.leader.name } });
  if (before.quorum.isLost !== after.quorum.isLost) {
    const parts = { witness: after.witnessName };
    events.push(
      after.quorum.isLost ? { tone: "bad", word: "event.noQuorum", parts } : { tone: "good", word: "event.quorum" },
    );
  }
  if (after.leader && after.ballot && after.ballot !== before.ballot) {
    events.push({ tone: "good", word: "event.leader", parts: { name: after.leader.name, ballot: after.ballot } });
  }
  for (const alarm of new Set([...before.alarms, ...after.alarms])) {
    if (!before.alarms.includes(alarm)) events.push({ tone: "bad", word: "event.alarm", parts: { alarm } });
    if (!after.alarms.includes(alarm)) events.push({ tone: "good", word: "event.disarmed", parts: { alarm } });
  }
  return events;
}

function memberEvents(before: Member | undefined, after: Member): Statement[] {
  const parts = { name: after.name };
  if (!before) return [{ tone: "plain", word: "event.added", parts }];
  const events: Statement[] = [];
  if (before.reading && after.reading) {
    const interval = { before: before.reading.metrics, after: after.reading.metrics };
    if (hasRestarted(interval)) events.push({ tone: "warn", word: "event.restarted", parts });
    if (growth(interval, "decree_checkpoints_total") > 0)
      events.push({ tone: "plain", word: "event.checkpoint", parts });
    if (growth(interval, "decree_checkpoints_received_total") > 0)
      events.push({ tone: "plain", word: "event.received", parts });
  }
  if (before.row.role !== "voter" && after.row.role === "voter")
    events.push({ tone: "good", word: "event.voter", parts });
  if (before.condition !== after.condition)
    events.push({ tone: CONDITIONS[after.condition].tone, word: `event.${after.condition}`, parts });
  return events;
}

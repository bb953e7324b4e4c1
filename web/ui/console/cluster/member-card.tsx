// SPDX-License-Identifier: MIT
// One member: its condition with the reasons, and its figures.

import type { ComponentChildren } from "preact";
import { amount } from "../api/messages";
import type { Metrics } from "../api/metrics";
import { bytes, clock, count, duration, moment, span } from "../format";
import { Bar } from "../insight/table";
import { monitor } from "../live";
import { ageAt, bestOf, diagnosisOf } from "../model/findings";
import { reasonsOf } from "../model/health";
import { type ClusterView, CONDITIONS, type Member } from "../model/view";
import { say } from "../say";
import { ConditionBadge, Fact, roleText } from "./parts";

export function MemberCard({
  member,
  view,
  children,
}: {
  member: Member;
  view: ClusterView;
  children: ComponentChildren;
}) {
  const reasons = monitor.outage.value ? [] : [...reasonsOf(member, view), ...silenceOf(member)];
  return (
    <article class="card live-panel" id={`member-${member.id}`} aria-label={member.name} tabIndex={-1}>
      <div class="live-heading">
        <h2>
          {member.name} <small class="muted">{roleText(member, view)}</small>
        </h2>
        <ConditionBadge member={member} />
      </div>
      {reasons.length > 0 && <p>{reasons.join(" ")}</p>}
      {children}
    </article>
  );
}

function silenceOf({ row }: Member): string[] {
  const best = bestOf(monitor.diagnoses.value);
  const seen = best?.members?.find(({ id }) => id === row.id);
  const ageMs = best && seen && !seen.is_heard ? ageAt(best, seen.since_at_ms) : 0;
  if (ageMs < 1000 || row.state === "unstarted") return [];
  return [say("why.since", { time: moment(amount(seen?.since_at_ms)), span: span(ageMs / 1000) })];
}

function Vitals({ id }: Member) {
  const own = diagnosisOf(monitor.diagnoses.value, id);
  if (!own) return null;
  return (
    <>
      <Fact label="fact.uptime">
        {say("value.uptime", { span: span(ageAt(own, own.started_at_ms) / 1000), version: own.version ?? "" })}
      </Fact>
      <Fact label="fact.sync">{duration(own.syncs ? amount(own.sync_us) / 1e6 : undefined)}</Fact>
    </>
  );
}

export function MemberFigures({ member }: { member: Member }) {
  const { reach, reading, name, condition } = member;
  return (
    <>
      {reach !== "ok" && CONDITIONS[condition].runs && (
        <p class="muted">{say(member.row.client_urls ? `reach.${reach}` : "reach.noUrl", { name })}</p>
      )}
      {reach === "ok" && member.hasRefusedToken && <p class="muted">{say("reach.token", { name })}</p>}
      {reading && (
        <dl class={reach === "ok" ? "live-facts" : "live-facts stale"}>
          <Vitals {...member} />
          <Storage metrics={reading.metrics} />
        </dl>
      )}
      {reading && reach !== "ok" && <p class="stale-note">{say("stale.member", { time: clock(reading.at) })}</p>}
    </>
  );
}

function Storage({ metrics }: { metrics: Metrics }) {
  const used = metrics.get("etcd_mvcc_db_total_size_in_use_in_bytes");
  const quota = metrics.get("etcd_server_quota_backend_bytes");
  const disk = metrics.get("decree_disk_size_bytes");
  const free = metrics.get("decree_disk_available_bytes") ?? 0;
  const checkpoint = metrics.get("decree_checkpoint_bytes");
  const snapshots = metrics
    .all("grpc_server_handling_seconds_count")
    .find(({ labels }) => labels.grpc_method === "Snapshot");
  const counter = (name: string) => count(metrics.get(name));
  return (
    <>
      <Fact label="fact.store">
        {say(quota ? "value.of" : "value.noQuota", { part: bytes(used), whole: bytes(quota) })}
        {quota ? <Bar part={(used ?? 0) / quota} /> : null}
      </Fact>
      <Fact label="fact.disk">
        {disk ? say("value.free", { part: bytes(free), whole: bytes(disk) }) : bytes()}
        {disk ? <Bar part={1 - free / disk} /> : null}
      </Fact>
      <Fact label="fact.journal">{bytes(metrics.get("decree_journal_bytes"))}</Fact>
      <Fact label="fact.checkpoint">{checkpoint === 0 ? say("value.none") : bytes(checkpoint)}</Fact>
      <Fact label="fact.checkpoints">
        {say("value.checkpoints", {
          written: counter("decree_checkpoints_total"),
          received: counter("decree_checkpoints_received_total"),
        })}
      </Fact>
      <Fact label="fact.snapshots">{count(snapshots?.value ?? 0)}</Fact>
      <Fact label="fact.ballots">
        {say("value.ballots", {
          opened: counter("decree_ballots_total"),
          adopted: counter("decree_ballots_adopted_total"),
        })}
      </Fact>
      <Fact label="fact.memory">{bytes(metrics.get("process_resident_memory_bytes"))}</Fact>
    </>
  );
}

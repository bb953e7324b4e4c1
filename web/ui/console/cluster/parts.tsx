// SPDX-License-Identifier: MIT
// Small parts that the pages of the cluster and of its members share.

import type { ComponentChildren } from "preact";
import { clock } from "../format";
import { monitor } from "../live";
import { type ClusterView, CONDITIONS, type Member, type Tone } from "../model/view";
import { say, type Word } from "../say";
import "./cluster.css";

const CIRCLE = "M1.5 8a6.5 6.5 0 1 0 13 0 6.5 6.5 0 1 0-13 0";
const SIGNS: Record<Tone, string> = {
  good: `${CIRCLE}M5 8.2l2.2 2.2L11 6`,
  plain: `${CIRCLE}M8 7.5V11M8 5v.1`,
  warn: "M8 1.8L15 14H1zM8 6.5v3M8 11.7v.1",
  bad: `${CIRCLE}M5.7 5.7l4.6 4.6M10.3 5.7l-4.6 4.6`,
};

export function ToneSign({ tone }: { tone: Tone }) {
  return (
    <svg class={`icon toned tone-${tone}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={SIGNS[tone]} />
    </svg>
  );
}

/** Shows the latest view, and marks all of it as old during an outage. */
export function LivePage({ title, children }: { title: Word; children: (view: ClusterView) => ComponentChildren }) {
  const view = monitor.view.value;
  return (
    <div class={monitor.outage.value ? "live-page stale" : "live-page"}>
      <h1 class="unseen">{say(title)}</h1>
      {view && monitor.outage.value && <p class="stale-note">{say("stale.page", { time: clock(view.witness.at) })}</p>}
      {view && children(view)}
    </div>
  );
}

export function Panel({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <section class="card live-panel" aria-label={title}>
      <h2>{title}</h2>
      {children}
    </section>
  );
}

export function Fact({ label, children }: { label: Word; children: ComponentChildren }) {
  return (
    <div>
      <dt>{say(label)}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/** True for a member that has no fault of its own, but serves no write because the quorum is lost. */
export const isStranded = ({ condition }: Member) => condition === "ready" && monitor.view.value?.quorum.isLost;

export function conditionText(member: Member): string {
  if (monitor.outage.value) return say("condition.unknown");
  return say(isStranded(member) ? "condition.stranded" : `condition.${member.condition}`);
}

export const roleText = (member: Member, view: ClusterView) =>
  say(member === view.leader ? "role.leader" : `role.${member.row.role}`);

export function ConditionBadge({ member }: { member: Member }) {
  const tone = monitor.outage.value ? "plain" : isStranded(member) ? "bad" : CONDITIONS[member.condition].tone;
  return (
    <span class={`with-icon toned tone-${tone}`}>
      <ToneSign tone={tone} />
      {conditionText(member)}
    </span>
  );
}

// SPDX-License-Identifier: MIT
// The cluster's health in one sentence, and the reason for each member's condition.

import type { Parts } from "../../shared/words";
import { count, duration, names } from "../format";
import { say, type Word } from "../say";
import { latency } from "./measures";
import { troubleOf } from "./reading";
import { type ClusterView, currentReading, isVoter, type Member, type Tone } from "./view";

const SLOW_S = 0.05;

export interface Statement {
  tone: Tone;
  word: Word;
  parts?: Parts;
}

/** The kinds of findings for which the console has a remedy. */
const RISKS = { quota_near: "quota", disk_near: "disk", disk_low: "disk", certificate: "certificate" } as const;

export type Risk = (typeof RISKS)[keyof typeof RISKS];

const hasFound = ({ findings }: Member, ...kinds: string[]) => findings.some(({ kind }) => kinds.includes(kind));
export const isStuck = ({ members }: ClusterView) => members.some((member) => hasFound(member, "undecided"));

/**
 * Returns false if some member could not be asked. Such a member may be part of a quorum that the console cannot see.
 */
const isCertain = ({ members }: ClusterView) => !members.some(({ verdict }) => verdict?.state === "unheard");

/**
 * Returns the cluster's health as one sentence. It has no figures that keep changing, because a screen reader reads
 * each change aloud.
 */
export function healthOf(view: ClusterView, hasFindings = false): Statement {
  const { leader, quorum, members, witness } = view;
  const fallen = members.find(
    ({ id, condition }) => id === view.formerLeader?.id && ["down", "unheard"].includes(condition),
  );
  const sick = members.filter(({ condition }) => condition !== "ready" && condition !== "replaced");
  const state = (tone: Tone, word: Word, parts?: Parts): Statement => ({
    tone,
    word,
    parts: { leader: leader?.name ?? "", fallen: fallen?.name ?? "", witness: view.witnessName, ...parts },
  });
  if (quorum.isLost) {
    return state("bad", isCertain(view) ? "health.noQuorum" : "health.isolated", {
      heard: quorum.heard,
      voters: quorum.voters,
    });
  }
  const blockers = blockingDisks(view);
  if (blockers.length > 0) return state("bad", "health.disks", { names: names(blockers) });
  if (!leader) return state("bad", fallen ? "health.leaderLost" : "health.noLeader");
  if (view.alarms[0]) return state("bad", `health.${view.alarms[0]}`);
  const stuck = members.find((member) => hasFound(member, "undecided"));
  if (stuck) return state("bad", "health.stuck", { witness: stuck.name });
  if (sick.length > 1) return state("warn", "health.several", { names: names(sick) });
  if (fallen) return state("warn", "health.tookOver");
  if (sick[0]) return state("warn", `health.${sick[0].condition}`, { name: sick[0].name });
  if (witness.report.stage !== "stable") return state("warn", "health.replaced");
  for (const member of members) {
    const [risk] = risksOf(member);
    if (risk) return state("warn", `health.${risk}`, { name: member.name });
  }
  if (hasFindings) return state("warn", "health.findings");
  return state("good", members.length === 1 ? "health.alone" : "health.ready", { count: members.length });
}

/**
 * Returns the sentence on how many more failures the cluster survives, or undefined until the members have computed
 * that.
 */
export function marginOf(view: ClusterView): Statement | undefined {
  const { verdict } = view;
  if (!verdict) return undefined;
  if (verdict.stop) return { tone: "bad", word: isCertain(view) ? "margin.stopped" : "margin.unknown" };
  const { survives: spare = 0, voters = 0, running: working = 0, needed = 0 } = verdict.quorum;
  const parts = { spare, voters, working };
  if (voters === 1) return { tone: "plain", word: "margin.alone" };
  if (spare === 0) return { tone: working < voters || working > needed ? "bad" : "plain", word: "margin.none", parts };
  return { tone: "good", word: spare === 1 ? "margin.one" : "margin.several", parts };
}

/** Returns the voters whose disks have stalled or failed, if that has stopped the cluster. */
export const blockingDisks = ({ verdict, members }: ClusterView): Member[] =>
  verdict?.stop === "disks" ? members.filter((member) => isVoter(member) && member.verdict?.has_failed_disk) : [];

/** Returns the dangers for a member that still works. */
export function risksOf(member: Member): Risk[] {
  return Object.entries(RISKS).flatMap(([kind, risk]) => (hasFound(member, kind) ? [risk] : []));
}

/** Returns the sentences that explain a member's condition. The cause of a lag is named only if a figure shows it. */
export function reasonsOf(member: Member, view: ClusterView): string[] {
  const { condition, name, row } = member;
  if (condition === "ready") return view.quorum.isLost ? [say("why.stranded", { name })] : [];
  const own = currentReading(member);
  const reasons = [
    say(`why.${condition}`, {
      name,
      witness: view.witnessName,
      address: row.address ?? "",
      slots: count(Number(row.behind ?? 0)),
    }),
  ];
  const trouble = own && troubleOf(own);
  if (trouble) reasons.push(say("why.reports", { trouble }));
  if (condition !== "behind") return reasons;
  if (!row.client_urls && !isVoter(member)) reasons.push(say("why.new"));
  const mean = (kind: "sync" | "trip") => (own?.interval && latency(kind, [own.interval])?.mean) ?? 0;
  if (mean("sync") > SLOW_S) reasons.push(say("why.slowDisk", { time: duration(mean("sync")) }));
  if (mean("trip") > SLOW_S) reasons.push(say("why.slowLink", { time: duration(mean("trip")) }));
  const gain = (own?.slotsPerSecond ?? 0) - (view.witness.slotsPerSecond ?? Infinity);
  if (gain >= 1) reasons.push(say("why.gaining", { slots: count(gain) }));
  return reasons.length > 1 ? reasons : [...reasons, say("why.unknown")];
}

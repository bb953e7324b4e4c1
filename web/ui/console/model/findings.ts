// SPDX-License-Identifier: MIT
// Joins the members' diagnoses. Times count by each member's own clock, so a wrong clock changes no duration.

import type { Diagnosis, Finding } from "../api/insight";
import { amount, hex } from "../api/messages";
import type { Tone } from "./view";

export const SEVERITIES = {
  critical: { gravity: 2, tone: "bad" },
  warning: { gravity: 1, tone: "warn" },
  notice: { gravity: 0, tone: "plain" },
} as const satisfies Record<Finding["severity"], { gravity: number; tone: Tone }>;

/** The age is 0 if it is unknown. */
export type AgedFinding = Finding & { ageMs: number };

const gravityOf = ({ severity }: Finding) => SEVERITIES[severity].gravity;
export const isGrave = (finding: Finding) => gravityOf(finding) > 0;
export const hasQuorum = ({ quorum }: Diagnosis) => (quorum.running ?? 0) >= (quorum.needed ?? 1);
export const ageAt = ({ now_at_ms }: Diagnosis, atMs?: string) =>
  atMs ? Math.max(0, amount(now_at_ms) - amount(atMs)) : 0;

/** Returns the diagnosis of the member that hears most. */
export function bestOf(diagnoses: readonly Diagnosis[]): Diagnosis | undefined {
  const merit = ({ quorum, leader_id, member_id }: Diagnosis) =>
    2 * (quorum.running ?? 0) + Number(leader_id === member_id);
  return [...diagnoses].sort((a, b) => merit(b) - merit(a))[0];
}

export const diagnosisOf = (diagnoses: readonly Diagnosis[], id: string) =>
  diagnoses.find(({ member_id }) => hex(member_id) === id);

/** Returns the gravest first. A member that is cut off misses all others, which says nothing about those. */
export function mergeFindings(diagnoses: readonly Diagnosis[]): AgedFinding[] {
  const merged = new Map<string, AgedFinding>();
  const works = diagnoses.some(hasQuorum);
  for (const diagnosis of diagnoses) {
    for (const finding of diagnosis.findings ?? []) {
      if (finding.kind === "peer_lost" && works && !hasQuorum(diagnosis)) continue;
      const known = merged.get(finding.key);
      const own = { ...finding, ageMs: ageAt(diagnosis, finding.since_at_ms) };
      const { ageMs, since_at_ms } = known && known.ageMs >= own.ageMs ? known : own;
      merged.set(finding.key, {
        ...(known && gravityOf(known) >= gravityOf(finding) ? known : finding),
        ageMs,
        since_at_ms,
      });
    }
  }
  // Slow requests follow from most other troubles.
  const rank = (finding: Finding) => 2 * gravityOf(finding) - Number(finding.kind === "slow_requests");
  return [...merged.values()].sort((a, b) => rank(b) - rank(a));
}

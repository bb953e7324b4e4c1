// SPDX-License-Identifier: MIT
// Reads the members' diagnoses and their verdict. Each duration is computed from one member's own times, so a wrong
// clock does not change it.

import type { Diagnosis, Finding, Verdict } from "../api/insight";
import { amount, hex } from "../api/messages";

export type Tone = "good" | "plain" | "warn" | "bad";

export const SEVERITIES = {
  critical: { gravity: 2, tone: "bad" },
  warning: { gravity: 1, tone: "warn" },
  notice: { gravity: 0, tone: "plain" },
} as const satisfies Record<Finding["severity"], { gravity: number; tone: Tone }>;

/** A finding with its age, which is 0 if it is unknown. */
export type AgedFinding = Finding & { ageMs: number };

const gravityOf = ({ severity }: Finding) => SEVERITIES[severity].gravity;
export const isGrave = (finding: Finding) => gravityOf(finding) > 0;
export const ageAt = ({ now_at_ms }: Diagnosis, atMs?: string) =>
  atMs ? Math.max(0, amount(now_at_ms) - amount(atMs)) : 0;

/** Returns the diagnosis of the member that sees the most members running. In a tie, the leader wins. */
export function bestOf(diagnoses: readonly Diagnosis[]): Diagnosis | undefined {
  const merit = ({ quorum, leader_id, member_id }: Diagnosis) =>
    2 * (quorum.running ?? 0) + Number(leader_id === member_id);
  return [...diagnoses].sort((a, b) => merit(b) - merit(a))[0];
}

export const diagnosisOf = (diagnoses: readonly Diagnosis[], id: string) =>
  diagnoses.find(({ member_id }) => hex(member_id) === id);

/** Returns the findings of all members, the gravest first. */
export const findingsOf = (verdict?: Verdict): AgedFinding[] =>
  verdict?.findings?.map(({ finding, age_ms }) => ({ ...finding, ageMs: amount(age_ms) })) ?? [];

export const ownFindings = (diagnosis?: Diagnosis): AgedFinding[] =>
  diagnosis?.findings?.map((finding) => ({ ...finding, ageMs: ageAt(diagnosis, finding.since_at_ms) })) ?? [];

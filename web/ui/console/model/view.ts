// SPDX-License-Identifier: MIT
// Joins the members' answers into one view of the cluster.
//
// The console judges nothing, because the browser may be unable to reach a healthy member. The best informed member that
// answers is the witness, and its report lists the members. The members' verdict says why one is missing, and whether the
// cluster has stopped.

import type { Reach } from "../api/endpoint";
import type { Diagnosis, MemberVerdict, Verdict } from "../api/insight";
import { hex, type MemberReport, type MembersReport } from "../api/messages";
import { type AgedFinding, diagnosisOf, ownFindings, type Tone } from "./findings";
import { ALARM, type Reading } from "./reading";

const SUCCESSION_MS = 5000;

export type { Tone };

/** For each condition of a member: whether it runs, whether its vote can be counted on, and its colour. */
export const CONDITIONS = {
  ready: { runs: true, votes: true, tone: "good" },
  behind: { runs: true, votes: true, tone: "warn" },
  receiving: { runs: true, votes: true, tone: "warn" },
  troubled: { runs: true, votes: true, tone: "bad" },
  stalled: { runs: true, votes: true, tone: "bad" },
  repairing: { runs: true, votes: false, tone: "warn" },
  cutOff: { runs: true, votes: false, tone: "bad" },
  down: { runs: false, votes: false, tone: "bad" },
  unheard: { runs: false, votes: false, tone: "warn" },
  unstarted: { runs: false, votes: false, tone: "warn" },
  emptied: { runs: false, votes: false, tone: "bad" },
  replaced: { runs: false, votes: false, tone: "plain" },
} as const satisfies Record<string, { runs: boolean; votes: boolean; tone: Tone }>;

export type Condition = keyof typeof CONDITIONS;

/** The browser's contact with one member. */
export interface Contact {
  reach: Reach;
  /** The member's last answers. They are current only if `reach` is "ok". */
  reading?: Reading;
  /** The answer to the latest poll is overdue. */
  isLate?: boolean;
  hasRefusedToken?: boolean;
}

export interface Member extends Contact {
  /** The member's id in hexadecimal. */
  id: string;
  name: string;
  row: MemberReport;
  condition: Condition;
  /** What the member itself has found. */
  findings: readonly AgedFinding[];
  verdict?: MemberVerdict;
}

/** What the members have found. It is empty until they have answered. */
export interface Judgement {
  diagnoses: readonly Diagnosis[];
  verdict?: Verdict;
}

type Witness = Reading & { report: MembersReport };

export interface ClusterView {
  at: number;
  witness: Witness;
  witnessName: string;
  members: readonly Member[];
  leader?: Member;
  ballot?: string;
  formerLeader?: { id: string; ledAt: number };
  quorum: { voters: number; heard: number; prepare: number; vote: number; isLost: boolean };
  verdict?: Verdict;
  alarms: readonly ("NOSPACE" | "CORRUPT")[];
}

export const currentReading = ({ reach, reading }: Contact) => (reach === "ok" ? reading : undefined);
const isPunctual = ({ reach, isLate }: Contact) => reach === "ok" && !isLate;
export const isVoter = ({ row }: Member) => row.role === "voter" || row.role === "leaving";
export const isHeard = ({ state }: MemberReport) => state === "ready" || state === "behind" || state === "repairing";
/** A member without a leader reports all that it hears as "behind", even if it knows of no lag. */
export const isLagUnknown = ({ behind }: MemberReport, report?: MembersReport) => !report?.leader_id && !behind;
export const rowOf = (report: MembersReport | undefined, id: string) =>
  report?.members?.find((row) => hex(row.id) === id);

/** Builds the view from the contacts, which are by member id. Returns undefined if no member has a current report. */
export function viewOf(
  contacts: ReadonlyMap<string, Contact>,
  at: number,
  previous?: ClusterView,
  { diagnoses, verdict }: Judgement = { diagnoses: [] },
): ClusterView | undefined {
  const witnesses = witnessesOf([...contacts.values()]);
  const witness = witnesses[0];
  if (!witness) return undefined;
  const { report } = witness;
  const members = (report.members ?? []).map((row): Member => {
    const id = hex(row.id);
    const contact = contacts.get(id) ?? { reach: "untried" };
    const findings = currentReading(contact) ? ownFindings(diagnosisOf(diagnoses, id)) : [];
    const judged = verdict?.members?.find((member) => hex(member.id) === id);
    const condition = conditionOf(row, contact, judged, witnesses);
    return { ...contact, id, name: row.name || id, row, findings, verdict: judged, condition };
  });
  const leader = members.find(({ row, condition }) => row.id === report.leader_id && CONDITIONS[condition].runs);
  return {
    at,
    witness,
    witnessName: rowOf(report, hex(report.member_id))?.name || hex(report.member_id),
    members,
    leader,
    ballot: leader && `${witness.round}.${leader.name}`,
    formerLeader: formerLeaderOf(previous, members, leader),
    quorum: quorumOf(report, members, verdict),
    verdict,
    alarms: (["CORRUPT", "NOSPACE"] as const).filter((type) =>
      witness.errors.some((text) => ALARM.exec(text)?.[2] === type),
    ),
  };
}

/**
 * Returns the previous leader, so that the page can report its failure. A new leader may be known before the old one is
 * known to have failed. So the old one is forgotten only if it still runs a while after the change.
 */
function formerLeaderOf(previous: ClusterView | undefined, members: readonly Member[], leader?: Member) {
  if (previous?.leader && previous.leader.id !== leader?.id) return { id: previous.leader.id, ledAt: previous.at };
  if (!previous?.formerLeader) return undefined;
  const { id, ledAt } = previous.formerLeader;
  const runs = members.some((member) => member.id === id && CONDITIONS[member.condition].runs);
  return runs && previous.at - ledAt > SUCCESSION_MS ? undefined : previous.formerLeader;
}

/**
 * Returns the members' reports, the best informed first. A higher round of the ballot ranks before a member's claim to
 * lead, because a deposed leader may still make that claim.
 */
function witnessesOf(contacts: readonly Contact[]): Witness[] {
  const reporting = contacts.filter((contact) => currentReading(contact)?.report);
  const punctual = reporting.filter(isPunctual);
  const merits = ({ report, metrics, round = 0 }: Witness) => [
    report.leader_id ? round : -1,
    Number(report.leader_id === report.member_id),
    Number(report.epoch ?? 0),
    report.members?.filter(isHeard).length ?? 0,
    metrics.slot,
  ];
  return (punctual.length > 0 ? punctual : reporting)
    .map(({ reading }) => reading)
    .filter((reading): reading is Witness => reading?.report !== undefined)
    .sort(
      (a, b) =>
        merits(b)
          .map((merit, index) => merit - (merits(a)[index] ?? 0))
          .find(Boolean) ?? 0,
    );
}

function conditionOf(
  row: MemberReport,
  contact: Contact,
  verdict: MemberVerdict | undefined,
  witnesses: readonly Witness[],
): Condition {
  if (row.state === "emptied" || row.state === "replaced" || row.state === "unstarted") return row.state;
  const own = currentReading(contact);
  if (!isHeard(row) && verdict?.state !== "indirect") {
    // Search all reports for the state "emptied", because only the peers that have connected to the member report it.
    if (!own && witnesses.some(({ report }) => rowOf(report, hex(row.id))?.state === "emptied")) return "emptied";
    if (verdict?.state === "cut_off") return "cutOff";
    return verdict?.state === "down" ? "down" : "unheard";
  }
  if (row.state === "repairing" || own?.metrics.get("decree_repairing")) return "repairing";
  if (own?.metrics.get("etcd_server_snapshot_apply_in_progress_total")) return "receiving";
  if (own?.metrics.get("decree_trouble")) return "troubled";
  if (verdict?.has_failed_disk) return "stalled";
  // The lack of a leader is a trouble of the cluster, so the page does not also blame each member for it.
  return row.state === "ready" || !isHeard(row) || isLagUnknown(row, witnesses[0]?.report) ? "ready" : "behind";
}

function quorumOf(report: MembersReport, members: readonly Member[], verdict?: Verdict): ClusterView["quorum"] {
  const voters = members.filter(isVoter);
  const majority = Math.floor(voters.length / 2) + 1;
  return {
    voters: voters.length,
    heard: voters.filter(({ condition }) => CONDITIONS[condition].votes).length,
    prepare: report.prepare_quorum || majority,
    vote: report.vote_quorum || majority,
    isLost: verdict?.stop === "no_quorum",
  };
}

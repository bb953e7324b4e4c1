// SPDX-License-Identifier: MIT
// The remedies of docs/running/troubleshooting.md and docs/running/members.md, for the problems in view.
// Harmless steps come first.

import { type Parts, words } from "../../shared/words";
import english from "../../words/en/console-advice.json" with { type: "json" };
import { names } from "../format";
import { argumentFor, decreeCommand, quote } from "./commands";
import { blockingDisks, isStuck, risksOf } from "./health";
import { type ClusterView, CONDITIONS, currentReading, isVoter, type Member } from "./view";

const advise = words("console-advice", english);
const SHOW_LOG = "sudo journalctl -u decree -n 50";

export interface Step {
  id: keyof typeof english;
  text: string;
  command?: string;
}

const step = (id: Step["id"], command?: string, parts?: Parts): Step => ({ id, text: advise(id, parts), command });

export function clusterAdvice(view: ClusterView): Step[] {
  if (view.quorum.isLost) return quorumAdvice(view);
  if (blockingDisks(view).length > 0) return [step("disks", "df -h")];
  if (!view.leader) return [step("election", SHOW_LOG)];
  const { metrics, report } = view.witness;
  const revision = metrics.get("etcd_debugging_mvcc_current_revision") ?? 0;
  const awaited = view.members.filter(({ row }) => row.awaited);
  const steps: Step[] = [];
  if (isStuck(view)) steps.push(step("stuck", SHOW_LOG));
  if (view.alarms.includes("CORRUPT"))
    steps.push(step("hash", decreeCommand(view, "hash", "--cluster", "--rev", `${revision}`)));
  if (view.alarms.includes("NOSPACE") || view.members.some((member) => risksOf(member).includes("quota"))) {
    steps.push(step("delete"));
    steps.push(step("compact", decreeCommand(view, "compact", "--all")));
  }
  if (view.alarms.some((alarm) => alarm !== "NOSPACE"))
    steps.push(step("disarm", decreeCommand(view, "alarm", "disarm")));
  if (awaited.length > 0)
    steps.push(step("settle", decreeCommand(view, "member", "settle"), { names: names(awaited) }));
  else if (report.stage !== "stable") steps.push(step(report.stage, decreeCommand(view, "member", "status", "--wait")));
  return steps;
}

/**
 * Returns the steps for a lost quorum. It shows only the help of the command for recovery, not a ready command line:
 * recovery loses writes, and the console does not know the data directory.
 */
function quorumAdvice(view: ClusterView): Step[] {
  const { members, witnessName } = view;
  const missing = members.filter((member) => isVoter(member) && !CONDITIONS[member.condition].votes);
  const survivor = survivorOf(view);
  return [
    ...(missing.some(({ condition }) => condition === "unheard")
      ? [step("otherSide", undefined, { name: witnessName })]
      : []),
    step("bringBack", undefined, { names: names(missing) }),
    ...(survivor ? [rescue(view, survivor), step("recover", "decree recover --help", { name: survivor.name })] : []),
  ];
}

/** Returns the running member with the longest log. */
function survivorOf({ members }: ClusterView): Member | undefined {
  const slot = (member: Member) => currentReading(member)?.metrics.slot ?? Number(member.row.applied ?? 0);
  return members
    .filter(({ condition }) => CONDITIONS[condition].runs && condition !== "repairing")
    .sort((a, b) => slot(b) - slot(a))[0];
}

const snapshotCommand = (view: ClusterView, source: Member) =>
  decreeCommand({ ...view, members: [source] }, "snapshot", "save", "decree.snapshot");

/**
 * Returns the step that saves a snapshot of a surviving member. A snapshot needs no quorum, but the login for it does.
 */
function rescue(view: ClusterView, survivor: Member): Step {
  const needsLogin = view.witness.metrics.get("decree_auth_enabled");
  const command = `${snapshotCommand(view, survivor).replace(/ --user root$/, "")} --without-quorum`;
  return step(needsLogin ? "rescueAsRoot" : "rescue", command, { name: survivor.name });
}

export function memberAdvice(member: Member, view: ClusterView): Step[] {
  const risks = risksOf(member);
  const steps = remedies(member, view);
  if (risks.includes("disk")) steps.push(step("disk", "df -h"));
  if (risks.includes("certificate"))
    steps.push(step("certificate", `decree cert member --renew -- ${quote(member.name)}`));
  return steps;
}

function remedies(member: Member, view: ClusterView): Step[] {
  const { row } = member;
  const canChange = view.leader !== undefined && !view.quorum.isLost;
  const stays = row.role !== "leaving" && row.role !== "removed";
  const change = (verb: "replace" | "promote") =>
    canChange && stays ? [step(verb, decreeCommand(view, "member", verb, argumentFor(member, view)))] : [];
  switch (member.condition) {
    case "ready":
      return row.role === "learner" ? change("promote") : [];
    case "behind":
      return [step("behind", SHOW_LOG)];
    case "receiving":
      return [step("receiving")];
    case "repairing":
      return [step("repairing", SHOW_LOG)];
    case "troubled":
    case "stalled":
      return [...(member === view.leader ? handOver(view, "relieve") : []), step(member.condition, SHOW_LOG)];
    case "cutOff":
      return [step("network", SHOW_LOG, { address: row.address ?? "" })];
    case "down":
    case "unheard":
      return [
        step("log", SHOW_LOG),
        step("frozen", "ps -o pid,stat,args -C decree"),
        step("start", "sudo systemctl start decree"),
        ...change("replace"),
      ];
    case "emptied":
      return [step("mounts"), ...change("replace")];
    case "unstarted": {
      const isSuccessor = view.members.some(
        (other) => other.condition === "replaced" && other.row.address === row.address,
      );
      return [step(isSuccessor ? "rejoin" : row.name ? "join" : "joinUnnamed", row.start_command)];
    }
    case "replaced":
      return change("replace");
  }
}

/** Returns the commands of everyday work. */
export function routineAdvice(view: ClusterView): Step[] {
  const source = view.leader ?? survivorOf(view);
  const steps = [step("diagnose", decreeCommand(view, "diagnose"))];
  if (view.quorum.isLost || !source) return steps;
  steps.push(step("status", decreeCommand(view, "member", "status")), step("snapshot", snapshotCommand(view, source)));
  steps.push(step("backup", decreeCommand(view, "backup", "--follow", "backups")));
  if (!view.leader || view.quorum.voters === 1 || !view.verdict) return steps;
  return [...steps, ...(view.verdict.quorum.survives ? handOver(view, "handOver") : [step("fragile")])];
}

function handOver(view: ClusterView, id: Step["id"]): Step[] {
  const heir = view.members.find(
    (member) => member !== view.leader && member.row.role === "voter" && member.condition === "ready",
  );
  return heir ? [step(id, decreeCommand(view, "move-leader", argumentFor(heir, view)), { name: heir.name })] : [];
}

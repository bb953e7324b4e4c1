// SPDX-License-Identifier: MIT
// The console's conclusions from figures, for cases that real members do not produce on request.

import type { Diagnosis, MemberEvent, MemberVerdict, Verdict } from "../../console/api/insight";
import type { MemberReport, MembersReport } from "../../console/api/messages";
import { Metrics } from "../../console/api/metrics";
import { clusterAdvice, memberAdvice, routineAdvice } from "../../console/model/advice";
import { leadersOf, mergeEvents } from "../../console/model/chronicle";
import { argumentFor, quote } from "../../console/model/commands";
import { eventsBetween } from "../../console/model/events";
import { healthOf, marginOf, reasonsOf } from "../../console/model/health";
import { extendHistory, type History, WHOLE_CLUSTER } from "../../console/model/history";
import { mergeLoad } from "../../console/model/load";
import { latency } from "../../console/model/measures";
import { nextReading } from "../../console/model/reading";
import { type ClusterView, type Contact, viewOf } from "../../console/model/view";
import { expect, test } from "../fixtures";
import { shell } from "./scenes";

type Figures = Record<string, number>;

const SLOT = "etcd_server_proposals_committed_total";
const SYNC = "etcd_disk_wal_fsync_duration_seconds";
const FAILED: Contact = { reach: "failed" };

const metricsOf = (figures: Figures) =>
  new Metrics(
    Object.entries(figures)
      .map((pair) => pair.join(" "))
      .join("\n"),
  );

/**
 * Returns the contact with member `id`, which has answered twice, 4 s apart, and reports these states of n1, n2, ... By
 * default, n1 leads.
 */
function answering(
  id: number,
  states: string,
  more: { before?: Figures; now?: Figures; report?: Partial<MembersReport>; errors?: string[]; round?: number } = {},
): Contact {
  const members = states
    .split(" ")
    .map((state, index) => ({ id: `${index + 1}`, name: `n${index + 1}`, role: "voter", state }) as MemberReport);
  const report: MembersReport = { member_id: `${id}`, leader_id: "1", stage: "stable", members, ...more.report };
  const answers = (at: number, figures?: Figures) => ({
    at,
    report,
    errors: more.errors ?? [],
    round: more.round ?? 1,
    metrics: metricsOf({ ...figures }),
  });
  return {
    reach: "ok",
    reading: nextReading(nextReading(undefined, answers(0, more.before ?? more.now)), answers(4000, more.now)),
  };
}

const see = (...contacts: Contact[]) => seeJudged([], undefined, ...contacts);

/** Returns the view in which each member has found troubles of these kinds, 4 s ago. */
function seeJudged(kinds: string[][], verdict: Verdict | undefined, ...contacts: Contact[]): ClusterView {
  const diagnoses = kinds.map(
    (own, index) =>
      ({
        member_id: `${index + 1}`,
        now_at_ms: "5000",
        findings: own.map((kind) => ({ kind, since_at_ms: "1000" })),
      }) as Diagnosis,
  );
  const view = viewOf(new Map(contacts.map((contact, index) => [`${index + 1}`, contact])), 4000, undefined, {
    diagnoses,
    verdict,
  });
  if (!view) throw new Error("No member has answered.");
  return view;
}

/** The members' verdict on n1, n2, ... The word "disk" stands for a member that runs with a failed disk. */
const verdictOf = (states: string, stop?: Verdict["stop"]): Verdict => ({
  quorum: { text: "" },
  stop,
  members: states.split(" ").map(
    (state, index) =>
      ({
        id: `${index + 1}`,
        state: state === "disk" ? "runs" : state,
        has_failed_disk: state === "disk",
      }) as MemberVerdict,
  ),
});

const conditions = (view: ClusterView) => view.members.map(({ condition }) => condition).join(" ");
const reasons = (view: ClusterView) => view.members.flatMap((member) => reasonsOf(member, view)).join(" ");
const remedies = (view: ClusterView) =>
  [...clusterAdvice(view), ...view.members.flatMap((member) => memberAdvice(member, view))].map(({ id }) => id);

test("a member that only the browser misses is healthy", () => {
  const all = "ready ready ready ready";
  expect(
    conditions(
      see(answering(1, all), { ...answering(2, all), reach: "failed" }, { reach: "silent" }, { reach: "foreign" }),
    ),
  ).toBe(all);
});

test("only the members' verdict calls a member down or cut off, or the quorum lost", () => {
  const lone = answering(1, "ready unreachable unreachable", { report: { leader_id: undefined } });
  const contacts: Contact[] = [lone, { ...lone, reach: "failed" }, { ...lone, reach: "silent" }];
  const unjudged = see(...contacts);
  expect([conditions(unjudged), unjudged.quorum.isLost, marginOf(unjudged)]).toEqual([
    "ready unheard unheard",
    false,
    undefined,
  ]);
  const judged = seeJudged([], verdictOf("runs down cut_off", "no_quorum"), ...contacts);
  expect([conditions(judged), healthOf(judged).word, marginOf(judged)?.word]).toEqual([
    "ready down cutOff",
    "health.noQuorum",
    "margin.stopped",
  ]);
});

test("a successor that is known before the failure has still taken over", () => {
  const next = (previous: ClusterView | undefined, states: string) =>
    viewOf(new Map([["2", answering(2, states, { report: { leader_id: "2" } })]]), 5000, previous);
  const view = next(next(see(answering(1, "ready ready ready")), "ready ready ready"), "unreachable ready ready");
  expect(view && healthOf(view)).toMatchObject({ word: "health.tookOver", parts: { fallen: "n1", leader: "n2" } });
});

test("a new leader is an event", () => {
  const after = see(answering(1, "ready ready", { round: 2, report: { leader_id: "2" } }));
  expect(eventsBetween(see(answering(1, "ready ready")), after)).toMatchObject([
    { word: "event.leader", parts: { name: "n2", ballot: "2.n2" } },
  ]);
});

test("one member's report of a lost folder is enough", () => {
  expect(conditions(see(answering(1, "ready ready unreachable"), answering(2, "ready ready emptied")))).toBe(
    "ready ready emptied",
  );
});

test("a member that serves through others is not cut off", () => {
  const view = seeJudged([], verdictOf("indirect runs indirect"), answering(1, "ready ready unreachable"));
  expect(conditions(view)).toBe("ready ready ready");
});

test("a deposed leader does not speak for the cluster", () => {
  const view = seeJudged(
    [],
    verdictOf("cut_off indirect indirect"),
    answering(1, "ready unreachable unreachable"),
    answering(2, "unreachable ready ready", { round: 2, report: { leader_id: "3" } }),
  );
  expect([conditions(view), view.ballot, healthOf(view).word]).toEqual(["cutOff ready ready", "2.n3", "health.cutOff"]);
});

test("a lone witness does not declare the others dead, and nobody is replaced without a quorum", () => {
  const view = seeJudged(
    [],
    verdictOf("runs unheard unheard", "no_quorum"),
    answering(1, "ready unreachable unreachable", { report: { leader_id: undefined } }),
    FAILED,
    FAILED,
  );
  expect([conditions(view), healthOf(view).word, remedies(view)[0]]).toEqual([
    "ready unheard unheard",
    "health.isolated",
    "otherSide",
  ]);
  expect(remedies(view)).not.toContain("replace");
});

test("the margin is the members', and without one nobody is told to stop the leader", () => {
  const outcome = (states: string, running: number, survives: number) => {
    const voters = states.split(" ").length;
    const quorum = { voters, running, survives, needed: (voters + 1) / 2, text: "" };
    const view = seeJudged(
      [],
      { quorum, stop: running < quorum.needed ? "no_quorum" : undefined },
      answering(1, states),
    );
    return `${marginOf(view)?.word} ${marginOf(view)?.tone} ${routineAdvice(view).at(-1)?.id}`;
  };
  expect(outcome("ready ready ready ready ready", 5, 2)).toBe("margin.several good handOver");
  expect(outcome("ready ready ready", 3, 1)).toBe("margin.one good handOver");
  expect(outcome("ready ready ready", 3, 0)).toBe("margin.none bad fragile");
  expect(outcome("ready unreachable unreachable", 1, 0)).toBe("margin.stopped bad diagnose");
  expect(marginOf(see(answering(1, "ready ready ready")))).toBeUndefined();
});

test("members' rates are added, and a client that sends much comes before one that calls often", () => {
  const report = (covered_ms: string, port: number) => ({
    covered_ms,
    total: { calls: "100", sent_bytes: "1000" },
    clients: [
      { client: "a:1", calls: "80" },
      { client: `[::1]:${port}`, calls: "20", sent_bytes: "1000" },
    ],
  });
  expect(mergeLoad([report("10000", 1), report("5000", 2)], "clients")).toMatchObject([
    { client: "[::1]", calls: 6, sent: 300, share: 1 },
    { client: "a:1", calls: 24, share: 0.8 },
  ]);
});

test("an event that several members remember is one, and a late report is no election", () => {
  const leads = (text: string, at: number): MemberEvent => ({
    kind: "leader_changed",
    level: "info",
    text,
    first_at_ms: `${at}`,
    last_at_ms: `${at}`,
  });
  const events = mergeEvents(
    new Map([
      ["1", { events: [leads("a", 1000), leads("b", 20_000)] }],
      ["2", { events: [leads("a", 1100), leads("b", 90_000)] }],
    ]),
  );
  expect(events.map(({ text, witnesses }) => text + witnesses.length)).toEqual(["b1", "b1", "a2"]);
  expect(leadersOf(events).map(({ at }) => at)).toEqual([20_000, 1100]);
});

test("a stall is one event, and a loss that it does not explain stays", () => {
  const event = (kind: string, at: number): MemberEvent => ({
    kind,
    subject: "n1",
    level: "warn",
    text: kind,
    first_at_ms: `${at}`,
    last_at_ms: `${at}`,
  });
  const peer = [
    event("peer_lost", 1000),
    event("peer_back", 4100),
    event("peer_lost", 20_000),
    event("peer_back", 30_000),
  ];
  const events = mergeEvents(
    new Map([
      ["1", { events: [event("stalled", 4000)] }],
      ["2", { events: peer }],
    ]),
  );
  expect(events.map(({ kind, witnesses }) => `${kind} ${witnesses}`)).toEqual([
    "peer_back 2",
    "peer_lost 2",
    "stalled 1,2",
  ]);
});

const SYMPTOMS: [Figures, string[], string, string][] = [
  [{}, ["disk_stuck"], "stalled", "relieve stalled"],
  [{}, ["undecided"], "stuck", "stuck"],
  [{ decree_trouble: 1 }, [], "troubled", "relieve troubled"],
  [{ decree_trouble: 1, decree_repairing: 1 }, [], "repairing", "repairing"],
  [{ decree_trouble: 1, etcd_server_snapshot_apply_in_progress_total: 1 }, [], "receiving", "receiving"],
  [{}, ["disk_near"], "disk", "disk"],
  [{}, ["quota_near"], "quota", "delete compact"],
  [{}, ["certificate"], "certificate", "certificate"],
  [{ decree_tls_certificate_expiry_timestamp_seconds: 86_400 }, [], "ready", ""],
];

test("each symptom has its sentence and its remedy", () => {
  for (const [now, kinds, word, steps] of SYMPTOMS) {
    const view = seeJudged(
      [kinds],
      verdictOf(kinds.includes("disk_stuck") ? "disk" : "runs"),
      answering(1, "ready ready ready", { now }),
    );
    expect([healthOf(view).word, remedies(view).join(" ")]).toEqual([`health.${word}`, steps]);
  }
});

test("full or stalled disks of a majority are not taken for an election", () => {
  const member = (id: number, now: Figures) =>
    answering(id, "ready ready ready", { now, report: { leader_id: undefined } });
  const full = member(1, { decree_trouble: 1 });
  const view = seeJudged([], verdictOf("disk disk runs", "disks"), full, member(2, {}));
  expect(healthOf(view)).toMatchObject({ word: "health.disks", parts: { names: "n1, n2" } });
  expect(remedies(view)).toEqual(["disks", "troubled", "stalled"]);
  expect(healthOf(seeJudged([], verdictOf("disk runs runs"), full, member(2, { decree_trouble: 1 }))).word).toBe(
    "health.noLeader",
  );
});

test("a cause is named only if it was measured or reported", () => {
  const leader = answering(1, "ready behind");
  const now = { [`${SYNC}_bucket{le="+Inf"}`]: 2, [`${SYNC}_sum`]: 0.8 };
  const errors = ["etcdserver: no leader", "No space left", "memberID:1 alarm:NOSPACE "];
  expect(reasons(see(leader, FAILED))).toContain("show no cause");
  expect(reasons(see(leader, answering(2, "ready ready", { before: {}, now })))).toContain("a sync takes 400 ms");
  expect(reasons(see(leader, answering(2, "ready ready", { now: { decree_trouble: 1 }, errors })))).toMatch(
    /reports: No space left$/,
  );
});

test("latencies come from the interval and from the right methods", () => {
  const calls = (method: string, sum: number, ...counts: number[]) =>
    Object.fromEntries([
      [`grpc_server_handling_seconds_sum{grpc_method="${method}"}`, sum],
      ...["0.005", "0.01", "+Inf"].map((le, index) => [
        `grpc_server_handling_seconds_bucket{grpc_method="${method}",le="${le}"}`,
        counts[index],
      ]),
    ]);
  const before = metricsOf(calls("Put", 500, 0, 0, 100));
  const after = metricsOf({
    ...calls("Put", 500.25, 90, 90, 190),
    ...calls("Txn", 0.25, 0, 9, 10),
    ...calls("Status", 0, 9999, 9999, 9999),
    ...calls("Range", 3, 0, 0, 1),
  });
  expect(latency("write", [{ before, after }])).toEqual({ mean: 0.005, p99: 0.01, isBeyond: false });
  expect(latency("read", [{ before, after }])).toEqual({ mean: 3, p99: 0.01, isBeyond: true });
  expect(latency("write", [{ before: after, after }])).toBeUndefined();
});

test("a restart or a break gives no rate, even if the counters have grown", () => {
  const readingOf = (now: Figures) => answering(1, "ready", { before: { [SLOT]: 100 }, now }).reading;
  const steady = readingOf({ [SLOT]: 500 });
  expect(steady?.slotsPerSecond).toBe(100);
  expect(readingOf({ [SLOT]: 500, process_start_time_seconds: 9 })).not.toHaveProperty("slotsPerSecond");
  expect(nextReading(steady, { at: 60_000, metrics: metricsOf({ [SLOT]: 900 }), errors: [] })).not.toHaveProperty(
    "slotsPerSecond",
  );
});

test("the history is bounded, and a reading counts once", () => {
  const view = see(answering(1, "ready"));
  let history: History = new Map();
  for (let second = 0; second < 400; second++)
    history = extendHistory(history, undefined, { ...view, at: 1000 * second });
  expect(history.get(WHOLE_CLUSTER)).toHaveLength(300);
  expect(extendHistory(history, view, { ...view, at: 400_000 }).get(WHOLE_CLUSTER)).toHaveLength(299);
  const later = see(answering(1, "ready", { now: { decree_checkpoints_total: 1 } }));
  expect(eventsBetween(view, later).map(({ word }) => word)).toEqual(["event.checkpoint"]);
});

test("a shell and a command take each word as it is meant", async () => {
  const texts = ["", "a b", "it's", "$HOME", "`echo x`", "http://[::1]:2379", "*", "~", "é;#\\"];
  expect(await shell(`printf '%s|' ${texts.map(quote).join(" ")}`)).toBe(`${texts.join("|")}|`);
  const members = ["-x", "twin", "twin", "n4"].map(
    (name, index): MemberReport => ({ id: `${index + 1}`, name, role: "voter", state: "ready" }),
  );
  const view = see(answering(1, "ready", { report: { members } }));
  expect(view.members.map((member) => argumentFor(member, view))).toEqual(["1", "2", "3", "n4"]);
});

test("a member is not blamed for a lag that nobody can measure without a leader", () => {
  const conditionWith = (report: Partial<MembersReport>) =>
    see(answering(1, "behind", { report })).members[0]?.condition;
  const members: MemberReport[] = [{ id: "1", role: "voter", state: "behind", behind: "7" }];
  expect(conditionWith({})).toBe("behind");
  expect(conditionWith({ leader_id: undefined })).toBe("ready");
  expect(conditionWith({ leader_id: undefined, members })).toBe("behind");
});

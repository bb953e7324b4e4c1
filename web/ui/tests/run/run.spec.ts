// SPDX-License-Identifier: MIT
// Runs and their recordings, on the real module.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { linkFromHash } from "../../lab/app/link";
import { openScript } from "../../lab/app/opening";
import { handOver } from "../../lab/lessons/hand";
import { compareBallots } from "../../lab/run/ballots";
import { HAND_TIME_MAX, TIME_MAX } from "../../lab/run/limits";
import { Machine, type Request } from "../../lab/run/machine";
import { RecordedRun } from "../../lab/run/recorded-run";
import type { Run } from "../../lab/run/recording";
import { MILLISECOND as MS, type Script } from "../../lab/run/script";
import { expect, test } from "../fixtures";
import { builtModule, loadVariant, openRun } from "../open-run";
import { decreePath } from "../support/places";

/** Takes the setup as in a link, and actions such as "5ms drop 2". */
function scriptOf(setup: string, ...actions: string[]): Script {
  return linkFromHash(`#${setup}&do=${actions.join().replaceAll(" ", ":").replaceAll("ms", "000000")}`) as Script;
}

const open = (setup: string, ...actions: string[]) => openRun(scriptOf(setup, ...actions));

async function story(run: Run): Promise<string> {
  await run.reach(1500 * MS);
  const moments = Array.from({ length: 150 }, (_, index) => run.moment(index * 10 * MS));
  return JSON.stringify([moments, run.span(0, 1500 * MS)]);
}

for (const protocol of ["synod", "register", "log"]) {
  test(`${protocol}: a changed past gives the same recording as a new run of its script`, async () => {
    const run = await open(`play=${protocol}`, "400ms propose 1 tea");
    const original = await story(run);
    const message = run.moment(405 * MS).flights[0]?.id ?? 0;
    await run.act(900 * MS, { do: "crash", node: 2 });
    await run.act(405 * MS, { do: "hold", message }, { do: "cut", from: 1, to: 3 });
    await run.act(405 * MS, { do: "propose", node: 3, value: "coffee" });
    expect(run.script.actions.map((action) => action.do)).toEqual(["propose", "hold", "cut", "propose"]);
    expect(await story(run)).toBe(await story(await openRun(run.script)));
    expect(run.moment(1500 * MS).flights[0]?.id).toBe(message);
    expect(run.moment(1500 * MS).cuts).toEqual([{ from: 1, to: 3 }]);
    expect(run.faults(1500 * MS)).toEqual([{ at: 405 * MS, kind: "cut", node: 1, to: 3 }]);
    await run.keep(1);
    expect(await story(run)).toBe(original);
  });
}

test("a refused call changes nothing, and calls keep their order", async () => {
  const run = await open("play=log", "400ms propose 1 tea");
  await expect(run.act(MS, { do: "crash", node: 1 }, { do: "thaw", node: 2 })).rejects.toThrow("not frozen");
  await expect(run.act(MS, { do: "propose", node: 1, value: "\ud800" })).rejects.toThrow("32 bytes");
  expect(await story(run)).toBe(await story(await open("play=log", "400ms propose 1 tea")));
  await Promise.all([run.act(MS, { do: "crash", node: 1 }), run.act(2 * MS, { do: "restart", node: 1 })]);
  expect(run.moment(MS).nodes[0]?.process).toBe("down");
  run.close();
  await expect(run.keep(0)).rejects.toThrow("closed");
  await expect(open("play=synod", "900ms drop 7")).rejects.toThrow("not under way");
  await expect(open("play=synod&voteQuorum=1")).rejects.toThrow("overlap");
  await expect(open("play=synod&mutant=other")).rejects.toThrow("“other”");
});

test("a link that has a good form but impossible numbers says why", async () => {
  const reasons = {
    "3 to 7 nodes": scriptOf("play=log&nodes=8"),
    "no such node": scriptOf("play=log", "0 crash 999999999999999"),
    "outside the run": scriptOf("play=log", "3600001ms read 1"),
    "32 bytes": scriptOf("play=log", `0 propose 1 ${"é".repeat(2000)}`),
    "too long": scriptOf(`sim=${"x".repeat(2000)}`),
    "1000 actions": scriptOf("play=log", ...Array(1001).fill("0 cut 1 2")),
  };
  for (const [reason, script] of Object.entries(reasons)) await expect(openRun(script)).rejects.toThrow(reason);
  const run = await open("play=synod", "0 propose 1 %3Cb%3E%20%25%0A%F0%9F%8D%B5");
  expect(run.moment(100 * MS).chosen[0]?.value).toBe("<b> %\n🍵");
});

test("a message never jumps, and rests while it is held", async () => {
  const run = await open("play=synod&holdTimers=1", "0 propose 1 tea", "5ms hold 1", "200ms delay 1 220ms");
  const places = Array.from({ length: 230 }, (_, index) => run.flight(1, index * MS)?.progress ?? 0);
  const steps = places.slice(1).map((place, index) => place - (places[index] ?? 0));
  expect(steps.filter((step) => step < 0 || step > 0.15)).toEqual([]);
  expect([places[20], places[200], places[210], places[220]]).toEqual([0.5, 0.5, 0.75, 1]);
  expect(run.flight(1, 199 * MS)).toMatchObject({ due: null, ended: undefined });
  expect(run.flight(1, 220 * MS)?.ended).toEqual({ at: 220 * MS, fate: "arrived" });
  expect([run.next(200 * MS), run.previous(220 * MS)]).toEqual([220 * MS, 200 * MS]);
  for (const part of ["nodes", "flights", "chosen", "actions"] as const) {
    expect(run.moment(150 * MS)[part], part).toBe(run.moment(160 * MS)[part]);
  }
});

test("a hand stops at the first such time, and fails if there is none", async () => {
  const hand = handOver(await open("play=synod&holdTimers=1&holdMessages=1", "0 propose 1 tea"));
  expect((await hand.message({ to: 3 })).sent).toBe(hand.now.at);
  await hand.deliver({ to: 3 });
  expect(hand.now.flights.map(({ type }) => type)).toEqual(["prepare", "promise"]);
  await expect(hand.message({ type: "accept" })).rejects.toThrow("does not happen");
});

test("a seed has the same digest as in the program, and is recorded to its end @thorough", async () => {
  const machine = new Machine((await loadVariant()).module);
  for (const options of ["--seed 2", "--seed 20", "--seed 22 --registers"]) {
    const { chunks } = machine.compute({ lines: [`sim ${options}`], from: 0, until: TIME_MAX, bytesMax: Infinity });
    const digest = /"digest":"(\w+)"/.exec(new TextDecoder().decode(chunks.at(-1)))?.[1];
    expect(String(execFileSync(decreePath, ["sim", ...options.split(" ")]))).toContain(`digest ${digest}`);
  }
  const [whole, stepwise] = [await open("sim=--seed 20"), await open("sim=--seed 20")];
  await whole.reach(TIME_MAX);
  while (stepwise.end === undefined) await stepwise.reach(stepwise.horizon + 1);
  expect([stepwise.end, stepwise.endNotice]).toEqual([whole.end, undefined]);
  expect(JSON.stringify(stepwise.span(0, TIME_MAX))).toBe(JSON.stringify(whole.span(0, TIME_MAX)));
});

test("a run ends with a notice at its limits of time, messages and work", async () => {
  const quiet = await open("play=synod");
  await quiet.reach(Infinity);
  expect([quiet.end, quiet.endNotice]).toEqual([HAND_TIME_MAX, expect.stringContaining("10 minutes")]);
  await expect(quiet.act(HAND_TIME_MAX, { do: "read", node: 1 })).rejects.toThrow("has ended");
  const crowded = await open("play=synod&nodes=7&holdMessages=1", "0 read 1");
  await crowded.reach(Infinity);
  expect(crowded.endNotice).toContain("too many messages");
  expect((await open("sim=--calm --disk-full 1ns")).endNotice).toContain("more steps");
});

test("a run that grows too large ends, and goes on after a change in its past", async () => {
  class SmallMachine extends Machine {
    compute(request: Request) {
      return super.compute({ ...request, bytesMax: 100_000 });
    }
  }
  const run = await RecordedRun.open(scriptOf("play=log"), new SmallMachine((await loadVariant()).module), []);
  await run.reach(Infinity);
  expect(run.endNotice).toContain("memory");
  await run.act(400 * MS, { do: "propose", node: 1, value: "tea" });
  expect([run.end, run.moment(run.horizon).chosen.at(-1)?.value]).toEqual([undefined, "tea"]);
});

/** Opens a run whose cluster grows until an allocation fails. It has 8 MiB of memory instead of 1 GiB. */
async function openStarvedRun(): Promise<Run> {
  // Patch the limit of memory. It is at the end of the module's memory section, as a number of pages in LEB128.
  const bytes = readFileSync(builtModule());
  bytes.set([0x80, 0x81, 0], bytes.indexOf(Buffer.from([5, 6, 1, 1])) + 5);
  const script = scriptOf("play=log&nodes=7&founders=1", ...[2, 3, 4, 5, 6, 7].map((id) => `${id * 300}ms add ${id}`));
  return RecordedRun.open(script, new Machine(await WebAssembly.compile(new Uint8Array(bytes))), []);
}

async function expectUsablePast(run: Run): Promise<void> {
  expect(run.end).toBeGreaterThan(600 * MS);
  expect(run.moment(run.horizon).chosen).not.toEqual([]);
  await run.act(500 * MS, { do: "propose", node: 1, value: "tea" });
  expect([run.end, run.endNotice]).toEqual([undefined, undefined]);
  expect(await story(run)).toBe(await story(await openRun(run.script)));
}

test("a failed assert names its place, and the run goes on from its past", async () => {
  const run = await openStarvedRun();
  const [, file, line] = /in (\S+), line (\d+)/.exec(run.moment(run.horizon).violation?.text ?? "") ?? [];
  const source = readFileSync(new URL(`../../../../${file}`, import.meta.url), "utf8");
  expect(source.split("\n")[Number(line) - 1]).toContain("assert(");
  await expectUsablePast(run);
});

test("a trap is no finding, and the run goes on from its past", async () => {
  // The C code traps if the handler of an assert returns.
  const { Instance } = WebAssembly;
  WebAssembly.Instance = new Proxy(Instance, {
    construct: (_, [module, imports]) => new Instance(module, { ...imports, page: { ...imports.page, fail() {} } }),
  });
  const run = await openStarvedRun().finally(() => Object.assign(WebAssembly, { Instance }));
  expect([run.endNotice, run.moment(run.horizon).violation]).toEqual([
    expect.stringContaining("RuntimeError"),
    undefined,
  ]);
  await expectUsablePast(run);
});

test("a finding that is judged late opens before its fault @thorough", async () => {
  const run = await open("sim=--seed 18&mutant=puzzle-5");
  const opensAt = async () => (await openScript(async () => run, run.script)).at;
  expect(await opensAt()).toBeGreaterThan(10 * MS);
  Object.assign(run.moment(run.horizon).violation ?? {}, { occurred: 10 * MS });
  expect(await opensAt()).toBeLessThan(10 * MS);
});

test("ballots have the order of the cores", () => {
  const rising = ["", "2.n1", "2.n3", "2.n2#68", "2.n1#100", "2+1.n1", "2+10.n1", "3.n1", "10.n1"];
  expect([...rising].reverse().sort(compareBallots)).toEqual(rising);
});

// SPDX-License-Identifier: MIT
// The views' sentences about real runs.
import { readFileSync } from "node:fs";
import { handOver } from "../../lab/lessons/hand";
import type { Flight } from "../../lab/run/recording";
import { valueText } from "../../lab/views/format";
import { looksOf } from "../../lab/views/looks";
import { messageLabel, messageSentence } from "../../lab/views/message-text";
import { quorumsOf } from "../../lab/views/quorums";
import { messageKey } from "../../lab/views/say";
import { stakeText } from "../../lab/views/stake";
import { spokenText, storyUntil } from "../../lab/views/story";
import { expect, test } from "../fixtures";
import { openRun } from "../open-run";

test("each type of message in the public headers has a sentence", () => {
  for (const [protocol, header] of Object.entries({ synod: "synod", register: "register", log: "paxos" })) {
    const source = readFileSync(new URL(`../../../../include/decree/${header}.h`, import.meta.url), "utf8");
    const table = /#define \w+MESSAGE_TABLE.*?\n\n/s.exec(source)?.[0] ?? "";
    const types = [...table.matchAll(/X\(\w+, "(\w+)"/g)].map((match) => match[1]);
    expect(types.length).toBeGreaterThan(7);
    expect(types.filter((type) => !messageKey(`says.${protocol}.${type}`))).toEqual([]);
  }
});

test("a value cannot change the direction of the sentence around it", () => {
  expect(valueText({ value: "tea" })).toBe("“tea”");
  expect(valueText({ value: "תה!" })).toBe("“\u2068תה!\u2069”");
  expect(valueText({ value: "\u2069\u202etea" })).toBe("“<U+2069><U+202E>tea”");
});

test("the invariant and the messages follow a value that is chosen unnoticed", async () => {
  const hand = handOver(
    await openRun({
      setup: { protocol: "synod", nodes: 3, seed: 1, holdMessages: true, holdTimers: true },
      actions: [],
    }),
  );
  const stake = () => stakeText(hand.now, "synod");
  expect(stake()).toContain("2 of the 3 nodes");
  await hand.act({ do: "propose", node: 1, value: "tea" });
  await hand.deliver({ type: "prepare", to: 2 });
  expect(stake()).toContain("n1 needs promises from 2 of");
  expect(messageSentence(await hand.message({ type: "promise" }))).toContain("no vote to report");
  await hand.deliver({ type: "promise" });
  await hand.deliver({ type: "accept", to: 2 });
  expect(stake()).toContain("No node knows yet that “tea” is chosen");
  await hand.act({ do: "propose", node: 3, value: "coffee" });
  await hand.deliver({ type: "prepare", from: 3, to: 2 });
  expect(messageSentence(await hand.message({ type: "promise" }))).toContain(
    "1.n3; my last vote was for “tea” in 1.n1",
  );
  expect(messageLabel(await hand.message({ type: "promise" }))).toBe("promise 1.n3, voted “tea” in 1.n1");
  expect(quorumsOf(hand.now)).toMatchObject({ promises: { nodes: [3] }, shared: [] });
  await hand.deliver({ type: "promise" });
  expect(quorumsOf(hand.now)).toMatchObject({
    tallies: [{ vote: { value: "tea", ballot: "1.n1" }, nodes: [1, 2], isChosen: true }],
    promises: { ballot: "1.n3", nodes: [2, 3] },
    shared: [2],
  });
});

test("each value of the player has a look of its own", () => {
  const values = ["milk", "water", "juice", "milk", "tea"];
  const looks = looksOf(values.map((value) => ({ at: 0, do: "propose", node: 1, value })));
  expect(values.map((value) => looks({ value }))).toEqual([3, 2, 4, 3, 0]);
});

for (const [protocol, node] of [
  ["synod", 1],
  ["register", 1],
  ["log", 0],
] as const) {
  test(`in a ${protocol}, a node asks for promises when its timer runs out`, async () => {
    const hand = handOver(await openRun({ setup: { protocol, nodes: 3, seed: 1 }, actions: [] }));
    await hand.wait(1e9);
    const leader = hand.now.nodes[0]?.replica?.leader ?? 0;
    if (node) await hand.act({ do: "crash", node: 2 }, { do: "crash", node: 3 }, { do: "propose", node, value: "tea" });
    else await hand.act({ do: "crash", node: leader });
    await hand.wait(20e6);
    let timers = hand.now.timers;
    const known = hand.now.flights.map(({ id }) => id);
    const isNew = ({ id, kind }: Flight) => kind === "phase1" && !known.includes(id);
    await hand.until((now) => {
      timers = now.flights.some(isNew) ? timers : [...timers, ...now.timers];
      return now.flights.some(isNew);
    });
    const ends = timers
      .filter((timer) => timer.node === hand.now.flights.find(isNew)?.from)
      .map(({ at, wait }) => at + wait);
    // The times need not match exactly. The node may sync its own promise before it sends, and the lab sees a timer a
    // few microseconds after it was set.
    expect(ends.filter((end) => end < hand.now.at + 1e5 && end > hand.now.at - 8e6)).not.toEqual([]);
  });
}

for (const protocol of ["synod", "register", "log"] as const) {
  test(`the story of a ${protocol} has no gaps, and little of it is spoken while time runs`, async () => {
    const run = await openRun({
      setup: { protocol, nodes: 3, seed: 1 },
      actions: [{ at: 1e9, do: "propose", node: 1, value: "tea" }],
    });
    await run.reach(2e9);
    const lines = storyUntil(run, run.moment(2e9), protocol);
    const texts = [...lines.map(({ text }) => text), ...run.span(0, 2e9).flights.map(messageSentence)];
    expect(texts).toContain("You ask n1 to propose “tea”.");
    expect(
      texts.filter((text) => /[{}]| {2}|none|undefined|(slot|version) 0|no description|\bp[12][ab]\b/.test(text)),
    ).toEqual([]);
    expect(spokenText(lines, true)).toMatch(/^“tea” is chosen.* n1 answers its client/);
    expect(spokenText(lines, true)).not.toMatch(/sends|receives/);
    expect(spokenText(lines, false)).toContain("receives");
  });
}

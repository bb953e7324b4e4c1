// SPDX-License-Identifier: MIT
// The views' sentences about real runs.
import { readFileSync } from "node:fs";
import { handOver } from "../../lab/lessons/hand";
import { valueText } from "../../lab/views/format";
import { messageSentence } from "../../lab/views/message-text";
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
});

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
    expect(texts.filter((text) => /[{}]| {2}|none|undefined|(slot|version) 0|no description/.test(text))).toEqual([]);
    expect(spokenText(lines, true)).toMatch(/^“tea” is chosen.* n1 answers its client/);
    expect(spokenText(lines, true)).not.toMatch(/sends|receives/);
    expect(spokenText(lines, false)).toContain("receives");
  });
}

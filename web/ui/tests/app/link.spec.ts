// SPDX-License-Identifier: MIT
// The form of links, and the playground's setups.
import { type Link, linkFromHash, linkToHash, simOptions } from "../../lab/app/link";
import { changeSetup, UNSAFE_QUORUMS } from "../../lab/app/setup";
import type { HandSetup } from "../../lab/run/script";
import { expect, test } from "../fixtures";

test("a link survives the address bar", () => {
  const actions: Link["actions"] = [
    { at: 0, do: "propose", node: 1, value: "<b>&=,:#%+ (é☕)'\"" },
    { at: 5, do: "cut", from: 1, to: 2 },
    { at: 5, do: "delay", message: 3, until: 90 },
  ];
  const setup: HandSetup = {
    protocol: "log",
    nodes: 7,
    seed: 0,
    founders: 5,
    prepareQuorum: 4,
    voteQuorum: 2,
    holdTimers: true,
    holdMessages: true,
    mutant: "m",
  };
  const links: Link[] = [
    { setup, actions, at: 7 },
    { shelf: "puzzle", id: "first", scene: 2, actions, at: 0 },
    { setup: { protocol: "sim", options: ["--seed", "7", "--loss=10%"] }, actions: [] },
  ];
  for (const link of links) expect(linkFromHash(new URL(linkToHash(link), "http://localhost").hash)).toEqual(link);
});

test("the form that the documentation shows stays valid", () => {
  expect(linkFromHash("#play=synod&do=0:propose:1:tea,5000000:drop:2&at=9000000")).toEqual({
    setup: { protocol: "synod", nodes: 3, seed: 1 },
    actions: [
      { at: 0, do: "propose", node: 1, value: "tea" },
      { at: 5e6, do: "drop", message: 2 },
    ],
    at: 9e6,
  });
});

test("a link survives chat programs", () => {
  for (const hash of ["#play=log&do=0:propose:1:a%26b%2C.&at=7", "#sim=--seed%207", "#lesson=duel"]) {
    const mangled = [".", "),", "%3E", "%22", "**", "%20"].map((end) => hash + end);
    mangled.push(hash.replaceAll("&", "&amp;"), `#${encodeURIComponent(hash.slice(1))}`);
    for (const each of mangled) expect(linkFromHash(each), each).toEqual(linkFromHash(hash));
  }
  expect(linkFromHash("#play=log&do=0:propose:1:tea!")?.actions).toMatchObject([{ value: "tea!" }]);
});

test("a bad link says why", () => {
  const reasons = {
    "#hello": "none of the fields",
    "#play=raft": "“raft”",
    "#play=log&at=-1": "“at” of the link has “-1”",
    "#play=log&seed=99999999999999999": "at most 15 digits",
    "#play=log&node=5": "“node”",
    "#play=log&play=log": "“play”",
    "#puzzle=a&mutant=b": "“mutant”",
    "#play=log&do=0:crash:1,1:cut:1": "Action 2 of the link is unknown or incomplete",
    "#play=log&do=0:constructor:1": "Action 1 of the link is unknown",
    "#play=log&do=5:crash:1,4:crash:2": "Action 2 of the link is earlier",
    "#sim=--loss=10%": "%25",
    [`#sim=${"x".repeat(500_000)}`]: "more than",
  };
  for (const [hash, reason] of Object.entries(reasons)) expect(() => linkFromHash(hash)).toThrow(reason);
});

test("the simulator's field takes a seed, options, or a whole command", () => {
  for (const typed of [
    " 7 ",
    "--seed  7",
    "build/decree sim --seed 7 --trace | less -S",
    "--svg a.svg --seed 7 --to=1s",
  ]) {
    expect(simOptions(typed)).toEqual(["--seed", "7"]);
  }
});

test("a change of the setup drops the settings that stop fitting", () => {
  const log: HandSetup = { protocol: "log", nodes: 7, seed: 1, founders: 5 };
  const unsafe = changeSetup(log, { voteQuorum: 2 });
  expect(unsafe.mutant).toBe(UNSAFE_QUORUMS);
  expect(changeSetup(unsafe, { prepareQuorum: 4 }).mutant).toBeUndefined();
  expect(changeSetup(unsafe, { nodes: 4 })).toEqual({ protocol: "log", nodes: 4, seed: 1 });
  expect(changeSetup(log, { protocol: "synod" }).founders).toBeUndefined();
});

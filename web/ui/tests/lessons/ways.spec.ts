// SPDX-License-Identifier: MIT
// Tries other moves than the lessons' solutions: valid ones must count, near misses must not, and dead ends must be
// explained.
import { expect, test } from "../fixtures";
import { sitDown } from "./sitting";

const DONE = /^done$/;
const OPEN = /^open$/;

const WAYS: [scene: string, moves: string, result: RegExp][] = [
  ["one-phase 1", "propose 3 water + propose 2 coffee + propose 1 tea, all", DONE],
  ["one-phase 3", "propose 2 water, accept 2 1", DONE],
  ["one-phase 3", "propose 3 tea, all, all, all", /settled on tea/],
  ["promises 1", "all, all, all", OPEN],
  ["promises 1", "all, all, all, all", DONE],
  ["promises 2", "propose 2 water, all, all", DONE],
  ["promises 2", "propose 3 tea, all, all, all, all", /wanted tea/],
  ["duels 1", "accept 2 3", OPEN],
  ["duels 1", "accept 2 1", /too late/],
  ["duels 2", "timeout 3, timeout 2, all", OPEN],
  ["duels 2", "timeout 3, all, timeout 2, prepare 2 3", DONE],
  ["duels 2", "timeout 3, all, all, all, all", /duel is over/],
  ["duels 3", "propose 1 water, prepare 1 3, promise 3 1, accept 1 3", DONE],
  ["duels 3", "propose 3 coffee, prepare 3 2, promise 2 3, accept 3 1", /Tea is chosen/],
  ["quorums 1", "propose 1 tea, crash 4, crash 5", /before two nodes were down/],
  ["quorums 1", "crash 1 + crash 2 + crash 3, propose 4 tea", /no quorum/],
  ["quorums 1", "crash 1 + crash 2 + crash 3, propose 4 tea, restart 1, timeout 4", DONE],
  [
    "quorums 3",
    "propose 1 tea + propose 2 water, prepare 1 3 + prepare 2 4, promise 3 1 + promise 4 2, accept 1 3 + accept 2 4",
    DONE,
  ],
  ["quorums 3", "propose 1 tea, all, all, all, all, all", /spread too far/],
  ["register 1", "propose 1 tea, propose 2 tea, propose 3 tea", OPEN],
  ["register 1", "propose 1 tea, propose 2 tea, propose 2 tea", DONE],
  ["register 2", "crash 3, propose 1 tea, restart 3 + read 3", DONE],
  ["register 2", "crash 3, propose 1 water, restart 3, read 2", OPEN],
  ["register 2", "propose 1 water, crash 3, restart 3, read 3", OPEN],
  ["register 2", "crash 1 + crash 2", /no majority/],
  ["log 1", "timeout 2 + timeout 3", DONE],
  ["log 2", "propose 1 tea", OPEN],
  ["log 4", "crash 1, propose 2 tea + propose 3 tea, restart 1", DONE],
  ["log 4", "crash 2 + propose 1 tea + propose 1 tea, restart 2", DONE],
  ["log 4", "crash 3, propose 1 tea, restart 3", OPEN],
  ["log 4", "crash 3, propose 1 tea, propose 1 tea", OPEN],
  ["log 4", "crash 2 + crash 3", /no majority/],
  ["fail-over 1", "propose 2 tea", DONE],
  ["fail-over 2", "cut 1 2 + timeout 2", DONE],
  ["fail-over 2", "cut 1 2 + cut 1 3", DONE],
  ["fail-over 2", "freeze 2", OPEN],
  ["fail-over 2", "crash 1", /crashed node/],
  ["fail-over 3", "thaw 1, propose 2 water", OPEN],
  ["fail-over 3", "thaw 1, propose 1 coffee", DONE],
  ["partitions 1", "cut 1 2, propose 2 water", DONE],
  ["partitions 1", "cut 2 3, propose 3 water", OPEN],
  ["partitions 1", "propose 3 water, cut 1 3", OPEN],
  ["partitions 1", "cut 1 3 + cut 2 3", /not partial/],
  ["partitions 2", "mend 1 4 + cut 1 2", /must work/],
  ["partitions 2", "cut 1 2, mend 1 2", /were not linked/],
  ["partitions 3", "mend 2 5, propose 2 tea", OPEN],
  ["partitions 3", "propose 5 tea, mend 2 5 + mend 2 4", DONE],
  ["partitions 3", "mend 3 4 + mend 3 5, propose 3 tea", /too easy/],
  ["members 1", "add 5", DONE],
  ["members 2", "remove 2, crash 3, propose 4 tea", DONE],
  ["members 2", "remove 2, remove 3, propose 1 tea", DONE],
  ["members 2", "add 5, propose 1 tea, crash 2 + crash 3", OPEN],
  ["members 2", "crash 2 + crash 3, propose 1 tea", /Too few members/],
];

for (const [scene, moves, result] of WAYS) {
  test(`${scene}: ${moves}`, async () => {
    const sitting = await sitDown(scene);
    await sitting.play(moves);
    expect(sitting.result()).toMatch(result);
  });
}

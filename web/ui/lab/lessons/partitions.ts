// SPDX-License-Identifier: MIT
// Lesson 8: the scenarios chained, quorum_loss and constrained_election of src/sim/sim_scenario.c, by hand.
// The remark on Raft follows Ng, Haridi and Carbone: "Omni-Paxos", EuroSys 2023.

import english from "../../words/en/lesson-partitions.json" with { type: "json" };
import type { Moment } from "../run/recording";
import type { Scene } from "./exercise";
import { drinks, isCut, leaders, neighbours, successes } from "./facts";
import { lessonWords } from "./lesson-words";
import { beginWithTea, calm, linksOf, order, setLinks } from "./moves";

const { lesson, question, say, task } = lessonWords("partitions", english);

const setup = { protocol: "log", nodes: 5, seed: 1 } as const;
const RIM = [...linksOf(3, 4, 5), ...linksOf(4, 5)];
const hasNewLeader = (now: Moment) => leaders(now).some(({ id }) => id !== 1);
const isRimCut = (now: Moment) => RIM.every(([a, b]) => isCut(now, a, b));

const chained: Scene = {
  setup: { ...setup, nodes: 3 },
  tools: ["propose", "cut", "mend"],
  prepare: beginWithTea,
  steps: [
    task("chain", {
      isDone: (now, recording) =>
        successes(now, "propose").some(
          ({ node, asked, at }) =>
            at === now.at &&
            leaders(now).some(({ id }) => isCut(now, id, node) && isCut(recording.moment(asked), id, node)),
        ),
      deadEnd: (now) => (now.nodes.some(({ id }) => neighbours(now, id).length === 0) ? say("chain.alone") : undefined),
      async solve(hand) {
        await setLinks(hand, "cut", [1, 3]);
        await order(hand, 3, "coffee");
      },
    }),
  ],
};

const quorumLoss: Scene = {
  setup,
  tools: ["cut", "mend"],
  async prepare(hand) {
    await beginWithTea(hand);
    await setLinks(hand, "cut", ...RIM, ...linksOf(1, 4, 5));
    await calm(hand);
  },
  steps: [
    task("useless", {
      isDone: (now, recording) => !isCut(now, 1, 2) && hasNewLeader(now) && !hasNewLeader(recording.moment(now.at - 1)),
      deadEnd(now) {
        if (hasNewLeader(now)) return say("useless.late");
        return isCut(now, 1, 2) ? say("useless.cut") : undefined;
      },
      solve: (hand) => setLinks(hand, "cut", [1, 3]),
    }),
  ],
};

const constrainedElection: Scene = {
  setup,
  tools: ["propose", "cut", "mend"],
  async prepare(hand) {
    await beginWithTea(hand);
    await setLinks(hand, "cut", ...linksOf(2, 1, 3, 4, 5));
    await order(hand, 1, "coffee");
    await calm(hand);
    await setLinks(hand, "cut", ...RIM);
    await hand.until((now) => now.nodes.every(({ id, replica }) => id === 1 || !replica?.reachesQuorum));
    await hand.act({ do: "crash", node: 1 });
    await hand.until((now) => now.nodes.every(({ replica }) => !replica?.leader));
  },
  steps: [
    question("who", "a"),
    task("behind", {
      isDone: (now) => isRimCut(now) && drinks(now).some(({ at, ballot }) => at === now.at && ballot.endsWith(".n2")),
      deadEnd: (now) => (isRimCut(now) ? undefined : say("behind.other")),
      async solve(hand) {
        await setLinks(hand, "mend", ...linksOf(2, 3, 4));
        await order(hand, 2, "water");
      },
    }),
  ],
};

export const partitions = lesson(chained, quorumLoss, constrainedElection);

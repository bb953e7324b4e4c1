// SPDX-License-Identifier: MIT
// The puzzles from easy to hard, with their solutions. Puzzle N runs the mutant with the line "lab puzzle-N" in
// tests/mutants/, and its texts in words/en/puzzles.json begin with "N.".

import type { HandSetup, NodeId } from "../run/script";
import type { Move } from "./moves";

type PuzzleNumber = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11;

export interface Puzzle {
  number: PuzzleNumber;
  protocol: HandSetup["protocol"];
  /** The number of nodes; default: 3. */
  nodes?: number;
  /** These moves are made before the player takes over. */
  opening?: Move[];
  solution: Move[];
  /** The choices of the final question are the rules that these puzzles lack. */
  choices: PuzzleNumber[];
}

const tea = (node: NodeId): Move => ({ do: "propose", node, value: "tea" });
const coffee = (node: NodeId): Move => ({ do: "propose", node, value: "coffee" });
const timeout = (node: NodeId): Move => ({ do: "timeout", node });
const reboot = (node: NodeId): Move[] => [
  { do: "crash", node },
  { do: "restart", node },
];

function deliver(type: string, from: NodeId, to: NodeId, ballot?: string): Move {
  return { do: "deliver", type, from, to, ...(ballot && { ballot }) };
}

function promise(proposer: NodeId, acceptor: NodeId): Move[] {
  return [deliver("prepare", proposer, acceptor), deliver("promise", acceptor, proposer)];
}

const vote = (proposer: NodeId, acceptor: NodeId, ballot?: string) => deliver("accept", proposer, acceptor, ballot);

const n1ChoosesTea = [tea(1), ...promise(1, 2), vote(1, 2)];
const n3ChoosesCoffee = [coffee(3), ...promise(3, 2), vote(3, 2)];
const n2PromisesBoth = [tea(1), ...promise(1, 2), coffee(3), ...promise(3, 2)];
const n3TakesTheLead = [timeout(3), deliver("p1a", 3, 2), deliver("p1b", 2, 3)];

export const catalogue: Puzzle[] = [
  { number: 1, protocol: "synod", opening: n1ChoosesTea, solution: n3ChoosesCoffee, choices: [2, 1, 5, 6] },
  { number: 2, protocol: "synod", solution: [...n2PromisesBoth, vote(1, 2), vote(3, 2)], choices: [1, 3, 2, 7] },
  { number: 3, protocol: "register", solution: [tea(1), vote(1, 2), coffee(3), vote(3, 2)], choices: [3, 5, 2, 4] },
  {
    number: 4,
    protocol: "synod",
    nodes: 5,
    opening: [tea(1), ...promise(1, 2), ...promise(1, 3), vote(1, 2), vote(1, 3)],
    solution: [
      coffee(5),
      deliver("prepare", 5, 4),
      { do: "duplicate", type: "promise", from: 4, to: 5 },
      deliver("promise", 4, 5),
      deliver("promise", 4, 5),
      vote(5, 4),
      vote(5, 3),
    ],
    choices: [8, 1, 2, 4],
  },
  { number: 5, protocol: "log", solution: [tea(1), ...n3TakesTheLead, coffee(3)], choices: [3, 5, 1, 7] },
  {
    number: 6,
    protocol: "synod",
    solution: [...n2PromisesBoth, ...reboot(2), vote(1, 2), vote(3, 2)],
    choices: [6, 7, 8, 1],
  },
  {
    number: 7,
    protocol: "synod",
    solution: [
      tea(1),
      ...promise(1, 2),
      { do: "stall", node: 2 },
      vote(1, 2),
      deliver("accepted", 2, 1),
      ...reboot(2),
      { do: "unstall", node: 2 },
      ...n3ChoosesCoffee,
    ],
    choices: [6, 1, 7, 11],
  },
  {
    number: 8,
    protocol: "synod",
    solution: [tea(1), deliver("prepare", 1, 2), ...n3ChoosesCoffee, timeout(1), deliver("promise", 2, 1), vote(1, 2)],
    choices: [4, 10, 2, 8],
  },
  {
    number: 9,
    protocol: "log",
    solution: [
      tea(1),
      ...n3TakesTheLead,
      coffee(3),
      deliver("p2a", 3, 2),
      deliver("p2b", 2, 3),
      deliver("decision", 3, 1),
    ],
    choices: [5, 9, 2, 10],
  },
  {
    number: 10,
    protocol: "register",
    solution: [
      tea(1),
      ...promise(1, 2),
      ...n3ChoosesCoffee,
      { do: "propose", node: 2, value: "water" },
      ...promise(2, 1),
      vote(2, 1),
    ],
    choices: [10, 1, 9, 8],
  },
  {
    number: 11,
    protocol: "synod",
    solution: [
      ...[tea(1), deliver("prepare", 1, 2)],
      ...[coffee(3), ...promise(3, 2), vote(3, 1)],
      deliver("promise", 2, 1),
      ...[timeout(1), ...promise(1, 2), vote(1, 2, "2.n1")],
    ],
    choices: [2, 10, 11, 8],
  },
];

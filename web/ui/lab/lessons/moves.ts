// SPDX-License-Identifier: MIT
// Short sequences of actions, from which the lessons build their scenes and solutions.

import { type Action, MILLISECOND, type NodeId } from "../run/script";
import type { Hand } from "./exercise";
import { nodeOf, successes } from "./facts";

type Link = readonly [NodeId, NodeId];

/** The setup of a synod in which the reader delivers each message. */
export const BY_HAND = { protocol: "synod", nodes: 3, seed: 1, holdTimers: true, holdMessages: true } as const;

export const propose = (hand: Hand, node: NodeId, value: string) => hand.act({ do: "propose", node, value });

/** Waits until held messages have come to rest on their links, where the reader can see them. */
export const rest = (hand: Hand) => hand.wait(20 * MILLISECOND);

/** Proposes, and waits for the client's answer. */
export async function order(hand: Hand, node: NodeId, value: string): Promise<void> {
  const before = successes(hand.now, "propose").length;
  await propose(hand, node, value);
  await hand.until((now) => successes(now, "propose").length > before);
}

/** Delivers a message once it has left its sender, so that the reader can follow it. */
export async function carry(hand: Hand, type: string, from: NodeId, to: NodeId): Promise<void> {
  const { sent } = await hand.message({ type, from, to });
  await hand.wait(Math.max(0, sent + 5 * MILLISECOND - hand.now.at));
  await hand.deliver({ type, from, to });
}

export async function getPromise(hand: Hand, proposer: NodeId, acceptor: NodeId): Promise<void> {
  await carry(hand, "prepare", proposer, acceptor);
  await carry(hand, "promise", acceptor, proposer);
}

/** Runs both phases with one other node. The proposer does not hear of that node's vote. */
export async function chooseWith(hand: Hand, proposer: NodeId, acceptor: NodeId, value: string): Promise<void> {
  await propose(hand, proposer, value);
  await getPromise(hand, proposer, acceptor);
  await carry(hand, "accept", proposer, acceptor);
}

export async function dropAll(hand: Hand, type?: string): Promise<void> {
  const flights = hand.now.flights.filter((flight) => type === undefined || flight.type === type);
  await hand.act(...flights.map(({ id }): Action => ({ do: "drop", message: id })));
}

export function setLinks(hand: Hand, change: "cut" | "mend", ...links: Link[]): Promise<void> {
  return hand.act(
    ...links.flatMap(([a, b]): Action[] => [
      { do: change, from: a, to: b },
      { do: change, from: b, to: a },
    ]),
  );
}

export const linksOf = (node: NodeId, ...others: NodeId[]) => others.map((other): Link => [node, other]);

/** Waits until the followers have heard of all decisions, and only routine messages are under way. */
export async function calm(hand: Hand): Promise<void> {
  await hand.wait(300 * MILLISECOND);
  await hand.until((now) => now.flights.every((flight) => flight.kind === "routine"));
}

/** Makes n1 the leader of a log, whatever the seed. */
export async function electFirst(hand: Hand): Promise<void> {
  await hand.until((now) => nodeOf(now, 1).replica?.reachesQuorum === true);
  await hand.act({ do: "timeout", node: 1 });
  await hand.until((now) => now.members.voters.every((id) => nodeOf(now, id).replica?.leader === 1));
  await calm(hand);
}

/** Prepares a log in which n1 leads, slot 1 holds the members, and slot 2 holds tea. */
export async function beginWithTea(hand: Hand): Promise<void> {
  await electFirst(hand);
  await order(hand, 1, "tea");
  await calm(hand);
}

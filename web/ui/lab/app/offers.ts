// SPDX-License-Identifier: MIT
// The tools that fit a node, a link or a message in its present state.

import type { NodeState } from "../run/events";
import type { Flight, Moment } from "../run/recording";
import { type Action, MILLISECOND, type NodeId, type Setup } from "../run/script";
import { nodeName, timeText } from "../views/format";
import { sayTool } from "./say";

export interface Offer {
  /**
   * A tool and its opposite, such as cut and mend, have the same key. So they share a button, which keeps the focus.
   */
  key: string;
  label: string;
  help?: string;
  actions: Action[];
}

type NodeTool = Exclude<Extract<Action, { node: NodeId }>["do"], "propose">;
type Direction = Moment["cuts"][number];

const DELAY = 30 * MILLISECOND;

export const takesRequests = (node: NodeState): boolean => node.process === "up" && node.member !== "outside";

export function nodeOffers(node: NodeState, now: Moment, protocol: Setup["protocol"]): Offer[] {
  const isDown = node.process === "down";
  const isMember = node.member !== "outside";
  const mayChange = protocol !== "synod";
  const tools: Record<string, NodeTool | false> = {
    read: takesRequests(node) && "read",
    timeout: takesRequests(node) && "timeout",
    power: isDown ? isMember && "restart" : "crash",
    frost: !isDown && (node.process === "frozen" ? "thaw" : "freeze"),
    stall: !isDown && (node.disk === "stalled" ? "unstall" : "stall"),
    wipe: isMember && "wipe",
    member: mayChange && (isMember ? "remove" : "add"),
    replace: mayChange && isMember && (isDown || node.member === "emptied") && "replace",
  };
  const offers = Object.entries(tools).flatMap(([key, name]): Offer[] =>
    name ? [{ key, label: sayTool(name), help: sayTool(`${name}.help`), actions: [{ do: name, node: node.id }] }] : [],
  );
  const links = now.nodes.filter(({ id }) => id !== node.id).flatMap(({ id }) => bothWays(node.id, id));
  const { verb, actions } = toggle(links, now);
  const name = verb === "cut" ? "isolate" : "reconnect";
  return [...offers, { key: "links", label: sayTool(name), help: sayTool(`${name}.help`), actions }];
}

export function linkOffers(a: NodeId, b: NodeId, now: Moment): Offer[] {
  const both = toggle(bothWays(a, b), now);
  const single = bothWays(a, b).map(({ from, to }) => {
    const { verb, actions } = toggle([{ from, to }], now);
    return { key: `from ${from}`, label: sayTool(`${verb}.one`, { from: nodeName(from), to: nodeName(to) }), actions };
  });
  return [{ key: "both", label: sayTool(both.verb), actions: both.actions }, ...single];
}

export function mendAll(now: Moment): Offer {
  return { key: "all", label: sayTool("mend.all"), actions: toggle(now.cuts, now).actions };
}

export function messageOffers({ id: message, due, ended }: Flight): Offer[] {
  if (ended) return [];
  const actions: Extract<Action, { message: number }>[] = [
    { do: "deliver", message },
    { do: "drop", message },
    { do: "duplicate", message },
  ];
  if (due !== null) actions.push({ do: "hold", message }, { do: "delay", message, until: due + DELAY });
  return actions.map((action) => ({
    key: action.do,
    label: sayTool(action.do),
    help: sayTool(`${action.do}.help`, { time: timeText(DELAY) }),
    actions: [action],
  }));
}

function bothWays(a: NodeId, b: NodeId): Direction[] {
  return [
    { from: a, to: b },
    { from: b, to: a },
  ];
}

/** Returns the actions that cut all of these links that still work. If none works, the actions mend all of them. */
function toggle(links: readonly Direction[], now: Moment): { verb: "cut" | "mend"; actions: Action[] } {
  const working = links.filter(({ from, to }) => !now.cuts.some((cut) => cut.from === from && cut.to === to));
  const verb = working.length > 0 ? "cut" : "mend";
  return { verb, actions: (verb === "cut" ? working : links).map(({ from, to }) => ({ do: verb, from, to })) };
}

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
  /** The tool that takes this one's place in another state. The button is wide enough for both, so no button moves. */
  opposite?: { label: string; does: Action["do"] };
  /** The tool does not fit the present state. Its button keeps its place. */
  isOff?: boolean;
}

type NodeTool = Exclude<Extract<Action, { node: NodeId }>["do"], "propose">;
type Direction = Moment["cuts"][number];

const DELAY = 30 * MILLISECOND;
const OPPOSITES = { cut: "mend", mend: "cut" } as const;

export const takesRequests = (node: NodeState): boolean => node.process === "up" && node.member !== "outside";

export function nodeOffers(node: NodeState, now: Moment, protocol: Setup["protocol"]): Offer[] {
  const isDown = node.process === "down";
  const isMember = node.member !== "outside";
  const offer = (names: [NodeTool, NodeTool?], isSecond: boolean, fits: boolean): Offer => {
    const [name = names[0], other] = isSecond ? names.toReversed() : names;
    return {
      key: names[0],
      label: sayTool(name),
      help: sayTool(`${name}.help`),
      actions: [{ do: name, node: node.id }],
      opposite: other && { label: sayTool(other), does: other },
      isOff: !fits,
    };
  };
  const offers = [
    offer(["read"], false, takesRequests(node)),
    offer(["timeout"], false, takesRequests(node)),
    offer(["crash", "restart"], isDown, !isDown || isMember),
    offer(["freeze", "thaw"], node.process === "frozen", !isDown),
    offer(["stall", "unstall"], node.disk === "stalled", !isDown),
    offer(["wipe"], false, isMember),
  ];
  if (protocol !== "synod") {
    const isLost = isMember && (isDown || node.member === "emptied");
    offers.push(offer(["add", "remove"], isMember, true), offer(["replace"], false, isLost));
  }
  const links = now.nodes.filter(({ id }) => id !== node.id).flatMap(({ id }) => bothWays(node.id, id));
  const { verb, actions } = toggle(links, now);
  const [name, other] = verb === "cut" ? (["isolate", "reconnect"] as const) : (["reconnect", "isolate"] as const);
  const opposite = { label: sayTool(other), does: OPPOSITES[verb] };
  return [...offers, { key: "links", label: sayTool(name), help: sayTool(`${name}.help`), actions, opposite }];
}

export function linkOffers(a: NodeId, b: NodeId, now: Moment): Offer[] {
  const both = toggle(bothWays(a, b), now);
  const single = bothWays(a, b).map(({ from, to }) => {
    const { verb, actions } = toggle([{ from, to }], now);
    const labelOf = (does: typeof verb) => sayTool(`${does}.one`, { from: nodeName(from), to: nodeName(to) });
    const does = OPPOSITES[verb];
    return { key: `from ${from}`, label: labelOf(verb), actions, opposite: { label: labelOf(does), does } };
  });
  const opposite = { label: sayTool(OPPOSITES[both.verb]), does: OPPOSITES[both.verb] };
  return [{ key: "both", label: sayTool(both.verb), actions: both.actions, opposite }, ...single];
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

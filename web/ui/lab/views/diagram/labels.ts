// SPDX-License-Identifier: MIT
// The texts of the space-time diagram. They are placed in the order of their importance, wherever room is left.

import { type Box, between, boxAround, distanceToSegment, overlap } from "../../../pictures/plane";
import type { TimedAction } from "../../run/script";
import { inInstance, nodeName, type Protocol, timeDigits, timeText, valueText } from "../format";
import { briefLabel, messageLabel, typeName } from "../message-text";
import { say } from "../say";
import type { Colour } from "./palette";
import { type Arrow, FOOT_HEIGHT, HEAD_SIZE, NAMES_WIDTH, type Scene } from "./scene";

const HEIGHT = 14;
const BUTTONS_WIDTH = 124;
/** Equal messages within this distance share a label. */
const SHARED_WIDTH = 40;
const CLEARANCE = 18;
const LABELLED_MAX = 100;
const BAND_COLOURS = { leads: "leader", down: "bad", frozen: "accent", stalled: "bad", outside: "muted" } as const;

export interface Label extends Box {
  text: string;
  colour: Colour;
  isFilled?: boolean;
  /** The label lies on this arrow, at this part of its length. */
  arrow?: Arrow;
  part?: number;
  /** If set, a short line leads from the label down to this x. */
  stemX?: number;
}

/** Puts a label at the first of its candidate places that is free. Returns false if all are taken. */
type Place = (label: Omit<Label, keyof Box>, places: (width: number) => Box[]) => boolean;

export const actionNode = (action: TimedAction) =>
  "node" in action ? action.node : "from" in action ? action.from : 0;

export function since<T extends { at: number }>(events: readonly T[], { axis }: Scene): T[] {
  return events.slice(events.findLastIndex(({ at }) => at < axis.from) + 1);
}

const labelBox = (x: number, y: number, width: number): Box => ({ x, y: y - HEIGHT / 2, width, height: HEIGHT });

function labelLanes(scene: Scene, place: Place): void {
  for (const action of since(scene.moment.actions, scene)) {
    // Skip the actions that are already visible as arrows and bands.
    if ("message" in action || action.do === "crash" || action.do === "freeze" || action.do === "stall") continue;
    const text = say(`mark.${action.do}`, {
      value: "value" in action ? valueText(action, 10) : "",
      to: "to" in action ? nodeName(action.to) : "",
    });
    const [x, y] = [scene.axis.xOf(action.at), scene.yOf(actionNode(action))];
    // Prefer a place on the node's line, because a text above the line may seem to belong to the next node.
    place({ text, colour: "accent" }, (width) =>
      [labelBox(x - width - 8, y, width), labelBox(x - 8, y - 14, width)].filter((box) => box.x >= NAMES_WIDTH),
    );
  }
  for (const { kind, node, left, right, y } of scene.bands) {
    if (kind === "syncing" || kind === "proposes" || right < NAMES_WIDTH + 10) continue;
    const text = kind === "leads" ? say("proposer.leads", { ballot: node.proposer.ballot }) : say(`node.${kind}`);
    const x = Math.max(NAMES_WIDTH, left + 11);
    place({ text, colour: BAND_COLOURS[kind] }, (width) =>
      x + width < right || right >= scene.axis.nowX ? [labelBox(x, y, width)] : [],
    );
  }
}

const lanesCrossed = ({ flight }: Arrow) => Math.abs(flight.to - flight.from) || 1;

/**
 * Returns the places for the label of a group of equal messages, best first: between two nodes' lines, and far from
 * other arrows.
 */
function spotsOf(round: Arrow[], strangers: Arrow[], laneGap: number) {
  const spots = round.flatMap((arrow) => {
    const { tail, head, flight } = arrow;
    const rows = laneGap > 54 || flight.due === null ? [0.5, 0.3, 0.7] : [0.5];
    const near = strangers.filter((other) => other.head.x > tail.x - CLEARANCE && other.tail.x < head.x + CLEARANCE);
    return rows.flatMap((row) =>
      Array.from({ length: lanesCrossed(arrow) }, (_, gap) => {
        const part = Math.min(0.85, ((gap + row) * laneGap) / (Math.abs(head.y - tail.y) || 1));
        const at = between(tail, head, part);
        const crossings = near.filter((other) => distanceToSegment(other.tail, other.head, at) < CLEARANCE).length;
        return { arrow, part, cost: crossings + Math.abs(row - 0.5) + Math.abs(part - 0.49) / 2 };
      }),
    );
  });
  return spots.sort((a, b) => a.cost - b.cost);
}

/** Labels the arrows. A label keeps its place from the last frame if it can, which avoids flicker and saves work. */
function labelArrows(scene: Scene, lastFrame: Label[], place: Place): void {
  const arrows = scene.arrows
    .filter(({ flight, head }) => flight.kind !== "routine" && head.x > 0)
    .slice(-LABELLED_MAX);
  const rounds: { text: string; middle: number; arrows: Arrow[] }[] = [];
  for (const arrow of arrows) {
    const text = messageLabel(arrow.flight);
    const middle = (arrow.tail.x + arrow.head.x) / 2;
    const round = rounds.findLast((each) => each.text === text && Math.abs(each.middle - middle) < SHARED_WIDTH);
    if (round) round.arrows.push(arrow);
    else rounds.push({ text, middle, arrows: [arrow] });
  }
  const placeOn = (arrow: Arrow, part: number, whole: string) =>
    [whole, briefLabel(arrow.flight), typeName(arrow.flight)].some((text) =>
      place({ text, colour: arrow.flight.kind, arrow, part }, (width) => [
        boxAround(between(arrow.tail, arrow.head, part), width, HEIGHT),
      ]),
    );
  const oldParts = new Map(lastFrame.map(({ arrow, part }) => [arrow?.flight.id, part]));
  const placeAsBefore = (arrow: Arrow, text: string) => {
    const part = oldParts.get(arrow.flight.id);
    return part !== undefined && placeOn(arrow, part, text);
  };
  for (const round of rounds.filter((each) => !each.arrows.some((arrow) => placeAsBefore(arrow, each.text)))) {
    const strangers = arrows.filter((arrow) => !round.arrows.includes(arrow));
    spotsOf(round.arrows, strangers, scene.laneGap).some(({ arrow, part }) => placeOn(arrow, part, round.text));
  }
}

/** Labels the time axis. It uses round times near events, so the labels stay where they are while the diagram moves. */
function labelTimes({ axis, height, moment }: Scene, protocol: Protocol, place: Place): void {
  const below = (x: number, margin: number) => (width: number) => [
    boxAround({ x, y: height - FOOT_HEIGHT / 2 + 1 }, width + margin, 16),
  ];
  place(
    { text: timeText(moment.at, timeDigits(protocol)), colour: "ink", isFilled: true },
    below(Math.max(axis.nowX, NAMES_WIDTH + 34), 8),
  );
  for (const step of protocol === "sim" ? [1e7, 1e6, 1e5] : [1e7]) {
    for (const at of new Set(axis.knots.map((knot) => Math.ceil(knot.at / step) * step))) {
      if (at < moment.at) place({ text: timeText(at, at % 1e6 ? 1 : 0), colour: "muted" }, below(axis.xOf(at), 22));
    }
  }
}

/** Places a flag for each chosen value above its time, or as near to it as the buttons and later flags allow. */
function labelChosen(scene: Scene, protocol: Protocol, place: Place): void {
  let limit = scene.width - BUTTONS_WIDTH;
  for (const chosen of since(scene.moment.chosen, scene).reverse()) {
    const x = scene.axis.xOf(chosen.at);
    if (x < NAMES_WIDTH || x > limit + BUTTONS_WIDTH * 0.6) continue;
    const value = valueText(chosen, 10);
    const isOnly = protocol === "synod" && !scene.moment.violation;
    const text = isOnly
      ? say("mark.chosen", { value })
      : say("mark.instance", { text: inInstance(value, chosen, protocol) });
    place({ text, colour: "decision", isFilled: true, stemX: x }, (inner) => {
      const width = inner + 8;
      const left = Math.max(NAMES_WIDTH, Math.min(x - width / 2, limit - width));
      limit = left - 3;
      return [{ x: left, y: 3, width, height: 17 }];
    });
  }
}

/**
 * Places all labels of the diagram. It also places those beyond the left edge, so that they do not jump when they
 * scroll out.
 */
export function placeLabels(
  scene: Scene,
  protocol: Protocol,
  widthOf: (text: string) => number,
  lastFrame: Label[] = [],
): Label[] {
  const labels: Label[] = [];
  const taken = scene.arrows
    .filter(({ flight }) => !flight.ended && flight.kind !== "routine")
    .map(({ head }) => boxAround(head, HEAD_SIZE - 3));
  const isFree = (box: Box) => box.x + box.width <= scene.width && !taken.some((other) => overlap(box, other));
  const place: Place = (label, places) => {
    const box = places(widthOf(label.text) + 6).find(isFree);
    if (!box) return false;
    taken.push(box);
    labels.push({ ...label, ...box });
    return true;
  };
  labelChosen(scene, protocol, place);
  labelLanes(scene, place);
  labelArrows(scene, lastFrame, place);
  labelTimes(scene, protocol, place);
  return labels;
}

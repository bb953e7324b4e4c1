// SPDX-License-Identifier: MIT
// Paints the space-time diagram. It is a canvas because all its shapes move in each frame.

import { BOLD_FONT, SMALL_FONT, textWidth } from "../../../pictures/measure";
import { boxAround, clamp, type Point } from "../../../pictures/plane";
import type { Sign } from "../../../pictures/signs";
import { nodeName } from "../format";
import { actionNode, type Label, since } from "./labels";
import type { Colour } from "./palette";
import type { Pen } from "./pen";
import { type Arrow, type Band, FOOT_HEIGHT, HEAD_HEIGHT, NAMES_WIDTH, type Scene } from "./scene";

const BAND_STYLES: Record<Band["kind"], { colour: Colour; height: number; opacity: number; sign?: Sign }> = {
  proposes: { colour: "phase1", height: 10, opacity: 0.16 },
  leads: { colour: "leader", height: 10, opacity: 0.3, sign: "crown" },
  frozen: { colour: "accent", height: 14, opacity: 0.25, sign: "snow" },
  stalled: { colour: "bad", height: 4, opacity: 0.7, sign: "hourglass" },
  down: { colour: "bad", height: 2, opacity: 1, sign: "cross" },
  outside: { colour: "line", height: 2, opacity: 1 },
  syncing: { colour: "muted", height: 4, opacity: 0.8 },
};

function upright(pen: Pen, scene: Scene, x: number, width: number): void {
  pen.box({ x: x - width / 2, y: HEAD_HEIGHT, width, height: scene.height - HEAD_HEIGHT - FOOT_HEIGHT });
}

function paintLanes(pen: Pen, scene: Scene): void {
  const { axis, moment, yOf } = scene;
  for (const { left, right } of axis.folds)
    upright(pen.ink("sunken"), scene, (left + right) / 2, (right - left) * 0.25);
  for (const { id } of moment.nodes) {
    pen.ink("line", 0.5).box({ x: 0, y: yOf(id) - 1, width: scene.width, height: 2 });
    pen.ink("muted", 0.22).box({ x: 0, y: yOf(id) - 1, width: axis.nowX, height: 2 });
  }
  for (const { kind, left, right, y } of scene.bands) {
    const { colour, height, opacity } = BAND_STYLES[kind];
    const box = { x: left, y: y - height / 2, width: right - left, height };
    if (kind === "down" || kind === "outside") {
      pen.ink("card").box(box);
      pen.ink(colour).line({ x: left, y }, { x: right, y }, height, [2, 5]);
    } else pen.ink(colour, opacity).box(box);
  }
  upright(pen.ink("ink", 0.6), scene, axis.nowX, 1);
}

function paintArrow(pen: Pen, { flight, tail, head, reached }: Arrow, isMarked: boolean, width: number): void {
  const isFaint = flight.kind === "routine" && !isMarked;
  const isLost = flight.ended && flight.ended.fate !== "arrived";
  if (isMarked) pen.ink("accent", 0.2).line(tail, head, 9);
  pen.ink(flight.kind, isFaint ? 0.22 : isLost ? 0.55 : 1).line(tail, reached, isFaint ? 1 : isMarked ? 2.2 : width);
  if (isLost) pen.ink("bad", isFaint ? 0.3 : 1).sign("cross", head, isFaint ? 1 : 2);
  else if (isFaint) return;
  else if (flight.ended) pen.arrowhead(tail, head, 8);
  else {
    pen.dot(reached, 3);
    pen.line(reached, head, 1, [2, 4]);
    if (flight.due === null) pen.badge("pause", head, flight.kind);
    else {
      pen.dot(head, 6);
      pen.ink("card").dot(head, 4.2);
    }
  }
}

function paintEvents(pen: Pen, scene: Scene): void {
  const { axis, moment, yOf } = scene;
  for (const { at, voters } of since(moment.chosen, scene)) {
    upright(pen.ink("decision", 0.7), scene, axis.xOf(at), 1.5);
    for (const voter of voters) pen.ink("decision").dot({ x: axis.xOf(at), y: yOf(voter) }, 4);
  }
  for (const action of since(moment.actions, scene).filter(actionNode)) {
    pen.ink("accent").diamond({ x: axis.xOf(action.at), y: yOf(actionNode(action)) });
  }
  for (const { kind, left, y } of scene.bands) {
    const { sign, colour } = BAND_STYLES[kind];
    if (sign) pen.badge(sign, { x: left, y }, colour);
  }
  if (moment.violation) {
    const x = axis.xOf(moment.violation.at);
    upright(pen.ink("bad"), scene, x, 3);
    pen.badge("alert", { x, y: HEAD_HEIGHT + 8 }, "bad");
  }
}

/** Paints the whole diagram. `marked` has the ids of the messages to highlight. */
export function paintScene(pen: Pen, scene: Scene, labels: Label[], marked: (number | undefined)[]): void {
  pen.clear(scene);
  paintLanes(pen, scene);
  const visible = scene.arrows.filter(({ head }) => head.x > NAMES_WIDTH);
  // With many arrows, thin lines are easier to read and faster to paint.
  for (const arrow of visible) paintArrow(pen, arrow, marked.includes(arrow.flight.id), visible.length > 40 ? 1 : 1.3);
  paintEvents(pen, scene);
  pen.ink("card").box({ x: 0, y: 0, width: NAMES_WIDTH, height: scene.height });
  pen.ink("ink").font(BOLD_FONT);
  for (const { id } of scene.moment.nodes) pen.text(nodeName(id), { x: NAMES_WIDTH / 2, y: scene.yOf(id) });
  pen.font(SMALL_FONT);
  for (const label of labels) {
    const { stemX, x, y, width, height } = label;
    if (stemX)
      pen
        .ink(label.colour, 0.7)
        .line({ x: clamp(stemX, x + 10, x + width - 10), y: y + height }, { x: stemX, y: HEAD_HEIGHT }, 1.5);
    pen.label(label);
  }
}

function paintHint(pen: Pen, scene: Scene, text: string, at: Point): void {
  const width = textWidth(text) + 18;
  const x = clamp(at.x, width / 2, scene.width - width / 2);
  pen.label({ ...boxAround({ x, y: at.y }, width, 20), text, colour: "accent", isFilled: true });
}

/** Marks the time that a click would go to. */
export function paintSeek(pen: Pen, scene: Scene, x: number, text: string): void {
  upright(pen.ink("accent"), scene, x, 1);
  paintHint(pen, scene, text, { x, y: scene.height - FOOT_HEIGHT / 2 });
}

/** Paints an arrow as it would be after the drag that is under way. */
export function paintPull(pen: Pen, scene: Scene, { flight, tail }: Arrow, x: number, text: string): void {
  const head = { x: clamp(x, scene.axis.nowX, scene.heldX), y: scene.yOf(flight.to) };
  pen.ink("accent").line(tail, head, 2);
  pen.dot(head, 7);
  paintHint(pen, scene, text, { x: head.x, y: head.y + (head.y < HEAD_HEIGHT + 50 ? 38 : -38) });
}

// SPDX-License-Identifier: MIT
// Places the messages of the ring so that a finger can hit each, and labels those that have room.

import { type Box, between, boxAround, clamp, distance, isInside, overlap, type Point } from "./plane";
import { type Lane, laneBetween, type RingLayout } from "./ring-layout";
import type { RingMessage } from "./ring-model";

const SPACING = 27;
const TOKEN_RADIUS = 13;
const TOKENS_MAX = 80;
const SPREAD_ROUNDS = 16;
/** In a ring narrower than this, only one of several equal messages gets its whole label. */
const NARROW = 380;

export interface Token extends Point {
  message: RingMessage;
  lane: Lane;
  receiver: Point;
  /** No other message is near, so this one gets a larger area for clicks. */
  isAlone?: boolean;
  label?: Box & { text: string; note?: string; place: number };
}

/**
 * Pushes two points apart until their distance is `wanted`. `point` moves by the fraction `share` of the way, and
 * `other` by the rest.
 */
function repel(point: Point, other: Point, wanted: number, share: number): boolean {
  const apart = distance(point, other);
  if (apart >= wanted - 0.2) return false;
  const x = (apart ? (point.x - other.x) / apart : 1) * (wanted - apart);
  const y = (apart ? (point.y - other.y) / apart : 0) * (wanted - apart);
  point.x += x * share;
  point.y += y * share;
  other.x -= x * (1 - share);
  other.y -= y * (1 - share);
  return true;
}

/** Moves `point` out of the box and its margin, by the shortest way. */
function leave(point: Point, box: Box): void {
  const dx = point.x - box.x - box.width / 2;
  const dy = point.y - box.y - box.height / 2;
  const depthX = box.width / 2 + TOKEN_RADIUS - Math.abs(dx);
  const depthY = box.height / 2 + TOKEN_RADIUS - Math.abs(dy);
  if (depthX <= 0 || depthY <= 0) return;
  if (depthX < depthY) point.x += dx < 0 ? -depthX : depthX;
  else point.y += dy < 0 ? -depthY : depthY;
}

function spread(tokens: Token[], layout: RingLayout, plate?: Box): void {
  // Messages at the same place form a queue in their order. Each is slightly off the line, so that a long queue can
  // bend.
  tokens.forEach((token, index) => {
    token.x -= token.lane.right.y * index * 0.01 + (index % 2) * 0.001;
    token.y += token.lane.right.x * index * 0.01 + (index % 3) * 0.001;
  });
  for (let round = 0, hasMoved = true; hasMoved && round < SPREAD_ROUNDS; round++) {
    hasMoved = false;
    for (const token of tokens) {
      for (const other of tokens) if (other !== token && repel(token, other, SPACING, 0.5)) hasMoved = true;
      for (const seat of layout.seats) repel(token, seat, layout.radius + 11, 1);
      // Push only held messages off the plate in the middle. A moving message leaves it soon, and pushing would make it
      // jump.
      if (plate && token.message.isHeld) leave(token, plate);
      token.x = clamp(token.x, 14, layout.width - 14);
      token.y = clamp(token.y, 14, layout.height - 14);
    }
  }
}

export const isRoutine = (token: Token) => token.message.kind === "routine";

/**
 * Returns the places of the messages. Routine messages come first, so they are drawn below the others. If there are too
 * many messages, the routine ones are left out first.
 */
export function placeTokens(
  messages: readonly RingMessage[],
  seatOf: (id: number) => Point | undefined,
  layout: RingLayout,
  plate?: Box,
): Token[] {
  const tokens = messages.flatMap((message): Token[] => {
    const [sender, receiver] = [seatOf(message.from), seatOf(message.to)];
    if (!sender || !receiver) return [];
    const lane = laneBetween(sender, receiver, layout.radius + 10, message.kind === "routine" ? 4 : 7);
    return [{ ...between(lane.from, lane.to, message.progress), message, lane, receiver }];
  });
  const important = tokens.filter((token) => !isRoutine(token)).slice(-TOKENS_MAX);
  spread(important, layout, plate);
  for (const token of important)
    token.isAlone = important.every((other) => other === token || distance(token, other) > 38);
  return [...tokens.filter(isRoutine), ...important].slice(-TOKENS_MAX);
}

function placesAround(token: Token, width: number, height: number): Box[] {
  const { right } = token.lane;
  const x = (right.x < 0 ? -1 : 1) * (width / 2 + 15);
  const y = (right.y < 0 ? -1 : 1) * (height / 2 + 15);
  const at = (dx: number, dy: number) => boxAround({ x: token.x + dx, y: token.y + dy }, width, height);
  const [beside, across] = [
    [at(x, 0), at(-x, 0)],
    [at(0, y), at(0, -y)],
  ];
  const straight = Math.abs(right.x) > 0.5 ? [...beside, ...across] : [...across, ...beside];
  return [...straight, at(x / 2, y), at(-x / 2, y), at(x / 2, -y), at(-x / 2, -y)];
}

/**
 * Returns ever shorter forms of a label. They drop the ballot in the first line before they drop the value in the
 * second.
 */
function formsOf({ label, note, look }: RingMessage): { text: string; note?: string }[] {
  const words = label.split(" ");
  const plain = [words.length, 2, 1].map((count) => ({ text: words.slice(0, count).join(" ") }));
  if (!note) return plain;
  const brief = { text: words[0] ?? "", note: look === undefined ? note : note.slice(note.indexOf(" ") + 1) };
  return [{ text: label, note }, brief, ...plain];
}

const reportsValue = ({ message }: Token) => message.note !== undefined && message.look !== undefined;

/**
 * Places the messages' labels. A label stays on the same side as in the last frame if it can. A label without room is
 * shortened or left out. Labels that report a value are placed first, and may cover an obstacle to keep the value
 * visible.
 */
export function labelTokens(
  tokens: Token[],
  lastFrame: Token[],
  layout: RingLayout,
  obstacles: Box[],
  widthOf: (text: string) => number,
): void {
  const important = tokens.filter((token) => !isRoutine(token));
  const taken = [
    ...layout.seats.map((seat) => boxAround(seat, 2 * layout.radius + 4)),
    ...important.map((token) => boxAround(token, 24)),
  ];
  const avoids = (others: Box[]) => (box: Box) => isInside(box, layout) && !others.some((other) => overlap(box, other));
  for (const token of important.sort((a, b) => Number(reportsValue(b)) - Number(reportsValue(a)))) {
    const { id, label, note } = token.message;
    const old = lastFrame.find(({ message }) => message.id === id)?.label?.place ?? 0;
    const isBrief =
      layout.width < NARROW && important.some((other) => other.label?.text === label && other.label.note === note);
    for (const [index, form] of formsOf(token.message)
      .slice(isBrief ? -1 : 0)
      .entries()) {
      const width = Math.max(widthOf(form.text), widthOf(form.note ?? ""));
      const places = placesAround(token, width + 6, form.note ? 28 : 15);
      const free = [...places.slice(old), ...places.slice(0, old)].filter(avoids(taken));
      const box = free.find(avoids(obstacles)) ?? (index === 1 && reportsValue(token) ? free[0] : undefined);
      if (!box) continue;
      token.label = { ...box, ...form, place: places.indexOf(box) };
      taken.push(box);
      break;
    }
  }
}

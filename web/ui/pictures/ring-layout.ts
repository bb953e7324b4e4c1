// SPDX-License-Identifier: MIT
// Places the circles of the ring on an ellipse, and finds room for their captions.

import { type Box, boxAround, clamp, distance, isInside, overlap, type Point, type Size } from "./plane";

export const LINE_HEIGHT = 14;
const CAPTION_GAP = 9;

export interface Seat extends Point {
  caption: Box;
  side: "above" | "below" | "left" | "right";
}

export interface RingLayout extends Size {
  radius: number;
  seats: Seat[];
  /** The number of lines that a caption has room for. */
  lines: number;
}

function seatAt(centre: Point, side: Seat["side"], reach: number, caption: Size, size: Size): Seat {
  const box = boxAround(centre, caption.width, caption.height);
  if (side === "left") box.x = centre.x - reach - caption.width;
  else if (side === "right") box.x = centre.x + reach;
  else {
    box.x = clamp(box.x, 2, size.width - caption.width - 2);
    box.y = side === "above" ? centre.y - reach - caption.height : centre.y + reach;
  }
  return { ...centre, side, caption: box };
}

/**
 * Computes one candidate layout. With `isWide`, captions are beside their circles where possible; otherwise they are
 * above and below them.
 */
function arrange(size: Size, count: number, width: number, lines: number, isWide: boolean): RingLayout {
  const radius = clamp(Math.min(size.width, size.height) / Math.max(clamp(count * 2.2, 13, 19), count * 0.95), 8, 30);
  const reach = radius + CAPTION_GAP;
  const caption = { width, height: lines * LINE_HEIGHT };
  const directions = Array.from({ length: count }, (_, index) => {
    const angle = (2 * Math.PI * (index - (count % 2 ? 0 : 0.5))) / count;
    return { x: Math.sin(angle), y: -Math.cos(angle) };
  });
  const sideOf = ({ x, y }: Point): Seat["side"] => {
    if (count <= 2) return "below";
    const isBeside = Math.abs(x) > 0.01 ? isWide : count === 3 && size.height < 340;
    if (isBeside) return x < 0 ? "left" : "right";
    return y < 0.01 ? "above" : "below";
  };
  const margin = (side: Seat["side"]) =>
    directions.some((each) => sideOf(each) === side)
      ? reach + caption.height + 3
      : Math.max(reach, caption.height / 2) + 3;
  const top = Math.min(...directions.map(({ y }) => y));
  const tall = Math.max(...directions.map(({ y }) => y)) - top;
  const broad = Math.max(0.5, ...directions.map(({ x }) => x));
  const room = Math.max(0, size.height - margin("above") - margin("below"));
  const fullX = Math.max(0, size.width / 2 - reach - (isWide ? width + 3 : 4)) / broad;
  const radiusY = Math.min(room / Math.max(tall, 1.4), fullX * 1.25);
  const radiusX = Math.min(fullX, radiusY * 1.7);
  const seats = directions.map((direction) => {
    const x = Math.round(size.width / 2 + direction.x * radiusX);
    const y = Math.round(margin("above") + (room - tall * radiusY) / 2 + (direction.y - top) * radiusY);
    return seatAt({ x, y }, sideOf(direction), reach, caption, size);
  });
  return { ...size, radius, seats, lines };
}

function isClear(layout: RingLayout): boolean {
  const areApart = (a: Seat, b: Seat) =>
    distance(a, b) >= 2 * layout.radius + 2 &&
    !overlap({ ...a.caption, width: a.caption.width + 4 }, b.caption) &&
    !overlap(a.caption, boxAround(b, 2 * layout.radius));
  return layout.seats.every((a) => isInside(a.caption, layout) && layout.seats.every((b) => a === b || areApart(a, b)));
}

function shortestLink({ seats }: RingLayout): number {
  return Math.min(...seats.map((seat, index) => distance(seat, seats.at(index - 1) ?? seat)));
}

/** Returns the ring's layout. Captions get narrower, and then lose lines, until nothing overlaps. */
export function layOutRing(size: Size, count: number, wantedLines: number): RingLayout {
  for (let lines = wantedLines; lines > 0; lines--) {
    for (const width of size.width > 640
      ? [160, 132, 120, 92, 76]
      : [...(size.width > 440 ? [132] : []), 116, 104, 94, 87, 76, 60]) {
      const [best] = [true, false]
        .map((isWide) => arrange(size, count, width, lines, isWide))
        .filter((layout) => isClear(layout) && (count < 2 || count > 7 || shortestLink(layout) > 3.4 * layout.radius))
        .sort((a, b) => shortestLink(b) - shortestLink(a));
      if (best) return best;
    }
  }
  return arrange(size, count, 0, 0, false);
}

export interface Lane {
  from: Point;
  to: Point;
  /** A unit vector to the right of the direction of travel. */
  right: Point;
}

/**
 * Returns the lane from one circle to another. It is shifted to the right by `offset`, so the two directions do not
 * overlap.
 */
export function laneBetween(a: Point, b: Point, inset: number, offset: number): Lane {
  const length = distance(a, b) || 1;
  const right = { x: (a.y - b.y) / length, y: (b.x - a.x) / length };
  const ahead = Math.min(inset, length / 2 - 1);
  const shift = (point: Point, forward: number) => ({
    x: point.x + right.y * forward + right.x * offset,
    y: point.y - right.x * forward + right.y * offset,
  });
  return { from: shift(a, ahead), to: shift(b, -ahead), right };
}

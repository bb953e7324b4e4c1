// SPDX-License-Identifier: MIT
// Points and boxes in the units of a picture, which are pixels unless it is magnified.

export interface Point {
  x: number;
  y: number;
}
export interface Size {
  width: number;
  height: number;
}
export type Box = Point & Size;

export const clamp = (value: number, low: number, high: number) => Math.max(low, Math.min(high, value));
export const distance = (a: Point, b: Point) => Math.sqrt((a.x - b.x) ** 2 + (a.y - b.y) ** 2);
export const degrees = (from: Point, to: Point) => (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
export const translate = ({ x, y }: Point) => `translate(${x.toFixed(1)} ${y.toFixed(1)})`;
export const segment = (a: Point, b: Point) => `M${a.x} ${a.y}L${b.x} ${b.y}`;

export function between(from: Point, to: Point, part: number): Point {
  return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
}

/**
 * Finds the point of the segment that is nearest to `point`, and returns its position from 0 to 1. This is the inverse
 * of between().
 */
export function partAlong(from: Point, to: Point, point: Point): number {
  const product = (point.x - from.x) * (to.x - from.x) + (point.y - from.y) * (to.y - from.y);
  return clamp(product / (distance(from, to) ** 2 || 1), 0, 1);
}

export function distanceToSegment(from: Point, to: Point, point: Point): number {
  return distance(point, between(from, to, partAlong(from, to, point)));
}

export function boxAround(centre: Point, width: number, height = width): Box {
  return { x: centre.x - width / 2, y: centre.y - height / 2, width, height };
}

export function overlap(a: Box, b: Box): boolean {
  return a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
}

export function isInside(box: Box, size: Size): boolean {
  return box.x >= 0 && box.y >= 0 && box.x + box.width <= size.width && box.y + box.height <= size.height;
}

/** Returns the pointer's position in the units of the picture, which states its magnification as data-scale. */
export function pointerIn(element: Element | null, event: MouseEvent): Point {
  const corner = element?.getBoundingClientRect() ?? { x: 0, y: 0 };
  const scale = Number(element?.closest<HTMLElement>("[data-scale]")?.dataset.scale ?? 1);
  return { x: (event.clientX - corner.x) / scale, y: (event.clientY - corner.y) / scale };
}

// SPDX-License-Identifier: MIT
// The marks that explain the protocol in the ring: loops around groups of nodes, the plate in the middle, and timers.

import { BOLD_FONT, textWidth } from "./measure";
import { type Box, boxAround, distance, type Point, translate } from "./plane";
import type { RingLayout } from "./ring-layout";
import type { RingPlate, RingProps } from "./ring-model";
import { lookClass, ValueSign } from "./signs";

const LOOP_GAPS = { votes: 5, promises: 9 };
const PLATE_LINE = 15;

function seatsOf(ids: readonly number[], ring: RingProps, layout: RingLayout): Point[] {
  return layout.seats.filter((_, index) => ids.some((id) => id === ring.nodes[index]?.id));
}

/**
 * Returns the SVG path of a loop around circles of this radius, like a rubber band. The centres must be in clockwise
 * order.
 */
function loopAround(centres: Point[], radius: number): string {
  const arcTo = ({ x, y }: Point, isLarge = false) => `A${radius} ${radius} 0 ${Number(isLarge)} 1 ${x} ${y}`;
  const [only] = centres;
  if (!only) return "";
  if (centres.length === 1)
    return `M${only.x} ${only.y - radius}${arcTo({ x: only.x - 0.01, y: only.y - radius }, true)}z`;
  const sides = centres.map((from, index) => {
    const to = centres[(index + 1) % centres.length] as Point;
    const part = radius / (distance(from, to) || 1);
    const outside = ({ x, y }: Point) => ({ x: x + (to.y - from.y) * part, y: y - (to.x - from.x) * part });
    return { start: outside(from), end: outside(to) };
  });
  const last = sides.at(-1)?.end ?? only;
  return `M${last.x} ${last.y}${sides.map(({ start, end }) => `${arcTo(start)}L${end.x} ${end.y}`).join("")}z`;
}

export function RingGroups({ ring, layout }: { ring: RingProps; layout: RingLayout }) {
  // Find the nodes that are in no group. In a large ring a loop may touch such a node, and must not seem to include it.
  const outside = ring.nodes.map(({ id }) => id).filter((id) => ring.groups?.every(({ nodes }) => !nodes.includes(id)));
  return (
    <g class="ring-marks">
      {ring.groups?.map(({ kind, nodes, look, isQuorum }, index) => (
        <path
          key={index}
          class={`ring-group ring-${kind} ${lookClass(look)}${isQuorum ? " is-quorum" : ""}`}
          d={loopAround(seatsOf(nodes, ring, layout), layout.radius + LOOP_GAPS[kind])}
        />
      ))}
      {seatsOf(outside, ring, layout).map((seat, index) => (
        <circle key={-1 - index} class="ring-outsider" transform={translate(seat)} r={layout.radius + 7} />
      ))}
      {seatsOf(ring.shared ?? [], ring, layout).map((seat, index) => (
        <circle key={index} class="ring-shared" transform={translate(seat)} r={layout.radius + 7} />
      ))}
    </g>
  );
}

export function plateBox({ title, values }: RingPlate, { seats }: RingLayout): Box {
  const mean = (axis: "x" | "y") => seats.reduce((sum, seat) => sum + seat[axis], 0) / seats.length;
  const width = Math.max(textWidth(title), ...values.map(({ text }) => textWidth(text, BOLD_FONT) + 15));
  return boxAround({ x: mean("x"), y: mean("y") }, width + 14, (values.length + 1) * PLATE_LINE + 6);
}

export function Plate({ plate, box }: { plate: RingPlate; box: Box }) {
  const tone = plate.isAlarm ? "is-alarm" : lookClass(plate.values[0]?.look);
  return (
    // biome-ignore lint/a11y/noAriaHiddenOnFocusable: The plate takes no focus.
    <g class={`ring-marks ring-plate ${tone}`} transform={translate(box)} aria-hidden="true">
      <rect width={box.width} height={box.height} rx={7} />
      <text x={box.width / 2} y={PLATE_LINE - 1}>
        {plate.title}
      </text>
      {plate.values.map(({ text, look }, index) => {
        const x = box.width / 2 + (look === undefined ? 0 : 7);
        const y = (index + 2) * PLATE_LINE - 1;
        return (
          <g key={index}>
            {look !== undefined && (
              <ValueSign look={look} at={{ x: x - textWidth(text, BOLD_FONT) / 2 - 8, y: y - 4 }} />
            )}
            <text class="is-value" x={x} y={y}>
              {text}
            </text>
          </g>
        );
      })}
    </g>
  );
}

/** Draws each node's timer as an arc inside its circle, which gets shorter until the node times out. */
export function RingTimers({ ring, layout }: { ring: RingProps; layout: RingLayout }) {
  return (
    <g class="ring-marks">
      {ring.timers?.flatMap(({ node, left }) =>
        seatsOf([node], ring, layout).map((seat) => (
          <circle
            key={node}
            class="ring-timer"
            data-timer={node}
            transform={`${translate(seat)} rotate(-90)`}
            r={layout.radius - 3.5}
            pathLength={100}
            stroke-dasharray={`${Math.ceil(left * 100)} 100`}
          />
        )),
      )}
    </g>
  );
}

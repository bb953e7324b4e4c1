// SPDX-License-Identifier: MIT
// The shapes of the space-time diagram, in pixels. Each node has a line, and time runs to the right.

import { between, clamp, distance, distanceToSegment, type Point, type Size } from "../../../pictures/plane";
import type { NodeState } from "../../run/events";
import type { Flight, Moment, Recording, Span } from "../../run/recording";
import type { NodeId, Time } from "../../run/script";
import { isLeader, isProposing, isSpare } from "../node-text";

import { type TimeAxis, timeAxis } from "./time-axis";

export const NAMES_WIDTH = 32;
export const HEAD_HEIGHT = 30;
export const FOOT_HEIGHT = 22;
export const HEAD_SIZE = 17;
const ARROWS_MAX = 600;

const BANDS = {
  proposes: (node: NodeState) => isProposing(node) && !isLeader(node),
  leads: isLeader,
  outside: (node: NodeState) => node.member === "outside",
  frozen: (node: NodeState) => node.process === "frozen",
  stalled: (node: NodeState) => node.disk === "stalled",
  down: (node: NodeState) => node.process === "down" && !isSpare(node),
  syncing: (node: NodeState) => node.disk === "syncing",
};

/** A part of a node's line that is coloured, for example while the node leads or is down. */
export interface Band {
  kind: keyof typeof BANDS;
  node: NodeState;
  y: number;
  left: number;
  right: number;
}

export interface Arrow {
  flight: Flight;
  tail: Point;
  head: Point;
  /** The message has come this far. */
  reached: Point;
}

export interface Scene extends Size {
  moment: Moment;
  axis: TimeAxis;
  /** The x at which the heads of held messages wait. */
  heldX: number;
  laneGap: number;
  yOf(node: NodeId): number;
  bands: Band[];
  arrows: Arrow[];
}

function bandsOf(states: Span["states"], { axis, yOf }: Scene): Band[] {
  const bands: Band[] = [];
  for (const kind of Object.keys(BANDS) as Band["kind"][]) {
    const open = new Map<NodeId, Band>();
    for (const node of states) {
      const band = open.get(node.id);
      if (BANDS[kind](node) === (band !== undefined)) continue;
      if (band) {
        band.right = axis.xOf(node.at);
        open.delete(node.id);
      } else {
        const begun = { kind, node, y: yOf(node.id), left: axis.xOf(node.at), right: axis.nowX };
        open.set(node.id, begun);
        bands.push(begun);
      }
    }
  }
  return bands;
}

/**
 * Returns the arrow of a message. `held` has the arrowheads of earlier held messages. If several heads would be at the
 * same place, the later ones move to the left.
 */
function arrowOf(flight: Flight, { axis, yOf, heldX, laneGap }: Scene, held: Point[]): Arrow {
  const end = flight.ended?.at ?? flight.due;
  const tail = { x: axis.xOf(flight.sent), y: yOf(flight.from) };
  const head = { x: end === null ? heldX : axis.xOf(end), y: yOf(flight.to) };
  const stopsShort = flight.ended ? flight.ended.fate !== "arrived" : end === null;
  if (stopsShort) head.y -= Math.sign(head.y - tail.y) * laneGap * 0.28;
  if (end === null) {
    while (head.x > axis.nowX + 2 * HEAD_SIZE && held.some((other) => distance(other, head) < HEAD_SIZE - 1))
      head.x -= HEAD_SIZE;
    held.push(head);
  }
  const reached = flight.ended ? head : between(tail, head, clamp((axis.nowX - tail.x) / (head.x - tail.x || 1), 0, 1));
  return { flight, tail, head, reached };
}

export interface SceneInput {
  recording: Recording;
  moment: Moment;
  size: Size;
  trip: Time;
  zoom: number;
  showRoutine: boolean;
}

export function buildScene({ recording, moment, size, trip, zoom, showRoutine }: SceneInput): Scene {
  const heldX = size.width - 14;
  const previous = (at: Time) =>
    Math.max(recording.previous(at, showRoutine) ?? 0, moment.actions.findLast((action) => action.at < at)?.at ?? 0);
  const tripWidth = clamp(size.width / 6, 64, 120) * zoom;
  const axis = timeAxis({ now: moment.at, previous, trip, tripWidth, left: NAMES_WIDTH + 12, right: heldX - 8 });
  const room = size.height - HEAD_HEIGHT - FOOT_HEIGHT;
  const gaps = moment.nodes.length - 1;
  const laneGap = Math.min(110, (room - 24) / Math.max(1, gaps));
  const yOf = (node: NodeId) => Math.round(HEAD_HEIGHT + 2 + room / 2 + (node - 1 - gaps / 2) * laneGap);
  const scene: Scene = { ...size, moment, axis, heldX, laneGap, yOf, bands: [], arrows: [] };
  const span = recording.span(axis.from, moment.at, showRoutine);
  scene.bands = bandsOf(span.states, scene);
  const held: Point[] = [];
  scene.arrows = span.flights.slice(-ARROWS_MAX).map((flight) => arrowOf(flight, scene, held));
  return scene;
}

/**
 * Returns the arrow nearest to a point, if one is within reach. It prefers an arrowhead that can be dragged, and ranks
 * routine messages lower.
 */
export function arrowAt(scene: Scene, point: Point, reach: number): Arrow | undefined {
  let [nearest, least]: [Arrow | undefined, number] = [undefined, reach];
  for (const arrow of point.x < NAMES_WIDTH ? [] : scene.arrows) {
    const toHead = arrow.flight.ended ? Infinity : distance(arrow.head, point) - 8;
    const away =
      Math.min(toHead, distanceToSegment(arrow.tail, arrow.head, point)) + (arrow.flight.kind === "routine" ? 3 : 0);
    if (away < least) [nearest, least] = [arrow, away];
  }
  return nearest;
}

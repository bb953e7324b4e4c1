// SPDX-License-Identifier: MIT
// The links of the ring. A link that is cut one way shows its two directions as two arrows.

import { useRef } from "preact/hooks";
import { words } from "../shared/words";
import english from "../words/en/ring.json" with { type: "json" };
import { between, degrees, distance, distanceToSegment, type Point, pointerIn, segment, translate } from "./plane";
import { laneBetween, type RingLayout } from "./ring-layout";
import type { RingNode, RingProps, Target } from "./ring-model";
import { canSelect, tabStop, targetAttributes } from "./ring-targets";
import { Badge } from "./signs";

const t = words("ring", english);

/** A cluster with more nodes than this shows only its cut links and those of its leader. */
const MESH_NODES_MAX = 9;

type End = RingNode & Point;

/** If only one direction is cut, it is the one from a to b. */
interface Link {
  a: End;
  b: End;
  state: "open" | "oneWay" | "cut";
}

/** Returns the place of the sign on a cut link. It avoids the middle of the ring, where links cross. */
function cutSign({ a, b, state }: Link, ring: RingProps): Point {
  const seatOf = (end: End) => ring.nodes.findIndex(({ id }) => id === end.id);
  const { from, to } = laneBetween(a, b, 0, state === "oneWay" ? 6 : 0);
  return between(from, to, 2 * Math.abs(seatOf(a) - seatOf(b)) === ring.nodes.length ? 0.36 : 0.5);
}

export function cutSigns(ring: RingProps, layout: RingLayout): Point[] {
  return linksOf(ring, layout).flatMap((link) => (link.state === "open" ? [] : [cutSign(link, ring)]));
}

function linksOf(ring: RingProps, layout: RingLayout): Link[] {
  const ends = ring.nodes.map((node, index): End => ({ x: 0, y: 0, ...layout.seats[index], ...node }));
  const isCut = (a: End, b: End) => ring.cuts.some(({ from, to }) => from === a.id && to === b.id);
  return ends.flatMap((a, index) =>
    ends.slice(index + 1).flatMap((b): Link[] => {
      if (isCut(a, b)) return [{ a, b, state: isCut(b, a) ? "cut" : "oneWay" }];
      if (isCut(b, a)) return [{ a: b, b: a, state: "oneWay" }];
      const isShown = ends.length <= MESH_NODES_MAX || a.role === "leader" || b.role === "leader";
      return isShown ? [{ a, b, state: "open" }] : [];
    }),
  );
}

function Direction({ a, b, inset, isCut }: { a: Point; b: Point; inset: number; isCut: boolean }) {
  const { from, to } = laneBetween(a, b, inset, 6);
  return (
    <g class={isCut ? "ring-closed" : "ring-passable"}>
      <path class="ring-wire" d={segment(from, to)} />
      <path fill="currentColor" d="M1 0l-9 4v-8z" transform={`${translate(to)} rotate(${degrees(from, to)})`} />
    </g>
  );
}

function Wires({ link: { a, b, state }, inset }: { link: Link; inset: number }) {
  const { from, to } = laneBetween(a, b, inset, 0);
  return (
    <>
      <rect
        class="ring-halo"
        y={-11}
        width={distance(from, to)}
        height={22}
        rx={11}
        transform={`${translate(from)} rotate(${degrees(from, to)})`}
      />
      {state === "oneWay" ? (
        <>
          <Direction a={b} b={a} inset={inset} isCut={false} />
          <Direction a={a} b={b} inset={inset} isCut />
        </>
      ) : (
        <g class={state === "cut" ? "ring-closed" : "ring-open"}>
          <path class="ring-wire" d={segment(from, to)} />
        </g>
      )}
    </>
  );
}

const linkTarget = ({ a, b }: Link): Target => ({ kind: "link", a: a.id, b: b.id });

/**
 * Returns listeners that select the link nearest to a touch. They are needed because the browser may send its click to
 * another link that crosses there.
 */
function useNearestLink(ring: RingProps, links: Link[]) {
  const touched = useRef<Link | undefined>(undefined);
  return {
    onPointerDown(event: PointerEvent) {
      const point = pointerIn((event.target as SVGElement).ownerSVGElement, event);
      const gap = ({ a, b }: Link) => distanceToSegment(a, b, point);
      touched.current = event.pointerType === "touch" ? [...links].sort((x, y) => gap(x) - gap(y))[0] : undefined;
    },
    onClick(event: MouseEvent) {
      if (!touched.current || !canSelect(ring, "link")) return;
      event.stopPropagation();
      ring.onSelect?.(linkTarget(touched.current));
      touched.current = undefined;
    },
  };
}

export function RingLinks({ ring, layout, focused }: { ring: RingProps; layout: RingLayout; focused?: Target }) {
  const links = linksOf(ring, layout);
  const listeners = useNearestLink(ring, links);
  const stop = tabStop(links.map(linkTarget), focused);
  return (
    <g {...listeners}>
      {links.map((link, index) => {
        const label = t(`link.${link.state}`, { a: link.a.name, b: link.b.name });
        const isNamed = link.state !== "open" || canSelect(ring, "link");
        return (
          <g
            key={[link.a.id, link.b.id].sort().join()}
            {...(isNamed && targetAttributes(ring, linkTarget(link), label, index === stop))}
          >
            <Wires link={link} inset={layout.radius + 5} />
            {link.state !== "open" && <Badge sign="cross" at={cutSign(link, ring)} />}
          </g>
        );
      })}
    </g>
  );
}

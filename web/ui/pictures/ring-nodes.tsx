// SPDX-License-Identifier: MIT
// The circles of the ring, with their badges and captions.

import { BOLD_FONT, fitText, SMALL_FONT, textWidth } from "./measure";
import { type Box, clamp, translate } from "./plane";
import { LINE_HEIGHT, type RingLayout, type Seat } from "./ring-layout";
import type { RingNode, RingProps, Target } from "./ring-model";
import { tabStop, targetAttributes } from "./ring-targets";
import { Badge, lookClass, type Sign, ValueSign } from "./signs";

const SHORT_NAME_MAX = 4;
const BADGES: Partial<Record<string, Sign>> = {
  leader: "crown",
  scout: "flag",
  down: "cross",
  frozen: "snow",
  sick: "alert",
  syncing: "disk",
  stalled: "hourglass",
  wiped: "empty",
};

const hasLongName = (node: RingNode) => [...node.name].length > SHORT_NAME_MAX;

/** Returns the lines of a node's caption. A name that is too long for the circle comes first. */
export const captionTexts = (node: RingNode) => (hasLongName(node) ? [node.name, ...node.lines] : node.lines);

/** Returns the short name for a node's circle: "store-eu-12" is "s12", and "alpha" is "alp". */
function monogram(node: RingNode): string {
  if (!hasLongName(node)) return node.name;
  const letters = [...node.name];
  const ending = /(\d{1,2})\D*$/.exec(node.name) ?? /[-_.](\w{1,2})$/.exec(node.name);
  return ending ? `${letters[0]}${ending[1]}` : letters.slice(0, 3).join("");
}

export type CaptionLine = Box & { text: string; isName: boolean; tone?: string };

export function captionLines(node: RingNode, seat: Seat, layout: RingLayout): CaptionLine[] {
  const { caption, side } = seat;
  const texts = captionTexts(node).filter(Boolean).slice(0, layout.lines);
  const spare = caption.height - texts.length * LINE_HEIGHT;
  const top = caption.y + { above: spare, below: 0, left: spare / 2, right: spare / 2 }[side];
  return texts.map((whole, index) => {
    const isName = index === 0 && hasLongName(node);
    const font = isName ? BOLD_FONT : SMALL_FONT;
    const line = node.lines.indexOf(whole);
    const brief = textWidth(whole, font) > caption.width && node.briefs?.[line];
    const text = fitText(brief || whole, caption.width, font, isName);
    const width = textWidth(text, font);
    const x = clamp(seat.x - width / 2, caption.x, caption.x + caption.width - width);
    const kind = node.tones?.[line];
    const isValue = node.look !== undefined && line === node.lines.length - 1;
    const tone = isValue ? `ring-valued ${lookClass(node.look)}` : kind && `kind-${kind}`;
    return { text, isName, tone, x, y: top + index * LINE_HEIGHT, width, height: LINE_HEIGHT };
  });
}

function Circle({ node, radius }: { node: RingNode; radius: number }) {
  const name = monogram(node);
  const fontSize = Math.min(Math.max(11, radius * 0.66), (12 * 1.65 * radius) / textWidth(name, BOLD_FONT));
  const scale = Math.min(1, radius / 18);
  const corner = (radius * 0.71 + 2) / scale;
  const badge = (sign: Sign | undefined, x: number, y: number) =>
    sign && <Badge sign={sign} at={{ x: x * corner, y: y * corner }} />;
  return (
    <>
      <circle class="ring-halo" r={radius + 5} />
      <circle class="ring-circle" r={radius} />
      <text class="ring-name" dy="0.35em" font-size={fontSize}>
        {name}
      </text>
      <g transform={`scale(${scale})`}>
        {badge(BADGES[node.role], -1, -1)}
        {badge(BADGES[node.state], 1, -1)}
        {badge(node.disk && BADGES[node.disk], 1, 1)}
        {badge(node.hasDecided ? "tick" : undefined, -1, 1)}
      </g>
      {node.look !== undefined && <ValueSign look={node.look} at={{ x: 0, y: radius - 1 }} />}
    </>
  );
}

export function RingNodes({ ring, layout, focused }: { ring: RingProps; layout: RingLayout; focused?: Target }) {
  const stop = tabStop(
    ring.nodes.map(({ id }) => ({ kind: "node", id })),
    focused,
  );
  return (
    <g>
      {layout.seats.map((seat, index) => {
        const node = ring.nodes[index];
        return (
          node && (
            <g
              key={node.id}
              class={`ring-node ring-${node.role} ring-${node.state} ${lookClass(node.look)}`}
              transform={translate(seat)}
              {...targetAttributes(ring, { kind: "node", id: node.id }, node.description, index === stop)}
            >
              <title>{node.description}</title>
              <Circle node={node} radius={layout.radius} />
            </g>
          )
        );
      })}
    </g>
  );
}

export function RingCaptions({ lines }: { lines: CaptionLine[] }) {
  return (
    // biome-ignore lint/a11y/noAriaHiddenOnFocusable: A caption takes no focus.
    <g class="ring-captions" aria-hidden="true">
      {lines.map(({ x, y, text, isName, tone }) => (
        <text key={`${x} ${y}`} x={x} y={y + 11} class={isName ? "is-name" : tone}>
          {text}
        </text>
      ))}
    </g>
  );
}

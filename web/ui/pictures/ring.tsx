// SPDX-License-Identifier: MIT
// A cluster as circles, with links and messages. It fills its box. In a frame of an animation, only the messages change.

import { useMemo, useRef } from "preact/hooks";
import { words } from "../shared/words";
import english from "../words/en/ring.json" with { type: "json" };
import { useDrag } from "./drag";
import { BOLD_FONT, textWidth, useScaledSize } from "./measure";
import { boxAround, clamp, degrees, overlap, type Point, segment, translate } from "./plane";
import { dragEffect, releaseToken } from "./ring-drag";
import { layOutRing, type RingLayout } from "./ring-layout";
import { cutSigns, RingLinks } from "./ring-links";
import { Plate, plateBox, RingGroups, RingTimers } from "./ring-marks";
import type { RingProps, Target } from "./ring-model";
import { captionLines, captionTexts, RingCaptions, RingNodes } from "./ring-nodes";
import { canSelect, tabStop, targetAttributes, targetKey, targetOf, useTargets } from "./ring-targets";
import { isRoutine, labelTokens, placeTokens, type Token } from "./ring-traffic";
import { Badge, lookClass, MessageSign, ValueSign } from "./signs";
import "./ring.css";

const t = words("ring", english);

function TokenSign({ token: { message, lane } }: { token: Token }) {
  const { kind, isHeld, isReply, look } = message;
  const angle = Math.round(degrees(lane.from, lane.to));
  return useMemo(
    () => (
      <>
        <MessageSign {...{ kind, isHeld, isReply, angle }} />
        {look !== undefined && <ValueSign look={look} at={{ x: -8, y: 8 }} />}
      </>
    ),
    [kind, isHeld, isReply, look, angle],
  );
}

function Messages({ ring, tokens, focused }: { ring: RingProps; tokens: Token[]; focused?: Target }) {
  const messageTarget = (token: Token): Target => ({ kind: "message", id: token.message.id });
  const stop = tabStop(tokens.map(messageTarget), focused);
  return (
    <g class="ring-messages">
      {tokens.map(
        ({ label, message }) =>
          label && (
            // biome-ignore lint/a11y/noAriaHiddenOnFocusable: A label takes no focus.
            <g
              key={-message.id}
              class={`ring-label kind-${message.kind}`}
              transform={translate(label)}
              data-label={message.id}
              aria-hidden="true"
            >
              <rect width={label.width} height={label.height} rx={4} />
              <text x={3} y={11}>
                {label.text}
              </text>
              {label.note && (
                <text class={`ring-valued ${lookClass(message.look)}`} x={3} y={24}>
                  {label.note}
                </text>
              )}
            </g>
          ),
      )}
      {tokens.map((token, index) => (
        <g
          key={token.message.id}
          transform={translate(token)}
          {...targetAttributes(ring, messageTarget(token), token.message.description, index === stop)}
        >
          {token.isAlone && <circle class="ring-reach" r={22} />}
          <circle class="ring-halo" r={isRoutine(token) ? 8 : 17} />
          <TokenSign token={token} />
        </g>
      ))}
    </g>
  );
}

/** The message at the pointer, with the effect that letting go would have. */
function Dragged({ ring, layout, token, at }: { ring: RingProps; layout: RingLayout; token: Token; at: Point }) {
  const effect = dragEffect(token, at, layout.radius, ring.drags);
  const text = t(`drag.${effect}`, { node: ring.nodes.find(({ id }) => id === token.message.to)?.name ?? "" });
  const half = textWidth(text, BOLD_FONT) / 2 + 10;
  const held = { x: clamp(at.x, 14, layout.width - 14), y: clamp(at.y, 14, layout.height - 14) };
  const hint = { x: clamp(at.x, half, layout.width - half), y: held.y + (held.y < 64 ? 50 : -50) };
  return (
    <g class={`ring-dragged will-${effect}`}>
      <path class="ring-track" d={segment(token.lane.from, token.lane.to)} />
      {ring.drags?.includes("deliver") !== false && (
        <circle class="ring-goal" transform={translate(token.receiver)} r={layout.radius + 8} />
      )}
      <g transform={translate(held)}>
        <TokenSign token={token} />
        {effect === "drop" && <Badge sign="cross" at={{ x: 11, y: -11 }} />}
      </g>
      <g class="ring-hint" transform={translate(hint)}>
        <rect x={-half} y={-12} width={2 * half} height={24} rx={12} />
        <text dy="0.35em">{text}</text>
      </g>
    </g>
  );
}

/** Returns the parts of the ring that do not move, and the boxes that labels should avoid. */
function useScenery(ring: RingProps, layout: RingLayout, focused: Target | undefined) {
  const pointing = [targetKey(ring.selected), targetKey(focused), canSelect(ring, "node"), canSelect(ring, "link")];
  return useMemo(() => {
    const captions = layout.seats.flatMap((seat, index) => {
      const node = ring.nodes[index];
      return node ? captionLines(node, seat, layout) : [];
    });
    const plate = ring.plate && plateBox(ring.plate, layout);
    const signs = cutSigns(ring, layout).map((sign) => ({ at: sign, box: boxAround(sign, 18) }));
    const covered = signs.filter(({ box }) => plate && overlap(box, plate));
    const scenery = (
      <g>
        <RingGroups ring={ring} layout={layout} />
        <RingLinks ring={ring} layout={layout} focused={focused} />
        {ring.plate && plate && <Plate plate={ring.plate} box={plate} />}
        <g class="ring-marks">
          {covered.map(({ at }, index) => (
            <Badge key={index} sign="cross" at={at} />
          ))}
        </g>
        <RingCaptions lines={captions} />
        <RingNodes ring={ring} layout={layout} focused={focused} />
      </g>
    );
    return { obstacles: [...captions, ...signs.map(({ box }) => box), ...(plate ? [plate] : [])], plate, scenery };
  }, [ring.nodes, ring.cuts, ring.groups, ring.shared, ring.plate, layout, ...pointing]);
}

export function Ring(ring: RingProps) {
  const [box, size, scale] = useScaledSize(ring.usualSize);
  const lines = Math.max(0, ...ring.nodes.map((node) => captionTexts(node).length));
  const layout = useMemo(() => layOutRing(size, ring.nodes.length, lines), [size, ring.nodes.length, lines]);
  const { focused, listeners } = useTargets(ring);
  const { obstacles, plate, scenery } = useScenery(ring, layout, focused);
  const tokens = placeTokens(
    ring.messages,
    (id) => layout.seats[ring.nodes.findIndex((node) => node.id === id)],
    layout,
    plate,
  );
  const lastFrame = useRef<Token[]>([]);
  labelTokens(tokens, lastFrame.current, layout, obstacles, textWidth);
  lastFrame.current = tokens;

  const tokenOf = (id: number | undefined) => tokens.find(({ message }) => message.id === id);
  const { dragged, begin, frameEvents } = useDrag<number>(box, {
    onGrab: ring.onGrab,
    onRelease(id, at) {
      const token = tokenOf(id);
      if (token) releaseToken(token, at, layout.radius, ring);
    },
  });
  const grab = (event: PointerEvent) => {
    const target = targetOf(event);
    if (target?.kind === "message" && ring.onDrag) begin(target.id, event);
  };
  const token = tokenOf(dragged?.item);
  return (
    <div ref={box} class={token ? "ring is-dragging" : "ring"} data-scale={scale} {...frameEvents}>
      {size.width > 0 && (
        // biome-ignore lint/a11y/useSemanticElements: SVG has no fieldset.
        <svg
          viewBox={`0 0 ${size.width} ${size.height}`}
          role="group"
          aria-label={ring.label}
          tabindex={-1}
          onPointerDown={grab}
          {...listeners}
        >
          {canSelect(ring, "node") && <desc>{t("keys")}</desc>}
          {scenery}
          <RingTimers ring={ring} layout={layout} />
          <Messages ring={ring} tokens={tokens} focused={focused} />
          {dragged && token && <Dragged ring={ring} layout={layout} token={token} at={dragged.at} />}
        </svg>
      )}
    </div>
  );
}

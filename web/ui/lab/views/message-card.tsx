// SPDX-License-Identifier: MIT
// The card of a message, and the same card as a tooltip.

import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { clamp, type Point } from "../../pictures/plane";
import { MessageSign } from "../../pictures/signs";
import type { Flight } from "../run/recording";
import { nodeName } from "./format";
import { fateText, isReply, messageFields, messageSentence, typeName } from "./message-text";
import { sayOfMessage } from "./say";
import "./message-card.css";

const TOOLTIP_GAP = 24;

function Card({ flight }: { flight: Flight }) {
  return (
    <div class="message-card">
      <p class="message-head">
        <svg viewBox="-11 -11 28 22" aria-hidden="true">
          <MessageSign kind={flight.kind} isReply={isReply(flight)} />
        </svg>
        <strong class={`kind-${flight.kind}`}>{typeName(flight)}</strong>{" "}
        {sayOfMessage(flight.copyOf ? "route.copy" : "route", { from: nodeName(flight.from), to: nodeName(flight.to) })}
      </p>
      <p class="message-says">{messageSentence(flight)}</p>
      <dl>
        {messageFields(flight).map(({ name, values, meaning }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <b>{values.join("\n")}</b> <span class="muted">{meaning}</span>
            </dd>
          </div>
        ))}
      </dl>
      <p class="muted">
        {fateText(flight)} {typeName(flight) !== flight.type && sayOfMessage("codeName", { type: flight.type })}
      </p>
    </div>
  );
}

export function MessageCard({ flight }: { flight: Flight }) {
  return useMemo(() => <Card flight={flight} />, [flight.id, flight.fields, flight.due, flight.ended?.at]);
}

/** Shows a message's card beside a point of the window, above everything else. Escape hides it. */
export function MessageTooltip({ flight, near }: { flight: Flight; near: Point }) {
  const ref = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const tip = ref.current;
    if (!tip) return;
    tip.togglePopover(true);
    const { width, height } = tip.getBoundingClientRect();
    const { clientWidth, clientHeight } = document.documentElement;
    const fitsBelow = near.y + TOOLTIP_GAP + height < clientHeight;
    tip.style.left = `${clamp(near.x + TOOLTIP_GAP, 4, clientWidth - width - 4)}px`;
    tip.style.top = `${Math.max(4, fitsBelow ? near.y + TOOLTIP_GAP : near.y - TOOLTIP_GAP - height)}px`;
    const hide = (event: KeyboardEvent) => event.key === "Escape" && tip.togglePopover(false);
    addEventListener("keydown", hide);
    return () => removeEventListener("keydown", hide);
  }, [flight.id, near.x, near.y]);
  return (
    <div ref={ref} class="message-tooltip" role="tooltip" popover="manual">
      <MessageCard flight={flight} />
    </div>
  );
}

// SPDX-License-Identifier: MIT
// The ring of a moment. It turns drags into actions, and shows the card of the message at the pointer.

import { useMemo, useRef, useState } from "preact/hooks";
import type { Point } from "../../pictures/plane";
import { Ring } from "../../pictures/ring";
import type { RingMessage, Target } from "../../pictures/ring-model";
import type { Flight } from "../run/recording";
import { MessageTooltip } from "./message-card";
import { isReply, messageLabel, messageName } from "./message-text";
import { ringNode } from "./node-text";
import { isShown, mayDo, type Pointing, USUAL_TRIP } from "./pointing";
import { say, sayOfMessage } from "./say";
import "./views.css";

function ringMessage(flight: Flight): RingMessage {
  const { id, from, to, progress, kind } = flight;
  const isHeld = flight.due === null;
  const description = isHeld ? sayOfMessage("name.held", { name: messageName(flight) }) : messageName(flight);
  return { id, from, to, progress, kind, isHeld, isReply: isReply(flight), label: messageLabel(flight), description };
}

export function ClusterRing(props: Pointing & { hidesPromises?: boolean }) {
  const { moment, protocol, hidesPromises, selected, trip = USUAL_TRIP } = props;
  const box = useRef<HTMLDivElement>(null);
  const [hover, setHover] = useState<{ id: number; near: Point }>();
  const [isGrabbed, setGrabbed] = useState(false);
  const nodes = useMemo(
    () => moment.nodes.map((node) => ringNode(node, moment.members, protocol, hidesPromises)),
    [moment.nodes, moment.members, protocol, hidesPromises],
  );
  const flights = moment.flights.filter((flight) => isShown(flight, props.showRoutine));
  const drags = (["deliver", "drop", "delay"] as const).filter((action) => mayDo(props, action));

  function onDrag(message: number, to: "deliver" | "drop" | number) {
    const flight = flights.find(({ id }) => id === message);
    if (typeof to === "string") props.onAct?.({ do: to, message });
    else if (flight?.due) {
      // Even a short pull lets the other messages of the same round arrive first.
      const trips = 1 + 4 * Math.max(0, flight.progress - to);
      props.onAct?.({ do: "delay", message, until: flight.due + Math.round(trips * trip) });
    }
  }
  function onHover(target: Target | undefined) {
    if (target?.kind !== "message") return setHover(undefined);
    const place = box.current?.querySelector(`[data-message="${target.id}"]`)?.getBoundingClientRect();
    // The card must not cover the nodes that the player may drag the message to.
    const right = box.current?.getBoundingClientRect().right ?? 0;
    setHover(place && { id: target.id, near: { x: right - 40, y: place.y + place.height / 2 } });
  }
  function onGrab(grabbed: boolean) {
    setGrabbed(grabbed);
    setHover(undefined);
    props.onGrab?.(grabbed);
  }

  const hovered = flights.find(({ id }) => id === hover?.id && !(selected?.kind === "message" && selected.id === id));
  return (
    <div ref={box} class="cluster-ring">
      <Ring
        label={say("ring")}
        nodes={nodes}
        cuts={moment.cuts}
        messages={flights.map(ringMessage)}
        selected={selected}
        drags={drags}
        onSelect={props.onSelect}
        onHover={onHover}
        onGrab={onGrab}
        onDrag={drags.length ? onDrag : undefined}
      />
      {hover && hovered && !isGrabbed && <MessageTooltip flight={hovered} near={hover.near} />}
    </div>
  );
}

// SPDX-License-Identifier: MIT
// Hovering, clicking and dragging in the space-time diagram.

import { useRef, useState } from "preact/hooks";
import { useDrag } from "../../../pictures/drag";
import { boxAround, overlap, type Point, pointerIn } from "../../../pictures/plane";
import type { MessageId, Time } from "../../run/script";
import type { Pointing } from "../pointing";
import type { Label } from "./labels";
import { canPull, pullEffect } from "./pull";
import { type Arrow, arrowAt, FOOT_HEIGHT, NAMES_WIDTH, type Scene } from "./scene";

interface Hit {
  arrow?: Arrow;
  time?: Time;
  node?: number;
}

/**
 * Returns the node, arrow or time at a point. A touch selects a time only on the axis. Otherwise a finger that misses
 * an arrow would jump to an earlier time.
 */
function hitAt(scene: Scene, labels: Label[], at: Point, isFinger: boolean): Hit {
  if (at.x < NAMES_WIDTH) return { node: scene.moment.nodes.find(({ id }) => Math.abs(scene.yOf(id) - at.y) < 16)?.id };
  const arrow =
    labels.find((label) => overlap(label, boxAround(at, 1)))?.arrow ?? arrowAt(scene, at, isFinger ? 16 : 7);
  if (arrow) return { arrow };
  const isOnAxis = at.y > scene.height - FOOT_HEIGHT - 8;
  return (isOnAxis ? at.x < scene.heldX - 12 : !isFinger && at.x < scene.axis.nowX)
    ? { time: scene.axis.timeAt(at.x) }
    : {};
}

export function usePointer(
  box: { current: Element | null },
  scene: Scene,
  labels: Label[],
  props: Pointing & { onSeek(at: Time): void },
) {
  const [pointer, setPointer] = useState<{ at: Point; inWindow: Point }>();
  const pressed = useRef<Hit>({});
  const arrowOf = (id: MessageId | undefined) => scene.arrows.find(({ flight }) => flight.id === id);
  const { dragged, begin, frameEvents } = useDrag<MessageId>(box, {
    onGrab: props.onGrab,
    onRelease(id, at) {
      const arrow = arrowOf(id);
      const action = arrow && pullEffect(scene, arrow.flight, at, props).action;
      if (action) props.onAct?.(action);
      setPointer(undefined);
    },
  });
  const listeners = {
    onPointerDown(event: PointerEvent) {
      pressed.current = hitAt(scene, labels, pointerIn(box.current, event), event.pointerType === "touch");
      const { arrow } = pressed.current;
      if (arrow && canPull(arrow.flight, props)) begin(arrow.flight.id, event);
    },
    onPointerMove(event: PointerEvent) {
      if (event.pointerType !== "touch")
        setPointer({ at: pointerIn(box.current, event), inWindow: { x: event.clientX, y: event.clientY } });
    },
    onPointerLeave: () => setPointer(undefined),
    onClick() {
      const { arrow, time, node } = pressed.current;
      if (time !== undefined) props.onSeek(time);
      else if (arrow) props.onSelect({ kind: "message", id: arrow.flight.id });
      else props.onSelect(node ? { kind: "node", id: node } : undefined);
      setPointer(undefined);
    },
  };
  const pulled = arrowOf(dragged?.item);
  return {
    hover: pointer && !dragged ? { ...pointer, ...hitAt(scene, labels, pointer.at, false) } : undefined,
    pull: dragged &&
      pulled && { arrow: pulled, x: dragged.at.x, ...pullEffect(scene, pulled.flight, dragged.at, props) },
    listeners,
    frameEvents,
  };
}

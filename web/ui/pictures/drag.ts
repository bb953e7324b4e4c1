// SPDX-License-Identifier: MIT
// Dragging with a mouse or a finger. A press that hardly moves stays a click, and Escape cancels.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { distance, type Point, pointerIn } from "./plane";

const CLICK_PIXELS_MAX = 6;

interface DragHandlers<Item> {
  onGrab?(isGrabbed: boolean): void;
  onRelease(item: Item, at: Point): void;
}

export function useDrag<Item>(frame: { current: Element | null }, handlers: DragHandlers<Item>) {
  const [dragged, setDragged] = useState<{ item: Item; at: Point }>();
  const latest = useRef(handlers);
  latest.current = handlers;
  const cancel = useRef<(() => void) | undefined>(undefined);
  const hasMoved = useRef(false);
  useLayoutEffect(() => () => cancel.current?.(), []);

  function begin(item: Item, press: PointerEvent) {
    if (press.button !== 0 || cancel.current) return;
    const start = pointerIn(frame.current, press);
    const listening = new AbortController();
    const end = () => {
      listening.abort();
      cancel.current = undefined;
      setDragged(undefined);
      latest.current.onGrab?.(false);
    };
    const options = { signal: listening.signal, capture: true };
    const follow = (type: "pointermove" | "pointerup" | "pointercancel", handle: (at: Point) => void) =>
      addEventListener(
        type,
        (event) => event.pointerId === press.pointerId && handle(pointerIn(frame.current, event)),
        options,
      );
    follow("pointermove", (at) => {
      hasMoved.current ||= distance(start, at) > CLICK_PIXELS_MAX;
      if (hasMoved.current) setDragged({ item, at });
    });
    follow("pointerup", (at) => {
      if (hasMoved.current) latest.current.onRelease(item, at);
      end();
    });
    follow("pointercancel", end);
    addEventListener("keydown", (event) => event.key === "Escape" && end(), options);
    cancel.current = end;
    latest.current.onGrab?.(true);
  }

  /**
   * The listeners for the picture's frame. They let a finger scroll the page unless it drags something. They also
   * suppress the click at the end of a drag.
   */
  const frameEvents = {
    onTouchMove: (event: TouchEvent) => cancel.current && event.cancelable && event.preventDefault(),
    onPointerDownCapture: () => {
      if (!cancel.current) hasMoved.current = false;
    },
    onClickCapture: (event: MouseEvent) => hasMoved.current && event.detail > 0 && event.stopPropagation(),
  };
  return { dragged, begin, frameEvents };
}

// SPDX-License-Identifier: MIT
// Makes a moving message easy to catch: time stands still while the reader points at one, in a picture or in the list.
// Time goes on if a message moves under a pointer that is at rest, or if the reader has just delivered the message.

import { isMoving } from "./pace";
import type { Player } from "./player";

/** Installs the listeners, and returns the function that removes them. */
export function catchMessages(page: HTMLElement, player: Player): () => void {
  const ending = new AbortController();
  const options = { signal: ending.signal };

  function isCatchable(target: EventTarget | null): boolean {
    const item = target instanceof Element ? target.closest<HTMLElement>("[data-message], [data-flight]") : null;
    const id = Number(item?.dataset.message ?? item?.dataset.flight);
    const now = player.now.peek();
    if (!now?.flights.some((flight) => flight.id === id && isMoving(flight))) return false;
    return !now.actions.some((action) => action.do === "deliver" && action.message === id);
  }

  function aim(event: PointerEvent): void {
    if (event.buttons === 0) player.isHeld.value = isCatchable(event.target);
  }

  function release(): void {
    player.isHeld.value = false;
  }

  page.addEventListener("pointermove", aim, options);
  page.addEventListener("pointerleave", release, options);
  page.addEventListener(
    "keyup",
    ({ key, target }) => {
      if (/^(Tab|Arrow)/.test(key)) player.isHeld.value = isCatchable(target);
    },
    options,
  );
  page.addEventListener("focusout", ({ relatedTarget }) => isCatchable(relatedTarget) || release(), options);
  return () => ending.abort();
}

// SPDX-License-Identifier: MIT
// The remote control of a projector, which has one key for each direction.

import { signal } from "@preact/signals";
import type { Player } from "./player";
import { isPresenting } from "./view";

export type Direction = 1 | -1;

const PAGE_KEYS: Partial<Record<string, Direction>> = { PageUp: -1, PageDown: 1 };
/** Some remotes send the arrows. */
const ARROWS: Partial<Record<string, Direction>> = { ArrowLeft: -1, ArrowRight: 1 };

/** In an exercise, the guide takes the remote's presses. */
export const onRemote = signal<(direction: Direction) => unknown>();

/** Returns the direction of a remote's key. A page that is longer than its window keeps its keys for scrolling. */
export function remoteDirection(key: string): Direction | undefined {
  if (isPresenting.peek()) return PAGE_KEYS[key] ?? ARROWS[key];
  return document.documentElement.scrollHeight <= innerHeight + 1 ? PAGE_KEYS[key] : undefined;
}

export function pressRemote(player: Player, direction: Direction): void {
  const guide = onRemote.peek();
  if (guide) guide(direction);
  else if (direction > 0) player.step();
  else player.stepBack();
}

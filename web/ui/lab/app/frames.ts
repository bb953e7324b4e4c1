// SPDX-License-Identifier: MIT
// Advances the player with each frame of the screen. A page whose time stands still asks for no frames.

import type { Player } from "./player";

/** The most real time that one frame counts for. So simulated time does not jump after a hidden tab or a slow frame. */
const FRAME_MS_MAX = 100;

export function driveByFrames(player: Player): void {
  let isDriving = false;
  player.isRunning.subscribe(async () => {
    if (isDriving) return;
    isDriving = true;
    for (let last = performance.now(); player.isRunning.peek() && player.run.peek();) {
      const now = await new Promise<number>(requestAnimationFrame);
      await player.advance(Math.max(1, Math.min(now - last, FRAME_MS_MAX)));
      last = now;
    }
    isDriving = false;
  });
}

// SPDX-License-Identifier: MIT
// The page's monitor. It rests while the tab is hidden.

import { api } from "./api";
import { Monitor } from "./model/monitor";

export const monitor = new Monitor(api);

export function startMonitor(): void {
  const follow = () => monitor.setActive(!document.hidden);
  document.addEventListener("visibilitychange", follow);
  follow();
}

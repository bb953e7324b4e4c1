// SPDX-License-Identifier: MIT
// Creates the page's Monitor, which polls the cluster. It pauses while the tab is hidden.

import { api } from "./api";
import { Monitor } from "./model/monitor";

export const monitor = new Monitor(api);

export function startMonitor(): void {
  const follow = () => monitor.setActive(!document.hidden);
  document.addEventListener("visibilitychange", follow);
  follow();
}

// SPDX-License-Identifier: MIT
// The browser remembers the exercises that the reader has completed.

import { stored } from "../../shared/stored";

const completed = stored("lab.completed");

/** Returns true if the reader has completed this exercise. A component that calls it is drawn again after a change. */
export function isCompleted(id: string): boolean {
  return completed.value.split(" ").includes(id);
}

export function markCompleted(id: string): void {
  if (!isCompleted(id)) completed.value = `${completed.value} ${id}`.trim();
}

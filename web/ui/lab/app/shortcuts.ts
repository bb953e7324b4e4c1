// SPDX-License-Identifier: MIT
// Single keys for the commonest controls. They work while the focus is in the workspace, except in a field.

import type { Player } from "./player";

const focusOn = (id: string) => document.getElementById(id)?.focus();

export const SHORTCUTS = [
  { key: "P", name: "play", run: (player: Player) => player.toggle() },
  { key: ",", name: "back", run: (player: Player) => player.stepBack() },
  { key: ".", name: "step", run: (player: Player) => player.step() },
  { key: "U", name: "undo", run: (player: Player) => player.undo() },
  { key: "T", name: "tools", run: () => focusOn("tools") },
  { key: "M", name: "messages", run: () => focusOn("messages") },
  { key: "G", name: "panel", run: () => focusOn("panel") },
  { key: "Escape", name: "clear", run: (player: Player) => player.select(undefined) },
] as const;

/** Returns the function that ends it. */
export function listenToKeys(player: Player): () => void {
  function onKey(event: KeyboardEvent): void {
    const target = event.target as Element;
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
    if (!target.closest("main") || target.matches("select, input:not([type=range], [type=checkbox])")) return;
    const node = player.now.peek()?.nodes[Number(event.key) - 1];
    if (node) {
      player.select({ kind: "node", id: node.id });
      focusOn("tools");
    }
    SHORTCUTS.find(({ key }) => key.toLowerCase() === event.key.toLowerCase())?.run(player);
  }
  addEventListener("keydown", onKey);
  return () => removeEventListener("keydown", onKey);
}

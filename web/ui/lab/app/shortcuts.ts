// SPDX-License-Identifier: MIT
// Single keys for the commonest controls. They work wherever the focus is, except in a field for text.

import type { Player } from "./player";
import { pressRemote, remoteDirection } from "./remote";
import { isHelpOpen, isPresenting } from "./view";

const CONTROLS = "a, button, input, select, summary, [role=button], [role=tabpanel]";
/** A control with the focus may need these keys itself. */
const SHARED_KEYS = [" ", "ArrowLeft", "ArrowRight"];

const press = (selector: string) => document.querySelector<HTMLElement>(selector)?.click();

function focusOn(id: string): void {
  document.getElementById(id)?.focus();
}

function togglePresenting(): void {
  isPresenting.value = !isPresenting.value;
}

function openHelp(): void {
  isHelpOpen.value = true;
}

function clear(player: Player): void {
  if (!player.selected.peek() && !player.isGrabbed.peek()) isPresenting.value = false;
  player.select(undefined);
}

export const SHORTCUTS = [
  { keys: [" ", "P"], name: "play", run: (player: Player) => player.toggle() },
  { keys: ["ArrowLeft", ","], name: "back", run: (player: Player) => player.stepBack() },
  { keys: ["ArrowRight", "."], name: "step", run: (player: Player) => player.step() },
  { keys: ["["], name: "faultBefore", run: (player: Player) => player.seekFault(-1) },
  { keys: ["]"], name: "faultAfter", run: (player: Player) => player.seekFault(1) },
  { keys: ["U"], name: "undo", run: (player: Player) => player.undo() },
  { keys: ["D"], name: "deliver", run: () => press(".under-way-head button") },
  { keys: ["N"], name: "next", run: () => press(".guide-next") },
  { keys: ["B"], name: "previous", run: () => press(".guide-previous") },
  { keys: ["F"], name: "present", run: togglePresenting },
  { keys: ["T"], name: "tools", run: () => focusOn("tools") },
  { keys: ["M"], name: "messages", run: () => focusOn("messages") },
  { keys: ["G"], name: "panel", run: () => focusOn("panel") },
  { keys: ["?"], name: "help", run: openHelp },
  { keys: ["Escape"], name: "clear", run: clear },
] as const;

/**
 * Returns true if a key press belongs to the focused control, and so is no shortcut. A control gets Space and the arrow
 * keys only if it was focused by the keyboard. Otherwise, after a click on “Crash”, Space would restart the node.
 */
function isForControl(key: string, target: Element, clicked: Element | null): boolean {
  if (target.matches("input:not([type=range], [type=checkbox])")) return true;
  if (target.matches("select") && /^(\d|Arrow\w+)$/.test(key)) return true;
  if (target === clicked || !SHARED_KEYS.includes(key)) return false;
  return target.matches(key === " " ? CONTROLS : "[type=range], [role=tab], [role=button]");
}

/** Installs the shortcuts, and returns the function that removes them. */
export function listenToKeys(player: Player): () => void {
  let clicked: Element | null = null;
  function onKey(event: KeyboardEvent): void {
    const { key } = event;
    // Some keyboards make brackets with AltGr, which counts as Ctrl and Alt.
    const isChord = (event.ctrlKey || event.metaKey || event.altKey) && !event.getModifierState("AltGraph");
    if (isChord || isHelpOpen.peek()) return;
    const direction = remoteDirection(key);
    if (direction) {
      event.preventDefault();
      event.stopPropagation();
      pressRemote(player, direction);
    }
    if (direction || isForControl(key, event.target as Element, clicked)) return;
    const node = /^\d$/.test(key) && player.now.peek()?.nodes[Number(key) - 1];
    if (node) {
      player.select({ kind: "node", id: node.id });
      focusOn("tools");
    }
    const shortcut = SHORTCUTS.find(({ keys }) => keys.some((each) => each.toLowerCase() === key.toLowerCase()));
    if (shortcut && key !== "Escape") event.preventDefault();
    if (SHARED_KEYS.includes(key)) event.stopPropagation();
    shortcut?.run(player);
  }
  function onPointer({ target }: Event): void {
    clicked = (target as Element).closest(CONTROLS);
  }
  function onFocus({ target }: Event): void {
    if (target !== clicked) clicked = null;
  }
  const ending = new AbortController();
  const options = { signal: ending.signal, capture: true };
  addEventListener("keydown", onKey, options);
  addEventListener("pointerdown", onPointer, options);
  addEventListener("focusin", onFocus, options);
  return () => ending.abort();
}

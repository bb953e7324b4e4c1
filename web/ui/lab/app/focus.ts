// SPDX-License-Identifier: MIT
// Keeps the focus from getting lost when a control disappears with its message or node. The nearest enclosing element
// with tabindex="-1" then takes the focus, so the keyboard and the screen reader keep their place.

export function keepFocus(root: HTMLElement): void {
  let path: Element[] = [];
  root.addEventListener("focusin", (event) => {
    path = event.composedPath().filter((each) => each instanceof Element);
  });
  new MutationObserver(() => {
    if (path[0]?.isConnected !== false || document.activeElement !== document.body) return;
    for (const heir of [...path, root.querySelector("main")]) {
      if (heir instanceof HTMLElement && heir.matches("[tabindex='-1']")) heir.focus({ preventScroll: true });
      if (document.activeElement !== document.body) return;
    }
  }).observe(root, { childList: true, subtree: true });
}

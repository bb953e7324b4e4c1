// SPDX-License-Identifier: MIT
// Small settings that outlive the page. If the browser refuses storage, they last as long as the page.

import { type Signal, signal } from "@preact/signals";

/** Returns a signal whose changes are saved under this name. It is "" at first. */
export function stored(name: string): Signal<string> {
  const key = `decree.${name}`;
  const setting = signal(withStorage((storage) => storage.getItem(key)) ?? "");
  setting.subscribe((value) =>
    withStorage((storage) => (value ? storage.setItem(key, value) : storage.removeItem(key))),
  );
  globalThis.addEventListener?.("storage", (event) => {
    if (event.key === key) setting.value = event.newValue ?? "";
  });
  return setting;
}

function withStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}

// SPDX-License-Identifier: MIT
// The place in the console, as the URL's fragment: #/PAGE, or #/PAGE?QUERY.

import { computed, signal } from "@preact/signals";
import { useLayoutEffect, useState } from "preact/hooks";

const fragment = signal(location.hash);
addEventListener("hashchange", () => {
  fragment.value = location.hash;
});

export const page = computed(() => /^#\/(\w*)/.exec(fragment.value)?.[1] ?? "");
export const query = computed(() => new URLSearchParams(fragment.value.replace(/^[^?]*/, "")));

/** Works as useState(), but each entry of the browser's history keeps the value. So Back returns to the same page of a list. */
export function useRemembered<Value>(name: string, initial: Value) {
  const [value, setValue] = useState<Value>(history.state?.[name] ?? initial);
  useLayoutEffect(() => history.replaceState({ ...history.state, [name]: value }, ""), [value, fragment.value]);
  return [value, setValue] as const;
}

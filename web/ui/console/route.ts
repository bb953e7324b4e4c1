// SPDX-License-Identifier: MIT
// The place in the console, as the URL's fragment: #/PAGE, or #/PAGE?QUERY.

import { computed, signal } from "@preact/signals";

const fragment = signal(location.hash);
addEventListener("hashchange", () => {
  fragment.value = location.hash;
});

export const page = computed(() => /^#\/(\w*)/.exec(fragment.value)?.[1] ?? "");
export const query = computed(() => new URLSearchParams(fragment.value.replace(/^[^?]*/, "")));

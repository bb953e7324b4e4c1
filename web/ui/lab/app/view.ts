// SPDX-License-Identifier: MIT
// The choices of the reader that change the page, and not the run.

import { signal } from "@preact/signals";

/** The picture fills the window, for a projector. */
export const isPresenting = signal(false);
export const isHelpOpen = signal(false);

// SPDX-License-Identifier: MIT
// The console's words.

import { words } from "../shared/words";
import english from "../words/en/console.json" with { type: "json" };

export type Word = keyof typeof english;
export const say = words("console", english);

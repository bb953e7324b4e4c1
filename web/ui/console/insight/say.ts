// SPDX-License-Identifier: MIT
// The words of the findings, and of the pages for load and events.

import { words } from "../../shared/words";
import english from "../../words/en/insight.json" with { type: "json" };

export type Word = keyof typeof english;
export const say = words("insight", english);

// SPDX-License-Identifier: MIT
// The texts of the puzzles.

import { words } from "../../shared/words";
import english from "../../words/en/puzzles.json" with { type: "json" };

export const say = words("puzzles", english);

// SPDX-License-Identifier: MIT
// The words of the pages for keys and leases.

import { words } from "../../shared/words";
import english from "../../words/en/keys.json" with { type: "json" };

export const say = words("keys", english);

// SPDX-License-Identifier: MIT
// The texts of the application.

import { words } from "../../shared/words";
import app from "../../words/en/app.json" with { type: "json" };
import tools from "../../words/en/tools.json" with { type: "json" };

export const say = words("app", app);
export const sayTool = words("tools", tools);

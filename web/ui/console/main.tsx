// SPDX-License-Identifier: MIT
// Starts the console.

import "../shared/theme.css";
import { render } from "preact";
import { hasDrafts } from "./keys/drafts";
import { isWriting } from "./keys/writes";
import { startMonitor } from "./live";
import { Shell } from "./shell";

startMonitor();
// The browser asks before it closes or reloads a page with unsaved work.
addEventListener("beforeunload", (event) => (hasDrafts() || isWriting()) && event.preventDefault());
render(<Shell />, document.body);

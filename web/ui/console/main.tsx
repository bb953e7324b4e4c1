// SPDX-License-Identifier: MIT
// Starts the console.

import "../shared/theme.css";
import { render } from "preact";
import { startMonitor } from "./live";
import { Shell } from "./shell";

startMonitor();
render(<Shell />, document.body);

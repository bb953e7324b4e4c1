// SPDX-License-Identifier: MIT
// Starts the lab: one player, connected to the address bar, to the screen's frames and to the page.

import "../shared/theme.css";
import { render } from "preact";
import { App } from "./app/app";
import { keepFocus } from "./app/focus";
import { driveByFrames } from "./app/frames";
import { Player } from "./app/player";
import { Router } from "./app/router";
import { openRun } from "./run/open";

const player = new Player(openRun);
const router = new Router(player);
driveByFrames(player);
document.body.replaceChildren();
render(<App player={player} router={router} />, document.body);
keepFocus(document.body);

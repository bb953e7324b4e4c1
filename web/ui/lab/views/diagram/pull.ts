// SPDX-License-Identifier: MIT
// The effect of dragging the head of an arrow: to the present, into the future, or to the right edge.

import type { Point } from "../../../pictures/plane";
import type { Flight } from "../../run/recording";
import type { Action } from "../../run/script";
import { timeText } from "../format";
import { mayDo, type Pointing } from "../pointing";
import { say } from "../say";
import type { Scene } from "./scene";

const PULLS = ["deliver", "delay", "hold"] as const;

export const canPull = (flight: Flight, props: Pointing) => !flight.ended && PULLS.some((pull) => mayDo(props, pull));

export function pullEffect(
  scene: Scene,
  flight: Flight,
  at: Point,
  props: Pointing,
): { action?: Action; text: string } {
  const pull = at.x <= scene.axis.nowX + 4 ? "deliver" : at.x >= scene.heldX - 10 ? "hold" : "delay";
  const isOutside = at.y < 0 || at.y > scene.height;
  if (isOutside || flight.ended || !mayDo(props, pull) || (pull === "hold" && flight.due === null))
    return { text: say("pull.none") };
  if (pull !== "delay") return { action: { do: pull, message: flight.id }, text: say(`pull.${pull}`) };
  const until = scene.axis.timeAt(at.x);
  return { action: { do: pull, message: flight.id, until }, text: say("pull.delay", { time: timeText(until) }) };
}

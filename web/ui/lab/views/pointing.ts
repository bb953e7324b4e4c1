// SPDX-License-Identifier: MIT
// The props that the ring and the space-time diagram share.

import type { Target } from "../../pictures/ring-model";
import type { Flight, Moment } from "../run/recording";
import { type Action, MILLISECOND, type Time } from "../run/script";
import type { Protocol } from "./format";

export const USUAL_TRIP = 10 * MILLISECOND;

export interface Pointing {
  moment: Moment;
  protocol: Protocol;
  selected?: Target;
  onSelect(target: Target | undefined): void;
  /** Called when the reader picks up a message or lets it go. Time should rest in between. */
  onGrab?(isGrabbed: boolean): void;
  /** Called with the action that a drag has led to. */
  onAct?(action: Action): void;
  /** The actions that a drag may lead to; default: all. */
  tools?: readonly Action["do"][];
  showRoutine: boolean;
  /** The time that a typical message takes. */
  trip?: Time;
}

export function mayDo({ onAct, tools, moment }: Pointing, action: Action["do"]): boolean {
  return onAct !== undefined && !moment.violation && (tools?.includes(action) ?? true);
}

export const isShown = (flight: Flight, showRoutine: boolean) => showRoutine || flight.kind !== "routine";

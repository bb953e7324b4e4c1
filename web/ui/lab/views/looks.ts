// SPDX-License-Identifier: MIT
// Gives each value a colour and a shape, which it keeps in all pictures.

import type { ValueLook } from "../../pictures/ring-model";
import type { Vote } from "../run/events";
import type { Moment } from "../run/recording";

/** The values that the lessons propose. They are not translated, because lessons check them and links carry them. */
export const DRINKS = ["tea", "coffee", "water"];
const LOOKS = 56;

export type Looks = (vote: Pick<Vote, "value" | "special"> | undefined) => ValueLook | undefined;

/**
 * Returns the function that gives a value its colour and shape. The player's values get them in the order of their
 * proposals, and the simulator's by a hash of their text.
 */
export function looksOf(actions: Moment["actions"]): Looks {
  const known = [...new Set([...DRINKS, ...actions.flatMap((action) => ("value" in action ? [action.value] : []))])];
  return (vote) => {
    if (!vote || vote.special) return undefined;
    const place = known.indexOf(vote.value);
    return place >= 0 ? place : [...vote.value].reduce((sum, letter) => (sum * 31 + letter.charCodeAt(0)) % LOOKS, 0);
  };
}

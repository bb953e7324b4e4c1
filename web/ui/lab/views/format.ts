// SPDX-License-Identifier: MIT
// Nodes, times, ballots and values as text.

import type { Ballot, Instance, Vote } from "../run/events";
import { MILLISECOND, type NodeId, type Setup, type Time } from "../run/script";
import { say } from "./say";

export type Protocol = Setup["protocol"];

export const nodeName = (id: NodeId) => `n${id}`;
export const nodeNames = (ids: readonly NodeId[]) => ids.map(nodeName).join(", ");
export const ballotText = (ballot: Ballot | undefined) => ballot || say("none");
export const timeText = (time: Time, digits = 1) => say("time", { ms: (time / MILLISECOND).toFixed(digits) });
/** Returns the number of decimals for times. The events of the simulator are only microseconds apart. */
export const timeDigits = (protocol: Protocol) => (protocol === "sim" ? 3 : 1);
export const isSameInstance = (a: Instance, b: Instance) => a.slot === b.slot && a.key === b.key;
export const isSameValue = (a: Vote, b: Vote) => a.value === b.value && a.special === b.special;

/** The blocks of Unicode for scripts that run from right to left. */
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;

/**
 * Wraps a text in Unicode's isolate marks, so that right-to-left text does not reorder the sentence around it. A canvas
 * has no <bdi> for that.
 */
function isolated(text: string): string {
  const code = (mark: string) => mark.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
  const plain = text.replace(/\p{Bidi_Control}/gu, (mark) => `<U+${code(mark)}>`);
  return RIGHT_TO_LEFT.test(plain) ? `\u2068${plain}\u2069` : plain;
}

export function valueText({ value, special }: Pick<Vote, "value" | "special">, lettersMax = 64): string {
  if (special === "noop") return say("value.noop");
  if (special === "members")
    return value && lettersMax >= 64 ? say("value.theseMembers", { value }) : say("value.members");
  return say("value.text", { value: bareValue(value, lettersMax) });
}

/** Shortens a list of members for a small box: "n1 n2 n3 (n4)" becomes "n1–n3 (n4)". Learners are in parentheses. */
export function membersText(list: string): string {
  const names = list.split(" ");
  const follows = (at: number) => names[at] === nodeName(Number(names[at - 1]?.slice(1)) + 1);
  const short = names.map((name, at) => (follows(at) && follows(at + 1) ? "–" : name)).join(" ");
  return short.replace(/( –)+ /g, "–");
}

/** Returns a value without quotes, shortened to `lettersMax`. */
export function bareValue(value: string, lettersMax: number): string {
  const letters = [...value];
  return isolated(letters.length > lettersMax ? `${letters.slice(0, lettersMax - 1).join("")}…` : value);
}

export function instanceText({ slot, key }: Instance, protocol: string): string {
  if (key !== undefined && protocol === "sim") return say("instance.key", { key, slot });
  return say(key !== undefined || protocol === "register" ? "instance.version" : "instance.slot", { slot });
}

export function voteText(vote: Vote, lettersMax?: number): string {
  const value = valueText(vote, lettersMax);
  return vote.ballot ? say("vote", { value, ballot: vote.ballot }) : value;
}

/** Adds the slot or version to a text, unless the protocol has only one instance. */
export function inInstance(text: string, instance: Instance, protocol: string): string {
  return protocol === "synod" || !instance.slot
    ? text
    : say("inInstance", { instance: instanceText(instance, protocol), text });
}

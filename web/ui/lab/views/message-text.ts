// SPDX-License-Identifier: MIT
// A message in words: its label, a sentence that its sender might say, and its fields.

import type { Message } from "../run/events";
import type { Flight } from "../run/recording";
import { ballotText, inInstance, nodeName, timeText, valueText, voteText } from "./format";
import { messageKey, sayOfMessage } from "./say";

const REPLIES = new Set([
  "promise",
  "accepted",
  "refused",
  "learned",
  "state",
  "page",
  "p1b",
  "p2b",
  "read_ok",
  "survey",
  "checkpoint",
]);
const LABELS_WITH_VALUE = new Set(["promise", "accept", "decided", "state", "p1b", "p2a", "propose"]);

export const isReply = (message: Message) => REPLIES.has(message.type);

export function messageLabel({ type, kind, ballot, votes }: Message): string {
  // The ballot of a refusal is the one in the way, but a reader would take it for the refused one.
  if (kind === "refusal") return type === "refused" ? type : sayOfMessage("label.refusal", { type });
  const hasBallot = kind === "phase1" || kind === "phase2";
  const value = votes[0] && LABELS_WITH_VALUE.has(type) && valueText(votes[0], 8);
  return [type, hasBallot && ballot, value].filter(Boolean).join(" ");
}

export function messageName(message: Message): string {
  return sayOfMessage("name", { label: messageLabel(message), from: nodeName(message.from), to: nodeName(message.to) });
}

/** The cases that may have a sentence of their own, the most special first. */
function casesOf({ kind, votes, ballot, fields }: Message): string[] {
  const cases = {
    refusal: kind === "refusal",
    many: votes.length > 1 || Number(fields.count) > 1,
    vote: votes.length > 0,
    version: Number(fields.version) > 0,
    bottom: ballot === "",
  };
  return Object.entries(cases).flatMap(([name, applies]) => (applies ? [name] : []));
}

export function messageSentence(message: Message): string {
  const { protocol, type, fields } = message;
  const [vote] = message.votes;
  const stem = `says.${protocol}.${type}`;
  const key = messageKey(...casesOf(message).map((name) => `${stem}.${name}`), stem, `says.${protocol}`);
  return sayOfMessage(key ?? "says.unknown", {
    ballot: ballotText(message.ballot),
    value: vote ? valueText(vote) : "",
    voted: ballotText(vote?.ballot),
    slot: vote?.slot ?? fields.slot ?? fields.version ?? 0,
    decided: fields.decided ?? 0,
  });
}

export interface Field {
  name: string;
  values: string[];
  meaning?: string;
}

export function messageFields({ protocol, type, ballot, votes, fields }: Message): Field[] {
  const field = (name: string, values: string[]): Field => {
    const key = messageKey(`field.${protocol}.${type}.${name}`, `field.${protocol}.${name}`);
    return { name, values, meaning: key && sayOfMessage(key) };
  };
  const voteTexts = votes.map((vote) => inInstance(voteText(vote), vote, protocol));
  const valueField =
    protocol === "log"
      ? field("pvalues", voteTexts)
      : field(
          "value",
          votes.map((vote) => valueText(vote)),
        );
  return [
    ...(ballot ? [field("ballot", [ballot])] : []),
    ...(votes.length ? [valueField] : []),
    ...Object.entries(fields).map(([name, value]) => field(name, [ballotText(String(value))])),
  ];
}

export function fateText({ sent, due, ended }: Flight): string {
  const end = ended?.at ?? due ?? sent;
  const digits = end > sent && end - sent < 1e6 ? 3 : 1;
  return sayOfMessage(`fate.${ended?.fate ?? (due === null ? "held" : "due")}`, {
    sent: timeText(sent, digits),
    end: timeText(end, digits),
  });
}

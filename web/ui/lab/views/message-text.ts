// SPDX-License-Identifier: MIT
// A message in words: its label, a sentence that its sender might say, and its fields.

import type { Message, Vote } from "../run/events";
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
const ASKS_FOR_VALUE = new Set(["accept", "decided", "p2a", "propose"]);
const REPORTS_VOTE = new Set(["promise", "state", "p1b"]);
/**
 * The names that the lab shows for the log's messages, so that all protocols use the same ones. The C code names them
 * as "Paxos Made Moderately Complex" does.
 */
const COMMON_NAMES: Partial<Record<string, string>> = {
  p1a: "prepare",
  p1b: "promise",
  p2a: "accept",
  p2b: "accepted",
  decision: "decided",
  catch_up: "catch-up",
};

export const isReply = (message: Message) => REPLIES.has(message.type);

export function typeName({ type, kind }: Pick<Message, "type"> & Partial<Pick<Message, "kind">>): string {
  return kind === "refusal" ? "refused" : (COMMON_NAMES[type] ?? type);
}

/** The vote that a message asks for, or reports. */
export function carriedVote({ type, votes }: Message): Vote | undefined {
  return ASKS_FOR_VALUE.has(type) || REPORTS_VOTE.has(type) || type === "decision" ? votes[0] : undefined;
}

/**
 * Returns the lines of a message's label. If the message reports a vote, that gets a second line, because the vote has
 * another ballot than the message.
 */
export function labelLines(message: Message): { label: string; note?: string } {
  const { protocol, type, kind, ballot, votes } = message;
  // The label of a refusal shows no ballot. The message carries the higher ballot that caused the refusal, and a reader
  // would mistake that for the refused ballot.
  if (kind === "refusal") return { label: typeName(message) };
  const hasBallot = kind === "phase1" || kind === "phase2";
  const [vote] = votes;
  const value = vote && ASKS_FOR_VALUE.has(type) && valueText(vote, 8);
  const label = [typeName(message), hasBallot && ballot, value].filter(Boolean).join(" ");
  if (!REPORTS_VOTE.has(type)) return { label };
  if (vote)
    return { label, note: sayOfMessage(votes.length > 1 ? "label.votes" : "label.vote", { vote: voteText(vote, 8) }) };
  return { label, note: protocol === "synod" ? sayOfMessage("label.noVote") : undefined };
}

export function messageLabel(message: Message): string {
  const { label, note } = labelLines(message);
  return note ? sayOfMessage("label.noted", { label, note }) : label;
}

/**
 * Returns a label of one line. For a message that reports a vote, it shows that vote instead of the message's ballot.
 */
export function briefLabel(message: Message): string {
  const [vote] = message.votes;
  return vote && REPORTS_VOTE.has(message.type)
    ? `${typeName(message)}: ${voteText(vote, 8)}`
    : labelLines(message).label;
}

export function messageName(message: Message): string {
  return sayOfMessage("name", { label: messageLabel(message), from: nodeName(message.from), to: nodeName(message.to) });
}

/**
 * Returns the special cases that apply to a message, the most specific first. The table of texts may have a sentence
 * for each case.
 */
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
      ? field("votes", voteTexts)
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

// SPDX-License-Identifier: MIT
// The last events of a run as sentences.

import type { Answer, Note } from "../run/events";
import type { Flight, Moment, Recording, Timed } from "../run/recording";
import { refusalText } from "../run/run-words";
import type { Time, TimedAction } from "../run/script";
import { ballotText, instanceText, nodeName, nodeNames, type Protocol, timeText, valueText } from "./format";
import { messageLabel, messageName } from "./message-text";
import { sayInStory } from "./say";

const LINES_MAX = 40;

export interface Line {
  at: Time;
  text: string;
  tone: "detail" | "step" | "news" | "action" | "chosen";
}

export function actionText(action: TimedAction, recording: Recording): string {
  const flight = "message" in action ? recording.flight(action.message, action.at) : undefined;
  return sayInStory(`do.${action.do}`, {
    ...("node" in action && { node: nodeName(action.node) }),
    ...("from" in action && { from: nodeName(action.from), to: nodeName(action.to) }),
    ...("value" in action && { value: valueText(action) }),
    ...("until" in action && { until: timeText(action.until) }),
    message: flight ? messageName(flight) : sayInStory("someMessage"),
  });
}

function noteLines({ at, node, step, ballot, slot, text = "" }: Timed<Note>, protocol: Protocol): Line[] {
  if (step === "synced") return [];
  if (step === "simulator" && !node) return [{ at, text, tone: "step" }];
  const parts = {
    node: nodeName(node),
    ballot: ballotText(ballot),
    text,
    instance: instanceText({ slot: slot ?? 0 }, protocol),
  };
  const hasInstance = (step === "accepted" || step === "decided") && protocol !== "synod" && slot;
  const plain = step === "adopted" && protocol === "log" ? "note.leads" : (`note.${step}` as const);
  const tone = step === "adopted" || step === "preempted" || step === "resigned" ? "news" : "step";
  return [{ at, text: sayInStory(hasInstance ? `note.${step}.instance` : plain, parts), tone }];
}

function answerLine({ at, node, request, value, error, rounds }: Timed<Answer>): Line {
  const parts = {
    node: nodeName(node),
    value: valueText({ value: value ?? "" }),
    error: error ? refusalText(error) : "",
    rounds: rounds ?? 0,
  };
  const success =
    request === "members" || value ? (`answer.${request}` as const) : (`answer.${request}.empty` as const);
  const text = sayInStory(error ? "answer.error" : success, parts);
  return { at, text: rounds ? `${text} ${sayInStory("answer.rounds", parts)}` : text, tone: "news" };
}

export const answerText = (answer: Timed<Answer>) => answerLine(answer).text;

/** Returns the lines about sent messages. Equal messages to several nodes share a line. */
function sendingLines(flights: readonly Flight[]): Line[] {
  const groups = new Map<string, [Flight, ...Flight[]]>();
  for (const flight of flights.filter(({ copyOf }) => !copyOf)) {
    const key = `${flight.sent} ${flight.from} ${messageLabel(flight)}`;
    const group = groups.get(key);
    if (group) group.push(flight);
    else groups.set(key, [flight]);
  }
  return [...groups.values()].map((group) => {
    const parts = {
      node: nodeName(group[0].from),
      label: messageLabel(group[0]),
      to: nodeNames(group.map(({ to }) => to)),
    };
    return { at: group[0].sent, text: sayInStory("sent", parts), tone: "detail" };
  });
}

function endingLines(flight: Flight): Line[] {
  if (!flight.ended || flight.ended.fate === "dropped") return [];
  const parts = { from: nodeName(flight.from), to: nodeName(flight.to), label: messageLabel(flight) };
  return [{ at: flight.ended.at, text: sayInStory(flight.ended.fate, parts), tone: "detail" }];
}

/** Returns the last lines of the story, the oldest first. Among lines of the same time, causes come before effects. */
export function storyUntil(recording: Recording, moment: Moment, protocol: Protocol): Line[] {
  let from = moment.at;
  for (let count = 0; count < LINES_MAX && from > 0; count++) from = recording.previous(from) ?? 0;
  const { flights, notes } = recording.span(from, moment.at, false);
  const lines: Line[] = [
    ...flights.flatMap(endingLines),
    ...moment.actions
      .slice(-LINES_MAX)
      .map((action): Line => ({ at: action.at, text: actionText(action, recording), tone: "action" })),
    ...moment.chosen.slice(-LINES_MAX).map((chosen): Line => {
      const parts = {
        value: valueText(chosen),
        ballot: chosen.ballot,
        voters: nodeNames(chosen.voters),
        instance: instanceText(chosen, protocol),
      };
      return {
        at: chosen.at,
        text: sayInStory(protocol === "synod" ? "chosen" : "chosen.instance", parts),
        tone: "chosen",
      };
    }),
    ...notes.flatMap((note) => noteLines(note, protocol)),
    ...sendingLines(flights),
    ...moment.answers.slice(-LINES_MAX).map(answerLine),
  ];
  return lines
    .filter(({ at }) => at >= from)
    .sort((a, b) => a.at - b.at)
    .slice(-LINES_MAX);
}

/** The part of the new lines that a screen reader speaks. While time runs, it speaks only of important events. */
export function spokenText(fresh: Line[], isPlaying: boolean): string {
  const important = fresh.filter(({ tone }) => tone !== "detail" && tone !== "step").slice(-2);
  const last = isPlaying ? [] : fresh.slice(-3);
  return fresh
    .filter((line) => important.includes(line) || last.includes(line))
    .map(({ text }) => text)
    .join(" ");
}

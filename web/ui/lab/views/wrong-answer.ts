// SPDX-License-Identifier: MIT
// Reads the report of the checker "linearizability", and tells what it proves.
//
// src/sim/check/check_linearizability.c lists the last few operations on a key, and no order explains the last one. Each
// looks like `c5@n3[26.896,190.624]swap 5=3`: client, node, call and return in milliseconds, kind, value written, and
// value seen. A key holds 0 at first, and no value is written twice.

import type { Violation } from "../run/events";
import { MILLISECOND, type NodeId, type Time } from "../run/script";
import { nodeName, valueText } from "./format";
import { say } from "./say";

const OPERATION = /@n(\d+)\[([\d.]+),([\d.]+)\](?:put|swap|read)(?: (\d+))?(?:=(\d+))?/g;

interface Operation {
  node: NodeId;
  called: Time;
  returned: Time;
  /** The value that is written. */
  value?: number;
  seen?: number;
}

export interface WrongAnswer {
  key: string;
  request: Operation;
  /** A write that had replaced the value of the answer, and was confirmed before the request began. */
  missed?: Operation;
}

function operationsIn(text: string): Operation[] {
  const number = (digits?: string) => (digits === undefined ? undefined : Number(digits));
  return [...text.matchAll(OPERATION)].map(([, node, called, returned, value, seen]) => ({
    node: Number(node),
    called: Math.round(Number(called) * MILLISECOND),
    returned: Math.round(Number(returned) * MILLISECOND),
    value: number(value),
    seen: number(seen),
  }));
}

/** Returns true if these operations prove that the write has taken effect after that of the value `old`. */
function replaces(write: Operation, old: number, operations: Operation[]): boolean {
  if (write.value === undefined) return false;
  return (
    old === 0 || write.seen === old || operations.some((each) => each.value === old && each.returned < write.called)
  );
}

export function wrongAnswer({ checker, text }: Violation): WrongAnswer | undefined {
  const key = /^key (\d+):/.exec(text)?.[1];
  const operations = operationsIn(text);
  const request = operations.pop();
  const seen = request?.seen;
  if (checker !== "linearizability" || key === undefined || !request || seen === undefined) return undefined;
  const missed = operations.findLast((each) => each.returned < request.called && replaces(each, seen, operations));
  return { key: `k${key}`, request, missed };
}

/** Returns the value of the answer, in the form that the table of the log has for writes. */
export const answerValue = ({ key, request }: WrongAnswer) =>
  request.seen ? valueText({ value: `${key}=${request.seen}` }) : say("stale.empty", { key });

export function answerSentence(answer: WrongAnswer): string {
  const { node, value } = answer.request;
  return say(value === undefined ? "stale.read" : "stale.swap", { node: nodeName(node), value: answerValue(answer) });
}

export function writeParts({ key }: WrongAnswer, { node, value }: Operation) {
  return { node: nodeName(node), value: valueText({ value: `${key}=${value}` }) };
}

/** Tells the answer, and why it is wrong. */
export function answerStory(answer: WrongAnswer): string {
  const reason = answer.missed ? say("stale.missed", writeParts(answer, answer.missed)) : say("stale.noOrder");
  return `${answerSentence(answer)} ${reason}`;
}

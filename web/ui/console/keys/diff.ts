// SPDX-License-Identifier: MIT
// The difference between two texts, by lines.

import type { Bytes } from "./bytes";

/**
 * The most pairs of lines that align() compares. If two texts have more, all their differing lines count as replaced.
 */
const PAIRS_MAX = 4_000_000;
const CONTEXT_LINES = 2;

/** A line of the diff. `changed` is the range of bytes in which a removed line and its added line differ. */
export type DiffLine =
  { sign: " " | "-" | "+"; text: Bytes; changed?: readonly [number, number] } | { sign: "gap"; count: number };

type Edit = Exclude<DiffLine, { sign: "gap" }>;

/** Returns how many items are equal at the start, and how many further ones at the end. */
function equalEnds(a: ArrayLike<string>, b: ArrayLike<string>): [number, number] {
  const most = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < most && a[start] === b[start]) start++;
  while (start + end < most && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  return [start, end];
}

const edits = (sign: Edit["sign"], lines: readonly Bytes[]): Edit[] => lines.map((text) => ({ sign, text }));

/** Returns the edits that turn `a` into `b`, and keep a longest common subsequence of lines. */
function align(a: readonly Bytes[], b: readonly Bytes[]): Edit[] {
  if (a.length * b.length > PAIRS_MAX) return edits("-", a).concat(edits("+", b));
  const width = b.length + 1;
  const table = new Uint16Array((a.length + 1) * width);
  const common = (i: number, j: number) => table[i * width + j] ?? 0;
  for (let i = a.length - 1; i >= 0; i--)
    for (let j = b.length - 1; j >= 0; j--)
      table[i * width + j] = a[i] === b[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
  const result: Edit[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const removes = j === b.length || (i < a.length && common(i + 1, j) >= common(i, j + 1));
    const sign = a[i] === b[j] ? " " : removes ? "-" : "+";
    result.push({ sign, text: (sign === "+" ? b[j] : a[i]) ?? "" });
    if (sign !== "+") i++;
    if (sign !== "-") j++;
  }
  return result;
}

/** Marks the bytes in which a removed and an added line differ, without splitting a character. */
function markChange(removed: Edit, added: Edit): void {
  let [start, end] = equalEnds(removed.text, added.text);
  const isInside = (at: number) => [removed, added].some(({ text }) => /[\x80-\xbf]/.test(text.at(at) ?? ""));
  while (start > 0 && isInside(start)) start--;
  while (end > 0 && isInside(-end)) end--;
  for (const line of [removed, added]) line.changed = [start, line.text.length - end];
}

/** Marks the changes within lines, wherever a block of lines is replaced by the same number of lines. */
function markChanges(all: readonly Edit[]): void {
  const signs = all.map(({ sign }) => sign).join("");
  for (const { 1: removed = "", 2: added = "", index } of signs.matchAll(/(-+)(\+*)/g)) {
    for (let at = index; removed.length === added.length && at < index + removed.length; at++) {
      const [before, after] = [all[at], all[at + removed.length]];
      if (before && after) markChange(before, after);
    }
  }
}

/** Returns the changed lines with their context, or no lines for equal texts. */
export function diff(before: Bytes, after: Bytes): DiffLine[] {
  if (before === after) return [];
  const [a, b] = [before.split("\n"), after.split("\n")];
  const [start, end] = equalEnds(a, b);
  const all = edits(" ", a.slice(0, start)).concat(
    align(a.slice(start, a.length - end), b.slice(start, b.length - end)),
    edits(" ", a.slice(a.length - end)),
  );
  markChanges(all);
  const lines: DiffLine[] = [];
  for (const [index, line] of all.entries()) {
    const near = all.slice(Math.max(0, index - CONTEXT_LINES), index + CONTEXT_LINES + 1);
    const last = lines.at(-1);
    if (near.some(({ sign }) => sign !== " ")) lines.push(line);
    else if (last?.sign === "gap") last.count++;
    else lines.push({ sign: "gap", count: 1 });
  }
  return lines;
}

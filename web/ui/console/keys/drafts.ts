// SPDX-License-Identifier: MIT
// Unsaved edits. They outlive their form, so a visit to another page or an expired login loses no work.

import { signal } from "@preact/signals";
import { api } from "../api";
import { type Bytes, fromEscaped, fromText, toEscaped, toPlain } from "./bytes";
import { indent, isJson, type LineStyle, lineStyleOf, onOneLine } from "./formats";
import type { Pair } from "./pairs";

/** The largest value that can be edited. A text area with more stalls the browser for seconds. */
export const EDIT_KIB_MAX = 256;

export interface Draft {
  /** The key as the user has typed it, with escapes. */
  keyText: string;
  text: string;
  hasEscapes: boolean;
  /** The style of a value that is one line of JSON. While `isIndented` is set, the text is saved in that style again. */
  jsonStyle?: LineStyle;
  isIndented?: boolean;
  /** The state of the key when the edit began; undefined if it did not exist. */
  seen?: Pair;
}

/** A draft has its user, so that the next user of the tab does not see it. */
const drafts = signal<readonly { user: string | undefined; key: Bytes; draft: Draft }[]>([]);

const entryOf = (key: Bytes) => drafts.value.findLast((entry) => entry.key === key && api.session.owns(entry.user));

export const hasDrafts = () => drafts.value.length > 0;

/** Returns the user's unsaved edit of this key. The draft of a new key has the key "". */
export function draftOf(key: Bytes): Draft | undefined {
  return entryOf(key)?.draft;
}

export function setDraft(key: Bytes, draft: Draft): void {
  const old = entryOf(key);
  drafts.value = [
    ...drafts.value.filter((entry) => entry !== old),
    { user: api.session.login.value?.user, key, draft },
  ];
}

/** Drops exactly this draft, whoever is logged in by now. */
export function dropDraft(draft: Draft): void {
  drafts.value = drafts.value.filter((entry) => entry.draft !== draft);
}

export function newDraft(key: Bytes, value: Bytes, seen?: Pair): Draft {
  const style = lineStyleOf(value);
  const indented = style && indent(value);
  const isIndented = indented !== undefined && indented.length <= 2 * EDIT_KIB_MAX * 1024;
  const shown = isIndented ? indented : value;
  const plain = toPlain(shown);
  const text = plain ?? toEscaped(shown, "field");
  const jsonStyle = isIndented ? style : undefined;
  return { keyText: toEscaped(key), text, hasEscapes: plain === undefined, jsonStyle, isIndented, seen };
}

const typedBytes = ({ text, hasEscapes }: Draft): ReturnType<typeof fromEscaped> =>
  hasEscapes ? fromEscaped(text) : { bytes: fromText(text) };

export function draftValue(draft: Draft): { bytes: Bytes; wrong?: string; isBrokenJson?: boolean } {
  const typed = typedBytes(draft);
  if (!draft.isIndented || !draft.jsonStyle) return typed;
  return isJson(typed.bytes)
    ? { ...typed, bytes: onOneLine(typed.bytes, draft.jsonStyle) }
    : { ...typed, isBrokenJson: true };
}

/** Switches a draft between plain text and text with escapes. Returns undefined if plain text cannot hold its bytes. */
export function withOtherNotation(draft: Draft): Draft | undefined {
  const { bytes } = typedBytes(draft);
  const text = draft.hasEscapes ? toPlain(bytes) : toEscaped(bytes, "field");
  return text === undefined ? undefined : { ...draft, text, hasEscapes: !draft.hasEscapes };
}

/** Switches a draft between indented JSON and the text as it is saved. A text that is no JSON stays as it is. */
export function withOtherLayout(draft: Draft): Draft {
  const { bytes, wrong } = draftValue(draft);
  const isIndented = !draft.isIndented;
  if (wrong || !isJson(bytes)) return { ...draft, isIndented };
  const shown = isIndented ? indent(bytes) : bytes;
  const plain = draft.hasEscapes ? undefined : toPlain(shown);
  return { ...draft, isIndented, text: plain ?? toEscaped(shown, "field"), hasEscapes: plain === undefined };
}

// SPDX-License-Identifier: MIT
// Unsaved edits. They outlive their form, so a visit to another page or an expired login loses no work.

import { signal } from "@preact/signals";
import { api } from "../api";
import { type Bytes, fromEscaped, fromText, toEscaped, toPlain } from "./bytes";
import type { Pair } from "./pairs";

const DRAFTS_MAX = 32;

export interface Draft {
  /** The key as the user has typed it, with escapes. */
  keyText: string;
  text: string;
  hasEscapes: boolean;
  /** The state of the key when the edit began; undefined if it did not exist. */
  seen?: Pair;
}

const drafts = signal<readonly { id: string; draft: Draft }[]>([]);

/** A draft's id includes the user, so that the next user of the tab does not see it. */
const idOf = (key: Bytes) => JSON.stringify([api.session.login.value?.user, key]);

/** Returns the user's unsaved edit of this key. The draft of a new key has the key "". */
export function draftOf(key: Bytes): Draft | undefined {
  return drafts.value.find(({ id }) => id === idOf(key))?.draft;
}

export function setDraft(key: Bytes, draft: Draft | undefined): void {
  const others = drafts.value.filter(({ id }) => id !== idOf(key));
  drafts.value = draft ? [...others, { id: idOf(key), draft }].slice(-DRAFTS_MAX) : others;
}

export function newDraft(key: Bytes, value: Bytes, seen?: Pair): Draft {
  const plain = toPlain(value);
  return { keyText: toEscaped(key), text: plain ?? toEscaped(value, "block"), hasEscapes: plain === undefined, seen };
}

export function draftValue({ text, hasEscapes }: Draft): { bytes: Bytes; wrong?: string } {
  return hasEscapes ? fromEscaped(text) : { bytes: fromText(text) };
}

/** Switches a draft between plain text and text with escapes. Returns undefined if plain text cannot hold its bytes. */
export function withOtherNotation(draft: Draft): Draft | undefined {
  const { bytes } = draftValue(draft);
  const text = draft.hasEscapes ? toPlain(bytes) : toEscaped(bytes, "block");
  return text === undefined ? undefined : { ...draft, text, hasEscapes: !draft.hasEscapes };
}

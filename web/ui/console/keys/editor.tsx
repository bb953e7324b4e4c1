// SPDX-License-Identifier: MIT
// The form that creates a key or changes its value.

import { useMemo, useState } from "preact/hooks";
import { type Bytes, fromEscaped } from "./bytes";
import { ConflictNote, useChange } from "./change";
import {
  type Draft,
  draftOf,
  draftValue,
  dropDraft,
  newDraft,
  setDraft,
  withOtherLayout,
  withOtherNotation,
} from "./drafts";
import { leaseName } from "./pairs";
import { EscapesHint, ItemHeading, Problem, useFocus, VERBATIM } from "./parts";
import { keysLink, leaseIn, placePart } from "./place";
import { say } from "./say";

const ROWS_MIN = 6;
const ROWS_MAX = 20;

interface Props {
  /** The key that is edited; empty for a new key. */
  name: Bytes;
  draft: Draft;
  /** Called when the form closes, with the key if it was saved. */
  onClose(saved?: Bytes): void;
}

export function NewKey() {
  const draft = draftOf("") ?? newDraft(placePart("prefix"), "");
  return (
    <div class="card keys-stack">
      <ItemHeading back={keysLink()}>{say("new.title")}</ItemHeading>
      <Editor name="" draft={draft} onClose={(key) => placePart("new") && location.replace(keysLink({ key }))} />
    </div>
  );
}

export function Editor({ name, draft, onClose }: Props) {
  const key = fromEscaped(draft.keyText);
  const lease = name ? undefined : leaseIn("lease");
  const link = keysLink(name ? { key: name } : { new: "1", lease });
  const target = { kind: "save", name: key.bytes, link } as const;
  const { isBusy, problem, conflict, send, cancel } = useChange(`save ${name}`, target, draft.seen, () =>
    close(key.bytes),
  );
  const [mistake, setMistake] = useState("");
  const known = useMemo(() => draft.seen?.value ?? draftValue(draft).bytes, [conflict]);

  function close(saved?: Bytes) {
    dropDraft(draft);
    onClose(saved);
  }

  function submit(event: Event) {
    event.preventDefault();
    const value = draftValue(draft);
    const wrong = key.wrong ?? value.wrong;
    const found = wrong ? say("edit.wrongEscape", { wrong }) : value.isBrokenJson ? say("edit.brokenJson") : "";
    setMistake(found);
    if (found) return;
    setDraft(name, draft); // the form of a new key has none until the user types
    void send(value.bytes, lease);
  }

  function switchNotation(event: Event) {
    const other = withOtherNotation(draft);
    setMistake(other ? "" : say("edit.needsEscapes"));
    if (other) setDraft(name, other);
    else event.preventDefault();
  }

  return (
    <form class="keys-stack" onSubmit={submit}>
      {lease && <p class="keys-note tone-plain">{say("new.lease", { id: leaseName(lease) })}</p>}
      <Fields name={name} draft={draft} isBusy={isBusy} />
      {draft.jsonStyle && (
        <label class="keys-switch">
          <input
            type="checkbox"
            checked={draft.isIndented}
            disabled={isBusy}
            onClick={() => setDraft(name, withOtherLayout(draft))}
          />
          {say("edit.indent")}
        </label>
      )}
      <label class="keys-switch">
        <input type="checkbox" checked={draft.hasEscapes} disabled={isBusy} onClick={switchNotation} />
        {say("edit.escapes")}
      </label>
      {draft.hasEscapes && <p class="muted">{say("edit.notation")}</p>}
      {conflict && <ConflictNote conflict={conflict} known={known} of={draft.seen ? "edit" : "new"} />}
      <Problem text={mistake || problem} />
      <div class="keys-buttons">
        <button type="submit" class="primary" aria-disabled={isBusy}>
          {isBusy ? say("edit.busy") : say(conflict ? "edit.anyway" : "edit.save")}
        </button>
        <button type="button" aria-disabled={isBusy} onClick={() => cancel(close)}>
          {say("cancel")}
        </button>
      </div>
    </form>
  );
}

function Fields({ name, draft, isBusy }: { name: Bytes; draft: Draft; isBusy: boolean }) {
  const first = useFocus<HTMLLabelElement>();
  const field = (part: "keyText" | "text") => ({
    ...VERBATIM,
    value: draft[part],
    readOnly: isBusy,
    onInput: (event: { currentTarget: { value: string } }) =>
      setDraft(name, { ...draft, [part]: event.currentTarget.value }),
  });
  return (
    <>
      {!name && (
        <label ref={first} class="keys-field">
          {say("edit.key")}
          <input required {...field("keyText")} />
        </label>
      )}
      {!name && <EscapesHint text={draft.keyText} />}
      <label ref={name ? first : undefined} class="keys-field">
        {say("value")}
        <textarea rows={Math.max(ROWS_MIN, draft.text.split("\n", ROWS_MAX).length)} {...field("text")} />
      </label>
    </>
  );
}

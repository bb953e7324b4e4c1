// SPDX-License-Identifier: MIT
// The parts for changing a key: the write, the note about a conflict, and the question before a deletion.

import type { Int64 } from "../api";
import type { Bytes } from "./bytes";
import { ValueBlock } from "./bytes-view";
import { Difference } from "./comparison";
import type { Pair } from "./pairs";
import { Problem, useFocus } from "./parts";
import { keysLink } from "./place";
import { say } from "./say";
import { type Conflict, changeKey } from "./store";
import { type Target, useWrite } from "./writes";

/**
 * Changes a key if it still has the state `seen`. After a conflict, the next attempt expects the state that the
 * conflict has revealed.
 */
export function useChange(form: string, target: Target, seen: Pair | undefined, onDone: () => void) {
  const { last, write, ...state } = useWrite(form);
  const conflict = last?.name === target.name ? last.conflict : undefined;
  const send = (value?: Bytes, lease?: Int64) =>
    write(target, () => changeKey(target.name, conflict ? conflict.found : seen, value, lease), onDone);
  return { ...state, conflict, send };
}

/**
 * Shows that somebody else has changed the key. The note takes the focus, so a second Enter does not overwrite a value
 * that the user has not seen. It compares that value with `known`, because a large value may differ only far down.
 */
export function ConflictNote(props: { conflict: Conflict; known: Bytes; of: "new" | "edit" | "delete" }) {
  const { conflict, known, of } = props;
  const { found } = conflict;
  return (
    <div ref={useFocus<HTMLDivElement>(conflict)} tabIndex={-1} class="keys-note keys-stack tone-warn">
      <p role="alert">{found ? say(`conflict.${of}`, { revision: String(found.changed) }) : say("conflict.gone")}</p>
      {found && <ValueBlock bytes={found.value} name={found.key} label={say("conflict.value")} />}
      {found && (
        <Difference
          title={say(of === "new" ? "conflict.toYours" : "conflict.since")}
          before={known}
          after={found.value}
        />
      )}
    </div>
  );
}

export function Deletion({ pair, onDone, onCancel }: { pair: Pair; onDone(): void; onCancel(): void }) {
  const target = { kind: "delete", name: pair.key, link: keysLink({ key: pair.key }) } as const;
  const { isBusy, problem, conflict, send, cancel } = useChange(`delete ${pair.key}`, target, pair, onDone);
  return (
    <>
      <p ref={useFocus<HTMLParagraphElement>()} tabIndex={-1} class="keys-note tone-bad">
        {say("delete.question")}
      </p>
      {conflict && <ConflictNote conflict={conflict} known={pair.value} of="delete" />}
      <Problem text={problem} />
      <div class="keys-buttons">
        <button type="button" class="keys-danger" aria-disabled={isBusy} onClick={() => send()}>
          {say(conflict ? "delete.anyway" : "delete.confirm")}
        </button>
        <button type="button" aria-disabled={isBusy} onClick={() => cancel(onCancel)}>
          {say("cancel")}
        </button>
      </div>
    </>
  );
}

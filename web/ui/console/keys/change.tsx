// SPDX-License-Identifier: MIT
// The parts for changing a key: the pending write, the note about a conflict, and the question before a deletion.

import { useState } from "preact/hooks";
import { asApiError, type Int64 } from "../api";
import type { Bytes } from "./bytes";
import { ValueBlock } from "./bytes-view";
import type { Pair } from "./pairs";
import { Problem, useFocus } from "./parts";
import { refreshViews } from "./polling";
import { say } from "./say";
import { type Conflict, changeKey } from "./store";

/** Runs one write at a time, and keeps its failure. */
export function useWrite() {
  const [isBusy, setBusy] = useState(false);
  const [problem, setProblem] = useState("");

  async function write(call: () => Promise<void>) {
    if (isBusy) return;
    setBusy(true);
    setProblem("");
    await call().catch((error) => setProblem(asApiError(error).message));
    setBusy(false);
    refreshViews();
  }
  return { isBusy, problem, setProblem, write };
}

/**
 * Changes a key if it still has the state `seen`. After a conflict, the next attempt expects the state that the
 * conflict has revealed.
 */
export function useChange(key: Bytes, seen: Pair | undefined, onDone: () => void) {
  const { write, ...state } = useWrite();
  const [last, setLast] = useState<{ key: Bytes; conflict: Conflict }>();
  const conflict = last?.key === key ? last.conflict : undefined;
  const send = (value?: Bytes, lease?: Int64) =>
    write(async () => {
      const next = await changeKey(key, conflict ? conflict.found : seen, value, lease);
      if (next) setLast({ key, conflict: next });
      else onDone();
    });
  return { ...state, conflict, send };
}

/**
 * Shows that somebody else has changed the key. The note takes the focus, so a second Enter does not overwrite a value
 * that the user has not seen.
 */
export function ConflictNote({ conflict, of }: { conflict: Conflict; of: "new" | "edit" | "delete" }) {
  const { found } = conflict;
  return (
    <div ref={useFocus<HTMLDivElement>(conflict)} tabIndex={-1} class="keys-note keys-stack tone-warn">
      <p role="alert">{found ? say(`conflict.${of}`, { revision: String(found.changed) }) : say("conflict.gone")}</p>
      {found && <ValueBlock bytes={found.value} name={found.key} label={say("conflict.value")} />}
    </div>
  );
}

export function Deletion({ pair, onDone, onCancel }: { pair: Pair; onDone(): void; onCancel(): void }) {
  const { isBusy, problem, conflict, send } = useChange(pair.key, pair, onDone);
  return (
    <>
      <p ref={useFocus<HTMLParagraphElement>()} tabIndex={-1} class="keys-note tone-bad">
        {say("delete.question")}
      </p>
      {conflict && <ConflictNote conflict={conflict} of="delete" />}
      <Problem text={problem} />
      <div class="keys-buttons">
        <button type="button" class="keys-danger" aria-disabled={isBusy} onClick={() => send()}>
          {say(conflict ? "delete.anyway" : "delete.confirm")}
        </button>
        <button type="button" onClick={onCancel}>
          {say("cancel")}
        </button>
      </div>
    </>
  );
}

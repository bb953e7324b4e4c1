// SPDX-License-Identifier: MIT
// The open key: its value now or at an earlier revision, the buttons that change it, and its history.

import { useState } from "preact/hooks";
import type { Bytes } from "./bytes";
import { KeyText, ValueBlock } from "./bytes-view";
import { Deletion } from "./change";
import { Comparisons } from "./comparison";
import { draftOf, EDIT_KIB_MAX, newDraft, setDraft } from "./drafts";
import { Editor } from "./editor";
import { History } from "./history";
import { leaseName, type Pair } from "./pairs";
import { Fact, ItemHeading, Problem, Progress } from "./parts";
import { keysLink, openRevision, placePart } from "./place";
import { usePolled } from "./polling";
import { say } from "./say";
import { type Reading, readKey } from "./store";

const TITLE_BYTES_MAX = 2048;

/** Fetches the value again only after a change. */
async function readPresent(key: Bytes, signal: AbortSignal, last?: Reading): Promise<Reading> {
  const isSame = last && (await readKey(key, 0n, false, signal)).pair?.changed === last.pair?.changed;
  return isSame ? last : readKey(key, 0n, true, signal);
}

export function KeyCard({ name }: { name: Bytes }) {
  const present = usePolled<Reading>(name, (signal, last) => readPresent(name, signal, last));
  const [outcome, setOutcome] = useState("");
  const [tooLargeAt, setTooLargeAt] = useState<bigint>();
  const [at, draft] = [openRevision(), draftOf(name)];

  function edit(value: Bytes, seen: Pair | undefined) {
    setOutcome("");
    const fits = value.length <= EDIT_KIB_MAX * 1024;
    setTooLargeAt(fits ? undefined : at);
    if (fits) setDraft(name, newDraft(name, value, seen));
  }

  function onClose(saved?: Bytes) {
    if (!saved) return;
    setOutcome(say("edit.done"));
    if (placePart("key") === name) location.replace(keysLink({ key: name }));
  }

  return (
    <>
      <div class="card keys-stack">
        <ItemHeading back={keysLink()} subject={at}>
          <KeyText bytes={name} size={TITLE_BYTES_MAX} />
        </ItemHeading>
        <Progress of={present} />
        {present.data && at > 0n && (
          <Earlier
            key={String(at)}
            name={name}
            at={at}
            present={present.data.pair}
            onRestore={draft ? undefined : edit}
          />
        )}
        {present.data && at === 0n && !draft && (
          <Present pair={present.data.pair} onEdit={edit} onDeleted={() => setOutcome(say("delete.done"))} />
        )}
        {draft && <Editor name={name} draft={draft} onClose={onClose} />}
        {tooLargeAt === at && <Problem text={say("edit.tooLarge", { size: EDIT_KIB_MAX })} />}
        <p role="status" class="unseen">
          {outcome}
        </p>
      </div>
      {present.data && <History name={name} present={present.data} />}
    </>
  );
}

/** Opens the editor with this value. Its save replaces only the state `seen`. */
type Edit = (value: Bytes, seen: Pair | undefined) => void;

function Present({ pair, onEdit, onDeleted }: { pair?: Pair; onEdit: Edit; onDeleted(): void }) {
  const [doomed, setDoomed] = useState<Pair>();
  const shown = doomed ?? pair;
  const onDone = () => {
    setDoomed(undefined);
    onDeleted();
  };
  return (
    <>
      {shown ? <Version pair={shown} /> : <p>{say("key.missing")}</p>}
      {doomed ? (
        <Deletion pair={doomed} onDone={onDone} onCancel={() => setDoomed(undefined)} />
      ) : (
        <div class="keys-buttons">
          <button type="button" class="primary" onClick={() => onEdit(pair?.value ?? "", pair)}>
            {say(pair ? "key.edit" : "key.create")}
          </button>
          {pair && <Download pair={pair} />}
          {pair && (
            <button type="button" onClick={() => setDoomed(pair)}>
              {say("key.delete")}
            </button>
          )}
        </div>
      )}
    </>
  );
}

function Earlier(props: { name: Bytes; at: bigint; present?: Pair; onRestore?: Edit }) {
  const { name, at, present, onRestore } = props;
  // The present value is not on show here, so a write that arrives meanwhile is one that the user has not seen.
  const [seen] = useState(present);
  const earlier = usePolled<Reading>(String(at), async (signal, last) => last ?? readKey(name, at, true, signal));
  const pair = earlier.data?.pair;
  return (
    <>
      <p class="keys-note tone-plain">
        {say(earlier.data && !pair ? "key.missingThen" : "key.earlier")}{" "}
        <a href={keysLink({ key: name })}>{say("key.present")}</a>
      </p>
      <Progress of={earlier} />
      {pair && <Version pair={pair} present={present} />}
      {pair && onRestore && (
        <div class="keys-buttons">
          <button type="button" onClick={() => onRestore(pair.value, seen)}>
            {say("key.restore")}
          </button>
          <Download pair={pair} />
        </div>
      )}
    </>
  );
}

function Version({ pair, present }: { pair: Pair; present?: Pair }) {
  return (
    <>
      <ValueBlock bytes={pair.value} name={pair.key} label={say("value")} />
      <dl class="keys-facts">
        <Fact name={say("key.size")}>{pair.value.length.toLocaleString()}</Fact>
        <Fact name={say("key.version")}>{pair.version}</Fact>
        <Fact name={say("key.changed")}>{pair.changed}</Fact>
        <Fact name={say("key.created")}>{pair.created}</Fact>
        {pair.lease && (
          <Fact name={say("key.lease")}>
            <a class="bytes" href={`#/leases?id=${pair.lease}`}>
              {leaseName(pair.lease)}
            </a>
          </Fact>
        )}
      </dl>
      <Comparisons pair={pair} present={present} />
    </>
  );
}

/**
 * A button that saves a value as a file. The file's name is not the key, and its type is opaque, so no browser opens a
 * value as a page.
 */
function Download({ pair }: { pair: Pair }) {
  function save() {
    const bytes = Uint8Array.from(pair.value, (byte) => byte.charCodeAt(0));
    const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
    Object.assign(document.createElement("a"), { href, download: `value-${pair.changed}.bin` }).click();
    URL.revokeObjectURL(href);
  }
  return (
    <button type="button" onClick={save}>
      {say("key.download")}
    </button>
  );
}

// SPDX-License-Identifier: MIT
// A register and its versions (#/registers?key=K). The API has no list of registers, and the page sets none.

import { useState } from "preact/hooks";
import { type Bytes, fromEscaped, toEscaped } from "./bytes";
import { KeyText, ValueBlock, ValuePreview } from "./bytes-view";
import { Difference } from "./comparison";
import { EscapesHint, ItemHeading, ListAndItem, Pager, Progress, VERBATIM } from "./parts";
import { placePart } from "./place";
import { usePolled } from "./polling";
import { readRegister, type Version } from "./registers";
import { say } from "./say";
import { PAGE_VERSIONS } from "./versions";

const POLL_MS = 5000;

export function RegistersPage() {
  const name = placePart("key");
  const [text, setText] = useState(toEscaped(name));
  const open = (event: Event) => {
    event.preventDefault();
    location.assign(`#/registers?${new URLSearchParams({ key: toEscaped(fromEscaped(text).bytes) })}`);
  };
  const form = (
    <form class="keys-stack" onSubmit={open}>
      <h2 tabIndex={-1}>{say("registers.title")}</h2>
      <label class="keys-field">
        {say("registers.name")}
        <input value={text} onInput={(event) => setText(event.currentTarget.value)} required {...VERBATIM} />
      </label>
      <EscapesHint text={text} />
      <div class="keys-buttons">
        <button type="submit" class="primary">
          {say("registers.open")}
        </button>
      </div>
    </form>
  );
  return (
    <ListAndItem title={say("registers.title")} isOpen={name !== ""} list={form}>
      {name ? <Register key={name} name={name} /> : <p class="card muted">{say("registers.about")}</p>}
    </ListAndItem>
  );
}

function Register({ name }: { name: Bytes }) {
  const [ends, setEnds] = useState<bigint[]>([]);
  const [chosen, choose] = useState<bigint>();
  const end = ends.at(-1);
  const page = usePolled(String(end), (signal) => readRegister(name, end, PAGE_VERSIONS + 1, signal), POLL_MS);
  const versions = page.data?.slice(0, PAGE_VERSIONS) ?? [];
  const older = page.data?.[PAGE_VERSIONS];
  const index = Math.max(
    0,
    versions.findIndex(({ version }) => version === chosen),
  );
  const [shown, previous] = page.data?.slice(index) ?? [];
  const label = ({ version }: Version) => say("registers.version", { version: String(version) });
  return (
    <div class="card keys-stack">
      <ItemHeading back="#/registers">
        <KeyText bytes={name} />
      </ItemHeading>
      <Progress of={page} />
      {page.data?.length === 0 && <p>{say(ends.length > 0 ? "history.first" : "registers.missing")}</p>}
      {shown && <ValueBlock bytes={shown.value} label={say("value")} />}
      {shown && previous && (
        <Difference
          title={say("registers.since", { version: String(previous.version) })}
          before={previous.value}
          after={shown.value}
        />
      )}
      <ol class="keys-rows" aria-label={say("history.title")}>
        {versions.map((each) => (
          <li key={String(each.version)}>
            <button type="button" aria-current={each === shown} onClick={() => choose(each.version)}>
              <ValuePreview bytes={each.value} />
              <small>{label(each)}</small>
            </button>
          </li>
        ))}
      </ol>
      {(ends.length > 0 || older) && (
        <Pager
          words="history"
          back={ends.length > 0 && (() => setEnds(ends.slice(0, -1)))}
          forth={older && (() => setEnds([...ends, older.version]))}
        />
      )}
    </div>
  );
}

// SPDX-License-Identifier: MIT
// A register and its versions (#/registers?key=K). The API has no list of registers, and the page sets none.

import { useState } from "preact/hooks";
import { api, asApiError, type Int64, int } from "../api";
import { type Bytes, fromEscaped, toEscaped } from "./bytes";
import { KeyText, ValueBlock, ValuePreview } from "./bytes-view";
import { Difference } from "./comparison";
import { EscapesHint, ItemHeading, ListAndItem, Pager, Progress, VERBATIM } from "./parts";
import { placePart } from "./place";
import { usePolled } from "./polling";
import { say } from "./say";
import { PAGE_VERSIONS } from "./versions";

const NOT_FOUND = 5;
const OUT_OF_RANGE = 11;
const POLL_MS = 5000;

type Wire = { version?: Int64; value?: string };
type Version = { version: bigint; value: Bytes };

/** Returns the versions up to `last`, or up to the latest, newest first. */
async function readPage(name: Bytes, last: bigint | undefined, signal: AbortSignal): Promise<Version[]> {
  const key = btoa(name);
  try {
    const end = last ?? int((await api.read<{ found?: Wire }>("/v3/register/get", { key }, { signal })).found?.version);
    const from = end < PAGE_VERSIONS ? 0n : end - BigInt(PAGE_VERSIONS - 1);
    const found: Version[] = [];
    // The size of an answer is limited, so large versions need several requests.
    for (let next = from; next <= end;) {
      const request = { key, from: String(next), limit: Number(end - next) + 1 };
      const { versions = [] } = await api.read<{ versions?: Wire[] }>("/v3/register/history", request, { signal });
      if (versions.length === 0) break;
      found.push(...versions.map(({ version, value = "" }) => ({ version: int(version), value: atob(value) })));
      next = int(versions.at(-1)?.version) + 1n;
    }
    return found.filter(({ version }) => version <= end).reverse();
  } catch (error) {
    if ([NOT_FOUND, OUT_OF_RANGE].includes(asApiError(error).code)) return [];
    throw error;
  }
}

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
  const page = usePolled(String(ends.at(-1)), (signal) => readPage(name, ends.at(-1), signal), POLL_MS);
  const versions = page.data ?? [];
  const index = Math.max(
    0,
    versions.findIndex(({ version }) => version === chosen),
  );
  const [shown, previous] = versions.slice(index);
  const oldest = versions.at(-1)?.version ?? 0n;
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
      {(ends.length > 0 || oldest > 0n) && (
        <Pager
          words="history"
          back={ends.length > 0 && (() => setEnds(ends.slice(0, -1)))}
          forth={oldest > 0n && (() => setEnds([...ends, oldest - 1n]))}
        />
      )}
    </div>
  );
}

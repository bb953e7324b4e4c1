// SPDX-License-Identifier: MIT
// The versions of a key, newest first.
//
// Only a watch from the first revision finds deletions, and it never reports that it has found all. So the watch stays
// open, and the list grows with its findings. For the same reason, the page never says that the list is complete.

import { signal } from "@preact/signals";
import { useMemo, useState } from "preact/hooks";
import { type ApiError, api, int } from "../api";
import type { Bytes } from "./bytes";
import { ValuePreview } from "./bytes-view";
import { Pager, Problem, Progress } from "./parts";
import { keysLink, openRevision } from "./place";
import { usePolled, useTask } from "./polling";
import { say } from "./say";
import type { Reading } from "./store";
import { PAGE_VERSIONS, readVersions, type Version, type Versions } from "./versions";
import { Watch } from "./watch";

/**
 * The watch for deletions makes a member read the history of all keys. So in a store with more revisions than this, it
 * starts only at the user's request.
 */
const UNASKED_REVISIONS_MAX = 200_000n;
/** How often the page checks whether the key has changed, and so its history must be read again. The check is local. */
const STAMP_CHECK_MS = 200;

/** Watches the key's history for deletions. Returns those that the page of versions from the revision `from` needs. */
function useDeletions(key: Bytes, from: bigint, isWanted: boolean) {
  const [compacted, setCompacted] = useState(false);
  const [error, setError] = useState<ApiError>();
  const { watch, found } = useMemo(() => {
    const found = signal<bigint[]>([]);
    const watch = new Watch(api, { key: btoa(key), filters: ["NOPUT"] }, 1n, {
      onChanges(changes) {
        const revisions = changes.map((change) => int(change.mod_revision)).filter((at) => from === 0n || at <= from);
        found.value = [...found.value, ...revisions].slice(-PAGE_VERSIONS);
      },
      onCompacted: () => setCompacted(true),
      onState: setError,
    });
    return { watch, found };
  }, [key, from]);
  useTask(isWanted && watch, (aborted) => isWanted && watch.run(aborted));
  return { revisions: found.value, compacted, error };
}

export function History({ name, present }: { name: Bytes; present: Reading }) {
  const [starts, setStarts] = useState<bigint[]>([]);
  const [searches, setSearches] = useState(present.storeRevision <= UNASKED_REVISIONS_MAX);
  const from = starts.at(-1) ?? 0n;
  const deletions = useDeletions(name, from, searches);
  const stamp = `${from || present.pair?.changed} ${deletions.revisions.at(-1)}`;
  const versions = usePolled<Versions & { stamp: string }>(
    String(from),
    async (aborted, last) =>
      last?.stamp === stamp ? last : { stamp, ...(await readVersions(name, from, deletions.revisions, aborted)) },
    STAMP_CHECK_MS,
  );
  const { list = [], end } = versions.data ?? {};
  const isCompacted = end === "compacted" || (end === "absent" && deletions.compacted);
  const mayGrow = searches && !deletions.error && (end === "absent" || list.some(({ until }) => until === undefined));
  return (
    <div class="card keys-stack">
      <div class="keys-bar">
        <h2 tabIndex={-1}>{say("history.title")}</h2>
        {(starts.length > 0 || typeof end === "bigint") && (
          <Pager
            words="history"
            back={starts.length > 0 && (() => setStarts(starts.slice(0, -1)))}
            forth={typeof end === "bigint" && (() => setStarts([...starts, end]))}
          />
        )}
      </div>
      <Progress of={versions} />
      <ol class="keys-rows" aria-label={say("history.title")}>
        {list.map((version) => (
          <Row key={String(version.changed)} name={name} version={version} present={present} />
        ))}
      </ol>
      {mayGrow && <p class="muted">{say("history.growing")}</p>}
      {isCompacted && <p class="muted">{say("history.compacted")}</p>}
      {end === "absent" && <Problem text={deletions.error && say("history.incomplete")} />}
      {end === "absent" && !searches && (
        <button type="button" onClick={() => setSearches(true)}>
          {say("history.search")}
        </button>
      )}
    </div>
  );
}

function Row({
  name,
  version: { changed, until, value },
  present,
}: {
  name: Bytes;
  version: Version;
  present: Reading;
}) {
  const revision = <small>{say("revision", { revision: String(changed) })}</small>;
  const at = changed === present.pair?.changed ? 0n : until;
  return (
    <li>
      {at === undefined ? (
        <div>
          <i class="tone-bad toned">{say("deleted")}</i>
          {revision}
        </div>
      ) : (
        <a href={keysLink({ key: name, at: at ? String(at) : "" })} aria-current={at === openRevision()}>
          {value === undefined ? <i>{say("history.open")}</i> : <ValuePreview bytes={value} />}
          {revision}
        </a>
      )}
    </li>
  );
}

// SPDX-License-Identifier: MIT
// The keys of a search as folders with sizes, and the path to a folder.

import { bytes, count } from "../format";
import { useRemembered } from "../route";
import type { Bytes } from "./bytes";
import { KeyText } from "./bytes-view";
import { KeyList } from "./key-list";
import { Pager, Progress } from "./parts";
import { keysLink, placePart, searchedSpan } from "./place";
import { POLL_MS, usePolled } from "./polling";
import { say } from "./say";
import { type Entry, foldersOf, readLevel } from "./usage";

export function Path({ prefix, link }: { prefix: Bytes; link(prefix: Bytes): string }) {
  const folders = foldersOf(prefix);
  const filter = prefix.slice(folders.at(-1)?.length);
  return (
    <nav class="keys-path" aria-label={say("folders.path")}>
      <a href={link("")}>{say("span.all")}</a>
      {folders.map((folder, index) => (
        <a key={folder} href={link(folder)}>
          <KeyText bytes={folder.slice(folders[index - 1]?.length)} size={48} />
        </a>
      ))}
      {filter && (
        <a href={link(prefix)}>
          <KeyText bytes={filter} size={48} />*
        </a>
      )}
    </nav>
  );
}

/**
 * Returns the link to a folder or key. If the member has truncated a key's name, it links to a search for that prefix.
 */
export const entryLink = ({ name, depth, isCut }: Entry) =>
  keysLink(depth > 0 || isCut ? { prefix: name, end: "" } : { key: name });

export function FolderList({ prefix }: { prefix: Bytes }) {
  const [starts, setStarts] = useRemembered<Bytes[]>("folderPages", []);
  const from = starts.at(-1) ?? "";
  const level = usePolled(from, (signal) => readLevel(prefix, from, signal), POLL_MS, Infinity);
  const { entries = [], next } = level.data ?? {};
  const known = foldersOf(prefix).at(-1)?.length;
  // Fall back to the plain list of keys. It explains missing rights, and works with members of older releases.
  if (level.error?.kind === "denied" || level.error?.kind === "refused") return <KeyList span={searchedSpan()} />;
  return (
    <>
      <Progress of={level} />
      {level.data && entries.length === 0 && (
        <p class="muted">{say(from ? "list.noMore" : prefix ? "list.noMatch" : "list.empty")}</p>
      )}
      <ul class="keys-rows keys-folders" aria-label={say("list.title")}>
        {entries.map((entry) => (
          <li key={entry.name}>
            <a href={entryLink(entry)} aria-current={entry.depth === 0 && entry.name === placePart("key")}>
              <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
                {entry.depth > 0 && <path d="M1.5 3h4.5l1.5 2h7v8h-13z" />}
              </svg>
              <KeyText bytes={entry.name.slice(known) || entry.name} />
              {entry.depth > 0 && (
                <small>{say(entry.keys === 1 ? "folders.key" : "folders.keys", { count: count(entry.keys) })}</small>
              )}
              <small class="keys-size">{bytes(entry.live)}</small>
            </a>
          </li>
        ))}
      </ul>
      {(from || next) && (
        <Pager
          words="page"
          back={from !== "" && (() => setStarts(starts.slice(0, -1)))}
          forth={next !== undefined && (() => setStarts([...starts, next]))}
        />
      )}
    </>
  );
}

// SPDX-License-Identifier: MIT
// The page of keys: the search, the open key, and live changes.

import { useEffect, useRef, useState } from "preact/hooks";
import { useRemembered } from "../route";
import { fromEscaped, toEscaped } from "./bytes";
import { NewKey } from "./editor";
import { FolderList, Path } from "./folders";
import { KeyCard } from "./key-card";
import { KeyList } from "./key-list";
import { LiveChanges } from "./live-changes";
import { EscapesHint, ListAndItem, StaleNote, VERBATIM } from "./parts";
import { keysLink, placePart, searchedSpan } from "./place";
import { say } from "./say";
import { spaceLink } from "./space-page";
import { NAME_BYTES_MAX } from "./usage";

const TYPING_MS = 250;

export function KeysPage() {
  const key = placePart("key");
  const isNew = placePart("new") !== "";
  const prefix = placePart("prefix");
  const [isFlat, setFlat] = useRemembered("isFlat", false);
  const hasFolders = !placePart("end") && prefix.length < NAME_BYTES_MAX;
  const list = (
    <>
      <div class="keys-heading">
        <h2 tabIndex={-1}>{say("list.title")}</h2>
        <button type="button" onClick={() => location.assign(keysLink({ new: "1" }))}>
          {say("new.title")}
        </button>
      </div>
      <Search />
      <div class="keys-bar">
        <Path prefix={prefix} link={(folder) => keysLink({ prefix: folder, end: "" })} />
        {hasFolders && (
          <div class="keys-formats">
            <button type="button" aria-pressed={isFlat} onClick={() => setFlat(!isFlat)}>
              {say("folders.flat")}
            </button>
          </div>
        )}
      </div>
      {hasFolders && !isFlat ? (
        <FolderList key={prefix} prefix={prefix} />
      ) : (
        <KeyList key={keysLink()} span={searchedSpan()} />
      )}
      <a href={spaceLink(prefix)}>{say("folders.space")}</a>
    </>
  );
  return (
    <>
      <StaleNote />
      <ListAndItem title={say("title")} isOpen={isNew || key !== ""} list={list}>
        {isNew && <NewKey />}
        {!isNew && key && <KeyCard key={key} name={key} />}
        <LiveChanges span={searchedSpan()} />
      </ListAndItem>
    </>
  );
}

/** Searches while the user types. */
function Search() {
  const prefix = placePart("prefix");
  const [text, setText] = useState(toEscaped(prefix));
  const typed = fromEscaped(text).bytes;
  const sent = useRef(prefix);

  useEffect(() => {
    if (prefix !== sent.current) setText(toEscaped(prefix));
    sent.current = prefix;
  }, [prefix]);
  useEffect(() => {
    if (typed === sent.current) return;
    const timer = setTimeout(() => {
      sent.current = typed;
      const open = { key: placePart("key"), new: placePart("new"), lease: placePart("lease") };
      location.replace(keysLink({ prefix: typed, end: "", ...open }));
    }, TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);

  return (
    <>
      <label class="keys-field">
        {say("list.prefix")}
        <input type="search" value={text} onInput={(event) => setText(event.currentTarget.value)} {...VERBATIM} />
      </label>
      <EscapesHint text={text} />
    </>
  );
}

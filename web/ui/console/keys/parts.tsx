// SPDX-License-Identifier: MIT
// The pieces that the pages for keys and leases share.

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Icon } from "../../shared/icon";
import { monitor } from "../live";
import type { Polled } from "./polling";
import { say } from "./say";
import { isCompacted } from "./store";
import "./keys.css";
import "./values.css";

/** Returns a ref whose element takes the focus when it appears, and whenever `subject` changes. */
export function useFocus<Target extends HTMLElement>(subject?: unknown) {
  const target = useRef<Target>(null);
  useLayoutEffect(() => target.current?.focus(), [subject]);
  return target;
}

/** A list beside the open item. A narrow window shows one of the two. */
export function ListAndItem(props: {
  title: string;
  isOpen: boolean;
  list: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <div class="keys-page" data-open={props.isOpen}>
      <h1 class="unseen">{props.title}</h1>
      <div class="card keys-stack keys-list">{props.list}</div>
      <div class="keys-stack">{props.children}</div>
    </div>
  );
}

export function ItemHeading(props: { back: string; subject?: unknown; children: ComponentChildren }) {
  return (
    <div class="keys-heading">
      <h2 ref={useFocus<HTMLHeadingElement>(props.subject)} tabIndex={-1}>
        {props.children}
      </h2>
      <a class="with-icon" href={props.back}>
        <Icon name="close" />
        {say("close")}
      </a>
    </div>
  );
}

export function Problem({ text }: { text?: string }) {
  return text ? (
    <p role="alert" class="keys-note tone-bad">
      {text}
    </p>
  ) : null;
}

export function Progress({ of: { data, error } }: { of: Polled<unknown> }) {
  if (!error) return data ? null : <p class="muted">{say("loading")}</p>;
  if (data) return <Problem text={say("outdated")} />;
  return <Problem text={isCompacted(error) ? say("key.compacted") : error.message} />;
}

type Turn = false | undefined | (() => void);

/**
 * The buttons that turn pages. A disabled button stays focusable, so it keeps the focus when the user reaches the last
 * page.
 */
export function Pager({ words, back, forth }: { words: "page" | "history"; back: Turn; forth: Turn }) {
  return (
    <div class="keys-buttons">
      <button type="button" aria-disabled={!back} onClick={back || undefined}>
        {say(`${words}.back`)}
      </button>
      <button type="button" aria-disabled={!forth} onClick={forth || undefined}>
        {say(`${words}.forth`)}
      </button>
    </div>
  );
}

/** Returns one page of a list, and the bar that turns the pages. */
export function usePages<Item>(all: readonly Item[], size: number) {
  const [wanted, setPage] = useState(0);
  const pages = Math.ceil(all.length / size);
  const page = Math.max(0, Math.min(wanted, pages - 1));
  const items = all.slice(page * size, (page + 1) * size);
  const place = { first: page * size + 1, last: page * size + items.length, count: all.length.toLocaleString() };
  const bar = pages > 1 && (
    <div class="keys-bar">
      <p class="muted">{say("page.place", place)}</p>
      <Pager
        words="page"
        back={page > 0 && (() => setPage(page - 1))}
        forth={page + 1 < pages && (() => setPage(page + 1))}
      />
    </div>
  );
  return { items, bar };
}

/** Warns that the keys may be out of date while the cluster has no leader. A member then serves its local copy. */
export function StaleNote() {
  const view = monitor.view.value;
  return view && !view.leader ? <p class="keys-note tone-warn">{say("leaderless")}</p> : null;
}

export function Fact({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

/**
 * Explains the escapes when the user types a backslash into a field for a key. Such a field always interprets escapes.
 */
export function EscapesHint({ text }: { text: string }) {
  return text.includes("\\") ? (
    <p role="status" class="muted">
      {say("key.notation")}
    </p>
  ) : null;
}

/** The attributes that keep a phone from correcting keys and values as the user types. */
export const VERBATIM = { autocomplete: "off", autocapitalize: "off", autoCorrect: "off", spellcheck: false } as const;

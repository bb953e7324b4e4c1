// SPDX-License-Identifier: MIT
// The keys of a search, a page at a time.

import { api } from "../api";
import { useRemembered } from "../route";
import { type Bytes, prefixEnd, toEscaped } from "./bytes";
import { KeyText } from "./bytes-view";
import type { Span } from "./pairs";
import { Pager, Progress } from "./parts";
import { keysLink, placePart } from "./place";
import { usePolled } from "./polling";
import { say } from "./say";
import { type Listing, listKeys, PAGE_KEYS, readableSpans } from "./store";

const RIGHTS_POLL_MS = 5000;

export function KeyList({ span }: { span: Span }) {
  const [starts, setStarts] = useRemembered<Bytes[]>("keyPages", []);
  const from = starts.at(-1) ?? span.from;
  const listing = usePolled(from, (signal) => listKeys({ ...span, from }, signal));
  const { pairs = [], next } = listing.data ?? {};
  const open = placePart("key");
  if (listing.error?.kind === "denied") return <ReadableSpans />;
  return (
    <>
      {placePart("end") && <p>{spanText(span)}</p>}
      <div class="keys-bar">
        <p class="muted">{listing.data && summary(listing.data, starts.length * PAGE_KEYS, span)}</p>
        {(starts.length > 0 || next) && (
          <Pager
            words="page"
            back={starts.length > 0 && (() => setStarts(starts.slice(0, -1)))}
            forth={next !== undefined && (() => setStarts([...starts, next]))}
          />
        )}
      </div>
      <Progress of={listing} />
      <ul class="keys-rows" aria-label={say("list.title")}>
        {pairs.map(({ key, lease }) => (
          <li key={key}>
            <a href={keysLink({ key })} aria-current={key === open}>
              <KeyText bytes={key} />
              {lease && <small>{say("key.lease")}</small>}
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}

function summary({ pairs, count }: Listing, before: number, span: Span): string {
  if (count === 0 && before > 0) return say("list.noMore");
  if (count === 0) return say(span.from ? "list.noMatch" : "list.empty");
  return say("page.place", {
    first: before + 1,
    last: before + pairs.length,
    count: (before + count).toLocaleString(),
  });
}

export const spanLink = ({ from, end }: Span) => keysLink({ prefix: from, end: end === prefixEnd(from) ? "" : end });

export function spanText({ from, end }: Span): string {
  const parts = { from: toEscaped(from), end: toEscaped(end) };
  if (end === "\0" && from <= "\0") return say("span.all");
  if (end === prefixEnd(from)) return say("span.prefix", parts);
  if (end === `${from}\0`) return say("span.one", parts);
  return say(end === "\0" ? "span.open" : "span.range", parts);
}

/**
 * Lists the ranges that the user may read. It replaces a search that the store has refused because a part of it is
 * forbidden.
 */
function ReadableSpans() {
  const user = api.session.login.value?.user ?? "";
  const spans = usePolled<Span[]>(user, (signal) => readableSpans(user, signal), RIGHTS_POLL_MS);
  return (
    <>
      <p role="status" class="keys-note tone-warn">
        {say(spans.data?.length === 0 ? "list.noRights" : "list.denied")}
      </p>
      <Progress of={spans} />
      <ul class="keys-rows">
        {spans.data?.map((span) => (
          <li>
            <a href={spanLink(span)}>{spanText(span)}</a>
          </li>
        ))}
      </ul>
    </>
  );
}

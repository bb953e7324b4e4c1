// SPDX-License-Identifier: MIT
// The changes between two versions of a value, in the best format that fits both.

import { useMemo, useState } from "preact/hooks";
import { type Bytes, head } from "./bytes";
import { Pieces } from "./bytes-view";
import { type DiffLine, diff } from "./diff";
import { formatsOf, render } from "./formats";
import type { Pair } from "./pairs";
import { Progress } from "./parts";
import { usePolled } from "./polling";
import { say } from "./say";
import { type Reading, readKey } from "./store";

const LINES_MAX = 400;
const CHANGE_BYTES_MAX = 1024;
const CONTEXT_BYTES = 120;

/**
 * Offers to compare a value with its previous version. If `pair` is an earlier version, `present` is the current one,
 * and is offered too.
 */
export function Comparisons({ pair, present }: { pair: Pair; present?: Pair }) {
  const [open, setOpen] = useState<"previous" | "present">();
  const button = (which: "previous" | "present") => (
    <button type="button" aria-pressed={open === which} onClick={() => setOpen(open === which ? undefined : which)}>
      {say(`diff.${which}`)}
    </button>
  );
  const hasPrevious = pair.version > 1n;
  if (!hasPrevious && !present) return null;
  return (
    <>
      <div class="keys-formats keys-compare">
        {hasPrevious && button("previous")}
        {present && button("present")}
      </div>
      {open === "previous" && hasPrevious && <SincePrevious pair={pair} />}
      {open === "present" && present && <Revisions before={pair} after={present} />}
    </>
  );
}

function SincePrevious({ pair }: { pair: Pair }) {
  const at = pair.changed - 1n;
  const previous = usePolled<Reading>(String(at), async (signal, last) => last ?? readKey(pair.key, at, true, signal));
  return previous.data?.pair ? <Revisions before={previous.data.pair} after={pair} /> : <Progress of={previous} />;
}

function Revisions({ before, after }: { before: Pair; after: Pair }) {
  const title = say("diff.title", { before: String(before.changed), after: String(after.changed) });
  return <Difference title={title} before={before.value} after={after.value} />;
}

export function Difference({ title, before, after }: { title: string; before: Bytes; after: Bytes }) {
  const lines = useMemo(() => {
    const fitting = formatsOf(before);
    const common = formatsOf(after).filter((format) => fitting.includes(format));
    // Use the first format that shows a difference. A format may hide a change, such as one of white space in JSON.
    for (const format of common) {
      const found = diff(render(before, format), render(after, format));
      if (found.length > 0) return found;
    }
    return [];
  }, [before, after]);
  return (
    <>
      <p class="muted">{title}</p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long list. */}
      <section class="keys-value keys-diff" aria-label={title} tabIndex={0}>
        {lines.length === 0 && <i>{say("diff.equal")}</i>}
        {lines.slice(0, LINES_MAX).map((line) => (
          <Line line={line} />
        ))}
        {lines.length > LINES_MAX && <i>{say("diff.cut", { count: lines.length - LINES_MAX })}</i>}
      </section>
    </>
  );
}

function Line({ line }: { line: DiffLine }) {
  if (line.sign === "gap") return <div class="muted">{say("diff.gap", { count: line.count })}</div>;
  const { sign, text, changed: [from, to] = [0, sign === " " ? 0 : text.length] } = line;
  const start = from > CONTEXT_BYTES ? head(text, from - CONTEXT_BYTES).length : 0;
  const Change = sign === "+" ? "ins" : "del";
  return (
    <div data-sign={sign}>
      <span class="bytes">
        {sign} {start > 0 && "…"}
      </span>
      <Pieces bytes={text.slice(start, from)} size={CONTEXT_BYTES} shape="block" />
      {to > from && (
        <Change>
          <Pieces bytes={text.slice(from, to)} size={CHANGE_BYTES_MAX} shape="block" />
        </Change>
      )}
      <Pieces bytes={text.slice(to)} size={CONTEXT_BYTES} shape="block" />
    </div>
  );
}

// SPDX-License-Identifier: MIT
// Shows keys and values as text. Escapes have a frame, so they differ from text that only looks like an escape.

import { useMemo, useState } from "preact/hooks";
import { type Bytes, fromText, head, type Shape, toPieces } from "./bytes";
import { type Format, formatsOf, render } from "./formats";
import { type Resource, resourceOf } from "./kubernetes";
import { PREVIEW_BYTES } from "./pairs";
import { say } from "./say";

const KEY_BYTES_MAX = 256;
const VALUE_BYTES_MAX = 16_384;
/** The limit for showing a formatted value. It is higher than that for a raw one, because indentation adds bytes. */
const RENDERED_BYTES_MAX = 4 * VALUE_BYTES_MAX;

const marked = (bytes: Bytes, shape: Shape) =>
  toPieces(bytes, shape).map(({ text, isEscape }) => (isEscape ? <mark>{text}</mark> : text));

export function Pieces({ bytes, size, shape }: { bytes: Bytes; size: number; shape: Shape }) {
  return useMemo(() => {
    const shown = head(bytes, size);
    return (
      <bdi class="bytes" dir="ltr" translate={false}>
        {marked(shown, shape)}
        {shown.length < bytes.length && <span class="muted">…</span>}
      </bdi>
    );
  }, [bytes, size, shape]);
}

/** Shows a text from a member with escapes, because it may quote a user's bytes. */
export function PlainText({ text }: { text: string }) {
  return (
    <bdi class="plain-text" dir="ltr">
      {marked(fromText(text), "line")}
    </bdi>
  );
}

export function KeyText({ bytes, size = KEY_BYTES_MAX }: { bytes: Bytes; size?: number }) {
  return <Pieces bytes={bytes} size={size} shape="line" />;
}

const titleOf = ({ kind, name }: Resource) => [kind, name].filter(Boolean).join(" ");

export function ValuePreview({ bytes }: { bytes: Bytes }) {
  const resource = useMemo(() => resourceOf("", bytes), [bytes]);
  if (resource?.cipher) return <i>{say("value.encrypted")}</i>;
  if (!bytes) return <i>{say("value.empty")}</i>;
  return <Pieces bytes={resource ? titleOf(resource) : bytes} size={PREVIEW_BYTES} shape="line" />;
}

/** Shows a value, with a button for each format that fits. `name` is the value's key. */
export function ValueBlock({ bytes, label, name = "" }: { bytes: Bytes; label: string; name?: Bytes }) {
  const [wanted, setFormat] = useState<Format>();
  const formats = useMemo(() => formatsOf(bytes), [bytes]);
  const resource = useMemo(() => resourceOf(name, bytes), [name, bytes]);
  const format = wanted && formats.includes(wanted) ? wanted : formats[0];
  const isRaw = format === "text" || format === "hex";
  const text = useMemo(() => render(isRaw ? head(bytes, VALUE_BYTES_MAX) : bytes, format), [bytes, format]);
  const size = isRaw ? text.length : RENDERED_BYTES_MAX;
  return (
    <>
      {bytes && (
        <div class="keys-bar">
          {resource && <ResourceLine resource={resource} />}
          <div class="keys-formats">
            {(["fields", "json", "text", "hex"] as const)
              .filter((each) => formats.includes(each))
              .map((each) => (
                <button key={each} type="button" aria-pressed={each === format} onClick={() => setFormat(each)}>
                  {say(`format.${each}`)}
                </button>
              ))}
          </div>
        </div>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long value. */}
      <section class="keys-value" data-format={format} aria-label={label} tabIndex={0}>
        {bytes ? <Pieces bytes={text} size={size} shape="block" /> : <i>{say("value.empty")}</i>}
      </section>
      {(isRaw ? bytes.length > VALUE_BYTES_MAX : text.length > size) && (
        <p class="muted">{say("value.cut", { size: (isRaw ? VALUE_BYTES_MAX : size) / 1024 })}</p>
      )}
    </>
  );
}

function ResourceLine({ resource }: { resource: Resource }) {
  return (
    <p>
      <span class="muted">{say("value.kubernetes")} </span>
      <b>
        <KeyText bytes={titleOf(resource)} />
      </b>{" "}
      <span class="muted">
        {resource.cipher ? (
          say("value.cipher", { cipher: resource.cipher })
        ) : (
          <KeyText bytes={resource.apiVersion ?? ""} />
        )}
      </span>
    </p>
  );
}

// SPDX-License-Identifier: MIT
// Users' bytes as text. Escapes have a frame, so they differ from text that only looks like one.

import { useMemo } from "preact/hooks";
import { type Bytes, head, type Shape, toPieces } from "./bytes";
import { PREVIEW_BYTES } from "./pairs";
import { say } from "./say";

const KEY_BYTES_MAX = 256;
const VALUE_BYTES_MAX = 16_384;

function Pieces({ bytes, size, shape }: { bytes: Bytes; size: number; shape: Shape }) {
  return useMemo(() => {
    const shown = head(bytes, size);
    return (
      <bdi class="bytes" dir="ltr" translate={false}>
        {toPieces(shown, shape).map(({ text, isEscape }) => (isEscape ? <mark>{text}</mark> : text))}
        {shown.length < bytes.length && <span class="muted">…</span>}
      </bdi>
    );
  }, [bytes, size, shape]);
}

export function KeyText({ bytes, size = KEY_BYTES_MAX }: { bytes: Bytes; size?: number }) {
  return <Pieces bytes={bytes} size={size} shape="line" />;
}

export function ValuePreview({ bytes }: { bytes: Bytes }) {
  return bytes ? <Pieces bytes={bytes} size={PREVIEW_BYTES} shape="line" /> : <i>{say("value.empty")}</i>;
}

export function ValueBlock({ bytes, label }: { bytes: Bytes; label: string }) {
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a long value. */}
      <section class="keys-value" aria-label={label} tabIndex={0}>
        {bytes ? <Pieces bytes={bytes} size={VALUE_BYTES_MAX} shape="block" /> : <i>{say("value.empty")}</i>}
      </section>
      {bytes.length > VALUE_BYTES_MAX && <p class="muted">{say("value.cut", { size: VALUE_BYTES_MAX / 1024 })}</p>}
    </>
  );
}

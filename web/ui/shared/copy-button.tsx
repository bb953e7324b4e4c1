// SPDX-License-Identifier: MIT
// A button that copies a text to the clipboard, also on plain http.

import { useEffect, useState } from "preact/hooks";
import english from "../words/en/shared.json" with { type: "json" };
import { Icon } from "./icon";
import { words } from "./words";

const say = words("shared", english);
const CONFIRMATION_MS = 2500;

interface Props {
  text: string | (() => string);
  label?: string;
  /** A text that appears after the copy, and stays until the button loses the focus. */
  warning?: string;
}

export function CopyButton({ text, label = say("copy"), warning }: Props) {
  const [isWarning, setWarning] = useState(false);
  const [isCopied, setCopied] = useState(false);
  useEffect(() => {
    if (!isCopied) return;
    const timer = setTimeout(() => setCopied(false), CONFIRMATION_MS);
    return () => clearTimeout(timer);
  }, [isCopied]);

  async function onClick(event: MouseEvent) {
    (event.currentTarget as HTMLElement).focus(); // Safari gives no focus to a clicked button
    const value = typeof text === "string" ? text : text();
    if (await copy(value)) setCopied(true);
    else prompt(say("copy.refused"), value);
    setWarning(warning !== undefined);
  }

  return (
    <span class="copy-button">
      <button type="button" class="with-icon" onClick={onClick} onBlur={() => setWarning(false)}>
        <Icon name={isCopied ? "check" : "copy"} />
        <span>{label}</span>
      </button>
      <span class="unseen" aria-live="polite">
        {isCopied && say("copy.done")}
      </span>
      {isWarning && (
        <span class="copy-warning card" role="alert">
          {warning}
        </span>
      )}
    </span>
  );
}

async function copy(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyByCommand(text);
  }
}

/** Copies a text where navigator.clipboard is missing. Browsers offer that only on https and localhost. */
function copyByCommand(text: string): boolean {
  const fill = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", fill);
  const isCopied = document.execCommand("copy");
  document.removeEventListener("copy", fill);
  return isCopied;
}

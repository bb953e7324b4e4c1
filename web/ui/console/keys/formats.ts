// SPDX-License-Identifier: MIT
// The formats in which a value can be shown. Each returns bytes, which the page then escapes like a raw value.

import { type Bytes, head, toPieces } from "./bytes";
import { hasEnvelope, outline } from "./kubernetes";

export type Format = "fields" | "json" | "text" | "hex";

/** The white space of JSON on one line: after each comma and colon, and at the end. */
export interface LineStyle {
  space: "" | " ";
  end: "" | "\n";
}

const SAMPLE_BYTES = 1024;
const INDENTS_MAX = 32;

export function isJson(value: Bytes): boolean {
  try {
    return /^\s*[{[]/.test(value) && Boolean(JSON.parse(value));
  } catch {
    return false;
  }
}

/** Returns the formats that fit, the best first. */
export function formatsOf(value: Bytes): [Format, ...Format[]] {
  if (hasEnvelope(value)) return ["fields", "text", "hex"];
  if (isJson(value)) return ["json", "text", "hex"];
  const pieces = toPieces(head(value, SAMPLE_BYTES), "block");
  const raw = pieces.flatMap(({ text, isEscape }) => (isEscape && text.match(/\\x/g)) || []).length;
  return raw > Math.min(value.length, SAMPLE_BYTES) / 8 ? ["hex", "text"] : ["text", "hex"];
}

/**
 * Changes only the white space of JSON. Parsing would round large numbers, and drop a repeated name. Without `space`, it
 * indents.
 */
function layOut(json: Bytes, space?: LineStyle["space"]): Bytes {
  const parts: Bytes[] = [];
  let depth = 0;
  const line = () => (space === undefined ? `\n${"  ".repeat(Math.min(depth, INDENTS_MAX))}` : "");
  const tokens = /[{[]\s*[}\]]|[{}[\],:"]|[^\s{}[\],:"]+/g;
  for (let match = tokens.exec(json); match; match = tokens.exec(json)) {
    const [token] = match;
    if (token === '"') {
      let end = tokens.lastIndex;
      while (end < json.length && json[end] !== '"') end += json[end] === "\\" ? 2 : 1;
      tokens.lastIndex = end + 1;
      parts.push(json.slice(match.index, end + 1));
    } else if (token === "{" || token === "[") {
      depth++;
      parts.push(token + line());
    } else if (token === "}" || token === "]") {
      depth--;
      parts.push(line() + token);
    } else
      parts.push(token === "," ? `,${space ?? line()}` : token === ":" ? `:${space ?? " "}` : token.replace(/\s/g, ""));
  }
  return parts.join("");
}

export const indent = (json: Bytes) => layOut(json);
export const onOneLine = (json: Bytes, { space, end }: LineStyle) => layOut(json, space) + end;

/** Returns the style with which onOneLine() gives exactly this value, if there is one. */
export function lineStyleOf(value: Bytes): LineStyle | undefined {
  const end = value.endsWith("\n") ? "\n" : "";
  const styles = (["", " "] as const).map((space) => ({ space, end }) as const);
  return isJson(value) ? styles.find((style) => onOneLine(value, style) === value) : undefined;
}

function dump(value: Bytes): Bytes {
  const lines: Bytes[] = [];
  for (let at = 0; at < value.length; at += 16) {
    const row = value.slice(at, at + 16);
    const digits = Array.from(row, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
    lines.push(`${at.toString(16).padStart(6, "0")}  ${digits.padEnd(47)}  ${row.replace(/[^ -~]/g, ".")}`);
  }
  return lines.join("\n");
}

/** Returns the value in this format, which must be one of formatsOf(value). */
export function render(value: Bytes, format: Format): Bytes {
  if (format === "fields") return outline(value);
  if (format === "json") return indent(value);
  return format === "hex" ? dump(value) : value;
}

// SPDX-License-Identifier: MIT
// Keys and values are any bytes. Their written form is UTF-8 text, with escapes for all that a reader could not see:
//
//   \xff       a byte                 \n \r \t   as in C
//   \u{202e}   a character            \\         a backslash

/** One character for each byte, as atob() returns them. Such strings compare as the store compares keys. */
export type Bytes = string;

/**
 * Where bytes are shown. In a "line", tabs, line ends and outer spaces are escaped too. A "field" for editing keeps the
 * spaces and joiners of ordinary text.
 */
export type Shape = "line" | "block" | "field";

export interface Piece {
  text: string;
  isEscape: boolean;
}

/** Matches a bounded run of well-formed UTF-8, or one other byte. */
const UTF8 =
  /((?:[^\x80-\xff]|(?:[\xc2-\xdf]|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|(?:[\xe1-\xec\xee\xef]|\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf]){1,65536})|./gs;
/** Matches a selector, joiner or tag that shapes an emoji, and so is seen. */
const IN_EMOJI = [
  /(?<=\p{ExtPict})[\ufe0e\ufe0f]/u,
  /\ufe0f(?=\u20e3)/u,
  /(?<=[\p{ExtPict}\p{EMod}]\ufe0f?)\u200d(?=\p{ExtPict})/u,
  /(?<=\u{1f3f4}[\u{e0061}-\u{e007a}]{0,5})[\u{e0061}-\u{e007a}\u{e007f}]/u,
]
  .map(({ source }) => source)
  .join("|");
const unseen = (except: string) => String.raw`(?=[\p{C}\p{Z}\p{DI}])(?!${IN_EMOJI}|${except}).`;
const UNSEEN: Record<Shape, RegExp> = {
  line: new RegExp(`(^ | $|${unseen(" ")})`, "su"),
  block: new RegExp(`(${unseen("[ \n\t]")})`, "su"),
  field: new RegExp(`(${unseen(String.raw`[\n\t\p{Zs}\p{Join_Control}\p{VS}]`)})`, "su"),
};
const NAMED: Record<string, string> = { "\n": "\\n", "\r": "\\r", "\t": "\\t", "\\": "\\\\" };
const MEANINGS = new Map(Object.entries(NAMED).map(([character, name]) => [name, character]));
const NOT_ASCII = /[\u0080-\u{10ffff}]{1,4096}/gu;

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
const encoder = new TextEncoder();

export function fromText(text: string): Bytes {
  return text.replace(NOT_ASCII, (run) => String.fromCharCode(...encoder.encode(run)));
}

function decode(run: Bytes): string {
  return run.replace(/[\x80-\xff]+/g, (high) => decoder.decode(Uint8Array.from(high, (byte) => byte.charCodeAt(0))));
}

function escapeByte(byte: Bytes): string {
  return NAMED[byte] ?? `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
}

function escapeCharacter(character: string): string {
  return character < "\x80" ? escapeByte(character) : `\\u{${character.codePointAt(0)?.toString(16)}}`;
}

/** Splits bytes into text and escapes, which alternate. Backslashes stay in the text. */
export function toPieces(bytes: Bytes, shape: Shape): Piece[] {
  const pieces: Piece[] = [];
  const add = (text: string, isEscape: boolean) => {
    const last = pieces.at(-1);
    if (last?.isEscape === isEscape) last.text += text;
    else if (text) pieces.push({ text, isEscape });
  };
  for (const [match, run] of bytes.matchAll(UTF8)) {
    if (run === undefined) add(escapeByte(match), true);
    else {
      for (const [index, part] of decode(run).split(UNSEEN[shape]).entries()) {
        if (index % 2 === 0) add(part, false);
        else add(escapeCharacter(part), true);
      }
    }
  }
  return pieces;
}

/** Returns the text if it needs no escape, so that a text area keeps it byte for byte. */
export function toPlain(bytes: Bytes): string | undefined {
  const pieces = toPieces(bytes, "field");
  return pieces.some(({ isEscape }) => isEscape) ? undefined : (pieces[0]?.text ?? "");
}

export function toEscaped(bytes: Bytes, shape: Shape = "line"): string {
  return toPieces(bytes, shape)
    .map(({ text, isEscape }) => (isEscape ? text : text.replaceAll("\\", "\\\\")))
    .join("");
}

function meaningOf(sequence: string): Bytes | undefined {
  if (sequence.length <= 2) return MEANINGS.get(sequence);
  const code = Number.parseInt(sequence.replace(/^\\(x|u\{)/, ""), 16);
  if (sequence[1] === "x") return String.fromCharCode(code);
  return code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? undefined : fromText(String.fromCodePoint(code));
}

/**
 * Parses text with escapes. `wrong` is the first backslash that begins no escape, with its letter. Such a backslash
 * stays in the bytes.
 */
export function fromEscaped(text: string): { bytes: Bytes; wrong?: string } {
  let wrong: string | undefined;
  const bytes = fromText(text).replace(/\\(?:x[\da-fA-F]{2}|u\{[\da-fA-F]{1,6}\}|[!-~]?)/g, (sequence) => {
    const meaning = meaningOf(sequence);
    if (meaning === undefined) wrong ??= sequence;
    return meaning ?? sequence;
  });
  return { bytes, wrong };
}

/** Returns the first bytes, without cutting a character in two. */
export function head(bytes: Bytes, size: number): Bytes {
  return bytes.slice(0, size) + (/^[\x80-\xbf]*/.exec(bytes.slice(size, size + 3))?.[0] ?? "");
}

/**
 * Returns the end of the range of keys with this prefix. If the range has no end, that is a zero byte, as in the API.
 */
export function prefixEnd(prefix: Bytes): Bytes {
  let last = prefix.length - 1;
  while (prefix[last] === "\xff") last--;
  return last < 0 ? "\0" : prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}

// SPDX-License-Identifier: MIT
// The written form of bytes.

import { createHash } from "node:crypto";
import { fromEscaped, fromText, head, prefixEnd, toEscaped, toPlain } from "../../console/keys/bytes";
import { expect, test } from "../fixtures";

test("hidden characters and broken UTF-8 get escapes", () => {
  expect(toEscaped(fromText(" \ufeffé世😀 a\u202e\u00a0\0\r\n\\ "))).toBe(
    "\\x20\\u{feff}é世😀 a\\u{202e}\\u{a0}\\x00\\r\\n\\\\\\x20",
  );
  expect(toEscaped("\xc0\x80\xed\xa0\x80\xf4\x90\x80\x80\xc3")).toMatch(/^(\\x\w\w){10}$/);
  expect(toPlain(" a\\n\tb\n")).toBe(" a\\n\tb\n");
  expect(toPlain("a\r\n")).toBeUndefined();
  expect(head(fromText("a世界"), 2)).toBe(fromText("a世"));
});

test("an emoji is whole, and a field keeps the spaces and joiners of ordinary text", () => {
  const emoji =
    "❤\ufe0f 1\ufe0f\u20e3 👩🏽\u200d💻 🏳\ufe0f\u200d🌈 🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";
  expect(toEscaped(fromText(emoji))).toBe(emoji);
  expect(toEscaped(fromText("a\ufe0f\u200db\u{e0067}"))).toBe("a\\u{fe0f}\\u{200d}b\\u{e0067}");
  const texts = [emoji, "名\u3000前", "1\u00a0km", "می\u200cروم"];
  expect(texts.map((text) => toPlain(fromText(text)))).toEqual(texts);
  expect(["\u202e", "\ufeff", "\u2028"].map((text) => toPlain(fromText(text)))).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test("all bytes come back from their written form", () => {
  const noise = createHash("shake128", { outputLength: 30_000 }).digest().toString("latin1");
  for (const bytes of [noise, "\\x41\\u{41}\\", fromText("😀".repeat(70_000)), "a".repeat(1_500_000)]) {
    for (const shape of ["line", "block", "field"] as const) {
      const back = fromEscaped(toEscaped(bytes, shape));
      expect([back.bytes === bytes, back.wrong]).toEqual([true, undefined]);
    }
  }
});

test("wrong escapes are named", () => {
  const texts = ["a\\", "C:\\dir", "\\x4", "\\u{110000}", "\\u{d800}"];
  expect(texts.map((text) => fromEscaped(text).wrong)).toEqual(["\\", "\\d", "\\x", "\\u{110000}", "\\u{d800}"]);
});

test("a prefix ends after its last key", () => {
  expect(["", "a/", "a\xff\xff", "\xff"].map(prefixEnd)).toEqual(["\0", "a0", "b", "\0"]);
});

// SPDX-License-Identifier: MIT
// Formats, the objects of Kubernetes and differences, without a browser.

import { fromText } from "../../console/keys/bytes";
import { diff } from "../../console/keys/diff";
import { formatsOf, indent, lineStyleOf, onOneLine, render } from "../../console/keys/formats";
import { resourceOf } from "../../console/keys/kubernetes";
import { expect, test } from "../fixtures";

const varint = (number: number): string =>
  number < 128
    ? String.fromCharCode(number)
    : String.fromCharCode((number % 128) + 128) + varint(Math.floor(number / 128));
const field = (number: number, ...parts: string[]) =>
  varint(number * 8 + 2) + varint(parts.join("").length) + parts.join("");
const envelope = (kind: string, ...object: string[]) =>
  `k8s\0${field(1, field(1, "v1"), field(2, kind))}${field(2, ...object)}`;
const POD = envelope(
  "Pod",
  field(
    1,
    field(1, "web"),
    field(2),
    field(3, "shop"),
    field(8, "\x08", varint(86_400)),
    field(11, field(1, "app"), field(2, "a\n")),
  ),
  field(2, field(2, field(1, "nginx")), "\x20\x1e"),
);

function randomNumbers(): (below: number) => number {
  let state = 1;
  return (below) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % below;
  };
}

test("each value gets the format that fits", () => {
  const values = [POD, ' {"a":1}', '{"a":', "12", "Grüße", fromText("Grüße\r\n"), "\0\0\0\x01", "k8s\0\xff\xff", ""];
  expect(values.map((value) => formatsOf(value)[0]).join(" ")).toBe("fields json text text hex text hex hex text");
  expect(render("A\xff", "hex")).toMatch(/^000000 {2}41 ff +A\.$/);
});

test("JSON is indented, and keeps its numbers, names and strings", () => {
  expect(render('{"n":12345678901234567890,"n":[ ],"s":["\\\\","\\" ,{:"]}', "json")).toBe(
    '{\n  "n": 12345678901234567890,\n  "n": [],\n  "s": [\n    "\\\\",\n    "\\" ,{:"\n  ]\n}',
  );
  expect(render("[".repeat(5000) + "]".repeat(5000), "json").length).toBeLessThan(1_000_000);
});

test("JSON on one line returns from its indentation byte for byte, or has no style", () => {
  for (const json of ['{"a":[1.0,{}],"b":" ,: "}', '{"a": [1, 2], "b": {"c": null}}\n']) {
    const style = lineStyleOf(json);
    expect(style && onOneLine(indent(json), style)).toBe(json);
  }
  expect(['{"a": 1,"b":2}', '{\n "a": 1\n}', "12", '{"a":'].map(lineStyleOf).filter(Boolean)).toEqual([]);
});

test("the objects of Kubernetes have a kind and a name", () => {
  const custom = '{"apiVersion":"a.io/v1","kind":"Cat","metadata":{"name":"t\\u00e9"}}';
  expect(resourceOf("", POD)).toEqual({ kind: "Pod", apiVersion: "v1", name: "shop/web" });
  expect(resourceOf("", custom)).toEqual({ kind: "Cat", apiVersion: "a.io/v1", name: fromText("té") });
  expect(resourceOf("/registry/secrets/shop/db", "k8s:enc:aescbc:v1:key1:\xff")).toEqual({
    kind: "secrets",
    name: "shop/db",
    cipher: "aescbc",
  });
  expect(resourceOf("/registry/a.io/cats/tom", "k8s:enc:kms:v2:p:")).toMatchObject({ kind: "cats", name: "tom" });
  expect(resourceOf("", '{"apiVersion":1,"metadata":null}')).toBeUndefined();
  expect(render(POD, "fields").split("\n").slice(2)).toEqual([
    "metadata:",
    '  name: "web"',
    '  namespace: "shop"',
    "  creationTimestamp: 1970-01-02T00:00:00Z",
    '  label: "app" = "a\\n"',
    "spec:",
    "  2:",
    '    1: "nginx"',
    "  4: 30",
  ]);
});

test("damaged and deeply nested objects are still shown", () => {
  const random = randomNumbers();
  const nested = Array.from({ length: 2000 }).reduce<string>((inner) => field(1, inner), "");
  const damaged = Array.from({ length: 3000 }, () => {
    const at = random(POD.length);
    return POD.slice(0, at) + String.fromCharCode(random(256)).repeat(random(11)) + POD.slice(at + random(3));
  });
  const shown = [envelope("Pod", nested), ...damaged].map((value) => {
    resourceOf("", value);
    return formatsOf(value).every((format) => render(value, format) !== "");
  });
  expect(shown).not.toContain(false);
});

test("a difference leads from one text to the other", () => {
  const random = randomNumbers();
  const text = () => Array.from({ length: 1 + random(12) }, () => "abc"[random(3)]);
  const pairs = Array.from({ length: 300 }, () => [text(), text()] as const);
  const wrong = pairs.filter(([before, after]) => {
    const rest = [...before];
    const result = diff(before.join("\n"), after.join("\n")).flatMap((line) => {
      if (line.sign === "gap") return rest.splice(0, line.count);
      if (line.sign === "+") return line.text;
      if (rest.shift() !== line.text) return "wrong";
      return line.sign === " " ? line.text : [];
    });
    return [...result, ...rest].join() !== after.join();
  });
  expect(wrong).toEqual([]);
});

test("a difference is short, marks whole characters, and ends for huge texts", () => {
  expect(diff("1\n2\n3\nx\n4", "y\n1\n2\n3\n4").map(({ sign }) => sign)).toEqual(["+", " ", " ", " ", "-", " "]);
  expect(diff(fromText("1\n2\n3\naéb"), fromText("1\n2\n3\naèb"))).toMatchObject([
    { sign: "gap", count: 1 },
    {},
    {},
    { sign: "-", changed: [1, 3] },
    { sign: "+", changed: [1, 3] },
  ]);
  expect(diff("a\n".repeat(50_000), "b\n".repeat(50_000)).length).toBe(100_001);
});

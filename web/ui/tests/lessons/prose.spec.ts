// SPDX-License-Identifier: MIT
// The marks in the texts of exercises.
import { type ComponentChildren, type FunctionComponent, toChildArray } from "preact";
import { Prose } from "../../lab/guide/prose";
import { expect, test } from "../fixtures";

function outline(children: ComponentChildren): string {
  const parts = toChildArray(children).map((child) => {
    if (typeof child !== "object") return child;
    const { type, props } = child;
    if (typeof type === "function") return outline((type as FunctionComponent)(props));
    return typeof type === "string" ? `${type}[${outline(props.children)}]` : outline(props.children);
  });
  return parts.join("");
}

test("a block of C keeps its stars and empty lines, and HTML stays text", () => {
  const text = "A **vote** for `**p`\n\n<b>tea</b>\n```c\nchar **a, **b;\n\nf();\n```";
  expect(outline(Prose({ text }))).toBe("p[A strong[vote] for code[**p]]p[<b>tea</b>\n]pre[char **a, **b;\n\nf();]");
});

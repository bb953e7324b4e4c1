// SPDX-License-Identifier: MIT
// The programs and pages under test. Four variables name others than the defaults:
//
//   DECREE            the program (build/decree)
//   DECREE_UI         the built pages, which DECREE embeds. Without it, the tests build them into build/web/ui and load
//                     them from that folder, so a change of a page needs no new program
//   DECREE_CHROMIUM   the browser (the first Chromium in PATH)
//   DECREE_FIREFOX    the second browser (firefox-esr)
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../../../..", import.meta.url));
const built = new Set<string>();

export const decreePath = resolve(process.env.DECREE ?? join(root, "build/decree"));
export const pagesFolder = resolve(process.env.DECREE_UI ?? join(root, "build/web/ui"));
export const firefoxPath = join(root, "web/ui/tests/support/firefox.ts");
export const arePagesEmbedded = process.env.DECREE_UI !== undefined;

/** Returns the folder of a page, which is up to date. */
export function builtPage(page: "lab" | "console"): string {
  if (!arePagesEmbedded && !built.has(page)) execFileSync(join(root, "web/ui/build"), [pagesFolder, page]);
  built.add(page);
  return join(pagesFolder, page);
}

/** Returns the browser to use. It prefers the headless shell, because the whole browser spends much CPU on windows. */
export function chromiumPath(): string {
  const folders = (process.env.PATH ?? "").split(delimiter);
  const names = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];
  const paths = names.flatMap((name) => folders.map((folder) => join(folder, name)));
  const path = process.env.DECREE_CHROMIUM ?? paths.find(existsSync);
  if (path === undefined) throw new Error("PATH has no Chromium. Install it, or set DECREE_CHROMIUM to its path.");
  return path;
}

// SPDX-License-Identifier: MIT
// The tables of texts: translations fit the English ones, each English text is used, and the header switches languages.
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { buildSync } from "esbuild";
import type { Table } from "../../shared/words";
import { expect, test } from "../fixtures";
import { builtPage } from "../support/places";
import { partsOf } from "./page";

const ui = fileURLToPath(new URL("../..", import.meta.url));
const read = (path: string) => readFileSync(join(ui, path), "utf8");
const english = new Map<string, Table>(filesIn("words/en").map((path) => [basename(path), JSON.parse(read(path))]));

function filesIn(folder: string): string[] {
  return readdirSync(join(ui, folder), { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? filesIn(join(folder, entry.name)) : join(folder, entry.name),
  );
}

/** Returns the keys of a translation that English lacks, or whose placeholders differ from the English ones. */
function misfits(translation: Table, original: Table = {}): string[] {
  const braces = (text?: string) => text && `${[...new Set(text.match(/\{\w+\}|[{}]/g))].sort()}.`;
  return Object.keys(translation).filter((key) => braces(translation[key]) !== braces(original[key]));
}

/**
 * Returns the keys that no source uses. A key is used if the source has it as a string, or has a template literal with
 * a fixed word that can produce it. The keys of a lesson's step are used if the source names the step.
 */
function unusedKeys(table: Table, source: string): string[] {
  const templates = [...source.matchAll(/`((?:[\w.-]|\$\{[^}`]+\})+)`/g)]
    .map(([, template = ""]) => template.split(/\$\{[^}]+\}/))
    .filter((pieces) => pieces.some((piece) => /[a-z]{2}/i.test(piece)))
    .map((pieces) => new RegExp(`^${pieces.map((piece) => piece.replaceAll(".", "\\.")).join(".+")}$`));
  return Object.keys(table).filter((key) => {
    const step = key.match(/^([a-z][\w-]*)\.(hint\d|[a-d])$/)?.[1];
    return step
      ? !source.includes(`("${step}"`)
      : !source.includes(`"${key}"`) && !templates.some((each) => each.test(key));
  });
}

test("each translation has only English keys, with the same parts in braces", () => {
  const sample = { good: "{b}, {a}", renamed: "{c}", open: "{a", empty: "", extra: "x" };
  expect(misfits(sample, { good: "{a} {b}", renamed: "{a}", open: "{a}", empty: "x", left: "x" })).toEqual([
    "renamed",
    "open",
    "empty",
    "extra",
  ]);
  for (const path of filesIn("words").filter((each) => each.endsWith(".json") && dirname(each) !== "words/en")) {
    const language = basename(dirname(path));
    expect(Intl.getCanonicalLocales(language), path).toEqual([language]);
    const tables = JSON.parse(readFileSync(join(builtPage("lab"), `words.${language}.json`), "utf8"));
    expect(misfits(tables[basename(path, ".json")], english.get(basename(path))), path).toEqual([]);
  }
});

test("the build reads a table as editors save it, or names the faulty file", () => {
  const folder = test.info().outputPath("words");
  const call = "import runpy, sys; b = runpy.run_path(sys.argv[1]); b['translations'](b['Path'](), b['Path']())";
  function build(path: string, text: string, encoding: BufferEncoding = "utf8"): string {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(join(folder, dirname(path)), { recursive: true });
    writeFileSync(join(folder, path), text, encoding);
    const { status, stderr } = spawnSync("python3", ["-c", call, join(ui, "build")], { cwd: folder, encoding: "utf8" });
    return status === 0 ? readFileSync(join(folder, `words.${dirname(path)}.json`), "utf8") : stderr;
  }
  const table = '{"home": "Lições"}';
  expect(build("pt-BR/app.json", `\ufeff${table}`)).toBe(`{"app": ${table}}`);
  expect(build("pt/app.json", `\ufeff${table}`, "utf16le")).toBe(`{"app": ${table}}`);
  expect(build("pt/app.json", table, "latin1")).toMatch(/pt\/app.json: .*UTF-8/);
  expect(build("pt/app.json", '{\n"home" "x"}')).toContain("pt/app.json:2:8: ");
  expect(build("pt/app.json", '{"home": ["x"]}')).toMatch(/pt\/app.json: .*"home"/);
  expect(build("pt_BR/app.json", table)).toMatch(/pt_BR: .*pt-BR/);
});

test("each English text is used", () => {
  const paths = ["lab", "console", "pictures", "shared", "../lab"].flatMap(filesIn);
  const source = paths
    .filter((path) => /\.(tsx?|c)$/.test(path))
    .map(read)
    .join("\n");
  expect(unusedKeys({ "home.title": "", "home.forgotten": "" }, source)).toEqual(["home.forgotten"]);
  expect([...english.keys()].filter((name) => !source.includes(`/en/${name}"`))).toEqual([]);
  expect([...english].flatMap(([name, table]) => unusedKeys(table, source).map((key) => `${name}: ${key}`))).toEqual(
    [],
  );
});

test.describe("in a German browser", () => {
  test.use({ locale: "de-AT" });

  test("the page takes the translation, with English for its gaps, until the reader switches", async ({
    page,
    labUrl,
  }) => {
    const { outputFiles } = buildSync({
      entryPoints: [join(ui, "lab/main.tsx")],
      bundle: true,
      write: false,
      format: "esm",
      loader: { ".css": "empty" },
      define: { LANGUAGES: '["de"]' },
    });
    await page.route("**/main.js", (route) =>
      route.fulfill({ contentType: "text/javascript", body: outputFiles[0]?.text }),
    );
    const json = { app: { playground: "Spielplatz" }, views: { none: "nichts" } };
    await page.route("**/words.de.json", (route) => route.fulfill({ json }));
    await page.goto(`${labUrl}#play=synod`);
    await expect(page.locator("h1:lang(de)")).toHaveText("Spielplatz");
    await expect(partsOf(page).node(1)).toHaveAccessibleName(/Promised: nichts/);
    await page.getByLabel("Language").selectOption("English");
    await expect(page.locator("h1:lang(en)")).toHaveText("Playground");
    await expect(partsOf(page).node(1)).not.toHaveAccessibleName(/nichts/);
  });
});

// SPDX-License-Identifier: MIT
// Opens a run in Node.js, without a browser or a worker.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Machine } from "../lab/run/machine";
import { readVariants, type Variant, type Variants } from "../lab/run/modules";
import { RecordedRun } from "../lab/run/recorded-run";
import type { Run } from "../lab/run/recording";
import type { Script } from "../lab/run/script";
import { arePagesEmbedded, pagesFolder } from "./support/places";

let variants: Promise<Variants> | undefined;

/** Builds only the WebAssembly module, at the path where web/ui/build puts it, and returns that path. */
export function builtModule(): string {
  if (arePagesEmbedded) return join(pagesFolder, "lab/lab.wasm");
  const file = join(pagesFolder, "work/lab.wasm");
  const program = fileURLToPath(new URL("../../lab/build-wasm", import.meta.url));
  execFileSync(program, [file, join(pagesFolder, "work/wasm")], { stdio: "inherit" });
  return file;
}

export async function loadVariant(mutant?: string): Promise<Variant> {
  variants ??= readVariants(new Uint8Array(readFileSync(builtModule())));
  return (await variants)(mutant);
}

export async function openRun(script: Script): Promise<Run> {
  const { module, mutation } = await loadVariant(script.setup.mutant);
  return RecordedRun.open(script, new Machine(module), mutation);
}

// SPDX-License-Identifier: MIT
// lab.wasm holds the shipped code, and a patch for each mutant. web/lab/wasm/pack_mutants.py defines the format.

import type { SourceChange } from "./recording";
import { say } from "./run-words";

export interface Variant {
  module: WebAssembly.Module;
  mutation: readonly SourceChange[];
}

/** A function that returns the module of a mutant, or that of the shipped code if no name is given. */
export type Variants = (mutant?: string) => Promise<Variant>;

type Bytes = Uint8Array<ArrayBuffer>;

function applyPatch(shipped: Bytes, patch: Bytes): Bytes {
  let at = 0;
  const readNumber = (): number => {
    const byte = patch[at++] ?? 0;
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * readNumber();
  };
  const parts: Bytes[] = [];
  while (at < patch.length) {
    const size = readNumber();
    parts.push(patch.subarray(at, at + size));
    at += size;
    const offset = readNumber();
    parts.push(shipped.subarray(offset, offset + readNumber()));
  }
  const result = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let written = 0;
  for (const part of parts) {
    result.set(part, written);
    written += part.length;
  }
  return result;
}

export async function readVariants(file: Bytes): Promise<Variants> {
  const shipped = await WebAssembly.compile(file);
  const known = new Map<string, Variant>([["", { module: shipped, mutation: [] }]]);

  async function compileMutant(name: string): Promise<Variant> {
    const [patch] = WebAssembly.Module.customSections(shipped, `patch:${name}`);
    const [source] = WebAssembly.Module.customSections(shipped, `source:${name}`);
    if (!patch || !source) throw new Error(say("unknownMutant", { name }));
    const module = await WebAssembly.compile(applyPatch(file, new Uint8Array(patch)));
    return { module, mutation: JSON.parse(new TextDecoder().decode(source)) };
  }

  return async (name = "") => {
    const variant = known.get(name) ?? (await compileMutant(name));
    known.set(name, variant);
    return variant;
  };
}

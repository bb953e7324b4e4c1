// SPDX-License-Identifier: MIT
// Opens a run in a browser. A worker computes it, so the page stays responsive and can stop code that hangs.

import { WORK_SECONDS_MAX } from "./limits";
import type { Computer, Request, Stretch } from "./machine";
import { readVariants, type Variants } from "./modules";
import { RecordedRun } from "./recorded-run";
import type { Run } from "./recording";
import { say } from "./run-words";
import type { Script } from "./script";

class WorkerComputer implements Computer {
  private worker?: Worker;
  private reject?: (error: Error) => void;

  constructor(private readonly module: WebAssembly.Module) {}

  compute(request: Request): Promise<Stretch> {
    const worker = this.worker ?? this.start();
    const timer = setTimeout(() => this.stop(say("hung", { seconds: WORK_SECONDS_MAX })), WORK_SECONDS_MAX * 1000);
    return new Promise<Stretch>((resolve, reject) => {
      this.reject = reject;
      worker.onmessage = ({ data }) => resolve(data);
      worker.postMessage(request);
    }).finally(() => clearTimeout(timer));
  }

  close(): void {
    this.stop(say("closed"));
  }

  private start(): Worker {
    this.worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" });
    this.worker.onerror = () => this.stop(say("notLoaded", { file: "worker.js" }));
    this.worker.postMessage(this.module);
    return this.worker;
  }

  private stop(reason: string): void {
    this.worker?.terminate();
    this.worker = undefined;
    this.reject?.(new Error(reason));
  }
}

let variants: Promise<Variants> | undefined;

/** Fetches lab.wasm. It compiles from bytes, so the server need not know the media type of WebAssembly. */
async function download(): Promise<Variants> {
  try {
    const response = await fetch(new URL("lab.wasm", import.meta.url));
    return await readVariants(new Uint8Array(await response.arrayBuffer()));
  } catch (cause) {
    variants = undefined;
    throw new Error(say("notLoaded", { file: "lab.wasm" }), { cause });
  }
}

/**
 * Opens a run, and records it up to the last action. Rejects with an Error for the reader if the setup or an action is
 * impossible.
 */
export async function openRun(script: Script): Promise<Run> {
  variants ??= download();
  const { module, mutation } = await (await variants)(script.setup.mutant);
  return RecordedRun.open(script, new WorkerComputer(module), mutation);
}

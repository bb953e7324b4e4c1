// SPDX-License-Identifier: MIT
// Runs the lab's C code in WebAssembly. Each request carries the whole script, so a new Machine can take over at any
// time. A Machine continues its run if the request begins where the last one ended; otherwise it repeats the run
// silently.

import type { Time } from "./script";

export interface Request {
  /** The script: the line of setup, then the actions. */
  lines: string[];
  /** The events from `from` to `until` are wanted, both included. */
  from: Time;
  until: Time;
  bytesMax: number;
}

export type Stop =
  { cause: "end" | "size" } | { cause: "assert"; file: string; line: number } | { cause: "trap"; error: string };

export interface Stretch {
  /** The events. Each chunk holds whole lines of JSON. */
  chunks: Uint8Array<ArrayBuffer>[];
  reached: Time;
  stop?: Stop;
}

/** Computes runs, with a Machine in this thread or in a worker. It takes one request at a time. */
export interface Computer {
  compute(request: Request): Stretch | Promise<Stretch>;
  close(): void;
}

/** See web/lab/wasm/lab_exports.c. */
type Exports = {
  memory: WebAssembly.Memory;
  _initialize(): void;
  line(): number;
  lineBytesMax(): number;
  open(from: bigint): number;
  act(): number;
  run(until: bigint): number;
  now(): bigint;
};

const CHUNK_BYTES = 256 * 1024;
/**
 * If the C code uses more memory than this, a failed assert is reported as a lack of memory, not as a bug. The reason
 * is that the simulator asserts that its allocations succeed.
 */
const MEMORY_FULL_BYTES = 768 * 2 ** 20;
const WASI_BAD_FILE = 8;

/** This is thrown through the C code to stop it. The WebAssembly instance is unusable afterwards. */
class Interruption extends Error {
  constructor(readonly stop: Stop) {
    super(stop.cause);
  }
}

function instantiate(module: WebAssembly.Module, onEvent: (line: Uint8Array) => void): Exports {
  const page = {
    output: (_context: number, line: number, size: number) => onEvent(new Uint8Array(lab.memory.buffer, line, size)),
    fail(file: number, line: number) {
      if (lab.memory.buffer.byteLength > MEMORY_FULL_BYTES) throw new Interruption({ cause: "size" });
      const bytes = new Uint8Array(lab.memory.buffer, file);
      throw new Interruption({
        cause: "assert",
        file: new TextDecoder().decode(bytes.subarray(0, bytes.indexOf(0))),
        line,
      });
    },
  };
  // libc's stdio imports a few system calls for files. The lab has no files, so these get stubs.
  const files = WebAssembly.Module.imports(module).filter(({ name }) => name.startsWith("fd_"));
  const wasi = Object.fromEntries(files.map(({ name }) => [name, () => WASI_BAD_FILE]));
  const lab = new WebAssembly.Instance(module, { page, wasi_snapshot_preview1: wasi }).exports as Exports;
  lab._initialize();
  return lab;
}

/** Passes the script to the C code. Returns false if that refuses a line. */
function loadScript(lab: Exports, { lines, from }: Request): boolean {
  return lines.every((line, index) => {
    new Uint8Array(lab.memory.buffer, lab.line(), lab.lineBytesMax() + 1).set(new TextEncoder().encode(`${line}\0`));
    return (index === 0 ? lab.open(BigInt(from)) : lab.act()) === 0;
  });
}

export class Machine implements Computer {
  private lab?: Exports;
  private paused?: { script: string; at: Time };
  private chunks: Stretch["chunks"] = [];
  private readonly buffer = new Uint8Array(CHUNK_BYTES);
  private buffered = 0;
  private bytesLeft = 0;

  constructor(private readonly module: WebAssembly.Module) {}

  compute(request: Request): Stretch {
    this.bytesLeft = request.bytesMax;
    const stop = this.run(request);
    const reached = stop ? Number(this.lab?.now() ?? 0) : request.until;
    if (stop && stop.cause !== "end") this.close();
    this.flush();
    return { chunks: this.chunks.splice(0), reached, stop };
  }

  close(): void {
    this.lab = this.paused = undefined;
  }

  private run(request: Request): Stop | undefined {
    const script = request.lines.join("\n");
    const continues = this.paused?.script === script && this.paused.at + 1 === request.from;
    this.paused = undefined;
    try {
      this.lab ??= instantiate(this.module, (line) => this.collect(line));
      const isOpen = continues || loadScript(this.lab, request);
      if (!isOpen || !this.lab.run(BigInt(request.until))) return { cause: "end" };
    } catch (error) {
      return error instanceof Interruption ? error.stop : { cause: "trap", error: String(error) };
    }
    this.paused = { script, at: request.until };
    return undefined;
  }

  private collect(line: Uint8Array): void {
    this.bytesLeft -= line.length;
    if (this.bytesLeft < 0) throw new Interruption({ cause: "size" });
    if (this.buffered + line.length > CHUNK_BYTES) this.flush();
    this.buffer.set(line, this.buffered);
    this.buffered += line.length;
  }

  private flush(): void {
    if (this.buffered > 0) this.chunks.push(this.buffer.slice(0, this.buffered));
    this.buffered = 0;
  }
}

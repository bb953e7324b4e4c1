// SPDX-License-Identifier: MIT
// Runs a Machine (machine.ts) in a web worker. The first message to it is the module, and all others are requests.

import { Machine, type Request } from "./machine";

self.onmessage = (first: MessageEvent<WebAssembly.Module>) => {
  const machine = new Machine(first.data);
  self.onmessage = ({ data }: MessageEvent<Request>) => {
    const stretch = machine.compute(data);
    self.postMessage(stretch, { transfer: stretch.chunks.map((chunk) => chunk.buffer) });
  };
};

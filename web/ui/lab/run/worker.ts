// SPDX-License-Identifier: MIT
// A machine in a worker. Its first message is the module, and all others are requests.

import { Machine, type Request } from "./machine";

self.onmessage = (first: MessageEvent<WebAssembly.Module>) => {
  const machine = new Machine(first.data);
  self.onmessage = ({ data }: MessageEvent<Request>) => {
    const stretch = machine.compute(data);
    self.postMessage(stretch, { transfer: stretch.chunks.map((chunk) => chunk.buffer) });
  };
};

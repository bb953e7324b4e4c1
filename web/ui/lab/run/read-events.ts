// SPDX-License-Identifier: MIT
// Parses the output of the C code into events.

import type { RunEvent } from "./events";
import type { Stretch } from "./machine";
import { refusalText, say } from "./run-words";

export interface Batch {
  events: RunEvent[];
  /** The size of these events as JSON. */
  bytes: number;
}

/** Yields to the browser, so that the page can draw. A timer would be slow in a hidden tab. */
function nextTask(): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.onmessage = () => resolve(port1.close());
    port2.postMessage(0);
  });
}

function readEvent(line: string): RunEvent {
  const event: RunEvent = JSON.parse(line);
  if (event.event === "refused") throw new Error(refusalText(event.reason, event.text));
  return event;
}

/**
 * Parses the chunks, and empties their list. Rejects with an Error for the reader if the lab has refused a part of the
 * script.
 */
export async function readEvents({ chunks, reached, stop }: Stretch): Promise<Batch[]> {
  const batches: Batch[] = [];
  for (let chunk = chunks.shift(); chunk; chunk = chunks.shift()) {
    batches.push({ events: new TextDecoder().decode(chunk).trimEnd().split("\n").map(readEvent), bytes: chunk.length });
    if (chunks.length > 0) await nextTask();
  }
  if (stop?.cause === "assert") {
    batches.push({
      events: [{ event: "violation", at: reached, checker: "assert", text: say("assert", stop) }],
      bytes: 0,
    });
  }
  return batches;
}

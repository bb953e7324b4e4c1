// SPDX-License-Identifier: MIT
// Implements Run. It asks a Computer for the events of an interval, and records them only if the lab has refused
// nothing in that interval.

import type { RunEvent } from "./events";
import { HAND_TIME_MAX, MINUTE, RECORDING_BYTES_MAX, TIME_MAX } from "./limits";
import type { Computer, Stop } from "./machine";
import { readEvents } from "./read-events";
import { Recorder } from "./recorder";
import type { Run, SourceChange, Timed } from "./recording";
import { say } from "./run-words";
import { type Action, MILLISECOND, type Script, type Time, type TimedAction } from "./script";
import { scriptLines } from "./text";
import { Timeline } from "./timeline";

const AHEAD: Time = 100 * MILLISECOND;

export class RecordedRun extends Recorder implements Run {
  horizon: Time = -1;
  end: Time | undefined;
  endNotice: string | undefined;
  /** The total size of the recording after each batch of events, by the time at which the batch begins. */
  private readonly sizes = new Timeline<Timed<{ bytes: number }>>();
  private queue: Promise<unknown> = Promise.resolve();
  private isClosed = false;

  private constructor(
    public script: Script,
    private readonly computer: Computer,
    readonly mutation: readonly SourceChange[],
  ) {
    super();
  }

  /** Opens a run, which takes ownership of the computer. */
  static async open(script: Script, computer: Computer, mutation: readonly SourceChange[]): Promise<Run> {
    const run = new RecordedRun(script, computer, mutation);
    try {
      await run.rewrite(0, script.actions);
      const start = run.moment(0);
      if (start.nodes.length === 0) throw new Error(run.endNotice ?? start.violation?.text ?? say("ended"));
      return run;
    } catch (error) {
      run.close();
      throw error;
    }
  }

  reach(at: Time): Promise<void> {
    return this.inTurn(async () => {
      if (at <= this.horizon || this.end !== undefined) return;
      // For the simulator, double the recorded time with each request, because it starts from the beginning each time.
      const ahead = this.script.setup.protocol === "sim" ? this.horizon : AHEAD;
      try {
        await this.compute(this.script, this.horizon + 1, Math.max(Math.ceil(at), this.horizon + ahead));
      } catch (error) {
        this.end = this.horizon;
        this.endNotice = error instanceof Error ? error.message : String(error);
        throw error;
      }
    });
  }

  async act(time: Time, ...actions: Action[]): Promise<void> {
    const at = Math.floor(time);
    await this.inTurn(async () => {
      if (at > this.horizon && this.end === undefined) await this.compute(this.script, this.horizon + 1, at);
      if (this.end !== undefined && at >= this.end) throw new Error(say("ended"));
      const kept = this.script.actions.filter((action) => action.at <= at);
      await this.rewrite(at, [...kept, ...actions.map((action) => ({ ...action, at }))]);
    });
  }

  keep(count: number): Promise<void> {
    return this.inTurn(async () => {
      const first = this.script.actions[count];
      if (first) await this.rewrite(Math.min(first.at, this.horizon), this.script.actions.slice(0, count));
    });
  }

  close(): void {
    this.isClosed = true;
    this.computer.close();
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    const result = this.queue.then(work);
    this.queue = result.catch(() => {});
    return result;
  }

  /**
   * Replaces the actions, and computes the run again from the time `from`. The actions before `from` must be unchanged.
   */
  private async rewrite(from: Time, actions: readonly TimedAction[]): Promise<void> {
    const script = { setup: this.script.setup, actions };
    await this.compute(script, from, Math.max(from, actions.at(-1)?.at ?? 0) + AHEAD);
  }

  private async compute(script: Script, from: Time, until: Time): Promise<void> {
    if (this.isClosed) throw new Error(say("closed"));
    const stretch = await this.computer.compute({
      lines: scriptLines(script),
      from,
      until: Math.min(until, this.timeMax),
      bytesMax: RECORDING_BYTES_MAX - (this.sizes.before(from)?.bytes ?? 0),
    });
    const batches = await readEvents(stretch);

    if (script !== this.script) this.rewind(from, script.actions);
    this.sizes.discardFrom(from);
    for (const { events, bytes } of batches) {
      for (const event of events) this.record(event);
      this.sizes.add({ at: events[0]?.at ?? from, bytes: (this.sizes.last?.bytes ?? 0) + bytes });
    }
    this.script = script;
    this.horizon = Math.max(stretch.reached, from - 1);
    this.end = stretch.stop || this.horizon >= this.timeMax ? this.horizon : undefined;
    this.endNotice = this.explainEnd(stretch.stop, batches.at(-1)?.events.at(-1));
  }

  private get timeMax(): Time {
    return this.script.setup.protocol === "sim" ? TIME_MAX : HAND_TIME_MAX;
  }

  private explainEnd(stop?: Stop, last?: RunEvent): string | undefined {
    if (this.horizon >= this.timeMax) return say("timeLimit", { minutes: this.timeMax / MINUTE });
    if (stop?.cause === "trap") return say("trapped", stop);
    if (stop?.cause === "size") return say("sizeLimit");
    if (last?.event === "limit") return say(last.limit === "work" ? "workLimit" : "messageLimit");
    return undefined;
  }
}

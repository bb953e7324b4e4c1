// SPDX-License-Identifier: MIT
// Implements the Hand of exercise.ts, which acts on a run. It moves from event to event, so it finds the first time at
// which a condition holds.

import type { Flight, Moment, Run } from "../run/recording";
import { say } from "../run/run-words";
import { type Action, MILLISECOND, type Time } from "../run/script";
import type { Hand } from "./exercise";

type Pattern = Parameters<Hand["message"]>[0];
type OnMove = (at: Time) => unknown;

const WAIT_MAX: Time = 30_000 * MILLISECOND;

function matches(flight: Flight, like: Pattern): boolean {
  return (["type", "from", "to", "ballot"] as const).every(
    (key) => like[key] === undefined || like[key] === flight[key],
  );
}

class RunHand implements Hand {
  constructor(
    private readonly run: Run,
    private at: Time,
    private readonly onMove?: OnMove,
  ) {}

  get now(): Moment {
    return this.run.moment(this.at);
  }

  async act(...actions: Action[]): Promise<void> {
    await this.run.act(this.at, ...actions);
    await this.moveTo(this.at);
  }

  async wait(duration: Time): Promise<void> {
    await this.run.reach(this.at + duration);
    await this.moveTo(Math.min(this.at + duration, this.run.horizon));
  }

  until(condition: (now: Moment) => boolean): Promise<void> {
    return this.seek(condition, String(condition));
  }

  /** Waits for a matching message. Of several, it returns the oldest. */
  async message(like: Pattern): Promise<Flight> {
    const find = (now: Moment) => now.flights.find((flight) => matches(flight, like));
    await this.seek((now) => find(now) !== undefined, JSON.stringify(like));
    return find(this.now) as Flight;
  }

  async deliver(like: Pattern): Promise<void> {
    const { id, to } = await this.message(like);
    await this.act({ do: "deliver", message: id });
    await this.until(
      ({ violation, flights, nodes }) =>
        violation !== undefined || (!flights.some((flight) => flight.id === id) && nodes[to - 1]?.disk !== "syncing"),
    );
  }

  /**
   * Advances to the first time at which the condition holds. If there is none, it throws an error whose `cause` tells
   * the exercise's author which wait has failed.
   */
  private async seek(condition: (now: Moment) => boolean, cause: string): Promise<void> {
    const { run } = this;
    let at = this.at;
    await run.reach(at);
    while (!condition(run.moment(at))) {
      if (at >= Math.min(this.at + WAIT_MAX, run.end ?? Infinity)) throw new Error(say("neverHappened"), { cause });
      if (at >= run.horizon) await run.reach(at + 1);
      at = run.next(at, true) ?? run.horizon;
    }
    await this.moveTo(at);
  }

  private async moveTo(at: Time): Promise<void> {
    this.at = at;
    await this.onMove?.(at);
  }
}

/** Returns a Hand that begins at the time `at`. It awaits `onMove` after each action and each wait. */
export function handOver(run: Run, at: Time = 0, onMove?: OnMove): Hand {
  return new RunHand(run, Math.floor(at), onMove);
}

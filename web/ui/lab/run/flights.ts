// SPDX-License-Identifier: MIT
// The messages of a recording, and their places on their links at any time.

import type { Fate, RunEvent } from "./events";
import type { Flight } from "./recording";
import { type MessageId, MILLISECOND, type Time } from "./script";
import { countUpTo } from "./timeline";

type Sent = Extract<RunEvent, { event: "sent" }>;

/** A part of a message's way along its link, at an even speed. */
interface Leg {
  at: Time;
  due: Time | null;
  /** How far the message has come when this leg begins, from 0 to 1; default: 0. */
  progress?: number;
  previous?: Leg;
}

interface Journey {
  message: Sent;
  lastLeg: Leg;
  ended: Flight["ended"];
}

const BLOCK_JOURNEYS = 128;
const SHOWN_FLIGHTS_MAX = 20_000;
/**
 * The place on its link at which a held message comes to rest. It is the middle, so the message does not hide its
 * sender.
 */
const REST_PROGRESS = 0.5;
const REST_AFTER: Time = 5 * MILLISECOND;

function legAt(journey: Journey, at: Time): Leg {
  let leg = journey.lastLeg;
  while (leg.at > at && leg.previous) leg = leg.previous;
  return leg;
}

function progressAt({ at: begun, due, progress = 0 }: Leg, at: Time): number {
  const goal = due === null ? Math.max(progress, REST_PROGRESS) : 1;
  const duration = due === null ? REST_AFTER : due - begun;
  return at - begun >= duration ? goal : progress + ((goal - progress) * (at - begun)) / duration;
}

function endOf(journey: Journey): Time {
  return journey.ended?.at ?? Infinity;
}

export class Flights {
  private readonly journeys: Journey[] = [];
  /**
   * For each block of `journeys`, the time at which its last message ends, computed on demand. A search skips the
   * blocks that are over.
   */
  private blockEnds: (Time | undefined)[] = [];
  /**
   * The flights that recent queries have returned. A flight that has not changed is returned as the same object again.
   */
  private readonly shown = new Map<Journey, Flight>();

  send(message: Sent): void {
    this.journeys.push({ message, lastLeg: message, ended: undefined });
    this.touch(message.id);
  }

  reschedule(id: MessageId, at: Time, due: Time | null): void {
    const journey = this.find(id);
    if (journey) journey.lastLeg = { at, due, progress: progressAt(journey.lastLeg, at), previous: journey.lastLeg };
  }

  end(id: MessageId, at: Time, fate: Fate): void {
    const journey = this.find(id);
    if (journey) journey.ended = { at, fate };
    this.touch(id);
  }

  discardFrom(at: Time): void {
    this.journeys.length = this.countSent(at - 1);
    for (const journey of this.journeys) {
      journey.lastLeg = legAt(journey, at - 1);
      if (endOf(journey) >= at) journey.ended = undefined;
    }
    this.blockEnds = [];
  }

  isRoutine(id: MessageId): boolean {
    return this.find(id)?.message.kind === "routine";
  }

  one(id: MessageId, at: Time): Flight | undefined {
    const journey = this.find(id);
    return journey && journey.message.at <= at ? this.show(journey, at) : undefined;
  }

  /** Returns the messages that are sent by the time `at`, and have not ended before `from`. */
  between(from: Time, at: Time, routine = true): Flight[] {
    const flights: Flight[] = [];
    const count = this.countSent(at);
    for (let block = 0; block * BLOCK_JOURNEYS < count; block++) {
      if (this.blockEnd(block) < from) continue;
      for (const journey of this.block(block)) {
        if (!routine && journey.message.kind === "routine") continue;
        if (journey.message.at <= at && endOf(journey) >= from) flights.push(this.show(journey, at));
      }
    }
    return flights;
  }

  private show(journey: Journey, at: Time): Flight {
    const leg = legAt(journey, at);
    const ended = endOf(journey) <= at ? journey.ended : undefined;
    const progress = progressAt(leg, ended?.at ?? at);
    const known = this.shown.get(journey);
    if (known?.progress === progress && known.due === leg.due && known.ended === ended) return known;
    const flight = { ...journey.message, sent: journey.message.at, due: leg.due, progress, ended };
    if (this.shown.size >= SHOWN_FLIGHTS_MAX) this.shown.clear();
    this.shown.set(journey, flight);
    return flight;
  }

  private block(block: number): Journey[] {
    return this.journeys.slice(block * BLOCK_JOURNEYS, (block + 1) * BLOCK_JOURNEYS);
  }

  private blockEnd(block: number): Time {
    this.blockEnds[block] ??= Math.max(...this.block(block).map(endOf));
    return this.blockEnds[block];
  }

  private touch(id: MessageId): void {
    this.blockEnds[Math.floor((id - 1) / BLOCK_JOURNEYS)] = undefined;
  }

  private countSent(at: Time): number {
    return countUpTo(this.journeys, at, (journey) => journey.message.at);
  }

  private find(id: MessageId): Journey | undefined {
    return this.journeys[id - 1];
  }
}

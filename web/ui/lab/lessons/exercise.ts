// SPDX-License-Identifier: MIT
// Lessons and puzzles are exercises: a few scenes, each with a cluster of its own and steps that the lab checks.

import type { Flight, Moment, Recording } from "../run/recording";
import type { Action, Setup, Time } from "../run/script";

/** A text in the reader's language. It may have paragraphs, **strong** and `code`. */
export type Text = () => string;

/**
 * Acts on a run in the place of the reader, to prepare a scene and for "Show me". Its methods fail if what they wait
 * for does not happen.
 */
export interface Hand {
  readonly now: Moment;
  act(...actions: Action[]): Promise<void>;
  /** Lets time pass. */
  wait(duration: Time): Promise<void>;
  until(condition: (now: Moment) => boolean): Promise<void>;
  /** Waits until a message with these fields is under way. */
  message(like: Partial<Pick<Flight, "type" | "from" | "to" | "ballot">>): Promise<Flight>;
  /** Waits for a message with these fields, delivers it, and waits until its receiver has synced and answered. */
  deliver(like: Partial<Pick<Flight, "type" | "from" | "to" | "ballot">>): Promise<void>;
}

/** A function that judges the run up to the present moment. `since` is the time at which its step began. */
export type Check<Result> = (now: Moment, recording: Recording, since: Time) => Result;

export interface Task {
  story: Text;
  goal: Text;
  isDone: Check<boolean>;
  /** Explains why the goal is out of reach now, if it is. */
  deadEnd?: Check<string | undefined>;
  hints: Text[];
  /** Reaches the goal, after the solutions of the earlier steps. */
  solve(hand: Hand): Promise<void>;
  /** Explains the result. */
  outcome: Text;
}

export interface Question {
  question: Text;
  choices: { text: Text; isRight: boolean; reason: Text }[];
  /** What the pictures leave out until the reader has found the answer. */
  hides?: "chosen" | "promises";
  /** If true, the right answer reveals the lines of C that the scene's mutant changes. */
  showsMutation?: boolean;
}

export interface Scene {
  /** The reader has not met promises yet, so the ring and the invariant do not mention them. */
  hidesPromises?: boolean;
  setup: Setup;
  /** The actions that the page offers; default: all. */
  tools?: Action["do"][];
  /** A factor on the speed, for a scene with long exchanges; default: 1. */
  tempo?: number;
  /** Leads to the moment at which the player takes over. */
  prepare?(hand: Hand): Promise<void>;
  steps: (Task | Question)[];
}

export interface Exercise {
  /** The exercise's name in links. A puzzle's name must not reveal which rule its code lacks. */
  id: string;
  title: Text;
  summary: Text;
  scenes: Scene[];
}

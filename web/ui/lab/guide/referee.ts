// SPDX-License-Identifier: MIT
// Finds the times at which the tasks of a scene are done. These times depend only on the run, so they stay right when
// the player goes back, undoes an action, or opens a link.

import type { Hand, Question, Scene, Task } from "../lessons/exercise";
import type { Run } from "../run/recording";
import type { Time, TimedAction } from "../run/script";

export function isTask(step: Task | Question): step is Task {
  return "goal" in step;
}

export interface Verdict {
  /** The index of the first task that is not done, or the number of steps if all are done. */
  open: number;
  /** The time at which the open task began: when the previous task was done, or else when the preparation ended. */
  since: Time;
}

function firstDifference(old: readonly TimedAction[], actions: readonly TimedAction[]): Time {
  for (let i = 0; i < Math.max(old.length, actions.length); i++) {
    if (old[i] !== actions[i] && JSON.stringify(old[i]) !== JSON.stringify(actions[i])) {
      return Math.min(old[i]?.at ?? Infinity, actions[i]?.at ?? Infinity);
    }
  }
  return Infinity;
}

export class Referee {
  private readonly tasks: Task[];
  private actions: readonly TimedAction[] = [];
  private doneAt: Time[] = [];
  /** The search for the end of the open task continues at this time. All earlier times were checked. */
  private cursor: Time;

  constructor(
    private readonly scene: Scene,
    private readonly run: Run,
    private readonly start: Time,
  ) {
    this.tasks = scene.steps.filter(isTask);
    this.cursor = start;
  }

  /**
   * Returns which task is open at this time. It checks only the events that are new since the last call, so it is cheap
   * enough for each frame.
   */
  verdict(at: Time): Verdict {
    this.forgetChangedFuture();
    this.checkUpTo(Math.min(at, this.run.horizon));
    const done = this.doneAt.filter((time) => time <= at);
    const task = this.tasks[done.length];
    return { open: task ? this.scene.steps.indexOf(task) : this.scene.steps.length, since: done.at(-1) ?? this.start };
  }

  /**
   * Returns the time at which the tasks up to this step were done. The last call of verdict() must have found them
   * done.
   */
  timeAfter(step: number): Time {
    return this.doneAt[this.scene.steps.slice(0, step + 1).filter(isTask).length - 1] ?? this.start;
  }

  /** Explains why the open task is out of reach, if it is. */
  deadEnd(at: Time): string | undefined {
    const { open, since } = this.verdict(at);
    const step = this.scene.steps[open];
    return step && isTask(step) && at >= since ? step.deadEnd?.(this.run.moment(at), this.run, since) : undefined;
  }

  /** Plays the solutions of the tasks from the step `first` up to, but without, the step `end`. */
  async solve(hand: Hand, first: number, end: number): Promise<void> {
    for (const task of this.scene.steps.slice(first, end).filter(isTask)) {
      await task.solve(hand);
      await hand.until((now) => this.verdict(now.at).open > this.scene.steps.indexOf(task));
    }
  }

  private forgetChangedFuture(): void {
    const { actions } = this.run.script;
    const changed = firstDifference(this.actions, actions);
    if (changed === Infinity) return;
    this.actions = [...actions];
    this.doneAt = this.doneAt.filter((time) => time < changed);
    this.cursor = Math.max(this.start, Math.min(this.cursor, changed));
  }

  private checkUpTo(at: Time): void {
    for (let task = this.tasks[this.doneAt.length]; task && this.cursor <= at; task = this.tasks[this.doneAt.length]) {
      if (task.isDone(this.run.moment(this.cursor), this.run, this.doneAt.at(-1) ?? this.start)) {
        this.doneAt.push(this.cursor);
        continue;
      }
      const action = this.actions.find((each) => each.at > this.cursor);
      const next = Math.min(this.run.next(this.cursor) ?? Infinity, action?.at ?? Infinity);
      if (next > at) return;
      this.cursor = next;
    }
  }
}

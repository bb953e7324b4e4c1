// SPDX-License-Identifier: MIT
// Tracks the reader's way through one scene: the step that is shown, and the guide's operations on the player.

import { batch, computed, effect, type ReadonlySignal, signal } from "@preact/signals";
import { words } from "../../shared/words";
import english from "../../words/en/guide.json" with { type: "json" };
import { isMoving } from "../app/pace";
import type { Mark, Player } from "../app/player";
import type { Hand, Question, Scene, Task } from "../lessons/exercise";
import type { Run } from "../run/recording";
import type { Time } from "../run/script";
import { isTask, Referee } from "./referee";

export const t = words("guide", english);

export class Tour {
  private readonly referee: Referee;
  /** The reader has turned the pages up to this step. */
  private readonly reached = signal(0);
  /** The last step that the reader has ever been on. */
  private visited: number;
  /** The first task that the reader has seen open. */
  private readonly firstOwn = signal(0);
  private readonly sceneIndex: number;
  private readonly hintCounts = signal<Record<number, number>>({});
  /**
   * The first task that is not done. A task stays done while the reader looks at earlier times. Only a change of the
   * actions can open it again.
   */
  private readonly open = computed(() => this.referee.verdict(this.seen()).open);

  /** The index of the step that is shown. A question stays shown even if the task before it is undone. */
  readonly index = computed(() => {
    const reached = this.reached.value;
    return isTask(this.scene.steps[reached] as Task | Question) ? Math.min(reached, this.open.value) : reached;
  });
  readonly step = computed(() => this.scene.steps[this.index.value] as Task | Question);
  readonly picked = computed(() => this.pickAt(this.index.value));
  readonly hintCount = computed(() => this.hintCounts.value[this.index.value] ?? 0);
  /** This signal changes only when the reader picks an answer or asks for a hint. */
  readonly requests = computed(() => [this.player.visit.value.picks, this.hintCounts.value]);
  readonly isDone = computed(() =>
    isTask(this.step.value) ? this.index.value < this.open.value : this.picked.value?.isRight === true,
  );
  /** The indexes of the steps that the reader has done. Those that a link or a remote has solved are left out. */
  readonly achieved = computed(() =>
    [...this.scene.steps.entries()]
      .filter(([index, step]) =>
        isTask(step) ? index >= this.firstOwn.value && index < this.open.value : this.pickAt(index)?.isRight,
      )
      .map(([index]) => index)
      .filter((index) => !this.isShown(index)),
  );
  readonly deadEnd: ReadonlySignal<string | undefined> = computed(() => {
    const at = this.time();
    if (this.index.value !== this.open.value || this.index.value !== this.referee.verdict(at).open) return undefined;
    return this.referee.deadEnd(at) ?? (at >= (this.run.end ?? Infinity) ? t("ended") : undefined);
  });

  constructor(
    readonly scene: Scene,
    readonly run: Run,
    private readonly player: Player,
  ) {
    this.referee = new Referee(scene, run, player.floor.peek().at);
    this.sceneIndex = player.place.peek()?.scene ?? 0;
    this.firstOwn.value = this.open.peek();
    const page = player.page.peek();
    this.visited = page === undefined ? this.stepOfLink() : Math.min(page, this.open.peek(), scene.steps.length - 1);
    this.reached.value = this.visited;
  }

  /** Follows the player, until the returned function is called. */
  attach(): () => void {
    const unwatch = this.player.watch((from, to) => this.pauseBetween(from, to));
    // When the script changes, go back to the first open task. So a task that is done again shows its outcome again.
    const unsubscribe = this.player.script.subscribe((script) => {
      if (!script || this.player.run.peek() !== this.run) return;
      this.reached.value = Math.min(this.reached.peek(), this.open.peek());
      this.firstOwn.value = Math.min(this.firstOwn.peek(), this.open.peek());
    });
    const stopTelling = effect(() => {
      if (this.player.run.value !== this.run) return;
      const step = this.step.value;
      this.player.page.value = this.index.value;
      this.player.openTask.value = this.open.value;
      this.player.secret.value = isTask(step) || this.isDone.value ? undefined : step.hides;
    });
    return () => {
      stopTelling();
      unwatch();
      unsubscribe();
    };
  }

  pick(choice: Question["choices"][number]): void {
    if (this.isDone.value) return;
    const visit = this.player.visit.value;
    const number = (this.step.value as Question).choices.indexOf(choice);
    this.player.visit.value = { ...visit, picks: { ...visit.picks, [this.stepName(this.index.value)]: number } };
  }

  showHint(): void {
    this.hintCounts.value = { ...this.hintCounts.value, [this.index.value]: this.hintCount.value + 1 };
  }

  /** Shows the next step. Returns false if the scene has no further step. */
  turnPage(): boolean {
    const next = this.index.value + 1;
    if (next === this.scene.steps.length) return false;
    // Rewind if the reader has acted during an opening question, because the first task's text describes the scene as
    // it was prepared.
    const hasActed = this.run.moment(this.time()).actions.length > this.player.floor.peek().kept;
    const isFirstTask = next > this.visited && next === this.scene.steps.findIndex(isTask);
    if (hasActed && isFirstTask && next === this.open.value) this.player.rewind();
    else if (this.time() < this.timeOf(next)) this.player.seek(this.timeOf(next));
    this.turnTo(next);
    return true;
  }

  /** Shows the step before, with its picture. Returns false if the scene has none. */
  turnBack(): boolean {
    const previous = this.index.value - 1;
    if (previous < 0) return false;
    this.player.seek(this.timeOf(previous));
    this.turnTo(previous);
    return true;
  }

  /**
   * Goes back to the start of the task. It goes to the start of the scene instead if the reader has not acted in this
   * task, or if the task was already impossible at its start.
   */
  async startAgain(): Promise<void> {
    const mark = this.taskStart();
    const isUseful = this.run.script.actions.length > mark.kept && this.referee.deadEnd(mark.at) === undefined;
    await this.player.rewind(isUseful ? mark : undefined);
  }

  /**
   * Plays the solution of the task. If that does not fit how the reader has solved the earlier tasks, it starts again
   * and plays their solutions first.
   */
  async showMe(): Promise<void> {
    const index = this.index.value;
    const solveFrom = (first: number) => (hand: Hand) => this.referee.solve(hand, first, index + 1);
    this.player.select(undefined);
    if (await this.player.perform(solveFrom(index), this.taskStart())) return;
    if (this.player.run.peek() !== this.run) return;
    if (await this.player.perform(solveFrom(0), this.player.floor.peek())) this.reached.value = index;
  }

  /** Takes the step forward for a remote: answers a question, or plays a task. Returns false if the step is over. */
  async advance(): Promise<boolean> {
    const index = this.index.value;
    const step = this.step.value;
    if (this.isDone.value)
      return isTask(step) && this.time() < this.referee.timeAfter(index) && (await this.stepPicture());
    if (isTask(step)) {
      await this.advanceTask(index);
    } else {
      this.markShown(index);
      for (const choice of step.choices) if (choice.isRight) this.pick(choice);
    }
    return true;
  }

  /** Returns true if the picture is at the start of the step, or earlier. */
  isAtStart(): boolean {
    return this.time() <= this.referee.timeAfter(this.index.value - 1) + 1;
  }

  /**
   * The reader's own moves are followed one change of the picture at a time. If they lead no further, the solution
   * plays, and the next call goes to its end.
   */
  private async advanceTask(index: number): Promise<void> {
    const isSolvedAhead = this.referee.verdict(this.run.horizon).open > index;
    const hasActed = this.run.script.actions.length > this.taskStart().kept;
    const isUnderWay = hasActed && !this.deadEnd.value && this.run.moment(this.time()).flights.some(isMoving);
    if (!this.isShown(index) && (isSolvedAhead || isUnderWay) && (await this.stepPicture())) return;
    if (isSolvedAhead) {
      await this.player.seek(this.referee.timeAfter(index) + 1);
    } else {
      this.markShown(index);
      await this.showMe();
    }
  }

  /** Goes to the next change of the picture. Returns false if there is none. */
  private async stepPicture(): Promise<boolean> {
    const before = this.time();
    await this.player.step();
    return this.time() !== before;
  }

  private isShown(index: number): boolean {
    return this.player.visit.value.shown?.includes(this.stepName(index)) ?? false;
  }

  private markShown(index: number): void {
    if (this.isShown(index)) return;
    const visit = this.player.visit.value;
    this.player.visit.value = { ...visit, shown: [...(visit.shown ?? []), this.stepName(index)] };
  }

  /**
   * Returns the shown time, or 0 if the player has another run by now. It reads the script too, so that a computed
   * signal which calls it is updated when the script changes.
   */
  private time(): Time {
    return this.player.run.value === this.run && this.player.script.value ? this.player.time.value : 0;
  }

  private stepName(index: number): string {
    return `${this.sceneIndex}.${index}`;
  }

  private pickAt(index: number): Question["choices"][number] | undefined {
    const step = this.scene.steps[index] as Task | Question;
    return isTask(step) ? undefined : step.choices[this.player.visit.value.picks[this.stepName(index)] ?? -1];
  }

  private seen(): Time {
    return this.player.run.value === this.run && this.player.script.value ? this.player.seen.value : 0;
  }

  /** Returns the time to show for a step: its end if it is done, or else the latest time that the reader has seen. */
  private timeOf(index: number): Time {
    return index < this.open.value ? Math.min(this.referee.timeAfter(index) + 1, this.seen()) : this.seen();
  }

  private turnTo(index: number): void {
    this.visited = Math.max(this.visited, index);
    batch(() => {
      this.player.error.value = undefined;
      this.reached.value = this.player.page.value = index;
      this.player.turns.value++;
    });
  }

  private taskStart(): Mark {
    const floor = this.player.floor.peek();
    if (!this.scene.steps.slice(0, this.index.value).some(isTask)) return floor;
    const { since } = this.referee.verdict(this.seen());
    return { at: since + 1, kept: this.run.script.actions.filter((action) => action.at <= since).length };
  }

  /** Returns the step at which a link opens: the task that its author was working on, or had just done. */
  private stepOfLink(): number {
    const at = this.player.time.peek();
    const { open, since } = this.referee.verdict(at);
    const lastDone = this.scene.steps.slice(0, open).findLastIndex(isTask);
    const own = this.run.script.actions.slice(this.player.floor.peek().kept);
    const hasBegun = own.some((action) => action.at <= at && (lastDone < 0 || action.at > since));
    return hasBegun && open < this.scene.steps.length ? open : Math.max(0, lastDone);
  }

  /**
   * Returns the time at which to pause because a task is done, if any. Otherwise timers would change the picture while
   * the reader reads the outcome. The pause comes a nanosecond late, so that the next action cannot change the moment
   * at which the task was done.
   */
  private pauseBetween(from: Time, to: Time): Time | undefined {
    const { setup } = this.scene;
    if (setup.protocol !== "sim" && setup.holdTimers) return undefined;
    const { open, since } = this.referee.verdict(to);
    return since > from && since <= to && open > this.reached.peek() ? since + 1 : undefined;
  }
}

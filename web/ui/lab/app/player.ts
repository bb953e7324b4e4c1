// SPDX-License-Identifier: MIT
// Plays a run: it holds the shown time, the selection and the place in an exercise, and applies the reader's actions.
// Its operations run in their order. They never reject: a failure changes `error`, and the result is false.

import { batch, computed, signal } from "@preact/signals";
import type { Target } from "../../pictures/ring-model";
import type { Exercise, Hand, Question, Scene } from "../lessons/exercise";
import { handOver } from "../lessons/hand";
import type { Run } from "../run/recording";
import type { Action, Script, Time } from "../run/script";
import { stageLook } from "../views/stage-look";
import { harmTime } from "../views/violation";
import { type Mark, type Open, type Opening, openScene, openScript, type Resume, START } from "./opening";
import { type Changes, Operations } from "./operations";
import {
  effectTime,
  HAND_TRIP,
  isMoving,
  type Look,
  needsTime,
  nextSight,
  type Pace,
  previousEvent,
  previousSight,
  timeAfter,
} from "./pace";

export type { Mark };

/** Returns the first time in (from, to] at which the player must pause, if there is one. */
export type Stop = (from: Time, to: Time) => Time | undefined;

/**
 * In "waiting", the lab has paused by itself, and the next action resumes it. In "paused", the reader has paused it,
 * and only the reader resumes it.
 */
export type Mode = "playing" | "waiting" | "paused";

/** What the reader has done in an exercise, apart from the moves in the open scene. The browser's history stores it. */
export interface Visit {
  exercise: string;
  /** The index of the reader's choice in each question, by "SCENE.STEP". */
  picks: Readonly<Record<string, number>>;
  /** The steps that a remote has solved, by "SCENE.STEP". They do not count as the reader's own. */
  shown?: readonly string[];
  /** The state in which the reader has left each scene. */
  scenes: Readonly<Record<number, Resume>>;
}

export const newVisit = (exercise: string): Visit => ({ exercise, picks: {}, scenes: {} });

export class Player {
  readonly run = signal<Run>();
  readonly time = signal<Time>(0);
  /** The run's script. It changes with each action and undo. */
  readonly script = signal<Script>();
  readonly now = computed(() => this.script.value && this.run.value?.moment(this.time.value));
  private readonly lastEventTime = computed(() =>
    this.script.value && this.run.value ? previousEvent(this.run.value, this.time.value + 1, true) : 0,
  );
  /** The state at the last event, without the motion since then, for views that are not drawn in each frame. */
  readonly lastEvent = computed(() => this.script.value && this.run.value?.moment(this.lastEventTime.value));
  readonly end = signal<Time>();
  private readonly last = computed(() => this.script.value && this.run.value?.moment(this.end.value ?? 0));
  /** The run's violation, from the time of its harm on. A checker may find that harm only at the end of the run. */
  readonly violation = computed(() => {
    const found = this.now.value?.violation ?? this.last.value?.violation;
    return found && harmTime(found) <= this.time.value ? found : undefined;
  });
  readonly selected = signal<Target>();
  /** The open exercise and scene, which are part of the page's link. This changes together with `run`. */
  readonly place = signal<{ exercise: Exercise; scene: number }>();
  readonly scene = computed(() => this.place.value?.exercise.scenes[this.place.value.scene]);
  /** The step of the scene that the guide shows. It is part of the page's link. */
  readonly page = signal<number>();
  /**
   * The index of the scene's first task that is not done. The router writes each change to the browser's history at
   * once.
   */
  readonly openTask = signal(0);
  /** The number of pages that the reader has turned in the guide. Each gets an entry in the browser's history. */
  readonly turns = signal(0);
  readonly visit = signal(newVisit(""));
  /** What the pictures must leave out, because it would answer the open question. */
  readonly secret = signal<Question["hides"]>();
  /** The guide's current goal, which small screens keep above the picture. */
  readonly goal = signal("");
  /** The actions on offer; undefined: all. */
  readonly tools = computed(() => this.scene.value?.tools);
  /** The point at which the scene's preparation ends. The reader may look at earlier times, but cannot act there. */
  readonly floor = signal(START);
  /** The latest time that the reader has seen or can jump to. */
  readonly furthest = signal<Time>(0);
  /** The latest time that was on show since the last change of the script. */
  readonly seen = signal<Time>(0);
  readonly mode = signal<Mode>("waiting");
  readonly speed = signal(1);
  readonly showRoutine = signal(false);
  /** True if no event is ahead. */
  readonly isResting = signal(false);
  /** True while the reader points at a moving message; `isGrabbed` is true while the reader drags one. */
  readonly isHeld = signal(false);
  readonly isGrabbed = signal(false);
  readonly error = signal<string>();
  /** The player runs up to this time even when it is paused, to show the effect of an action. */
  private readonly glide = signal<Time>(0);
  /** While it is true, the page calls advance() for each frame. */
  readonly isRunning = computed(
    () =>
      !this.isResting.value &&
      !this.isHeld.value &&
      !this.isGrabbed.value &&
      (this.mode.value === "playing" || this.time.value < this.glide.value),
  );

  /** The time that a typical message of this run takes. */
  trip = HAND_TRIP;
  private stop: Stop | undefined;
  private readonly openRuns = new Set<Run>();
  private readonly operations = new Operations((reason) => {
    this.wait();
    this.closeOtherRuns();
    this.error.value = reason;
  });

  constructor(private readonly open: Open) {}

  /** Opens a run outside of any exercise. The old run stays until the new one is ready. */
  load(script: Script, at?: Time): Promise<boolean> {
    return this.replaceRun((open) => openScript(open, script, at));
  }

  /** Opens and prepares a scene, restricts the tools to its own, and waits. */
  loadScene(exercise: Exercise, scene: number, resume?: Resume): Promise<boolean> {
    const begin = (open: Open) => openScene(open, exercise.scenes[scene] as Scene, resume);
    return this.replaceRun(begin, { exercise, scene }, resume);
  }

  /** Goes to the next or the previous scene. A scene that the reader has visited opens as the reader has left it. */
  turnScene(direction: 1 | -1): Promise<boolean> {
    const place = this.place.peek();
    if (!place?.exercise.scenes[place.scene + direction]) return Promise.resolve(false);
    const visit = this.visit.peek();
    this.visit.value = { ...visit, scenes: { ...visit.scenes, [place.scene]: this.resume() } };
    return this.loadScene(place.exercise, place.scene + direction, visit.scenes[place.scene + direction]);
  }

  /** Returns the reader's own actions and position, from which loadScene() can resume. */
  resume(): Resume {
    const actions = this.script.peek()?.actions.slice(this.floor.peek().kept) ?? [];
    return { actions, at: this.time.peek(), step: this.page.peek(), seen: this.seen.peek() };
  }

  close(): void {
    batch(() => {
      this.run.value = this.script.value = this.place.value = this.error.value = undefined;
      this.abandon();
    });
  }

  /** Makes the player pause at exactly the times that `stop` returns. Returns a function that removes `stop` again. */
  watch(stop: Stop): () => void {
    this.stop = stop;
    return () => {
      if (this.stop === stop) this.stop = undefined;
    };
  }

  play(): void {
    batch(() => {
      this.mode.value = "playing";
      this.isResting.value = this.isHeld.value = this.isGrabbed.value = false;
    });
  }

  pause(): void {
    this.glide.value = 0;
    this.mode.value = "paused";
  }

  toggle(): void {
    if (this.mode.peek() === "playing") this.pause();
    else this.play();
  }

  /** Pauses until the next action. */
  wait(): void {
    this.glide.value = 0;
    if (this.mode.peek() === "playing") this.mode.value = "waiting";
  }

  /** Selects a node, link or message. Selecting a moving message stops the time. */
  select(target: Target | undefined): void {
    this.selected.value = target;
    this.error.value = undefined;
    if (target?.kind === "message" && this.now.peek()?.flights.some(({ id, due }) => id === target.id && due !== null))
      this.wait();
  }

  offers(name: Action["do"]): boolean {
    return this.tools.value?.includes(name) ?? true;
  }

  /** Acts at the shown time, which discards all later actions. */
  act(...actions: Action[]): Promise<boolean> {
    return this.enqueue(async (run) => {
      const at = Math.max(this.time.peek(), this.floor.peek().at);
      await run.act(at, ...actions);
      return () => {
        this.showChange(run, at);
        this.glide.value = effectTime(run, at, actions, this.trip);
        const endsMessage = actions.some((action) => action.do === "deliver" || action.do === "drop");
        if (endsMessage && this.selected.peek()?.kind === "message") this.selected.value = undefined;
        // After the reader has stopped one message, time does not resume by itself: the reader may want to stop others
        // too.
        const mayGoOn = actions.some(needsTime) || !run.moment(at).flights.some(isMoving);
        if (this.mode.peek() === "waiting" && mayGoOn) this.play();
      };
    });
  }

  /** Takes back the last action, and shows its time. Cuts, mends or deliveries that were made together count as one. */
  undo(): Promise<boolean> {
    return this.enqueue(async (run) => {
      const { actions } = run.script;
      const last = actions.at(-1);
      const { kept } = this.floor.peek();
      if (!last || actions.length <= kept) return;
      const before =
        "from" in last || last.do === "deliver"
          ? actions.findLastIndex((each) => each.at !== last.at || each.do !== last.do)
          : actions.length - 2;
      return this.cutBack(run, { at: last.at, kept: Math.max(kept, before + 1) });
    });
  }

  /** Discards everything after the mark, and waits there. */
  rewind(to?: Mark): Promise<boolean> {
    return this.enqueue((run) => this.cutBack(run, to ?? this.floor.peek()));
  }

  /**
   * Rewinds to the mark, records the whole solution, and then plays it. If the solution fails, the run stays at the
   * mark.
   */
  perform(solve: (hand: Hand) => Promise<void>, from: Mark): Promise<boolean> {
    this.rewind(from);
    return this.enqueue(async (run) => {
      try {
        await solve(handOver(run, from.at));
      } catch (error) {
        await this.cutBack(run, from);
        throw error;
      }
      return () => {
        this.showChange(run, from.at);
        this.play();
      };
    });
  }

  seek(at: Time): Promise<boolean> {
    return this.jump(() => Math.round(at));
  }

  step(): Promise<boolean> {
    this.pause();
    return this.jump((run) => nextSight(run, this.time.peek(), this.pace(), this.lookOf(run)));
  }

  /** Goes to the next or the previous fault that the slider shows. */
  seekFault(direction: 1 | -1): Promise<boolean> {
    return this.jump((run) => {
      const now = this.time.peek();
      const faults = run.faults(this.furthest.peek());
      return (direction > 0 ? faults.find(({ at }) => at > now) : faults.findLast(({ at }) => at < now))?.at ?? now;
    });
  }

  stepBack(): Promise<boolean> {
    this.pause();
    return this.jump((run) => previousSight(run, this.time.peek(), this.pace(), this.lookOf(run)));
  }

  /** Advances the simulated time by what corresponds to `elapsedMs` of real time. */
  advance(elapsedMs: number): Promise<boolean> {
    return this.enqueue(async (run) => {
      const from = this.time.peek();
      const speed = this.speed.peek() * (this.scene.peek()?.tempo ?? 1);
      const next = await timeAfter(run, from, elapsedMs * speed, this.pace());
      return () => {
        if (!this.isRunning.peek()) return;
        const to = this.mode.peek() === "playing" ? next : Math.min(next, this.glide.peek());
        const stop = this.stop?.(from, to);
        this.show(stop ?? to);
        if (stop !== undefined) this.wait();
        this.isResting.value = to === from;
      };
    });
  }

  private pace(): Pace {
    return { trip: this.trip, routine: this.showRoutine.peek() };
  }

  private lookOf(run: Run): Look {
    const shown = { routine: this.showRoutine.peek(), hidesPromises: this.scene.peek()?.hidesPromises };
    return (at) => stageLook(run.moment(at), run.script.setup.protocol, shown);
  }

  private jump(find: (run: Run) => Time | Promise<Time | undefined>): Promise<boolean> {
    this.wait();
    return this.enqueue(async (run) => {
      const at = await find(run);
      if (at !== undefined) await run.reach(Math.max(0, at));
      return () => {
        if (at !== undefined) this.show(at);
        this.isResting.value = at === undefined;
        this.error.value = undefined;
      };
    });
  }

  private async cutBack(run: Run, { at, kept }: Mark): Promise<() => void> {
    await run.keep(kept);
    await run.reach(at);
    return () => {
      this.wait();
      this.showChange(run, at);
    };
  }

  private show(at: Time): void {
    this.end.value = this.run.peek()?.end;
    this.time.value = Math.max(0, Math.min(at, this.end.peek() ?? Infinity));
    this.furthest.value = Math.max(this.furthest.peek(), this.time.peek());
    this.seen.value = Math.max(this.seen.peek(), this.time.peek());
  }

  private showChange(run: Run, at: Time): void {
    const { setup, actions } = run.script;
    this.script.value = { setup, actions: [...actions] };
    this.seen.value = 0;
    this.furthest.value = setup.protocol === "sim" ? (run.end ?? this.furthest.peek()) : (actions.at(-1)?.at ?? 0);
    this.isResting.value = this.isHeld.value = this.isGrabbed.value = false;
    this.error.value = undefined;
    this.show(at);
  }

  private abandon(): void {
    this.operations.abandon();
    this.closeOtherRuns();
    this.glide.value = 0;
    this.mode.value = "waiting";
  }

  private closeOtherRuns(): void {
    for (const run of this.openRuns) if (run !== this.run.peek() && this.openRuns.delete(run)) run.close();
  }

  private replaceRun(
    begin: (open: Open) => Promise<Opening>,
    place?: Player["place"]["value"],
    resume?: Resume,
  ): Promise<boolean> {
    this.abandon();
    return this.operations.add(async (signal) => {
      const { run, floor, at, trip } = await begin(async (script) => {
        const opened = await this.open(script);
        if (signal.aborted) opened.close();
        else this.openRuns.add(opened);
        return opened;
      });
      const seen = resume?.seen ?? at;
      await run.reach(Math.max(at, seen));
      return () => {
        this.trip = trip;
        this.run.value = run;
        this.place.value = place;
        this.floor.value = floor;
        this.selected.value = undefined;
        this.showRoutine.value = false;
        this.page.value = resume?.step;
        this.secret.value = undefined;
        this.showChange(run, seen);
        this.show(at);
        this.closeOtherRuns();
      };
    });
  }

  private enqueue(work: (run: Run) => Promise<Changes>): Promise<boolean> {
    return this.operations.add(async () => {
      const run = this.run.peek();
      return run && work(run);
    });
  }
}

// SPDX-License-Identifier: MIT
// Keeps the address bar and the player in step. Each run, and each step of an exercise, has one entry in the browser's history.

import { effect, signal } from "@preact/signals";
import { lessons } from "../lessons";
import { puzzles } from "../puzzles";
import { type Link, linkFromHash, linkToHash, quoted } from "./link";
import { newVisit, type Player, type Visit } from "./player";
import { say } from "./say";

export type Page = { name: "home" | "loading" | "lab" } | { name: "failure"; reason: string };

/** The address is written at most this often. Safari allows 100 changes in 30 seconds. */
const WRITE_INTERVAL_MS = 400;

export class Router {
  readonly page = signal<Page>({ name: "loading" });
  /**
   * The URL's fragment as it was last read or written. If the address bar differs from it, the reader has navigated.
   */
  private hash = "";
  private storedVisit: Visit | undefined;
  private timer: number | undefined;

  constructor(private readonly player: Player) {
    addEventListener("hashchange", () => this.follow());
    this.follow();
    let last = { run: player.run.peek(), turns: player.turns.peek() };
    effect(() => {
      // A finished task is written to the address at once, not at the next interval. By then the reader may have left
      // this entry of the browser's history, and it could no longer be changed.
      const now = {
        run: player.run.value,
        turns: player.turns.value,
        page: player.page.value,
        openTask: player.openTask.value,
        visit: player.visit.value,
      };
      if (player.script.value)
        this.write(now.run === last.run && now.turns === last.turns ? "replaceState" : "pushState");
      last = now;
    });
    player.isRunning.subscribe((isRunning) => isRunning || this.write("replaceState"));
    player.time.subscribe(() => this.writeSoon());
  }

  /** The link to the moment that is shown. */
  url(): string {
    const script = this.player.script.peek();
    const place = this.player.place.peek();
    if (!script) return location.href;
    const { actions, at, step, seen } = this.player.resume();
    const moment = { actions, at };
    const link: Link = place
      ? {
          shelf: puzzles.includes(place.exercise) ? "puzzle" : "lesson",
          id: place.exercise.id,
          scene: place.scene,
          step,
          seen: seen === at ? undefined : seen,
          ...moment,
        }
      : { setup: script.setup, ...moment };
    return new URL(linkToHash(link), location.href).href;
  }

  private writeSoon(): void {
    this.timer ??= window.setTimeout(() => {
      this.timer = undefined;
      this.write("replaceState");
    }, WRITE_INTERVAL_MS);
  }

  private write(method: "pushState" | "replaceState"): void {
    if (this.page.peek().name !== "lab" || location.hash !== this.hash) return;
    const url = this.url();
    const visit = this.player.visit.peek();
    try {
      if (url !== location.href) history[method]({ visit }, "", url);
      else if (visit !== this.storedVisit) history.replaceState({ visit }, "");
      this.storedVisit = visit;
      this.hash = location.hash;
    } catch {
      this.writeSoon();
    }
  }

  private async follow(): Promise<void> {
    const loading: Page = { name: "loading" };
    this.hash = location.hash;
    this.storedVisit = undefined;
    this.page.value = loading;
    this.player.close();
    try {
      const link = linkFromHash(this.hash);
      const isOpen = !link || (await this.open(link));
      if (this.page.peek() !== loading) return;
      if (!isOpen) throw new Error(this.player.error.peek());
      this.page.value = { name: link ? "lab" : "home" };
    } catch (error) {
      this.page.value = { name: "failure", reason: (error as Error).message };
    }
  }

  private open(link: Link): Promise<boolean> {
    if ("setup" in link) return this.player.load({ setup: link.setup, actions: link.actions }, link.at);
    const exercise = (link.shelf === "lesson" ? lessons : puzzles).find(({ id }) => id === link.id);
    if (!exercise) throw new Error(say(`link.no.${link.shelf}`, { text: quoted(link.id) }));
    const steps = exercise.scenes[link.scene]?.steps;
    if (!steps) throw new Error(say("link.scene", { number: link.scene + 1, count: exercise.scenes.length }));
    if (link.step && !steps[link.step])
      throw new Error(say("link.step", { number: link.step + 1, count: steps.length }));
    // A new link begins a new visit. Back and Forward continue the present one, and a reload restores it.
    const stored: Visit | undefined = history.state?.visit;
    if (stored?.exercise !== exercise.id) this.player.visit.value = newVisit(exercise.id);
    else if (this.player.visit.peek().exercise !== exercise.id) this.player.visit.value = stored;
    return this.player.loadScene(exercise, link.scene, link);
  }
}

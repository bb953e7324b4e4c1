// SPDX-License-Identifier: MIT
// Keeps the address bar and the player in step. Each run, and each step of an exercise, has one entry in the browser's history.

import { effect, signal } from "@preact/signals";
import { lessons } from "../lessons";
import { puzzles } from "../puzzles";
import { type Link, linkFromHash, linkToHash, quoted } from "./link";
import type { Player } from "./player";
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
    const { actions, at, step } = this.player.resume();
    const moment = { actions, at };
    const link: Link = place
      ? {
          shelf: puzzles.includes(place.exercise) ? "puzzle" : "lesson",
          id: place.exercise.id,
          scene: place.scene,
          step,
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
    try {
      // The history entry keeps the latest time that the reader has seen, so a task stays done after Back or a reload.
      if (url !== location.href) history[method]({ seen: this.player.seen.peek() }, "", url);
      this.hash = location.hash;
    } catch {
      this.writeSoon();
    }
  }

  private async follow(): Promise<void> {
    const loading: Page = { name: "loading" };
    this.hash = location.hash;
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
    if (!exercise.scenes[link.scene])
      throw new Error(say("link.scene", { number: link.scene + 1, count: exercise.scenes.length }));
    const seen: unknown = history.state?.seen;
    if (typeof seen === "number") return this.player.loadScene(exercise, link.scene, { ...link, seen });
    this.player.forget();
    return this.player.loadScene(exercise, link.scene, link);
  }
}

// SPDX-License-Identifier: MIT
// Plays a lesson in the browser through the controls that its texts name. The moves are those of sitting.ts, and:
//   answer TEXT   picks the choice that contains this text       press LABEL   presses a button
//   see TEXT      waits for this text below the ring             voter NODE    waits until a learner has its vote
import type { Locator, Page } from "@playwright/test";
import type { Table } from "../../shared/words";
import toolLabels from "../../words/en/tools.json" with { type: "json" };
import { expect } from "../fixtures";
import { MESSAGE_TYPES } from "./sitting";

const labels: Table = toolLabels;

export interface Device {
  input: "click" | "tap" | "keys";
  width: number;
  height: number;
}

export class Reader {
  private input: Device["input"] = "keys";
  readonly guide: Locator;

  constructor(private readonly page: Page) {
    this.guide = page.locator(".guide");
  }

  async open(url: string): Promise<void> {
    await this.page.goto(url);
    await this.page.getByRole("combobox", { name: "Speed" }).selectOption("64");
  }

  take({ input, width, height }: Device): Promise<void> {
    this.input = input;
    return this.page.setViewportSize({ width, height });
  }

  use(control: Locator): Promise<void> {
    return this.input === "keys" ? control.press("Enter") : control[this.input]();
  }

  press(name: string, within = this.page.locator("main")): Promise<void> {
    return this.use(within.getByRole("button", { name, exact: true }));
  }

  async play(moves: string): Promise<void> {
    for (const move of moves.split(", ")) await this.move(move);
  }

  private async move(move: string): Promise<void> {
    const { page } = this;
    const [verb = "", ...rest] = move.split(" ");
    const [a, b] = rest;
    const text = rest.join(" ");
    const node = page.locator(`.stage-ring [data-node="${a}"]`);
    if (verb === "press") return this.press(text);
    if (verb === "answer") return this.use(this.guide.getByRole("button", { name: text }));
    if (verb === "see") return expect(page.locator(".run-status")).toContainText(text);
    if (verb === "voter") return expect(node).not.toHaveAccessibleName(/learner|not a member/);
    if (MESSAGE_TYPES.includes(verb)) {
      const row = page.locator("#messages").getByRole("group", { name: new RegExp(`^${verb} .*from n${a} to n${b}`) });
      await this.press("Deliver", row);
      return row.waitFor({ state: "detached" });
    }
    const target = verb === "cut" ? page.locator(`.stage-ring [data-link="${a}-${b}"]`) : node;
    await this.use(target);
    await this.press(verb === "propose" ? `Propose ${b}` : (labels[verb] ?? verb), page.locator(".tools"));
  }
}

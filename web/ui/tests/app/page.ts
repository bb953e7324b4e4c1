// SPDX-License-Identifier: MIT
// The parts of the lab's page, as the tests of the application find them.
import type { Page } from "@playwright/test";
import { linkFromHash } from "../../lab/app/link";
import { expect } from "../fixtures";

export function partsOf(page: Page) {
  const actions = async () => linkFromHash(await page.evaluate(() => location.hash))?.actions ?? [];
  return {
    button: (name: string) => page.getByRole("button", { name, exact: true }),
    tool: (name: string) => page.locator("#tools").getByRole("button", { name, exact: true }),
    node: (id: number) => page.locator(`.stage-ring [data-node="${id}"]`),
    message: (id: number) => page.locator(`.stage-ring [data-message="${id}"]`),
    link: (name: string) => page.locator(`.stage-ring [data-link="${name}"]`),
    rows: page.locator("#messages li"),
    status: page.locator(".run-status"),
    slider: page.getByRole("slider", { name: "Time" }),
    hurry: () => page.getByLabel("Speed").selectOption("64"),
    /**
     * Waits until the page's address ends with this action. The address has only the actions that the run has accepted.
     */
    expectLastAction: (action: Record<string, unknown>) =>
      expect.poll(async () => (await actions()).at(-1) ?? {}, { intervals: [10] }).toMatchObject(action),
  };
}

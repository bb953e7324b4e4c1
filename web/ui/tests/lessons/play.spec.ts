// SPDX-License-Identifier: MIT
// Each lesson is played to its end in Chromium: with a mouse, by touch on the smallest phone, and by keyboard.
import type { Page } from "@playwright/test";
import { lessons } from "../../lab/lessons";
import { expect, expectAccessible, expectNoSidewaysScroll, test } from "../fixtures";
import { type Device, Reader } from "./reader";

/** The moves of each step. */
const STEPS: Record<string, string[]> = {
  "one-phase": ["propose 1 tea", "accept 1 3", "answer No drink", "propose 3 coffee, accept 3 1"],
  promises: [
    "prepare 1 2, promise 2 1",
    "accept 1 3, accepted 3 1",
    "answer Yes",
    "propose 3 coffee, prepare 3 2, promise 2 3",
  ],
  duels: [
    "prepare 3 1, accept 2 1",
    "timeout 2, prepare 2 3",
    "answer random time",
    "propose 3 coffee, prepare 3 1, promise 1 3, accept 3 1",
  ],
  quorums: [
    "crash 4, crash 5, propose 1 tea",
    "answer Four",
    "propose 1 tea, prepare 1 2, promise 2 1, accept 1 2, propose 4 coffee, prepare 4 3, promise 3 4, accept 4 3",
  ],
  register: [
    "propose 2 tea",
    "propose 2 coffee",
    "answer asks a majority",
    "crash 1, propose 2 water, see water, restart 1, read 1",
  ],
  log: [
    "timeout 2",
    "propose 3 tea",
    "answer gets slot 2",
    "crash 3, propose 1 coffee, see coffee, propose 1 water, see water, restart 3",
  ],
  "fail-over": ["propose 2 coffee", "freeze 1", "answer higher ballot", "thaw 1, propose 1 water"],
  partitions: ["cut 1 3, propose 3 coffee", "cut 1 3", "answer although", "reconnect 2, propose 2 water"],
  members: ["answer Two orders", "add 4", "add 5, voter 5, crash 2, crash 3, propose 1 water"],
};

const DESKTOP = { input: "click", width: 1024, height: 600 } as const;
const PHONE = { input: "tap", width: 320, height: 568 } as const;
const LOW_WINDOW = { input: "keys", width: 500, height: 300 } as const;

/**
 * The device on which a lesson is played. Lessons that are not listed use the low window, because a keyboard and few
 * pixels take the least time.
 */
const DEVICES: Record<string, Device> = { "one-phase": PHONE, "fail-over": DESKTOP, partitions: PHONE };

/** Plays a lesson to its end, and follows the last link to the next lesson. */
async function playLesson(page: Page, reader: Reader, id: string): Promise<void> {
  const steps = STEPS[id] as string[];
  const next = reader.guide.locator(".guide-next");
  for (const [index, moves] of steps.entries()) {
    await page
      .locator(".guide:not(:has(.guide-next)) h2", { hasText: `Step ${index + 1} of ${steps.length}` })
      .waitFor();
    const hasSecret = moves === "answer Yes";
    if (hasSecret) await expect(page.locator(".ring-plate, .ring-group, .has-chosen")).toHaveCount(0);
    await reader.play(moves);
    if (hasSecret) await expect(page.locator(".ring-plate")).toContainText("tea");
    if (id === "one-phase") {
      await next.waitFor();
      expect(await page.locator("#stage, .at-stake").allTextContents()).not.toContainEqual(
        expect.stringMatching(/promise/),
      );
    }
    if (index === steps.length - 1) await next.waitFor().then(() => expectNoSidewaysScroll(page));
    await reader.use(next);
  }
}

async function goWrong(page: Page, reader: Reader): Promise<void> {
  const { guide } = reader;
  const pinnedColour = () => page.locator(".stage-goal").evaluate((line) => getComputedStyle(line).backgroundColor);
  const usualColour = await pinnedColour();
  await reader.press("Hint");
  await expect(guide.locator(".guide-hint")).toBeInViewport({ ratio: 1 });
  await reader.press("Go to the cluster");
  await expect(page.locator(".run-status")).toBeInViewport({ ratio: 0.9 });
  await reader.play("accept 2 1");
  await expect(guide.locator(".guide-label")).toHaveText(["Your task", "Hint 1 of 2", "Not this way"]);
  expect(await pinnedColour()).not.toBe(usualColour);
  await expectAccessible(page);
  await reader.play("press Start again, press Hint, press Hint");
  await expect(guide.locator(".guide-label")).toHaveText(["Your task", "Hint 1 of 2", "Hint 2 of 2"]);
  await reader.take({ ...DESKTOP, input: "keys" });
  await reader.press("Show me");
  await expect(guide.getByRole("button", { name: "Next" })).toBeFocused();
  await page.keyboard.press("Enter");
  await expect(guide.getByRole("heading", { name: "Step 2 of 4" })).toBeFocused();
  await reader.take(LOW_WINDOW);
  await reader.play("press Show me, press Next, answer highest name");
  await expect(guide.getByText("The name counts only within one round.")).toBeInViewport({ ratio: 1 });
  await expect(guide.getByRole("button", { name: "Next" })).toHaveCount(0);
  await reader.press("Undo");
  await expect(guide).toContainText("Step 2 of 4");
}

/** Presses "Next" as soon as it appears, while time still passes. */
function pressNextAtOnce(guide: Element): void {
  new MutationObserver((_, observer) => {
    const next = guide.querySelector<HTMLElement>(".guide-next");
    if (!next) return;
    observer.disconnect();
    next.click();
  }).observe(guide, { childList: true });
}

/** Tests going back, from the second step of the lesson "duels". The third step is in the same scene. */
async function goBack(page: Page, reader: Reader): Promise<void> {
  const expectStep = (number: number, label: string) =>
    expect(reader.guide).toContainText(new RegExp(`Step ${number} of 4.*${label}`));
  await reader.guide.evaluate(pressNextAtOnce);
  await reader.play("press Show me, answer random time, press Next");
  await expectStep(4, "Your task");
  await page.goBack();
  await expectStep(3, "Right");
  await page.goBack();
  await expectStep(2, "Done");
  await page.getByRole("slider").press("Home");
  await expect(page).toHaveURL(/at=0$/);
  await expectStep(2, "Done");
  await reader.press("Previous step");
  await expectStep(1, "Done");
  await page.keyboard.press("n");
  await expectStep(2, "Done");
}

test.use({ hasTouch: true, colorScheme: "dark", contextOptions: { reducedMotion: "reduce" } });

// All lessons share one test, because opening a new page takes as long as playing a lesson.
test("a reader plays all lessons, and then goes wrong in one", async ({ page, labUrl }) => {
  const reader = new Reader(page);
  await reader.open(`${labUrl}#lesson=${lessons[0]?.id}`);
  for (const { id } of lessons) {
    await reader.take(DEVICES[id] ?? LOW_WINDOW);
    await test.step(id, () => playLesson(page, reader, id));
  }
  await page.goto(`${labUrl}#/`);
  await page.reload();
  await expect(page.getByRole("link", { name: /Done|Completed/i })).toHaveCount(lessons.length);
  await reader.open(`${labUrl}#lesson=duels`);
  await test.step("the guide helps, and keeps the focus", () => goWrong(page, reader));
  await test.step("Back and the previous step stay in the lesson", () => goBack(page, reader));
});

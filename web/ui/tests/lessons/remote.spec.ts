// SPDX-License-Identifier: MIT
// A lecturer gets through the lessons with the two keys of a remote.
import type { Page } from "@playwright/test";
import { lessons } from "../../lab/lessons";
import { partsOf } from "../app/page";
import { expect, test } from "../fixtures";

test.use({ contextOptions: { reducedMotion: "reduce" } });

const place = (page: Page) => page.locator(".guide-place h2");

/** Presses Page Down until the step is done. The second press cuts the solution short. */
async function finishStep(page: Page): Promise<void> {
  const done = page.locator(".guide-good");
  await expect(done).toHaveCount(0);
  await page.keyboard.press("PageDown");
  const isPlaying = page.locator('.run-status[data-state="running"]');
  await expect(done.or(isPlaying).first()).toBeAttached();
  // The check and the press are one turn of the page, so that the solution cannot end between them.
  await page.evaluate(() => {
    if (!document.querySelector(".guide-good"))
      document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "PageDown" }));
  });
  await expect(done).toBeAttached();
}

test("Page Down alone leads through all lessons, and completes none @thorough", async ({ page, labUrl }) => {
  await page.goto(`${labUrl}#lesson=${lessons[0]?.id}`);
  await partsOf(page).button("Projector").click();
  for (const { id, scenes } of lessons) {
    const count = scenes.flatMap(({ steps }) => steps).length;
    await expect(page).toHaveURL(new RegExp(`lesson=${id}`));
    for (let number = 1; number <= count; number++) {
      await expect(place(page), id).toHaveText(`Step ${number} of ${count}`);
      await finishStep(page);
      await page.keyboard.press("PageDown");
    }
  }
  await expect(page).toHaveURL(/puzzle=/);
  expect(await page.evaluate(() => localStorage.getItem("decree.lab.steps"))).toBeNull();
});

test("a remote turns the page after Show me, turns back, and works after a link", async ({ page, labUrl }) => {
  await page.setViewportSize({ width: 1600, height: 1000 });
  await page.goto(`${labUrl}#lesson=one-phase`);
  await partsOf(page).button("Show me").click();
  await page.keyboard.press("f");
  await expect(page.locator(".stage-goal")).toContainText("Done.");
  await page.keyboard.press("PageDown");
  await expect(place(page)).toHaveText("Step 2 of 4");
  await page.keyboard.press("f");

  await page.goto(`${labUrl}#lesson=promises&scene=2&step=1`);
  await expect(place(page)).toHaveText("Step 3 of 4");
  await finishStep(page);
  await page.keyboard.press("PageDown");
  await expect(place(page)).toHaveText("Step 4 of 4");
  await page.keyboard.press("PageUp");
  await expect(place(page)).toHaveText("Step 3 of 4");
  await page.reload();
  await expect(page.locator(".guide-good")).toBeVisible();
  expect(await page.evaluate(() => localStorage.getItem("decree.lab.steps"))).toBe("one-phase/0/0");
});

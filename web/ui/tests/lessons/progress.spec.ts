// SPDX-License-Identifier: MIT
// A lesson over reloads and links: the reader's work stays, and only that work counts.
import { expect, test } from "../fixtures";
import { Reader } from "./reader";

test.use({ contextOptions: { reducedMotion: "reduce" } });

test("a reload keeps answers and earlier scenes, and a link its step @firefox", async ({ page, labUrl }) => {
  const reader = new Reader(page);
  const expectStep = (number: number, label: string) =>
    expect(reader.guide).toContainText(new RegExp(`Step ${number} of 4.*${label}`));
  await reader.open(`${labUrl}#lesson=one-phase`);
  await reader.play("propose 1 tea, press Next, accept 1 3");
  await expectStep(2, "Done");
  await page.getByRole("slider").press("Home");
  await expect(page).toHaveURL(/at=0$/);
  const link = page.url();
  await reader.play("press Next, answer No drink");
  await expectStep(3, "Right");
  await page.reload();
  await expectStep(3, "Right");
  await reader.press("Previous step");
  await expectStep(2, "Done");

  await page.goto("about:blank");
  await page.goto(link);
  await expectStep(2, "Done");
  await page.goto(`${labUrl}#lesson=promises&scene=1&step=2`);
  await expectStep(2, "Your task");
  await page.goto(`${labUrl}#lesson=promises&scene=1&step=3`);
  await expect(page.getByRole("alert")).toContainText("step 3");
});

test("a link to the last scene completes no lesson, but the missing steps do", async ({ page, labUrl }) => {
  const reader = new Reader(page);
  const completed = () => page.evaluate(() => localStorage.getItem("decree.lab.completed"));
  await reader.open(`${labUrl}#lesson=one-phase&scene=3`);
  await reader.play("propose 3 coffee, accept 3 1");
  await expect(reader.guide).toContainText("you have not done all steps");
  await page.getByRole("link", { name: "Do step 1" }).click();
  await expect(reader.guide).toContainText("Select a node in the picture, such as n1, and propose a drink");
  await reader.play("propose 2 water, press Next, accept 2 3, press Next");
  expect(await completed()).toBeNull();
  await reader.play("answer No drink");
  await expect.poll(completed).toBe("one-phase");
});

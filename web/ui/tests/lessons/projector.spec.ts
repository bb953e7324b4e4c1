// SPDX-License-Identifier: MIT
// What an audience sees of a lesson in the view for a projector.
import { expect, expectNoSidewaysScroll, test } from "../fixtures";

test("the projector shows a question with its choices, and the log names the members", async ({ page, labUrl }) => {
  await page.setViewportSize({ width: 1280, height: 720 });
  await page.goto(`${labUrl}#lesson=members`);
  await page.getByRole("button", { name: "Projector" }).click();
  await expect(page.locator("#guide-question")).toBeInViewport({ ratio: 1 });
  await expect(page.locator(".stage-ring")).toBeInViewport();
  await expect(page.locator(".log-grid tfoot")).toContainText("n1–n3");
  await expectNoSidewaysScroll(page);
  await page.getByRole("button", { name: "Two orders can be chosen" }).click();
  await page.locator(".guide-next").click();
  await expect(page.locator("#panel")).toBeHidden();
  await expect(page.locator(".stage-goal")).toContainText("Make n4 or n5 a member");
});

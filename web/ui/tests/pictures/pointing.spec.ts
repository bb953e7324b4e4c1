// SPDX-License-Identifier: MIT
// The ring and the diagram under a mouse, a keyboard and a finger. The page's link shows the resulting actions.
import type { Locator, Page } from "@playwright/test";
import { between, type Point } from "../../pictures/plane";
import { expect, expectAccessible, test } from "../fixtures";

/** Messages 1 to 4 are prepares on their way to n2 to n5. */
const PREPARES = "#play=synod&nodes=5&holdTimers=1&do=0:propose:1:tea&at=8000000";

const message = (page: Page, id: number) => page.locator(`.ring [data-message="${id}"]`);
const node = (page: Page, id: number) => page.locator(`.ring [data-node="${id}"]`);

async function pointOf(locator: Locator, across = 0.5, down = 0.5): Promise<Point> {
  const box = await locator.boundingBox();
  if (!box) throw new Error(`${locator} is not visible`);
  return { x: box.x + box.width * across, y: box.y + box.height * down };
}

async function pull(page: Page, from: Point, to: Point): Promise<void> {
  await page.mouse.move(from.x, from.y);
  await page.mouse.down();
  await page.mouse.move(to.x, to.y, { steps: 2 });
}

test("the ring announces the effect of a drag, and works by keyboard", async ({ page, labUrl }) => {
  await page.goto(labUrl + PREPARES);
  await message(page, 1).hover();
  await expect(page.getByRole("tooltip")).toContainText("no ballot below 1.n1");
  await expectAccessible(page);

  const corner = await pointOf(page.locator(".ring"), 0.02, 0.02);
  await pull(page, await pointOf(message(page, 4)), corner);
  await page.keyboard.press("Escape");
  await page.mouse.up();
  for (const [id, effect, to] of [
    [1, "drop", corner],
    [2, "delay", await pointOf(node(page, 1))],
    [3, "deliver", await pointOf(node(page, 4))],
  ] as const) {
    await pull(page, await pointOf(message(page, id)), to);
    await expect(page.locator(".ring-hint")).toContainText(`Let go to ${effect} it`);
    await page.mouse.up();
    await expect(page).toHaveURL(new RegExp(`:${effect}:${id}`));
  }
  expect(page.url()).not.toContain(":drop:4");

  await node(page, 1).focus();
  await page.keyboard.press("ArrowLeft");
  await page.keyboard.press("Enter");
  await expect(node(page, 5)).toHaveAttribute("aria-pressed", "true");
});

test("the diagram selects, delays and holds a message, goes back, and follows the theme", async ({ page, labUrl }) => {
  await page.goto(labUrl + PREPARES);
  const canvas = page.locator(".space-time canvas");
  await page.getByRole("button", { name: "Select the previous message" }).click();
  await expect(message(page, 4)).toHaveAttribute("aria-pressed", "true");

  await canvas.scrollIntoViewIfNeeded();
  for (const [effect, across] of [
    ["hold", 0.99],
    ["delay", 0.8],
  ] as const) {
    const at = await pointOf(canvas, 0.08, 0.6);
    const goal = await pointOf(canvas, across, 0.6);
    for (; at.x < goal.x; at.x += 8) {
      await page.mouse.move(at.x, at.y);
      if (await page.getByRole("tooltip").isVisible()) break;
    }
    await pull(page, at, goal);
    await page.mouse.up();
    await expect(page).toHaveURL(new RegExp(`:${effect}:`));
  }
  await canvas.click({ position: { x: 36, y: 10 } });
  await expect(page.getByRole("slider")).toHaveValue("0");

  const brightness = () =>
    canvas.evaluate((each: HTMLCanvasElement) => each.getContext("2d")?.getImageData(1, 1, 1, 1).data[0]);
  expect(await brightness()).toBeGreaterThan(200);
  await page.emulateMedia({ colorScheme: "dark" });
  await expect.poll(brightness).toBeLessThan(50);
});

test.describe("on a phone", () => {
  test.use({ viewport: { width: 320, height: 568 }, hasTouch: true });

  test("a finger drags a message instead of the page", async ({ page, context, labUrl }) => {
    await page.goto(labUrl + PREPARES);
    await node(page, 3).scrollIntoViewIfNeeded();
    const [from, to] = [await pointOf(message(page, 2)), await pointOf(node(page, 3))];
    const device = await context.newCDPSession(page);
    for (const part of [0, 0.1, 0.5, 1]) {
      await device.send("Input.dispatchTouchEvent", {
        type: part ? "touchMove" : "touchStart",
        touchPoints: [between(from, to, part)],
      });
    }
    await expect(page.locator(".ring-hint")).toHaveText("Let go to deliver it to n3");
    await device.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
    await expect(page).toHaveURL(/:deliver:2/);
  });
});

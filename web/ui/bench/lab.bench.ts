// SPDX-License-Identifier: MIT
// Prints the lab's size, the time until it shows, and its frame rate beside that of an empty page.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Page } from "@playwright/test";
import { MILLISECOND } from "../lab/run/script";
import { expect, test } from "../tests/fixtures";
import { builtPage } from "../tests/support/places";

const LOADS = 5;
const PLAYING_MS = 10_000;

/** Five nodes get a command every 20 ms in this script, so messages move all the time. */
const COMMANDS = Array.from({ length: 100 }, (_, i) => `${(600 + 20 * i) * MILLISECOND}:propose:${1 + (i % 5)}:v${i}`);
const BUSY_LOG = `#play=log&nodes=5&do=${COMMANDS.join(",")}&at=${700 * MILLISECOND}`;

const median = (times: number[]): number => Math.round(times.sort((a, b) => a - b)[times.length >> 1] as number);
const kilobytes = (files: Buffer[]): number => Math.round(files.reduce((sum, file) => sum + file.length, 0) / 1000);

/** Returns frames per second. With a selector, a frame counts only if that element has changed. */
async function frameRate(page: Page, selector?: string): Promise<number> {
  const frames = await page.evaluate(
    async ({ selector, duration }) => {
      let hasChanged = false;
      let count = 0;
      const observer = new MutationObserver(() => {
        hasChanged = true;
      });
      if (selector) observer.observe(document.querySelector(selector) as Element, { subtree: true, attributes: true });
      const end = (await new Promise<number>(requestAnimationFrame)) + duration;
      while ((await new Promise<number>(requestAnimationFrame)) < end) {
        if (hasChanged || !selector) count++;
        hasChanged = false;
      }
      return count;
    },
    { selector, duration: PLAYING_MS },
  );
  return (frames * 1000) / PLAYING_MS;
}

test("size", () => {
  const folder = builtPage("lab");
  const files = readdirSync(folder).map((name) => readFileSync(join(folder, name)));
  console.log(`all files: ${kilobytes(files)} kB, with gzip ${kilobytes(files.map((file) => gzipSync(file)))} kB`);
});

test("start", async ({ browser, labUrl }) => {
  const painted: number[] = [];
  const ready: number[] = [];
  for (let load = 0; load < LOADS; load++) {
    const page = await browser.newPage();
    await page.goto(`${labUrl}#play=log&nodes=5`);
    const when = async (question: () => unknown) => Number(await (await page.waitForFunction(question)).jsonValue());
    ready.push(await when(() => document.querySelector(".ring") && performance.now()));
    painted.push(await when(() => performance.getEntriesByName("first-contentful-paint")[0]?.startTime));
    await page.close();
  }
  console.log(`first paint: ${median(painted)} ms; the cluster shows: ${median(ready)} ms`);
});

test("frames", async ({ page, labUrl }) => {
  const empty = await frameRate(page);
  await page.goto(labUrl + BUSY_LOG);
  await expect(page.locator(".ring")).toBeVisible();
  await page.getByRole("button", { name: "Play", exact: true }).click();
  const lab = await frameRate(page, ".ring");
  console.log(`frames a second: ${lab}; an empty page: ${empty}; ratio ${(lab / empty).toFixed(2)}`);
});

// SPDX-License-Identifier: MIT
// The fixtures and checks of all tests. A test starts Chromium only if it names `page`, `context` or `startCluster`.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test as base, expect, type Page } from "@playwright/test";
import type { AxeResults } from "axe-core";
import { Cluster } from "./support/cluster";
import { arePagesEmbedded, builtPage } from "./support/places";
import { fileAnswer, serveFolder } from "./support/static-server";

export type { Cluster, Member } from "./support/cluster";
export { expect };

/** What Chromium and Firefox log if a member is down. */
export const NO_CONNECTION = /net::ERR_|CORS request did not succeed/;

type TestFixtures = {
  /** Patterns of the errors that a test expects. Any other error in the browser's log fails the test. */
  expectedErrors: RegExp[];
  /** Starts members n1, n2, ... with further flags of `decree serve`. They end with the test. */
  startCluster: (size: number, flags?: readonly string[]) => Promise<Cluster>;
};

type WorkerFixtures = {
  /** The lab on a static server. The URL ends with a slash. */
  labUrl: string;
};

export const test = base.extend<TestFixtures, WorkerFixtures>({
  // biome-ignore lint/correctness/noEmptyPattern: Playwright reads a fixture's needs from this pattern.
  expectedErrors: ({}, use) => use([]),

  context: async ({ context, expectedErrors }, use) => {
    const errors: string[] = [];
    context.on("weberror", (failure) => errors.push(failure.error().stack || failure.error().message));
    context.on("console", (message) => {
      if (message.type() === "error") errors.push(`${message.text()} (${message.location().url})`);
    });
    await use(context);
    const unexpected = errors.filter((error) => !expectedErrors.some((pattern) => pattern.test(error)));
    expect(unexpected, "errors in the browser's log").toEqual([]);
  },

  startCluster: async ({ context }, use, info) => {
    if (!arePagesEmbedded) {
      const folder = builtPage("console");
      await context.route("**/console/**", (route) =>
        route.fulfill(fileAnswer(folder, "/console/", route.request().url())),
      );
    }
    const clusters: Cluster[] = [];
    await use(async (size, flags = []) => {
      const cluster = new Cluster();
      clusters.push(cluster);
      await cluster.start(size, flags);
      return cluster;
    });
    // Close the pages first, because an open page would log errors when its members end.
    await Promise.all(context.pages().map((page) => page.close()));
    await Promise.all(clusters.map((cluster) => cluster.close()));
    if (info.status === info.expectedStatus) return;
    for (const { name, log } of clusters.flatMap(({ members }) => members)) await info.attach(name, { body: log });
  },

  labUrl: [
    // biome-ignore lint/correctness/noEmptyPattern: as above.
    async ({}, use) => {
      const server = await serveFolder(builtPage("lab"));
      await use(server.url);
      server.close();
    },
    { scope: "worker", timeout: 900_000 },
  ],
});

/** Checks the page as it is now with axe-core. */
export async function expectAccessible(page: Page): Promise<void> {
  if (!(await page.evaluate(() => "axe" in window))) {
    await page.evaluate(readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
  }
  const violations = await page.evaluate<AxeResults["violations"]>(
    "axe.run({ preload: false, resultTypes: ['violations'] }).then((results) => results.violations)",
  );
  const found = violations.flatMap(({ id, nodes }) =>
    nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`),
  );
  expect(found, "findings of axe-core").toEqual([]);
}

/** Goes back within a page. In Firefox, page.goBack() would wait for ever for a new document. */
export async function goBack(page: Page): Promise<void> {
  await page.evaluate(
    () =>
      new Promise<void>((resolve) => {
        addEventListener("hashchange", () => resolve(), { once: true });
        history.back();
      }),
  );
}

export async function expectNoSidewaysScroll(page: Page): Promise<void> {
  const excess = () => page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  await expect.poll(excess, "pixels beyond the window's width").toBe(0);
}

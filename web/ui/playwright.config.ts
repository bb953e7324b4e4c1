// SPDX-License-Identifier: MIT
// The tests run in the system's Chromium, one at a time. The timeouts only end tests that hang.
import { join } from "node:path";
import { defineConfig } from "@playwright/test";
import { arePagesEmbedded, chromiumPath, pagesFolder } from "./tests/support/places";

const CONSOLE = /ui\/tests\/(console|keys)\/.*\.spec\.ts$/;
const LESSONS = /ui\/tests\/(lessons|puzzles)\/.*\.spec\.ts$/;

/** These files take most of the time, so `make test` leaves them to `make test-all`. */
const LONG_IN_CONSOLE = /ui\/tests\/(console\/remedies|keys\/browsing|keys\/editing)\.spec\.ts$/;
const LONG_IN_LAB = /ui\/tests\/(app\/tools|app\/words|lessons\/play|lessons\/ways|pictures\/pointing)\.spec\.ts$/;

/** With this scale, the layout stays the same, but each frame of an animation has a quarter of the pixels to paint. */
const FEW_PIXELS = { deviceScaleFactor: 0.5 };

/** Each project is one test of Meson. */
const PROJECTS = [
  { name: "console", testMatch: CONSOLE, testIgnore: LONG_IN_CONSOLE },
  { name: "console-long", testMatch: LONG_IN_CONSOLE },
  { name: "lessons", testMatch: LESSONS, testIgnore: LONG_IN_LAB, use: FEW_PIXELS },
  { name: "lab", testIgnore: [CONSOLE, LESSONS, LONG_IN_LAB], use: FEW_PIXELS },
  { name: "lab-long", testMatch: LONG_IN_LAB, use: FEW_PIXELS },
];

export default defineConfig({
  testDir: "tests",
  projects: PROJECTS.map((project) => ({ ...project, outputDir: join(pagesFolder, "results", project.name) })),
  workers: 1,
  reporter: "list",
  forbidOnly: process.env.DECREE_UI !== undefined,
  timeout: 720_000,
  expect: { timeout: 45_000 },
  use: {
    actionTimeout: 45_000,
    locale: "en-US",
    screenshot: "only-on-failure",
    launchOptions: {
      executablePath: chromiumPath(),
      args: [
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        "--disable-quic",
        "--disable-gpu",
        // Fewer processes and no optimising compiler save CPU in short tests.
        "--in-process-gpu",
        "--disable-software-rasterizer",
        "--enable-features=NetworkServiceInProcess2",
        "--js-flags=--no-opt",
        "--no-proxy-server",
        "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.*, EXCLUDE localhost",
        // Chromium treats a page that the tests serve by interception as public, and would block its calls to loopback.
        // So this declares the members' addresses public too.
        ...(arePagesEmbedded ? [] : ["--ip-address-space-overrides=127.0.0.0/8=public"]),
      ],
    },
  },
});

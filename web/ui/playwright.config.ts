// SPDX-License-Identifier: MIT
// The tests run in the system's Chromium, and those with the tag @firefox in its Firefox too, one at a time. The timeouts only end tests that hang.
import { join } from "node:path";
import { defineConfig } from "@playwright/test";
import { arePagesEmbedded, chromiumPath, firefoxPath, pagesFolder } from "./tests/support/places";

const CONSOLE = /ui\/tests\/(console|keys)\/.*\.spec\.ts$/;

/** `make test` leaves these files, and the cases with this tag, to `make test-all`, because they take most of the time. */
const LONG_FILES = [
  /\b(console\/remedies|keys\/(browsing|editing|outcomes|wholeness))\.spec\.ts/,
  /\b(app\/(lecture|tools|words)|lessons\/(play|progress|solutions|ways)|pictures\/pointing|puzzles\/solutions)\.spec\.ts/,
];
const LONG_CASES = /@thorough/;

/** With this scale, the layout stays the same, but each frame of an animation has a quarter of the pixels to paint. */
const FEW_PIXELS = { deviceScaleFactor: 0.5 };

/** These tests are only for Firefox, which keeps certificates and names of hosts in its own profile. */
const FIREFOX_ONLY = /\bfirefox\/\w+\.spec\.ts/;

/** Playwright drives an unchanged Firefox through WebDriver BiDi. It looks up no names, so it stays on this machine. */
const FIREFOX = {
  browserName: "firefox",
  channel: "moz-firefox",
  launchOptions: {
    executablePath: firefoxPath,
    firefoxUserPrefs: {
      "network.dns.disabled": true,
      "network.dns.localDomains": "console.example",
      "network.proxy.type": 0,
      "security.default_personal_cert": "Select Automatically",
    },
  },
} as const;

/** Each project is one test of Meson. */
const PROJECTS = [
  { name: "console", testMatch: CONSOLE, testIgnore: LONG_FILES, grepInvert: LONG_CASES },
  { name: "console-long", testMatch: CONSOLE, grep: [...LONG_FILES, LONG_CASES] },
  { name: "lab", testIgnore: [CONSOLE, FIREFOX_ONLY, ...LONG_FILES], grepInvert: LONG_CASES, use: FEW_PIXELS },
  { name: "lab-long", testIgnore: CONSOLE, grep: [...LONG_FILES, LONG_CASES], use: FEW_PIXELS },
  { name: "firefox", grep: [FIREFOX_ONLY, /@firefox/], use: FIREFOX },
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
    navigationTimeout: 120_000,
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
        "--host-resolver-rules=MAP *.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.*, EXCLUDE localhost",
        // Chromium treats a page that the tests serve by interception as public, and would block its calls to loopback.
        // So this declares the members' addresses public too.
        ...(arePagesEmbedded ? [] : ["--ip-address-space-overrides=127.0.0.0/8=public"]),
      ],
    },
  },
});

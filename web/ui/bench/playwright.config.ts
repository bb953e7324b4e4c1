// SPDX-License-Identifier: MIT
// The measurements use the browser of the tests: cd web/ui && npx playwright test -c bench
import { join } from "node:path";
import { defineConfig } from "@playwright/test";
import tests from "../playwright.config";
import { pagesFolder } from "../tests/support/places";

export default defineConfig({
  ...tests,
  testDir: ".",
  projects: [{ name: "bench", testMatch: "*.bench.ts", outputDir: join(pagesFolder, "results", "bench") }],
});

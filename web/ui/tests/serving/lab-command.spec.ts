// SPDX-License-Identifier: MIT
// The lab as the program serves it. This test needs the program of `make lab`.

import { once } from "node:events";
import { expect, test } from "../fixtures";
import { spawnDecree } from "../support/cluster";

test("the URL of decree lab opens the run of its options", async ({ page }) => {
  const options = "--calm --seed 7 --nodes 4 --loss 10% --seconds 100ms --operations 10";
  const lab = spawnDecree(`lab --listen 127.0.0.1:0 --no-open ${options}`.split(" "));
  try {
    const output = String(await Promise.race([once(lab.stdout, "data"), once(lab.stderr, "data")]));
    expect(output).toContain("The lab is at");
    await page.goto(/http:\S+/.exec(output)?.[0] ?? "");
    await expect(page.locator('[role="button"][data-node="4"]').first()).toBeVisible();
    await expect(page.locator('[data-node="5"]')).toHaveCount(0);
    await page.close();
  } finally {
    lab.kill();
  }
});

// SPDX-License-Identifier: MIT
// The module and its worker in a browser, with a server or a worker that misbehaves.
import { WORK_SECONDS_MAX } from "../../lab/run/limits";
import { partsOf } from "../app/page";
import { expect, test } from "../fixtures";
import { builtModule } from "../open-run";

test("the page recovers from a bad download and a silent worker, and needs no media type", async ({ page, labUrl }) => {
  await page.clock.install();
  await page.route("**/lab.wasm", (route) => route.fulfill({ path: builtModule(), contentType: "text/plain" }));
  await page.route("**/lab.wasm", (route) => route.fulfill({ body: "<h1>Not here</h1>" }), { times: 1 });
  await page.goto(`${labUrl}#play=synod`);
  await expect(page.getByText("could not load lab.wasm")).toBeVisible();

  await page.route(
    "**/worker.js",
    (route) => route.fulfill({ body: "onmessage = () => {}", contentType: "text/javascript" }),
    { times: 1 },
  );
  const [worker] = await Promise.all([page.waitForEvent("worker"), page.goto(`${labUrl}#play=synod&nodes=4`)]);
  await Promise.all([
    new Promise((resolve) => worker.once("close", resolve)),
    page.clock.fastForward(WORK_SECONDS_MAX * 1000),
  ]);
  await expect(page.getByText("has stopped this run")).toBeVisible();

  await page.goto(`${labUrl}#play=synod&nodes=5`);
  await expect(partsOf(page).node(5)).toBeVisible();
});

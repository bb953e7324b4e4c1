// SPDX-License-Identifier: MIT
// Searching, history, rights and live changes, with real members.

import type { Page } from "@playwright/test";
import { type Cluster, expect, NO_CONNECTION, test } from "../fixtures";
import { numbered, press, put, rows, shownValue } from "./steps";

async function compareFormatsAndRegisters(page: Page, cluster: Cluster) {
  const member = cluster.member(1);
  for (const hosts of ['["a"]', '["a","<b>"]']) {
    await put(member, "json", `{"hosts":${hosts}}`);
    await cluster.decree("register", "set", "hosts", hosts);
  }
  await page.goto(`${member.consoleUrl}#/keys?key=json`);
  await press(page, "Compare with the version before");
  await expect(page.getByRole("region", { name: "Changes from" }).locator("ins")).toHaveText(['"a",', '"<b>"']);
  await press(page, "Hex");
  await expect(shownValue(page)).toContainText("000000 7b 22 68");
  await page.getByRole("link", { name: "Registers" }).press("Enter");
  await page.getByLabel("Name of a register").pressSequentially("hosts\n");
  await expect(rows(page, "History")).toHaveText(['["a","<b>"]version 1', '["a"]version 0']);
}

test("folders, search, history, registers and rights", async ({ page, startCluster, expectedErrors }) => {
  expectedErrors.push(/status of 40[03]/);
  const cluster = await startCluster(1);
  const member = cluster.member(1);
  const keys = numbered("app/", 30);
  await put(member, [...keys, "app", "app0"], "x");
  for (const step of "a-bc-defg-") await (step === "-" ? cluster.decree("del", "k") : put(member, "k", step));
  await put(member, "app/0029", "x".repeat(300_000));

  await page.goto(`${member.consoleUrl}#/keys`);
  await expect(rows(page, "Stored keys")).toHaveText(["app4 B", "app/30 keys293 KiB", "app05 B"]);
  await rows(page, "Stored keys").getByRole("link", { name: "app/" }).press("Enter");
  await expect(rows(page, "Stored keys").first()).toHaveText("00009 B");
  await page.getByRole("link", { name: "All keys" }).press("Enter");
  const listing = page.waitForResponse("**/v3/kv/range");
  await press(page, "Without folders");
  expect((await listing).request().postDataJSON()).toMatchObject({ keys_only: true, limit: 26 });
  await page.getByRole("searchbox").fill("app/");
  await expect(rows(page, "Stored keys")).toHaveText(keys.slice(0, 25));
  await press(page, "Next");
  await expect(rows(page, "Stored keys")).toHaveText(keys.slice(25));
  await expect(page.getByText("26–30 of 30")).toBeVisible();
  await page.getByRole("link", { name: "app/0029" }).press("Enter");
  await expect(page.getByText("These are the first 16 KiB")).toBeVisible();
  await press(page, "Edit");
  await expect(page.getByText("The editor takes values of up to")).toBeVisible();

  const history = rows(page, "History").locator(".bytes, i");
  await page.route("**/v3/kv/range", async (route) => {
    const request = route.request().postDataJSON();
    if (request.key !== btoa("app0") || request.revision !== "0") return route.continue();
    await route.fulfill({ json: { header: { revision: "200001" } } }); // pretend that the store is large
  });
  await cluster.decree("del", "app0");
  await page.goto(`${member.consoleUrl}#/keys?key=app0`);
  await press(page, "Search for deleted versions");
  await expect(history).toHaveText(["deleted", "x"]);

  await page.goto(`${member.consoleUrl}#/keys?key=k`);
  await expect(history).toHaveText(["deleted", "g", "f", "e", "d", "deleted", "c", "b"]);
  await press(page, "Older");
  await expect(history).toHaveText(["deleted", "a"]);
  await page.getByRole("link", { name: "a revision 3" }).press("Enter");
  await press(page, "Restore…");
  await press(page, "Save");
  await expect(page.getByRole("button", { name: "Edit" })).toBeVisible();
  await expect(shownValue(page)).toHaveText("a");
  await cluster.decree("compact", "10");
  await press(page, "Newer");
  await expect(history).toHaveText(["a", "deleted", "g", "f"]);
  await expect(page.getByText("Compaction has discarded the earlier history")).toBeVisible();

  await compareFormatsAndRegisters(page, cluster);

  const rights = ["role add few", "role grant-permission few read app/0003 app/0005", "user grant-role reader few"];
  for (const line of ["user add root:secret", "user add reader:secret", ...rights, "auth enable"])
    await cluster.decree(...line.split(" "));
  await page.getByLabel("User").fill("reader");
  await page.getByLabel("Password").fill("secret");
  await press(page, "Log in");
  await page.getByRole("link", { name: "Users" }).press("Enter");
  await rows(page, "Users").getByRole("link", { name: "reader" }).press("Enter");
  await expect(rows(page, "Rights")).toHaveText([/app\/0005read$/]);
  await page.getByRole("link", { name: "Keys", exact: true }).press("Enter");
  await page.getByRole("link", { name: "Keys from app/0003" }).press("Enter");
  await expect(rows(page, "Stored keys")).toHaveText(keys.slice(3, 5));
});

test("a watch outlives its member, and keeps few of many changes @firefox", async ({
  page,
  startCluster,
  expectedErrors,
}) => {
  expectedErrors.push(NO_CONNECTION, /status of 50[34]/);
  const cluster = await startCluster(3, ["--max-txn-ops=5000"]);
  const first = await cluster.leader();
  const probes = cluster.members.map(({ url }) => page.waitForResponse(`${url}/metrics*`));
  await page.goto(`${first.consoleUrl}#/keys?prefix=job/`);
  await Promise.all(probes);
  await press(page, "Watch");
  await expect(page.getByText("The watch is on")).toBeVisible();
  await put(first, ["job/<b>", "other"], "<i>");
  await expect(rows(page, "Live changes")).toContainText(["job/<b><i>"]);

  await first.kill();
  const second = await cluster.leader();
  await put(second, numbered("job/", 5000), "done");
  await cluster.decree("del", "job/<b>");
  await expect(page.getByText("The newest 50 of 5,002 changes")).toBeVisible();
  await expect(rows(page, "Live changes")).toHaveCount(50);
  await expect(rows(page, "Live changes").first()).toContainText("job/<b>deleted");
});

// SPDX-License-Identifier: MIT
// No page shows a part as the whole, or an old state as the present.

import type { Page } from "@playwright/test";
import { expect, expectAccessible, test } from "../fixtures";
import { numbered, press, put, rows, shownValue } from "./steps";

async function logIn(page: Page, user: string): Promise<void> {
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill("secret");
  await press(page, "Log in");
}

test("Space has the keys outside of folders, Back keeps the page, and registers have gaps", async ({
  page,
  startCluster,
}) => {
  const cluster = await startCluster(1);
  const member = cluster.member(1);
  await put(
    member,
    numbered("dir", 60).map((name) => `${name}/key`),
    "x",
  );
  await put(member, "loose", "x".repeat(5000));
  await page.goto(`${member.consoleUrl}#/space`);
  const folders = page.getByRole("region", { name: "Largest folders" }).locator("tbody tr");
  await expect(folders.first()).toContainText(/^\(the rest\)41/);
  await page.goto(`${member.consoleUrl}#/space?prefix=dir001`);
  await expect(page.getByRole("navigation", { name: "Path" }).getByRole("link")).toHaveText(["All keys", "dir001*"]);
  await expect(page.getByText("Keys that begin with dir001")).toBeVisible();
  await expect(folders).toHaveCount(10);

  await page.goto(`${member.consoleUrl}#/keys`);
  await press(page, "Next");
  await page.getByRole("link", { name: "loose" }).press("Enter");
  await page.getByRole("link", { name: "dir0055/" }).press("Enter");
  await expect(rows(page, "Stored keys")).toHaveText([/^key/]);
  await page.goBack();
  await expect(rows(page, "Stored keys").first()).toContainText("dir0050/");

  const versions = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 500, 10 ** 12];
  for (const version of versions) await cluster.decree("register", "set", "r", `v${version}`, `--ver=${version}`);
  const labels = versions.toReversed().map((version) => `v${version}version ${version}`);
  await page.goto(`${member.consoleUrl}#/registers?key=r`);
  await expect(rows(page, "History")).toHaveText(labels.slice(0, 8));
  await press(page, "Older");
  await expect(rows(page, "History")).toHaveText(labels.slice(8));
  await expect(page.getByRole("button", { name: "Older" })).toBeDisabled();
});

test("a granted right ends a denial, a logout the place, and a missing member is named", async ({
  page,
  startCluster,
  expectedErrors,
}) => {
  expectedErrors.push(/status of (40[013]|50[34])|net::ERR_/);
  const cluster = await startCluster(3);
  await put(cluster.member(1), "payroll", "42");
  const setup = ["user add root:secret", "user add reader:secret", "role add few", "user grant-role reader few"];
  for (const line of [...setup, "auth enable"]) await cluster.decree(...line.split(" "));
  await page.goto(`${cluster.member(1).consoleUrl}#/keys?key=payroll`);
  await logIn(page, "reader");
  await expect(page.getByText("Your roles do not allow this")).toBeVisible();
  await expect(page.getByText("Your roles allow reading no keys")).toBeVisible();
  await cluster.decree(..."role grant-permission few read payroll --user root:secret".split(" "));
  await expect(shownValue(page)).toHaveText("42");
  await expect(page.getByRole("link", { name: "The key payroll" })).toBeVisible();
  await press(page, "Log out");
  await expect(page).not.toHaveURL(/payroll/);

  await logIn(page, "root");
  await page.getByRole("link", { name: "Load", exact: true }).press("Enter");
  const choices = page.getByLabel("Members in the tables").getByRole("option");
  await expect(choices).toHaveCount(4);
  await cluster.member(3).kill();
  await cluster.member(3).start();
  const note = page.getByText("This page lacks the reports of n3.");
  await expect(choices.first()).toHaveText("All but n3");
  for (const name of ["Cluster", "Events", "Load"]) {
    await page.getByRole("link", { name, exact: true }).press("Enter");
    await expect(page.locator(".insight-missing")).toContainText("n3 does not know your login");
    await expect(note).toBeInViewport();
  }
  await expectAccessible(page);
  await press(page, "Log in again");
  await logIn(page, "root");
  await expect(choices.first()).toHaveText("All members");
  await expect(note).toHaveCount(0);
});

test("a history does not look complete while the search for deletions is under way", async ({ page, startCluster }) => {
  const cluster = await startCluster(1);
  const member = cluster.member(1);
  await put(member, "town", "old");
  await cluster.decree("del", "town");
  await put(member, "town", "new");
  const search = Promise.withResolvers<void>();
  await page.route("**/v3/watch", (route) => search.promise.then(() => route.continue()));
  await page.goto(`${member.consoleUrl}#/keys?key=town`);
  const history = rows(page, "History").locator(".bytes, i");
  await expect(history).toHaveText(["new"]);
  await expect(page.locator('[aria-label="History"] ~ p')).toHaveText([/this list may still grow/]);
  search.resolve();
  await expect(history).toHaveText(["new", "deleted", "old"]);
});

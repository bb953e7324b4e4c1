// SPDX-License-Identifier: MIT
// Creating, changing and deleting keys of a real member.

import { readFileSync } from "node:fs";
import { expect, expectAccessible, expectNoSidewaysScroll, goBack, test } from "../fixtures";
import { field, press, put, rows, shownValue, stored } from "./steps";

const MARKUP = "<img src=x><b>&amp;</b>#?&+%41";
const LEASE = "9223372036854775807";

test("odd bytes are text, and an edit keeps them and the lease, in a small window", async ({ page, startCluster }) => {
  const member = (await startCluster(1)).member(1);
  const key = `${MARKUP}\xe2\x80\xae\xff\n\\x41`;
  const value = `\xef\xbb\xbf${MARKUP}\r\n${String.fromCharCode(...Array(256).keys())}`;
  await member.post("/v3/lease/grant", { ID: LEASE, TTL: 7000 });
  await put(member, key, value, LEASE);
  await page.setViewportSize({ width: 320, height: 568 });
  await page.goto(`${member.consoleUrl}#/leases`);
  await page.getByRole("link", { name: /7fffffffffffffff 1 h 5\d min left <img/ }).press("Enter");
  await rows(page, "Attached keys").getByRole("link").press("Enter");
  await expect(page.getByRole("heading", { name: MARKUP })).toBeFocused();
  await expect(page.getByRole("heading", { name: MARKUP }).locator("mark")).toHaveText("\\u{202e}\\xff\\n");
  await expect(shownValue(page)).toContainText("000000 ef bb bf 3c");
  await press(page, "Text");
  await expect(shownValue(page)).toContainText(`\\u{feff}${MARKUP}\\r`);
  await expect(rows(page, "History")).toContainText([MARKUP]);
  await expect(page.locator(".keys-page :is(img, b)")).toHaveCount(0);
  await expectNoSidewaysScroll(page);
  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
  expect(readFileSync(await download.path(), "latin1")).toBe(value);

  await press(page, "Edit");
  await expect(field(page, "Value")).toBeFocused();
  await page.getByRole("checkbox").press("Space");
  await expect(page.getByText("so it needs escapes")).toBeVisible();
  await expect(page.getByRole("checkbox")).toBeChecked();
  await field(page, "Value").press("Control+End");
  await page.keyboard.insertText("é\\");
  await press(page, "Save");
  await expect(page.getByText("\\ is not an escape")).toBeVisible();
  await field(page, "Value").press("r");
  await press(page, "Save");
  await expect(page.getByRole("heading", { name: MARKUP })).toBeFocused();
  expect(await stored(member, key)).toEqual({ value: `${value}\xc3\xa9\r`, lease: LEASE });

  await member.post("/v3/lease/revoke", { ID: LEASE });
  await page.goBack();
  await expect(page.getByText("This lease has ended")).toBeVisible();
});

test("no write replaces a value that the user has not seen @firefox", async ({ page, startCluster }) => {
  const cluster = await startCluster(1);
  const member = cluster.member(1);
  const other = shownValue(page, "Value in the store");
  await put(member, "city", "Oslo");
  await page.goto(`${member.consoleUrl}#/keys`);
  await press(page, "New key");
  await field(page, "Key").fill("city");
  await field(page, "Value").fill("C:\\new\n");
  await press(page, "Save");
  await expect(other).toHaveText("Oslo");
  await field(page, "Key").fill("town");
  await press(page, "Save");
  await expect(rows(page, "Stored keys")).toHaveText([/^city/, /^town/]);
  expect(await stored(member, "town")).toEqual({ value: "C:\\new\n" });

  await press(page, "Edit");
  await field(page, "Value").fill("mine");
  await put(member, "town", "theirs");
  await page.getByRole("link", { name: "Leases" }).press("Enter");
  await expect(page.getByText("The store has no leases")).toBeVisible();
  await goBack(page);
  await expect(rows(page, "History")).toHaveCount(2);
  await press(page, "Save");
  await expect(other).toHaveText("theirs");
  await expect(field(page, "Value")).toHaveValue("mine");
  await expectAccessible(page);
  await cluster.decree("del", "town");
  await press(page, "Save anyway");
  await expect(page.getByText("the key has been deleted")).toBeVisible();
  await press(page, "Save anyway");
  await expect(shownValue(page)).toHaveText("mine");

  await press(page, "Delete");
  await put(member, "town", "needed");
  await press(page, "Delete the key");
  await expect(other).toHaveText("needed");
  await press(page, "Delete anyway");
  await expect(page.getByText("This key does not exist")).toBeVisible();
  expect(await stored(member, "town")).toBeUndefined();
});

test("a lease is granted, gets a key and is revoked, though each write arrives twice", async ({
  page,
  startCluster,
  expectedErrors,
}) => {
  expectedErrors.push(/status of 4\d\d.*lease\/(grant|revoke)/);
  const member = (await startCluster(1)).member(1);
  await page.route(/txn$|grant$|revoke$/, async (route) => {
    await member.post(new URL(route.request().url()).pathname, route.request().postDataJSON());
    await route.continue();
  });
  await put(member, "lock", "");
  await page.goto(`${member.consoleUrl}#/leases`);
  await press(page, "New lease");
  await page.getByRole("spinbutton").fill("7000");
  await press(page, "Grant");
  await expect(rows(page, "Active leases")).toHaveText([/1 h 5\d min left/]);

  await press(page, "Add a key");
  await field(page, "Key").fill("lock");
  await press(page, "Save"); // the same value without the lease is a conflict
  await press(page, "Save anyway");
  await page.getByRole("link", { name: /^[\da-f]{16}$/ }).press("Enter");
  await press(page, "Revoke");
  await expect(page.getByText("Revoke this lease?")).toBeFocused();
  await press(page, "Revoke the lease");
  await expect(page.getByText("The store has no leases")).toBeVisible();
  await expect(page.getByRole("heading", { name: /^Lease \w/ })).toBeFocused();
  expect(await stored(member, "lock")).toBeUndefined();
});

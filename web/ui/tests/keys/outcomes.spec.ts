// SPDX-License-Identifier: MIT
// The outcome of each write reaches its user, and no text is lost.

import type { Page } from "@playwright/test";
import { fromText } from "../../console/keys/bytes";
import { expect, expectAccessible, test } from "../fixtures";
import { field, press, put, rows, shownValue, stored } from "./steps";

/** Holds the page's next write on its way. Returns the function that lets it go. */
async function holdWrite(page: Page): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route(/txn$|revoke$/, (route) => promise.then(() => route.continue()), { times: 1 });
  return resolve;
}

test("a write reports its outcome after its form was left", async ({ page, startCluster, expectedErrors }) => {
  expectedErrors.push(/status of 4\d\d.*txn/);
  const member = (await startCluster(1, ["--max-request-bytes=2000"])).member(1);
  const outcomes = page.locator(".keys-outcomes");
  async function saveAndLeave(text: string, meanwhile?: () => Promise<void>) {
    await field(page, "Value").fill(text);
    const release = await holdWrite(page);
    await page.getByRole("button", { name: /^Save/ }).press("Enter");
    await page.getByRole("link", { name: "Leases" }).press("Enter");
    await expect(outcomes).toContainText("Saving city: The console waits");
    await meanwhile?.();
    release();
  }
  await put(member, "city", "Oslo");
  await page.goto(`${member.consoleUrl}#/keys?key=city`);
  await press(page, "Edit");
  await saveAndLeave("x".repeat(3000));
  await expect(outcomes.getByRole("alert")).toContainText(/Saving city: The request was refused: .*large/);
  await expectAccessible(page);
  await outcomes.getByRole("link", { name: "Back to your text" }).press("Enter");
  await expect(field(page, "Value")).toHaveValue("x".repeat(3000));
  await expect(page.getByRole("alert")).toHaveText([/refused/]);

  await saveAndLeave("Bergen", () => put(member, "city", "theirs"));
  await expect(outcomes.getByRole("alert")).toContainText("somebody else has changed the key");
  await outcomes.getByRole("link", { name: "Back to your text" }).press("Enter");
  await expect(shownValue(page, "Value in the store")).toHaveText("theirs");
  await saveAndLeave("Bergen");
  await expect(outcomes).toContainText("Saving city: Done.");
  await press(page, "Dismiss");
  await expect(outcomes).toHaveCount(0);
  expect(await stored(member, "city")).toEqual({ value: "Bergen" });

  await page.goBack();
  await press(page, "Delete");
  const release = await holdWrite(page);
  await press(page, "Delete the key");
  await page.getByRole("link", { name: "Close" }).press("Enter");
  await put(member, "city", "needed");
  release();
  await expect(outcomes.getByRole("alert")).toContainText("Deleting city: This has not taken effect");
});

test("a save that is under way cannot be cancelled, and a reload asks first", async ({ page, startCluster }) => {
  const member = (await startCluster(1)).member(1);
  await page.goto(`${member.consoleUrl}#/keys?key=city`);
  await press(page, "Create");
  await field(page, "Value").fill("Oslo");
  const release = await holdWrite(page);
  await press(page, "Save");
  await expect(page.getByRole("button", { name: "Cancel" })).toBeDisabled();
  await page.getByRole("button", { name: "Cancel" }).click({ force: true });
  await page.getByRole("link", { name: "Leases" }).press("Enter");
  await page.goBack();
  await expect(page.getByRole("button", { name: "Saving…" })).toBeVisible();
  await expect(field(page, "Value")).not.toBeEditable();
  release();
  await expect(shownValue(page)).toHaveText("Oslo");

  await press(page, "Edit");
  await field(page, "Value").fill("Bergen");
  const [question] = await Promise.all([
    page.waitForEvent("dialog"),
    page.evaluate(() => void setTimeout(() => location.reload())),
  ]);
  expect(question.type()).toBe("beforeunload");
  await question.dismiss();
  await expect(field(page, "Value")).toHaveValue("Bergen");
});

test("Restore meets a newer write as a conflict, which shows where a large value differs", async ({
  page,
  startCluster,
}) => {
  const member = (await startCluster(1)).member(1);
  const large = (end: string) => "line\n".repeat(5000) + end;
  for (const end of ["first", "second"]) await put(member, "text", large(end));
  await page.goto(`${member.consoleUrl}#/keys?key=text`);
  await rows(page, "History").getByRole("link", { name: "revision 2" }).press("Enter");
  await expect(page.getByRole("button", { name: "Restore…" })).toBeVisible();
  await put(member, "text", large("theirs"));
  await expect(rows(page, "History")).toHaveCount(3);
  await press(page, "Restore…");
  await press(page, "Save");
  await expect(shownValue(page, "What has changed since you saw the key")).toContainText(/- second\+ theirs/);
  expect((await stored(member, "text"))?.value).toBe(large("theirs"));
});

test("JSON is edited with indentation, and ordinary text without escapes @firefox", async ({ page, startCluster }) => {
  const member = (await startCluster(1)).member(1);
  await put(member, "json", '{"n":12345678901234567890,"hosts":["a"]}');
  await page.goto(`${member.consoleUrl}#/keys?key=json`);
  await press(page, "Edit");
  const indented = '{\n  "n": 12345678901234567890,\n  "hosts": [\n    "a"\n  ]\n}';
  await expect(field(page, "Value")).toHaveValue(indented);
  await field(page, "Value").fill(indented.replace('"a"', '"a",'));
  await press(page, "Save");
  await expect(page.getByRole("alert")).toContainText("not valid JSON");
  await field(page, "Value").fill(indented.replace('"a"', '"a",\n "b c"'));
  await press(page, "Save");
  await expect(shownValue(page)).toContainText("b c");
  expect(await stored(member, "json")).toEqual({ value: '{"n":12345678901234567890,"hosts":["a","b c"]}' });

  const text = "C:\\new\u3000❤\ufe0f 👩\u200d💻";
  await put(member, "text", fromText(text));
  await page.goto(`${member.consoleUrl}#/keys?key=text`);
  await expect(shownValue(page).locator("mark")).toHaveText(["\\u{3000}"]);
  await press(page, "Edit");
  await expect(field(page, "Value")).toHaveValue(text);
  await field(page, "Value").fill(`${text}!`);
  await press(page, "Save");
  await expect(shownValue(page)).toContainText("!");
  expect(await stored(member, "text")).toEqual({ value: fromText(`${text}!`) });
});

// SPDX-License-Identifier: MIT
// The console in Chromium, on real members that work, fail and demand a login.
// A busy machine may cause an election at any time, so no expectation depends on who leads.

import { request as forward } from "node:http";
import type { Page } from "@playwright/test";
import { expect, expectAccessible, expectNoSidewaysScroll, goBack, NO_CONNECTION, test } from "../fixtures";
import { numbered, put } from "../keys/steps";
import { arePagesEmbedded, builtPage } from "../support/places";
import { fileAnswer } from "../support/static-server";
import { listen, shell, startLoad } from "./scenes";

/** The text of a healthy cluster. It allows findings, because a busy machine may cause a stall or a slow disk. */
const HEALTHY = /3 of 3 voters work.* members keep up/;
const card = (page: Page, name: string) => page.getByRole("article", { name });
const worksWithout = (name: string) => new RegExp(`${name} does not answer(\\.|.*taken over)`);

async function expectHealth(page: Page, text: string | RegExp): Promise<void> {
  const sentence = page.getByRole("status", { name: "Health of the cluster" });
  await expect.poll(() => sentence.textContent(), { intervals: [100] }).toMatch(text);
}

test("under load, the leader that served the page dies, returns, and the cluster fails @thorough @firefox", async ({
  page,
  startCluster,
  expectedErrors,
}) => {
  expectedErrors.push(NO_CONNECTION);
  const cluster = await startCluster(3);
  const stopLoad = startLoad(cluster);
  const first = await cluster.leader();
  await page.goto(first.consoleUrl);
  await expectHealth(page, /^The cluster survives 1 more failure.*n\d leads/);
  await expect(page.getByRole("heading", { name: /^Cluster [0-9a-f]{16}$/ })).toBeVisible();
  await expect(page.getByRole("region", { name: "Summary" })).toContainText(/Requests per second.*writes[1-9].*Ballot/);
  await expect(page.getByRole("figure", { name: "Slots per second" })).toContainText(/decided[1-9]/);
  await expect(page.getByRole("region", { name: "Latency" }).getByRole("img")).toHaveCount(4);

  await first.kill();
  await expectHealth(page, worksWithout(first.name));
  await expectHealth(page, /^One more failure stops the cluster: 2 of 3/);
  await expect(card(page, first.name)).toContainText("It has been missed since");
  const second = await cluster.leader();
  const events = page.getByRole("region", { name: "Recent events" });
  await expect(events).toContainText(`${first.name} does not answer`);
  await expect(card(page, first.name)).toContainText("These figures are old");
  await first.start();
  await expectAccessible(page);
  await expect(events).toContainText("Its last run ended without a stop");
  await expectHealth(page, HEALTHY);
  stopLoad();

  await page.getByRole("link", { name: "Events", exact: true }).press("Enter");
  await expect(page.getByRole("region", { name: "Leaders" })).toContainText(`${first.name} leads`);
  await expect(page.getByRole("figure", { name: "Size of the store" }).getByRole("img")).toBeVisible();
  await goBack(page);

  const frozen = cluster.members.filter((member) => member !== first);
  for (const member of frozen) member.signal("SIGSTOP");
  await page.setViewportSize({ width: 320, height: 568 });
  await expectNoSidewaysScroll(page);
  await page.getByRole("button", { name: `${second.name}:` }).press("Enter");
  await expect(card(page, second.name)).toBeFocused();
  await expectHealth(page, `${first.name} has no quorum: it can count on only 1 of 3 voters`);
  await expect(card(page, first.name)).toContainText("No quorum");
  await shell(await page.getByText("decree snapshot save").innerText(), cluster.folder);
  await expect(card(page, second.name)).toContainText("It may be down, or cut off");
  await expectNoSidewaysScroll(page);
  await expectAccessible(page);

  await card(page, second.name).getByRole("button", { name: "Copy" }).first().focus();
  await Promise.all(cluster.members.map((member) => member.kill()));
  await expectHealth(page, "This browser reaches no member");
  await expect(page.getByText("Everything below is old")).toBeVisible();
  await expect(card(page, first.name)).toContainText("Unknown");
  await expect(page.getByRole("main")).toBeFocused();
});

test("behind a proxy's path, members that CORS hides are healthy, and a hidden tab rests", async ({
  page,
  startCluster,
  expectedErrors,
}) => {
  expectedErrors.push(/CORS policy|net::ERR_FAILED/);
  const cluster = await startCluster(3);
  const proxy = await listen((request, response) => {
    if (!request.url?.startsWith("/ops/db/")) return void response.writeHead(404).end();
    const url = cluster.member(1).url + request.url.slice("/ops/db".length);
    const onward = forward(url, { method: request.method }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(onward).on("error", () => response.destroy());
  });
  if (!arePagesEmbedded)
    await page.route("**/ops/db/console/**", (route) =>
      route.fulfill(fileAnswer(builtPage("console"), "/ops/db/console/", route.request().url())),
    );
  await page.clock.install();
  // The proxy drops Origin, so its member serves the page. The other members see a foreign name.
  await page.goto(`${proxy.url.replace("127.0.0.1", "proxy.example")}/ops/db/console/`);
  await expectHealth(page, HEALTHY);
  await expect(card(page, "n2")).toContainText("The cluster hears n2, but this browser cannot read its figures");
  await expect(card(page, "n1")).toContainText("free of");

  const setHidden = (value: boolean) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, value);
  await setHidden(true);
  await page.clock.runFor(10_000);
  await expect(page.getByText("Everything below is old")).toBeVisible();
  let polls = 0;
  page.on("request", () => polls++);
  await expect(async () => {
    polls = 0; // the last round may still send its requests
    await page.clock.runFor(60_000);
    await expect(page.getByText("The console waits for the members' answers")).toBeVisible();
    expect(polls).toBe(0);
  }).toPass({ timeout: 45_000 });
  await setHidden(false);
  await expectHealth(page, HEALTHY);
  expect(polls).toBeGreaterThan(0);
  await page.close();
  proxy.close();
});

test("authentication comes on; a login outlives its member but not its password, and needs no quorum @thorough", async ({
  page,
  startCluster,
  expectedErrors,
}) => {
  expectedErrors.push(/status of 40[01]|status of 503.*authenticate|net::ERR_/);
  const cluster = await startCluster(3);
  const user = "<b>reader</b>";
  await cluster.decree("user", "add", "root:secret");
  await cluster.decree("user", "add", `${user}:open`);
  await page.goto(`${cluster.member(1).consoleUrl}#/members`);
  await expectHealth(page, HEALTHY);
  await cluster.decree("auth", "enable");
  await expect(page.getByText("Authentication has just been switched on")).toBeVisible();
  await expect(page.locator("body")).not.toContainText(/n1|Members/);

  await expect(page.getByLabel("User")).toBeFocused();
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").pressSequentially("no\n");
  await expect(page.getByRole("alert")).toHaveText("The user or the password is wrong.");
  await expectAccessible(page);
  await page.keyboard.type("open\n");
  await expect(page.getByRole("banner")).toContainText(user);
  await page.reload();
  await expect(page.getByText(`Like every user, ${user} may see`)).toBeVisible();
  expect(await page.evaluate(() => [localStorage.length, document.cookie, sessionStorage.length])).toEqual([0, "", 1]);
  const audited = () =>
    cluster.members.flatMap(({ log }) => log.match(/ audit action="(?!user_|role_|auth_enable).*/g) ?? []);
  await expect.poll(audited, "after the setup, only the wrong password is audited").toHaveLength(1);
  const command = await page.getByText("decree snapshot save").innerText();
  await shell(`DECREE_PASSWORD=secret ${command}`, cluster.folder);

  await cluster.member(1).kill();
  await expectHealth(page, worksWithout("n1"));
  await shell(
    `echo new | decree user passwd '${user}' --interactive=false --user root:secret --endpoints ${cluster.member(2).url}`,
  );
  await expect(page.getByText("Your login has ended")).toBeVisible();
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").pressSequentially("new\n");
  await page.getByRole("button", { name: "Log out" }).click();
  await expect(page.getByText("This cluster has authentication on")).toBeVisible();
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0);

  await cluster.member(2).kill();
  await expectHealth(page, "has no quorum: it reaches 1 of 3 voters");
  await expect(page.locator("body")).not.toContainText(/\bn3\b/);
  await expect(async () => {
    await page.getByLabel("User").fill("root");
    await page.getByLabel("Password").fill("secret");
    await page.keyboard.press("Enter");
    await expect(card(page, "n3")).toContainText("No quorum", { timeout: 15_000 });
  }).toPass(); // the survivor may still believe in its leader
  await expect(page.getByText("Save what n3 has")).toBeVisible();
  await page.getByRole("link", { name: "Keys", exact: true }).press("Enter");
  await expect(page.getByRole("alert")).toContainText("--stale-logins");
  await page.getByRole("link", { name: "Events", exact: true }).press("Enter");
  await expect(page.getByRole("region", { name: "Events" })).toContainText("n3 has no quorum");
  await cluster.member(2).start();
  await expect(page.getByRole("button", { name: "Log in again" })).toBeVisible();
});

test("a greedy client, a key that grows and a full store are named @thorough", async ({ page, startCluster }) => {
  const member = (await startCluster(1, ["--quota-backend-bytes=2000000"])).member(1);
  await put(member, numbered("<b>all/", 100), "x".repeat(6000));
  await page.goto(member.consoleUrl);
  const findings = page.getByRole("region", { name: "Findings" });
  for (let round = 1; round <= 12; round++) {
    await member.post("/v3/kv/range", { key: btoa("<b>all/"), range_end: btoa("<b>all0") });
    await put(member, "queue/\xe2\x80\xae", "x".repeat(1000 * round));
  }
  await expect(findings).toContainText(/The client 127\..*KV\/Range on "<b>all\/"/);
  await expect(findings).toContainText(/The key "queue\/\\[^"]*" grows/);
  await expectHealth(page, "have found trouble");
  await findings.getByRole("link", { name: "Load by client" }).first().press("Enter");
  await page.getByLabel("Time covered").selectOption("60");
  await expect(page.getByRole("region", { name: "Clients and their calls" })).toContainText("KV/Range<b>all/");
  await expectAccessible(page);

  await expect(async () => {
    for (let round = 0; round < 20; round++) await put(member, "logs/big", "x".repeat(200_000));
  }).rejects.toThrow("space exceeded");
  await page.setViewportSize({ width: 320, height: 568 });
  await expectNoSidewaysScroll(page);
  await page.getByRole("link", { name: "What fills the store" }).press("Enter");
  const folders = page.getByRole("region", { name: "Largest folders" }).getByRole("link");
  await expect(folders).toHaveText(["logs/", "<b>all/", /^queue\/$/]);
  await expect(page.getByText("decree compact --all")).toBeVisible();
  await expectNoSidewaysScroll(page);
  await page.getByRole("region", { name: "Largest keys" }).getByRole("link").first().press("Enter");
  await expect(page.getByRole("heading", { name: "logs/big" })).toBeFocused();
});

// SPDX-License-Identifier: MIT
// The console as the manual sets it up: with a certificate in the browser, and behind a proxy.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "@playwright/test";
import { expect, test } from "../fixtures";
import { field, press, rows, shownValue } from "../keys/steps";
import { Cluster, freeAddresses, Member } from "../support/cluster";
import { arePagesEmbedded, decreePath } from "../support/places";

test.skip(!arePagesEmbedded, "the member itself must serve the page; run meson test ui-firefox");

/** Reads the health, and writes a key while a watch is open. */
async function useConsole(page: Page, url: string): Promise<void> {
  await page.goto(`${url}#/keys?key=city`);
  await expect(page.getByText("The cluster is healthy")).toBeVisible();
  await press(page, "Watch");
  await expect(page.getByText("The watch is on")).toBeVisible();
  await press(page, "Create");
  await field(page, "Value").fill("Oslo");
  await press(page, "Save");
  await expect(shownValue(page)).toHaveText("Oslo");
  await expect(rows(page, "Live changes")).toContainText(["cityOslo"]);
}

test("the console works through TLS, with a client's certificate", async ({ playwright, channel, launchOptions }) => {
  const cluster = new Cluster();
  const run = (program: string, words: string) =>
    execFileSync(program, words.split(" "), { cwd: cluster.folder, stdio: "pipe" });
  const [endpoint = "", peer] = await freeAddresses(2);
  const files = ["--certs", join(cluster.folder, "certs/n1"), "--data", join(cluster.folder, "n1")];
  const member = new Member("n1", endpoint, [...files, "--cluster", `n1=${peer}`]);
  cluster.members.push(member);
  const url = `https://${endpoint}/console/`;

  async function visit(use: (page: Page) => Promise<void>) {
    const profile = join(cluster.folder, "profile");
    const context = await playwright.firefox.launchPersistentContext(profile, { ...launchOptions, channel });
    await use(await context.newPage()).finally(() => context.close());
  }
  try {
    run(decreePath, `cert init n1=${peer}`);
    run(decreePath, "cert client alice --no-user");
    mkdirSync(join(cluster.folder, "profile"));
    run("certutil", "-d sql:profile -N --empty-password");
    run("certutil", "-d sql:profile -A -n decree -t C,, -i certs/alice/ca.pem");
    await member.start();
    await visit((page) => expect(page.goto(url), "without a certificate").rejects.toThrow());

    const keys = "-in certs/alice/client.pem -inkey certs/alice/client-key.pem";
    run("openssl", `pkcs12 -export ${keys} -out client.p12 -passout pass:secret`);
    run("pk12util", "-d sql:profile -i client.p12 -W secret");
    await visit((page) => useConsole(page, url));
  } finally {
    await cluster.close();
  }
});

test("the console works behind nginx, under another name and below a path", async ({ page, startCluster }) => {
  const [address = ""] = await freeAddresses(1, "127.0.0.1");
  const origin = `http://${address.replace("127.0.0.1", "console.example")}`;
  const cluster = await startCluster(1, ["--cors", origin]);
  const { url } = cluster.member(1);
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`);
  const location = `location /db/ { proxy_pass ${url}/; proxy_http_version 1.1; proxy_buffering off; }`;
  writeFileSync(
    join(cluster.folder, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; events {}
     http { access_log off; ${folders.join(" ")} server { listen ${address}; ${location} } }`,
  );
  const words = ["/usr/sbin/nginx", "-e", "stderr", "-p", cluster.folder, "-c", "nginx.conf"];
  const nginx = spawn("setpriv", ["--pdeathsig", "KILL", ...words], { stdio: "inherit" });
  const ended = once(nginx, "exit");
  try {
    await expect(() => fetch(`http://${address}/db/health`)).toPass({ timeout: 45_000 });
    await useConsole(page, `${origin}/db/console/`);
    await page.close();
  } finally {
    nginx.kill();
    await ended;
  }
});

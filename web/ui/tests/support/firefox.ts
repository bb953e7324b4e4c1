#!/usr/bin/env node
// SPDX-License-Identifier: MIT
// Starts Firefox for Playwright, and relays their WebDriver BiDi. Playwright sets the colour scheme of each context with
// a command that Firefox ESR 153 lacks, so the relay answers that one itself.
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { WebSocket, WebSocketServer } from "ws";

const ANNOUNCEMENT = "WebDriver BiDi listening on ";
const LACKING = "emulation.setMediaFeaturesOverride";

/** Returns the URL of a server that passes each connection on to `target`. */
async function relay(target: string): Promise<string> {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  server.on("connection", (driver, { url }) => {
    const browser = new WebSocket(target + url);
    const opened = once(browser, "open");
    browser.on("message", (message) => driver.send(String(message)));
    browser.on("close", () => driver.close());
    driver.on("close", () => browser.close());
    driver.on("message", (message) => {
      const { id, method } = JSON.parse(String(message));
      if (method === LACKING) driver.send(JSON.stringify({ type: "success", id, result: {} }));
      else void opened.then(() => browser.send(String(message)));
    });
  });
  await once(server, "listening");
  return `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const program = process.env.DECREE_FIREFOX ?? "firefox-esr";
const firefox = spawn(program, process.argv.slice(2), { stdio: ["ignore", "inherit", "pipe"] });
firefox.on("exit", (status) => process.exit(status ?? 1));
for await (const line of createInterface(firefox.stderr)) {
  console.error(line.startsWith(ANNOUNCEMENT) ? ANNOUNCEMENT + (await relay(line.slice(ANNOUNCEMENT.length))) : line);
}

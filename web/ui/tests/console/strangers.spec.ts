// SPDX-License-Identifier: MIT
// What a foreign page can do in the operator's browser. All names under .example lead to loopback here.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Page } from "@playwright/test";
import { expect, test } from "../fixtures";
import { freeAddresses, Member } from "../support/cluster";

const ALL = JSON.stringify({ key: "AA==", range_end: "AA==" });

/** Returns the status and text of the answer, or "blocked" if the browser keeps it from the page. */
function ask(
  page: Page,
  url: string,
  init: Pick<RequestInit, "method" | "mode" | "referrer"> & { body?: string; headers?: Record<string, string> } = {},
): Promise<string> {
  return page.evaluate(
    ([url, init]) =>
      fetch(url, init).then(
        async (response) => `${response.status} ${await response.text()}`,
        () => "blocked",
      ),
    [url, init] as const,
  );
}

test("a foreign page neither reads nor deletes, also under a name that it has pointed at the member", async ({
  page,
  expectedErrors,
}, info) => {
  expectedErrors.push(/CORS policy|net::ERR_|status of 40[34]/);
  const site = createServer((_, response) => response.end("a page")).listen(0, "127.0.0.1");
  await once(site, "listening");
  const { port } = site.address() as AddressInfo;
  await page.goto(`http://page.example:${port}/`);
  site.closeAllConnections();
  await once(site.close(), "close");

  const [peer] = await freeAddresses(1);
  const own = `http://db.example:${port}`;
  const flags = [`--cluster=n1=${peer}`, `--data=${info.outputPath()}/n1`, `--advertise-client-urls=${own}`];
  const member = new Member("n1", `127.0.0.1:${port}`, flags);
  await member.start();
  try {
    await member.post("/v3/kv/put", { key: btoa("secret"), value: btoa("hunter2") });
    const post = { method: "POST", body: ALL };
    expect(await ask(page, `${member.url}/v3/kv/range`, post)).toBe("blocked");
    await ask(page, `${member.url}/v3/kv/deleterange`, { ...post, mode: "no-cors" });
    expect(await ask(page, "/v3/kv/range", post)).toMatch(/^403 .*--cors/);
    expect(await ask(page, "/v3/kv/deleterange", post)).toMatch(/^403 /);
    expect(await ask(page, "/metrics")).toMatch(/^403 /);
    const disguise = { headers: { "Accept-Language": "", "Sec-Fetch-Mode": "cors" }, referrer: "" };
    expect(await ask(page, "/metrics", disguise)).toMatch(/^403 /);

    for (const origin of [member.url, own]) {
      await page.goto(`${origin}/version`);
      expect(await ask(page, "/v3/kv/range", post)).toContain(btoa("hunter2"));
      expect(await ask(page, "/metrics")).toMatch(/^200 /);
    }
  } finally {
    await member.kill();
  }
});

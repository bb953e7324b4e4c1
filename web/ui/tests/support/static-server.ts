// SPDX-License-Identifier: MIT
// A plain web server for a built page. It serves the page below a path, so that an absolute URL in the page fails.
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";

const BASE = "/some/folder/";
const POLICY =
  "default-src 'self'; script-src 'self' 'wasm-unsafe-eval'; img-src 'self' data:; connect-src http: https:";
const TYPES: Record<string, string> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".wasm": "application/wasm",
};

/** Returns the answer to a request for `url`, where the path `base` stands for `folder`. */
export function fileAnswer(folder: string, base: string, url: string) {
  const { pathname } = new URL(url, "http://localhost");
  const path = join(folder, pathname.slice(base.length) || "index.html");
  const headers = { "content-type": TYPES[extname(path)] ?? "text/plain", "content-security-policy": POLICY };
  const exists = pathname.startsWith(base) && existsSync(path);
  return { status: exists ? 200 : 404, headers, body: exists ? readFileSync(path) : "" };
}

export async function serveFolder(folder: string): Promise<{ url: string; close(): void }> {
  const server = createServer((request, response) => {
    const { status, headers, body } = fileAnswer(folder, BASE, request.url ?? "/");
    response.writeHead(status, headers).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${BASE}`,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

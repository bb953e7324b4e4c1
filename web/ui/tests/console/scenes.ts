// SPDX-License-Identifier: MIT
// Load, a shell and small web servers for the console's tests.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname } from "node:path";
import { promisify } from "node:util";
import type { Cluster } from "../support/cluster";
import { decreePath } from "../support/places";

/** Writes and reads through each running member, until the returned function is called or all members are gone. */
export function startLoad(cluster: Cluster): () => void {
  const timer = setInterval(() => {
    const running = cluster.members.filter(({ isRunning }) => isRunning);
    if (running.length === 0) clearInterval(timer);
    for (const member of running) {
      const key = btoa(`load/${member.name}`);
      member
        .post("/v3/kv/put", { key, value: key })
        .then(() => member.post("/v3/kv/range", { key }))
        .catch(() => undefined); // the tests kill members
    }
  }, 200);
  return () => clearInterval(timer);
}

const shellEnvironment = {
  PATH: `${dirname(decreePath)}:${process.env.PATH}`,
  DECREE_DIAL_TIMEOUT: "30s",
  DECREE_COMMAND_TIMEOUT: "30s",
};

/** Runs a command as if a user had pasted it, and throws if it fails. */
export async function shell(command: string, cwd?: string): Promise<string> {
  return (await promisify(execFile)("sh", ["-c", command], { cwd, env: shellEnvironment })).stdout;
}

export async function listen(listener: RequestListener) {
  const server = createServer(listener).unref();
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

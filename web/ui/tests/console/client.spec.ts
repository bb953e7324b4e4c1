// SPDX-License-Identifier: MIT
// The client's rules for repeating and for trust, against servers that fail on request.

import type { ServerResponse } from "node:http";
import { Client } from "../../console/api/client";
import { hex } from "../../console/api/messages";
import { Poller } from "../../console/model/poller";
import { expect, test } from "../fixtures";
import { listen } from "./scenes";

type Answer = (response: ServerResponse) => void;

const servers: { close(): void }[] = [];
test.afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

const succeed: Answer = (response) => response.end('{"header":{"member_id":"18446744073709551615"}}');
const fail =
  (code: number, message: string): Answer =>
  (response) =>
    response.writeHead(400).end(JSON.stringify({ code, message }));
const forgetToken = fail(16, "etcdserver: invalid auth token");

async function fakeMember(answer: Answer) {
  const state = { answer, identity: "a1", hasLeader: 1, calls: 0, tokens: 0, probes: 0 };
  const id = servers.length + 1;
  const server = await listen((request, response) => {
    if (request.headers.authorization) state.tokens++;
    state[request.method === "POST" ? "calls" : "probes"]++;
    if (request.method === "POST") return state.answer(response);
    response.end(
      [
        `decree_cluster_info{cluster_id="c",identity="${state.identity}"} 1`,
        `etcd_server_id{server_id="${id}"} 1`,
        `etcd_server_has_leader ${state.hasLeader}`,
        "decree_auth_enabled 1",
      ].join("\n"),
    );
  });
  servers.push(server);
  return Object.assign(state, server);
}

async function connect(answer: Answer) {
  const [home, other] = [await fakeMember(answer), await fakeMember(succeed)];
  const client = new Client(home.url);
  client.setUrls([other.url]);
  for (const endpoint of client.endpoints) await client.probe(endpoint);
  client.session.begin({ user: "root", token: "token" });
  return { client, home, other };
}

const UNKNOWN_OUTCOMES: Record<string, Answer> = {
  "a broken connection": (response) => response.destroy(),
  "the member's timeout": fail(14, "etcdserver: request timed out"),
  "a proxy's error": (response) => response.writeHead(504).end("<h1>Gateway Timeout</h1>"),
  "half an answer": (response) => response.end('{"hea'),
};

for (const [cause, answer] of Object.entries(UNKNOWN_OUTCOMES)) {
  test(`after ${cause}, a read is repeated and a write is not`, async () => {
    const { client, home, other } = await connect(answer);
    await expect(client.write("/v3/kv/put", {})).rejects.toMatchObject({ kind: "unknown" });
    expect([home.calls, other.calls]).toEqual([1, 0]);
    const { header } = await client.read<{ header: { member_id: string } }>("/v3/kv/range", {});
    expect(hex(header.member_id)).toBe("ffffffffffffffff");
  });
}

test("a write without an answer ends as unknown, and a write passes by a dead member", async () => {
  const { client, home, other } = await connect(() => undefined);
  await expect(client.write("/v3/kv/put", {}, { timeoutMs: 20 })).rejects.toMatchObject({ kind: "unknown" });
  home.close();
  await client.write("/v3/kv/put", {});
  expect(other.calls).toBe(1);
});

test("a write waits for a busy member, but not for ever", async () => {
  const home = await fakeMember(succeed);
  const client = new Client(home.url);
  const probe = client.probe.bind(client);
  let timeouts = 5;
  client.probe = async (endpoint) => {
    endpoint.reach = "silent";
    return timeouts-- > 0 ? undefined : probe(endpoint);
  };
  await expect(client.write("/v3/kv/put", {})).rejects.toMatchObject({ kind: "unavailable" });
  await client.write("/v3/kv/put", {});
  expect(home.calls).toBe(1);
});

for (const identity of ["b3", "0"]) {
  test(`an address that turns to the identity ${identity} gets no token, password or write`, async () => {
    const { client, home, other } = await connect(succeed);
    home.identity = other.identity = identity;
    await expect(client.write("/v3/kv/put", {})).rejects.toMatchObject({ kind: "unavailable" });
    await expect(client.read("/v3/kv/range", {})).rejects.toMatchObject({ kind: "unavailable" });
    await expect(client.logIn("root", "secret")).rejects.toMatchObject({ kind: "unavailable" });
    await new Poller(client).poll();
    expect([home.calls, home.tokens, other.calls, other.tokens]).toEqual([0, 0, 0, 0]);
  });
}

test("a login lasts until no member takes its token", async () => {
  const { client, home, other } = await connect(forgetToken);
  await client.write("/v3/kv/put", {});
  other.answer = fail(7, "etcdserver: permission denied");
  await expect(client.write("/v3/kv/put", {})).rejects.toMatchObject({ kind: "denied" });
  expect(client.session.needsLogin.value).toBe(false);
  other.answer = forgetToken;
  await expect(client.read("/v3/kv/range", {})).rejects.toMatchObject({ kind: "login" });
  expect([client.session.needsLogin.value, home.calls]).toEqual([true, 1]);
});

test("without a leader, each member gets its own token, and a refusal for keys ends no login", async () => {
  const { client, home, other } = await connect(succeed);
  const seen: string[] = [];
  for (const [index, member] of [home, other].entries()) {
    member.hasLeader = 0;
    member.answer = (response) => {
      const { url, headers } = response.req;
      if (url === "/v3/kv/range") return forgetToken(response);
      if (url === "/v3/insight/load") seen[index] = headers.authorization ?? "";
      response.end(JSON.stringify({ token: `token${index}`, members: [{ client_urls: [other.url] }] }));
    };
  }
  client.session.end();
  client.setUrls([]);
  await client.probe(client.home);
  await client.logIn("root", "secret");
  await expect(client.read("/v3/kv/range", {})).rejects.toMatchObject({ kind: "alone" });
  await client.askAll("/v3/insight/load", {});
  expect(seen).toEqual(["token0", "token1"]);
});

test("a stream joins split lines, and leaves a member that has lost its leader", async () => {
  let open: ServerResponse | undefined;
  const { client, home } = await connect((response) => {
    open = response;
    response.write('{"result":{"n":1}}\n{"res');
  });
  const stream = client.stream("/v3/watch", {}, new AbortController().signal);
  expect((await stream.next()).value).toEqual({ n: 1 });
  open?.write('ult":{"n":2}}\n');
  expect((await stream.next()).value).toEqual({ n: 2 });
  const end = expect(stream.next()).rejects.toMatchObject({ kind: "unavailable" });
  home.hasLeader = 0;
  await client.probe(client.home);
  await end;
});

test("polls do not overlap, and become rare at an address that has never worked", async () => {
  const { client, home } = await connect(succeed);
  const stranger = Object.assign(await fakeMember(succeed), { identity: "b3" });
  const poller = new Poller(client);
  poller.setMembers([
    { id: "3", role: "voter", state: "ready", client_urls: [stranger.url, "unix:///socket", "http://"] },
  ]);
  expect(client.endpoints).toHaveLength(2);
  await Promise.all([poller.poll(), poller.poll()]);
  expect(home.calls).toBe(2);
  for (let round = 0; round < 12; round++) await poller.poll();
  expect(stranger.probes).toBe(4);
});

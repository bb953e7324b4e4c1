// SPDX-License-Identifier: MIT
// Real members fall sick, and the console's commands cure them in a shell. No browser takes part.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { Client } from "../../console/api/client";
import { clusterAdvice, memberAdvice, routineAdvice, type Step } from "../../console/model/advice";
import { healthOf } from "../../console/model/health";
import { Monitor } from "../../console/model/monitor";
import { expect, test } from "../fixtures";
import { Cluster } from "../support/cluster";
import { shell } from "./scenes";

let cluster: Cluster;
let client: Client;
let monitor: Monitor;

test.afterEach(() => cluster.close());

async function start(size: number, ...flags: string[]) {
  cluster = new Cluster();
  await cluster.start(size, flags);
  client = new Client(cluster.member(1).url);
  monitor = new Monitor(client);
}

async function look() {
  await monitor.refresh();
  const view = monitor.view.value;
  return {
    health: (monitor.outage.value ?? (view && healthOf(view)))?.word,
    steps: view
      ? [
          ...clusterAdvice(view),
          ...view.members.flatMap((member) => memberAdvice(member, view)),
          ...routineAdvice(view),
        ]
      : [],
  };
}

const expectHealth = (word: string) => expect.poll(async () => (await look()).health, { intervals: [50] }).toBe(word);

async function commandOf(wanted: Step["id"]): Promise<string> {
  let command = "";
  await expect(async () => {
    command = (await look()).steps.find(({ id }) => id === wanted)?.command ?? "";
    expect(command, `the command of the step ${wanted}`).not.toBe("");
  }).toPass({ intervals: [50], timeout: 45_000 });
  return command;
}

const follow = async (step: Step["id"]) => shell(await commandOf(step), cluster.folder);

test("everyday commands, a lost disk and a lost majority", async () => {
  await start(3);
  await expectHealth("health.ready");
  expect(await follow("status")).toContain("n3");
  await follow("snapshot");
  await shell("decree snapshot status decree.snapshot", cluster.folder);
  // On a busy machine, an election may come between.
  await expect(async () => {
    const leader = await cluster.leader();
    await follow("handOver");
    expect((await cluster.leader()).name).not.toBe(leader.name);
  }).toPass({ timeout: 90_000 });

  const victim = cluster.member(3);
  await victim.kill();
  rmSync(join(cluster.folder, "n3"), { recursive: true });
  await follow("replace");
  await expectHealth("health.unstarted");
  const progress = await commandOf("preparing");
  await victim.start();
  await shell(progress);
  await expectHealth("health.ready");

  await Promise.all([cluster.member(1).kill(), cluster.member(2).kill()]);
  await expectHealth("health.isolated");
  await follow("rescue");
  expect(await follow("recover")).toContain("Usage: decree recover");
});

test("a full store, and a new cluster at the same address", async () => {
  await start(1, "--quota-backend-bytes=100000");
  const member = cluster.member(1);
  const put = () => member.post("/v3/kv/put", { key: btoa("key"), value: btoa("x".repeat(30_000)) });
  await expect(async () => {
    for (let round = 0; round < 10; round++) await put();
  }).rejects.toThrow("space exceeded");
  await expectHealth("health.NOSPACE");
  await follow("compact");
  await put();
  await member.post("/v3/maintenance/alarm", { action: "ACTIVATE", memberID: "1", alarm: "CORRUPT" });
  await expectHealth("health.CORRUPT");
  await follow("hash");
  await follow("disarm");
  await expectHealth("health.alone");

  const work = () => ["decree_proposals_total", "decree_reads_total"].map((name) => client.home.metrics?.get(name));
  const before = work();
  await look().then(look);
  expect(work(), "polls cost no proposal and no read").toEqual(before);
  expect(client.home.metrics?.all("grpc_server_handled_total"), "the brief page").toEqual([]);
  const free = async () => (await client.probe(client.home))?.get("decree_disk_available_bytes") ?? 0;
  await expect.poll(free).toBeGreaterThan(0);

  await member.kill();
  await expectHealth("outage.lost");
  rmSync(join(cluster.folder, "n1"), { recursive: true });
  await member.start();
  await expectHealth("outage.foreign");
  await expect(client.write("/v3/kv/put", { key: btoa("key") })).rejects.toMatchObject({ kind: "unavailable" });
});

// SPDX-License-Identifier: MIT
// Real members of decree, in a temporary folder.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "@playwright/test";
import { decreePath } from "./places";

const OFTEN = { intervals: [50] };

/** Starts decree so that it ends with the tests, however they end. glibc fills its new and freed memory with a pattern. */
export function spawnDecree(words: readonly string[]) {
  return spawn("setpriv", ["--pdeathsig", "KILL", decreePath, ...words], {
    env: { ...process.env, MALLOC_PERTURB_: "165" },
  });
}

/**
 * Returns free addresses on a random loopback host. Other tests use other hosts, so none takes a port while its member
 * is down.
 */
export async function freeAddresses(
  count: number,
  host = `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`,
): Promise<string[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, host));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const addresses = servers.map((server) => `${host}:${(server.address() as AddressInfo).port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}

export class Member {
  readonly url: string;
  readonly consoleUrl: string;
  log = "";
  private child?: ChildProcess;

  constructor(
    readonly name: string,
    readonly endpoint: string,
    private readonly flags: readonly string[],
  ) {
    this.url = `http://${endpoint}`;
    this.consoleUrl = `${this.url}/console/`;
  }

  get isRunning(): boolean {
    return this.child?.exitCode === null && this.child.signalCode === null;
  }

  /** Starts the member, and returns once it listens. */
  async start(): Promise<void> {
    const child = spawnDecree(["serve", "--name", this.name, "--listen", this.endpoint, ...this.flags]);
    this.child = child;
    child.stderr.on("data", (text) => {
      this.log += text;
    });
    await Promise.race([once(child.stdout, "data"), once(child, "close")]);
    if (!this.isRunning) throw new Error(`${this.name} did not start:\n${this.log}`);
  }

  signal(signal: NodeJS.Signals): void {
    this.child?.kill(signal);
  }

  async kill(): Promise<void> {
    if (!this.child || !this.isRunning) return;
    this.signal("SIGKILL");
    await once(this.child, "exit");
  }

  /** Calls the JSON API, and throws at an error. */
  async post<Answer>(path: string, request: object = {}): Promise<Answer> {
    const response = await fetch(this.url + path, { method: "POST", body: JSON.stringify(request) });
    if (!response.ok) throw new Error(`${this.name}${path}: ${await response.text()}`);
    return (await response.json()) as Answer;
  }

  async leads(): Promise<boolean> {
    const metrics = await fetch(`${this.url}/metrics`, { signal: AbortSignal.timeout(2000) })
      .then((response) => response.text())
      .catch(() => ""); // a frozen or dead member
    return /^etcd_server_is_leader 1$/m.test(metrics);
  }
}

export class Cluster {
  readonly members: Member[] = [];
  readonly folder = mkdtempSync(join(tmpdir(), "decree-ui-"));

  /** Starts the members, and returns once all serve clients. */
  async start(size: number, flags: readonly string[]): Promise<void> {
    const addresses = await freeAddresses(2 * size);
    const peers = addresses.slice(size).map((address, index) => `n${index + 1}=${address}`);
    for (const [index, endpoint] of addresses.slice(0, size).entries()) {
      const name = `n${index + 1}`;
      const own = ["--cluster", peers.join(), "--data", join(this.folder, name), "--bcrypt-cost=4"];
      this.members.push(new Member(name, endpoint, [...own, ...flags]));
    }
    await Promise.all(this.members.map((member) => member.start()));
    for (const member of this.members) await expect.poll(() => member.log, OFTEN).toContain("ready to serve");
  }

  /** Returns a member by its number: n1 for 1. */
  member(number: number): Member {
    const member = this.members[number - 1];
    if (!member) throw new Error(`The cluster has no member n${number}.`);
    return member;
  }

  /** Waits until exactly one member leads. */
  async leader(): Promise<Member> {
    let leads: boolean[] = [];
    await expect(async () => {
      leads = await Promise.all(this.members.map((member) => member.isRunning && member.leads()));
      expect(leads.filter(Boolean)).toHaveLength(1);
    }).toPass(OFTEN);
    return this.member(leads.indexOf(true) + 1);
  }

  /** Runs a client command on the running members, and returns its output. */
  async decree(...words: string[]): Promise<string> {
    const endpoints = this.members.filter((member) => member.isRunning).map((member) => member.endpoint);
    const options = [`--endpoints=${endpoints.join()}`, "--dial-timeout=30s", "--command-timeout=30s"];
    return (await promisify(execFile)(decreePath, [...words, ...options])).stdout;
  }

  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    rmSync(this.folder, { recursive: true });
  }
}

// SPDX-License-Identifier: MIT
// Asks each member for its metrics, its status and its report of the members.
//
// A member answers these from its memory: they need no quorum, and write neither the log nor the audit log. Each endpoint
// has one open poll at most, so requests do not pile up at a frozen member.

import { type Client, PROBE_TIMEOUT_MS } from "../api/client";
import { type Endpoint, webOrigins } from "../api/endpoint";
import { asApiError } from "../api/errors";
import { hex, type MemberReport, type MembersReport, type StatusResponse } from "../api/messages";
import { ALARM, type Answers, nextReading, type Reading } from "./reading";
import type { Contact } from "./view";

const READING_LIFE_MS = 5000;
const BACK_OFF_ROUNDS_MAX = 30;

export class Poller {
  private readonly readings = new Map<string, { reading: Reading; endpoint: Endpoint }>();
  private readonly open = new Set<Endpoint>();
  private readonly backOffs = new WeakMap<Endpoint, { rounds: number; until: number }>();
  private rows: readonly MemberReport[] = [];
  private round = 0;

  constructor(private readonly client: Client) {}

  /** Starts the polls that are due, and waits for those. */
  async poll(): Promise<void> {
    this.round++;
    await this.pollAll(this.client.endpoints.filter((endpoint) => this.isDue(endpoint)));
    if (this.rows.length > 0) return;
    // After the first answer, poll the members that it names at once, so that the first view has all their figures.
    const report = [...this.readings.values()][0]?.reading.report;
    if (report) this.setMembers(report.members ?? []);
    await this.pollAll(
      this.client.endpoints.filter((endpoint) => endpoint.reach === "untried" && this.isDue(endpoint)),
    );
  }

  setMembers(rows: readonly MemberReport[]): void {
    this.rows = rows;
    this.client.setUrls(rows.flatMap((row) => webOrigins(row.client_urls)));
    for (const id of this.readings.keys()) if (!rows.some((row) => hex(row.id) === id)) this.readings.delete(id);
  }

  contacts(now: number): Map<string, Contact> {
    const contacts = new Map<string, Contact>();
    for (const row of this.rows) {
      const urls = webOrigins(row.client_urls);
      const endpoint = this.client.endpoints.find(({ url }) => urls.includes(url));
      const leadsElsewhere = endpoint?.reach === "ok" && endpoint.metrics?.memberId !== hex(row.id);
      const reach = endpoint && !leadsElsewhere ? endpoint.reach : "failed";
      contacts.set(hex(row.id), { reach: reach === "ok" ? "untried" : reach });
    }
    for (const [id, { reading, endpoint }] of this.readings) {
      const isOld = Math.abs(now - reading.at) > READING_LIFE_MS;
      const reach = endpoint.reach === "ok" && isOld ? "untried" : endpoint.reach;
      // The reading also counts as late if another member now answers at this address, as behind a load balancer.
      const isLate = this.open.has(endpoint) || endpoint.metrics?.memberId !== id;
      contacts.set(id, { reach, reading, isLate, hasRefusedToken: this.client.hasRefusedToken(endpoint) });
    }
    return contacts;
  }

  /** Returns true if the endpoint should be polled now. One working address of each member is enough. */
  private isDue(endpoint: Endpoint): boolean {
    if (this.open.has(endpoint) || this.round < (this.backOffs.get(endpoint)?.until ?? 0)) return false;
    const { endpoints } = this.client;
    const works = (other: Endpoint) => other.reach === "ok" && !other.error && !this.client.hasRefusedToken(other);
    return !endpoints
      .slice(0, endpoints.indexOf(endpoint))
      .some((other) => works(other) && other.metrics?.memberId === endpoint.metrics?.memberId);
  }

  private async pollAll(endpoints: readonly Endpoint[]): Promise<void> {
    for (const endpoint of endpoints) this.open.add(endpoint);
    await Promise.all(endpoints.map((endpoint) => this.pollOne(endpoint).finally(() => this.open.delete(endpoint))));
  }

  private async pollOne(endpoint: Endpoint): Promise<void> {
    const metrics = await this.client.probe(endpoint);
    if (!metrics) return this.backOff(endpoint);
    if (this.client.session.needsLogin.value) return;
    const id = metrics.memberId;
    const answers = { at: Date.now(), metrics, ...(await this.askStatus(endpoint, id)) };
    // The member may have died since its metrics came, and must not count as running then.
    if (endpoint.error?.kind === "unavailable") {
      const { error } = endpoint;
      if (!(await this.client.probe(endpoint))) return;
      endpoint.error = error;
    }
    this.readings.set(id, { endpoint, reading: nextReading(this.readings.get(id)?.reading, answers) });
  }

  /** Polls an address less often if it has never worked, because it is probably out of the browser's reach. */
  private backOff(endpoint: Endpoint): void {
    if (endpoint.metrics || endpoint === this.client.home) return;
    const rounds = Math.min(BACK_OFF_ROUNDS_MAX, 2 * (this.backOffs.get(endpoint)?.rounds ?? 0.5));
    this.backOffs.set(endpoint, { rounds, until: this.round + rounds });
  }

  private async askStatus(endpoint: Endpoint, id: string): Promise<Pick<Answers, "report" | "round" | "errors">> {
    if (this.client.hasRefusedToken(endpoint)) return { errors: [] };
    const ask = <Answer>(path: string) => this.client.ask<Answer>(endpoint, path, {}, { timeoutMs: PROBE_TIMEOUT_MS });
    try {
      const [report, { header, leader, raftTerm, errors = [] }] = await Promise.all([
        ask<MembersReport>("/v3/members/status"),
        ask<StatusResponse>("/v3/maintenance/status"),
      ]);
      // Take the leader and the round from the same answer, because an election can happen between two answers.
      return {
        report: { ...report, leader_id: leader },
        round: Number(raftTerm ?? 0),
        errors: errors.filter((text) => hex(header.member_id) === id || ALARM.test(text)),
      };
    } catch (error) {
      endpoint.error = asApiError(error);
      return { errors: [] };
    }
  }
}

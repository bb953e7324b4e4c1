// SPDX-License-Identifier: MIT
// Calls to the cluster, through whichever member answers.
//
// A member's client URL may lead the browser elsewhere: behind a tunnel, 127.0.0.1 is another machine. So an endpoint
// gets a token, a password or a write only after its /metrics have named the cluster that served the page.

import { Endpoint, webOrigins } from "./endpoint";
import { ApiError, asApiError, refusal } from "./errors";
import { fetchJson, fetchStream, fetchText, type Request, TimeoutError } from "./http";
import type { Diagnosis } from "./insight";
import { Metrics } from "./metrics";
import { Session } from "./session";

export const PROBE_TIMEOUT_MS = 2500;
const CALL_TIMEOUT_MS = 10_000;
const PROOF_LIFE_MS = 2000;
const ENDPOINTS_MAX = 64;
const ATTEMPTS_MAX = 4;
/** The calls at these paths accept any valid token, even one from a login without a quorum. */
const STATUS_PATHS = /\/v3\/(members|maintenance)\/status$/;

export interface CallOptions {
  signal?: AbortSignal;
  timeoutMs?: number;
}

export class Client {
  readonly session = new Session();
  readonly home: Endpoint;
  endpoints: readonly Endpoint[];
  private cluster = "";

  constructor(homeUrl: string) {
    this.home = new Endpoint(homeUrl);
    this.endpoints = [this.home];
  }

  setUrls(urls: readonly string[]): void {
    this.endpoints = [...new Set([this.home.url, ...urls])]
      .slice(0, ENDPOINTS_MAX)
      .map((url) => this.endpoints.find((known) => known.url === url) ?? new Endpoint(url));
  }

  /** Returns the endpoint's metrics if it answers, and belongs to the cluster. */
  probe(endpoint: Endpoint): Promise<Metrics | undefined> {
    endpoint.probing ??= this.examine(endpoint).finally(() => {
      endpoint.probing = undefined;
    });
    return endpoint.probing;
  }

  /** Makes a call that changes nothing. After a failure, it asks another member. */
  async read<Answer>(path: string, body: object, options: CallOptions = {}): Promise<Answer> {
    let failure = new ApiError("unavailable");
    for await (const endpoint of this.candidates(PROOF_LIFE_MS, options.signal)) {
      try {
        return await this.ask<Answer>(endpoint, path, body, options, endpoint.abandoned);
      } catch (error) {
        failure = asApiError(error);
        if (failure.kind !== "unavailable" && failure.kind !== "login") break;
      }
    }
    throw failure;
  }

  /**
   * Makes a call that changes something. It is sent again only after a member has refused its token, which proves that
   * it had no effect.
   */
  async write<Answer>(path: string, body: object, options: CallOptions = {}): Promise<Answer> {
    let failure = new ApiError("unavailable");
    for await (const endpoint of this.candidates(0, options.signal)) {
      try {
        return await this.ask<Answer>(endpoint, path, body, options);
      } catch (error) {
        failure = asApiError(error);
        if (failure.kind === "unavailable" || failure.kind === "large")
          throw new ApiError("unknown", failure.reason, failure.code);
        if (failure.kind !== "login") break;
      }
    }
    throw failure;
  }

  /**
   * Yields the results of a stream. It ends quietly when the signal aborts, and otherwise throws. The caller must
   * resume it, because only the caller knows from where.
   */
  async *stream<Result extends object>(path: string, body: object, signal: AbortSignal): AsyncGenerator<Result> {
    for await (const endpoint of this.candidates(PROOF_LIFE_MS, signal)) {
      const request = this.request(endpoint, path, body, { signal }, endpoint.abandoned);
      try {
        for await (const result of fetchStream<Result>(request)) {
          const cancellation = "cancel_reason" in result ? refusal(String(result.cancel_reason)) : undefined;
          if (cancellation && cancellation.kind !== "refused") throw cancellation;
          yield result;
        }
      } catch (error) {
        if (!signal.aborted && this.isBeyondLogin(request, asApiError(error))) throw new ApiError("alone");
        this.noteFailure(endpoint, request, asApiError(error));
        if (!signal.aborted && asApiError(error).kind !== "login") throw error;
      }
      break;
    }
    if (!signal.aborted) throw new ApiError(this.session.needsLogin.value ? "login" : "unavailable");
  }

  /** Asks each member in reach once. Returns the answers by member id, and throws only if there is none. */
  async askAll<Answer>(path: string, body: object, options: CallOptions = {}): Promise<Map<string, Answer>> {
    const members = [...this.reached()].filter(([, endpoint]) => !this.hasRefusedToken(endpoint));
    const results = await Promise.allSettled(
      members.map(async ([id, endpoint]) => {
        const limits = { timeoutMs: 2 * PROBE_TIMEOUT_MS, ...options };
        return [id, await this.ask<Answer>(endpoint, path, body, limits)] as const;
      }),
    );
    const answers = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
    if (answers.length > 0) return new Map(answers);
    throw asApiError(results.find((result) => result.status === "rejected")?.reason);
  }

  /** Asks these members in turn, until one answers. */
  async askAny<Answer>(ids: Iterable<string>, path: string, body: object): Promise<Answer | undefined> {
    for (const id of ids) {
      const endpoint = this.reached().get(id);
      const limits = { timeoutMs: 2 * PROBE_TIMEOUT_MS };
      const answer = endpoint && (await this.ask<Answer>(endpoint, path, body, limits).catch(() => undefined));
      if (answer) return answer;
    }
    return undefined;
  }

  /** True if members answer, but none knows a leader. They then serve only their local data. */
  get isLeaderless(): boolean {
    const members = [...this.reached().values()];
    return members.length > 0 && !members.some(({ metrics }) => metrics?.get("etcd_server_has_leader"));
  }

  async logIn(user: string, password: string): Promise<void> {
    const request = { name: user, password };
    if (this.isLeaderless) return this.logInAlone(user, request);
    try {
      const { token } = await this.write<{ token: string }>("/v3/auth/authenticate", request);
      this.session.begin({ user, token });
    } catch (error) {
      // Check for a leader again after the failure, because the member may have noticed only now that its leader is
      // gone.
      if (asApiError(error).kind !== "unknown" || !this.isLeaderless) throw error;
      await this.logInAlone(user, request);
    }
  }

  /**
   * Logs in without a quorum, at each member separately. The members' addresses are shown only after a login, so it
   * logs in at one member first, and then at the others.
   */
  private async logInAlone(user: string, request: object): Promise<void> {
    const tokens: Record<string, string> = {};
    const call = <Answer>({ url }: Endpoint, path: string, body: object, token?: string) =>
      fetchJson<Answer>({ url: `${url}/v3/insight/${path}`, body, token, timeoutMs: CALL_TIMEOUT_MS });
    const logInAt = async (endpoint: Endpoint) => {
      const id = (await this.probe(endpoint))?.memberId;
      if (!id) throw new ApiError("unavailable");
      tokens[id] ??= (await call<{ token: string }>(endpoint, "login", request)).token;
      return tokens[id];
    };
    const [first = this.home] = this.reached().values();
    const token = await logInAt(first);
    const { members = [] } = await call<Diagnosis>(first, "diagnose", {}, token);
    this.setUrls(members.flatMap(({ client_urls }) => webOrigins(client_urls)));
    await Promise.allSettled(this.endpoints.map(logInAt));
    this.session.begin({ user, token, tokens });
  }

  /** Returns a working endpoint for each member, by member id. An endpoint works if it has passed its latest probe. */
  private reached(): Map<string, Endpoint> {
    const members = new Map<string, Endpoint>();
    for (const endpoint of this.endpoints) {
      const id = endpoint.reach === "ok" && endpoint.metrics?.memberId;
      if (id && endpoint.provenAt >= (members.get(id)?.provenAt ?? 0)) members.set(id, endpoint);
    }
    return members;
  }

  private tokenFor({ metrics }: Endpoint): string | undefined {
    const login = this.session.login.value;
    return login?.tokens?.[metrics?.memberId ?? ""] ?? login?.token;
  }

  /**
   * Returns true if a call was refused only because the login was made without a quorum. The token of such a login is
   * valid, but permits only a few calls.
   */
  private isBeyondLogin({ url }: Request, { kind }: ApiError): boolean {
    return kind === "login" && this.session.login.value?.tokens !== undefined && !STATUS_PATHS.test(url);
  }

  /** Calls an endpoint that has just passed its probe. */
  async ask<Answer>(
    endpoint: Endpoint,
    path: string,
    body: object,
    options: CallOptions,
    abandoned?: AbortSignal,
  ): Promise<Answer> {
    const request = this.request(endpoint, path, body, options, abandoned);
    try {
      return await fetchJson<Answer>(request);
    } catch (error) {
      if (this.isBeyondLogin(request, asApiError(error))) throw new ApiError("alone");
      this.noteFailure(endpoint, request, asApiError(error));
      throw error;
    }
  }

  hasRefusedToken(endpoint: Endpoint): boolean {
    return endpoint.refusedToken !== undefined && endpoint.refusedToken === this.tokenFor(endpoint);
  }

  private request(
    endpoint: Endpoint,
    path: string,
    body: object,
    options: CallOptions,
    abandoned?: AbortSignal,
  ): Request {
    const { signal, timeoutMs = CALL_TIMEOUT_MS } = options;
    return {
      url: endpoint.url + path,
      body,
      token: this.tokenFor(endpoint),
      timeoutMs,
      signals: [signal, abandoned],
    };
  }

  private async *candidates(proofLifeMs: number, signal?: AbortSignal): AsyncGenerator<Endpoint> {
    const usable = this.endpoints.filter((endpoint) => !this.hasRefusedToken(endpoint));
    const login = this.session.login.value;
    const queue = usable.sort((a, b) => a.rank - b.rank).slice(0, ATTEMPTS_MAX);
    for (const endpoint of queue) {
      const isProven = endpoint.reach === "ok" && Math.abs(Date.now() - endpoint.provenAt) < proofLifeMs;
      const isUsable = isProven || (await this.probe(endpoint));
      if (signal?.aborted || (login && login !== this.session.login.value)) return;
      // Try a silent member again while attempts are left. It may only be busy, since a probe has less time than a
      // call.
      if (endpoint.reach === "silent" && queue.length < ATTEMPTS_MAX) queue.push(endpoint);
      if (isUsable) yield endpoint;
    }
  }

  private async examine(endpoint: Endpoint): Promise<Metrics | undefined> {
    try {
      const text = await fetchText({ url: `${endpoint.url}/metrics?brief`, timeoutMs: PROBE_TIMEOUT_MS });
      endpoint.error = undefined;
      this.admit(endpoint, new Metrics(text));
    } catch (error) {
      endpoint.reach = error instanceof TimeoutError ? "silent" : "failed";
      endpoint.error = asApiError(error);
    }
    const hasBetter = this.endpoints.some((other) => other.rank < endpoint.rank && !this.hasRefusedToken(other));
    if (endpoint.reach !== "ok" || hasBetter) endpoint.abandon();
    this.endRefusedSession();
    return endpoint.reach === "ok" ? endpoint.metrics : undefined;
  }

  private admit(endpoint: Endpoint, metrics: Metrics): void {
    if (endpoint === this.home && !this.cluster && metrics.cluster) {
      this.cluster = metrics.cluster;
      this.session.restore(this.cluster);
    }
    const isOurs = this.cluster ? metrics.cluster === this.cluster : endpoint === this.home && metrics.memberId;
    if (!isOurs) {
      endpoint.reach = this.cluster && metrics.cluster ? "foreign" : "unproven";
      return;
    }
    endpoint.reach = "ok";
    endpoint.metrics = metrics;
    endpoint.provenAt = Date.now();
    this.session.noteRequirement(metrics.get("decree_auth_enabled") === 1, metrics.slot);
  }

  private noteFailure(endpoint: Endpoint, { token }: Request, error: ApiError): void {
    if (error.kind === "unavailable") endpoint.provenAt = 0;
    if (error.kind !== "login" || !token || token !== this.tokenFor(endpoint)) return;
    endpoint.refusedToken = token;
    if (error.reason.includes("auth store is old")) this.session.end("expired");
    else this.endRefusedSession();
  }

  /**
   * Ends the session if all reachable voters have refused its token. One refusal is not enough, because a member
   * forgets its tokens when it restarts.
   */
  private endRefusedSession(): void {
    const reached = this.endpoints.filter((endpoint) => endpoint.reach === "ok");
    const voters = reached.filter((endpoint) => !endpoint.metrics?.get("etcd_server_is_learner"));
    const needed = voters.length > 0 ? voters : reached;
    if (needed.length > 0 && needed.every((endpoint) => this.hasRefusedToken(endpoint))) this.session.end("expired");
  }
}

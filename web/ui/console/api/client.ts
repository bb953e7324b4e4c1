// SPDX-License-Identifier: MIT
// Calls to the cluster, through whichever member answers.
//
// A member's client URL may lead the browser elsewhere: behind a tunnel, 127.0.0.1 is another machine. So an endpoint
// gets a token, a password or a write only after its /metrics have named the cluster that served the page.

import { Endpoint } from "./endpoint";
import { ApiError, asApiError, refusal } from "./errors";
import { fetchJson, fetchStream, fetchText, type Request, TimeoutError } from "./http";
import { Metrics } from "./metrics";
import { Session } from "./session";

export const PROBE_TIMEOUT_MS = 2500;
const CALL_TIMEOUT_MS = 10_000;
const PROOF_LIFE_MS = 2000;
const ENDPOINTS_MAX = 64;
const ATTEMPTS_MAX = 4;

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

  /** For calls that change nothing. After a failure, another member is asked. */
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

  /** Sends a write again only after a member has refused its token, which proves that it had no effect. */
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

  /** Ends quietly with the signal, and otherwise throws. The caller resumes, because it knows from where. */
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
        this.noteFailure(endpoint, request, asApiError(error));
        if (!signal.aborted && asApiError(error).kind !== "login") throw error;
      }
      break;
    }
    if (!signal.aborted) throw new ApiError(this.session.needsLogin.value ? "login" : "unavailable");
  }

  async logIn(user: string, password: string): Promise<void> {
    const { token } = await this.write<{ token: string }>("/v3/auth/authenticate", { name: user, password });
    this.session.begin({ user, token });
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
      this.noteFailure(endpoint, request, asApiError(error));
      throw error;
    }
  }

  hasRefusedToken(endpoint: Endpoint): boolean {
    return endpoint.refusedToken !== undefined && endpoint.refusedToken === this.session.login.value?.token;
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
      token: this.session.login.value?.token,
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
      // A probe has less time than a call, so a member that may only be busy gets the spare attempts.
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
    if (error.kind !== "login" || !token || token !== this.session.login.value?.token) return;
    endpoint.refusedToken = token;
    if (error.reason.includes("auth store is old")) this.session.end("expired");
    else this.endRefusedSession();
  }

  /** A member forgets its tokens when it restarts. The session lasts while another voter takes the token. */
  private endRefusedSession(): void {
    const reached = this.endpoints.filter((endpoint) => endpoint.reach === "ok");
    const voters = reached.filter((endpoint) => !endpoint.metrics?.get("etcd_server_is_learner"));
    const needed = voters.length > 0 ? voters : reached;
    if (needed.length > 0 && needed.every((endpoint) => this.hasRefusedToken(endpoint))) this.session.end("expired");
  }
}

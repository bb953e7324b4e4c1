// SPDX-License-Identifier: MIT
// One HTTP request to one member, bounded in time and size.

import { ApiError, asApiError, refusal } from "./errors";

const ANSWER_CHARACTERS_MAX = 32 << 20;
const REASON_CHARACTERS_MAX = 200;

export interface Request {
  url: string;
  /** Without a body, the method is GET. */
  body?: object;
  token?: string;
  timeoutMs: number;
  signals?: readonly (AbortSignal | undefined)[];
}

export function fetchText(request: Request): Promise<string> {
  return join(answerOf(request, false));
}

export async function fetchJson<Answer>(request: Request): Promise<Answer> {
  return parse(await fetchText(request));
}

/** Yields the results of a stream. The timeout applies until the stream begins. */
export async function* fetchStream<Result>(request: Request): AsyncGenerator<Result> {
  let rest = "";
  for await (const chunk of answerOf(request, true)) {
    const lines = chunk.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    if (rest.length > ANSWER_CHARACTERS_MAX) throw new ApiError("large");
    for (const line of lines.filter(Boolean)) {
      const { result } = parse<{ result?: Result }>(line);
      if (!result) throw errorOf(line, 500);
      yield result;
    }
  }
}

async function* answerOf({ url, body, token, timeoutMs, signals = [] }: Request, isStream: boolean) {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = setTimeout(abort, timeoutMs);
  for (const signal of signals) signal?.addEventListener("abort", abort);
  if (signals.some((signal) => signal?.aborted)) abort();
  try {
    // No content type is set, so a request to another member needs a CORS preflight only if it has a token.
    const response = await fetch(url, {
      method: body ? "POST" : "GET",
      body: body && JSON.stringify(body),
      headers: token ? { Authorization: token } : {},
      cache: body ? "default" : "no-store",
      redirect: "error",
      signal: controller.signal,
    });
    if (!response.ok) throw errorOf(await join(chunksOf(response)), response.status);
    if (isStream) clearTimeout(timer);
    yield* chunksOf(response);
  } catch (error) {
    throw controller.signal.aborted ? new TimeoutError() : asApiError(error);
  } finally {
    clearTimeout(timer);
    for (const signal of signals) signal?.removeEventListener("abort", abort);
  }
}

/** The request was given up. Unlike a refused connection, this hints at a frozen process or at lost packets. */
export class TimeoutError extends ApiError {
  constructor() {
    super("unavailable");
  }
}

async function* chunksOf(response: Response): AsyncGenerator<string> {
  const reader = response.body?.getReader();
  const decoder = new TextDecoder();
  if (!reader) return;
  try {
    for (let part = await reader.read(); !part.done; part = await reader.read())
      yield decoder.decode(part.value, { stream: true });
  } finally {
    reader.cancel().catch(() => undefined);
  }
}

async function join(chunks: AsyncIterable<string>): Promise<string> {
  let text = "";
  for await (const chunk of chunks) {
    text += chunk;
    if (text.length > ANSWER_CHARACTERS_MAX) throw new ApiError("large");
  }
  return text;
}

function parse<Answer>(text: string): Answer {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw asApiError(error);
  }
}

function errorOf(text: string, status: number): ApiError {
  try {
    const body = JSON.parse(text);
    const { message, code, grpc_code } = typeof body.error === "object" ? body.error : body;
    if (typeof message === "string" && (grpc_code ?? code)) return refusal(message, grpc_code ?? code);
  } catch {
    // The body is not JSON. Proxies and the server's own checks of HTTP answer with plain text.
  }
  return new ApiError(
    status >= 500 ? "unavailable" : "refused",
    `HTTP ${status} ${text.trim().slice(0, REASON_CHARACTERS_MAX)}`,
  );
}

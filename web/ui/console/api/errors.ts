// SPDX-License-Identifier: MIT
// The errors of calls, classified by what the caller may do next.

import { say } from "../say";

export type Failure =
  /** No member has served the call. A read may be repeated, and a write was not sent. */
  | "unavailable"
  /** A write was sent, and may or may not take effect. */
  | "unknown"
  /** The token is missing or invalid. */
  | "login"
  /** The login was made without a quorum, and does not allow this call. */
  | "alone"
  /** The user lacks a right. */
  | "denied"
  /** Any other definite refusal. */
  | "refused"
  /** The answer exceeds the console's limit. */
  | "large";

/** A failed call. `message` is a sentence for people, `reason` is the server's own text, and `code` is gRPC's. */
export class ApiError extends Error {
  constructor(
    readonly kind: Failure,
    readonly reason = "",
    readonly code = 0,
  ) {
    super(say(`error.${kind}`, { reason }));
  }
}

/** CANCELLED, UNKNOWN, DEADLINE_EXCEEDED, INTERNAL and UNAVAILABLE do not prove that a write had no effect. */
const INDEFINITE_CODES = [1, 2, 4, 13, 14];

/** Classifies an error of the gateway, or the cancel_reason of a watch, which has no code. */
export function refusal(reason: string, code = 0): ApiError {
  if (/user name is empty|invalid auth token|revision of auth store is old/.test(reason))
    return new ApiError("login", reason, code);
  if (reason.includes("permission denied")) return new ApiError("denied", reason, code);
  const isIndefinite = INDEFINITE_CODES.includes(code) && !reason.startsWith("auth: ");
  return new ApiError(isIndefinite ? "unavailable" : "refused", reason, code);
}

export function asApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError("unavailable", error instanceof Error ? error.message : "");
}

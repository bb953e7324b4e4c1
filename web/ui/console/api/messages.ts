// SPDX-License-Identifier: MIT
// Messages of the JSON gateway; see src/proto/. It omits fields that are zero or empty.

/** 64 bits in decimal. Compare these as strings, and calculate with int(): a number holds only 53 bits. */
export type Int64 = string;

export const int = (number: Int64 | undefined): bigint => BigInt(number ?? 0);

/** Converts to a number. Use it only for sizes, counts and times, which are far below 53 bits. */
export const amount = (number: Int64 | undefined): number => Number(number ?? 0);

/** Returns an id in hexadecimal, as commands and metrics show it. */
export const hex = (id: Int64 | undefined): string => int(id).toString(16);

export interface ResponseHeader {
  cluster_id?: Int64;
  member_id?: Int64;
  revision?: Int64;
}

export interface StatusResponse {
  header: ResponseHeader;
  leader?: Int64;
  /** The round of the leader's ballot. */
  raftTerm?: Int64;
  errors?: string[];
}

export interface MemberReport {
  id: Int64;
  name?: string;
  address?: string;
  client_urls?: string[];
  role: "voter" | "learner" | "joining" | "leaving" | "removed";
  state: "ready" | "behind" | "unstarted" | "unreachable" | "repairing" | "emptied" | "replaced";
  applied?: Int64;
  behind?: Int64;
  start_command?: string;
  awaited?: boolean;
}

export interface MembersReport {
  member_id: Int64;
  leader_id?: Int64;
  epoch?: Int64;
  stage: "stable" | "preparing" | "moving";
  members?: MemberReport[];
  prepare_quorum?: number;
  vote_quorum?: number;
}

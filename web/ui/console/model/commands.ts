// SPDX-License-Identifier: MIT
// Command lines for a POSIX shell that act on the cluster in view.

import { type ClusterView, CONDITIONS, isVoter, type Member } from "./view";

export function quote(word: string): string {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Returns the member's name, or its id if a command could mistake the name. */
export function argumentFor(member: Member, view: ClusterView): string {
  const isShared = view.members.some((other) => other !== member && [other.name, other.id].includes(member.name));
  return isShared || member.name.startsWith("-") ? member.id : member.name;
}

/**
 * Returns a command line of decree for this cluster. Its endpoints are only the voters that serve. The command would
 * wait for a frozen member, and a learner would refuse it.
 */
export function decreeCommand(view: ClusterView, ...words: string[]): string {
  const serving = view.members.filter((member) => isVoter(member) && CONDITIONS[member.condition].votes);
  const urls = (serving.length > 0 ? serving : view.members).flatMap(({ row }) => bestUrl(row.client_urls) ?? []);
  const endpoints = urls.length > 0 ? ["--endpoints", urls.join()] : [];
  const user = view.witness.metrics.get("decree_auth_enabled") ? ["--user", "root"] : [];
  return ["decree", ...words, ...endpoints, ...user].map(quote).join(" ");
}

/** Returns one of a member's URLs. It prefers one that is not on loopback, and so works from all machines. */
function bestUrl(urls: readonly string[] = []): string | undefined {
  return urls.find((url) => /^https?:\/\/(?!127\.|localhost:|\[::1\])/.test(url)) ?? urls[0];
}

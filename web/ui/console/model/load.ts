// SPDX-License-Identifier: MIT
// Adds up the members' reports of load. Each report covers another interval, so rates are added, not amounts.

import type { LoadReport, LoadRow, LoadTable } from "../api/insight";
import { amount } from "../api/messages";

/** Each of these figures is per second. */
export interface Rates {
  calls: number;
  received: number;
  sent: number;
  ms: number;
}

export type Labels = Pick<LoadRow, "client" | "user" | "method" | "prefix">;

/**
 * A row of the table. `share` is the largest of three fractions: the row's part of all calls, of all bytes, and of all
 * time. `of` names which of them that is.
 */
export type Load = Labels & Rates & { id: string; share: number; of: "calls" | "bytes" | "time" };

const NO_RATES: Rates = { calls: 0, received: 0, sent: 0, ms: 0 };
const hostOf = (client?: string) => client?.replace(/:\d+$/, "");

function add(sum: Rates, row: LoadRow, { covered_ms }: LoadReport): Rates {
  const seconds = Math.max(1, amount(covered_ms) / 1000);
  return {
    calls: sum.calls + amount(row.calls) / seconds,
    received: sum.received + amount(row.received_bytes) / seconds,
    sent: sum.sent + amount(row.sent_bytes) / seconds,
    ms: sum.ms + amount(row.ms) / seconds,
  };
}

export const totalLoad = (reports: readonly LoadReport[]): Rates =>
  reports.reduce((sum, report) => add(sum, report.total ?? {}, report), NO_RATES);

/**
 * Adds up the members' rows of one table, and returns the largest share first. A client is shown with its port if all
 * its calls came from that port.
 */
export function mergeLoad(reports: readonly LoadReport[], table: LoadTable): Load[] {
  const rows = new Map<string, Labels & Rates>();
  for (const report of reports) {
    for (const row of report[table] ?? []) {
      const { client, user, method, prefix } = row;
      const id = JSON.stringify([table === "connections" ? client : hostOf(client), user, method, prefix]);
      const known = rows.get(id);
      const shown = known && known.client !== client ? hostOf(client) : client;
      rows.set(id, { client: shown, user, method, prefix, ...add(known ?? NO_RATES, row, report) });
    }
  }
  const total = totalLoad(reports);
  const part = (some: number, all: number) => (all > 0 ? Math.min(1, some / all) : 0);
  return [...rows]
    .map(([id, row]): Load => {
      const calls = part(row.calls, total.calls);
      const bytes = part(row.received + row.sent, total.received + total.sent);
      const share = Math.max(calls, bytes, part(row.ms, total.ms));
      return { ...row, id, share, of: share === calls ? "calls" : share === bytes ? "bytes" : "time" };
    })
    .sort((a, b) => b.share - a.share);
}

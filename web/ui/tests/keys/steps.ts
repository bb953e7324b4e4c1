// SPDX-License-Identifier: MIT
// Steps that the tests of keys share. Keys and values have one character for each byte.

import type { Page } from "@playwright/test";
import type { KeyValue } from "../../console/keys/pairs";
import type { Member } from "../fixtures";

export const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).press("Enter");
export const rows = (page: Page, name: string) => page.getByRole("list", { name }).getByRole("listitem");
export const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
export const shownValue = (page: Page, name = "Value") => page.getByRole("region", { name, exact: true });

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => prefix + String(index).padStart(4, "0"));
}

/** Writes all keys in one revision. */
export async function put(member: Member, keys: string | string[], value: string, lease?: string): Promise<void> {
  const success = [keys].flat().map((key) => ({ request_put: { key: btoa(key), value: btoa(value), lease } }));
  await member.post("/v3/kv/txn", { success });
}

export async function stored(member: Member, key: string) {
  const { kvs: [pair] = [] } = await member.post<{ kvs?: KeyValue[] }>("/v3/kv/range", { key: btoa(key) });
  return pair && { value: atob(pair.value ?? ""), lease: pair.lease };
}

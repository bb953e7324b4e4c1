// SPDX-License-Identifier: MIT
// The pieces that the pages for load and events share.

import { names } from "../format";
import { Progress } from "../keys/parts";
import type { Polled } from "../keys/polling";
import { monitor } from "../live";
import { say } from "./say";

export const nameOf = (id: string) => monitor.view.value?.members.find((member) => member.id === id)?.name ?? id;

export function RootProgress({ of }: { of: Polled<unknown> }) {
  return of.error?.kind === "denied" ? <p class="card">{say("needsRoot")}</p> : <Progress of={of} />;
}

/** Names the members that have not answered. */
export function Missing({ answers }: { answers: ReadonlyMap<string, unknown> }) {
  const missing = monitor.view.value?.members.filter(({ id }) => !answers.has(id)) ?? [];
  return missing.length > 0 ? <p class="keys-note tone-warn">{say("missing", { names: names(missing) })}</p> : null;
}

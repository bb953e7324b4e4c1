// SPDX-License-Identifier: MIT
// The texts of a run's errors.

import { type Table, words } from "../../shared/words";
import refusals from "../../words/en/refusals.json" with { type: "json" };
import english from "../../words/en/run.json" with { type: "json" };

export const say = words("run", english);
const sayRefusal = words<Table>("refusals", refusals);

export function refusalText(key: string, detail?: string): string {
  const reason = sayRefusal(key, { text: detail ?? "" });
  return detail && !reason.includes(detail) ? say("refusalWithDetail", { reason, detail }) : reason;
}

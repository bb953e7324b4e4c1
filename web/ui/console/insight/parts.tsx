// SPDX-License-Identifier: MIT
// The pieces that the pages with the members' reports share.

import { api } from "../api";
import { names } from "../format";
import { Progress } from "../keys/parts";
import type { Polled } from "../keys/polling";
import { monitor } from "../live";
import { CONDITIONS, type Member } from "../model/view";
import { say as sayInConsole } from "../say";
import { say } from "./say";

export const nameOf = (id: string) => monitor.view.value?.members.find((member) => member.id === id)?.name ?? id;

export function RootProgress({ of }: { of: Polled<unknown> }) {
  return of.error?.kind === "denied" ? <p class="card">{say("needsRoot")}</p> : <Progress of={of} />;
}

/** Returns the members that have not answered. */
export function missingMembers(answered: { has(id: string): boolean }): Member[] {
  return monitor.view.value?.members.filter(({ id }) => !answered.has(id)) ?? [];
}

function remedyFor({ name, condition, reach, row, hasRefusedToken }: Member): string {
  if (!CONDITIONS[condition].runs) return say("missing.down", { name });
  if (reach === "ok") return hasRefusedToken ? sayInConsole("reach.token", { name }) : say("missing.silent", { name });
  return sayInConsole(row.client_urls ? `reach.${reach}` : "reach.noUrl", { name });
}

/** Says which members a page lacks, and how to get them. */
export function Missing({ members }: { members: readonly Member[] }) {
  if (members.length === 0) return null;
  // After a login without a quorum, the shell offers a new one when that helps.
  const offersLogin =
    !api.session.login.value?.tokens && members.some(({ reach, hasRefusedToken }) => reach === "ok" && hasRefusedToken);
  return (
    <div class="keys-note keys-bar tone-warn">
      <p role="status" class="insight-missing">
        <b>{say("missing", { names: names(members) })}</b> {members.map(remedyFor).join(" ")}
      </p>
      {offersLogin && (
        <button type="button" class="primary" onClick={() => api.session.end()}>
          {sayInConsole("login.again")}
        </button>
      )}
    </div>
  );
}

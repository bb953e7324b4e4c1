// SPDX-License-Identifier: MIT
// The members, and what to do about a sick one. The console changes no members itself: it gives the commands.

import { useEffect } from "preact/hooks";
import { CopyButton } from "../../shared/copy-button";
import { api } from "../api";
import { count } from "../format";
import { monitor } from "../live";
import { clusterAdvice, memberAdvice, routineAdvice, type Step } from "../model/advice";
import { type ClusterView, CONDITIONS, isHeard, isLagUnknown, type Member } from "../model/view";
import { query } from "../route";
import { say } from "../say";
import { MemberCard } from "./member-card";
import { Fact, LivePage, Panel } from "./parts";

export function MembersPage() {
  return <LivePage title="tab.members">{(view) => <Members view={view} />}</LivePage>;
}

function Members({ view }: { view: ClusterView }) {
  const chosen = query.value.get("id");
  useEffect(() => document.getElementById(`member-${chosen}`)?.focus(), [chosen]);
  // Returns the steps only while the view is current. Advice for a state that has passed could do harm.
  const ifCurrent = (steps: Step[]) => (monitor.outage.value?.tone === "bad" ? [] : steps);
  const urgent = ifCurrent(clusterAdvice(view));
  const routine = ifCurrent(routineAdvice(view));
  const { voters, vote, prepare } = view.quorum;
  const user = api.session.login.value?.user;
  return (
    <>
      {view.members.some(({ reach }) => reach === "foreign") && (
        <p class="card toned tone-warn">{say("advice.foreign")}</p>
      )}
      {urgent.length > 0 && (
        <Panel title={say("advice.title")}>
          <Steps steps={urgent} />
        </Panel>
      )}
      {view.members.map((member) => (
        <MemberCard key={member.id} member={member} view={view}>
          <Identity member={member} />
          <Steps steps={ifCurrent(memberAdvice(member, view))} />
        </MemberCard>
      ))}
      <p class="muted">
        {say("quorums", { voters, vote, prepare })} {voters > 1 && say("advice.lead")}
      </p>
      <Panel title={say("advice.routine")}>
        <p class="muted">{say("advice.where")}</p>
        {view.members.some(({ row }) => row.client_urls?.some((url) => url.startsWith("https:"))) && (
          <p class="muted">{say("advice.tls")}</p>
        )}
        {user && user !== "root" && <p class="muted">{say("advice.root", { user })}</p>}
        <Steps steps={routine} isOrdered={false} />
      </Panel>
    </>
  );
}

function Identity({ member: { id, row, condition } }: { member: Member }) {
  const knowsLag = isHeard(row) && CONDITIONS[condition].runs && !isLagUnknown(row, monitor.view.value?.witness.report);
  return (
    <dl class="member-identity">
      <Fact label="fact.id">
        <code>{id}</code>
      </Fact>
      <Fact label="fact.peer">
        <code>{row.address ?? say("value.none")}</code>
      </Fact>
      <Fact label="fact.clients">
        <code>{row.client_urls?.join(" ") ?? say("value.none")}</code>
      </Fact>
      <Fact label="fact.behind">{count(knowsLag ? Number(row.behind ?? 0) : undefined)}</Fact>
    </dl>
  );
}

export function Steps({ steps, isOrdered = steps.length > 1 }: { steps: readonly Step[]; isOrdered?: boolean }) {
  const List = isOrdered ? "ol" : "ul";
  if (steps.length === 0) return null;
  return (
    <List class="advice-steps">
      {steps.map(({ id, text, command }) => (
        <li key={id}>
          {text} {id === "delete" && <a href="#/space">{say("advice.space")}</a>}
          {command && (
            <figure class="advice-command" aria-label={command}>
              <code>{keepOptionsWhole(command)}</code>
              <CopyButton text={command} />
            </figure>
          )}
        </li>
      ))}
    </List>
  );
}

/** Wraps each option of a command in a span. Otherwise a browser would break the line after its dashes. */
function keepOptionsWhole(command: string) {
  return command
    .split(/(?<= )(-[\w-]{1,20})/)
    .map((part, index) => (index % 2 ? <span key={index}>{part}</span> : part));
}

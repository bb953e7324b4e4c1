// SPDX-License-Identifier: MIT
// The first page: the cluster at a glance.

import { clock, count } from "../format";
import { monitor } from "../live";
import type { ClusterView } from "../model/view";
import { say } from "../say";
import { ClusterRing } from "./cluster-ring";
import { Latencies, Throughput } from "./curves";
import { MemberCard, MemberFigures } from "./member-card";
import { Fact, LivePage, Panel, ToneSign } from "./parts";

export function ClusterPage() {
  return (
    <LivePage title="tab.cluster">
      {(view) => (
        <>
          <div class="cluster-top">
            <ClusterRing view={view} />
            <Summary view={view} />
            <Events />
          </div>
          <Latencies view={view} />
          <div class="member-cards">
            {view.members.map((member) => (
              <MemberCard key={member.id} member={member} view={view}>
                <MemberFigures member={member} />
              </MemberCard>
            ))}
          </div>
          <p class="muted">{say("source", { witness: view.witnessName })}</p>
        </>
      )}
    </LivePage>
  );
}

function Summary({ view }: { view: ClusterView }) {
  const { leader, ballot, quorum, alarms, witness } = view;
  return (
    <section class="card cluster-summary" aria-label={say("summary")}>
      <h2 class="unseen">{say("summary")}</h2>
      <dl class="live-tiles">
        <Fact label="role.leader">{leader?.name ?? say("value.none")}</Fact>
        <Fact label="fact.ballot">{ballot ?? count()}</Fact>
        <Fact label="fact.heard">{say("value.of", { part: quorum.heard, whole: quorum.voters })}</Fact>
        <Fact label="fact.keys">{count(witness.metrics.get("etcd_debugging_mvcc_keys_total"))}</Fact>
        <Fact label="fact.revision">{count(witness.metrics.get("etcd_debugging_mvcc_current_revision"))}</Fact>
        <Fact label="fact.alarms">
          {alarms.length > 0 ? <span class="toned tone-bad">{alarms.join(", ")}</span> : say("value.none")}
        </Fact>
      </dl>
      <Throughput view={view} />
    </section>
  );
}

function Events() {
  return (
    <Panel title={say("events")}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the list. */}
      <ol class="cluster-events" tabIndex={0} aria-label={say("events.order")}>
        {monitor.events.value.map(({ number, at, tone, word, parts }) => (
          <li key={number}>
            <time class="muted">{clock(at)}</time>
            <ToneSign tone={tone} />
            <span>{say(word, parts)}</span>
          </li>
        ))}
      </ol>
    </Panel>
  );
}

// SPDX-License-Identifier: MIT
// The first page: the cluster at a glance.

import { api } from "../api";
import { clock, count } from "../format";
import { EventRows, useReports } from "../insight/events-page";
import { Findings, useDiskProbe } from "../insight/findings";
import { Missing } from "../insight/parts";
import { monitor } from "../live";
import { mergeEvents } from "../model/chronicle";
import { type ClusterView, CONDITIONS, type Member } from "../model/view";
import { say } from "../say";
import { ClusterRing } from "./cluster-ring";
import { Latencies, Requests, Slots } from "./curves";
import { MemberCard, MemberFigures } from "./member-card";
import { Fact, LivePage, Panel, ToneSign } from "./parts";

const RECENT_EVENTS = 30;

/** Returns true for a member that runs, but gives this browser no findings and events. The banner names one that is down. */
const isOutOfSight = ({ condition, reach, hasRefusedToken }: Member) =>
  CONDITIONS[condition].runs && reach !== "untried" && (reach !== "ok" || hasRefusedToken);

export function ClusterPage() {
  useDiskProbe();
  return (
    <LivePage title="tab.cluster">
      {(view) => (
        <>
          <Missing members={view.members.filter(isOutOfSight)} />
          <Findings />
          <div class="cluster-top">
            <Summary view={view} />
            <ClusterRing view={view} />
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
          <div class="card">
            <Slots view={view} />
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
      <h2>{say("summary.cluster", { id: witness.metrics.clusterId })}</h2>
      <Requests view={view} />
      <dl class="live-tiles">
        <Fact label="role.leader">{leader?.name ?? say("value.none")}</Fact>
        <Fact label="fact.heard">{say("value.of", { part: quorum.heard, whole: quorum.voters })}</Fact>
        <Fact label="fact.keys">{count(witness.metrics.get("etcd_debugging_mvcc_keys_total"))}</Fact>
        <Fact label="fact.revision">{count(witness.metrics.get("etcd_debugging_mvcc_current_revision"))}</Fact>
        <Fact label="fact.alarms">
          {alarms.length > 0 ? <span class="toned tone-bad">{alarms.join(", ")}</span> : say("value.none")}
        </Fact>
        <Fact label="fact.ballot">{ballot ?? count()}</Fact>
      </dl>
    </section>
  );
}

function Events() {
  // Only root may read the events that the members have stored.
  const isRoot =
    !api.session.isRequired.value ||
    api.session.login.value?.user === "root" ||
    monitor.diagnoses.value.some(({ audience }) => audience === "root");
  return (
    <Panel title={say("events")}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the list. */}
      <ol class="event-list cluster-events" tabIndex={0} aria-label={say("events.order")}>
        {isRoot ? <RememberedEvents /> : <SeenEvents />}
      </ol>
    </Panel>
  );
}

function RememberedEvents() {
  const { data } = useReports(false);
  return data ? <EventRows events={mergeEvents(data.reports).slice(0, RECENT_EVENTS)} /> : <SeenEvents />;
}

function SeenEvents() {
  return (
    <>
      {monitor.events.value.map(({ number, at, tone, word, parts }) => (
        <li key={number}>
          <time class="muted">{clock(at)}</time>
          <ToneSign tone={tone} />
          <span>{say(word, parts)}</span>
        </li>
      ))}
    </>
  );
}

// SPDX-License-Identifier: MIT
// Above each page: how many more failures the cluster survives, and its health in a sentence.

import { api } from "../api";
import { say as sayInsight } from "../insight/say";
import { PlainText } from "../keys/bytes-view";
import { monitor } from "../live";
import { isGrave } from "../model/findings";
import { healthOf, marginOf } from "../model/health";
import { page } from "../route";
import { say } from "../say";
import { ToneSign } from "./parts";

export function HealthBanner() {
  const outage = monitor.outage.value;
  const view = outage ? undefined : monitor.view.value;
  const grave = monitor.findings.value.filter(isGrave);
  const health = outage ?? (view && healthOf(view, grave.length > 0));
  if (!health) return null;
  const margin = view && marginOf(view);
  const tone = margin?.tone === "bad" ? "bad" : health.tone;
  const isFull = ["health.NOSPACE", "health.quota"].includes(health.word);
  const hasAdvice = view && tone !== "good" && health.word !== "health.findings" && page.value !== "members";
  const sick = health.tone === "warn" && view?.members.find(({ condition }) => condition !== "ready");
  const finding = view && page.value !== "" ? grave[0] : undefined;
  return (
    <div class={`card health tone-${tone}`}>
      <ToneSign tone={tone} />
      <div>
        <p role="status" aria-label={say("health")}>
          {margin && <strong>{say(margin.word, margin.parts)} </strong>}
          {say(health.word, health.parts)}
        </p>
        {margin && view?.verdict?.assumption && <p class="muted">{view.verdict.assumption}</p>}
        {finding && health.word === "health.findings" && (
          <p class="health-finding">
            <PlainText text={finding.text} />
          </p>
        )}
      </div>
      {finding && <a href="#/">{sayInsight("findings")}</a>}
      {isFull && page.value !== "space" && <a href="#/space">{sayInsight("more.space")}</a>}
      {hasAdvice && <a href={sick ? `#/members?id=${sick.id}` : "#/members"}>{say("advice.title")}</a>}
    </div>
  );
}

/** The health banner beside the login form. It shows only what the members report without a login. */
export function PublicBanner() {
  const verdict = monitor.verdict.value;
  if (!verdict) return null;
  const tone = verdict.stop ? "bad" : monitor.findings.value.some(isGrave) ? "warn" : "plain";
  return (
    <div class={`card health tone-${tone}`}>
      <ToneSign tone={tone} />
      <div>
        <p role="status" aria-label={say("health")}>
          <strong>{verdict.stop ? say("margin.unknown") : verdict.quorum.text} </strong>
          {verdict.stop ? say("login.alone", { reason: verdict.quorum.text }) : say("login.public")}
        </p>
        {verdict.assumption && <p class="muted">{verdict.assumption}</p>}
      </div>
    </div>
  );
}

/** Offers a new login once the quorum is back. A login made without a quorum has few rights, and never gains more. */
export function LoneLoginNote() {
  if (!api.session.login.value?.tokens || !monitor.view.value?.leader) return null;
  return (
    <p class="card keys-bar">
      {say("login.quorumBack")}
      <button type="button" class="primary" onClick={() => api.session.end()}>
        {say("login.again")}
      </button>
    </p>
  );
}

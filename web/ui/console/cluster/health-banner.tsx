// SPDX-License-Identifier: MIT
// The sentence of health above each page.

import { monitor } from "../live";
import { healthOf } from "../model/health";
import { page } from "../route";
import { say } from "../say";
import { ToneSign } from "./parts";

export function HealthBanner() {
  const view = monitor.view.value;
  const health = monitor.outage.value ?? (view && healthOf(view));
  if (!health) return null;
  const hasAdvice = !monitor.outage.value && health.tone !== "good" && page.value !== "members";
  const sick = health.tone === "warn" && view?.members.find(({ condition }) => condition !== "ready");
  return (
    <div class={`card health tone-${health.tone}`}>
      <ToneSign tone={health.tone} />
      <p role="status" aria-label={say("health")}>
        {say(health.word, health.parts)}
      </p>
      {hasAdvice && <a href={sick ? `#/members?id=${sick.id}` : "#/members"}>{say("advice.title")}</a>}
    </div>
  );
}

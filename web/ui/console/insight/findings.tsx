// SPDX-License-Identifier: MIT
// Lists the members' findings, in their own sentences, each with a link to the page that shows more.

import { api } from "../api";
import { amount } from "../api/messages";
import { ToneSign } from "../cluster/parts";
import { moment, span } from "../format";
import { PlainText } from "../keys/bytes-view";
import { useTask } from "../keys/polling";
import { monitor } from "../live";
import { type AgedFinding, SEVERITIES } from "../model/findings";
import { pause } from "../pause";
import { say } from "./say";
import "./insight.css";

const IDLE_MS = 15_000;
const PROBES = 4;

function pageOf({ kind }: AgedFinding): "load" | "space" | "events" {
  if (["heavy_client", "slow_requests", "watcher_lags", "calls_fail", "leases"].includes(kind)) return "load";
  return ["key_grows", "prefix_grows", "quota_near", "alarm", "memory_full"].includes(kind) ? "space" : "events";
}

export function Findings() {
  const findings = monitor.findings.value;
  const isLoggedIn = !api.session.needsLogin.value;
  if (findings.length === 0) return null;
  return (
    <section class="card findings" aria-label={say("findings")}>
      <h2 class="unseen">{say("findings")}</h2>
      <ul>
        {findings.map((finding) => (
          <li key={finding.key} class={finding.severity}>
            <ToneSign tone={SEVERITIES[finding.severity].tone} />
            <div>
              <p>
                <span class="unseen">{say(`severity.${finding.severity}`)} </span>
                <PlainText text={finding.text} />
              </p>
              <p class="muted">
                {finding.ageMs >= 1000 &&
                  `${say("since", { time: moment(amount(finding.since_at_ms)), span: span(finding.ageMs / 1000) })} `}
                {finding.advice?.split("`").map((part, index) => (index % 2 ? <code>{part}</code> : part))}
              </p>
            </div>
            {isLoggedIn && <a href={`#/${pageOf(finding)}`}>{say(`more.${pageOf(finding)}`)}</a>}
          </li>
        ))}
      </ul>
    </section>
  );
}

/**
 * Sends probe commands while the cluster is idle, because the members can judge a disk only while it writes. A probe
 * goes through the log, and changes nothing.
 */
export function useDiskProbe(): void {
  useTask("", async (signal) => {
    await pause(IDLE_MS / 5, signal);
    for (let slot = monitor.view.peek()?.witness.metrics.slot; !signal.aborted;) {
      const view = monitor.view.peek();
      const isIdle = view?.leader && view.witness.metrics.slot - (slot ?? 0) <= PROBES;
      slot = view?.witness.metrics.slot;
      if (isIdle && monitor.diagnoses.peek().length > 0 && !api.session.login.peek()?.tokens)
        for (let probe = 0; probe < PROBES && !signal.aborted; probe++)
          await api.read("/v3/insight/probe", {}, { signal }).catch(() => undefined);
      await pause(IDLE_MS, signal);
    }
  });
}

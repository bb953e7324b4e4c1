// SPDX-License-Identifier: MIT
// The page of a run: its panel, the stage with goal, ring, log and tools, the invariant, and the details.

import { useSignalEffect } from "@preact/signals";
import { Fragment } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { language } from "../../shared/preferences";
import { Guide } from "../guide/guide";
import { Phrase } from "../guide/prose";
import { hasLog } from "../views/log-model";
import { catchMessages } from "./catching";
import { Details } from "./details";
import { HelpWindow } from "./help";
import { Messages } from "./messages";
import { LiveInvariant, LiveLog, LiveRing, type ViewProps } from "./pictures";
import type { Player } from "./player";
import { Playground } from "./playground";
import { say } from "./say";
import { listenToKeys } from "./shortcuts";
import { Simulation } from "./simulation";
import { Status } from "./status";
import { Tools } from "./tools";
import { Transport } from "./transport";
import { isPresenting } from "./view";
import "./workspace.css";
import "./tools.css";
import "./panels.css";
import "./presenting.css";

export function Workspace({ player }: { player: Player }) {
  const run = player.run.value;
  useLayoutEffect(() => listenToKeys(player), [player]);
  useLayoutEffect(() => catchMessages(document.body, player), [player]);
  if (!run) return null;
  const start = run.moment(0);
  const withLog = hasLog(start, run.script.setup.protocol);
  return (
    <div
      class={`workspace-grid${withLog ? " with-log" : ""}${isPresenting.value ? " is-presenting" : ""}`}
      style={{ "--nodes": start.nodes.length }}
    >
      <div id="panel" class="card run-panel" tabIndex={-1}>
        <Panel player={player} run={run} />
        <button type="button" class="to-stage" onClick={() => goTo("stage", "start")}>
          {say("goal.stage")} <span aria-hidden="true">↓</span>
        </button>
      </div>
      {/* The views remember their texts, so a new language needs new views. */}
      <Fragment key={language.value}>
        <Stage player={player} run={run} withLog={withLog} />
        {!player.violation.value && (
          <div class="card at-stake">
            <LiveInvariant player={player} run={run} />
          </div>
        )}
        <Details player={player} run={run} />
      </Fragment>
      <HelpWindow />
    </div>
  );
}

function goTo(id: string, block: ScrollLogicalPosition): void {
  const part = document.getElementById(id);
  part?.focus({ preventScroll: true });
  part?.scrollIntoView({ block });
}

function Panel({ player, run }: ViewProps) {
  const place = player.place.value;
  const { setup } = run.script;
  if (place) return <Guide exercise={place.exercise} player={player} />;
  return setup.protocol === "sim" ? (
    <Simulation player={player} run={run} setup={setup} />
  ) : (
    <Playground player={player} setup={setup} />
  );
}

function Stage({ player, run, withLog }: ViewProps & { withLog: boolean }) {
  useSignalEffect(() => {
    // Scroll to the picture when the guide starts playing, because in a small window it would be out of sight.
    if (player.mode.value === "playing" && document.activeElement?.closest("#panel")) goTo("stage", "start");
  });
  return (
    <div id="stage" class="stage" tabIndex={-1}>
      <Goal player={player} />
      <Transport player={player} />
      <div class="stage-ring">
        <LiveRing player={player} run={run} />
      </div>
      {withLog && (
        <div class="stage-log">
          <LiveLog player={player} run={run} />
        </div>
      )}
      <Status player={player} />
      <div class="stage-bench">
        {player.violation.value && <Alarm player={player} run={run} />}
        <Tools player={player} />
        <Messages player={player} />
      </div>
    </div>
  );
}

/** Shows a violated invariant above the tools. There it is visible together with the ring, even in a small window. */
function Alarm(props: ViewProps) {
  const alarm = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    alarm.current?.parentElement?.scrollTo(0, 0);
  }, []);
  return (
    <div ref={alarm} class="stage-alarm">
      <LiveInvariant {...props} />
    </div>
  );
}

function Goal({ player }: { player: Player }) {
  if (!player.place.value || !player.goal.value) return null;
  function toGuide() {
    isPresenting.value = false;
    requestAnimationFrame(() => goTo("panel", "end"));
  }
  return (
    <button type="button" class="stage-goal" title={say("goal.guide")} onClick={toGuide}>
      <span>
        <Phrase text={player.goal.value} />
      </span>
      <span aria-hidden="true">↑</span>
    </button>
  );
}

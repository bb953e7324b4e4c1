// SPDX-License-Identifier: MIT
// The tabs below the ring: the diagram, the roles, the story, the reader's actions, and help.

import { useComputed } from "@preact/signals";
import { useState } from "preact/hooks";
import { timeText } from "../views/format";
import { actionText } from "../views/story";
import { Help } from "./help";
import { LiveDiagram, LiveNarration, LiveRoles, type ViewProps } from "./pictures";
import { say } from "./say";
import { isPresenting } from "./view";

const TABS = ["diagram", "roles", "story", "actions", "help"] as const;

export function Details(props: ViewProps) {
  const [open, setOpen] = useState<(typeof TABS)[number]>("diagram");
  function onKeyDown(event: KeyboardEvent) {
    const index = TABS.indexOf(open);
    const next = { ArrowLeft: index - 1, ArrowRight: (index + 1) % TABS.length, Home: 0, End: -1 }[event.key];
    const tab = next === undefined ? undefined : TABS.at(next);
    if (!tab) return;
    event.preventDefault();
    setOpen(tab);
    document.getElementById(`tab-${tab}`)?.focus();
  }
  return (
    <div class="card run-details">
      <div class="run-details-head">
        <div role="tablist" aria-label={say("tabs")} onKeyDown={onKeyDown}>
          {TABS.map((tab) => (
            <button
              key={tab}
              id={`tab-${tab}`}
              type="button"
              role="tab"
              aria-selected={tab === open}
              aria-controls="details"
              tabIndex={tab === open ? 0 : -1}
              onClick={() => setOpen(tab)}
            >
              {say(`tab.${tab}`)}
            </button>
          ))}
        </div>
        {props.run.script.setup.protocol !== "synod" && <RoutineSwitch {...props} />}
      </div>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the panel. */}
      <div id="details" role="tabpanel" aria-labelledby={`tab-${open}`} tabIndex={0} data-tab={open}>
        {open === "diagram" && !isPresenting.value && <LiveDiagram {...props} />}
        {open === "roles" && <LiveRoles {...props} />}
        {open === "actions" && <Actions {...props} />}
        {open === "help" && <Help />}
        <div class={open === "story" ? undefined : "only-spoken"}>
          <LiveNarration {...props} />
        </div>
      </div>
    </div>
  );
}

function RoutineSwitch({ player }: ViewProps) {
  return (
    <label class="switch">
      <input
        type="checkbox"
        checked={player.showRoutine.value}
        onChange={(event) => {
          player.showRoutine.value = event.currentTarget.checked;
          player.isResting.value = false;
        }}
      />
      {say("routine")}
    </label>
  );
}

function Actions({ player, run }: ViewProps) {
  const { kept } = player.floor.value;
  const actions = player.script.value?.actions.slice(kept) ?? [];
  const past = useComputed(() => player.now.value?.actions.length ?? 0).value - kept;
  if (actions.length === 0) return <p class="muted">{say("actions.none")}</p>;
  return (
    <ol class="action-list">
      {actions.map((action, index) => (
        <li key={index}>
          <button type="button" onClick={() => player.seek(action.at)}>
            <span class="muted">{timeText(action.at)}</span> <span>{actionText(action, run)}</span>{" "}
            {index >= past && <em class="muted">{say("actions.ahead")}</em>}
          </button>
        </li>
      ))}
    </ol>
  );
}

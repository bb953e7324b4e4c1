// SPDX-License-Identifier: MIT
// The controls of time: play and pause, steps, the slider, the speed, undo, and the switch for the projector.

import { useComputed } from "@preact/signals";
import { Icon, type IconName } from "../../shared/icon";
import { timeText } from "../views/format";
import { FaultMarks } from "./faults";
import type { Player } from "./player";
import { say } from "./say";
import { isPresenting } from "./view";

const SPEEDS = [0.25, 0.5, 1, 2, 4, 16, 64];

export function Transport({ player }: { player: Player }) {
  const name = player.mode.value === "playing" ? "pause" : "play";
  const isAtStart = useComputed(() => player.time.value === 0).value;
  const hasActions = (player.script.value?.actions.length ?? 0) > player.floor.value.kept;
  return (
    <section class="transport" aria-label={say("time.controls")}>
      <Control name="back" isOff={isAtStart} onClick={() => player.stepBack()} />
      <button
        type="button"
        class={`transport-play with-icon ${name === "play" ? "primary" : ""}`}
        onClick={() => player.toggle()}
      >
        <Icon name={name} />
        {say(`control.${name}`)}
      </button>
      <Control name="step" onClick={() => player.step()} />
      <select
        aria-label={say("time.speed")}
        title={say("time.speed")}
        value={player.speed.value}
        onChange={(event) => {
          player.speed.value = Number(event.currentTarget.value);
        }}
      >
        {SPEEDS.map((speed) => (
          <option key={speed} value={speed}>
            {say("time.times", { speed })}
          </option>
        ))}
      </select>
      <button type="button" class="transport-undo with-icon" aria-disabled={!hasActions} onClick={() => player.undo()}>
        <Icon name="undo" />
        {say("control.undo")}
      </button>
      <Slider player={player} />
      <button
        type="button"
        class="transport-present with-icon"
        aria-label={say("control.present")}
        title={say("key.present")}
        aria-pressed={isPresenting.value}
        onClick={() => {
          isPresenting.value = !isPresenting.value;
        }}
      >
        <Icon name="enlarge" />
        <span>{say("control.present")}</span>
      </button>
    </section>
  );
}

/** A button with an icon. It uses aria-disabled, because a disabled button would lose the focus. */
function Control({ name, isOff, onClick }: { name: IconName & ("back" | "step"); isOff?: boolean; onClick(): void }) {
  const label = say(`control.${name}`);
  return (
    <button type="button" class="with-icon" aria-label={label} title={label} aria-disabled={isOff} onClick={onClick}>
      <Icon name={name} />
    </button>
  );
}

function Slider({ player }: { player: Player }) {
  const time = player.time.value;
  return (
    <div class="transport-time">
      <div class="transport-track">
        <input
          type="range"
          aria-label={say("time.slider")}
          aria-valuetext={timeText(time)}
          min={0}
          max={player.furthest.value}
          step="any"
          value={time}
          onInput={(event) => player.seek(event.currentTarget.valueAsNumber)}
        />
        <FaultMarks player={player} />
      </div>
      <span aria-hidden="true">{timeText(time)}</span>
    </div>
  );
}

// SPDX-License-Identifier: MIT
// The panel beside the playground. Each change of the setup starts a new run; the browser's Back returns to the old one.

import { useState } from "preact/hooks";
import type { HandSetup } from "../run/script";
import { PROTOCOLS } from "./link";
import type { Player } from "./player";
import { say } from "./say";
import { changeSetup, majorityOf, UNSAFE_QUORUMS, VOTERS_MIN, votersOf } from "./setup";

const NODES_MAX = 7;
const SEED_MAX = 2 ** 32 - 1;

type Change = (change: Partial<HandSetup>) => void;

export function Playground({ player, setup: running }: { player: Player; setup: HandSetup }) {
  const [loading, setLoading] = useState<HandSetup>();
  const [isWide] = useState(() => matchMedia("(min-width: 64rem)").matches);
  const setup = loading ?? running;
  const change: Change = async (changed) => {
    const next = changeSetup(setup, changed);
    setLoading(next);
    await player.load({ setup: next, actions: [] });
    setLoading((latest) => (latest === next ? undefined : latest));
  };
  return (
    <div class="setup" aria-busy={loading !== undefined}>
      <h1>{say("playground")}</h1>
      <p class="muted">
        {say(setup.protocol === "log" && setup.holdTimers ? "protocol.log.held" : `protocol.${setup.protocol}.try`)}
      </p>
      <details open={isWide}>
        <summary>{say("setup")}</summary>
        <Fields setup={setup} change={change} />
        {(["holdTimers", "holdMessages"] as const).map((name) => (
          <label key={name} class="switch">
            <input
              type="checkbox"
              checked={setup[name] ?? false}
              onChange={(event) => change({ [name]: event.currentTarget.checked })}
            />
            {say(`setup.${name}`)}
          </label>
        ))}
        <p class="muted">{say("setup.note")}</p>
        <button type="button" onClick={() => change({})}>
          {say("setup.again")}
        </button>
      </details>
      {setup.mutant && (
        <p class="setup-warning" role="alert">
          {setup.mutant === UNSAFE_QUORUMS ? say("setup.unsafe") : say("setup.mutant", { name: setup.mutant })}
        </p>
      )}
    </div>
  );
}

function Fields({ setup, change }: { setup: HandSetup; change: Change }) {
  const voters = votersOf(setup);
  const majority = majorityOf(setup);
  return (
    <div class="setup-fields">
      <label>
        {say("setup.protocol")}
        <select
          value={setup.protocol}
          onChange={(event) => change({ protocol: PROTOCOLS[event.currentTarget.selectedIndex] })}
        >
          {PROTOCOLS.map((protocol) => (
            <option key={protocol} value={protocol}>
              {say(`protocol.${protocol}`)}
            </option>
          ))}
        </select>
      </label>
      <label>
        {say("setup.seed")}
        <input
          type="number"
          required
          min={0}
          max={SEED_MAX}
          defaultValue={setup.seed}
          onChange={({ currentTarget: input }) => input.reportValidity() && change({ seed: input.valueAsNumber })}
        />
      </label>
      <Count
        label={say("setup.nodes")}
        value={setup.nodes}
        min={VOTERS_MIN}
        max={NODES_MAX}
        onChange={(nodes) => change({ nodes })}
      />
      <Count
        label={say("setup.spare")}
        value={setup.nodes - voters}
        min={0}
        max={setup.protocol === "synod" ? 0 : setup.nodes - Math.min(voters, VOTERS_MIN)}
        onChange={(spare) => change({ founders: setup.nodes - spare })}
      />
      {(["prepareQuorum", "voteQuorum"] as const).map((name) => (
        <Count
          key={name}
          label={say(`setup.${name}`)}
          value={setup[name] || majority}
          min={1}
          max={voters}
          onChange={(size) => change({ [name]: size === majority ? undefined : size })}
        />
      ))}
    </div>
  );
}

function Count(props: { label: string; value: number; min: number; max: number; onChange(value: number): void }) {
  const choices = Array.from({ length: props.max - props.min + 1 }, (_, index) => props.min + index);
  return (
    <label>
      {props.label}
      <select
        value={props.value}
        disabled={choices.length === 1}
        onChange={(event) => props.onChange(Number(event.currentTarget.value))}
      >
        {choices.map((choice) => (
          <option key={choice} value={choice}>
            {choice}
          </option>
        ))}
      </select>
    </label>
  );
}

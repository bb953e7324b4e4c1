// SPDX-License-Identifier: MIT
// The panel beside a run of the simulator, and the form that opens one.

import type { SimSetup } from "../run/script";
import { timeText } from "../views/format";
import { FaultList } from "./faults";
import { linkToHash, simOptions } from "./link";
import type { Player } from "./player";
import { say } from "./say";

export function Simulation({ player, setup }: { player: Player; setup: SimSetup }) {
  const run = player.run.value;
  const end = player.end.value;
  const violation = end === undefined ? undefined : run?.moment(end).violation;
  return (
    <div class="setup">
      <h1>{say("sim")}</h1>
      <p class="muted">{say("sim.about")}</p>
      <SimForm options={setup.options.join(" ")} />
      {setup.mutant && <p class="setup-warning">{say("setup.mutant", { name: setup.mutant })}</p>}
      {violation && (
        <>
          <p class="setup-warning">{say("sim.finding", { time: timeText(violation.occurred ?? violation.at) })}</p>
          {violation.occurred !== undefined && <p>{violation.text}</p>}
          <button type="button" onClick={() => player.seek(violation.occurred ?? violation.at)}>
            {say("sim.jump")}
          </button>
        </>
      )}
      {end !== undefined && !violation && <p>{say("sim.clean", { time: timeText(end) })}</p>}
      <FaultList player={player} />
    </div>
  );
}

export function SimForm({ options }: { options: string }) {
  return (
    <form
      class="sim-form"
      onSubmit={(event) => {
        event.preventDefault();
        const typed = String(new FormData(event.currentTarget).get("options"));
        location.hash = linkToHash({ setup: { protocol: "sim", options: simOptions(typed) }, actions: [] });
      }}
    >
      <label>
        {say("sim.options")}
        <input
          name="options"
          defaultValue={options}
          required
          maxLength={2000}
          autocapitalize="off"
          spellcheck={false}
        />
      </label>
      <button type="submit">{say("sim.open")}</button>
    </form>
  );
}

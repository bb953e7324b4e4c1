// SPDX-License-Identifier: MIT
// The panel beside a run of the simulator: what goes wrong in it, where, and why.

import { useMemo } from "preact/hooks";
import { Mutation } from "../puzzles/mutation";
import type { Violation } from "../run/events";
import type { Moment, Timed } from "../run/recording";
import type { SimSetup } from "../run/script";
import { timeText } from "../views/format";
import { Report } from "../views/invariant";
import { say as sayInView } from "../views/say";
import { harmEvents, harmOf, harmTime } from "../views/violation";
import { FaultList } from "./faults";
import type { ViewProps } from "./pictures";
import { ruleOf } from "./rules";
import { say } from "./say";
import { SimForm } from "./sim-form";

export function Simulation({ player, run, setup }: ViewProps & { setup: SimSetup }) {
  const end = player.end.value;
  const last = useMemo(() => (end === undefined ? undefined : run.moment(end)), [run, end, player.script.value]);
  const rule = ruleOf(setup.mutant);
  return (
    <div class="setup">
      <h1>{say("sim")}</h1>
      {!setup.mutant && <p class="muted">{say("sim.about")}</p>}
      {setup.mutant && (
        <p class="setup-warning">
          {rule ? say("sim.broken", { rule: say(`rule.${rule.name}`) }) : say("setup.mutant", { name: setup.mutant })}
        </p>
      )}
      {last?.violation && <Finding player={player} run={run} last={last} violation={last.violation} />}
      {last && !last.violation && <p>{say(setup.mutant ? "sim.lucky" : "sim.clean", { time: timeText(last.at) })}</p>}
      {rule && (
        <>
          <h2>{say("sim.why")}</h2>
          <p>{say(`rule.${rule.name}.why`)}</p>
        </>
      )}
      {setup.mutant && (
        <details>
          <summary>{say("sim.code")}</summary>
          <Mutation run={run} />
        </details>
      )}
      <SimForm options={setup.options.join(" ")} mutant={setup.mutant} />
      <FaultList player={player} />
    </div>
  );
}

function Finding({ player, run, last, violation }: ViewProps & { last: Moment; violation: Timed<Violation> }) {
  const harm = harmOf(last, violation);
  const at = harmTime(violation);
  const events = useMemo(() => harmEvents(run, last, violation), [run, last]);
  return (
    <section aria-labelledby="finding">
      <h2 id="finding">{sayInView(`harm.${harm}`)}</h2>
      <p>{sayInView(`harm.${harm}.about`)}</p>
      <ol class="fault-list harm-list">
        {events.map((event) => (
          <li key={event.text}>
            <button type="button" onClick={() => player.seek(event.at)}>
              <span class="muted">{timeText(event.at)}</span> {event.text}
            </button>
          </li>
        ))}
      </ol>
      {events.length === 0 && <p>{say("sim.when", { time: timeText(at) })}</p>}
      {violation.occurred !== undefined && <p>{say("sim.late", { time: timeText(violation.at) })}</p>}
      <button type="button" onClick={() => player.seek(at)}>
        {say("sim.jump")}
      </button>
      {violation.occurred !== undefined && <Report violation={violation} />}
    </section>
  );
}

// SPDX-License-Identifier: MIT
// The faults of a run, as marks below the slider and as a list. Each leads to its time.

import { useComputed } from "@preact/signals";
import { SIGNS, type Sign } from "../../pictures/signs";
import type { Fault } from "../run/recording";
import { nodeName, timeText } from "../views/format";
import type { Player } from "./player";
import { say } from "./say";

/** The slider has this many places for marks. Of several faults at one place, only the first gets a mark. */
const PLACES = 50;
const LISTED_MAX = 200;
const FAULT_SIGNS: Record<Fault["kind"], Sign> = {
  down: "cross",
  frozen: "snow",
  stalled: "hourglass",
  wiped: "empty",
  cut: "pause",
};

const faultText = ({ kind, node, to = 0 }: Fault) => say(`fault.${kind}`, { node: nodeName(node), to: nodeName(to) });

function useFaults(player: Player): readonly Fault[] {
  return useComputed(() => player.script.value && player.run.value?.faults(player.furthest.value)).value ?? [];
}

function FaultIcon({ fault }: { fault: Fault }) {
  return (
    <svg class={`fault-icon is-${fault.kind}`} viewBox="-6 -6 12 12" aria-hidden="true">
      <path d={SIGNS[FAULT_SIGNS[fault.kind]]} />
    </svg>
  );
}

/**
 * The marks of faults below the slider. The Tab key skips them, because the keys “[” and “]” already go from fault to
 * fault.
 */
export function FaultMarks({ player }: { player: Player }) {
  const faults = useFaults(player);
  const length = (faults.length > 0 && player.furthest.value) || 1;
  const placeOf = (fault: Fault | undefined) => fault && Math.round((fault.at / length) * PLACES);
  return (
    <div class="fault-marks" aria-hidden="true">
      {faults
        .filter((fault, index) => placeOf(fault) !== placeOf(faults[index - 1]))
        .map((fault) => (
          <button
            key={fault.at}
            type="button"
            tabIndex={-1}
            title={`${timeText(fault.at)}: ${faultText(fault)}`}
            style={{ left: `${((100 * fault.at) / length).toFixed(1)}%` }}
            onClick={() => player.seek(fault.at)}
          >
            <FaultIcon fault={fault} />
          </button>
        ))}
    </div>
  );
}

export function FaultList({ player }: { player: Player }) {
  const faults = useFaults(player);
  if (faults.length === 0) return null;
  return (
    <details open>
      <summary>{say("faults", { count: faults.length })}</summary>
      <ol class="fault-list">
        {faults.slice(0, LISTED_MAX).map((fault, index) => (
          <li key={index}>
            <button type="button" onClick={() => player.seek(fault.at)}>
              <span class="muted">{timeText(fault.at)}</span> <FaultIcon fault={fault} /> {faultText(fault)}
            </button>
          </li>
        ))}
      </ol>
      {faults.length > LISTED_MAX && <p class="muted">{say("faults.more")}</p>}
    </details>
  );
}

// SPDX-License-Identifier: MIT
// Connects the views to the player. Only the ring and the diagram are drawn for each frame.

import type { Target } from "../../pictures/ring-model";
import type { Run } from "../run/recording";
import type { Action } from "../run/script";
import { ClusterRing } from "../views/cluster-ring";
import { Invariant } from "../views/invariant";
import { Narration } from "../views/narration";
import { Roles } from "../views/roles";
import { SpaceTime } from "../views/space-time";
import type { Player } from "./player";

export type ViewProps = { player: Player; run: Run };

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

/** With reduced motion, the pictures change only at events, and each message rests in the middle of its link. */
function movingMoment(player: Player) {
  if (!reducedMotion.matches) return player.now.value;
  const now = player.lastEvent.value;
  return now && { ...now, flights: now.flights.map((flight) => ({ ...flight, progress: 0.5 })) };
}

function pointing({ player, run }: ViewProps) {
  return {
    protocol: run.script.setup.protocol,
    selected: player.selected.value,
    tools: player.tools.value,
    trip: player.trip,
    showRoutine: player.showRoutine.value,
    onSelect: (target: Target | undefined) => player.select(target),
    onAct: (action: Action) => player.act(action),
    onGrab: (isGrabbed: boolean) => {
      player.isGrabbed.value = isGrabbed;
    },
  };
}

export function LiveRing(props: ViewProps) {
  const now = movingMoment(props.player);
  return (
    now && <ClusterRing moment={now} hidesPromises={props.player.scene.value?.hidesPromises} {...pointing(props)} />
  );
}

export function LiveDiagram({ player, run }: ViewProps) {
  const now = movingMoment(player);
  return (
    now && <SpaceTime recording={run} moment={now} onSeek={(at) => player.seek(at)} {...pointing({ player, run })} />
  );
}

export function LiveRoles({ player, run }: ViewProps) {
  const now = player.lastEvent.value;
  return now && <Roles moment={now} protocol={run.script.setup.protocol} />;
}

export function LiveInvariant({ player, run }: ViewProps) {
  const now = player.lastEvent.value;
  const hidesPromises = player.scene.value?.hidesPromises;
  return now && <Invariant moment={now} hidesPromises={hidesPromises} protocol={run.script.setup.protocol} />;
}

export function LiveNarration({ player, run }: ViewProps) {
  const now = player.lastEvent.value;
  return (
    now && (
      <Narration
        recording={run}
        moment={now}
        protocol={run.script.setup.protocol}
        onSeek={(at) => player.seek(at)}
        isPlaying={player.isRunning.value}
      />
    )
  );
}

// SPDX-License-Identifier: MIT
// Connects the views to the player. Only the ring and the diagram are drawn for each frame.

import type { Target } from "../../pictures/ring-model";
import type { Moment, Run } from "../run/recording";
import type { Action } from "../run/script";
import { ClusterRing } from "../views/cluster-ring";
import { Invariant } from "../views/invariant";
import { LogGrid } from "../views/log-grid";
import { Narration } from "../views/narration";
import { Roles } from "../views/roles";
import { SpaceTime } from "../views/space-time";
import type { Player } from "./player";

export type ViewProps = { player: Player; run: Run };

const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

const NOTHING_CHOSEN: Moment["chosen"] = [];

/**
 * Returns which parts the pictures hide: those that the lessons have not introduced yet, or that would give away the
 * answer to the open question.
 */
function hidden({ scene, secret }: Player) {
  return {
    hidesPromises: scene.value?.hidesPromises || secret.value === "promises",
    hidesChosen: secret.value === "chosen",
  };
}

function withoutSecret(now: Moment | undefined, player: Player): Moment | undefined {
  return now && hidden(player).hidesChosen ? { ...now, chosen: NOTHING_CHOSEN } : now;
}

const stillMoment = (player: Player) => withoutSecret(player.lastEvent.value, player);

/** With reduced motion, the pictures change only at events, and each message rests in the middle of its link. */
function movingMoment(player: Player) {
  if (!reducedMotion.matches) return withoutSecret(player.now.value, player);
  const now = stillMoment(player);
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
    now && (
      <ClusterRing
        moment={now}
        violation={props.player.violation.value}
        {...hidden(props.player)}
        {...pointing(props)}
      />
    )
  );
}

export function LiveLog({ player, run }: ViewProps) {
  const now = stillMoment(player);
  return now && <LogGrid moment={now} protocol={run.script.setup.protocol} />;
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
  const now = stillMoment(player);
  return (
    now && (
      <Invariant
        recording={run}
        moment={now}
        violation={player.violation.value}
        {...hidden(player)}
        protocol={run.script.setup.protocol}
      />
    )
  );
}

export function LiveNarration({ player, run }: ViewProps) {
  const now = stillMoment(player);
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

// SPDX-License-Identifier: MIT
// The line below the ring: a refusal or the latest answer, and why time passes or does not.

import { useComputed } from "@preact/signals";
import { neighbours, nodeOf } from "../lessons/facts";
import type { Moment } from "../run/recording";
import type { Action } from "../run/script";
import { nodeName } from "../views/format";
import { answerText } from "../views/story";
import { answerStory, wrongAnswer } from "../views/wrong-answer";
import { isMoving } from "./pace";
import type { Player } from "./player";
import { say } from "./say";
import { isPresenting } from "./view";

export function Status({ player }: { player: Player }) {
  const state = useComputed(() => stateOf(player)).value;
  const answer = useComputed(() => {
    const now = player.now.value;
    const last = now?.answers.at(-1);
    return last && last.at >= (now?.actions.at(-1)?.at ?? 0) ? answerText(last) : undefined;
  }).value;
  const waiting = useComputed(() => stateOf(player) === "resting" && waitingText(player.now.value)).value;
  const error = player.error.value ?? (state === "ended" ? player.run.value?.endNotice : undefined);
  const wrong = isPresenting.value && player.violation.value && wrongAnswer(player.violation.value);
  return (
    <p class="run-status" data-state={state}>
      {error && <strong role="alert">{error}</strong>}
      {!error && answer && state !== "violated" && <strong>{answer}</strong>}{" "}
      {!error && <span>{waiting || (wrong && answerStory(wrong)) || say(`state.${state}`)}</span>}
    </p>
  );
}

/** Explains a request that still lacks its answer, if there is one. A crash of its node ends a request. */
function waitingText(now: Moment | undefined): string | undefined {
  const request = now?.actions.findLast((action, index) => {
    if (action.do !== "propose" && action.do !== "read") return false;
    const ends = (later: Action) => (later.do === "crash" || later.do === "wipe") && later.node === action.node;
    const isAnswered = now.answers.some(({ node, asked }) => node === action.node && asked === action.at);
    return !isAnswered && !now.actions.slice(index).some(ends);
  });
  if (!now || !request || !("node" in request)) return undefined;
  const { voters, voteQuorum } = now.members;
  const helpers = [nodeOf(now, request.node), ...neighbours(now, request.node)].filter(
    ({ id, process, disk }) => voters.includes(id) && process === "up" && disk !== "stalled",
  );
  const parts = { node: nodeName(request.node), count: helpers.length, quorum: voteQuorum };
  return say(helpers.length < voteQuorum ? "state.noQuorum" : "state.unanswered", parts);
}

function stateOf(player: Player) {
  const now = player.now.value;
  if (player.violation.value) return "violated";
  if (!now || now.at === player.end.value) return "ended";
  if (player.isRunning.value) return "running";
  if (now.at < player.floor.value.at) return "prepared";
  if (player.isHeld.value || player.isGrabbed.value) return "caught";
  if (now.actions.length < (player.script.value?.actions.length ?? 0)) return "past";
  if (!player.isResting.value && (player.mode.value === "paused" || now.flights.some(isMoving))) return "paused";
  if (now.flights.some(({ due }) => due === null)) return "held";
  return player.isResting.value ? "resting" : "waiting";
}

// SPDX-License-Identifier: MIT
// Plays one scene without a browser. A move is a few words, such as "propose 1 tea", "cut 1 3", "all" for
// "Deliver all", or "prepare 1 2" for the delivery of that message.
import { isTask, Referee } from "../../lab/guide/referee";
import { lessons } from "../../lab/lessons";
import type { Exercise, Scene } from "../../lab/lessons/exercise";
import { handOver } from "../../lab/lessons/hand";
import type { Moment } from "../../lab/run/recording";
import { type Action, MILLISECOND } from "../../lab/run/script";
import { expect } from "../fixtures";
import { openRun } from "../open-run";

export const MESSAGE_TYPES = ["prepare", "promise", "accept", "accepted", "refused", "decided"];

export const lessonOf = (id: string) => lessons.find((lesson) => lesson.id === id) as Exercise;

export function actionsOf(move: string, now: Moment): Action[] {
  const [verb = "", first, second = ""] = move.split(" ");
  const [a, b] = [Number(first), Number(second)];
  const held = now.flights.filter(({ due }) => due === null);
  if (verb === "all") return held.map(({ id }) => ({ do: "deliver", message: id }));
  if (verb === "propose") return [{ do: verb, node: a, value: second }];
  if (verb === "cut" || verb === "mend")
    return [
      { do: verb, from: a, to: b },
      { do: verb, from: b, to: a },
    ];
  if (!MESSAGE_TYPES.includes(verb)) return [{ do: verb, node: a } as Action];
  const flight = held.findLast(({ type, from, to }) => type === verb && from === a && to === b);
  if (!flight) throw new Error(`no such message is under way: ${move}`);
  return [{ do: "deliver", message: flight.id }];
}

/** Opens a scene. The name is a lesson's id and the number of its scene, from 1: "duels 3". */
export async function sitDown(name: string) {
  const [id = "", number] = name.split(" ");
  const scene = lessonOf(id).scenes[Number(number) - 1] as Scene;
  const run = await openRun({ setup: scene.setup, actions: [] });
  const hand = handOver(run);
  await scene.prepare?.(hand);
  const start = hand.now.at;
  const referee = new Referee(scene, run, start);
  return {
    scene,
    run,
    hand,
    start,
    referee,
    tasks: scene.steps.filter(isTask),
    /** "done", "open", or the text of a dead end. */
    result(at = hand.now.at): string {
      return referee.verdict(at).open === scene.steps.length ? "done" : (referee.deadEnd(at) ?? "open");
    },
    /** Plays a list of moves. A comma lets the cluster settle; a plus joins moves that are made in one pause. */
    async play(moves: string): Promise<void> {
      for (const group of moves.split(", ")) {
        const actions = group.split(" + ").flatMap((move) => actionsOf(move, hand.now));
        expect(scene.tools).toEqual(expect.arrayContaining(actions.map((action) => action.do)));
        await hand.act(...actions);
        await hand.wait(800 * MILLISECOND);
      }
    },
  };
}

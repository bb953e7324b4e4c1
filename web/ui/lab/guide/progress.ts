// SPDX-License-Identifier: MIT
// The browser remembers the steps that the reader has done, and the exercises that are complete.

import { stored } from "../../shared/stored";
import type { Exercise } from "../lessons/exercise";

const completed = stored("lab.completed");
const doneSteps = stored("lab.steps");

/** The indexes of a scene, and of a step in it. */
interface Place {
  scene: number;
  step: number;
}

const nameOf = ({ id }: Exercise, { scene, step }: Place) => `${id}/${scene}/${step}`;
const has = (list: typeof completed, name: string) => list.value.split(" ").includes(name);

function add(list: typeof completed, name: string): void {
  if (!has(list, name)) list.value = `${list.value} ${name}`.trim();
}

/** Returns true if the reader has completed this exercise. A component that calls it is drawn again after a change. */
export function isCompleted(id: string): boolean {
  return has(completed, id);
}

/** Returns the first step that the reader has yet to do. Its `number` counts through all scenes, from 1. */
export function firstOpenStep(exercise: Exercise): (Place & { number: number }) | undefined {
  if (isCompleted(exercise.id)) return undefined;
  return exercise.scenes
    .flatMap(({ steps }, scene) => steps.map((_, step) => ({ scene, step })))
    .map((place, index) => ({ ...place, number: index + 1 }))
    .find((place) => !has(doneSteps, nameOf(exercise, place)));
}

export function markDone(exercise: Exercise, scene: number, steps: readonly number[]): void {
  for (const step of steps) add(doneSteps, nameOf(exercise, { scene, step }));
  if (!firstOpenStep(exercise)) add(completed, exercise.id);
}

// SPDX-License-Identifier: MIT
// Joins the steps of a lesson with their texts in words/en/lesson-ID.json.
//
//   a task NAME       NAME.story, NAME.goal, NAME.hint1, NAME.hint2, ..., NAME.outcome
//   a question NAME   NAME.question, the choices NAME.a to NAME.c, and their reasons NAME.a.why to NAME.c.why
//
// A text names a control in braces, such as {deliver}, so that it quotes the real label in each language.

import { type Parts, type Table, words } from "../../shared/words";
import toolLabels from "../../words/en/tools.json" with { type: "json" };
import { say } from "../app/say";
import type { Exercise, Question, Scene, Task } from "./exercise";

type NameBefore<Key, Suffix extends string> = Key extends `${infer Name}.${Suffix}` ? Name : never;

const CHOICES = ["a", "b", "c"] as const;
const tool = words<Table>("tools", toolLabels);

function labels(): Parts {
  const tools = Object.keys(toolLabels).map((key) => [key.replace(".", "_"), tool(key)]);
  return {
    ...Object.fromEntries(tools),
    play: say("control.play"),
    pause: say("control.pause"),
    undo: say("control.undo"),
    diagram: say("tab.diagram"),
    heartbeats: say("routine"),
  };
}

export function lessonWords<English extends Table>(id: string, english: English) {
  const lookUp = words<Table>(`lesson-${id}`, english);
  const text = (key: string) => () => lookUp(key, labels());
  return {
    say: (key: keyof English & string): string => text(key)(),
    lesson: (...scenes: Scene[]): Exercise => ({ id, title: text("title"), summary: text("summary"), scenes }),
    task: (name: NameBefore<keyof English, "goal">, rules: Pick<Task, "isDone" | "deadEnd" | "solve">): Task => ({
      story: text(`${name}.story`),
      goal: text(`${name}.goal`),
      hints: Object.keys(english)
        .filter((key) => key.startsWith(`${name}.hint`))
        .map(text),
      outcome: text(`${name}.outcome`),
      ...rules,
    }),
    question: (name: NameBefore<keyof English, "question">, right: (typeof CHOICES)[number]): Question => ({
      question: text(`${name}.question`),
      choices: CHOICES.map((choice) => ({
        text: text(`${name}.${choice}`),
        isRight: choice === right,
        reason: text(`${name}.${choice}.why`),
      })),
    }),
  };
}

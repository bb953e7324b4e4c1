// SPDX-License-Identifier: MIT
// The two kinds of steps: a task with its goal and hints, and a question with its choices.

import type { ComponentChildren } from "preact";
import type { Question, Task } from "../lessons/exercise";
import { Mutation } from "../puzzles/mutation";
import { Phrase, Prose } from "./prose";
import { type Tour, t } from "./tour";

function Remark(props: { tone: "good" | "warn" | "hint"; title: string; children: ComponentChildren }) {
  return (
    <div class={`guide-remark guide-${props.tone}`}>
      <strong class="guide-label">{props.title}</strong>
      {props.children}
    </div>
  );
}

function Help({ task, tour }: { task: Task; tour: Tour }) {
  const hasHint = tour.hintCount.value < task.hints.length;
  return (
    <div class="guide-buttons">
      <button type="button" aria-disabled={!hasHint} onClick={() => hasHint && tour.showHint()}>
        {t("hint")}
      </button>
      <button type="button" onClick={() => tour.showMe()}>
        {t("show")}
      </button>
      <button type="button" class={tour.deadEnd.value ? "primary" : undefined} onClick={() => tour.startAgain()}>
        {t("again")}
      </button>
    </div>
  );
}

export function TaskStep({ task, tour }: { task: Task; tour: Tour }) {
  const isDone = tour.isDone.value;
  const deadEnd = tour.deadEnd.value;
  const hints = isDone ? [] : task.hints.slice(0, tour.hintCount.value);
  return (
    <>
      <Prose text={task.story()} />
      <p class="guide-remark guide-goal">
        <strong class="guide-label">{t("goal")}</strong>
        <Phrase text={task.goal()} />
      </p>
      <div aria-live="polite">
        {hints.map((hint, index) => (
          <Remark key={hint} tone="hint" title={t("hint.number", { number: index + 1, count: task.hints.length })}>
            <Prose text={hint()} />
          </Remark>
        ))}
        {deadEnd && (
          <Remark tone="warn" title={t("stuck")}>
            <Prose text={deadEnd} />
          </Remark>
        )}
        {isDone && (
          <Remark tone="good" title={t("done")}>
            <Prose text={task.outcome()} />
          </Remark>
        )}
      </div>
      {!isDone && <Help task={task} tour={tour} />}
    </>
  );
}

export function QuestionStep({ question, tour }: { question: Question; tour: Tour }) {
  const picked = tour.picked.value;
  return (
    <>
      <div id="guide-question">
        <Prose text={question.question()} />
      </div>
      <fieldset class="guide-choices" aria-labelledby="guide-question">
        {(picked?.isRight ? [picked] : question.choices).map((choice) => (
          <div key={choice}>
            <button type="button" aria-pressed={choice === picked} onClick={() => tour.pick(choice)}>
              <Phrase text={choice.text()} />
            </button>
            <div aria-live="polite">
              {choice === picked && (
                <Remark tone={choice.isRight ? "good" : "warn"} title={t(choice.isRight ? "right" : "wrong")}>
                  <Prose text={choice.reason()} />
                </Remark>
              )}
            </div>
          </div>
        ))}
      </fieldset>
      {picked?.isRight && question.showsMutation && <Mutation run={tour.run} />}
    </>
  );
}

// SPDX-License-Identifier: MIT
// The panel that leads through a lesson or a puzzle, one step at a time.

import { useEffect, useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { linkToHash } from "../app/link";
import type { Player } from "../app/player";
import { type Direction, onRemote } from "../app/remote";
import { lessons } from "../lessons";
import type { Exercise, Scene } from "../lessons/exercise";
import { puzzles } from "../puzzles";
import { firstOpenStep, markDone } from "./progress";
import { isTask } from "./referee";
import { QuestionStep, TaskStep } from "./steps";
import { Tour, t } from "./tour";
import "./guide.css";

interface Props {
  exercise: Exercise;
  player: Player;
}

/** This much of the text above a new remark stays in sight. */
const CONTEXT_PIXELS = 80;

const countSteps = (scenes: Scene[]) => scenes.reduce((sum, scene) => sum + scene.steps.length, 0);

const kindOf = (exercise: Exercise) => (lessons.includes(exercise) ? "lesson" : "puzzle");
const hashOf = (exercise: Exercise | undefined) => (exercise ? `#${kindOf(exercise)}=${exercise.id}` : "#/");

function nextAfter(exercise: Exercise): Exercise | undefined {
  const all = [...lessons, ...puzzles];
  return all[all.indexOf(exercise) + 1];
}

function Ending({ exercise }: { exercise: Exercise }) {
  const next = nextAfter(exercise);
  const open = firstOpenStep(exercise);
  if (open) {
    const link = linkToHash({
      shelf: kindOf(exercise),
      id: exercise.id,
      scene: open.scene,
      step: open.step,
      actions: [],
    });
    return (
      <div class="guide-ending">
        <strong>{t("incomplete")}</strong>
        <a class="guide-next" href={link}>
          {t("incomplete.step", { number: open.number })}
        </a>
        <a href="#/">{t("home")}</a>
      </div>
    );
  }
  return (
    <div class="guide-ending">
      <strong>{t(`completed.${kindOf(exercise)}`)}</strong>
      {next && (
        <a class="guide-next" href={hashOf(next)}>
          {t(`next.${kindOf(next)}`, { title: next.title() })}
        </a>
      )}
      <a href="#/">{t("home")}</a>
    </div>
  );
}

/** The line that small screens keep above the picture. */
function pinnedLine(tour: Tour): string {
  const step = tour.step.value;
  if (tour.isDone.value) return t("pinned.done");
  if (tour.deadEnd.value) return t("pinned.stuck");
  return isTask(step) ? step.goal() : t("pinned.question");
}

const newsIn = (guide: HTMLElement) => [...guide.querySelectorAll<HTMLElement>("[aria-live] > *")].at(-1);

/**
 * Keeps the focus in the guide when the focused button disappears, and scrolls new text into sight. The whole page
 * scrolls only if the reader has asked for the text. Other text appears while the reader watches the picture, which
 * must stay in sight.
 */
function useAttention(tour: Tour) {
  const root = useRef<HTMLDivElement>(null);
  const hadFocus = root.current?.contains(document.activeElement);
  useLayoutEffect(() => {
    const guide = root.current;
    if (!guide) return;
    const news = newsIn(guide);
    guide.parentElement?.scrollTo({ top: news ? news.offsetTop - CONTEXT_PIXELS : 0 });
    if (!hadFocus || guide.contains(document.activeElement)) return;
    const next = guide.querySelector<HTMLElement>(".guide-next");
    (next ?? guide.querySelector("h2"))?.focus({ preventScroll: true });
  }, [tour, tour.index.value, tour.isDone.value, tour.deadEnd.value, tour.hintCount.value, tour.picked.value]);
  useLayoutEffect(() => {
    if (root.current) newsIn(root.current)?.scrollIntoView({ block: "nearest" });
  }, [tour.requests.value]);
  return root;
}

/** Gives the presses of a remote to this function, while the guide is on the page. */
function useRemote(press: (direction: Direction) => unknown): void {
  useLayoutEffect(() => {
    onRemote.value = press;
    return () => {
      onRemote.value = undefined;
    };
  }, [press]);
}

function Page({ exercise, player, tour }: Props & { tour: Tour }) {
  const root = useAttention(tour);
  const scene = exercise.scenes.indexOf(tour.scene);
  const number = countSteps(exercise.scenes.slice(0, scene)) + tour.index.value + 1;
  const count = countSteps(exercise.scenes);
  const step = tour.step.value;
  const isDone = tour.isDone.value;
  const line = pinnedLine(tour);
  useLayoutEffect(() => tour.attach(), [tour]);
  useLayoutEffect(() => tour.achieved.subscribe((steps) => markDone(exercise, scene, steps)), [tour]);
  useEffect(() => {
    player.goal.value = line;
    return () => {
      player.goal.value = "";
    };
  }, [player, line]);

  const turn = async (direction: Direction) => {
    const isTurned = direction > 0 ? tour.turnPage() : tour.turnBack();
    if (!isTurned && !(await player.turnScene(direction))) return;
    root.current?.querySelector("h2")?.focus({ preventScroll: true });
    root.current?.querySelector("h1")?.scrollIntoView({ block: "nearest" });
  };
  useRemote(async (direction) => {
    if (direction < 0) return number > 1 && (!isTask(step) || tour.isAtStart()) ? turn(-1) : player.stepBack();
    if (await tour.advance()) return;
    if (number < count) return turn(1);
    location.hash = hashOf(nextAfter(exercise));
  });
  return (
    <div class="guide" ref={root}>
      <h1 tabIndex={-1}>{exercise.title()}</h1>
      <div class="guide-place">
        <h2 tabIndex={-1}>{t("step", { number, count })}</h2>
        <progress aria-label={t("progress")} max={count} value={isDone ? number : number - 1} />
        <button type="button" class="guide-previous" aria-disabled={number === 1} onClick={() => turn(-1)}>
          {t("previous")}
        </button>
      </div>
      {isTask(step) ? (
        <TaskStep key={step} task={step} tour={tour} />
      ) : (
        <QuestionStep key={step} question={step} tour={tour} />
      )}
      {isDone && number < count && (
        <button type="button" class="guide-next primary" onClick={() => turn(1)}>
          {t("next")}
        </button>
      )}
      {isDone && number === count && <Ending exercise={exercise} />}
    </div>
  );
}

export function Guide({ exercise, player }: Props) {
  const run = player.run.value;
  const place = player.place.value;
  const scene = place?.exercise === exercise ? exercise.scenes[place.scene] : undefined;
  const tour = useMemo(() => scene && run && new Tour(scene, run, player), [scene, run, player]);
  return tour ? <Page exercise={exercise} player={player} tour={tour} /> : null;
}

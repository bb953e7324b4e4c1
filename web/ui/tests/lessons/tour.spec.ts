// SPDX-License-Identifier: MIT
// The guide's logic on a real player, without a browser: going back, undo, links, "Show me" and "Start again".

import type { Resume } from "../../lab/app/opening";
import { Player } from "../../lab/app/player";
import { Tour } from "../../lab/guide/tour";
import type { Exercise, Question, Scene, Task } from "../../lab/lessons/exercise";
import { leaders } from "../../lab/lessons/facts";
import type { Moment, Run } from "../../lab/run/recording";
import { expect, test } from "../fixtures";
import { openRun } from "../open-run";
import { actionsOf, lessonOf } from "./sitting";

async function visit(exercise: Exercise, scene: number, resume?: Resume) {
  const player = new Player(openRun);
  expect(await player.loadScene(exercise, scene, resume)).toBe(true);
  const tour = new Tour(exercise.scenes[scene] as Scene, player.run.value as Run, player);
  tour.attach();
  const now = () => player.now.value as Moment;
  const own = () => tour.run.script.actions.slice(player.floor.value.kept);
  async function settle() {
    while (player.isRunning.value) await player.advance(1000);
  }
  async function play(...moves: string[]) {
    for (const move of moves) {
      expect(await player.act(...actionsOf(move, now()))).toBe(true);
      await settle();
    }
  }
  const page = () => `${tour.index.value + 1} ${tour.isDone.value ? "done" : "open"}`;
  return { player, tour, now, own, settle, play, page };
}

test("a step stays done during a look back, and follows undo and a changed past", async () => {
  const { player, tour, play, page, now } = await visit(lessonOf("promises"), 0);
  await play("prepare 1 2");
  const early = player.time.value;
  await play("promise 2 1");
  expect(page()).toBe("1 done");
  tour.turnPage();
  await play("accept 1 3", "accepted 3 1");
  const late = player.time.value;
  await player.seek(early - 1);
  expect(page()).toBe("2 done");
  expect([tour.turnBack(), tour.turnBack(), page()]).toEqual([true, false, "1 done"]);
  await expect.poll(() => now().nodes[0]?.proposer.phase, { intervals: [1] }).toBe("phase2");
  expect(now().chosen).toEqual([]);
  tour.turnPage();
  await expect.poll(() => now().chosen.length, { intervals: [1] }).toBe(1);
  expect(page()).toBe("2 done");
  await player.undo();
  await player.seek(late);
  expect(page()).toBe("2 open");
  await player.seek(early - 1);
  await play("prepare 1 3");
  expect(page()).toBe("1 open");
  await play("promise 3 1");
  expect(page()).toBe("1 done");
});

test("a link opens at the step of its moment", async () => {
  const lesson = lessonOf("promises");
  const { player, play, own } = await visit(lesson, 0);
  const pages = [];
  for (const move of ["prepare 1 2", "promise 2 1", "accept 1 2", "accepted 2 1"]) {
    await play(move);
    pages.push((await visit(lesson, 0, { actions: own(), at: player.time.value })).page());
  }
  expect(pages).toEqual(["1 open", "1 done", "2 open", "2 done"]);
  expect((await visit(lesson, 0, { actions: own(), at: 0 })).page()).toBe("1 open");
  expect((await visit(lesson, 0, { actions: own(), at: player.time.value, step: 0 })).page()).toBe("1 done");
  expect((await visit(lesson, 0, { actions: [], at: 0, step: 1 })).page(), "a moment skips no task").toBe("1 open");
  const named = await visit(lesson, 0, { actions: [], step: 1 });
  expect([named.page(), named.tour.achieved.value], "a bare step has the tasks before it solved").toEqual([
    "2 open",
    [],
  ]);
});

test("Start again takes back the task, and then the scene", async () => {
  const { tour, play, own, page } = await visit(lessonOf("promises"), 0);
  await play("prepare 1 2", "promise 2 1");
  tour.turnPage();
  await play("accept 1 2");
  await tour.startAgain();
  expect([page(), own().length]).toEqual(["2 open", 2]);
  await tour.startAgain();
  expect([page(), own().length]).toEqual(["1 open", 0]);
});

test("one Undo takes back Deliver all, and its dead end", async () => {
  const { player, tour, play, own } = await visit(lessonOf("duels"), 0);
  await play("accept 2 3", "all");
  expect(tour.deadEnd.value).toContain("too late");
  await player.undo();
  expect([own().length, tour.deadEnd.value]).toEqual([1, undefined]);
});

test("a refusal does not follow the reader to the next step", async () => {
  const { player, tour, play } = await visit(lessonOf("one-phase"), 0);
  await play("propose 1 coffee");
  expect(await player.act({ do: "propose", node: 1, value: "tea" })).toBe(false);
  tour.turnPage();
  expect(player.error.value).toBeUndefined();
});

test("Show me leads out of a dead end", async () => {
  const { tour, play, settle, page } = await visit(lessonOf("duels"), 2);
  await play("all");
  expect(tour.deadEnd.value).toContain("Tea is chosen");
  await tour.showMe();
  await settle();
  expect([page(), tour.deadEnd.value]).toEqual(["1 done", undefined]);
});

test("Show me keeps the reader's earlier way, unless the solution needs another", async () => {
  const lesson = lessonOf("one-phase");
  const scene = lesson.scenes[0] as Scene;
  const [first, second] = scene.steps as [Task, Task];
  const rigid: Task = { ...second, solve: (hand) => hand.deliver({ from: 1 }) };
  for (const [task, drink] of [
    [second, "water"],
    [rigid, "tea"],
  ] as const) {
    const { player, tour, play, settle, now, page } = await visit(
      { ...lesson, scenes: [{ ...scene, steps: [first, task] }] },
      0,
    );
    await play("propose 3 water");
    tour.turnPage();
    await tour.showMe();
    await settle();
    expect([page(), now().chosen[0]?.value, player.error.value]).toEqual(["2 done", drink, undefined]);
  }
});

test("time pauses at a fleeting goal, and the next action does not take it back", async () => {
  const { player, tour, play, now, page } = await visit(lessonOf("fail-over"), 1);
  await player.act(...actionsOf("cut 1 2", now()));
  await play("timeout 2");
  expect([page(), leaders(now()).length]).toEqual(["1 done", 2]);
  await player.act({ do: "crash", node: 1 });
  expect(page()).toBe("1 done");
  tour.turnPage();
  await player.seek(0);
  expect(page(), "the question stays during a look back").toBe("2 open");
  const pages = (tour.step.value as Question).choices.map((choice) => {
    tour.pick(choice);
    return page();
  });
  expect(pages).toEqual(["2 open", "2 done", "2 done"]);
});

test("moves during a question do not spoil the task after it", async () => {
  const { tour, play, own, page } = await visit(lessonOf("promises"), 1);
  await play("propose 3 tea", "all", "all", "all", "all");
  tour.turnPage();
  await expect.poll(() => [page(), own(), tour.deadEnd.value]).toEqual(["2 open", [], undefined]);
});

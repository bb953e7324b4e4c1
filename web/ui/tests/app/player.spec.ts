// SPDX-License-Identifier: MIT
// The player on real runs, without a browser. The tests supply the frames.
import { Player } from "../../lab/app/player";
import type { Exercise } from "../../lab/lessons/exercise";
import { type Action, type HandSetup, MILLISECOND } from "../../lab/run/script";
import { expect, test } from "../fixtures";
import { openRun } from "../open-run";

const SYNOD: HandSetup = { protocol: "synod", nodes: 3, seed: 1 };
const TEA: Action = { do: "propose", node: 1, value: "tea" };
const EXERCISE: Exercise = {
  id: "test",
  title: () => "",
  summary: () => "",
  scenes: [
    {
      setup: { ...SYNOD, holdTimers: true },
      tools: ["propose"],
      steps: [],
      prepare: async (hand) => {
        await hand.act({ do: "crash", node: 3 });
        await hand.wait(MILLISECOND);
      },
    },
  ],
};

async function playerOf(setup: Partial<HandSetup> = {}): Promise<Player> {
  const player = new Player(openRun);
  expect(await player.load({ setup: { ...SYNOD, ...setup }, actions: [] })).toBe(true);
  return player;
}

/** Plays until time stands still, which must happen within a minute of frames. */
async function playOut(player: Player): Promise<void> {
  for (let frame = 0; frame < 600 && player.isRunning.value; frame++) await player.advance(100);
  expect([player.isRunning.value, player.error.value]).toEqual([false, undefined]);
}

const chosen = (player: Player) => player.now.value?.chosen.map(({ value }) => value);

for (const protocol of ["synod", "register", "log"] as const) {
  test(`an action starts time, which rests when the ${protocol} is quiet`, async () => {
    const player = await playerOf({ protocol });
    await player.act(TEA);
    await playOut(player);
    expect(chosen(player)).toContain("tea");
    expect(player.isResting.value).toBe(true);
    await player.act({ do: "read", node: 2 });
    await playOut(player);
    expect(player.now.value?.answers.at(-1)).toMatchObject({ request: "read", value: "tea" });
  });
}

test("a long wait passes quickly, and time does not rest before its end", async () => {
  const player = await playerOf({ holdTimers: true, holdMessages: true });
  await player.act(TEA);
  await playOut(player);
  await player.act({ do: "delay", message: 1, until: 30_000 * MILLISECOND });
  await playOut(player);
  expect(player.run.value?.flight(1, player.time.value)?.ended?.fate).toBe("arrived");
});

test("in a pause an action shows its effect, and no other message slips away", async () => {
  const player = await playerOf({ holdTimers: true });
  player.pause();
  await player.act(TEA);
  await playOut(player);
  expect(player.now.value?.flights.map(({ id }) => id)).toEqual([1, 2]);
  await player.act({ do: "deliver", message: 1 });
  player.isHeld.value = true;
  expect(player.isRunning.value).toBe(false);
  player.isHeld.value = false;
  await playOut(player);
  expect(player.now.value?.flights.filter(({ from }) => from === 1).map(({ id }) => id)).toEqual([2]);
  expect(player.mode.value).toBe("paused");
});

test("a solution plays, and pauses exactly where the watch says", async () => {
  const player = new Player(openRun);
  await player.loadScene(EXERCISE, 0);
  expect([player.offers("propose"), player.offers("crash")]).toEqual([true, false]);
  player.watch((from, to) => player.run.value?.moment(to).chosen.find(({ at }) => at > from)?.at);
  await player.act({ ...TEA, value: "coffee" });
  await player.perform((hand) => hand.act(TEA), player.floor.value);
  await playOut(player);
  expect(player.now.value?.chosen).toMatchObject([{ value: "tea", at: player.time.value }]);
  await player.stepBack();
  expect(chosen(player)).toEqual([]);
  await player.step();
  expect(chosen(player)).toEqual(["tea"]);
});

test("neither undo, nor an action in the past, nor a link changes a scene's preparation", async () => {
  const player = new Player(openRun);
  await player.loadScene(EXERCISE, 0);
  expect(await player.undo()).toBe(false);
  await player.seek(0);
  await player.act(TEA);
  expect(player.script.value?.actions).toMatchObject([{ do: "crash" }, { do: "propose", at: MILLISECOND }]);
  expect(await player.loadScene(EXERCISE, 0, { actions: [{ ...TEA, at: 0 }] })).toBe(false);
  expect(player.error.value).toContain("before the beginning");
});

test("the latest load wins, and the runs of the others are closed", async () => {
  const open = new Set<unknown>();
  const player = new Player(async (script) => {
    const run = await openRun(script);
    open.add(run);
    return Object.assign(run, { close: () => open.delete(run) });
  });
  const load = (nodes: number) => player.load({ setup: { ...SYNOD, nodes }, actions: [] });
  await load(3);
  const overtaken = load(4);
  await Promise.resolve();
  expect(await Promise.all([overtaken, load(5)])).toEqual([false, true]);
  expect([player.now.value?.nodes.length, open.size]).toEqual([5, 1]);
  player.close();
  expect(open.size).toBe(0);
});

test("a finding of the simulator opens shortly before its violation, unless the link names a time", async () => {
  const player = new Player(openRun);
  const options = "--calm --nodes 3 --partition 100ms --seconds 1s --seed 2".split(" ");
  const load = (at?: number) =>
    player.load({ setup: { protocol: "sim", options, mutant: "puzzle-5" }, actions: [] }, at);
  await load();
  const opened = player.time.value;
  expect(player.now.value?.violation).toBeUndefined();
  player.play();
  await playOut(player);
  expect(player.now.value?.violation?.at).toBeLessThan(opened + 5 * MILLISECOND);
  await load(player.time.value);
  expect(player.now.value?.violation).toBeDefined();
  await load(MILLISECOND);
  expect(player.time.value).toBe(MILLISECOND);
});

// SPDX-License-Identifier: MIT
// The places of things in the ring and in the space-time diagram.
import { placeLabels } from "../../lab/views/diagram/labels";
import { buildScene } from "../../lab/views/diagram/scene";
import { timeAxis } from "../../lab/views/diagram/time-axis";
import { membersText } from "../../lab/views/format";
import { boxAround, distance, isInside, overlap } from "../../pictures/plane";
import { layOutRing } from "../../pictures/ring-layout";
import type { RingMessage } from "../../pictures/ring-model";
import { placeTokens } from "../../pictures/ring-traffic";
import { expect, test } from "../fixtures";
import { openRun } from "../open-run";

const SMALL = { width: 300, height: 300 };
const WIDE = { width: 600, height: 320 };
const pairs = <T>(items: T[]) => items.flatMap((a, index) => items.slice(index + 1).map((b) => [a, b] as const));

test("1 to 31 circles fit without touching, and up to 9 have captions", () => {
  for (const size of [SMALL, WIDE]) {
    for (let count = 1; count <= 31; count++) {
      const { seats, radius, lines } = layOutRing(size, count, 3);
      expect(
        {
          isCutOff: seats.some((seat) => !isInside(boxAround(seat, 2 * radius), size)),
          touches: pairs(seats).some(([a, b]) => distance(a, b) < 2 * radius || overlap(a.caption, b.caption)),
          lacksLines: lines < (count <= 5 ? 3 : count <= 9 ? 1 : 0),
        },
        `${count} nodes in ${size.width} pixels`,
      ).toEqual({ isCutOff: false, touches: false, lacksLines: false });
    }
  }
});

test("eight messages at one spot move far enough apart for a finger", () => {
  const layout = layOutRing(SMALL, 5, 3);
  for (const [from, to, progress] of [
    [1, 2, 0],
    [3, 4, 0.5],
    [5, 2, 1],
  ] as const) {
    const messages = Array.from(
      { length: 8 },
      (_, id): RingMessage => ({ id, from, to, progress, kind: "phase1", isHeld: true, label: "", description: "" }),
    );
    const tokens = placeTokens(messages, (id) => layout.seats[id - 1], layout);
    expect(tokens).toHaveLength(8);
    expect(Math.min(...pairs(tokens).map(([a, b]) => distance(a, b)))).toBeGreaterThan(24);
  }
});

test("held messages between four nodes leave the plate in the middle free", () => {
  const layout = layOutRing(WIDE, 4, 3);
  const mean = (axis: "x" | "y") => layout.seats.reduce((sum, seat) => sum + seat[axis], 0) / 4;
  const plate = boxAround({ x: mean("x"), y: mean("y") }, 80, 36);
  const messages = [1, 2, 3, 4].map(
    (from): RingMessage => ({
      id: from,
      from,
      to: ((from + 1) % 4) + 1,
      progress: 0.5,
      kind: "phase1",
      isHeld: true,
      label: "",
      description: "",
    }),
  );
  const covering = (box?: typeof plate) =>
    placeTokens(messages, (id) => layout.seats[id - 1], layout, box).filter((token) =>
      overlap(boxAround(token, 24), plate),
    );
  expect(covering()).not.toEqual([]);
  expect(covering(plate)).toEqual([]);
});

test("a list of members is shortened to its ranges", () => {
  expect(["n1 n2 n3 (n4)", "n1 n2 n3 n4 n5", "n1 n2 n4", "n1 (n2) n3"].map(membersText)).toEqual([
    "n1–n3 (n4)",
    "n1–n5",
    "n1 n2 n4",
    "n1 (n2) n3",
  ]);
});

test("the axis shows a burst and a minute of silence together, and can be read backwards", () => {
  const events = [0, 20_000, 40_000, 60e9];
  const previous = (at: number) => events.findLast((event) => event < at);
  const axis = timeAxis({ now: 60.005e9, previous, trip: 1e7, tripWidth: 100, left: 40, right: 400 });
  expect(axis.xOf(0)).toBe(40);
  expect(axis.xOf(40_000) - axis.xOf(20_000)).toBeGreaterThan(2);
  expect(axis.folds).toEqual([{ left: axis.xOf(40_000), right: axis.xOf(60e9) }]);
  for (const at of [30_000, 7e9, 60.001e9, 60.02e9, 61e9]) expect(axis.timeAt(axis.xOf(at))).toBe(at);
  expect(axis.xOf(3600e9)).toBeLessThan(400);
});

test("the labels of a dense run neither overlap nor leave the diagram", async () => {
  const recording = await openRun({ setup: { protocol: "sim", options: ["--calm", "--seed", "1"] }, actions: [] });
  await recording.reach(600e6);
  const moment = recording.moment(recording.moment(600e6).chosen[5]?.at ?? 0);
  const scene = buildScene({ recording, moment, size: WIDE, trip: 5e5, zoom: 1, showRoutine: false });
  expect(scene.arrows.filter(({ flight }) => flight.kind === "routine")).toEqual([]);
  const labels = placeLabels(scene, "sim", (text) => 6 * text.length).filter(({ x }) => x >= 0);
  expect(labels.filter(({ arrow }) => arrow).length).toBeGreaterThan(3);
  expect(pairs(labels).filter(([a, b]) => overlap(a, b))).toEqual([]);
  expect(labels.filter((label) => !isInside(label, WIDE))).toEqual([]);
});

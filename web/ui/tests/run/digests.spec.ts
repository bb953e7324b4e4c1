// SPDX-License-Identifier: MIT
// A run in the lab's WebAssembly has the digest that `decree sim` prints. DECREE_TEST_SEEDS=1000 compares more runs.
import { execFileSync } from "node:child_process";
import { expect, test } from "@playwright/test";
import { Machine } from "../../lab/run/machine";
import { MILLISECOND } from "../../lab/run/script";
import { loadVariant } from "../open-run";
import { decreePath } from "../support/places";

const SECOND = 1000 * MILLISECOND;
const seeds = process.env.DECREE_TEST_SEEDS;

function simulate(options: string): string {
  return execFileSync(decreePath, ["sim", ...options.split(" ")], { encoding: "utf8" });
}

async function compare(runs: string[]): Promise<void> {
  const machine = new Machine((await loadVariant()).module);
  for (const options of runs) {
    const [, seconds, digest] = /(\d+) virtual seconds.*digest (\w+)/.exec(simulate(options)) ?? [];
    const from = Math.max(0, Number(seconds) - 0.5) * SECOND;
    const { chunks } = machine.compute({
      lines: [`sim ${options}`],
      from,
      until: from + 2 * SECOND,
      bytesMax: 2 ** 30,
    });
    const last = new TextDecoder().decode(chunks.at(-1)).trim().split("\n").at(-1);
    expect.soft(last, options).toContain(`"event":"end","digest":"${digest}"`);
  }
}

test("seeds and knobs keep their digests @thorough", async () => {
  const drawn = Array.from(
    { length: Number(seeds ?? 8) },
    (_, i) => `--seed ${i + 1}${i % 4 === 3 ? " --registers" : ""}`,
  );
  await compare([...drawn, "--calm --seed=18446744073709551615 --nodes 9 --loss 0.05 --seconds 1s --value-bytes 2k"]);
});

test("scenarios keep their digests", async () => {
  const names = seeds ? (simulate("--list").match(/^\w+/gm) ?? []) : ["foreign_folder", "recovery"];
  await compare(names.map((name) => `--scenario ${name}${name === "killed_in_turn" ? " --registers" : ""}`));
});

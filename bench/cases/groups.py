# SPDX-License-Identifier: MIT
"""Many groups in each of three processes: 1,000 idle ones, and 100 busy ones beside one group and beside a node."""
from harness.bench import Bench, Figure, Turn
from harness.loads import CPU, RATE
from harness.generator import values_of

IDLE_GROUPS = 1000
BUSY_GROUPS = 100


def run(bench: Bench, count: int, outstanding: int, seconds: float) -> dict[str, float]:
    return values_of(bench.workspace.output(bench.built("bench/groups_bench"), count, outstanding, seconds,
                                            bench.workspace.new_folder()))


def busy_turn(bench: Bench, count: int, outstanding: int) -> Turn:
    """The groups share the outstanding commands; 0 groups stand for a node."""
    def turn() -> list[Figure]:
        values = run(bench, count, outstanding // max(count, 1), bench.options.seconds)
        return [Figure(RATE, values["per_second"], "/s"), Figure(CPU, values["cpu_us"], "us")]
    return turn


def groups(bench: Bench) -> None:
    def idle() -> list[Figure]:
        values = run(bench, IDLE_GROUPS, 0, 3)
        return [Figure("memory of a process", values["megabytes"] * 1e6, "bytes"),
                Figure("at its peak", values["peak_megabytes"] * 1e6, "bytes"),
                Figure("its share of a core", values["core_percent"], "%"),
                Figure("making them", values["opening_s"], "s"),
                Figure("until all sleep", values["settling_s"], "s")]
    bench.compare(f"{IDLE_GROUPS} idle groups", {"decree": idle}, rounds=1)
    for outstanding in (100, 4000):
        bench.compare(f"groups, {outstanding} outstanding in all",
                      {f"{BUSY_GROUPS} groups": busy_turn(bench, BUSY_GROUPS, outstanding),
                       "1 group": busy_turn(bench, 1, outstanding), "a node": busy_turn(bench, 0, outstanding)}, rounds=1)

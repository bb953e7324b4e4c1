# SPDX-License-Identifier: MIT
"""Many groups in each of three processes: 1,000 idle ones, 100 busy ones beside one, and the same beside a slow one."""
from functools import partial

from harness.bench import Bench, Figure
from harness.loads import CPU, RATE
from harness.generator import values_of

IDLE_GROUPS = 1000
BUSY_GROUPS = 100
BUSY_SECONDS_MIN = 2  # A busy run lasts at least this long, so that it includes cuts of the shared journal.


def run(bench: Bench, count: int, outstanding: int, seconds: float, *trial: str) -> dict[str, float]:
    return values_of(bench.workspace.output(bench.built("bench/groups_bench"), count, outstanding, seconds,
                                            bench.workspace.new_folder(), *trial))


def idle(bench: Bench) -> list[Figure]:
    values = run(bench, IDLE_GROUPS, 0, 3, "kill")
    return [Figure("memory of a process", values["megabytes"] * 1e6, "bytes"),
            Figure("at its peak", values["peak_megabytes"] * 1e6, "bytes"),
            Figure("its share of a core", values["core_percent"], "%"),
            Figure("making them", values["opening_s"], "s"),
            Figure("until all sleep", values["settling_s"], "s"),
            Figure("after kill -9 of a process, until all have a leader", values["leading_s"], "s"),
            Figure("after its restart, until all sleep", values["returning_s"], "s")]


def busy(bench: Bench, count: int, outstanding: int, *trial: str) -> dict[str, float]:
    """Runs `count` groups, each with `outstanding` commands under way."""
    return run(bench, count, outstanding, max(bench.options.seconds, BUSY_SECONDS_MIN), *trial)


def beside_one(bench: Bench, each: int, alone: int) -> list[Figure]:
    many, one = busy(bench, BUSY_GROUPS, each), busy(bench, 1, alone)
    return [Figure(RATE, many["per_second"], "/s"), Figure(CPU, many["cpu_us"], "us"),
            Figure(f"one group with {alone}", one["per_second"], "/s"),
            Figure("share of that", 100 * many["per_second"] / max(one["per_second"], 1), "%")]


def beside_slow(bench: Bench) -> list[Figure]:
    slow, usual = busy(bench, BUSY_GROUPS, 100, "slow"), busy(bench, BUSY_GROUPS, 100)
    return [Figure(RATE, slow["per_second"], "/s"), Figure("without these two", usual["per_second"], "/s"),
            Figure("largest shared journal", slow["journal_megabytes"] * 1e6, "bytes"),
            Figure("the same without them", usual["journal_megabytes"] * 1e6, "bytes")]


def groups(bench: Bench) -> None:
    bench.compare(f"{IDLE_GROUPS} idle groups", {"decree": partial(idle, bench)}, rounds=1)
    for each, alone in ((1, 100), (40, 4000), (400, 4000)):
        bench.compare(f"{BUSY_GROUPS} groups with {each} outstanding each, beside {alone}",
                      {"decree": partial(beside_one, bench, each, alone)}, rounds=1)
    bench.compare(f"{BUSY_GROUPS} busy groups, a slow and an idle one", {"decree": partial(beside_slow, bench)}, rounds=1)

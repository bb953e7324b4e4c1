# SPDX-License-Identifier: MIT
"""The library beside libraft: three processes, commands of 256 bytes, one command for each call."""
from functools import partial

from harness.bench import Bench, Figure
from harness.generator import values_of
from harness.loads import LATENCY, close_rounds, floor_turn, program_turn

# A turn with one command under way lasts this many times --seconds. In its first second, decree writes the zeros of a segment
# that lasts for 13 s, and a turn of one second would bear all of that.
ONE_COMMAND_TIMES = 5


def floor_asleep(bench: Bench) -> list[Figure]:
    """Measures the lowest possible latency of a library that sleeps instead of polling."""
    got = values_of(bench.workspace.output(bench.built("bench/floor"), "library", 2 * bench.options.seconds,
                                           bench.workspace.new_folder()))
    return [Figure(LATENCY, got["asleep_us"], "us")]


def library(bench: Bench) -> None:
    for outstanding in (1, 1000):
        times = ONE_COMMAND_TIMES if outstanding == 1 else 1
        turns = {"decree": program_turn(bench, "node_bench", outstanding, outstanding, times=times),
                 "libraft": program_turn(bench, "raft_bench", outstanding, outstanding, times=times)}
        if outstanding == 1:
            turns["floor"] = floor_turn(bench, "library")
            turns["floor asleep"] = partial(floor_asleep, bench)
        bench.compare(f"library, {outstanding} outstanding", turns, close_rounds(bench) if outstanding == 1 else 0)
        if outstanding == 1:
            bench.compare("library with polling, 1 outstanding",
                          {"decree": program_turn(bench, "node_bench_polling", 1, 1, times=times),
                           "libraft": turns["libraft"]})

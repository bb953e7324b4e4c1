# SPDX-License-Identifier: MIT
"""The CPU time of three members at the loads of most days: guarded puts of 1 KB that come at random times, at a fixed mean rate.

Three clients, one at each member, write to 10,000 keys, and two of them watch all keys.
"""
from functools import partial

from harness.bench import Bench, Figure
from harness.cluster import running
from harness.generator import Generator, Kind, values_of

KEYS, VALUE_BYTES = 10000, 1000
RATES = (100, 1000, 10000)
FLOOR_RATE_MAX = 1000  # The floor makes one write at a time, so it cannot follow a higher rate.
TURN_TIMES = 3  # A turn lasts so many times --seconds, because a second has too few writes at the lowest rate.
CPU_PER_WRITE = "CPU time per write"


def rate_turn(generator: Generator, rate: int) -> list[Figure]:
    """A system that falls behind the rate works on until it has answered all writes, and that time counts too."""
    cluster = generator.cluster
    generator.step(f"rate={rate}")
    before = cluster.cpu_seconds()
    got = generator.step(f"wait={TURN_TIMES * cluster.bench.options.seconds}", "stop", "total")
    cpu_s = cluster.cpu_seconds() - before
    cluster.settle()
    return [Figure(CPU_PER_WRITE, cpu_s * 1e6 / got["calls"], "us"),
            Figure("the members' share of a core", 100 * cpu_s / got["seconds"], "%"),
            Figure("p99 of writes", got["p99_us"], "us")]


def floor_turn(bench: Bench, rate: int) -> list[Figure]:
    got = values_of(bench.workspace.output(bench.built("bench/floor"), "watched", TURN_TIMES * bench.options.seconds,
                                           bench.workspace.new_folder(), rate))
    return [Figure(CPU_PER_WRITE, got["cpu_us"], "us")]


def ordinary(bench: Bench) -> None:
    with running(bench) as clusters:
        generators = [Generator(cluster, [Kind("bench", KEYS, VALUE_BYTES, VALUE_BYTES)], cluster.members, 3, flags=["-r", "-w2"])
                      for cluster in clusters]
        for generator in generators:
            generator.step("fill")
            generator.cluster.settle()
        for rate in RATES:
            turns = {generator.cluster.name: partial(rate_turn, generator, rate) for generator in generators}
            if rate <= FLOOR_RATE_MAX:
                turns["floor"] = partial(floor_turn, bench, rate)
            bench.compare(f"guarded puts at {rate:,}/s", turns)

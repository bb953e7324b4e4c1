# SPDX-License-Identifier: MIT
"""Speed by the number of members, clients and cores. Points that are only for a plot have one turn."""
import os

from harness.bench import Bench, Figure, Turn, counted
from harness.cluster import Place, running
from harness.loads import GET_CALL, PUT_CALL, RATE, call_turn


def members(bench: Bench) -> None:
    for size in (3, 5, 7):
        with running(bench, places=[Place()] * size) as clusters:
            for count in (1, 1000):
                curve = f"put, {counted(count, 'client')}"
                bench.compare(f"{size} members, {curve}",
                              {cluster.name: call_turn(cluster, PUT_CALL, count, with_cpu=False) for cluster in clusters},
                              1 if size == 3 else 0, curve, size)


def as_rate(turn: Turn) -> Turn:
    """Converts the latency that a turn of one client returns into a rate."""
    return lambda: [Figure(RATE, 1e6 / figure.value, "/s") if figure.unit == "us" else figure for figure in turn()]


def clients(bench: Bench) -> None:
    with running(bench) as clusters:
        for call in (GET_CALL, PUT_CALL):
            for count in (1, 10, 100, 1000, 10000):
                bench.compare(f"{call.name}, {counted(count, 'client')}",
                              {cluster.name: as_rate(call_turn(cluster, call, count, with_cpu=False)) for cluster in clusters},
                              1, call.name, count)


def cores(bench: Bench) -> None:
    """Measures the rates with 1, 2 and 4 cores, which all members share.

    The members are confined from their start, because Go chooses its number of threads then. The load generator may use every
    core.
    """
    available = sorted(os.sched_getaffinity(0))
    for count in (1, 2, 4):
        if count > len(available):
            bench.listener.step(f"{count} cores are left out: this machine has {len(available)}")
            continue
        place = Place(prefix=(bench.installed("taskset"), "--cpu-list", ",".join(map(str, available[:count]))))
        with running(bench, places=[place] * 3) as clusters:
            for call in (GET_CALL, PUT_CALL):
                curve = f"{call.name}, 1000 clients"
                bench.compare(f"{counted(count, 'core')}, {curve}",
                              {cluster.name: call_turn(cluster, call, 1000, with_cpu=False) for cluster in clusters},
                              1, curve, count)

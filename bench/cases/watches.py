# SPDX-License-Identifier: MIT
"""Watches at the leader. bench/watch_load checks that every watch gets every event once."""
import subprocess

from harness.bench import Bench, Figure, Turn, counted
from harness.cluster import Cluster, running
from harness.generator import values_of
from harness.loads import at_leader
from harness.workspace import wait_ready

PUTS_MIN, PUTS_MAX = 10, 100000


def watch_load(cluster: Cluster, *arguments: object) -> dict[str, float]:
    got = values_of(cluster.bench.workspace.output(*at_leader(cluster, "watch_load"), *arguments))
    cluster.settle()
    return got


def latency_turn(cluster: Cluster, connections: int, count: int) -> Turn:
    got: dict[str, float] = {}

    def turn() -> list[Figure]:
        if not got:
            got.update(watch_load(cluster, connections, count, "latency", PUTS_MIN // 2))
        puts = min(max(int(cluster.bench.options.seconds * 1e6 / got["p50_us"]), PUTS_MIN), PUTS_MAX)
        got.update(watch_load(cluster, connections, count, "latency", puts))
        return [Figure("median", got["p50_us"], "us")]
    return turn


def watches(bench: Bench) -> None:
    with running(bench) as clusters:
        for count in (1, 10, 100, 1000, 10000):
            bench.compare(f"put to {counted(count, 'watch')}",
                          {cluster.name: latency_turn(cluster, min(count, 10), count) for cluster in clusters},
                          1, "a put until all watches have it", count)


def hold_watches(cluster: Cluster, connections: int, count: int) -> "subprocess.Popen[str]":
    holder = cluster.bench.workspace.talk_to(*at_leader(cluster, "watch_load"), connections, count, "hold")
    wait_ready(holder)
    return holder

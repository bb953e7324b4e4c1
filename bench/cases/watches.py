# SPDX-License-Identifier: MIT
"""Watches at the leader. bench/watch_load checks that every watch gets every event once."""
import subprocess
import time
from functools import partial

from harness.bench import Bench, Figure, Turn, counted
from harness.cluster import Cluster, running
from harness.generator import values_of
from harness.loads import PUT_CALL, at_leader, call_turn
from harness.workspace import finish, wait_ready

PUTS_MIN, PUTS_MAX = 10, 100000


def watch_load(cluster: Cluster, *arguments: object) -> dict[str, float]:
    """Runs bench/watch_load, and returns its figures plus cpu_us, the CPU time of the members for each put."""
    before = cluster.cpu_seconds()
    got = values_of(cluster.bench.workspace.output(*at_leader(cluster, "watch_load"), *arguments))
    cluster.settle()
    return {**got, "cpu_us": (cluster.cpu_seconds() - before) * 1e6 / got["puts"]}


def latency_turn(cluster: Cluster, connections: int, count: int, is_brief: bool = False) -> Turn:
    got: dict[str, float] = {}

    def turn() -> list[Figure]:
        if not got:
            got.update(watch_load(cluster, connections, count, "latency", PUTS_MIN // 2))
        puts = min(max(int(cluster.bench.options.seconds * 1e6 / got["p50_us"]), PUTS_MIN), PUTS_MAX)
        got.update(watch_load(cluster, connections, count, "latency", puts))
        figures = [Figure("median", got["p50_us"], "us"), Figure("99th percentile", got["p99_us"], "us"),
                   Figure("CPU time per put", got["cpu_us"], "us")]
        return figures[:1] if is_brief else figures
    return turn


def watches(bench: Bench) -> None:
    with running(bench) as clusters:
        for count in (1, 10, 100, 1000, 10000):
            bench.compare(f"put to {counted(count, 'watch')}",
                          {cluster.name: latency_turn(cluster, min(count, 10), count, is_brief=True) for cluster in clusters},
                          1, "a put until all watches have it", count)


def watch_latency(bench: Bench) -> None:
    with running(bench) as clusters:
        for connections, count in ((1, 1000), (10, 1000), (10, 10000)):
            bench.compare(f"put to {counted(count, 'watch')}, {counted(connections, 'connection')}",
                          {cluster.name: latency_turn(cluster, connections, count) for cluster in clusters})


def event_rate(cluster: Cluster, connections: int) -> list[Figure]:
    got = watch_load(cluster, connections, 1000, "rate", cluster.bench.options.seconds, 20)
    return [Figure("events", got["events_per_second"], "/s"), Figure("CPU time per event", got["cpu_us"] / 1000, "us")]


def watch_rate(bench: Bench) -> None:
    with running(bench) as clusters:
        for connections in (1, 10):
            bench.compare(f"1000 watches, {counted(connections, 'connection')}",
                          {cluster.name: partial(event_rate, cluster, connections) for cluster in clusters})


def hold_watches(cluster: Cluster, connections: int, count: int) -> "subprocess.Popen[str]":
    holder = cluster.bench.workspace.talk_to(*at_leader(cluster, "watch_load"), connections, count, "hold")
    wait_ready(holder)
    return holder


def watch_memory(bench: Bench) -> None:
    count = 50000
    for _ in range(bench.options.rounds):
        with running(bench) as clusters:
            for cluster in clusters:
                leader = [cluster.leader()]
                before, began = cluster.memory(members=leader), time.monotonic()
                holder = hold_watches(cluster, 100, count)
                bench.record(f"{count:,} watches, 100 connections", cluster.name,
                             [Figure("created", count / (time.monotonic() - began), "/s"),
                              Figure("memory per watch", (cluster.memory(members=leader) - before) / count, "bytes")])
                finish(holder)
                cluster.settle()


def watch_puts(bench: Bench) -> None:
    with running(bench) as clusters:
        for count in (0, 10000):
            holders = [hold_watches(cluster, 10, count) for cluster in clusters if count > 0]
            bench.compare(f"put, 1000 clients, {count:,} other watches",
                          {cluster.name: call_turn(cluster, PUT_CALL, 1000) for cluster in clusters})
            for holder in holders:
                finish(holder)

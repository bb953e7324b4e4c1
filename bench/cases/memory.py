# SPDX-License-Identifier: MIT
"""The cost of --keys keys with values of 256 bytes: memory, and the time of restarts with the files in the page cache.

Memory is the mean of the members. Resident memory is anonymous memory, which only the process can free, and the pages of
mapped files that it has touched, which the kernel can take back. The rest of the page cache counts for neither system.
"""
import time
from collections.abc import Sequence

from harness.bench import Bench, Figure, counted
from harness.cluster import Cluster, running, systems
from harness.loads import fill
from harness.messages import VALUE_BYTES

SETTLE_S = 5  # The wait before memory is measured, because Go returns it slowly.


def memory(bench: Bench, revisions: int = 1) -> None:
    keys = bench.options.keys
    for kind in systems(bench):
        with running(bench, [kind]) as (cluster,):
            before = cluster.memory()
            for _ in range(revisions):
                fill(cluster, keys, VALUE_BYTES)
            time.sleep(SETTLE_S)
            status = cluster.status(cluster.leader())
            size, in_use = status.numbers[3], status.numbers[9]
            figures = [Figure("resident memory", cluster.memory(), "bytes"),
                       Figure("anonymous memory", cluster.memory("RssAnon"), "bytes"),
                       Figure("mapped from files", cluster.memory("RssFile"), "bytes"),
                       Figure("resident per key", (cluster.memory() - before) / keys, "bytes"),
                       Figure("store per key", size / keys, "bytes")]
            if cluster.name == "decree":
                figures.append(Figure("index and free room per key", (size - in_use) / keys, "bytes"))
            bench.record(f"{counted(keys, 'key')}, {counted(revisions, 'revision')}", cluster.name, figures)


def memory_past(bench: Bench) -> None:
    memory(bench, 10)


def start_us(cluster: Cluster, members: Sequence[int]) -> float:
    """The time from the start of killed members until each has answered a linearizable get."""
    began = time.monotonic()
    for i in members:
        cluster.start(i)
    for i in members:
        cluster.read(i)
    return (time.monotonic() - began) * 1e6


def restart(bench: Bench) -> None:
    title = counted(bench.options.keys, "key")
    for kind in systems(bench):
        with running(bench, [kind]) as (cluster,):
            fill(cluster, bench.options.keys, VALUE_BYTES)
            time.sleep(SETTLE_S)
            for which, members in (("one member", [(cluster.leader() + 1) % 3]), ("all members", list(cluster.members))):
                for i in members:
                    cluster.kill(i)
                bench.record(title, cluster.name, [Figure(f"restart of {which}", start_us(cluster, members), "us")])
            time.sleep(SETTLE_S)
            bench.record(title, cluster.name, [Figure("resident memory after a restart", cluster.memory(), "bytes")])

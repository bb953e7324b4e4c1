# SPDX-License-Identifier: MIT
"""Sets of registers beside puts into the log."""
import contextlib
import signal
import time
from functools import partial

from harness.bench import Bench, Figure
from harness.cluster import Cluster, Decree, running
from harness.loads import keyed_turn
from harness.messages import PUT, put_request
from harness.workspace import Failure

METHODS = {"decree": "/decree.v1.Register/Set", "put into the log": PUT}


def registers(bench: Bench) -> None:
    """Compares sets of registers with puts, each on its own cluster. Otherwise checkpoints of one would write the other's
    data."""
    for title, clients, keys in (("1 client", 1, 1), ("100 clients, 100 keys", 100, 100), ("100 clients, one key", 100, 1)):
        with running(bench, [Decree, Decree]) as clusters:
            bench.compare(f"register set, {title}", {system: keyed_turn(cluster, method, clients, keys)
                                                     for cluster, (system, method) in zip(clusters, METHODS.items())})


def longest_gap(cluster: Cluster, method: str, freezes: bool) -> list[Figure]:
    """Measures the longest gap between one client's answers while the leader, and then the third member, fails for 3 s."""
    leader = cluster.leader()
    here, longest, last = (leader + 1) % 3, 0.0, time.monotonic()

    def call_for(seconds: float) -> None:
        nonlocal longest, last
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            with contextlib.suppress(Failure):
                cluster.call(here, method, put_request(), 10)
                longest, last = max(longest, time.monotonic() - last), time.monotonic()

    call_for(1)
    for i in (leader, (leader + 2) % 3):
        cluster.processes[i].send_signal(signal.SIGSTOP) if freezes else cluster.kill(i)
        call_for(3)
        cluster.processes[i].send_signal(signal.SIGCONT) if freezes else cluster.start(i)
        call_for(3)
    return [Figure("longest gap", max(longest, time.monotonic() - last) * 1e6, "us")]


def register_gaps(bench: Bench) -> None:
    with running(bench, [Decree]) as (cluster,):
        for word in ("killed", "frozen"):
            bench.compare(f"register set, the others {word} in turn",
                          {system: partial(longest_gap, cluster, method, word == "frozen") for system, method in METHODS.items()})

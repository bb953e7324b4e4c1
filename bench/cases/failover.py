# SPDX-License-Identifier: MIT
"""The gap in writes when the leader is killed."""
import itertools
import time
from functools import partial

from harness.bench import Bench, Figure
from harness.cluster import Cluster, running
from harness.messages import PUT, put_request

ATTEMPT_S = 0.25


def gap(cluster: Cluster) -> list[Figure]:
    """Kills the leader, and measures the time until a put succeeds at one of the others. Then it restarts the old leader."""
    leader = cluster.leader()
    others = itertools.cycle(i for i in cluster.members if i != leader)
    cluster.call(leader, PUT, put_request())
    began = time.monotonic()
    cluster.kill(leader)
    cluster.retry(lambda: cluster.call(next(others), PUT, put_request(), ATTEMPT_S))
    took_s = time.monotonic() - began
    cluster.start(leader)
    cluster.wait_ready()
    cluster.settle()
    return [Figure("gap in puts", took_s * 1e6, "us")]


def failover(bench: Bench) -> None:
    with running(bench) as clusters:
        bench.compare("the leader is killed", {cluster.name: partial(gap, cluster) for cluster in clusters})

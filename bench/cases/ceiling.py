# SPDX-License-Identifier: MIT
"""The CPU time that the leader's loop needs for each kind of call, with TLS for clients and between members.

The loop is one thread. So a second, divided by that time, is the highest rate that any number of cores allows.
"""
from functools import partial
from pathlib import Path

from harness.bench import Bench, Figure
from harness.cluster import Cluster, Decree, running
from harness.loads import GET_CALL, PUT_CALL, TXN_CALL, Call, generator_for

TURN_TIMES = 3  # A turn lasts so many times --seconds, so that it includes a checkpoint.
LOADS = ((GET_CALL, 1000), (PUT_CALL, 1000), (TXN_CALL, 1000), (Call("put of 4 KiB", "puts", 4096), 100),
         (Call("put of 64 KiB", "puts", 65536), 100))


def loop_ns(pid: int) -> int:
    """Returns the CPU time of a member's first thread, which runs the loop. It includes the time in the kernel."""
    return int(Path(f"/proc/{pid}/task/{pid}/schedstat").read_text(encoding="ascii").split()[0])


def loop_turn(cluster: Cluster, call: Call, clients: int) -> list[Figure]:
    generator, pid = generator_for(cluster, call), cluster.processes[cluster.leader()].pid
    before = loop_ns(pid)
    got = generator.step(f"clients={clients}", f"{call.step}={TURN_TIMES * cluster.bench.options.seconds}")
    cluster.settle()
    call_us = (loop_ns(pid) - before) / 1000 / got["calls"]
    return [Figure("CPU time of the leader's loop", call_us, "us"), Figure("computed ceiling", 1e6 / call_us, "/s")]


def ceiling(bench: Bench) -> None:
    for call, clients in LOADS:
        with running(bench, [Decree], tls=True) as (cluster,):
            bench.compare(f"TLS, {call.name}, {clients} clients", {cluster.name: partial(loop_turn, cluster, call, clients)})

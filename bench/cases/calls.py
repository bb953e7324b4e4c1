# SPDX-License-Identifier: MIT
"""The calls of etcd's API on three members, with and without TLS. All load goes to the leader."""
from harness.bench import Bench, Figure, Turn, counted
from harness.cluster import Cluster, Decree, running
from harness.loads import (CPU, GET_CALL, LATENCY, PUT_CALL, TXN_CALL, Call, Speed, at_leader, call_turn, floor_turn, h2load,
                           headline, program_turn, values_of)
from harness.messages import COMPACT, PUT, field, put_request

TLS_COST_PUTS = 500


def prefix(tls: bool) -> str:
    return "TLS, " if tls else ""


def compare_calls(bench: Bench, call: Call, floor: str, tls: bool) -> None:
    """Each kind of call has new clusters, so that the history of earlier cases costs nothing."""
    with running(bench, tls=tls) as clusters:
        for clients in (1, 100, 1000):
            turns = {cluster.name: call_turn(cluster, call, clients, with_cpu=not tls) for cluster in clusters}
            if clients == 1 and not tls:
                turns["floor"] = floor_turn(bench, floor)
            bench.compare(f"{prefix(tls)}{call.name}, {counted(clients, 'client')}", turns)


def puts(bench: Bench, tls: bool = False) -> None:
    compare_calls(bench, PUT_CALL, "put", tls)


def gets(bench: Bench, tls: bool = False) -> None:
    compare_calls(bench, GET_CALL, "get", tls)


def txns(bench: Bench, tls: bool = False) -> None:
    compare_calls(bench, TXN_CALL, "put", tls)


def then_compact(cluster: Cluster, turn: Turn) -> Turn:
    """Without a compaction, each turn of large values would begin with a larger store, and the faster system with the largest."""
    def both() -> list[Figure]:
        figures = turn()
        leader = cluster.leader()
        cluster.call(leader, COMPACT, field(1, cluster.read(leader).header(3)) + field(2, 1))
        cluster.settle()
        return figures
    return both


def values(bench: Bench, tls: bool = False) -> None:
    for kib in (4, 64):
        call = Call("put", PUT, put_request(kib * 1024))
        with running(bench, tls=tls) as clusters:
            turns = {cluster.name: then_compact(cluster, call_turn(cluster, call, 100, with_cpu=not tls)) for cluster in clusters}
            if not tls:
                turns["floor"] = program_turn(bench, "floor_bandwidth", kib * 1024, 100, with_cpu=False)
            bench.compare(f"{prefix(tls)}put of {kib} KiB, 100 clients", turns)


def keepalive_turn(cluster: Cluster, streams: int, leases: int) -> Turn:
    """bench/lease_load checks every answer."""
    def turn() -> list[Figure]:
        command = at_leader(cluster, "lease_load", *(["--tls"] if cluster.ca else []))
        before = cluster.cpu_seconds()
        got = values_of(cluster.bench.workspace.output(*command, streams, leases // streams, cluster.bench.options.seconds))
        cpu = Figure(CPU, (cluster.cpu_seconds() - before) * 1e6 / got["count"], "us")
        speed = headline(leases, Speed(got["per_second"], got["mean_us"]))
        return [speed, cpu] if leases == 1 and not cluster.ca else [speed]  # the CPU time includes the grants
    return turn


def keepalive(bench: Bench, tls: bool = False) -> None:
    with running(bench, tls=tls) as clusters:
        turns = {cluster.name: keepalive_turn(cluster, 1, 1) for cluster in clusters}
        bench.compare(f"{prefix(tls)}keep-alive, 1 lease", turns if tls else {**turns, "floor": floor_turn(bench, "echo")})
        for streams, leases in () if tls else ((1, 100), (10, 1000)):
            bench.compare(f"keep-alive, {leases} leases, {counted(streams, 'stream')}",
                          {cluster.name: keepalive_turn(cluster, streams, leases) for cluster in clusters})


def tls(bench: Bench) -> None:
    for case in (puts, gets, txns, keepalive, values):
        case(bench, True)


def tls_cost(bench: Bench) -> None:
    """The cost of TLS is smaller than the drift of a machine, so two clusters take many short turns."""
    def turn(cluster: Cluster) -> Turn:
        return lambda: [Figure(LATENCY, h2load(cluster, PUT_CALL, 1, TLS_COST_PUTS).mean_us, "us")]

    with running(bench, [Decree], tls=True) as (secure,), running(bench, [Decree]) as (plain,):
        bench.compare("TLS, put, 1 client", {"decree": turn(secure), "without TLS": turn(plain)},
                      max(1, round(5 * bench.options.seconds * bench.options.rounds)))

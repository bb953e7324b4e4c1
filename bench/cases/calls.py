# SPDX-License-Identifier: MIT
"""The calls of etcd's API on three members, with and without TLS. All load goes to the leader."""
from harness.bench import Bench, Figure, Turn, counted
from harness.cluster import Cluster, running, systems
from harness.generator import values_of
from harness.loads import (CPU, GET_CALL, PUT_CALL, TXN_CALL, Call, Speed, at_leader, call_turn, close_rounds, disk_speed,
                           floor_turn, headline, lasting, lasting_floor, rest_disk)


def prefix(tls: bool) -> str:
    return "TLS, " if tls else ""


def compare_calls(bench: Bench, call: Call, tls: bool) -> None:
    """Measures one kind of call with 1, 100 and 1000 clients, on new clusters, so that earlier cases leave no history."""
    with running(bench, tls=tls) as clusters:
        for clients in (1, 100, 1000):
            turns = {cluster.name: call_turn(cluster, call, clients, with_cpu=not tls) for cluster in clusters}
            bench.compare(f"{prefix(tls)}{call.name}, {counted(clients, 'client')}", turns)


def txns(bench: Bench) -> None:
    compare_calls(bench, TXN_CALL, tls=False)


def headline_rows(bench: Bench) -> None:
    """Measures the headline figures on one set of clusters. One client goes first, because long loads leave much history."""
    with running(bench) as clusters:
        for call, floor in ((PUT_CALL, "put"), (TXN_CALL, "put"), (GET_CALL, "get")):
            turns = {cluster.name: call_turn(cluster, call, 1, with_cpu=False) for cluster in clusters}
            bench.compare(f"{call.name}, 1 client", {**turns, "floor": floor_turn(bench, floor)}, close_rounds(bench))
        for call in (GET_CALL, PUT_CALL):
            for cluster in clusters:
                lasting(cluster, f"{call.name}, 1000 clients", call, 1000)
                cluster.settle()


def values(bench: Bench) -> None:
    floors: dict[str, list[str]] = {"floor": [], "floor with work": ["work"]}
    rested_speed = disk_speed(bench)
    for kib in (4, 64):
        title = f"put of {kib} KiB, 100 clients"
        for kind in systems(bench):
            rest_disk(bench, rested_speed)
            with running(bench, [kind]) as (cluster,):
                lasting(cluster, title, Call("put", "puts", kib * 1024), 100, compacts=True)
        for name, more in floors.items():
            rest_disk(bench, rested_speed)
            lasting_floor(bench, title, name, kib * 1024, more)


def keepalive_turn(cluster: Cluster, streams: int, leases: int) -> Turn:
    """Returns a turn that renews leases with bench/lease_load, which checks every answer."""
    def turn() -> list[Figure]:
        command = at_leader(cluster, "lease_load", *(["--tls"] if cluster.ca else []))
        before = cluster.cpu_seconds()
        got = values_of(cluster.bench.workspace.output(*command, streams, leases // streams, cluster.bench.options.seconds))
        cpu = Figure(CPU, (cluster.cpu_seconds() - before) * 1e6 / got["count"], "us")
        speed = headline(leases, Speed(got["per_second"], got["mean_us"]))
        # with many leases, the grants would distort the CPU time
        return [speed, cpu] if leases == 1 and not cluster.ca else [speed]
    return turn


def keepalive(bench: Bench, tls: bool = False) -> None:
    with running(bench, tls=tls) as clusters:
        turns = {cluster.name: keepalive_turn(cluster, 1, 1) for cluster in clusters}
        bench.compare(f"{prefix(tls)}keep-alive, 1 lease", turns if tls else {**turns, "floor": floor_turn(bench, "echo")})
        for streams, leases in () if tls else ((1, 100), (10, 1000)):
            bench.compare(f"keep-alive, {leases} leases, {counted(streams, 'stream')}",
                          {cluster.name: keepalive_turn(cluster, streams, leases) for cluster in clusters})


def tls(bench: Bench) -> None:
    for call in (PUT_CALL, GET_CALL, TXN_CALL):
        compare_calls(bench, call, tls=True)
    keepalive(bench, tls=True)

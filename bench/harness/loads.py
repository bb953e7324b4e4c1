# SPDX-License-Identifier: MIT
"""Makes turns: functions that put a load on a cluster, check that its work was done, and return figures.

Calls of etcd's API come from bench/kube_load, and go to random ones of --distinct-keys keys. A turn of bench/load makes a
fixed number of calls, chosen so that it lasts about --seconds. The short runs that find the number are also the warm-up.
"""
import os
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from harness.bench import Bench, Figure, Turn
from harness.cluster import TXN_OPS_MAX, Cluster
from harness.generator import Generator, Kind, Values, values_of
from harness.messages import RANGE, TXN, VALUE_BYTES, field, numbered_key
from harness.workspace import Failure

LATENCY, RATE, CPU = "mean latency", "rate", "CPU time per call"
# With this many clients or more, etcd refuses some calls by design. The figures then count only the successful calls.
OVERLOAD_CLIENTS = 5000
FILL_STEP_KEYS = 1000000
CONNECTIONS = 10
RESTS_MAX, RESTED_PART = 6, 0.7


class Call(NamedTuple):
    name: str
    step: str
    value_bytes: int = VALUE_BYTES


PUT_CALL, GET_CALL, TXN_CALL = Call("put", "puts"), Call("linearizable get", "gets"), Call("txn", "txns")
generators: dict[Cluster, Generator] = {}


class Speed(NamedTuple):
    per_second: float
    mean_us: float


def headline(clients: int, speed: Speed) -> Figure:
    """Returns the figure that matters: the latency for one client, and the rate for many."""
    return Figure(LATENCY, speed.mean_us, "us") if clients == 1 else Figure(RATE, speed.per_second, "/s")


def spread(clients: int) -> tuple[int, int]:
    """Divides the clients: returns the number of connections, and that of concurrent calls on each."""
    connections = max(min(clients, 10), clients // 100)
    return connections, clients // connections


def sized_turn(cluster: Cluster, clients: int, load: Callable[[int], Speed]) -> Turn:
    """Returns a turn that lasts about --seconds. load(count) makes `count` calls; short trial runs find the right count."""
    seconds = cluster.bench.options.seconds
    least = max(2 * clients, 5)
    per_second = 0.0

    def turn() -> list[Figure]:
        nonlocal per_second
        count = least
        while per_second == 0:
            rate = load(count).per_second
            if count / rate >= seconds / 10:
                per_second = rate
                cluster.settle()
            count = max(2 * count, int(rate * seconds / 7))
        speed = load(max(least, int(per_second * seconds)))
        cluster.settle()
        per_second = speed.per_second
        return [headline(clients, speed)]
    return turn


def generator_for(cluster: Cluster, call: Call, member: int | None = None) -> Generator:
    """Returns a load generator for this kind of call, and reuses the last one if it fits.

    It calls the leader, or else the named member from within that member's network. Small values exist before the first call.
    """
    at = cluster.leader() if member is None else member
    kinds = [Kind("bench", cluster.bench.options.distinct_keys, call.value_bytes, call.value_bytes)]
    old = generators.get(cluster)
    if old is None or old.members != [at] or old.kinds != kinds:
        if old is not None:
            old.close()
        generators[cluster] = Generator(cluster, kinds, [at], CONNECTIONS, () if member is None else cluster.places[at].prefix)
        generators[cluster].step("fill" if call.value_bytes <= VALUE_BYTES else "wait=0")
        cluster.settle()
    return generators[cluster]


def call_figures(cluster: Cluster, clients: int, got: Values, cpu_s: float | None) -> list[Figure]:
    """Returns the figures of a turn. Failed calls are an error, except under overload, where etcd is expected to refuse some."""
    figures = [headline(clients, Speed(got["per_second"], got["mean_us"]))]
    if got["repeated"] > 0:
        if clients < OVERLOAD_CLIENTS:
            raise Failure(f"{got['repeated']:.0f} calls of {cluster.name} have failed")
        figures.append(Figure("failed calls", 100 * got["repeated"] / (got["calls"] + got["repeated"]), "%"))
    return figures if cpu_s is None else [*figures, Figure(CPU, cpu_s * 1e6 / got["calls"], "us")]


def call_turn(cluster: Cluster, call: Call, clients: int, with_cpu: bool = True, member: int | None = None,
              seconds: float = 0) -> Turn:
    """Returns a turn in which `clients` clients make this call. The CPU time includes the background work that it causes."""
    def turn() -> list[Figure]:
        generator = generator_for(cluster, call, member)
        generator.step(f"clients={clients}")
        before = cluster.cpu_seconds()
        got = generator.step(f"{call.step}={seconds or cluster.bench.options.seconds}")
        cluster.settle()
        return call_figures(cluster, clients, got, cluster.cpu_seconds() - before if with_cpu else None)
    return turn


def lasting(cluster: Cluster, title: str, call: Call, clients: int, compacts: bool = False) -> None:
    """Runs one load for --lasting-seconds without a pause. That time is split into --rounds parts, each recorded as a turn."""
    options, generator = cluster.bench.options, generator_for(cluster, call)
    generator.step(f"clients={clients}", f"every={options.lasting_seconds / 4 * compacts}")
    for _ in range(options.rounds):
        before = cluster.cpu_seconds()
        got = generator.step(f"{call.step}={options.lasting_seconds / options.rounds}")
        share = Figure("the generator's share of a core", 100 * got["own_cpu_seconds"] / got["seconds"], "%")
        cluster.bench.record(title, cluster.name, [*call_figures(cluster, clients, got, cluster.cpu_seconds() - before), share])
    generator.step("every=0")


def disk_speed(bench: Bench) -> float:
    """Returns how many values of 64 KiB a second the disk takes from three writers, in a short burst."""
    os.sync()
    return values_of(bench.workspace.output(bench.built("bench/floor_bandwidth"), 65536, bench.options.seconds / 2,
                                            bench.workspace.new_folder()))["per_second"]


def rest_disk(bench: Bench, rested_speed: float) -> None:
    """Waits until the disk is fast again. Otherwise its cache would still be full from the last load, and slow down the next."""
    for _ in range(RESTS_MAX):
        time.sleep(bench.options.lasting_seconds / 2)
        if disk_speed(bench) >= RESTED_PART * rested_speed:
            return


def lasting_floor(bench: Bench, title: str, name: str, value_bytes: int, more: Sequence[str]) -> None:
    """Records the write rate of the bare disk, for comparison with lasting().

    It runs equally long, in as many parts. If the disk fills up before the first part ends, one shorter turn is recorded.
    """
    options = bench.options
    values = values_of(bench.workspace.output(bench.built("bench/floor_bandwidth"), value_bytes, options.lasting_seconds,
                                              bench.workspace.new_folder(), options.rounds, *more))
    for rate in [rate for key, rate in values.items() if key.startswith("part_")] or [values["per_second"]]:
        bench.record(title, name, [Figure(RATE, rate, "/s")])


def at_leader(cluster: Cluster, program: str, *flags: object) -> list[object]:
    """Returns the start of a command that runs a program of bench/ against the leader."""
    leader = cluster.leader()
    return [cluster.bench.built(f"bench/{program}"), *flags, cluster.places[leader].host, cluster.ports[leader]]


def keyed_turn(cluster: Cluster, method: str, clients: int, keys: int, value_bytes: int = VALUE_BYTES) -> Turn:
    """Returns a turn that calls many keys in a scattered order. bench/load checks that all succeed, and that gets find values."""
    position = 0

    def load(count: int) -> Speed:
        nonlocal position
        answer_bytes, request_bytes = (value_bytes, 0) if method == RANGE else (0, value_bytes)
        values = values_of(cluster.bench.workspace.output(*at_leader(cluster, "load", "-s", position, "-a", answer_bytes),
                                                          *spread(clients), count, request_bytes, keys, method))
        position += count
        return Speed(values["puts/s"], values["mean_us"])
    return sized_turn(cluster, clients, load)


def count_keys(cluster: Cluster, member: int) -> int:
    """Counts the keys of bench/load."""
    return cluster.call(member, RANGE, field(1, numbered_key(0)) + field(2, b"l") + field(9, 1)).numbers.get(4, 0)


def fill(cluster: Cluster, keys: int, value_bytes: int, txn_puts_max: int = TXN_OPS_MAX) -> None:
    """Puts each key once, in a scattered order, with txns of many puts. Returns when all members have them."""
    puts = next(puts for puts in range(txn_puts_max, 0, -1) if keys % puts == 0)
    for first in range(0, keys, FILL_STEP_KEYS // puts * puts):
        cluster.bench.listener.step(f"loading {cluster.name}: {first:,} of {keys:,} keys")
        txns = min(FILL_STEP_KEYS, keys - first) // puts
        cluster.bench.workspace.output(*at_leader(cluster, "load", "-s", first, "-t", puts), 4, 4, txns, value_bytes, keys, TXN)
    for i in cluster.members:
        cluster.read(i)
    if (found := count_keys(cluster, cluster.leader())) != keys:
        raise Failure(f"{cluster.name} has {found} of {keys} keys")
    cluster.settle(20)


def program_turn(bench: Bench, program: str, argument: object, clients: int, with_cpu: bool = True, times: int = 1) -> Turn:
    """Returns a turn that runs `PROGRAM ARGUMENT SECONDS DIR`. The program starts three members of its own. SECONDS is the
    option --seconds, multiplied by `times`."""
    def turn() -> list[Figure]:
        values = values_of(bench.workspace.output(bench.built(f"bench/{program}"), argument, times * bench.options.seconds,
                                                  bench.workspace.new_folder()))
        speed = headline(clients, Speed(values["per_second"], values["mean_us"]))
        return [speed, Figure(CPU, values["cpu_us"], "us")] if with_cpu else [speed]
    return turn


def close_rounds(bench: Bench) -> int:
    """Returns a raised number of rounds, for systems so close that changes in the machine's speed could hide the difference."""
    return 4 * bench.options.rounds - 3


def floor_turn(bench: Bench, case: str) -> Turn:
    """Returns a turn of bench/floor. That program makes only the network hops and disk syncs of a call, as a lower bound."""
    return program_turn(bench, "floor", case, 1, with_cpu=case == "library")

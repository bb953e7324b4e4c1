# SPDX-License-Identifier: MIT
"""Kubernetes' load on three members: five API servers write with guarded txns, and each watches every kind with prev_kv.

A system carries a fixed rate through compactions, a list of everything, a backup and the loss of its leader. decree also does
that at a second rate, which is too high for etcd. Then each system takes writes as fast as it can.
"""
import statistics
import time
from collections.abc import Sequence
from functools import partial

from harness.bench import Bench, Figure
from harness.cluster import Cluster, running, systems
from harness.generator import Generator, Kind, Values, values_of
from harness.loads import disk_speed, rest_disk
from harness.usage import cache, files_of, loopback_bytes, written_bytes
from harness.workspace import Failure, finish

HIGH_FACTOR = 10
FEW_WRITES_PER_SECOND = 10
# A member that is away misses this much for each key. With 100,000 keys, that is a minute of 1000 updates of 10 KB a second.
MISSED_BYTES_PER_KEY = 6000


def rate_of(generator: Generator, factor: float) -> float:
    return factor * sum(kind.per_second for kind in generator.kinds)


def sustained(generator: Generator, title: str) -> None:
    """Measures the rate of writes that never rest, with a compaction in each turn. A stall costs only its own length."""
    cluster, options = generator.cluster, generator.cluster.bench.options
    seconds = options.lasting_seconds / options.rounds
    for _ in range(options.rounds):
        before = cluster.cpu_seconds()
        got = generator.step(f"every={seconds}", f"sustain={seconds}")
        if got["watches_lost"] > 0:
            raise Failure(f"{cluster.name} has lost a watch")
        cluster.bench.record(title, cluster.name, [
            Figure("sustained rate", got["per_second"], "/s"),
            Figure("CPU time per write", (cluster.cpu_seconds() - before) * 1e6 / got["calls"], "us")])
    generator.step("every=0")


def latencies(got: Values) -> list[Figure]:
    return [Figure("p99 of writes", got["p99_us"], "us"), Figure("p99 of the watches' lag", got["lag_p99_us"], "us")]


def lose_leader(generator: Generator, title: str, seconds: float) -> None:
    cluster, leader = generator.cluster, generator.cluster.leader()
    cluster.kill(leader)
    cluster.leader()
    got = generator.step(f"wait={seconds}", "stop", "total")
    cluster.bench.record(f"{title}, the leader is killed", cluster.name, [Figure("longest write", got["max_us"], "us")])
    cluster.start(leader)
    cluster.read(leader)


def floor_latency(generator: Generator, step: str) -> list[Figure]:
    """Measures the p99 of the disk alone: three threads sync 1000 small writes a second.

    Meanwhile the cluster only repeats `step`, if there is one. It also gets a few writes, so that it takes the step at the pace
    that it has beside clients.
    """
    bench = generator.cluster.bench
    generator.step(f"rate={FEW_WRITES_PER_SECOND / rate_of(generator, 1)}")
    floor = bench.workspace.talk_to(bench.built("bench/floor_rate"), 1, bench.options.seconds, bench.workspace.new_folder())
    while step and floor.poll() is None:
        generator.beside(step)
    p99_us = values_of(finish(floor))["p99_us"]
    generator.step("stop")
    return [Figure("p99 of writes", p99_us, "us")]


def steady(generator: Generator, name: str, factor: float) -> None:
    """Measures latencies at a steady rate: undisturbed, and during a compaction, lists, a backup and the leader's loss.

    Each disturbance counts for at least a twentieth of the time, because its work may continue after its answer.
    """
    cluster, bench, options = generator.cluster, generator.cluster.bench, generator.cluster.bench.options
    title, least_s = f"{name} at {float(f'{rate_of(generator, factor):.2g}'):,.0f}/s", options.lasting_seconds / 20
    quiet: list[list[Figure]] = []

    def disturb(word: str, step: str) -> None:
        generator.step("wait=0")
        took_s = generator.beside(step)["seconds"]
        got = generator.step(f"wait={max(least_s - took_s, 0)}")
        bench.record(f"{title}, {word}", cluster.name, [*latencies(got), Figure("time", took_s * 1e6, "us")])

    before, began = [written_bytes(cluster, i) for i in cluster.members], time.monotonic()
    generator.step(f"rate={factor}", f"wait={least_s}", "compact")
    for _ in range(options.rounds):
        quiet.append(latencies(generator.step(f"wait={options.lasting_seconds / 2 / options.rounds}")))
        bench.record(f"{title}, quiet", cluster.name, quiet[-1])
        bench.record(f"{title}, compaction", cluster.name, latencies(generator.step(f"compact={least_s}")))
    for _ in range(options.rounds):
        disturb("list of everything", "list")
        disturb("backup", "backup")
    total = generator.step(f"wait={max(began + options.lasting_seconds - time.monotonic(), 0)}", "total")
    written = statistics.mean(written_bytes(cluster, i) - before[i] for i in cluster.members)
    bench.record(f"{title}, all of it", cluster.name,
                 [*latencies(total), Figure("bytes written for each byte put", written / total["put_bytes"], "")])
    for word in ("compaction", "list of everything", "backup", "all of it") if cluster.name == "decree" else ():
        for figures in quiet:
            bench.record(f"{title}, {word}", "quiet", figures)
    generator.step(f"rate={factor}", f"wait={least_s / 4}")
    lose_leader(generator, title, least_s)
    if cluster.name == "decree":
        cluster.settle(60)
        for word, step in (("quiet", ""), ("list of everything", "list"), ("backup", "backup")):
            bench.compare(f"{title}, {word}", {"floor": partial(floor_latency, generator, step)})


def catch_up(cluster: Cluster, title: str, member: int, needed_bytes: float) -> None:
    """Starts a member that is behind, and measures its catching up.

    The floor is the time in which the disk writes the bytes that the member lacks. The others have their files in the page cache,
    because they share that disk. The bytes sent are all that pass the loopback device meanwhile.
    """
    cluster.settle(60)
    bytes_per_second = 3 * 65536 * disk_speed(cluster.bench)
    cache([path for i in cluster.members if i != member for path in files_of(cluster, i)])
    before, began = loopback_bytes(), time.monotonic()
    cluster.start(member)
    cluster.read(member)
    cluster.bench.record(title, cluster.name, [Figure("time", (time.monotonic() - began) * 1e6, "us"),
                                               Figure("bytes sent", loopback_bytes() - before, "bytes")])
    if cluster.name == "decree":
        cluster.bench.record(title, "floor", [Figure("time", needed_bytes / bytes_per_second * 1e6, "us")])
        cluster.bench.record(title, "data", [Figure("bytes sent", needed_bytes, "bytes")])


def returning_members(generator: Generator, live_bytes: float) -> None:
    cluster, bench = generator.cluster, generator.cluster.bench
    away = (cluster.leader() + 1) % 3
    generator.step("compact", "compact")
    cluster.read(away)
    cluster.settle(60)
    cluster.kill(away)
    missed = generator.step(f"history={MISSED_BYTES_PER_KEY * bench.options.distinct_keys}")["put_bytes"]
    generator.close()
    catch_up(cluster, "a member was away", away, missed)
    catch_up(cluster, "a new member", cluster.add_member(), live_bytes + missed)


def profile(bench: Bench, name: str, kinds: Sequence[Kind], has_returns: bool = False) -> None:
    rested_speed = disk_speed(bench)
    for system in systems(bench):
        with running(bench, [system]) as (cluster,):
            generator = Generator(cluster, kinds, cluster.members)
            bench.listener.step(f"filling {cluster.name} with {sum(kind.keys for kind in kinds):,} objects")
            live_bytes = generator.step("fill")["put_bytes"]
            for factor in (1, HIGH_FACTOR) if cluster.name == "decree" else (1,):
                generator.step("compact", "compact")
                cluster.settle(60)
                rest_disk(bench, rested_speed)
                steady(generator, name, factor)
            sustained(generator, name)
            if has_returns:
                returning_members(generator, live_bytes)


def nodes(bench: Bench) -> None:
    keys = bench.options.distinct_keys
    profile(bench, "node leases", [Kind("leases", keys, 400, 400, 500), Kind("pods", keys, 4000, 4000, 50)])


def pods(bench: Bench) -> None:
    profile(bench, "large pods", [Kind("pods", bench.options.distinct_keys, 10000, 100000, 50)], has_returns=True)

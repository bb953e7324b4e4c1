# SPDX-License-Identifier: MIT
"""decree beside an earlier build of itself, which --earlier names. Both must be built with the same options."""
from functools import partial

from harness.bench import Bench, Figure
from harness.cluster import Cluster, Decree, running
from harness.generator import Generator, Kind
from harness.loads import GET_CALL, PUT_CALL, call_figures, call_turn, close_rounds, fill
from harness.workspace import Unsupported

RANGED = Kind("ranged", 100, 32, 32)


class Earlier(Decree):
    name = "earlier"

    def command(self, i: int) -> list[object]:
        return [self.bench.options.earlier, *super().command(i)[1:]]


def ranges_turn(generator: Generator) -> list[Figure]:
    cluster = generator.cluster
    generator.step("fill", f"clients={RANGED.keys}")
    before = cluster.cpu_seconds()
    got = generator.step(f"ranges={cluster.bench.options.seconds}")
    cluster.settle()
    return call_figures(cluster, RANGED.keys, got, cluster.cpu_seconds() - before)


def restart_turn(cluster: Cluster) -> list[Figure]:
    follower = (cluster.leader() + 1) % len(cluster.members)
    cluster.kill(follower)
    took_us = cluster.start_us(follower)
    cluster.settle()
    return [Figure("restart of a follower", took_us, "us")]


def release(bench: Bench) -> None:
    if not bench.options.earlier:
        raise Unsupported("it needs the option --earlier")
    rounds = close_rounds(bench)
    with running(bench, [Decree, Earlier]) as clusters:
        bench.compare("txn with 100 ranges of 100 keys, 100 clients",
                      {each.name: partial(ranges_turn, Generator(each, [RANGED], [each.leader()])) for each in clusters}, rounds)
        for call in (GET_CALL, PUT_CALL):
            bench.compare(f"{call.name}, 1000 clients", {each.name: call_turn(each, call, 1000) for each in clusters}, rounds)
    with running(bench, [Decree, Earlier]) as clusters:
        for cluster in clusters:
            fill(cluster, bench.options.keys, 100)
        bench.compare(f"{bench.options.keys:,} keys", {each.name: partial(restart_turn, each) for each in clusters}, rounds)

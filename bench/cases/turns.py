# SPDX-License-Identifier: MIT
"""The longest turn of one member's loop in CPU time, as bench/turn_meter.c measures it, while its tables grow and are swept.

The member gets --keys leases, as many watches, and --max-keys keys. Each step keeps what the steps before it have made, and
includes the checkpoints that the member writes meanwhile.
"""
import contextlib
import mmap
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from cases.watches import hold_watches
from harness.bench import Bench, Figure, counted
from harness.cluster import Cluster, Decree, Place, running
from harness.generator import Generator, Kind
from harness.loads import fill
from harness.messages import COMPACT, DELETE, field, numbered_key
from harness.workspace import Failure, finish

VALUE_BYTES = 100
TXN_PUTS = 50  # With larger txns, the requests of one turn would hide what the growth of the index costs.
CONNECTIONS = 10
GRANTS_S = 0.2
WHEEL_S = 9  # The timer wheel of leases visits all of them in this time.
LONG_CALL_S = 300


@contextlib.contextmanager
def measured(cluster: Cluster, meter: mmap.mmap, title: str) -> Iterator[None]:
    meter[:] = bytes(len(meter))
    yield
    cluster.settle(60)
    cluster.bench.record(title, cluster.name, [Figure("longest turn", int.from_bytes(meter[:], sys.byteorder) / 1000, "us")])


def grant(generator: Generator, count: int) -> None:
    while count > 0:
        got = generator.step("clients=1000", f"grants={GRANTS_S}")
        if got["repeated"] > 0:
            raise Failure(f"{got['repeated']:.0f} grants have failed")
        count -= int(got["calls"])


def run_steps(cluster: Cluster, meter: mmap.mmap) -> None:
    count, keys = cluster.bench.options.keys, cluster.bench.options.max_keys
    generator = Generator(cluster, [Kind("unused", 100, 256, 256)], [0], 4)
    with measured(cluster, meter, f"grant {counted(count, 'lease')}"):
        grant(generator, count)
    with measured(cluster, meter, f"create {counted(count, 'watch')}"):
        holder = hold_watches(cluster, CONNECTIONS, max(count - count % CONNECTIONS, CONNECTIONS))
    with measured(cluster, meter, f"put {counted(keys, 'key')}"):
        fill(cluster, keys, VALUE_BYTES, TXN_PUTS)
    with measured(cluster, meter, "delete a tenth of the keys"):
        deleted = cluster.call(0, DELETE, field(1, numbered_key(0)) + field(2, numbered_key(keys // 10)), LONG_CALL_S)
    with measured(cluster, meter, "compact"):
        cluster.call(0, COMPACT, field(1, deleted.header(3)) + field(2, 1), LONG_CALL_S)
    with measured(cluster, meter, "a backup"):
        generator.step("backup")
    with measured(cluster, meter, "the watches' clients leave"):
        finish(holder)
    cluster.kill(0)
    with measured(cluster, meter, "restart, and take over the leases"):
        cluster.start_us(0)
        time.sleep(WHEEL_S)


def turns(bench: Bench) -> None:
    path = Path(bench.workspace.new_folder(), "longest")
    path.write_bytes(bytes(8))
    place = Place(prefix=("env", f"LD_PRELOAD={bench.built('bench/turn_meter.so')}", f"TURN_METER_FILE={path}"))
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as meter:
        for _ in range(bench.options.rounds):
            with running(bench, [Decree], [place]) as (cluster,):
                run_steps(cluster, meter)

# SPDX-License-Identifier: MIT
"""What one member costs: with a store of --store-gb, of which half is history; at a low rate of writes; and when it is idle.

Kubernetes compacts to the revision of the compaction before. So the history swings between one and two periods, and a period
here is a quarter of the size. The writes are updates of random objects, which leave the most half-dead files behind.
"""
import shutil
import statistics
import time

from harness.bench import Bench, Figure
from harness.cluster import Cluster, Decree, Place, running, systems
from harness.generator import Generator, Kind
from harness.usage import evict, files_of, peaks, read_speed, written_bytes
from harness.workspace import Failure

VALUE_BYTES = 10000
COLD_READ_BYTES = 3e9  # The cold read stops after this many bytes. The time for a larger store is extrapolated.
PER_BYTE = "bytes written for each byte put"


def measure_periods(generator: Generator, title: str, period_bytes: float) -> None:
    """Measures the bytes written in each period between two compactions.

    The first period is not counted, because the files of the fill have no dead values yet.
    """
    cluster = generator.cluster
    for period in range(cluster.bench.options.rounds + 1):
        before, began = written_bytes(cluster, 0), time.monotonic()
        put = generator.step("compact", f"history={period_bytes}")["put_bytes"]
        speed = put / (time.monotonic() - began)
        cluster.settle(60)
        if period > 0:
            cluster.bench.record(title, cluster.name, [Figure(PER_BYTE, (written_bytes(cluster, 0) - before) / put, ""),
                                                       Figure("updates in bulk", speed, "bytes/s")])


def measure_restart(cluster: Cluster, title: str) -> None:
    cluster.kill(0)
    files = files_of(cluster, 0)
    evict(files)
    took_us = cluster.start_us(0)
    cluster.settle(60)
    cluster.bench.record(title, cluster.name, [Figure("cold restart", took_us, "us"),
                                               Figure("written by a restart", written_bytes(cluster, 0), "bytes")])


def measure_cold_read(cluster: Cluster, title: str, size: float) -> None:
    cluster.kill(0)
    files = files_of(cluster, 0)
    evict(files)
    cluster.bench.record(title, "cold read", [Figure("cold restart", size / read_speed(files, COLD_READ_BYTES) * 1e6, "us")])


def measure_size(cluster: Cluster, size: float) -> None:
    bench, title = cluster.bench, f"{size / 1e9:g} GB"
    keys = max(bench.options.distinct_keys, int(size / 2 / VALUE_BYTES))
    value_bytes = max(int(size / 2 / keys), 8)
    generator = Generator(cluster, [Kind("pods", keys, value_bytes, value_bytes)], [0])
    bench.listener.step(f"filling {cluster.name} with {title}: {keys:,} values of {value_bytes:,} bytes, and their history")
    with peaks(cluster, 0) as highest:
        generator.step("fill", "compact", f"history={size / 4}", "compact", f"history={size / 4}")
        measure_periods(generator, title, size / 4)
    generator.close()
    bench.record(title, cluster.name, [Figure("most own memory", highest["memory"], "bytes"),
                                       Figure("most disk", highest["disk"], "bytes"),
                                       Figure("most mappings", highest["mappings"], ""),
                                       Figure("most descriptors", highest["descriptors"], "")])
    for _ in range(bench.options.rounds):
        measure_restart(cluster, title)
    if cluster.name == "decree":
        bench.record(title, "data", [Figure("most disk", size, "bytes")])
        measure_cold_read(cluster, title, size)


def size(bench: Bench) -> None:
    for gigabytes in bench.options.store_gb:
        if shutil.disk_usage(bench.options.dir).free < (needed := 1.5e9 * gigabytes + 1e9):
            raise Failure(f"a store of {gigabytes:g} GB needs {needed / 1e9:.0f} GB in {bench.options.dir}; "
                          "choose another disk with --dir, or a smaller store with --store-gb")
        for kind in systems(bench) if gigabytes <= bench.options.etcd_gb else [Decree]:
            with running(bench, [kind], [Place()]) as (cluster,):
                measure_size(cluster, gigabytes * 1e9)


def idle(bench: Bench) -> None:
    def counts(cluster: Cluster) -> tuple[float, float]:
        return statistics.mean(written_bytes(cluster, i) for i in cluster.members), cluster.cpu_seconds() / len(cluster.members)

    seconds = bench.options.lasting_seconds / 2
    with running(bench) as clusters:
        time.sleep(seconds / 4)  # lets the background work of the start end
        before = list(map(counts, clusters))
        time.sleep(seconds)
        for cluster, (written, cpu_s), (written_now, cpu_now_s) in zip(clusters, before, map(counts, clusters)):
            bench.record("an idle member", cluster.name, [
                Figure(f"written in {seconds:g} s", written_now - written, "bytes"),
                Figure("share of a core", 100 * (cpu_now_s - cpu_s) / seconds, "%"),
                Figure("own memory", cluster.memory("RssAnon"), "bytes")])

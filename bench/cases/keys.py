# SPDX-License-Identifier: MIT
"""Cost by the number of keys, which have 16 bytes and values of 100. Each size has new clusters and one turn.

At decree's largest size, a client also puts at a steady pace while a tenth of the keys is deleted, and then compacted.
"""
import shutil
import time

from harness.bench import Bench, Figure, counted
from harness.cluster import Cluster, Decree, running, systems
from harness.generator import values_of
from harness.loads import at_leader, count_keys, fill, keyed_turn
from harness.messages import COMPACT, DELETE, PUT, RANGE, Message, field, numbered_key
from harness.usage import evict, files_of, read_speed
from harness.workspace import Failure, finish, wait_ready

KEY_BYTES, VALUE_BYTES = 16, 100
DISK_BYTES_PER_KEY = 1800  # the disk space for three members, each with two checkpoints, slab files and a journal
PACED_PER_SECOND, PACED_S_MAX = 2000, 300


def cold_restart(cluster: Cluster, title: str, size: int) -> None:
    """Kills a follower, and measures its restart beside one sequential read of its files. Both read from the disk."""
    follower, measure = (cluster.leader() + 1) % 3, "cold restart of a member"
    cluster.kill(follower)
    files = files_of(cluster, follower)
    file_bytes = sum(path.stat().st_size for path in files)
    evict(files)
    if cluster.name == "decree":
        cluster.bench.record(title, "cold read", [Figure(measure, file_bytes / read_speed(files) * 1e6, "us")], "keys", size)
        evict(files)
    disk = Figure("files of a member", file_bytes, "bytes")
    cluster.bench.record(title, cluster.name, [Figure(measure, cluster.start_us(follower), "us"), disk], "keys", size)
    cluster.settle(20)


def paced_during(cluster: Cluster, title: str, method: str, request: bytes) -> Message:
    """Sends one request, and measures the latency of steady puts meanwhile. Returns the request's answer.

    The puts begin just before the request. They last until every member has applied it, and at least for --seconds, because the
    work may continue after the answer. A put's latency counts from the time when it is due.
    """
    leader = cluster.leader()
    pacer = cluster.bench.workspace.talk_to(*at_leader(cluster, "load", "-u"), 4, 2000, PACED_PER_SECOND * PACED_S_MAX,
                                            VALUE_BYTES, 1, PUT, PACED_PER_SECOND)
    wait_ready(pacer)
    began = time.monotonic()
    answer = cluster.call(leader, method, request, PACED_S_MAX)
    took_s = time.monotonic() - began
    for i in cluster.members:
        cluster.read(i)
    time.sleep(max(began + cluster.bench.options.seconds - time.monotonic(), 0))
    got = values_of(finish(pacer))
    cluster.bench.record(title, cluster.name, [Figure("duration", took_s * 1e6, "us"), Figure("p99 of puts", got["p99_us"], "us"),
                                               Figure("longest put", got["max_us"], "us")])
    return answer


def delete_and_compact(cluster: Cluster, size: int) -> None:
    """Deletes the last tenth of the keys and compacts, while steady puts write the first key.

    That tenth is a prefix if the size is a power of ten.
    """
    tenth = size // 10
    title = f"{tenth:,} of {counted(size, 'key')}"
    answer = paced_during(cluster, f"delete {title}", DELETE,
                          field(1, numbered_key(size - tenth)) + field(2, numbered_key(size)))
    if answer.numbers.get(2, 0) != tenth:
        raise Failure(f"{cluster.name} has deleted {answer.numbers.get(2, 0)} keys, not {tenth}")
    paced_during(cluster, f"compact {title}", COMPACT, field(1, answer.header(3) + 1) + field(2, 1))
    if (left := count_keys(cluster, cluster.leader())) != size - tenth:
        raise Failure(f"{cluster.name} has {left} keys after the compaction, not {size - tenth}")


def record_memory(cluster: Cluster, size: int, sizes: dict[str, float], curve: str = "") -> None:
    """Records figures of memory, and as their lower bound the size of the keys and values."""
    title = counted(size, "key")
    cluster.bench.record(title, cluster.name, [Figure(name, value, "bytes") for name, value in sizes.items()], curve, size)
    if cluster.name == "decree":
        data = size * (KEY_BYTES + VALUE_BYTES)
        cluster.bench.record(title, "data", [Figure(name, data, "bytes") for name in sizes], curve, size)


def measure_rate(cluster: Cluster, size: int, name: str, method: str) -> None:
    cluster.bench.compare(f"{counted(size, 'key')}, {name}", {cluster.name: keyed_turn(cluster, method, 1000, size, VALUE_BYTES)},
                          1, f"{name}, 1000 clients", size)


def measure_size(cluster: Cluster, size: int) -> None:
    """Fills a cluster with `size` keys, and measures memory, a restart, gets and puts.

    Mapped files become resident when gets or the background check read them, so resident memory is measured after the gets.
    """
    fill(cluster, size, VALUE_BYTES)
    record_memory(cluster, size, {"anonymous memory": cluster.memory("RssAnon")})
    cold_restart(cluster, counted(size, "key"), size)
    measure_rate(cluster, size, "linearizable get", RANGE)
    record_memory(cluster, size, {"resident memory": cluster.memory(members=[cluster.leader()])}, "keys")
    measure_rate(cluster, size, "put", PUT)


def keys(bench: Bench) -> None:
    most = bench.options.max_keys
    for size in [10 ** power for power in range(4, 10) if 10 ** power < most] + [most]:
        if shutil.disk_usage(bench.options.dir).free < size * DISK_BYTES_PER_KEY:
            raise Failure(f"{size:,} keys need {size * DISK_BYTES_PER_KEY / 1e9:.0f} GB in {bench.options.dir}; "
                          "choose another disk with --dir, or fewer keys with --max-keys")
        with running(bench, systems(bench) if size <= bench.options.keys else [Decree]) as clusters:
            for cluster in clusters:
                measure_size(cluster, size)
                if size == most and cluster.name == "decree" and size >= 10:
                    delete_and_compact(cluster, size)

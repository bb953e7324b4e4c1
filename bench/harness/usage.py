# SPDX-License-Identifier: MIT
"""Measures a member's use of memory and disk, as Linux counts it."""
import contextlib
import os
import threading
import time
from collections.abc import Iterator
from pathlib import Path

from harness.cluster import Cluster

SAMPLE_S = 0.25


def written_bytes(cluster: Cluster, member: int) -> int:
    """Returns the bytes that a member has written to disk since its start. Data that it deleted while they were still in the
    page cache do not count."""
    lines = Path(f"/proc/{cluster.processes[member].pid}/io").read_text(encoding="ascii").splitlines()
    counts = {name: int(count) for name, count in (line.split(": ") for line in lines)}
    return counts["write_bytes"] - counts["cancelled_write_bytes"]


def loopback_bytes() -> int:
    lines = Path("/proc/self/net/dev").read_text(encoding="ascii").splitlines()
    return next(int(line.partition(":")[2].split()[0]) for line in lines if line.strip().startswith("lo:"))


def files_of(cluster: Cluster, member: int) -> list[Path]:
    return [Path(folder, name) for folder, _, names in os.walk(cluster.data_folder(member)) for name in names]


def disk_bytes(cluster: Cluster, member: int) -> int:
    size = 0
    for path in files_of(cluster, member):
        with contextlib.suppress(FileNotFoundError):
            size += path.stat().st_blocks * 512
    return size


def evict(files: list[Path]) -> None:
    """Removes the files from the page cache."""
    for path in files:
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def read_speed(files: list[Path], most_bytes: float = float("inf")) -> float:
    """Reads the files in sequence, and returns the bytes per second."""
    buffer, began, size = bytearray(1 << 20), time.monotonic(), 0
    for path in files:
        with open(path, "rb", buffering=0) as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_SEQUENTIAL)
            while size < most_bytes and (count := file.readinto(buffer)):
                size += count
    return size / (time.monotonic() - began)


def cache(files: list[Path]) -> None:
    """Reads the files into the page cache. It skips those that the member has removed meanwhile."""
    for path in files:
        with contextlib.suppress(FileNotFoundError):
            read_speed([path])


@contextlib.contextmanager
def peaks(cluster: Cluster, member: int) -> Iterator[dict[str, float]]:
    """Samples a member during a `with` block, and yields its highest anonymous memory, disk use, mappings and descriptors."""
    process, highest, has_ended = f"/proc/{cluster.processes[member].pid}", dict[str, float](), threading.Event()

    def sample() -> None:
        with contextlib.suppress(OSError, IndexError):  # the member has died, which the caller will notice
            for name, value in {"memory": cluster.memory("RssAnon", [member]), "disk": disk_bytes(cluster, member),
                                "mappings": Path(f"{process}/maps").read_bytes().count(b"\n"),
                                "descriptors": len(os.listdir(f"{process}/fd"))}.items():
                highest[name] = max(highest.get(name, 0), value)

    def repeat() -> None:
        while not has_ended.wait(SAMPLE_S):
            sample()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield highest
    finally:
        has_ended.set()
        thread.join()
    sample()

# SPDX-License-Identifier: MIT
"""How fast decree reads a database of etcd of --file-bytes, beside the time that the disk needs for it.

Each turn begins with the file out of the page cache. The floor of `snapshot status` reads the file; that of a restore and of a
takeover copies it, and syncs the copy. Both end when the member is ready, so a restore includes its first start.
decree gets 1 GiB of memory, by ulimit -d.
"""
import os
import shutil
import subprocess
import time
from collections.abc import Callable

from harness.bench import Bench, Figure
from harness.cluster import free_port
from harness.workspace import Failure

VALUE_BYTES = (10000, 256)
MEMORY_BYTES = 1 << 30
TIMEOUT_S = 3600


def uncache(path: str) -> None:
    with open(path, "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def anonymous_bytes(process: "subprocess.Popen[str]") -> int:
    with open(f"/proc/{process.pid}/status", encoding="utf-8") as file:
        return sum(int(line.split()[1]) << 10 for line in file if line.startswith("RssAnon:"))


def timed(bench: Bench, database: str, *command: object) -> list[Figure]:
    """Runs a command until it ends or is ready."""
    output = os.path.join(bench.workspace.folder, "output")
    uncache(database)
    began, peak = time.monotonic(), 0
    with open(output, "w+", encoding="utf-8") as sink, open(output, encoding="utf-8") as source:
        process = bench.workspace.spawn("prlimit", f"--data={MEMORY_BYTES}", *command, stdout=sink, stderr=sink)
        text = ""
        while process.poll() is None and "ready name=" not in text and time.monotonic() - began < TIMEOUT_S:
            peak = max(peak, anonymous_bytes(process))
            time.sleep(0.01)
            text += source.read()
        seconds, is_fine = time.monotonic() - began, process.returncode == 0 or "ready name=" in text
        process.kill()
        process.wait()
        if not is_fine:
            raise Failure(f"{command[0]} failed: {(text + source.read())[-500:]}")
    figures = [Figure("time", seconds * 1e6, "us")]
    return figures if command[0] == "dd" else [*figures, Figure("anonymous memory", peak, "bytes")]


def measure(bench: Bench, folder: str, value_bytes: int) -> None:
    database, new, peer = f"{folder}/member/snap/db", f"{folder}/new", f"http://127.0.0.1:{free_port()}"
    decree = bench.built("decree")
    serve = (decree, "serve", "--listen", "127.0.0.1:0", "--data")

    def turn(*command: object, then: tuple[object, ...] = ()) -> Callable[[], list[Figure]]:
        def run() -> list[Figure]:
            os.mkdir(new)
            try:
                first = timed(bench, database, *command)
                if not then:
                    return first
                second = timed(bench, database, *then)
                return [Figure("time", first[0].value + second[0].value, "us"),
                        Figure("anonymous memory", max(first[1].value, second[1].value), "bytes")]
            finally:
                for made in new, f"{folder}/member/decree":
                    shutil.rmtree(made, ignore_errors=True)
                if os.path.exists(f"{database}.before-decree"):
                    os.replace(f"{database}.before-decree", database)
        return run

    writer = bench.built("bench/etcd_file")
    bench.workspace.output(writer, folder, bench.options.file_bytes, value_bytes, peer, timeout_s=TIMEOUT_S)
    read = turn("dd", f"if={database}", "of=/dev/null", "bs=1M")
    copy = turn("dd", f"if={database}", f"of={new}/copy", "bs=1M", "conv=fsync")
    for name, ours, floor in (("status", turn(decree, "snapshot", "status", database), read),
                              ("restore", turn(decree, "snapshot", "restore", database, "--data", new, "--bump-revision", 0,
                                               then=(*serve, new)), copy),
                              ("takeover", turn(*serve, folder), copy)):
        title = f"{name} of {bench.options.file_bytes / 1e9:g} GB, values of {value_bytes} bytes"
        bench.compare(title, {"decree": ours, "floor": floor})


def etcd_files(bench: Bench) -> None:
    for value_bytes in VALUE_BYTES:
        folder = bench.workspace.new_folder()
        try:
            measure(bench, folder, value_bytes)
        finally:
            shutil.rmtree(folder)

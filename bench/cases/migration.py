# SPDX-License-Identifier: MIT
"""A live migration from etcd and back, with users and 10,000 leases, as its writers see it.

etcd gets --file-bytes of values; the full size is 4000000000. Each side has --move-members members. 200 writers record their own
waits from the first command to the last. The first step has no command, so it shows the waits that etcd has by itself.
"""
import json
import re
import time
from pathlib import Path
from typing import Any, NamedTuple

from harness.bench import Bench, Figure
from harness.cluster import Cluster, Decree, Etcd, Place, running
from harness.messages import TXN, field
from harness.recorder import AUTH, Recorder
from harness.workspace import Failure, finish

VALUE_BYTES, LEASES, LEASE_SECONDS, USERS, WRITERS, WRITES_PER_SECOND = 10000, 10000, 60, 100, 200, 1000
ROOT, WRITER = (field(1, name) + field(2, b"secret") for name in (b"root", b"writer"))
TXN_PUTS, TIMEOUT_S = 100, 7200


class Outcome(NamedTuple):
    state: dict[str, Any]
    lines: list[tuple[float, str]]  # Each line of the progress comes with the seconds since the start.


def add_users(etcd: Cluster, leader: int) -> None:
    """Only the two users that log in have a password."""
    etcd.call(leader, AUTH + "RoleAdd", field(1, b"writers"))
    everything = field(1, 2) + field(2, b"\0") + field(3, b"\0")
    etcd.call(leader, AUTH + "RoleGrantPermission", field(1, b"writers") + field(2, everything))
    etcd.call(leader, AUTH + "UserAdd", ROOT)
    etcd.call(leader, AUTH + "UserAdd", WRITER)
    others = [b"user%d" % number for number in range(USERS - 2)]
    for name in others:
        etcd.call(leader, AUTH + "UserAdd", field(1, name) + field(3, field(1, 1)))
    for name in b"root", b"writer", *others:
        etcd.call(leader, AUTH + "UserGrantRole", field(1, name) + field(2, b"root" if name == b"root" else b"writers"))
    etcd.call(leader, AUTH + "AuthEnable", b"")


def fill(bench: Bench, etcd: Cluster, leader: int) -> None:
    txns = max(1, bench.options.file_bytes // VALUE_BYTES // TXN_PUTS)
    bench.workspace.output(bench.built("bench/load"), "-t", TXN_PUTS, etcd.places[leader].host, etcd.ports[leader], 2, 2, txns,
                           VALUE_BYTES, txns * TXN_PUTS, TXN, timeout_s=TIMEOUT_S)
    add_users(etcd, leader)
    etcd.settle()


def migrate(bench: Bench, decree: Cluster, *words: str) -> Outcome:
    process = bench.workspace.talk_to(bench.built("decree"), "migrate", "--json", "--user", "root:secret",
                                      "--endpoints", decree.endpoint(0), *words)
    assert process.stderr is not None
    began, lines = time.monotonic(), []
    for line in process.stderr:
        lines.append((time.monotonic() - began, line.strip()))
        bench.listener.step(line.strip())
    if process.wait() != 0:
        raise Failure(f"decree migrate {words[0]} exited with {process.returncode}: {' '.join(line for _, line in lines[-3:])}")
    return Outcome(json.loads(finish(process)), lines)


def save_snapshot(bench: Bench, etcd: Cluster, leader: int) -> None:
    """The time that etcd takes to send its file is the yardstick of the move."""
    path = Path(bench.workspace.new_folder(), "etcd.db")
    bench.workspace.output(bench.built("decree"), "snapshot", "save", "--user", "root:secret",
                           "--endpoints", etcd.endpoint(leader), path, timeout_s=TIMEOUT_S)
    path.unlink()


def estimate_figures(lines: list[tuple[float, str]]) -> list[Figure]:
    """Compares the first estimate with the time that the command has still taken."""
    for at_s, line in lines:
        if found := re.search(r"catches up in about (\d+) (s|min)", line):
            return [Figure("first estimate", int(found[1]) * (1e6 if found[2] == "s" else 60e6), "us"),
                    Figure("time after it", (lines[-1][0] - at_s) * 1e6, "us")]
    return []


def migration(bench: Bench) -> None:
    places = (Place(),) * bench.options.move_members
    with running(bench, [Etcd], places) as (etcd,):
        decree, leader = Decree(bench, places), etcd.leader()
        decree.leader()
        fill(bench, etcd, leader)
        recorder = Recorder(etcd.endpoint(leader), WRITER, WRITERS, WRITES_PER_SECOND)

        def step(title: str, *words: str) -> None:
            mark, figures = recorder.mark(), []
            if words:
                outcome = migrate(bench, decree, *words)
                figures = [Figure("printed pause", outcome.state["paused_ms"] * 1e3, "us")] * (words[0] != "--from")
                figures += estimate_figures(outcome.lines)
            else:
                time.sleep(bench.options.lasting_seconds)
            bench.record(f"{bench.group}, {title}", decree.name, recorder.since(mark) + figures)

        try:
            recorder.start(LEASES, LEASE_SECONDS)
            step("etcd alone")
            mark = recorder.mark()
            save_snapshot(bench, etcd, leader)
            bench.record(f"{bench.group}, etcd's own snapshot", decree.name, recorder.since(mark))
            step("the copy", "--from", ",".join(map(etcd.url, etcd.members)))
            recorder.point_at(decree.endpoint(0))
            step("the cut-over", "--cut-over", "--quiet-time", "1s")
            step("decree alone")
            step("the way back", "--back")
            recorder.check_leases()
        finally:
            recorder.close()
        decree.close()

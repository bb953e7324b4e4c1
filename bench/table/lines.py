# SPDX-License-Identifier: MIT
"""The line protocol of `decree log`, at three members. etcd has none, so its puts and ranges over gRPC stand beside it."""
import itertools
import json
import socket
from pathlib import Path

from harness.cluster import ELECTION_MS, HEARTBEAT_MS, LOOPBACK, Cluster
from harness.workspace import TIMEOUT_S, Failure
from table.clients import Work, expect, failing_as, under
from table.rows import LINES, Prepare, Row, Scene
from table.sites import Site

ITEMS = 50


class Log(Cluster):
    name = "decree"

    def command(self, i: int) -> list[object]:
        members = [{"id": j + 1, "ip": LOOPBACK, "port": port} for j, port in enumerate(self.peer_ports)]
        path = Path(self.folder, f"{i}.json")
        times = {"heartbeat": HEARTBEAT_MS, "instimeoutbase": ELECTION_MS, "instimeoutrange": HEARTBEAT_MS}
        path.write_text(json.dumps({"selfid": i + 1, "groups": members, "path": self.data_folder(i), "stimeout": times}),
                        encoding="utf-8")
        return [self.bench.built("decree"), "log", path, self.endpoint(i)]


class Connection:
    def __init__(self, site: Site) -> None:
        with failing_as("decree log"):
            self.socket = site.after_turn.enter_context(socket.create_connection((LOOPBACK, site.cluster.ports[0]), TIMEOUT_S))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = site.after_turn.enter_context(self.socket.makefile("rb"))

    def answer(self, word: bytes) -> int:
        """Reads an answer that begins with this word, and the counted bytes that it announces. Returns the size of both."""
        if not (line := self.file.readline()).startswith(word):
            raise Failure(f"decree log has answered {line[:200]!r} instead of {word!r}")
        last = line.split()[-1]
        return len(line) + (len(self.file.read(int(last[1:]) + 1)) if last.startswith(b"$") else 0)


def appending(count: int) -> Prepare:
    """Each item is sent without waiting for the ones before, until `count` are under way."""
    def prepare(site: Site) -> Work:
        value, numbers = site.random.randbytes(site.size), itertools.count(site.random.randrange(1 << 40))
        if not site.is_ours:
            client = site.grpc()
            return lambda: client.ask_all("KV/Put", [{"key": b"log/%d" % next(numbers), "value": value} for _ in range(count)])
        connection = Connection(site)

        def append() -> None:
            connection.socket.sendall(b"".join(b"PROP %d $%d\n%s\n" % (next(numbers), len(value), value) for _ in range(count)))
            for _ in range(count):
                connection.answer(b"CHOSEN ")
        return append
    return prepare


def reading(site: Site) -> Work:
    if not site.is_ours:
        return site.grpc().work("KV/Range", ITEMS * site.size, **under(b"log/"), limit=ITEMS)
    connection = Connection(site)

    def read() -> None:
        connection.socket.sendall(b"GET 1 %d\n" % ITEMS)
        connection.answer(b"ITEMS %d " % ITEMS)
        expect("bytes of the items", sum(connection.answer(b"ITEM ") for _ in range(ITEMS)), ITEMS * site.size)
    return read


def set_up(site: Site) -> None:
    if site.is_ours:
        site.clusters.append(Log(site.bench))
    else:
        site.start(3)
    with site.after_turn:
        site.cluster.retry(lambda: appending(ITEMS)(site)())


LOG = Scene("bytes at three members", 100, 10000, set_up, rows=[
    Row(f"GET of {ITEMS} items (peer: a range)", reading, LINES),
    Row("PROP (peer: put)", appending(1), LINES, writes=True),
    Row(f"{ITEMS} PROPs at once (peer: puts)", appending(ITEMS), LINES, writes=True),
])

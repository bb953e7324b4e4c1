# SPDX-License-Identifier: MIT
"""One system in one scene at one size: its cluster, its keys, and the clients and commands that reach it."""
import contextlib
import os
import random
import shutil
from collections.abc import Sequence

from harness.bench import Bench
from harness.cluster import TXN_OPS_MAX, Cluster, Decree, Etcd, Place
from harness.machine import newest_etcd
from harness.messages import field
from harness.workspace import TIMEOUT_S, Failure
from table.clients import GRPC, JSON, Client, Gateway, Grpc, Work, expect

TXN_BYTES_MAX = 1000000
Pairs = Sequence[tuple[bytes, bytes]]


class Site:
    def __init__(self, bench: Bench, is_ours: bool, size: int) -> None:
        self.bench, self.is_ours, self.size = bench, is_ours, size
        self.random = random.Random(f"{bench.options.seed} {size}")  # Both systems draw the same keys and values.
        self.folder = bench.workspace.new_folder()
        self.interface = GRPC  # of the present row
        self.after_turn = contextlib.ExitStack()
        self.clusters: list[Cluster] = []
        self.token = ""
        # What the scene has stored: the sorted keys, the bytes of their values, and a revision at which all had other values.
        self.prefix, self.keys, self.value_bytes, self.old_revision = b"", list[bytes](), 0, 0

    @property
    def cluster(self) -> Cluster:
        return self.clusters[0]

    def start(self, members: int = 1, tls: bool = False) -> None:
        """Starts a further cluster. With its strict check, etcd would refuse changes of members for five seconds."""
        kind, flags = (Decree, []) if self.is_ours else (Etcd, ["--strict-reconfig-check=false"])
        self.clusters.append(kind(self.bench, [Place()] * members, tls, flags))
        self.clusters[-1].wait_ready()

    def stop(self) -> None:
        """Ends the latest cluster."""
        self.clusters.pop().close()

    def close(self) -> None:
        while self.clusters:
            self.stop()
        shutil.rmtree(self.folder)

    def cpu_seconds(self) -> float:
        return sum(cluster.cpu_seconds() for cluster in self.clusters)

    def member(self, follows: bool = False) -> int:
        """Returns the leader, or a follower."""
        count = len(self.cluster.members)
        return (self.cluster.leader() + follows) % count if count > 1 else 0

    def grpc(self, follows: bool = False) -> Grpc:
        return Grpc(self.cluster.channel(self.member(follows)), self.token)

    def client(self, follows: bool = False) -> Client:
        """Returns a client of the present row's interface."""
        if self.interface != JSON:
            return self.grpc(follows)
        return self.after_turn.enter_context(contextlib.closing(Gateway(self.cluster.endpoint(self.member(follows)), self.token)))

    def word(self) -> str:
        return self.random.randbytes(6).hex()

    def new_keys(self, count: int, prefix: bytes) -> list[bytes]:
        return [prefix + f"ns-{self.random.randrange(100)}/{self.word()}".encode() for _ in range(count)]

    def put_all(self, pairs: Pairs, lease: int = 0) -> int:
        """Puts the pairs with large txns, and returns the revision after them."""
        client, first, revision = self.grpc(), 0, 0
        while first < len(pairs):
            puts, size = list[bytes](), 0
            for key, value in pairs[first:first + TXN_OPS_MAX]:
                if size > TXN_BYTES_MAX:
                    break
                puts.append(field(2, field(2, field(1, key) + field(2, value) + field(3, lease))))
                size += len(puts[-1])
            revision = client.decode("KV/Txn", client.send("KV/Txn", b"".join(puts))).header.revision
            first += len(puts)
        return revision

    def program(self, peers: str = "etcdctl") -> str:
        if self.is_ours:
            return self.bench.built("decree")
        if not os.path.exists(path := os.path.join(os.path.dirname(newest_etcd() or ""), peers)):
            raise Failure(f"{path} is missing; it must be in the folder of etcd")
        return path

    def command_line(self, *words: object) -> list[object]:
        return [self.program(), f"--endpoints={self.cluster.url(self.member())}", f"--command-timeout={TIMEOUT_S}s", *words]

    def running(self, line: Sequence[object], least_bytes: int = 0, text: str = "") -> Work:
        """Returns the work of running a program, with this text as its input. Its output goes to a file."""
        def run() -> None:
            with open(f"{self.folder}/in", "rb") as given, open(f"{self.folder}/out", "w+b") as out:
                if (status := self.bench.workspace.spawn(*line, stdin=given, stdout=out, stderr=out).wait()) != 0:
                    out.seek(max(out.tell() - 300, 0))
                    raise Failure(f"{' '.join(map(str, line))[:300]} exited with {status}: {out.read().decode(errors='replace')}")
                expect("bytes of output", os.fstat(out.fileno()).st_size, least_bytes)
        with open(f"{self.folder}/in", "w", encoding="ascii") as file:
            file.write(text)
        return run

    def command(self, *words: object, least_bytes: int = 0, text: str = "") -> Work:
        return self.running(self.command_line(*words), least_bytes, text)

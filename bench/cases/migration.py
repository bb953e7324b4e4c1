# SPDX-License-Identifier: MIT
"""A live migration from etcd and back, with users, 10,000 leases and 1,000 writes a second.

etcd gets --file-bytes of values; the full size is 4000000000. The writers call decree, and record their own waits.
"""
import json
import threading
import time
from collections.abc import Callable
from typing import Any

from harness.bench import Bench, Figure
from harness.cluster import Cluster, Decree, Etcd, open_channel, running
from harness.messages import PUT, field
from harness.workspace import Failure

VALUE_BYTES, LEASES, LEASE_SECONDS, WRITERS, WRITES_PER_SECOND = 10000, 10000, 600, 200, 1000
LOGIN = field(1, b"root") + field(2, b"secret")
AUTH = "/etcdserverpb.Auth/"


class Recorder:
    """Each writer waits for its last answer. They share a token, and log in again when it is refused."""

    def __init__(self, cluster: Cluster, writers: int, per_second: float) -> None:
        self.channel = open_channel(cluster.endpoint(0))
        self.interval_s, self.token, self.lock, self.is_over = writers / per_second, "", threading.Lock(), threading.Event()
        self.waits: list[float] = []
        self.errors: list[str] = []
        self.log_in("")
        self.threads = [threading.Thread(target=self.write, args=(i, i / per_second)) for i in range(writers)]
        for thread in self.threads:
            thread.start()

    def log_in(self, refused: str) -> None:
        with self.lock:
            if self.token == refused:
                answer = self.channel.unary_unary(AUTH + "Authenticate")(LOGIN, timeout=60)
                self.token = answer[answer[1] + 4:].decode()  # It follows the header, and both have a length of one byte.

    def put(self, request: bytes) -> None:
        import grpc
        while True:
            token = self.token
            try:
                self.channel.unary_unary(PUT)(request, timeout=60, metadata=[("token", token)])
                return
            except grpc.RpcError as error:
                if "invalid auth token" not in error.details():
                    raise
                self.log_in(token)

    def write(self, number: int, delay_s: float) -> None:
        import grpc
        while not self.is_over.wait(delay_s):
            began = time.monotonic()
            try:
                self.put(field(1, b"writer/%d" % number) + field(2, bytes(256)))
            except grpc.RpcError as error:
                self.errors.append(error.details())
            self.waits.append(time.monotonic() - began)
            delay_s = max(0.0, began + self.interval_s - time.monotonic())

    def during(self, action: Callable[[], dict[str, Any]]) -> list[Figure]:
        first, errors, began = len(self.waits), len(self.errors), time.monotonic()
        state = action()
        took_s = time.monotonic() - began
        ended = len(self.waits)
        while len(self.waits) < ended + 2 * len(self.threads):  # The writes that have waited longest end last.
            time.sleep(0.05)
        if self.errors[errors:]:
            raise Failure(f"{len(self.errors) - errors} writes have failed: {self.errors[errors]}")
        return [Figure("longest write", max(self.waits[first:]) * 1e6, "us"),
                Figure("printed pause", state["paused_ms"] * 1e3, "us"),
                Figure("time", took_s * 1e6, "us"), Figure("writes", (ended - first) / took_s, "/s")]

    def close(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        self.channel.close()


def fill(bench: Bench, etcd: Cluster) -> None:
    leader = etcd.leader()
    bench.workspace.output(bench.built("bench/load"), etcd.places[leader].host, etcd.ports[leader], 4, 16,
                           bench.options.file_bytes // VALUE_BYTES, VALUE_BYTES, timeout_s=3600)
    with open_channel(etcd.endpoint(leader)) as channel:
        grant = channel.unary_unary("/etcdserverpb.Lease/LeaseGrant")
        for _ in range(LEASES // 100):
            for future in [grant.future(field(1, LEASE_SECONDS), timeout=60) for _ in range(100)]:
                future.result()
    etcd.call(leader, AUTH + "UserAdd", LOGIN)
    etcd.call(leader, AUTH + "UserGrantRole", field(1, b"root") + field(2, b"root"))
    etcd.call(leader, AUTH + "AuthEnable", b"")


def migration(bench: Bench) -> None:
    with running(bench, [Etcd]) as (etcd,):
        decree = Decree(bench)
        decree.leader()
        fill(bench, etcd)

        def migrate(*words: str) -> dict[str, Any]:
            return dict(json.loads(bench.workspace.output(bench.built("decree"), "migrate", "--json", "--user", "root:secret",
                                                          "--endpoints", decree.endpoint(0), *words, timeout_s=7200)))

        migrate("--from", ",".join(map(etcd.url, etcd.members)))
        recorder = Recorder(decree, WRITERS, WRITES_PER_SECOND)
        try:
            bench.record("the cut-over", decree.name, recorder.during(lambda: migrate("--cut-over", "--quiet-time", "1s")))
            time.sleep(bench.options.seconds)
            bench.record("the way back", decree.name, recorder.during(lambda: migrate("--back")))
        finally:
            recorder.close()
        decree.close()

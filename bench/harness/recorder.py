# SPDX-License-Identifier: MIT
"""Writers that record how long each write waits, and a holder of many leases. They behave like etcd's client for Go."""
import threading
import time
from typing import NamedTuple

from harness.bench import Figure
from harness.cluster import open_channel
from harness.messages import PUT, RANGE, Message, field
from harness.workspace import Failure

AUTH, LEASE = "/etcdserverpb.Auth/", "/etcdserverpb.Lease/"
TIMEOUT_S = 300
LEASE_BATCH = 100
STALE_TOKEN = ("invalid auth token", "revision of auth store is old")


class Mark(NamedTuple):
    writes: int
    at_s: float


class Recorder:
    """Runs writers, each with one write at a time, and records how long each write waits.

    They share a token, and log in again when it is refused. The time for that login counts as waiting.
    """

    def __init__(self, endpoint: str, login: bytes, writers: int, per_second: float) -> None:
        self.channels = [open_channel(endpoint)]  # The writers use the last channel of this list.
        self.login, self.token, self.lock, self.is_over = login, "", threading.Lock(), threading.Event()
        self.interval_s, self.lease_count = writers / per_second, 0
        self.waits: list[float] = []
        self.errors: list[str] = []
        self.began_s = [0.0] * writers  # when each writer began its latest write
        self.threads: list[threading.Thread] = []

    def log_in(self, refused: str) -> None:
        with self.lock:
            if self.token == refused:
                answer = self.channels[-1].unary_unary(AUTH + "Authenticate")(self.login, timeout=TIMEOUT_S)
                self.token = Message(answer).strings[2].decode()

    def call(self, method: str, request: bytes) -> bytes:
        import grpc
        while True:
            token = self.token
            try:
                return bytes(self.channels[-1].unary_unary(method)(request, timeout=TIMEOUT_S, metadata=[("token", token)]))
            except grpc.RpcError as error:
                if not any(text in error.details() for text in STALE_TOKEN):
                    raise
                self.log_in(token)

    def start(self, leases: int, lease_seconds: int) -> None:
        """Grants the leases, each with a key, and starts the threads that write and renew."""
        self.log_in("")
        self.lease_count = leases
        for first in range(1, leases + 1, LEASE_BATCH):
            numbers = range(first, min(first + LEASE_BATCH, leases + 1))
            self.call_all(LEASE + "LeaseGrant", [field(1, lease_seconds) + field(2, number) for number in numbers])
            self.call_all(PUT, [field(1, b"leased/%d" % number) + field(3, number) for number in numbers])
        self.threads = [threading.Thread(target=self.write, args=(i,)) for i in range(len(self.began_s))]
        self.threads.append(threading.Thread(target=self.renew, args=(lease_seconds / 3,)))
        for thread in self.threads:
            thread.start()

    def call_all(self, method: str, requests: list[bytes]) -> None:
        stub = self.channels[-1].unary_unary(method)
        for future in [stub.future(request, timeout=TIMEOUT_S, metadata=[("token", self.token)]) for request in requests]:
            future.result()

    def write(self, number: int) -> None:
        import grpc
        delay_s = self.interval_s * number / len(self.began_s)
        while not self.is_over.wait(delay_s):
            began = self.began_s[number] = time.monotonic()
            try:
                self.call(PUT, field(1, b"writer/%d" % number) + field(2, bytes(256)))
            except grpc.RpcError as error:
                self.errors.append(error.details())
            self.waits.append(time.monotonic() - began)
            delay_s = max(0.0, began + self.interval_s - time.monotonic())

    def renew(self, round_s: float) -> None:
        """Renews all leases in rounds, one batch at a time. If the stream of a batch ends early, the batch is sent again."""
        import grpc
        first = 1
        while not self.is_over.is_set():
            began, numbers = time.monotonic(), range(first, min(first + LEASE_BATCH, self.lease_count + 1))
            stub = self.channels[-1].stream_stream(LEASE + "LeaseKeepAlive")
            requests = (field(1, number) for number in numbers)
            try:
                answers = list(stub(requests, timeout=TIMEOUT_S, metadata=[("token", self.token)]))
            except grpc.RpcError:
                answers = []
            if len(answers) == len(numbers):
                first = numbers.stop if numbers.stop <= self.lease_count else 1
            self.is_over.wait(began + round_s * LEASE_BATCH / self.lease_count - time.monotonic())

    def check_leases(self) -> None:
        request = field(1, b"leased/") + field(2, b"leased0") + field(9, 1)
        if (left := Message(self.call(RANGE, request)).numbers.get(4, 0)) != self.lease_count:
            raise Failure(f"only {left} of {self.lease_count} leases are left")

    def point_at(self, endpoint: str) -> None:
        self.channels.append(open_channel(endpoint))
        self.log_in(self.token)

    def mark(self) -> Mark:
        return Mark(len(self.waits), time.monotonic())

    def since(self, mark: Mark) -> list[Figure]:
        """Returns the figures since the mark. It first waits for the writes under way, because the slowest ones end last."""
        end = self.mark()
        while min(self.began_s) < end.at_s:
            time.sleep(0.01)
        if self.errors:
            raise Failure(f"{len(self.errors)} writes have failed: {self.errors[0]}")
        took_s = end.at_s - mark.at_s
        return [Figure("longest write", max(self.waits[mark.writes:]) * 1e6, "us"), Figure("time", took_s * 1e6, "us"),
                Figure("writes", (end.writes - mark.writes) / took_s, "/s")]

    def close(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        for channel in self.channels:
            channel.close()

# SPDX-License-Identifier: MIT
"""Clusters of decree and of etcd, with the same timeouts and quota, and the calls that control them."""
import contextlib
import os
import random
import re
import shutil
import socket
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from harness.bench import Bench
from harness.machine import newest_etcd
from harness.messages import PUT, RANGE, Message, field, get_request, put_request
from harness.workspace import Failure

HEARTBEAT_MS, ELECTION_MS = 100, 1000
QUOTA_BYTES = 100 << 30
CHECKPOINT_DUE_BYTES = 64 << 20
TXN_OPS_MAX = 1000  # The limit of operations in a txn is raised to this, because large txns load keys faster.
LOOPBACK = "127.0.0.1"
CHANNEL_OPTIONS = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", -1)]
T = TypeVar("T")
drawn_ports: set[int] = set()


def free_port() -> int:
    """Returns a free port for a member. The port is below the range that the kernel uses for outgoing connections, so no such
    connection takes it while the member is down."""
    while True:
        port = random.randrange(10000, 12000)
        if port not in drawn_ports:
            with contextlib.suppress(OSError), socket.create_server((LOOPBACK, port)):
                drawn_ports.add(port)
                return port


def open_channel(endpoint: str, ca: str | None = None) -> Any:
    import grpc  # grpc is imported only here, so that --help and --list work without it.
    if ca is None:
        return grpc.insecure_channel(endpoint, CHANNEL_OPTIONS)
    with open(ca, "rb") as file:
        return grpc.secure_channel(endpoint, grpc.ssl_channel_credentials(file.read()), CHANNEL_OPTIONS)


@dataclass(frozen=True)
class Place:
    """Where a member runs: its address, and a prefix for its command line, such as taskset or nsenter."""
    host: str = LOOPBACK
    prefix: tuple[str, ...] = ()


THREE = (Place(),) * 3


class Cluster:
    name: str

    def __init__(self, bench: Bench, places: Sequence[Place] = THREE, tls: bool = False, flags: Sequence[str] = ()) -> None:
        self.bench, self.places, self.members, self.flags = bench, places, range(len(places)), list(flags)
        self.folder = bench.workspace.new_folder()
        self.scheme = "https" if tls else "http"
        self.ca = f"{self.folder}/certs/n0/ca.pem" if tls else None
        self.ports, self.peer_ports = [free_port() for _ in places], [free_port() for _ in places]
        self.channels: dict[int, Any] = {}
        self.clients: list[Any] = []  # processes that end with the cluster
        self.founders = len(places)
        if tls:
            bench.workspace.output(bench.built("decree"), "cert", "init", "--dir", f"{self.folder}/certs",
                                   *(f"n{i}={places[i].host}" for i in self.members))
        self.processes = {i: self.spawn(i) for i in self.members}

    def command(self, i: int) -> list[object]:
        raise NotImplementedError

    def tls_flags(self, i: int) -> list[str]:
        """Returns the TLS flags of member i. Members show each other certificates; clients show none."""
        files = {"cert": "server", "key": "server-key", "peer-cert": "peer", "peer-key": "peer-key", "peer-trusted-ca": "peer-ca"}
        return [f"--{flag}-file={self.folder}/certs/n{i}/{name}.pem" for flag, name in files.items() if self.ca]

    def spawn(self, i: int) -> Any:
        with open(f"{self.folder}/{i}.log", "ab") as log:
            return self.bench.workspace.spawn(*self.places[i].prefix, *self.command(i), *self.tls_flags(i), *self.flags,
                                              stdout=log, stderr=log, cwd=self.folder)

    def start(self, i: int) -> None:
        self.processes[i] = self.spawn(i)

    def start_us(self, i: int) -> float:
        """Starts a killed member, and returns the time until it has answered a linearizable get."""
        began = time.monotonic()
        self.start(i)
        self.read(i)
        return (time.monotonic() - began) * 1e6

    def kill(self, i: int) -> None:
        process = self.processes.pop(i)
        process.kill()
        process.wait()

    def add_place(self) -> int:
        """Draws the ports of a further member, and returns its number."""
        self.places, self.members = [*self.places, Place()], range(len(self.places) + 1)
        self.ports.append(free_port())
        self.peer_ports.append(free_port())
        return self.members[-1]

    def drop_last_member(self) -> None:
        """Ends a member that the cluster has removed, and deletes its data."""
        last = self.members[-1]
        self.kill(last)
        self.disconnect(last)
        shutil.rmtree(self.data_folder(last))
        self.places, self.members = self.places[:last], range(last)
        drawn_ports.difference_update([self.ports.pop(), self.peer_ports.pop()])

    def add_member(self) -> int:
        """Adds a voter, which the caller starts. etcd refuses until all members have been connected for five seconds."""
        leader, new = self.leader(), self.add_place()
        request = field(1, f"{self.scheme}://{self.peer_endpoint(new)}".encode())
        self.retry(lambda: self.call(leader, "/etcdserverpb.Cluster/MemberAdd", request))
        return new

    def close(self) -> None:
        for client in self.clients:
            client.kill()
        for channel in self.channels.values():
            channel.close()
        for i in list(self.processes):
            self.kill(i)
        shutil.rmtree(self.folder)
        drawn_ports.difference_update(self.ports + self.peer_ports)
        os.sync()

    def data_folder(self, i: int) -> str:
        return f"{self.folder}/n{i}"

    def endpoint(self, i: int) -> str:
        return f"{self.places[i].host}:{self.ports[i]}"

    def peer_endpoint(self, i: int) -> str:
        return f"{self.places[i].host}:{self.peer_ports[i]}"

    def url(self, i: int) -> str:
        return f"{self.scheme}://{self.endpoint(i)}"

    def channel(self, i: int) -> Any:
        if i not in self.channels:
            self.channels[i] = open_channel(self.endpoint(i), self.ca)
        return self.channels[i]

    def disconnect(self, i: int) -> None:
        if i in self.channels:
            self.channels.pop(i).close()

    def call(self, i: int, method: str, request: bytes, timeout_s: float = 60) -> Message:
        import grpc
        try:
            return Message(self.channel(i).unary_unary(method)(request, timeout=timeout_s))
        except grpc.RpcError as error:
            self.disconnect(i)  # the old channel would wait a second before it connects again
            raise Failure(f"{self.name}, member {i}, {method}: {error.details()}") from None

    def check_alive(self) -> None:
        for i, process in self.processes.items():
            if process.poll() is not None:
                with open(f"{self.folder}/{i}.log", encoding="utf-8", errors="replace") as log:
                    raise Failure(f"{self.name}, member {i} exited with {process.returncode}: {log.read()[-500:].strip()}")

    def retry(self, attempt: Callable[[], T], timeout_s: float = 60) -> T:
        deadline = time.monotonic() + timeout_s
        while True:
            self.check_alive()
            try:
                return attempt()
            except Failure as failure:
                if time.monotonic() > deadline:
                    raise Failure(f"after {timeout_s:.0f} s: {failure}") from None
            time.sleep(0.01)

    def status(self, i: int) -> Message:
        return self.call(i, "/etcdserverpb.Maintenance/Status", b"", 5)

    def leads(self, i: int) -> bool:
        status = self.status(i)
        return status.numbers.get(4) == status.header(2)

    def leader(self) -> int:
        def find() -> int:
            for i in self.processes:
                if self.leads(i):
                    return i
            raise Failure(f"{self.name} has no leader")
        return self.retry(find)

    def move_leader(self, to: int) -> None:
        def move() -> None:
            if not self.leads(to):
                self.call(self.leader(), "/etcdserverpb.Maintenance/MoveLeader", field(1, self.status(to).header(2)))
                raise Failure(f"{self.name}: member {to} does not take the lead")
        self.retry(move)

    def read(self, i: int) -> Message:
        """Waits until the member answers a linearizable get of the cases' key."""
        return self.retry(lambda: self.call(i, RANGE, get_request(), 5), 300)

    def wait_ready(self) -> None:
        """Returns when the cases' key exists, and every member has it."""
        self.retry(lambda: self.call(self.leader(), PUT, put_request(), 5))
        for i in self.members:
            self.read(i)

    def cpu_seconds(self) -> float:
        """Returns the CPU time of all members. The id of each process's CPU clock is computed as in clock_getcpuclockid()."""
        self.check_alive()
        return sum(time.clock_gettime(~process.pid << 3 | 2) for process in self.processes.values())

    def calm_s(self) -> float:
        """Returns how long the members must have been idle before it is certain that no background work will begin."""
        return 0

    def settle(self, timeout_s: float = 10) -> None:
        """Waits for the members' background work, which would otherwise slow down the next turn of another system."""
        interval_s, deadline = 0.04, time.monotonic() + timeout_s
        calm_s, busy_at = self.calm_s(), time.monotonic()
        while time.monotonic() < deadline:
            before = self.cpu_seconds()
            os.sync()
            time.sleep(interval_s)
            if self.cpu_seconds() - before >= interval_s / 5:
                busy_at = time.monotonic()
            elif time.monotonic() - busy_at >= calm_s:
                return

    def memory(self, name: str = "VmRSS", members: Sequence[int] = ()) -> float:
        """A line of /proc/PID/status in bytes, as the mean of the members."""
        sizes = []
        for i in members or self.members:
            with open(f"/proc/{self.processes[i].pid}/status", encoding="utf-8") as file:
                sizes.append(int(re.findall(name + r":\s+(\d+)", file.read())[0]) * 1024)
        return statistics.mean(sizes)


class Decree(Cluster):
    name = "decree"

    def calm_s(self) -> float:
        """Returns how long to wait for a checkpoint. One that was put off during a burst of writes begins within 0.6 s after
        the burst. While the journal is small, no checkpoint is due."""
        journal_bytes = 0
        for path in Path(self.data_folder(0)).glob("*.journal"):
            with contextlib.suppress(FileNotFoundError):
                journal_bytes += path.stat().st_size
        return 0.7 if journal_bytes >= CHECKPOINT_DUE_BYTES else 0

    def command(self, i: int) -> list[object]:
        cluster = ",".join(f"n{j}={self.peer_endpoint(j)}" for j in self.members)
        return [self.bench.built("decree"), "serve", "--name", f"n{i}", "--cluster", cluster, "--listen", self.endpoint(i),
                "--data", self.data_folder(i), "--heartbeat-ms", HEARTBEAT_MS, "--election-ms", ELECTION_MS,
                "--quota-backend-bytes", QUOTA_BYTES, "--max-txn-ops", TXN_OPS_MAX, "--log-level", "warn",
                *["--join"] * (i >= self.founders)]


class Etcd(Cluster):
    name = "etcd"

    def command(self, i: int) -> list[object]:
        peers = [f"{self.scheme}://{self.peer_endpoint(j)}" for j in self.members]
        if (program := newest_etcd()) is None:
            raise Failure("etcd is missing in PATH, or in the folder that DECREE_TEST_ETCD names: scripts/install-deps bench "
                          "installs it, and --no-etcd leaves it out")
        return [program, "--name", f"n{i}", "--data-dir", self.data_folder(i),
                "--listen-client-urls", self.url(i), "--advertise-client-urls", self.url(i),
                "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
                "--initial-cluster", ",".join(f"n{j}={peers[j]}" for j in self.members),
                "--initial-cluster-state", "new" if i < self.founders else "existing",
                "--heartbeat-interval", HEARTBEAT_MS, "--election-timeout", ELECTION_MS,
                "--quota-backend-bytes", QUOTA_BYTES, "--max-txn-ops", TXN_OPS_MAX, "--logger", "zap", "--log-level", "error"]


def systems(bench: Bench) -> list[type[Cluster]]:
    return [Decree, Etcd] if bench.options.has_etcd else [Decree]


@contextlib.contextmanager
def running(bench: Bench, kinds: Sequence[type[Cluster]] = (), places: Sequence[Place] = THREE,
            tls: bool = False) -> Iterator[list[Cluster]]:
    """Starts new clusters at the same time, and closes them afterwards. After an exception, the Workspace ends their
    processes instead."""
    clusters = [kind(bench, places, tls) for kind in kinds or systems(bench)]
    for cluster in clusters:
        cluster.wait_ready()
    for cluster in clusters:
        cluster.settle()
    yield clusters
    for cluster in clusters:
        cluster.close()

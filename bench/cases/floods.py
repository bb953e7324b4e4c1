# SPDX-License-Identifier: MIT
"""The cost of floods to an honest client, with TLS and logins.

The floods go to the leader. They run in a process of their own, so they do not delay the client that measures.
"""
import os
import resource
import socket
import ssl
import sys
import time
from collections.abc import Callable

from harness.bench import Bench, Figure
from harness.cluster import LOOPBACK, Cluster, open_channel, running
from harness.messages import PUT, Message, field
from harness.workspace import Failure

WRONG_LOGINS = 200
HANDSHAKES = 1000
HOLD_SECONDS = 3
PASSWORD = "bench"


def two_texts(first: str, second: str) -> bytes:
    return field(1, first.encode()) + field(2, second.encode())


def no_flood(port: int, ca: str) -> None:
    time.sleep(HOLD_SECONDS)


def wrong_logins(port: int, ca: str) -> None:
    with open_channel(f"{LOOPBACK}:{port}", ca) as channel:
        log_in = channel.unary_unary("/etcdserverpb.Auth/Authenticate")
        for call in [log_in.future(two_texts("root", f"wrong {i}"), timeout=60) for i in range(WRONG_LOGINS)]:
            assert call.exception() is not None


def hold_connections(port: int, first_bytes: bytes) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    held = []
    for _ in range(HANDSHAKES):
        held.append(socket.create_connection((LOOPBACK, port)))
        held[-1].sendall(first_bytes)
    time.sleep(HOLD_SECONDS)


def silent_handshakes(port: int, ca: str) -> None:
    hold_connections(port, b"")


def half_handshakes(port: int, ca: str) -> None:
    """Floods the server with TLS handshakes. Each connection sends only its hello, which costs the server a signature."""
    hello = ssl.MemoryBIO()
    try:
        ssl.create_default_context(cafile=ca).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
    except ssl.SSLWantReadError:
        hold_connections(port, hello.read())


FLOODS: dict[str, Callable[[int, str], None]] = {
    "no flood": no_flood, f"{HANDSHAKES} silent handshakes": silent_handshakes,
    f"{HANDSHAKES} half handshakes": half_handshakes, f"{WRONG_LOGINS} wrong logins": wrong_logins}


def main() -> None:
    name, port, ca = sys.argv[1:]
    FLOODS[name](int(port), ca)


def puts_during(cluster: Cluster, leader: int, flood: str) -> list[Figure]:
    import grpc
    login = cluster.call(leader, "/etcdserverpb.Auth/Authenticate", two_texts("root", PASSWORD))
    metadata = [("token", login.strings[2].decode())]
    with open_channel(cluster.endpoint(leader), cluster.ca) as channel:
        put = channel.unary_unary(PUT)
        terms = [Message(put(two_texts("k", "v"), metadata=metadata, timeout=30)).header(4)]
        process = cluster.bench.workspace.spawn(sys.executable, "-c", "from cases.floods import main; main()", flood,
                                                cluster.ports[leader], cluster.ca, cwd=os.path.dirname(os.path.dirname(__file__)))
        longest, last, deadline = 0.0, time.monotonic(), time.monotonic() + 120
        while time.monotonic() < deadline and not process.poll():
            try:
                terms.append(Message(put(two_texts("k", "v"), metadata=metadata, timeout=30)).header(4))
            except grpc.RpcError:
                continue
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
            if process.poll() == 0:
                return [Figure("longest put", longest * 1e6, "us"), Figure("elections", terms[-1] - terms[0], "")]
    raise Failure(f"{cluster.name}, {flood}: the flood or the puts have failed")


def enable_logins(cluster: Cluster, leader: int) -> None:
    for method, request in (("UserAdd", two_texts("root", PASSWORD)), ("RoleAdd", field(1, b"root")),
                            ("UserGrantRole", two_texts("root", "root")), ("AuthEnable", b"")):
        cluster.call(leader, f"/etcdserverpb.Auth/{method}", request)


def floods(bench: Bench) -> None:
    for _ in range(bench.options.rounds):
        with running(bench, tls=True) as clusters:
            for cluster in clusters:
                leader = cluster.leader()
                enable_logins(cluster, leader)
                for flood in FLOODS:
                    bench.record(flood, cluster.name, puts_during(cluster, leader, flood))

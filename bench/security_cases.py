# SPDX-License-Identifier: MIT
"""security_cases.py -- certificates for the clusters of bench/run, and the cost of floods to an honest client.

The floods go to the leader. They run in a process of their own, so they do not delay the client that measures.
"""
import multiprocessing
import os
import resource
import socket
import ssl
import subprocess
import time
from collections.abc import Callable
from typing import Any

WRONG_LOGINS = 200
HANDSHAKES = 1000
HOLD_SECONDS = 3
PASSWORD = "bench"


class Certificates:
    """Members show each other certificates. Clients show none, because h2load cannot."""

    def __init__(self, build: str, folder: str) -> None:
        self.folder = os.path.join(folder, "certs")
        self.ca = os.path.join(self.folder, "n0", "ca.pem")
        subprocess.run([os.path.join(build, "cmd", "decree"), "cert", "init", "--dir", self.folder,
                        *(f"n{i}=127.0.0.1" for i in range(3))], check=True, stdout=subprocess.DEVNULL)

    def server_flags(self, member: int) -> list[str]:
        files = {"cert": "server", "key": "server-key", "peer-cert": "peer", "peer-key": "peer-key", "peer-trusted-ca": "peer-ca"}
        return [f"--{flag}-file={self.folder}/n{member}/{name}.pem" for flag, name in files.items()]


def open_channel(port: int, ca: str) -> Any:
    import grpc
    with open(ca, "rb") as file:
        return grpc.secure_channel(f"127.0.0.1:{port}", grpc.ssl_channel_credentials(file.read()))


def two_texts(first: str, second: str) -> bytes:
    """A message with two short texts as its fields 1 and 2."""
    return b"".join(bytes([tag, len(text)]) + text.encode() for tag, text in ((0x0a, first), (0x12, second)))


def no_flood(port: int, ca: str) -> None:
    time.sleep(HOLD_SECONDS)


def wrong_logins(port: int, ca: str) -> None:
    with open_channel(port, ca) as channel:
        log_in = channel.unary_unary("/etcdserverpb.Auth/Authenticate")
        for call in [log_in.future(two_texts("root", f"wrong {i}"), timeout=60) for i in range(WRONG_LOGINS)]:
            assert call.exception() is not None


def hold_connections(port: int, first_bytes: bytes) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    held = []
    for _ in range(HANDSHAKES):
        held.append(socket.create_connection(("127.0.0.1", port)))
        held[-1].sendall(first_bytes)
    time.sleep(HOLD_SECONDS)


def silent_handshakes(port: int, ca: str) -> None:
    hold_connections(port, b"")


def half_handshakes(port: int, ca: str) -> None:
    """Each connection sends its hello, which costs the server a signature, and nothing more."""
    hello = ssl.MemoryBIO()
    try:
        ssl.create_default_context(cafile=ca).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
    except ssl.SSLWantReadError:
        hold_connections(port, hello.read())


FLOODS: dict[str, Callable[[int, str], None]] = {
    "no flood": no_flood, f"{HANDSHAKES} silent handshakes": silent_handshakes,
    f"{HANDSHAKES} half handshakes": half_handshakes, f"{WRONG_LOGINS} wrong logins": wrong_logins}


def puts_during(flood: Callable[[int, str], None], port: int, ca: str) -> tuple[float, int]:
    """Returns the longest time between two successful puts, in ms, and the number of terms that began meanwhile."""
    import grpc
    with open_channel(port, ca) as channel:
        answer = channel.unary_unary("/etcdserverpb.Auth/Authenticate")(two_texts("root", PASSWORD), timeout=60)
        token = answer[answer[1] + 4:].decode()  # follows the header
        put = channel.unary_unary("/etcdserverpb.KV/Put")
        process = multiprocessing.get_context("spawn").Process(target=flood, args=(port, ca))
        terms: list[int] = []
        longest, last, deadline = 0.0, time.monotonic(), time.monotonic() + 120
        process.start()
        while time.monotonic() < deadline:
            try:
                terms.append(put(two_texts("k", "v"), metadata=[("token", token)], timeout=30)[-1])  # the header ends with it
            except grpc.RpcError:
                continue
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
            if process.exitcode == 0:
                return longest * 1000, terms[-1] - terms[0]
    process.kill()
    raise SystemExit(f"{flood.__name__}: the flood or the puts have failed")


def case_floods(cluster: Any, options: Any, results: list[tuple[str, str, float, str]]) -> None:
    leader = cluster.leader()
    for command in (f"user add root:{PASSWORD}", "auth enable"):
        cluster.etcdctl(leader, *command.split()).check_returncode()
    for name, flood in FLOODS.items():
        longest, elections = puts_during(flood, cluster.clients[leader], cluster.certificates.ca)
        results.append((f"{name}, longest put ms", cluster.name, longest, "lower"))
        results.append((f"{name}, elections", cluster.name, elections, "lower"))

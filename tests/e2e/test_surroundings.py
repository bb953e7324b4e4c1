# SPDX-License-Identifier: MIT
"""test_surroundings.py -- nothing outside the loop stops or ends a member: output that nobody reads, a limit of tasks, a stray
signal, or systemd. Runs in sandbox.py."""
import base64
import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from needs import need_preload
from nodes import DECREE, WITH_PARENT
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")

pytest_plugins = ["as_etcd"]

SECONDS = 60
TWO = "--initial-cluster=m1=http://127.0.0.1:7001,m2=http://127.0.0.1:7002"


def post(path, **fields):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 4001, timeout=SECONDS)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(fields))
        answer = connection.getresponse()
        assert answer.status == 200, answer.read()
        return json.load(answer)


def takes_a_put():
    with contextlib.suppress(ConnectionRefusedError):
        return post("kv/put", key="YQ==")


# ---- output that nobody reads ----

ENDS = {"pipe": os.pipe, "socket": lambda: [end.detach() for end in socket.socketpair()], "terminal": os.openpty}


def fill(descriptor):
    os.set_blocking(descriptor, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(descriptor, b".")
    os.set_blocking(descriptor, True)


def read_until(descriptor, *words):
    text = b""
    while not all(each in text for each in words):
        text += os.read(descriptor, 1 << 16)


@contextlib.contextmanager
def unread_member(folder, kind, is_full):
    reader, writer = ENDS[kind]()
    if is_full:
        fill(writer)
    process = subprocess.Popen([*WITH_PARENT, DECREE, "serve", "--listen=127.0.0.1:4001", "--cluster=n1=127.0.0.1:7001"],
                               cwd=folder, stdout=writer, stderr=writer)
    try:
        yield process, reader, writer
    finally:
        process.kill()
        process.wait()
        os.close(reader)
        os.close(writer)


@pytest.mark.parametrize("kind", [pytest.param(kind, marks=[] if kind == "pipe" else pytest.mark.thorough) for kind in ENDS])
def test_a_reader_that_stops_holds_nothing(tmp_path, kind):
    with unread_member(tmp_path, kind, is_full=False) as (process, reader, writer):
        read_until(reader, b"ready to serve")
        fill(writer)
        process.send_signal(signal.SIGHUP)
        assert takes_a_put()
        process.terminate()
        assert process.wait(SECONDS) == 0


@pytest.mark.thorough
def test_a_reader_that_comes_late_misses_nothing(tmp_path):
    with unread_member(tmp_path, "pipe", is_full=True) as (_, reader, _):
        wait_until(takes_a_put, SECONDS, "it serves")
        read_until(reader, b"ready name=", b"ready to serve")


@pytest.mark.thorough
def test_a_failed_member_ends_although_nobody_reads_why(tmp_path):
    with socket.create_server(("127.0.0.1", 4001)), unread_member(tmp_path, "pipe", is_full=True) as (process, _, _):
        assert process.wait(SECONDS) == 74


# ---- threads and signals ----

def test_no_request_needs_a_new_thread(etcd, etcdctl, tmp_path):
    member = etcd(1, "--audit-log=audit", "--bcrypt-cost=4", LD_PRELOAD=need_preload("NO_THREADS"),
                  THREADS_TRIGGER="full").serves()
    (tmp_path / "full").touch()
    value = base64.b64encode(bytes(200_000)).decode()
    post("kv/put", key="YQ==", value=value)
    assert post("kv/range", key="YQ==")["kvs"][0]["value"] == value
    member.process.send_signal(signal.SIGHUP)
    for command in ["del a", "compact 3", "defrag", "snapshot save copy", "endpoint hashkv", "user add root:secret",
                    "user grant-role root root", "auth enable", "--user=root:secret put a b"]:
        assert etcdctl(*command.split(), f"--command-timeout={SECONDS}s").returncode == 0, command
    member.stop()
    assert "root" in (tmp_path / "audit").read_text()


@pytest.mark.thorough
def test_a_start_with_few_threads_works_or_says_why(etcd):
    for count in range(30):
        member = etcd(1, LD_PRELOAD=need_preload("NO_THREADS"), THREADS_MAX=str(count))
        wait_until(lambda: member.process.poll() is not None or "ready name=" in member.log, SECONDS, "the start is over")
        if member.process.poll() is None:
            break
        assert member.process.returncode > 0 and "thread" in member.log.splitlines()[-1]
    assert count > 0 and takes_a_put()
    member.stop()


def test_the_signals_that_etcd_ignores(etcd):
    member = etcd(1).serves()
    others = "INT QUIT ILL TRAP ABRT BUS FPE KILL SEGV TERM STKFLT SYS STOP TSTP TTIN TTOU"
    for number in signal.valid_signals() - {signal.Signals[f"SIG{name}"] for name in others.split()}:
        member.process.send_signal(number)
    assert takes_a_put()
    member.stop()


# ---- names ----

@pytest.fixture
def hosts():
    path = Path("/etc/hosts")  # The sandbox has its own.
    before = path.read_text()
    yield lambda line: path.write_text(f"{before}{line}\n")
    path.write_text(before)


@pytest.mark.thorough
def test_without_a_thread_a_peer_is_found_without_a_name_server(etcd, hosts, tmp_path):
    hosts("127.0.0.1 two.test")
    cluster = TWO.replace("127.0.0.1:7002", "two.test:7002")
    flags = [cluster, "--initial-advertise-peer-urls=http://two.test:7002", "--listen-peer-urls=http://127.0.0.1:7002"]
    etcd(1, cluster, LD_PRELOAD=need_preload("NO_THREADS"), THREADS_TRIGGER="full")
    second = etcd(2, *flags).serves()
    (tmp_path / "full").touch()
    hosts("")
    second.stop()
    etcd(2, *flags).serves()


@pytest.mark.thorough
def test_a_name_with_a_new_address_is_reported(etcd, hosts):
    hosts("127.0.0.2 peers.test clients.test\n127.0.0.4 same.test")
    member = etcd(1, "--initial-advertise-peer-urls=http://peers.test:7001", "--listen-peer-urls=http://peers.test:7001",
                  "--listen-client-urls=http://same.test:4001,http://clients.test:4001").serves()
    hosts("127.0.0.3 peers.test clients.test\n127.0.0.4 same.test")
    for name in ("peers", "clients"):
        member.says(f"listens on 127.0.0.2, but {name}.test now stands for 127.0.0.3")
    member.stop()
    assert "but same.test" not in member.log


# ---- systemd ----

@pytest.fixture
def manager():
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as own:
        own.bind("\0manager")
        own.settimeout(SECONDS)
        yield own


def hear(manager, words):
    while words not in (state := manager.recv(1000)):
        assert state != b"READY=1"
    return state


@pytest.mark.thorough
def test_as_etcd_a_member_is_ready_with_a_quorum(etcd, manager):
    for _ in ("a first start", "a restart"):
        first = etcd(1, TWO, NOTIFY_SOCKET="@manager")
        assert hear(manager, b"Waiting for a quorum").startswith(b"EXTEND_TIMEOUT_USEC=")
        second = etcd(2, TWO)
        hear(manager, b"READY=1")
        hear(manager, b"STATUS=Ready")
        second.serves().stop()
        first.stop()


def test_a_replica_that_waits_extends_its_time(tmp_path, manager):
    command = [*WITH_PARENT, DECREE, "serve", "--name=db-1", "--auto-join=db-{n}=127.0.0.1{n}:7001", "--replicas=3",
               "--listen=127.0.0.1:4001"]
    with subprocess.Popen(command, cwd=tmp_path, env=dict(os.environ, NOTIFY_SOCKET="@manager")) as process:
        try:
            for _ in range(2):
                hear(manager, b"EXTEND_TIMEOUT_USEC=")
        finally:
            process.kill()


def test_a_manager_that_does_not_read_is_told_later(etcd, manager):
    with contextlib.suppress(BlockingIOError):
        while True:
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other:
                other.sendto(b".", socket.MSG_DONTWAIT, "\0manager")
    etcd(1, NOTIFY_SOCKET="@manager").serves()
    assert takes_a_put()
    hear(manager, b"READY=1")

# SPDX-License-Identifier: MIT
"""test_finding_servers.py -- SRV records, unix sockets, and servers that start late or fail. Runs in sandbox.py."""
import contextlib
import os
import select
import socket
import socketserver
import struct
import subprocess
import threading

import pytest

from nodes import DECREE, Cluster

pytestmark = pytest.mark.usefixtures("sandbox")

A, SRV = 1, 33


def run(*words, **more):
    return subprocess.run([DECREE, *words], capture_output=True, text=True, timeout=60, **more)


@contextlib.contextmanager
def running(*words):
    with subprocess.Popen(["timeout", "60", *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def serving(server):
    threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
    with server:
        try:
            yield server
        finally:
            server.shutdown()


def dns_name(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".") if label) + b"\0"


def srv(priority, port, target):
    return struct.pack(">3H", priority, 0, port) + dns_name(target)


class Resolver(socketserver.BaseRequestHandler):
    def handle(self):
        question, connection = self.request
        end = question.index(b"\0", 12) + 1
        kind, = struct.unpack_from(">H", question, end)
        services = {dns_name(name): found for name, found in self.server.records.items()}
        found = {A: [socket.inet_aton("127.0.0.1")], SRV: services.get(question[12:end], [])}.get(kind, [])
        answers = b"".join(struct.pack(">3HIH", 0xc00c, kind, 1, 0, len(data)) + data for data in found)
        head = question[:2] + struct.pack(">5H", 0x8580, 1, len(found), 0, 0)
        connection.sendto(head + question[12:end + 4] + answers, self.client_address)


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.port)) as server, contextlib.suppress(ConnectionError):
            other = {server: self.request, self.request: server}
            while data := (source := select.select(other, [], [])[0][0]).recv(65536):
                other[source].sendall(data)


@pytest.fixture(scope="module")
def records(sandbox):
    with serving(socketserver.UDPServer(("127.0.0.1", 53), Resolver)) as server:
        server.records = {}
        yield server.records


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    """Starts a plain server and one with TLS. Yields their ports, and the flags for TLS. The value of the key k tells them
    apart."""
    plain, secure = Cluster(tmp_path_factory.mktemp("plain"), 1), Cluster(tmp_path_factory.mktemp("tls"), 1).with_tls()
    secure.ca.issue("server", folder=secure.nodes[0].certs, hosts=["127.0.0.1", "db.test", "good.test"], usage=["server"])
    run("put", "k", "plain", "--endpoints", plain.started().endpoints, check=True)
    run("put", "k", "tls", "--endpoints", secure.started().endpoints, *secure.tls_flags, check=True)
    yield plain.nodes[0].client_port, secure.nodes[0].client_port, secure.tls_flags
    plain.close()
    secure.close()


def test_srv_records_are_tried_by_priority(records, servers):
    records["_etcd-client-blue._tcp.one.test"] = [srv(2, servers[0], "second.test"), srv(1, 9, "first.test")]
    done = run("--discovery-srv", "one.test", "--discovery-srv-name=blue", "--debug", "get", "k")
    assert done.stdout == "k\nplain\n" and done.stderr.startswith("debug: first.test.:9: closed")
    variables = dict(os.environ, ETCDCTL_DISCOVERY_SRV="one.test", ETCDCTL_DISCOVERY_SRV_NAME="blue")
    assert run("get", "k", "--endpoints=unix://none", env=variables).stdout == "k\nplain\n"
    assert "no usable SRV record" in run("get", "k", "--insecure-discovery=false", env=variables).stderr


@pytest.mark.parametrize("found", [
    [], [srv(0, 9, ".")], [srv(0, 0, "a.test")], [srv(0, 9, "a:9,b")], [b"\0"], [b"\1" * 6 + b"\xff\xff"]])
def test_unusable_srv_records(records, found):
    records["_etcd-client._tcp.bad.test"] = found
    done = run("-d", "bad.test", "get", "k")
    assert done.returncode == 69 and "_etcd-client._tcp.bad.test: there is no usable SRV record" in done.stderr


@pytest.mark.parametrize("domain, target, insecure, works", [
    ("any.test", "db.test", True, True), ("any.test", "db.test", False, False),
    ("good.test", "any.test", True, False), ("good.test", "any.test", False, True)])
def test_secure_discovery_needs_a_certificate_for_the_domain(records, servers, domain, target, insecure, works):
    records["_etcd-client._tcp." + domain] = [srv(0, servers[0], target)]
    records["_etcd-client-ssl._tcp." + domain] = [srv(1, servers[1], target)]
    done = run("get", "k", "-d" + domain, f"--insecure-discovery={insecure}", *servers[2])
    assert (done.returncode, done.stdout) == ((0, "k\ntls\n") if works else (69, "")), done.stderr


def test_unix_sockets(servers, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with serving(socketserver.UnixStreamServer("db.test:0", Relay)) as relay:
        relay.port = servers[0]
        for endpoints in ["unix://db.test:0", "unix:none,unix:db.test:0", "unix:///proc/self/cwd/db.test:0"]:
            assert run("get", "k", "--endpoints", endpoints).stdout == "k\nplain\n"
        relay.port = servers[1]
        assert run("get", "k", "--endpoints=unixs://db.test:0", *servers[2]).stdout == "k\ntls\n"
    for path in ["", "x" * 108]:
        assert "1 to 107 bytes" in run("get", "k", "--endpoints=unix://" + path).stderr


def test_etcdctl_waits_for_a_server_that_starts_late(make_cluster, tmp_path):
    late, link = make_cluster(1), tmp_path / "etcdctl"
    link.symlink_to(DECREE)
    with running(link, "put", "k", "v", "--debug", "--command-timeout=50s", "--endpoints", late.endpoints) as put:
        assert "refused" in put.stderr.readline()
        late.start()
        assert put.communicate()[0] == "OK\n"


def test_an_observer_continues_at_the_next_server(steady):
    leader = steady.wait_for_leader()
    follower = next(node for node in steady.nodes if node is not leader)
    run("put", "e/1", "first", "--endpoints", leader.endpoint, check=True)
    with running(DECREE, "elect", "-l", "e", "--debug", "--endpoints", f"{follower.endpoint},{leader.endpoint}") as observer:
        assert [observer.stdout.readline() for _ in range(2)] == ["e/1\n", "first\n"]
        follower.kill()
        assert any(f"{leader.endpoint}: calling" in line for line in observer.stderr)
        run("put", "e/1", "second", "--endpoints", leader.endpoint, check=True)
        assert [observer.stdout.readline() for _ in range(2)] == ["e/1\n", "second\n"]

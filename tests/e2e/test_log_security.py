# SPDX-License-Identifier: MIT
"""test_log_security.py -- the ordered log's port with TLS, and with the users of `decree serve`."""
import base64
import contextlib
import http.client
import json
import pathlib
import signal
import socket
import subprocess

import pytest

from log_nodes import LineClient, LogCluster, TIMEOUT
from nodes import Cluster, DECREE, free_ports
from wait import wait_until

from certificates import Authority, client_context

KEY = base64.b64encode(b"/decree/log").decode()
NO_USER = "ERROR denied the request needs a user; send AUTH"
NO_READ = "ERROR denied the request needs a user that may read the key /decree/log"
NO_WRITE = NO_READ.replace("read", "write")


def configure(node, tls):
    path = pathlib.Path(node.config)
    path.write_text(json.dumps({**json.loads(path.read_text()), "tls": tls}))


def is_served(port, tls):
    try:
        with contextlib.closing(LineClient(port, tls=tls)) as client:
            client.send("STATUS\n")
            return client.file.readline().startswith(b"STATUS")
    except OSError:
        return False


def test_certificates_lock_decree_log(tmp_path):
    certs = tmp_path / "certs"
    ca, peer_ca = Authority(certs, "ca"), Authority(certs, "peer-ca")
    ca.issue("server")
    peer, alice = peer_ca.issue("peer"), client_context(ca, ca.issue("alice"))
    cluster = LogCluster(tmp_path, 2)
    locked, unlocked = cluster.nodes
    configure(locked, {"certs": "the option wins"})
    configure(unlocked, {"certs": str(certs), "client-cert-auth": False})
    with contextlib.ExitStack() as stack:
        stack.push(cluster)
        locked.start(arguments=["--certs", str(certs)], prefix=["prlimit", "--nofile=128"])
        unlocked.start()
        client, value = locked.connect(alice), b"x" * 900000
        assert client.prop(1, value) == (1, 1, value)
        reader = unlocked.connect(client_context(ca))
        assert reader.ask("AUTH anything") == "AUTHENTICATED"
        assert reader.ask("WAIT 1") == "REACHED 1"
        assert reader.get(1) == ([(1, 1, "n1", value)], 1)
        for stranger in None, client_context(ca), client_context(ca, peer):
            assert not is_served(locked.port, stranger)
        LineClient(cluster.peer_ports[0], tls=client_context(peer_ca, peer)).close()

        for _ in range(80):  # more connections than the port accepts
            stack.callback(LineClient(locked.port).close)
        assert is_served(locked.port, alice)

        new_ca = Authority(certs, "ca")
        new_ca.issue("server")
        bob = client_context(new_ca, new_ca.issue("bob"))
        locked.process.send_signal(signal.SIGHUP)
        wait_until(lambda: is_served(locked.port, bob), TIMEOUT, "the new CA counts")
        assert client.ask("QUIT") == "BYE" and client.at_end()
        assert locked.terminate() == 0


@pytest.mark.parametrize("tls, arguments, text", [
    ([], [], "tls must be an object"),
    ({"cert": "a"}, [], "tls.cert is unknown"),
    ({"client-cert-auth": 1}, [], "tls.client-cert-auth must be true or false"),
    ({"cert-file": "a"}, [], "needs --key-file"),
    ({}, ["--certs="], "--certs must be a text that is not empty"),
    ({}, ["--client-cert-auth"], "needs a certificate"),
    ({}, ["--peer-cert-file=missing.pem", "--peer-key-file=missing.pem"], "missing.pem")])
def test_wrong_settings_stop_the_start(tmp_path, tls, arguments, text):
    node = LogCluster(tmp_path, 1).nodes[0]
    configure(node, tls)
    result = subprocess.run([DECREE, "log", *arguments, node.config, "127.0.0.1:0"], capture_output=True, text=True,
                            timeout=TIMEOUT)
    assert result.returncode in (64, 74) and text in result.stderr


class Served:
    """A cluster whose first member serves the log, with and without TLS. Each user has the role of its name."""

    def __init__(self, folder, count):
        self.ca = Authority(folder)
        server = self.ca.issue("server")
        self.cluster = Cluster(folder, count, ["--bcrypt-cost=4", "--cert-file", server.cert, "--key-file", server.key,
                                               "--trusted-ca-file", self.ca.cert, "--client-cert-auth",
                                               "--client-allow-plaintext"])
        self.node, self.port, self.headers = self.cluster.nodes[0], free_ports(1)[0], {}
        self.audit = folder / "audit"

    def start_first(self):
        self.node.start(self.cluster.spec, [*self.cluster.arguments, "--log-listen", f"127.0.0.1:{self.port}",
                                            "--audit-log", str(self.audit)])

    def start(self):
        self.start_first()
        for node in self.cluster.nodes[1:]:
            self.cluster.start(node)
        self.cluster.wait_for_leader()
        for name, access in ("root", "READ"), ("reader", "READ"), ("writer", "WRITE"):
            self.auth("user/add", name=name, password="secret")
            self.auth("role/add", name=name)
            self.auth("role/grant", name=name, perm={"permType": access, "key": KEY})
            self.auth("user/grant", user=name, role=name)

    def auth(self, path, **request):
        with contextlib.closing(http.client.HTTPConnection(self.node.endpoint, timeout=TIMEOUT)) as connection:
            connection.request("POST", f"/v3/auth/{path}", json.dumps(request), self.headers)
            response = connection.getresponse()
            assert response.status == 200, response.read()
            return json.load(response)

    def token(self, name):
        return self.auth("authenticate", name=name, password="secret")["token"]

    def enable(self):
        self.auth("enable")
        self.headers = {"Authorization": self.token("root")}

    def tls(self, name):
        return client_context(self.ca, self.ca.issue(name))


@pytest.fixture
def served(tmp_path, request):
    served = Served(tmp_path, getattr(request, "param", 1))
    with contextlib.closing(served.cluster):
        served.start()
        yield served
        served.cluster.print_logs()


def test_requests_need_their_rights(served):
    client = LineClient(served.port)
    assert client.ask("PROP 1 open\nWAIT 9") == "CHOSEN 1 1 open"
    served.enable()
    assert client.line().startswith(NO_USER)
    for request in "PROP 2 a", "PROP 2 $1\na", "MPROP 2 2\na\nb", "GET 1", "WAIT 1", "SYNC", "STATUS", "MEMBERS", "CHANGE SETTLE":
        assert client.ask(request).startswith(NO_USER), request
    for request in "AUTH", "AUTH root secret", "AUTH a\0b", "AUTH " + "a" * 9000:
        assert client.ask(request).startswith("ERROR syntax write AUTH <token>")
    client.send(f"AUTH {served.token('writer')}\nPROP 2 b\nGET 2\nAUTH {served.token('reader')}\nPROP 3 c\nGET 2\nWAIT 9\n")
    assert [client.line() for _ in range(7)] == ["AUTHENTICATED", "CHOSEN 2 2 b", NO_READ,
                                                 "AUTHENTICATED", NO_WRITE, "ITEMS 1 2", "ITEM 2 2 n1 b"]
    served.auth("user/changepw", name="reader", password="another")
    assert "needs a new token" in client.line()

    writer = LineClient(served.port, tls=served.tls("writer"))
    assert writer.prop(1, "open") == (1, 1, b"open")
    assert writer.ask("AUTH wrong").startswith("ERROR denied the token is invalid")
    assert writer.ask("PROP 3 c").startswith(NO_USER)
    assert not is_served(served.port, served.tls("stranger"))

    assert served.node.terminate() == 0
    refusal = json.loads(served.audit.read_text().splitlines()[-1])
    assert (refusal["event"], refusal["outcome"]) == ("log_login", "refused")
    assert refusal["client"] == "%s:%d" % writer.socket.getsockname() and "wrong" not in str(refusal)
    served.start_first()
    reader = served.tls("reader")
    wait_until(lambda: is_served(served.port, reader), TIMEOUT, "the member is back")
    assert LineClient(served.port, tls=reader).ask("SYNC") == "SYNCED 2"
    assert LineClient(served.port).ask("GET 1").startswith(NO_USER)


def test_a_web_page_cannot_use_the_certificate_of_its_browser(served):
    served.enable()
    root = served.tls("root")
    for path in "/", "/" * 70000:
        browser = LineClient(served.port, tls=root)
        browser.send(f"POST {path} HTTP/1.1\r\nHost: a\r\n\r\nPROP 1 a\nQUIT\n")
        assert browser.file.read().endswith(b"not HTTP\nBYE\n")
    assert LineClient(served.port, tls=root).ask("SYNC") == "SYNCED 0"


def test_a_long_answer_ends_with_the_right(served):
    client, count = LineClient(served.port), 24
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
    for _ in range(count):
        client.prop(0, b"x" * 1000000)
    assert client.ask("GET 1 99") == f"ITEMS {count} {count}"
    served.enable()
    rest = client.file.read()
    assert rest.count(b"ITEM") < count and rest.splitlines()[-1].decode().startswith(NO_USER)


@pytest.mark.parametrize("served", [3], indirect=True)
def test_a_member_without_a_majority_gives_no_items(served):
    client, others = LineClient(served.port), served.cluster.nodes[1:]
    client.prop(1, "a")
    for node in others:
        node.kill()
    client.send("GET 1\n")
    observer = LineClient(served.port)
    wait_until(lambda: observer.status()["under_way"] == "1", TIMEOUT, "the GET waits")
    served.cluster.start(others[0])
    assert [client.line(), client.line()] == ["ITEMS 1 1", "ITEM 1 1 n1 a"]

    served.cluster.start(others[1])
    served.cluster.wait_for_leader()
    served.enable()
    for node in others:
        node.kill()
    for request in "GET 1", "SYNC":  # requests without a user are refused at once, even without a quorum
        assert client.ask(request).startswith(NO_USER)

# SPDX-License-Identifier: MIT
"""test_gateway_streams.py -- methods that answer with a stream, as JSON: a line for each object, and what becomes of clients
that leave; and that every path of etcd's gateway is there."""
import base64
import hashlib
import http.client
import json
import signal

import pytest

import h2
from test_gateway import Web, text
from test_metrics import read
from wait import wait_until


class Stream:
    """A POST whose answer is read line by line."""

    def __init__(self, server, path, body, headers=None):
        self.connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=30)
        self.connection.request("POST", path, json.dumps(body), headers or {})
        self.response = self.connection.getresponse()
        assert self.response.headers["Transfer-Encoding"] == "chunked"
        assert self.response.headers["Content-Type"] == "application/json"
        assert self.response.headers["Grpc-Metadata-Content-Type"] == "application/grpc"

    def next(self):
        """The next object; None at the end."""
        line = self.response.readline()
        assert not line or line.endswith(b"\n")
        return json.loads(line) if line else None

    def close(self):
        self.connection.sock.close() if self.connection.sock else None
        self.response.close()


def test_keep_alive(server):
    web = Web(server)
    web.good("/v3/lease/grant", {"ID": 7, "TTL": 100})
    stream = Stream(server, "/v3/lease/keepalive", {"ID": 7})
    answer = stream.next()["result"]
    assert (answer["ID"], answer["TTL"]) == ("7", "100")
    assert set(answer["header"]) == {"cluster_id", "member_id", "revision", "raft_term"}
    assert stream.next() is None
    stream = Stream(server, "/v3beta/lease/keepalive", {"ID": "8"})
    answer = stream.next()["result"]
    assert answer["ID"] == "8" and "TTL" not in answer
    assert stream.next() is None


def test_snapshot(server):
    web = Web(server)
    value = bytes(range(256)) * 500
    for number in range(5):
        web.good("/v3/kv/put", {"key": text(b"k%d" % number), "value": text(value)})
    stream, parts, rest = Stream(server, "/v3/maintenance/snapshot", {}), [], None
    while (answer := stream.next()) is not None:
        part = answer["result"]
        parts.append(base64.b64decode(part.get("blob", "")))
        left = int(part.get("remaining_bytes", 0))
        assert rest is None or left <= rest
        rest = left
    assert rest == 0
    assert len(parts[-1]) == 32
    assert hashlib.sha256(b"".join(parts[:-1])).digest() == parts[-1]
    assert sum(map(len, parts)) % 512 == 32


def test_observe(server):
    web = Web(server)
    web.good("/v3/lease/grant", {"ID": 7, "TTL": 100})
    stream = Stream(server, "/v3/election/observe", {"name": text(b"e")})
    leader = web.good("/v3/election/campaign", {"name": text(b"e"), "lease": 7, "value": text(b"one")})["leader"]
    assert stream.next()["result"]["kv"]["value"] == text(b"one")
    web.good("/v3/election/proclaim", {"leader": leader, "value": text(b"two")})
    assert stream.next()["result"]["kv"]["value"] == text(b"two")
    stream.close()


def test_an_error_is_a_line(start):
    server = start("held=1", "timeout=300")
    connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=30)
    connection.request("POST", "/v3/lease/keepalive", '{"ID": 7}')
    answer = json.loads(connection.getresponse().read())
    assert answer["error"]["grpc_code"] == answer["error"]["code"] == 14
    assert answer["error"]["http_code"] == 503
    assert answer["error"]["message"] == "etcdserver: request timed out"
    assert answer["error"]["http_status"] == "Service Unavailable"


@pytest.mark.parametrize("reads", [True, False])
def test_the_error_waits_for_a_client_that_is_behind(start, reads):
    server = start("election=50")
    web = Web(server)
    for number in range(8):
        web.good("/v3/kv/put", {"key": text(b"k%d" % number), "value": text(bytes(1_000_000))})
    keys = {"key": text(b"k"), "range_end": text(b"l")}
    stream = Stream(server, "/v3/watch", {"create_request": {**keys, "prev_kv": True}}, {"Grpc-Metadata-Hasleader": "true"})
    assert stream.next()["result"]["created"]
    web.good("/v3/kv/deleterange", keys)
    assert stream.response.peek(1)
    server.process.send_signal(signal.SIGUSR1)
    wait_until(lambda: read(server)["grpc_server_handled_total"].value(grpc_method="Watch") == 1, 20, "the watch fails")
    if reads:
        assert len(stream.next()["result"]["events"]) == 8
        assert [line["error"]["message"] for line in iter(stream.next, None)] == ["etcdserver: no leader"]
    stream.close()


@pytest.mark.parametrize("path, body, service", [
    ("/v3/watch", {"create_request": {"key": "YQ=="}}, "Watch"),
    ("/v3/election/observe", {"name": "YQ=="}, "Observe"),
    ("/v3/lease/keepalive", {"ID": 7}, "LeaseKeepAlive"),
])
def test_clients_that_leave(start, path, body, service):
    """A stream without an end is given up with its client; nothing of it stays."""
    held = service == "LeaseKeepAlive"  # which ends by itself as soon as it is answered
    server = start(*(["held=1", "timeout=60000"] if held else []))
    counters = lambda: read(server)
    for _ in range(20):
        connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=30)
        connection.request("POST", path, json.dumps(body))
        connection.getresponse()
        connection.sock.close() if connection.sock else None
        connection.close()
    wait_until(lambda: counters()["grpc_server_started_total"].value(grpc_method=service) == 20, 20, "they came")
    wait_until(lambda: counters()["grpc_server_handled_total"].value(grpc_method=service) == 20, 20, "they are gone")
    wait_until(lambda: counters()["decree_client_http1_connections"].value() <= 2, 20, "and their connections")
    assert counters()["etcd_debugging_mvcc_watcher_total"].value() == 0


@pytest.mark.parametrize("path", ["/v3/lease/keepalive", "/v3/watch", "/v3/election/observe", "/v3/maintenance/snapshot"])
@pytest.mark.parametrize("body", [b"", b"{", b"[]", b"7", b"null", b"{}{}", b'{"ID":"x"}', b'{"create_request":7}', b"\xff\0",
                                  b'{"create_request":{"key":"*"}}', b'{"name":{}}', b"[" * 10_000])
def test_hostile_bodies(server, path, body):
    connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=30)
    connection.request("POST", path, body)
    response = connection.getresponse()
    assert response.status in (200, 400)
    if response.status == 400:
        assert json.loads(response.read())["code"] == 3
    connection.sock.close() if connection.sock else None
    assert Web(server).get("/version")[0] == 200


PATHS = """kv/range kv/put kv/deleterange kv/txn kv/compaction watch lease/grant lease/revoke lease/keepalive lease/timetolive
lease/leases kv/lease/revoke kv/lease/timetolive kv/lease/leases cluster/member/add cluster/member/remove cluster/member/update
cluster/member/list cluster/member/promote maintenance/alarm maintenance/status maintenance/defragment maintenance/hash
maintenance/hashkv maintenance/snapshot maintenance/transfer-leadership maintenance/downgrade auth/enable auth/disable
auth/status auth/authenticate auth/user/add auth/user/get auth/user/list auth/user/delete auth/user/changepw auth/user/grant
auth/user/revoke auth/role/add auth/role/get auth/role/list auth/role/delete auth/role/grant auth/role/revoke lock/lock
lock/unlock election/campaign election/proclaim election/leader election/observe election/resign""".split()


@pytest.mark.parametrize("version", ["v3", "v3beta"])
def test_every_path_is_there(server, version):
    """Only a path that has a method reads the body, and refuses a malformed one."""
    web = Web(server)
    for path in PATHS:
        status, answer = web.post(f"/{version}/{path}", b"{")
        assert (status, answer["code"]) == (400, 3), path
        assert web.ask("GET", f"/{version}/{path}")[0] == 405, path


@pytest.mark.parametrize("path", ["/v3alpha/kv/put", "/v3/kv/putt", "/v3/", "/v3/kv", "/v4/kv/put", "/v3beta", "/v3//kv/put",
                                  "/V3/kv/put", "/v3/kv/rangestream", "/v3/kv/put/"])
def test_other_paths(server, path):
    assert Web(server).ask("POST", path, "{}")[0] == 404


# ---- large answers that their clients do not read ----

KEYS = [b"%02d" % number * 100_000 for number in range(60)]


def ask_without_reading(server, path, body):
    """Returns a connection of HTTP/2 on which the answer has filled the window and the server's buffer, and its frames."""
    client = h2.Connection(server.port)
    client.send(h2.get(1, path, method="POST", ends=False) + h2.frame(h2.DATA, h2.END_STREAM, 1, json.dumps(body).encode()))
    frames = client.wait_for(lambda kind, *_: kind == h2.DATA)
    for _ in range(20):  # Each ping takes a turn of the server's loop, and each turn writes a part of the answer.
        client.send(h2.frame(h2.PING, 0, 0, bytes(8)))
        frames += client.wait_for(lambda kind, *_: kind == h2.PING)
    return client, frames


def read_to_the_end(client):
    client.send(b"".join(h2.frame(h2.WINDOW_UPDATE, 0, stream, (1 << 30).to_bytes(4, "big")) for stream in (0, 1)))
    return client.wait_for(lambda kind, flags, *_: kind == h2.RST_STREAM or (kind == h2.DATA and flags & h2.END_STREAM))


def test_a_large_answer_waits_for_a_slow_reader_and_ends_with_one_that_leaves(server):
    """The server would not end after the test if it still had the answer of the client that has left."""
    web = Web(server)
    web.good("/v3/lease/grant", {"ID": 7, "TTL": 3600})
    for key in KEYS:
        web.good("/v3/kv/put", {"key": text(key), "lease": 7})
    request = "/v3/lease/timetolive", {"ID": 7, "keys": True}
    slow, frames = ask_without_reading(server, *request)
    ask_without_reading(server, *request)[0].socket.close()
    with slow:
        answer = b"".join(payload for kind, _, _, payload in frames + read_to_the_end(slow) if kind == h2.DATA)
    assert sorted(map(base64.b64decode, json.loads(answer)["keys"])) == KEYS

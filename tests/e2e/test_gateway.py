# SPDX-License-Identifier: MIT
"""test_gateway.py -- the client port as HTTP/1.1, over a cluster, by curl and by OpenStack's client of the gateway."""
import base64
import contextlib
import http.client
import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from wait import wait_until


def curl(node, path, body=None):
    """The status and the text."""
    address = node.endpoint if path == "/metrics" else node.entrance
    command = ["curl", "-s", "-m", "20", "--noproxy", "*", "-w", "\n%{http_code}", f"http://{address}{path}"]
    if body is not None:
        command += ["-d", body]
    text = subprocess.run(command, check=True, capture_output=True, text=True, timeout=30).stdout
    answer, status = text.rsplit("\n", 1)
    return int(status), answer


def connect(node):
    from etcd3gw.client import Etcd3Client
    host, port = node.entrance.split(":")
    client = Etcd3Client(port=port, host=host, timeout=20, api_path="/v3/")
    client.session.trust_env = False  # no proxy
    return client


def test_curl_at_each_node(shared):
    for node in shared.nodes:
        status, answer = curl(node, "/v3/kv/put", '{"key": "Y2l0eQ==", "value": "T3Nsbw=="}')
        assert status == 200 and "revision" in json.loads(answer)["header"]
        for other in shared.nodes:
            status, answer = curl(other, "/v3/kv/range", '{"key": "Y2l0eQ=="}')
            assert json.loads(answer)["kvs"][0]["value"] == "T3Nsbw=="
        assert curl(node, "/version")[0] == 200
        assert curl(node, "/health") == (200, '{"health":"true","reason":""}')
        assert curl(node, "/readyz")[0] == 200
    assert sum("\netcd_server_is_leader 1\n" in curl(node, "/metrics")[1] for node in shared.nodes) == 1


@pytest.mark.direct
def test_health_without_a_quorum(cluster):
    left = cluster.nodes[0]
    for node in cluster.nodes[1:]:
        node.kill()
    wait_until(lambda: curl(left, "/health")[0] == 503, 60, "the node that is left notices")
    assert curl(left, "/health?serializable=true")[0] == 200
    assert curl(left, "/livez") == (200, "ok\n")
    with ThreadPoolExecutor() as pool:  # Each of these waits for a timeout of the node.
        health, ready, put = pool.map(curl, [left] * 3, ["/health", "/readyz", "/v3/kv/put"], [None, None, '{"key": "YQ=="}'])
    assert '"health":"false"' in health[1]
    assert ready[0] == put[0] == 503
    assert json.loads(put[1])["code"] == 14
    cluster.start(*cluster.nodes[1:])
    wait_until(lambda: curl(left, "/health")[0] == 200, 60, "there is a quorum again")


def test_etcd3gw(shared):
    from etcd3gw.exceptions import Etcd3Exception
    first, second = connect(shared.nodes[0]), connect(shared.nodes[1])
    value = os.urandom(10_000)
    assert first.put(b"\x00\xff/bytes", value)
    assert second.get(b"\x00\xff/bytes") == [value]
    assert first.create("user/1", "a")
    assert not second.create("user/1", "b")
    assert second.replace("user/1", "a", "c")
    assert not first.replace("user/1", "a", "d")
    first.put("user/2", "z")
    rows = second.get_prefix("user/", sort_order="descend", sort_target="key")
    assert [(value, row["key"], row["version"]) for value, row in rows] == [(b"z", b"user/2", "1"), (b"c", b"user/1", "2")]
    assert first.delete("user/2")
    assert not second.delete("user/2")
    assert second.delete_prefix("user/")
    assert first.get_prefix("user/") == []
    assert first.status()["version"] == "3.7.0"
    assert len(second.members()) == 3
    with pytest.raises(Etcd3Exception):
        first.get("x", revision=10_000)


def test_etcd3gw_watches(shared):
    client = connect(shared.nodes[0])
    events, cancel = client.watch_prefix("w/")
    client.put("w/1", "a")
    client.put("else", "x")
    client.delete("w/1")
    event = next(events)
    assert (event["kv"]["key"], event["kv"]["value"]) == (b"w/1", b"a")
    assert next(events)["type"] == "DELETE"
    cancel()


def open_watch(address, stack):
    """Returns the lines of a watch of the key "a", once it is created."""
    connection = http.client.HTTPConnection(address, timeout=30)
    stack.callback(connection.close)
    connection.request("POST", "/v3/watch", '{"create_request": {"key": "YQ=="}}')
    lines = connection.getresponse()
    assert json.loads(lines.readline())["result"]["created"]
    return lines


def test_an_event_arrives_without_a_later_one(shared):
    with contextlib.ExitStack() as stack:
        lines = open_watch(shared.nodes[0].entrance, stack)
        for size in (100, 3500, 20_000, 1_000_000):
            shared.nodes[0].client.put(b"a", bytes(size))
            assert base64.b64decode(json.loads(lines.readline())["result"]["events"][0]["kv"]["value"]) == bytes(size)


@pytest.mark.direct
def test_pages_and_names_of_hosts(make_cluster):
    cluster = make_cluster(1, ["--cors", "http://page.example", "--host-whitelist", "127.0.0.1,known.example"]).started()
    address = f"http://{cluster.nodes[0].endpoint}/version"
    ask = lambda *headers: subprocess.run(["curl", "-s", "-i", "-m", "20", "--noproxy", "*", *headers, address], check=True,
                                          capture_output=True, text=True, timeout=30).stdout
    assert "Access-Control-Allow-Origin: http://page.example\n" in ask("-H", "Origin: http://page.example")
    assert ask("-H", "Origin: http://other.example").startswith("HTTP/1.1 403 ")
    assert ask("-H", "Host: known.example:1234").startswith("HTTP/1.1 200 ")
    assert ask("-H", "Host: evil.example").startswith("HTTP/1.1 421 ")

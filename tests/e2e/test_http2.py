# SPDX-License-Identifier: MIT
"""test_http2.py -- the gateway, health and metrics over HTTP/2, by curl, with and without TLS."""
import base64
import json
import os
import socket
import subprocess

import pytest

from wait import wait_until

KEY = "aw=="


class Curl:
    def __init__(self, make_cluster, has_tls, *arguments):
        cluster = make_cluster(1, list(arguments))
        self.flags = cluster.with_tls().tls_flags if has_tls else ["--http2-prior-knowledge"]
        self.node = cluster.started().nodes[0]
        self.url = f"{'https' if has_tls else 'http'}://{self.node.endpoint}"

    def command(self, path, *more):
        return ["curl", "-sSN", "-m", "30", "--noproxy", "*", *self.flags, *more, self.url + path]

    def ask(self, path, *more, body=None):
        """Sends a request by curl, and returns the status and the body."""
        more += ("-w", "\n%{http_version}\n%{http_code}") + (("-d", "@-") if body else ())
        text, version, status = subprocess.check_output(self.command(path, *more), input=body, text=True).rsplit("\n", 2)
        assert version == "2"
        return int(status), text

    def call(self, path, **request):
        status, text = self.ask("/v3/" + path, body=json.dumps(request))
        assert status == 200, text
        return json.loads(text)

    def begin(self, path, **request):
        return subprocess.Popen(self.command("/v3/" + path, "-d", json.dumps(request)), stdout=subprocess.PIPE)


@pytest.mark.parametrize("has_tls", [False, True])
def test_routes(make_cluster, has_tls):
    curl = Curl(make_cluster, has_tls, "--cors", "http://page.example", "--host-whitelist", "127.0.0.1")
    assert curl.ask("/health") == (200, '{"health":"true","reason":""}')
    assert curl.ask("/readyz") == (200, "ok\n")
    assert "\netcd_server_is_leader 1\n" in curl.ask("/metrics")[1]
    assert "allow-origin: http://page.example\n" in curl.ask("/version", "-I", "-H", "Origin: http://page.example")[1]
    assert curl.ask("/v3/kv/put", "-X", "OPTIONS") == (200, "")
    assert curl.ask("/version", "-H", "Host: other.example")[0] == (200 if has_tls else 421)
    assert curl.ask("/v3/kv/put", body="x" * 5_000_000)[0] == 413
    value = base64.b64encode(os.urandom(1_200_000)).decode()
    curl.call("kv/put", key=KEY, value=value)
    assert curl.call("kv/range", key=KEY)["kvs"][0]["value"] == value
    with curl.begin("watch", create_request={"key": KEY}) as watch:
        assert json.loads(watch.stdout.readline())["result"]["created"]
        curl.call("kv/deleterange", key=KEY)
        assert json.loads(watch.stdout.readline())["result"]["events"][0]["type"] == "DELETE"
        assert curl.node.terminate() == 0
        assert json.loads(watch.stdout.readline())["error"]["message"] == "etcdserver: server stopped"


def test_waiting_calls(make_cluster):
    curl = Curl(make_cluster, False)

    def wait_for_keys(count):
        wait_until(lambda: curl.call("kv/range", key="AA==", range_end="AA==")["count"] == str(count), 30, f"{count} keys")

    locks = [{"name": KEY, "lease": curl.call("lease/grant", TTL=600)["ID"]} for _ in range(3)]
    held = curl.call("lock/lock", **locks[0])
    with curl.begin("lock/lock", **locks[1]) as leaving, curl.begin("lock/lock", **locks[2]) as waiting:
        wait_for_keys(3)
        leaving.kill()
        wait_for_keys(2)
        curl.call("lock/unlock", key=held["key"])
        assert json.load(waiting.stdout)["key"] != held["key"]


def test_the_gateway_takes_no_common_name(make_cluster):
    curl = Curl(make_cluster, True, "--bcrypt-cost", "4")
    curl.call("auth/user/add", name="root", password="secret")
    curl.call("auth/user/grant", user="root", role="root")
    curl.call("auth/enable")
    status, text = curl.ask("/v3/kv/range", body=json.dumps({"key": KEY}))
    assert status == 400 and text.startswith("CommonName of client")
    assert curl.ask("/health")[0] == 200


def test_silent_clients_are_pinged_and_dropped_unless_they_answer(make_cluster):
    node = make_cluster(1, ["--grpc-keepalive-interval", "1s", "--grpc-keepalive-timeout", "3s"]).started().nodes[0]
    host, port = node.endpoint.split(":")
    with socket.create_connection((host, int(port)), 60) as client, client.makefile("rb") as frames:
        def await_ping():
            while head := frames.read(9):
                payload = frames.read(int.from_bytes(head[:3], "big"))
                if head[3:5] == b"\x06\x00":
                    return payload
            return None

        client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0\0\0\x04\0\0\0\0\0")
        client.sendall(b"\0\0\x08\x06\x01\0\0\0\0" + await_ping())
        assert await_ping() is not None
        assert await_ping() is None
    assert "has not answered a ping" in node.text_of_log()

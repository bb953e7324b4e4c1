# SPDX-License-Identifier: MIT
"""test_gateway_requests.py -- large JSON requests, which the gateway converts on another thread."""
import http.client
import json
import signal
import socket
import struct

import pytest

from h2 import DATA, END_STREAM, HEADERS, RST_STREAM, Connection, frame, get
from test_gateway import Web, text

PUT = ("/v3/kv/put", {"key": "YQ=="})
WATCH = ("/v3/watch", {"create_request": {"key": "YQ=="}})
LOCK = ("/v3/lock/lock", {"name": "bA=="})
MIDDLING, LARGE = 2000, 20_000


def padded(request, numbers):
    """The gateway parses an unknown field before it ignores it, and numbers take long."""
    return json.dumps({**request, "padding": [1] * numbers}).encode()


def post2(stream, path, request, numbers):
    body = padded(request, numbers)
    return get(stream, path, method="POST", ends=False) + b"".join(
        frame(DATA, 0, stream, body[at:at + 16384]) for at in range(0, len(body), 16384))


def ends(*streams):
    return b"".join(frame(DATA, END_STREAM, stream) for stream in streams)


def post1(server, path, request, numbers, times=1):
    body = padded(request, numbers)
    client = socket.create_connection(("127.0.0.1", server.port), timeout=30)
    client.sendall(b"POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s" % (path.encode(), len(body), body) * times)
    return client


def next_head(client):
    _, _, stream, head = client.wait_for(lambda kind, *_: kind == HEADERS)[-1]
    return stream, head[":status"]


def occupy(client, first=PUT):
    """Returns when the body of stream 1 is being converted, and those of 3, 5 and 7 wait."""
    client.send(post2(1, *first, LARGE) + post2(3, *PUT, MIDDLING) + post2(5, *WATCH, MIDDLING) + post2(7, *LOCK, MIDDLING) +
                ends(1, 3, 5, 7) + get(9, "/version"))
    client.wait_for_end(9)


def drain(server):
    for numbers in (LARGE, MIDDLING):
        Web(server).good(PUT[0], padded(PUT[1], numbers))


def test_the_loop_serves_others_during_a_conversion(server):
    """A faulty body is refused as soon as it is parsed, so the order of the answers shows who has waited."""
    with Connection(server.port) as client:
        client.send(b"".join(post2(stream, PUT[0], {"key": 1}, LARGE) for stream in (1, 3, 5)) + ends(1, 3, 5) +
                    get(7, "/version"))
        heads = [next_head(client) for _ in range(4)]
    assert heads.index((7, "200")) < heads.index((5, "400"))


def test_the_size_changes_no_answer(server):
    web, value = Web(server), text(bytes(range(256)) * 400)
    web.good("/v3/kv/put", {"key": "YQ==", "value": value})
    assert web.good("/v3/kv/range", padded({"key": "YQ=="}, MIDDLING))["kvs"][0]["value"] == value
    assert "key" in web.good(LOCK[0], padded(LOCK[1], MIDDLING))
    for path in (PUT[0], WATCH[0], LOCK[0]):
        for body in ('{"key": 1, "create_request": 1, "name": 1}', "{]", "[]"):
            assert web.post(path, body + " " * 5000) == web.post(path, body)


@pytest.mark.parametrize("body, status", [(PUT[1], 200), ({"key": 1}, 400)])
def test_pipelined_puts_are_answered_after_a_half_close(server, body, status):
    with post1(server, PUT[0], body, MIDDLING, times=3) as client:
        client.shutdown(socket.SHUT_WR)
        assert client.makefile("rb").read().count(b"HTTP/1.1 %d" % status) == 3


@pytest.mark.parametrize("call", [WATCH, LOCK])
def test_a_half_close_ends_a_lasting_call(server, call):
    Web(server).good(*LOCK)
    with post1(server, *call, LARGE) as client:
        client.shutdown(socket.SHUT_WR)
        client.makefile("rb").read()
    drain(server)


def test_watches_with_large_bodies_do_not_block_their_connection(server):
    with Connection(server.port) as client:
        for stream in range(1, 81, 2):
            client.send(post2(stream, *WATCH, MIDDLING) + ends(stream))
            assert next_head(client) == (stream, "200")


@pytest.mark.parametrize("first", [PUT, WATCH])
def test_clients_of_http2_leave(server, first):
    with Connection(server.port) as client:
        occupy(client, first)
        client.send(b"".join(frame(RST_STREAM, 0, stream, (8).to_bytes(4, "big")) for stream in (1, 3, 5, 7)))
        drain(server)
        client.put(11)
    with Connection(server.port) as client:
        occupy(client, first)
    drain(server)


def test_clients_of_http1_leave(server):
    clients = [post1(server, *call, LARGE) for call in (PUT, PUT, WATCH, LOCK, PUT)]
    http.client.HTTPResponse(clients[0]).begin()
    for client in clients:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()
    drain(server)


@pytest.mark.parametrize("clients_stay", [False, True])
def test_the_server_stops_meanwhile(server, clients_stay):
    clients = [post1(server, *call, LARGE) for call in (PUT, WATCH, LOCK) * 3]
    with Connection(server.port) as client:
        occupy(client)
        server.process.send_signal(signal.SIGTERM)
        if not clients_stay:
            for each in (client.socket, *clients):
                each.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                each.close()
        assert server.process.wait(20) == 0
    server.stop = lambda: None


def test_clients_beyond_the_budget_wait(start):
    server = start("budget=400000")
    for client in [post1(server, *PUT, LARGE) for _ in range(8)]:
        with client:
            assert client.makefile("rb").readline() == b"HTTP/1.1 200 OK\r\n"

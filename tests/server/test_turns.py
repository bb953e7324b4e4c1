# SPDX-License-Identifier: MIT
"""test_turns.py -- many requests that arrive together are spread over turns of the loop, so that other clients pass them."""
import contextlib
import json
import os
import signal
import socket

from h2 import DATA, END_HEADERS, END_STREAM, HEADERS, Connection, frame, message, request, request_fields
from rpc import messages
from test_gateway import Web

METRICS = b"HEAD /metrics HTTP/1.1\r\nHost: x\r\n\r\n"


def post(path, body):
    return b"POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s" % (path, len(body), body)


@contextlib.contextmanager
def in_one_turn(server):
    """The server finds all that is sent in this block at once, in the order of the sending."""
    server.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
    try:
        yield
    finally:
        server.process.send_signal(signal.SIGCONT)


def accepted(server):
    client = socket.create_connection(("127.0.0.1", server.port), timeout=60)
    client.sendall(METRICS)
    assert client.recv(65536).endswith(b"\r\n\r\n")
    return client


def rest_of(client):
    client.shutdown(socket.SHUT_WR)
    return client.makefile("rb").read()


def test_a_put_passes_the_pipelined_requests_of_another_connection(server):
    with accepted(server) as greedy, accepted(server) as modest:
        with in_one_turn(server):
            greedy.sendall(METRICS * 200 + post(b"/v3/kv/put", b'{"key": "Zw=="}'))
            modest.sendall(post(b"/v3/kv/put", b'{"key": "bQ=="}'))
        assert rest_of(greedy).count(b"HTTP/1.1 200") == 201
        assert json.loads(rest_of(modest).split(b"\r\n\r\n")[1])["header"]["revision"] == "2"


def test_a_lasting_call_ends_if_its_client_leaves_while_it_waits_for_its_turn(server):
    Web(server).good("/v3/lock/lock", {"name": "bA=="})
    with accepted(server) as client:
        with in_one_turn(server):
            client.sendall(METRICS * 200 + post(b"/v3/lock/lock", b'{"name": "bA=="}'))
            client.shutdown(socket.SHUT_WR)
        assert client.makefile("rb").read().count(b"HTTP/1.1 200") == 200


def test_a_call_passes_the_many_messages_of_a_stream(server):
    """The last of the messages is faulty, and ends its stream. So the order of the two ends shows who has waited."""
    harmless = message(messages.WatchRequest(cancel_request={"watch_id": 9}).SerializeToString())
    with Connection(server.port) as client:
        client.put(1)
        with in_one_turn(server):
            client.send(frame(HEADERS, END_HEADERS, 3, request_fields("/etcdserverpb.Watch/Watch")) +
                        frame(DATA, 0, 3, harmless * 1800) * 2 + frame(DATA, 0, 3, message(b"\xff")) +
                        request(5, "/etcdserverpb.Maintenance/Status", message(b"")))
        ends = [client.wait_for(lambda kind, flags, *_: kind == HEADERS and flags & END_STREAM)[-1][2] for _ in range(2)]
    assert ends == [5, 3]

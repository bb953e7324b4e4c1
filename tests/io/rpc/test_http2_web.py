# SPDX-License-Identifier: MIT
"""test_http2_web.py -- the routes of HTTP/1.1 over HTTP/2, frame by frame."""
import signal
import subprocess

import pytest

import h2
from h2 import DATA, END_HEADERS, END_STREAM, HEADERS, RST_STREAM, Connection, frame, get

INTERNAL_ERROR = (2).to_bytes(4, "big")
CANCEL = (8).to_bytes(4, "big")


@pytest.fixture
def client(server):
    with Connection(server.port) as connection:
        yield connection


def answer(client, stream):
    """Waits for the answer on this stream, and returns its status and its body."""
    frames = client.wait_for(lambda kind, flags, id, _: id == stream and kind in (DATA, HEADERS) and flags & END_STREAM)
    head, *body = [payload for kind, _, id, payload in frames if id == stream and kind in (DATA, HEADERS)]
    return int(head[":status"]), b"".join(body)


def ask(client, stream, *arguments, **options):
    client.send(get(stream, *arguments, **options))
    return answer(client, stream)


def wait_for(client, wanted, stream):
    return client.wait_for(lambda kind, _, id, __: (kind, id) == (wanted, stream))[-1][3]


def reset(stream):
    return frame(RST_STREAM, 0, stream, CANCEL)


def counters(server):
    """Returns how many streams the server has seen end, and how often it was told that a stream has room."""
    with Connection(server.port) as other:
        return [int(number) for number in ask(other, 1, "/counters")[1].split()[:2]]


def test_requests(client):
    assert ask(client, 1, "/asked/a?b=c", ("x-test", "d")) == (200, b"GET /asked/a b=c d")
    assert ask(client, 3, "/header?cookie", ("cookie", "a=1"), ("x", ""), ("cookie", "b=2")) == (200, b"a=1; b=2")
    assert ask(client, 5, "/header?host", ("host", "other")) == (200, b"x")
    assert ask(client, 7, "/nothing") == (404, b"not found: /nothing\n")
    assert ask(client, 9, "/hello", method="HEAD") == ask(client, 11, "/flood?3", method="HEAD") == (200, b"")
    client.send(get(13, "/hello", method="HEAD"))
    assert client.wait_for_end(13) == {":status": "200", "content-type": "text/plain", "content-length": "5"}
    client.send(get(15, "/tick"))
    assert client.wait_for_end(15)["allow"] == "POST"


def test_grpc_keeps_its_paths_and_its_content_type(client):
    client.send(get(1, "/test.Test/Say"))
    assert client.wait_for_end(1)["grpc-message"] == "gRPC takes POST only"
    client.send(h2.request(3, "/echo"))
    assert client.wait_for_end(3)["grpc-status"] == "12"
    assert ask(client, 5, "/hello") == (200, b"hello")


def test_malformed_requests(client):
    method, path = (":method", "GET"), (":path", "/hello")
    faults = [path, (":x", "y"), (":authority", "a\0b"), ("x", "a\0b"), ("x", "a\r\n"), ("X", "a"), ("", "a"),
              ("content-length", "-1"), ("content-length", "1"), ("content-length", "9" * 30)]
    cases = [[], [method], [path], [method, (":path", "/hello\0")], [method, ("x", "y"), path], [path, ("x", "y"), method]]
    for number, pairs in enumerate(cases + [[method, path, fault] for fault in faults]):
        client.send(frame(HEADERS, END_HEADERS | END_STREAM, 2 * number + 1, h2.fields(pairs)))
        assert answer(client, 2 * number + 1)[0] == 400, pairs
    assert ask(client, 99, "/hello")[0] == 200
    client.send(frame(HEADERS, 0, 101, h2.fields([method, path, ("never", "finished")])))


def test_bodies(start):
    with Connection(start("body=10").port) as client:
        client.send(get(1, "/echo", ("expect", "100-continue"), method="POST", ends=False))
        assert wait_for(client, HEADERS, 1) == {":status": "100"}
        client.send(frame(DATA, 0, 1, b"01234") + frame(DATA, END_STREAM, 1, b"56789"))
        assert answer(client, 1) == (200, b"0123456789")
        assert ask(client, 3, "/echo", ("content-length", "11"), method="POST", ends=False)[0] == 413
        client.send(get(5, "/echo", method="POST", ends=False) + frame(DATA, END_STREAM, 5, bytes(11)))
        assert answer(client, 5)[0] == 413


def test_time_limits(start):
    server = start("request=500", "unread=1500")
    with Connection(server.port) as slow, Connection(server.port) as deaf, Connection(server.port) as quiet:
        quiet.send(get(1, "/ticks"))
        deaf.send(get(1, "/flood?1000"))
        assert ask(slow, 1, "/echo", method="POST", ends=False)[0] == 408
        assert wait_for(slow, RST_STREAM, 1) == bytes(4)
        assert wait_for(deaf, RST_STREAM, 1) == CANCEL
        assert counters(server) == [1, 0]


def test_a_stream_follows_its_reader(server):
    command = ["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", f"http://127.0.0.1:{server.port}/flood?1000"]
    assert len(subprocess.check_output(command, timeout=20)) == 10_000_000
    assert counters(server)[1] > 0


def test_a_broken_stream_is_reset_and_its_connection_stays(server, client):
    client.send(get(1, "/ticks"))
    wait_for(client, HEADERS, 1)
    client.send(get(3, "/tick", method="POST", ends=False) + frame(DATA, END_STREAM, 3, b"break"))
    assert wait_for(client, RST_STREAM, 1) == INTERNAL_ERROR
    assert ask(client, 5, "/hello") == (200, b"hello")
    assert counters(server)[0] == 1


def test_clients_reset_and_vanish(server, client):
    with Connection(server.port) as other:
        other.send(get(1, "/later?200") + get(3, "/later?200") + get(5, "/ticks"))
        wait_for(other, HEADERS, 5)
        other.send(reset(1) + reset(5) + get(7, "/hello") + reset(7) + get(9, "/ticks"))
        assert wait_for(other, HEADERS, 9)[":status"] == "200"
    assert ask(client, 1, "/later?200") == (200, b"later")
    assert counters(server)[0] == 2


def test_requests_wait_behind_unread_answers_but_grpc_does_not(start):
    with Connection(start("request=500").port) as client:
        client.send(frame(h2.SETTINGS, 0, 0, b"\0\4" + bytes(4)) + b"".join(get(id, "/hello") for id in range(1, 67, 2)) +
                    h2.request(67, "/test.Test/Say"))
        frames = client.wait_for(lambda kind, _, id, __: (kind, id) == (HEADERS, 65))
        assert [head[":status"] for kind, _, _, head in frames if kind == HEADERS] == ["200"] * 33 + ["503"]


def test_a_reset_call_counts_until_it_is_resumed(client):
    kept = range(3, 63, 2)
    client.send(get(1, "/later?1000") + b"".join(get(id, "/later?1000") for id in kept))
    assert ask(client, 63, "/hello")[0] == 200
    client.send(b"".join(map(reset, kept)) + get(65, "/later?1000") + get(67, "/hello"))
    assert client.wait_for(lambda kind, *_: kind == HEADERS)[-1][2] == 1
    assert answer(client, 67) == (200, b"hello")


def test_many_streams_of_a_connection_leave_room_for_calls(start):
    with Connection(start("unsent=1").port) as client:
        client.send(b"".join(get(id, "/flood?100") for id in range(1, 2051, 2)))
        assert wait_for(client, HEADERS, 2047)[":status"] == "200"
        assert wait_for(client, HEADERS, 2049)[":status"] == "200"
        client.send(get(2051, "/hello"))
        assert wait_for(client, HEADERS, 2051)[":status"] == "200"


def test_shutdown_lets_calls_end(server, client):
    client.send(get(1, "/later?300") + get(3, "/later?1300") + get(5, "/ticks"))
    frames = client.wait_for(lambda kind, _, id, __: id == 5)
    server.process.send_signal(signal.SIGTERM)
    server.stopped = True
    assert (DATA, END_STREAM, 1, b"later") in frames + list(iter(client.next_frame, None))
    assert server.process.wait(20) == 0

# SPDX-License-Identifier: MIT
"""test_limits.py -- limits on headers, open requests, cancellations and time: the client and the log get the reason."""
import os
import select
import signal
import time

import pytest

import h2
from h2 import DATA, END_HEADERS, HEADERS, Connection, frame
from wait import pass_time

SAY, ECHO = "/test.Test/Say", "/test.Test/Echo"


def opening(stream, path):
    return frame(HEADERS, END_HEADERS, stream, h2.request_fields(path))


def cancel(stream):
    return frame(h2.RST_STREAM, 0, stream, b"\0\0\0\x08")


def say(connection, stream, **options):
    connection.send(h2.request(stream, SAY, **options))
    assert connection.wait_for_end(stream)["grpc-status"] == "0"


def reason_of_end(connection):
    frames = connection.wait_for(lambda kind, *_: kind == h2.GOAWAY)
    assert HEADERS not in [kind for kind, *_ in frames]
    connection.wait_for_close()
    return frames[-1][3][8:].decode()


def dropped(connection, reason):
    return f'client_dropped address=127.0.0.1:{connection.socket.getsockname()[1]} reason="{reason}"\n'


@pytest.mark.parametrize("more, reason", [([("a", "b")] * 5, "more than 10 headers in one request"),
                                          ([("a", "b" * 1000)], "more than 1000 bytes of headers in one request")])
def test_headers_of_http2(start, more, reason):
    server = start("log=1", "fields=10", "header=1000")
    with Connection(server.port) as connection:
        for stream in (1, 3):
            say(connection, stream, more=[("a", "b")] * 4)
        connection.send(h2.request(5, SAY, more=more))
        assert reason_of_end(connection) == reason
        assert server.logged() == dropped(connection, reason)


def test_headers_of_http1_are_refused_before_their_end(start):
    server = start("log=1", "fields=3")
    head = b"GET /hello HTTP/1.1\r\nHost: x\r\na: b\r\nc:\r\n"
    with Connection(server.port, greet=False) as connection:
        connection.send((head + b"\r\n") * 2 + head + b"d")
        while connection.fill():
            pass
        assert [answer[:3] for answer in connection.input.split(b"HTTP/1.1 ")[1:]] == [b"200", b"200", b"431"]
        line = dropped(connection, "the request has more than 3 headers")
    assert server.logged() == line


def test_open_requests(start):
    server = start("log=1", "streams=2")
    with Connection(server.port) as connection:
        connection.send(opening(1, SAY))
        say(connection, 3)
        connection.send(opening(5, SAY) + opening(7, SAY))
        reason = reason_of_end(connection)
        assert "concurrent streams" in reason
        assert server.logged() == dropped(connection, reason)


def test_the_goaway_of_grpc_go_causes_no_warning(start):
    server = start("log=1")
    with Connection(server.port) as connection:
        say(connection, 1)
        connection.send(frame(h2.GOAWAY, 0, 0, b"\0\0\0\1\0\0\0\0"))
        connection.wait_for_close()
    assert server.logged() == ""


def drip_until_answered(connection, piece):
    for _ in range(500):
        if select.select([connection.socket], [], [], 0.02)[0]:
            return
        connection.send(piece)
    pytest.fail("the server keeps waiting")


def test_a_slow_body_ends_its_call_and_slow_headers_end_the_connection(start):
    server = start("log=1", "request=200")
    with Connection(server.port) as connection:
        connection.send(opening(1, ECHO) + frame(DATA, 0, 1, h2.message(b"early")))
        connection.wait_for(lambda kind, *_: kind == DATA)
        connection.send(opening(3, SAY) + frame(DATA, 0, 3, h2.message(bytes(1000))[:5]))
        drip_until_answered(connection, frame(DATA, 0, 3, b"x"))
        answer = connection.wait_for_end(3)
        assert (answer["grpc-status"], answer["grpc-message"]) == ("4", "decree: the request was not complete within 200 ms")
        connection.send(frame(DATA, 0, 1, h2.message(b"a stream has no limit")))
        connection.wait_for(lambda kind, *_: kind == DATA)

        connection.send(frame(HEADERS, END_HEADERS, 5, h2.fields([("a", "b" * 1000)]))[:20])
        drip_until_answered(connection, b"b")
        assert reason_of_end(connection) == "more than 200 ms for the headers of one request"


def test_a_client_may_cancel_all_of_its_calls(server):
    streams = range(1, 16000, 2)
    fields = h2.request_fields(ECHO)
    with Connection(server.port) as connection:
        connection.send(b"".join(frame(HEADERS, END_HEADERS, stream, fields) for stream in streams))
        connection.send(b"".join(map(cancel, streams)))
        say(connection, 16001)
        say(connection, 16003)


def window_update(stream, size):
    return frame(h2.WINDOW_UPDATE, 0, stream, size.to_bytes(4, "big"))


def read_answer(connection, stream, pause=lambda: None):
    """Reads an answer, and returns the size of its body. It renews the default windows in small steps, as a client with a
    small buffer does."""
    size = 0
    while True:
        got = connection.next_frame()
        assert got is not None, f"the connection has ended after {size} bytes"
        kind, flags, _, payload = got
        assert kind != h2.GOAWAY or payload[4:8] == bytes(4), payload
        if kind == HEADERS and flags & h2.END_STREAM:
            return size
        if kind == DATA:
            size += len(payload)
            steps = [min(1024, len(payload) - at) for at in range(0, len(payload), 1024)]
            assert connection.send(b"".join(window_update(0, step) + window_update(stream, step) for step in steps))
            pause()


def ask_for_one_large_answer(connection, size):
    body = h2.message(bytes(size))
    connection.send(opening(1, SAY))
    for at in range(0, len(body), 16000):
        connection.send(frame(DATA, h2.END_STREAM if at + 16000 >= len(body) else 0, 1, body[at:at + 16000]))


def test_window_updates_during_a_large_answer_are_no_flood(start):
    with Connection(start("control=100").port) as connection:
        ask_for_one_large_answer(connection, 1_000_000)
        assert read_answer(connection, 1) == 1_000_005
        connection.send(window_update(0, 1) * 1000)
        assert reason_of_end(connection) == "more than 100 frames without a request in one second"


@pytest.mark.parametrize("window, grace", [(0, 1000), (1 << 30, 10000)], ids=["beyond the grace", "in the socket"])
def test_an_answer_arrives_after_sigterm(start, window, grace):
    server = start(f"grace={grace}")
    with Connection(server.port, receive_bytes=32768) as connection:
        if window:
            connection.send(frame(h2.SETTINGS, 0, 0, b"\0\4" + window.to_bytes(4, "big")) + window_update(0, window))
        ask_for_one_large_answer(connection, 1_000_000)
        connection.wait_for(lambda kind, *_: kind == HEADERS)
        server.process.terminate()
        server.stopped = True
        assert read_answer(connection, 1, lambda: pass_time(0.002 if window else 0.025)) == 1_000_005  # a slow link
    assert server.process.wait(20) == 0


def test_a_deadline_does_not_end_before_the_clients(server):
    """The server must not end a call before the client's own deadline, or etcd's Go client would repeat the call. The hard
    case is tested: the server reads the call in a turn of its loop that began before the call was sent."""
    with Connection(server.port) as busy, Connection(server.port) as connection:
        say(busy, 1)
        say(connection, 1)
        server.process.send_signal(signal.SIGSTOP)
        os.waitpid(server.process.pid, os.WUNTRACED)
        busy.send(h2.request(3, "/test.Test/Nap"))
        connection.send(frame(h2.PING, 0, 0, bytes(8)))
        server.process.send_signal(signal.SIGCONT)
        assert server.process.stdout.readline() == "napping\n"
        pass_time(0.2)
        sent = time.monotonic()
        connection.send(frame(HEADERS, END_HEADERS, 3, h2.request_fields(ECHO, more=[("grpc-timeout", "400m")])))
        server.process.stdin.close()
        assert connection.wait_for_end(3)["grpc-status"] == "4"
        assert time.monotonic() - sent >= 0.4


def test_a_large_answer_gives_way_to_a_later_small_one(server):
    """The connection's window is used up, so both answers wait. When it opens again, the first bytes show which answer
    comes first."""
    with Connection(server.port) as connection:
        connection.send(opening(1, "/test.Test/Flood") + frame(h2.WINDOW_UPDATE, 0, 1, (1 << 30).to_bytes(4, "big")) +
                        frame(DATA, 0, 1, h2.message(b"1000")))
        received = 0
        while received < 65535:
            received += len(connection.wait_for(lambda kind, *_: kind == DATA)[-1][3])
        connection.send(h2.request(3, SAY))
        connection.wait_for(lambda kind, _, stream, __: kind == HEADERS and stream == 3)
        connection.send(frame(h2.WINDOW_UPDATE, 0, 0, (1000).to_bytes(4, "big")))
        assert [connection.wait_for(lambda kind, *_: kind == DATA)[-1][2] for _ in range(2)] == [3, 1]


def ping(connection):
    connection.send(frame(h2.PING, 0, 0, bytes(8)))
    connection.wait_for(lambda kind, *_: kind == h2.PING)


@pytest.mark.parametrize("options", [[], ["gap=3600000"]])
def test_pings_that_come_too_often(start, options):
    with Connection(start(*options).port) as connection:
        for stream in (1, 3, 5):  # each answer resets the count of pings that came too soon
            say(connection, stream)
            for _ in range(3):
                ping(connection)
        ping(connection)
        if options:
            assert reason_of_end(connection) == "too_many_pings"
        else:
            say(connection, 7)


def test_an_error_allows_a_ping_like_any_answer(start):
    """An error has no DATA frame."""
    with Connection(start("gap=3600000").port) as connection:
        for stream in range(1, 13, 2):
            connection.send(h2.request(stream, "/test.Test/Nothing"))
            assert connection.wait_for_end(stream)["grpc-status"] == "12"
            ping(connection)

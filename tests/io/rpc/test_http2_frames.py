# SPDX-License-Identifier: MIT
"""test_http2_frames.py -- the rules of RFC 9113 for frames and windows, as a client meets them."""
import socket
import struct

import pytest

import h2
from h2 import (ACK, CONTINUATION, DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, PING, RST_STREAM, SETTINGS, WINDOW_UPDATE,
                Connection, frame)

SAY = "/test.Test/Say"
PADDED, HAS_PRIORITY = 8, 32
STREAM_CLOSED, FRAME_SIZE_ERROR, COMPRESSION_ERROR = 5, 6, 9
TABLE_SIZE, FIRST_WINDOW, FRAME_SIZE = 1, 4, 5
FIELDS = h2.request_fields(SAY)
OPEN = frame(HEADERS, END_HEADERS, 1, FIELDS)
GOOD = {":status": "200", "content-type": "application/grpc", "grpc-status": "0"}


def setting(number, value):
    return frame(SETTINGS, 0, 0, struct.pack(">HI", number, value))


def more_window(stream, size):
    return frame(WINDOW_UPDATE, 0, stream, struct.pack(">I", size))


def frames_so_far(connection):
    """Returns all frames that the server has to send so far. It waits for two pings, because the server answers a ping before
    it sends the bodies of the same turn of its loop."""
    frames = []
    for _ in range(2):
        connection.send(frame(PING, 0, 0, bytes(8)))
        frames += connection.wait_for(lambda kind, *_: kind == PING)
    return frames


def body_of(frames, stream):
    return b"".join(payload for kind, _, id, payload in frames if kind == DATA and id == stream)


def test_padding_priorities_and_unknown_frames_may_be_cut_anywhere(server):
    body = h2.message(b"hello")
    with Connection(server.port) as connection:
        connection.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for cut in range(1, 200):
            stream = 2 * cut + 1
            call = (frame(0xee, 0xff, 0, b"unknown") + frame(h2.PRIORITY, 0, stream, bytes(5)) +
                    frame(HEADERS, PADDED | HAS_PRIORITY, stream, b"\3" + bytes(5) + FIELDS[:20] + bytes(3)) +
                    frame(CONTINUATION, 0, stream) + frame(CONTINUATION, END_HEADERS, stream, FIELDS[20:]) +
                    frame(DATA, PADDED, stream, b"\2" + body[:3] + bytes(2)) + frame(DATA, PADDED, stream, b"\0" + body[3:]) +
                    frame(DATA, PADDED | END_STREAM, stream, b"\4" + bytes(4)))
            connection.send(frame(PING, 0, 0, bytes(8)) + call[:cut])
            frames = connection.wait_for(lambda kind, *_: kind == PING)
            connection.send(call[cut:])
            frames += connection.wait_for(lambda kind, flags, *_: kind == HEADERS and flags & END_STREAM)
            assert body_of(frames, stream) == body and frames[-1][3] == {"grpc-status": "0"}


FAULTS = [
    (frame(DATA, 0, 0, b"x"), h2.PROTOCOL_ERROR, "lacks the number"),
    (frame(DATA, 0, 1, b"x"), h2.PROTOCOL_ERROR, "has not begun"),
    (more_window(1, 1), h2.PROTOCOL_ERROR, "has not begun"),
    (frame(HEADERS, END_HEADERS, 2, FIELDS), h2.PROTOCOL_ERROR, "odd number"),
    (frame(HEADERS, 0, 1, FIELDS) + frame(PING, 0, 0, bytes(8)), h2.PROTOCOL_ERROR, "interrupts"),
    (frame(HEADERS, 0, 1, FIELDS) + frame(CONTINUATION, END_HEADERS, 3), h2.PROTOCOL_ERROR, "interrupts"),
    (OPEN + frame(CONTINUATION, END_HEADERS, 1), h2.PROTOCOL_ERROR, "follows no headers"),
    (OPEN + frame(DATA, PADDED, 1, b"\2x"), h2.PROTOCOL_ERROR, "padding"),
    (OPEN + frame(h2.PUSH_PROMISE, END_HEADERS, 1, bytes(4)), h2.PROTOCOL_ERROR, "only a server"),
    (frame(PING, 0, 1, bytes(8)), h2.PROTOCOL_ERROR, "names a stream"),
    (frame(SETTINGS, ACK, 0), h2.PROTOCOL_ERROR, "has not got"),
    (setting(FRAME_SIZE, 100), h2.PROTOCOL_ERROR, "out of range"),
    (more_window(0, 0), h2.PROTOCOL_ERROR, "adds nothing"),
    (more_window(0, 2**31 - 1), h2.FLOW_CONTROL_ERROR, "too large"),
    (setting(FIRST_WINDOW, 2**31), h2.FLOW_CONTROL_ERROR, "too large"),
    (OPEN + frame(DATA, 0, 1, length=16385), FRAME_SIZE_ERROR, "wrong size"),
    (OPEN + frame(DATA, PADDED, 1), FRAME_SIZE_ERROR, "wrong size"),
    (frame(PING, 0, 0, bytes(7)), FRAME_SIZE_ERROR, "wrong size"),
    (frame(SETTINGS, 0, 0, bytes(5)), FRAME_SIZE_ERROR, "wrong size"),
    (frame(HEADERS, END_HEADERS, 1, b"\xff\x7f"), COMPRESSION_ERROR, "cannot be decoded"),
    (frame(HEADERS, END_HEADERS, 1, FIELDS[:-1]), COMPRESSION_ERROR, "cannot be decoded"),
]


def test_a_fault_ends_the_connection_with_its_reason(server):
    for frames, code, words in FAULTS:
        with Connection(server.port) as connection:
            connection.send(frames)
            payload = connection.wait_for(lambda kind, *_: kind == GOAWAY)[-1][3]
            assert (int.from_bytes(payload[4:8], "big"), words in payload[8:].decode()) == (code, True), payload
            assert connection.next_frame() is None


@pytest.mark.parametrize("frames, code", [
    (setting(FIRST_WINDOW, 0) + h2.request(1, SAY) + frame(DATA, 0, 1, b"x"), STREAM_CLOSED),
    (OPEN + OPEN, h2.PROTOCOL_ERROR),
    (OPEN + more_window(1, 2**31 - 1), h2.FLOW_CONTROL_ERROR),
    (frame(HEADERS, END_HEADERS, 1, h2.request_fields("/test.Test/Hold")) +
     frame(DATA, 0, 1, h2.message(bytes(16000))) * 90, h2.FLOW_CONTROL_ERROR),
], ids=["data after the end", "headers twice", "too much window", "past the window"])
def test_a_fault_of_one_stream_ends_only_that(server, frames, code):
    with Connection(server.port) as connection:
        connection.send(frames)
        assert connection.wait_for(lambda kind, *_: kind == RST_STREAM)[-1][2:] == (1, struct.pack(">I", code))
        connection.send(setting(FIRST_WINDOW, 1000) + h2.request(3, SAY))
        assert connection.wait_for_end(3) == GOOD


def test_an_answer_keeps_to_both_windows(server):
    body = h2.message(bytes(range(250)) * 64)
    with Connection(server.port) as connection:
        connection.send(setting(FIRST_WINDOW, 10) + h2.request(1, SAY, body))
        assert body_of(frames_so_far(connection), 1) == body[:10]
        connection.send(setting(FIRST_WINDOW, 4) + more_window(1, 7))
        assert body_of(frames_so_far(connection), 1) == body[10:11]
        connection.send(setting(FIRST_WINDOW, 100000))
        assert body_of(frames_so_far(connection), 1) == body[11:]
        connection.send(b"".join(h2.request(stream, SAY, body) for stream in (3, 5, 7, 9)) + h2.request(11, "/test.Test/Refuse"))
        frames = connection.wait_for(lambda kind, flags, stream, _: stream == 11) + frames_so_far(connection)
        assert sum(len(body_of(frames, stream)) for stream in (3, 5, 7, 9)) == 65535 - len(body)
        connection.send(more_window(0, 100000))
        frames += frames_so_far(connection)
        assert [body_of(frames, stream) for stream in (3, 5, 7, 9)] == [body] * 4


def test_the_usual_fields_take_one_byte_unless_the_client_has_no_table(server):
    def blocks(connection, stream):
        connection.send(h2.request(stream, SAY))
        assert connection.wait_for_end(stream) == GOOD
        return list(connection.inflater.blocks)

    with Connection(server.port) as connection:
        blocks(connection, 1)
        assert blocks(connection, 3) == [b"\x88\xbf", b"\xbe"]
        connection.send(setting(TABLE_SIZE, 0))
        literals = [b"\x88" + h2.fields([("content-type", "application/grpc")]), h2.fields([("grpc-status", "0")])]
        assert blocks(connection, 5) == [b"\x20" + literals[0], literals[1]]
        assert blocks(connection, 7) == literals


def test_long_headers_of_an_answer_continue_in_further_frames(server):
    kind = "".join(f"{number};" for number in range(8000))
    block = h2.request_fields("/echo", content_type=kind)
    with Connection(server.port) as connection:
        connection.send(frame(HEADERS, END_STREAM, 1, block[:16000]) + frame(CONTINUATION, 0, 1, block[16000:32000]) +
                        frame(CONTINUATION, END_HEADERS, 1, block[32000:]))
        assert connection.wait_for_end(1)["content-type"] == kind

# SPDX-License-Identifier: MIT
"""test_flow.py -- clients that are too fast are slowed down within one budget, and their requests succeed."""
import base64
import concurrent.futures
import gzip
import http.client
import json
import os
import selectors
import socket
import struct

import grpc
import pytest

import h2
from h2 import DATA, END_HEADERS, END_STREAM, HEADERS, Connection, frame
from rpc import messages

MIB = 1 << 20
BUDGET = 8 * MIB
KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive"


def padded(message, size):
    """Appends a field that no request has, so the request is large and the store does not grow."""
    return message + messages.Compare(range_end=bytes(size)).SerializeToString()


def peak_bytes(server):
    with open(f"/proc/{server.process.pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM")) * 1024


class Sender:
    """A client that obeys flow control, and sends its streams in turns, as gRPC does."""

    def __init__(self, port, count, body, head):
        self.connection = Connection(port, greet=False)
        self.connection.send(h2.PREFACE + frame(h2.SETTINGS, 0, 0))
        self.body, self.head, self.count = memoryview(body), head, count
        self.initial, self.window = 65535, 65535
        self.sent, self.credit = {}, {}  # for each stream that is not completely sent
        self.ends, self.out, self.is_narrow = {}, bytearray(), False

    def take(self, kind, flags, stream, payload):
        if kind == h2.SETTINGS and not flags & h2.ACK:
            self.initial = dict(struct.iter_unpack(">HI", payload)).get(4, self.initial)
            self.is_narrow |= self.initial < 65535
            self.out += frame(h2.SETTINGS, h2.ACK, 0)
            for id in range(1, 2 * self.count, 2) if not self.credit else ():
                self.out += frame(HEADERS, END_HEADERS, id, self.head)
                self.sent[id] = self.credit[id] = 0
        elif kind == h2.WINDOW_UPDATE and stream == 0:
            self.window += int.from_bytes(payload, "big")
        elif kind == h2.WINDOW_UPDATE:
            self.credit[stream] += int.from_bytes(payload, "big")
        elif kind == HEADERS and ("grpc-status" in payload or "content-length" in payload):
            self.ends[stream] = payload.get("grpc-status") or payload[":status"]
        elif kind == DATA and payload:
            self.out += frame(h2.WINDOW_UPDATE, 0, 0, struct.pack(">I", len(payload)))
        elif kind == h2.RST_STREAM:
            self.ends.setdefault(stream, f"reset {int.from_bytes(payload, 'big')}")
            self.sent.pop(stream, None)
        assert kind != h2.GOAWAY, payload

    def read(self):
        assert self.connection.fill(), "the server has closed the connection"
        while len(self.connection.input) >= 9 + int.from_bytes(self.connection.input[:3], "big"):
            self.take(*self.connection.next_frame())

    def prepare(self):
        for id, at in list(self.sent.items()):
            if len(self.out) > MIB or self.window <= 0:
                break
            size = min(16384, len(self.body) - at, self.window, self.initial + self.credit[id] - at)
            if size > 0:
                is_last = at + size == len(self.body)
                self.out += frame(DATA, END_STREAM if is_last else 0, id, self.body[at:at + size])
                self.window -= size
                del self.sent[id]
                if not is_last:
                    self.sent[id] = at + size


def run(senders, until=None):
    """Runs the senders until all their streams have ended, or until until() is true. Returns the set of the ways in which
    they ended."""
    with selectors.DefaultSelector() as selector:
        for sender in senders:
            selector.register(sender.connection.socket, selectors.EVENT_READ, sender)
        while not (until() if until else all(len(sender.ends) == sender.count for sender in senders)):
            events = selector.select(30)
            assert events, "nothing moves"
            for key, mask in events:
                sender = key.data
                if mask & selectors.EVENT_READ:
                    sender.read()
                if mask & selectors.EVENT_WRITE:
                    del sender.out[:key.fileobj.send(sender.out)]
                sender.prepare()
                selector.modify(key.fileobj, selectors.EVENT_READ | (selectors.EVENT_WRITE if sender.out else 0), sender)
    return {end for sender in senders for end in sender.ends.values()}


def large_puts(server, count, size, path=h2.PUT):
    return Sender(server.port, count, h2.message(padded(h2.PUT_BODY, size)), h2.request_fields(path))


@pytest.fixture
def tight(start, monkeypatch):
    """A server with a small budget. Its memory may grow by the budget, and by a little for each connection and stream."""
    monkeypatch.setenv("ASAN_OPTIONS", os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=1")
    server = start(f"budget={BUDGET}")
    assert run([large_puts(server, 1, 1_000_000)]) == {"0"}
    before = peak_bytes(server)
    yield server
    with open(f"/proc/{server.process.pid}/exe", "rb") as file:
        has_sanitizer = b"__asan_init" in file.read()
    print(f"the server has grown by {peak_bytes(server) - before} bytes")
    assert peak_bytes(server) - before < (12 if has_sanitizer else 2.5) * BUDGET


@pytest.mark.parametrize("connections, streams, size",
                         [(1, 100, 1_000_000), (1, 2000, 30_000), (100, 1, 1_000_000), (30, 30, 100_000)])
def test_streams_in_turns(tight, connections, streams, size):
    assert run([large_puts(tight, streams, size) for _ in range(connections)]) == {"0"}


def test_the_grpc_of_google(tight):
    request = padded(h2.PUT_BODY, 1_000_000)
    with grpc.insecure_channel(f"127.0.0.1:{tight.port}") as channel:
        calls = [channel.unary_unary(h2.PUT).future(request, timeout=100) for _ in range(100)]
        renewals = [padded(bytes([8, lease]), lease % 3 * 100_000) for lease in range(1, 60)]
        answers = channel.stream_stream(KEEP_ALIVE)(iter(renewals), timeout=100)
        assert [messages.LeaseKeepAliveResponse.FromString(answer).ID for answer in answers] == list(range(1, 60))
        assert {call.code() for call in calls} == {grpc.StatusCode.OK}


def test_compressed_requests_wait_for_room(tight):
    data = gzip.compress(padded(h2.PUT_BODY, 200_000))
    head = h2.request_fields(h2.PUT, more=[("grpc-encoding", "gzip")])
    assert run([Sender(tight.port, 3, b"\1" + struct.pack(">I", len(data)) + data, head) for _ in range(150)]) == {"0"}


JSON = json.dumps({"key": base64.b64encode(b"k").decode()}).encode() + b" " * 500_000


@pytest.mark.parametrize("more", [[("content-length", str(len(JSON)))], []], ids=["announced", "unknown"])
def test_the_gateway_over_http2(tight, more):
    head = h2.request_fields("/v3/kv/put", content_type=None, more=more)
    assert run([Sender(tight.port, 30, JSON, head) for _ in range(2)]) == {"200"}


def test_the_gateway_over_http1(tight):
    connections = [http.client.HTTPConnection("127.0.0.1", tight.port, timeout=60) for _ in range(60)]
    for number, connection in enumerate(connections):
        connection.putrequest("POST", "/v3/kv/put")
        connection.putheader(*(("Transfer-Encoding", "chunked") if number % 4 == 0 else ("Content-Length", len(JSON))))
        connection.endheaders()

    def finish(number):
        connections[number].send(b"%x\r\n%s\r\n0\r\n\r\n" % (len(JSON), JSON) if number % 4 == 0 else JSON)
        return connections[number].getresponse().status

    with concurrent.futures.ThreadPoolExecutor(len(connections)) as pool:
        assert set(pool.map(finish, range(len(connections)))) == {200}


def test_a_stalled_client_starves_nobody(tight):
    stalled = large_puts(tight, 100, 1_000_000)
    run([stalled], until=lambda: stalled.is_narrow and stalled.ends)
    assert run([large_puts(tight, 10, 1_000_000)]) == {"0"}


def test_stalled_clients_give_up_their_memory(start, capfd):
    server = start(f"budget={BUDGET}")
    stalled = [large_puts(server, 20, 1_200_000) for _ in range(3)]
    run(stalled, until=lambda: all(sender.is_narrow for sender in stalled) and any(sender.ends for sender in stalled))
    silent = socket.create_connection(("127.0.0.1", server.port))
    silent.sendall(b"POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 2000000\r\n\r\n" + bytes(20_000))
    with Connection(server.port) as connection:
        connection.put(1)
    assert run([large_puts(server, 5, 1_000_000)]) == {"0"}
    assert run(stalled) == {"0", f"reset {h2.REFUSED_STREAM}"}
    lines = [line for line in capfd.readouterr().err.splitlines() if line.startswith("request_refused")]
    assert 1 <= len(lines) <= 3 and "has stalled" in lines[0]


def test_the_windows_open_again(tight):
    sender = large_puts(tight, 20, 1_000_000)
    assert run([sender]) == {"0"} and sender.is_narrow
    run([sender], until=lambda: sender.initial == MIB)


def test_a_call_does_not_time_out_in_a_queue_that_moves(start):
    """The backend takes one call at a time, so a call waits in the queue for longer than the server's time limit."""
    server = start("room=1", "timeout=1000", "pause=5")
    assert run([large_puts(server, 200, 10) for _ in range(3)]) == {"0"}

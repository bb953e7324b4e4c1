# SPDX-License-Identifier: MIT
"""watch_crowd.py -- thousands of watch streams on one connection, as behind a proxy. The frames are made by hand, so that
streams are cheap, and can stay unread."""
import collections
import os
import socket
import sys

from rpc import messages

sys.path.append(os.path.join(os.path.dirname(__file__), "..", "io", "rpc"))
import h2  # noqa: E402

SECONDS = 300


class Crowd(h2.Connection):
    def __init__(self, port, window=1 << 30):
        super().__init__(port)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(SECONDS)
        self.received, self.next_stream = collections.defaultdict(bytearray), 1
        self.latest = 0  # Only the stream of the latest frame can have a whole response.
        self.send(h2.frame(h2.SETTINGS, 0, 0, b"\0\4" + window.to_bytes(4, "big")))
        self.widen(0)

    def widen(self, stream):
        self.send(h2.frame(h2.WINDOW_UPDATE, 0, stream, (1 << 30).to_bytes(4, "big")))

    def ask(self, stream, requests):
        self.send(h2.frame(h2.DATA, 0, stream, b"".join(
            h2.message(messages.WatchRequest(**request).SerializeToString()) for request in requests)))

    def open(self, key, **options):
        """Opens a stream with one watch, and does not wait for the answer."""
        stream, self.next_stream = self.next_stream, self.next_stream + 2
        self.send(h2.frame(h2.HEADERS, h2.END_HEADERS, stream, h2.request_fields("/etcdserverpb.Watch/Watch")))
        self.ask(stream, [dict(create_request=dict(key=key, **options))])
        return stream

    def watch(self, keys):
        """Opens a stream for each key, and returns them when their watches exist."""
        streams = [self.open(key) for key in keys]
        for _ in streams:
            _, response = self.response()
            assert response.created and not response.canceled, response
        return streams

    def response(self):
        """Returns the next whole response, after its stream."""
        while True:
            data = self.received[self.latest]
            if len(data) >= (end := 5 + int.from_bytes(data[1:5], "big")):
                response = messages.WatchResponse.FromString(bytes(data[5:end]))
                del data[:end]
                return self.latest, response
            kind, flags, stream, payload = self.next_raw_frame() or (h2.GOAWAY, 0, 0, b"closed")
            assert kind not in (h2.GOAWAY, h2.RST_STREAM) and not (kind == h2.HEADERS and flags & h2.END_STREAM), payload
            if kind == h2.SETTINGS and not flags & h2.ACK:
                self.send(h2.frame(h2.SETTINGS, h2.ACK, 0))
            if kind == h2.DATA:
                self.received[stream] += payload
                self.latest = stream

    def expect(self, values):
        """Reads until each stream has got exactly its list of values."""
        due = {stream: collections.deque(own) for stream, own in values.items()}
        while due:
            stream, response = self.response()
            assert not response.canceled, response
            for event in response.events:
                assert event.kv.value == due[stream].popleft()
            if not due[stream]:
                del due[stream]

    def leak(self, stream, most):
        """Adds watches to a stream until one is refused. Returns the number of new ones, and the reason or None."""
        for count in range(0, most, 200):
            self.ask(stream, [dict(create_request=dict(key=b"leak/%d" % (count + number))) for number in range(200)])
            refused = [response for _, response in (self.response() for _ in range(200)) if response.canceled]
            if refused:
                return count + 200 - len(refused), refused[0].cancel_reason
        return most, None

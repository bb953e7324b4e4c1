# SPDX-License-Identifier: MIT
"""test_compression.py -- requests in gzip and deflate."""
import gzip
import struct
import zlib

import grpc

import h2
from rpc import messages

GZIP = [("grpc-encoding", "gzip")]
KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive"


def compressed(data):
    return b"\1" + struct.pack(">I", len(data)) + data


def padded(message, size):
    """Pads a request with `size` bytes in field 64, which no request has. Compare is only used to encode that field."""
    return message + messages.Compare(range_end=bytes(size)).SerializeToString()


def test_a_client_that_compresses(server):
    for compression in (grpc.Compression.Gzip, grpc.Compression.Deflate):
        value = compression.name.encode() * 100_000
        with grpc.insecure_channel(f"127.0.0.1:{server.port}", compression=compression) as channel:
            channel.unary_unary(h2.PUT)(messages.PutRequest(key=b"k", value=value).SerializeToString(), timeout=30)
            answer = channel.unary_unary("/etcdserverpb.KV/Range")(b"\x0a\x01k", timeout=30)
            assert messages.RangeResponse.FromString(answer).kvs[0].value == value
            renewals = [padded(bytes([8, lease]), lease % 2 * 200_000) for lease in range(1, 30)]
            answers = channel.stream_stream(KEEP_ALIVE)(iter(renewals), timeout=30)
            assert [messages.LeaseKeepAliveResponse.FromString(answer).ID for answer in answers] == list(range(1, 30))


def test_forms_and_faults(server):
    for path, body in ((h2.PUT, h2.PUT_BODY), (KEEP_ALIVE, b"\x08\x07")):
        good = gzip.compress(body)
        for encoding, data, status in [
                ("gzip", good, "0"), ("deflate", zlib.compress(body), "0"),
                ("gzip", gzip.compress(body[:1]) + gzip.compress(body[1:]), "0"),
                ("gzip", good[:-1], "13"), ("gzip", good + b"x", "13"), ("gzip", b"", "13"), ("gzip", body, "13"),
                ("gzip", gzip.compress(bytes(2 * 1024 * 1024 + 1)), "8"), ("identity", good, "13"), ("snappy", good, "12")]:
            with h2.Connection(server.port) as connection:
                connection.send(h2.request(1, path, compressed(data), more=[("grpc-encoding", encoding)]))
                answer = connection.wait_for_end(1)
                assert answer["grpc-status"] == status, (path, encoding, data[:40])
                assert answer.get("grpc-accept-encoding") == ("identity,deflate,gzip" if status == "12" else None)
                connection.put(3)


def test_inflating_takes_turns(server):
    """One packet brings a stream with many large compressed messages, and the stream fails at its end. A later call must be
    answered before that failure."""
    large = compressed(gzip.compress(padded(b"\x08\x07", 300_000)))
    with h2.Connection(server.port) as connection:
        connection.send(h2.request(1, KEEP_ALIVE, large * 30 + compressed(b"bad"), more=GZIP) + h2.request(3))
        frames = connection.wait_for(lambda kind, flags, *_: kind == h2.HEADERS and flags & h2.END_STREAM)
        assert frames[-1][2] == 3
        assert connection.wait_for_end(1)["grpc-status"] == "13"

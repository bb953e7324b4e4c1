# SPDX-License-Identifier: MIT
"""test_neighbours.py -- a call does not wait for the other calls of its connection, except to keep the order of writes."""
import grpc

import h2
from h2 import DATA, END_HEADERS, END_STREAM, HEADERS, Connection, frame
from rpc import messages

RANGE = "/etcdserverpb.KV/Range"


def body(request):
    return h2.message(request.SerializeToString())


def window(stream):
    return frame(h2.WINDOW_UPDATE, 0, stream, (1 << 30).to_bytes(4, "big"))


def opening(stream, path, request):
    return frame(HEADERS, END_HEADERS, stream, h2.request_fields(path)) + frame(DATA, 0, stream, body(request))


def put_large(server):
    with grpc.insecure_channel(f"127.0.0.1:{server.port}") as channel:
        channel.unary_unary(h2.PUT)(messages.PutRequest(key=b"large", value=bytes(1_400_000)).SerializeToString(), timeout=60)


def wait_for_data(connection, stream):
    connection.wait_for(lambda kind, _, id, __: (kind, id) == (DATA, stream))


def statuses(connection, count):
    """Returns the statuses of the next calls that end."""
    return [connection.wait_for(lambda kind, flags, *_: kind == HEADERS and flags & END_STREAM)[-1][3]["grpc-status"]
            for _ in range(count)]


def test_unread_watches_hold_up_only_themselves(server):
    watch = messages.WatchRequest(create_request=messages.WatchCreateRequest(key=b"large"))
    with Connection(server.port) as connection:
        connection.send(window(0))
        for stream in range(1, 41, 2):
            connection.send(opening(stream, "/etcdserverpb.Watch/Watch", watch))
            wait_for_data(connection, stream)
        put_large(server)
        wait_for_data(connection, 39)
        connection.put(41)
        connection.send(h2.request(43, RANGE, body(messages.RangeRequest(key=b"large"))) + window(43))
        assert statuses(connection, 1) == ["0"]


def test_large_answers_wait_for_their_reader_without_a_limit_and_small_ones_pass(start):
    server, reads = start("timeout=1000"), range(1, 41, 2)
    put_large(server)
    with Connection(server.port) as connection:
        connection.send(window(0) + b"".join(h2.request(id, RANGE, body(messages.RangeRequest(key=b"large"))) for id in reads))
        wait_for_data(connection, 23)
        connection.put(41)
        connection.send(h2.request(43, RANGE, body(messages.RangeRequest(key=b"k"))))
        assert connection.wait_for_end(43)["grpc-status"] == "0"
        # This call has no body, so it ends at its own deadline, after the server's time limit for the reads.
        connection.send(frame(HEADERS, END_HEADERS, 45, h2.request_fields(RANGE, more=[("grpc-timeout", "1100m")])))
        assert statuses(connection, 1) == ["4"]
        connection.send(b"".join(map(window, reads)))
        assert set(statuses(connection, len(reads))) == {"0"}


def test_an_answer_that_its_stream_can_take_passes_unread_answers(server):
    get = body(messages.RangeRequest(key=b"large"))
    put_large(server)
    with Connection(server.port) as connection:
        connection.send(window(0) + b"".join(h2.request(id, RANGE, get) for id in range(1, 41, 2)))
        wait_for_data(connection, 23)
        connection.send(frame(HEADERS, END_HEADERS, 41, h2.request_fields(RANGE)) + window(41) + frame(DATA, END_STREAM, 41, get))
        assert connection.wait_for_end(41)["grpc-status"] == "0"
        connection.send(h2.get(43, "/version"))
        wait_for_data(connection, 43)


def test_an_answer_beyond_its_window_passes_unread_answers_too(server):
    get = body(messages.RangeRequest(key=b"large"))
    put_large(server)
    with Connection(server.port) as connection:
        connection.send(window(0) + b"".join(h2.request(id, RANGE, get) for id in range(1, 43, 2)))
        wait_for_data(connection, 41)
        connection.send(window(41))
        assert connection.wait_for_end(41)["grpc-status"] == "0"


def test_streams_and_reads_pass_writes_that_have_no_room(start):
    with Connection(start("held=1", "room=1", "timeout=60000").port) as connection:
        connection.send(h2.request(1) + h2.request(3) + h2.request(5, "/grpc.health.v1.Health/Watch", h2.message(b"")))
        wait_for_data(connection, 5)
        connection.send(h2.request(7, RANGE, body(messages.RangeRequest(key=b"k", serializable=True))))
        wait_for_data(connection, 7)


def test_a_revocation_and_a_compaction_stay_behind_earlier_puts(start):
    put = body(messages.PutRequest(key=b"k", value=bytes(16_000), lease=7))
    with Connection(start("pause=5").port) as connection:
        connection.send(h2.request(1, "/etcdserverpb.Lease/LeaseGrant", body(messages.LeaseGrantRequest(TTL=600, ID=7))))
        assert statuses(connection, 1) == ["0"]
        connection.send(b"".join(h2.request(stream, body=put) for stream in range(3, 203, 2)) +
                        h2.request(203, "/etcdserverpb.KV/Compact", body(messages.CompactionRequest(revision=101))) +
                        h2.request(205, "/etcdserverpb.Lease/LeaseRevoke", body(messages.LeaseRevokeRequest(ID=7))))
        assert set(statuses(connection, 102)) == {"0"}

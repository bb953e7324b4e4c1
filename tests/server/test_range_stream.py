# SPDX-License-Identifier: MIT
"""test_range_stream.py -- the chunks of KV.RangeStream merge into the answer of Range."""
import itertools

import grpc
import pytest

import h2
from callers import DENIED, READ, Caller, outcome
from rpc import messages

ALL = dict(key=b"k", range_end=b"l")
COMPACTED = ("OUT_OF_RANGE", "etcdserver: mvcc: required revision has been compacted")
LARGE_KEYS = 100


def fill(caller, count, size):
    for first in range(0, count, 100 if size < 1000 else 10):
        numbers = range(first, min(first + (100 if size < 1000 else 10), count))
        caller.call("KV/Txn", success=[dict(request_put=dict(key=b"k%04d" % (i * 7 % count), value=bytes(size)))
                                       for i in numbers])


def merged(chunks):
    whole = messages.RangeResponse()
    for chunk in chunks:
        whole.MergeFrom(chunk.range_response)
    return whole


def ending(call):
    with pytest.raises(grpc.RpcError) as raised:
        list(call)
    return raised.value.code().name, raised.value.details()


@pytest.fixture
def caller(server):
    """Returns a client whose window does not grow, so that the server soon has to wait when it stops reading."""
    endpoint = f"127.0.0.1:{server.port}"
    return Caller(endpoint, channel=grpc.insecure_channel(endpoint, options=[("grpc.http2.bdp_probe", 0)]))


def test_chunks_merge_into_the_answer_of_range(caller):
    fill(caller, 2500, 1)
    past = caller.call("KV/Put", key=b"other").header.revision
    caller.call("KV/DeleteRange", key=b"k0003", range_end=b"k1500")
    for revision, limit, more in itertools.product(
            [0, past], [0, -1, 1, 10, 11, 1003, 2500], [{}, dict(keys_only=True), dict(count_only=True, serializable=True)]):
        request = dict(ALL, revision=revision, limit=limit, **more)
        *early, last = chunks = list(caller.send("KV/RangeStream", **request))
        assert merged(chunks) == caller.call("KV/Range", **request), request
        assert last.range_response.HasField("header")
        assert all([field.name for field, _ in chunk.range_response.ListFields()] == ["kvs"] for chunk in early)
    for request in [dict(key=b"k0001", limit=1), dict(key=b"none"), dict(key=b"z", range_end=b"a"),
                    dict(key=b"k2", range_end=b"\0"),
                    dict(ALL, sort_order="ASCEND"), dict(ALL, sort_target="CREATE", revision=past)]:
        assert merged(caller.send("KV/RangeStream", **request)) == caller.call("KV/Range", **request), request
    assert len(next(caller.send("KV/RangeStream", **ALL, revision=past)).range_response.kvs) == 10


def test_refusals(caller):
    fill(caller, 200, 1)
    caller.call("KV/Compact", revision=3)
    for request, code, text in [
            (dict(ALL, sort_order="DESCEND"), "UNIMPLEMENTED", "RangeStream does not support custom sort orders"),
            (dict(ALL, sort_order="ASCEND", sort_target="MOD"), "UNIMPLEMENTED",
             "RangeStream does not support custom sort orders"),
            (dict(ALL, max_create_revision=2), "UNIMPLEMENTED", "RangeStream does not support revision filters"),
            ({}, "INVALID_ARGUMENT", "etcdserver: key is not provided"), (dict(ALL, revision=2), *COMPACTED),
            (dict(ALL, revision=9), "OUT_OF_RANGE", "etcdserver: mvcc: required revision is a future revision")]:
        assert caller.attempt("KV/RangeStream", **request) == (code, text)


def test_a_future_revision_is_refused_even_if_the_store_reaches_it_before_the_first_chunk(server):
    """The put comes in the same packet, so it is applied in the same turn."""
    body = h2.message(messages.RangeRequest(**ALL, revision=2, serializable=True).SerializeToString())
    with h2.Connection(server.port) as connection:
        connection.send(h2.request(1, "/etcdserverpb.KV/RangeStream", body) + h2.request(3))
        assert connection.wait_for_end(1).get("grpc-message") == "etcdserver: mvcc: required revision is a future revision"


def test_a_slow_client_sees_one_revision_and_delays_no_compaction(caller):
    fill(caller, LARGE_KEYS, 100_000)
    before = caller.call("KV/Range", **ALL, keys_only=True)
    patient, late, gone = (caller.send("KV/RangeStream", **ALL) for _ in range(3))
    first = [next(call) for call in (patient, late, gone)][0]
    gone.cancel()
    writer = Caller(caller.endpoint)
    revision = writer.call("KV/DeleteRange", **ALL).header.revision
    chunks = [first, *patient]
    assert max(chunk.ByteSize() for chunk in chunks) < 400_000
    whole = merged(chunks)
    assert ([pair.key for pair in whole.kvs], whole.header) == ([pair.key for pair in before.kvs], before.header)
    writer.call("KV/Compact", revision=revision, physical=True)
    assert ending(late) == COMPACTED


def test_rights_count_until_the_end(caller):
    fill(caller, LARGE_KEYS, 100_000)
    root = Caller(caller.endpoint).enable()
    alice = caller.with_token(root.user("alice", (READ, b"k", b"l")).token)
    assert alice.attempt("KV/RangeStream", key=b"k", range_end=b"m") == DENIED
    call = alice.send("KV/RangeStream", **ALL)
    assert outcome(call)[0] == "OK"
    root.revoke("alice")
    assert ending(call) == DENIED

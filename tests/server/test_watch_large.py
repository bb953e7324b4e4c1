# SPDX-License-Identifier: MIT
"""test_watch_large.py -- a revision with so many changes that it is sent over many turns: every watch gets it whole and in
its place, and others do not wait for it. The server's slices are so small that a hundred keys are very many."""
import pytest

import rpc
from rpc import messages
from watches import Stream, plain

KEYS = [b"k%03d" % number for number in range(100)]


@pytest.fixture(params=["step=1", "step=3"])
def server(start, request):
    return start(request.param)


@pytest.fixture
def client(server):
    client = rpc.Client(f"127.0.0.1:{server.port}")
    puts = [messages.RequestOp(request_put=messages.PutRequest(key=key, value=b"v" + key)) for key in KEYS]
    client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, 30)
    yield client
    client.close()


@pytest.fixture
def new_stream(server):
    streams = []

    def new(**watch):
        streams.append(Stream(f"127.0.0.1:{server.port}"))
        streams[-1].create(**watch)
        return streams[-1]

    yield new
    for stream in streams:
        stream.close()


def deletions(revision, keys=KEYS):
    return [("delete", key, b"", revision) for key in keys]


def test_each_watch_gets_its_part(client, new_stream):
    everything = new_stream(key=b"\0", end=b"\0", prev_kv=True)
    some = new_stream(key=b"k010", end=b"k020")
    one = new_stream(key=b"k050")
    puts_only = new_stream(key=b"k", end=b"l", filters=[messages.WatchCreateRequest.NODELETE])
    other = new_stream(key=b"z")
    deleted = client.delete(b"k", b"l")
    assert deleted.deleted == len(KEYS)
    revision = deleted.header.revision
    client.put(b"z", b"1")
    client.put(b"k050", b"2")
    response = everything.next()
    assert [plain(event) for event in response.events] == deletions(revision)
    assert [event.prev_kv.value for event in response.events] == [b"v" + key for key in KEYS]
    assert response.header.revision == revision
    assert everything.events(2) == {0: [("put", b"z", b"1", revision + 1), ("put", b"k050", b"2", revision + 2)]}
    assert some.events(10) == {0: deletions(revision, KEYS[10:20])}
    assert one.events(2) == {0: deletions(revision, [b"k050"]) + [("put", b"k050", b"2", revision + 2)]}
    assert puts_only.events(1) == {0: [("put", b"k050", b"2", revision + 2)]}
    assert other.events(1) == {0: [("put", b"z", b"1", revision + 1)]}


def test_history_has_it_too(client, new_stream):
    revision = client.delete(b"k", b"l").header.revision
    client.put(b"k000", b"again")
    for start in (revision, revision - 1):
        stream = new_stream(key=b"k", end=b"l", start_revision=start)
        expected = deletions(revision) + [("put", b"k000", b"again", revision + 1)]
        if start < revision:
            expected = [("put", key, b"v" + key, start) for key in KEYS] + expected
        assert stream.events(len(expected)) == {0: expected}


def test_a_watch_that_begins_now_gets_what_comes_now(client, new_stream):
    for value in range(20):
        client.delete(b"k", b"l")
        stream = new_stream(key=b"k", end=b"l")
        revision = client.put(b"k001", b"%d" % value).header.revision
        assert stream.events(1) == {0: [("put", b"k001", b"%d" % value, revision)]}
        client.put(b"k002", b"")


def test_a_compaction_right_after_it_takes_nothing_away(client, new_stream):
    stream = new_stream(key=b"k", end=b"l")
    revision = client.delete(b"k", b"l").header.revision
    client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision, physical=False),
                messages.CompactionResponse, 30)
    assert stream.events(len(KEYS)) == {0: deletions(revision)}
    client.put(b"k000", b"1")
    assert stream.events(1) == {0: [("put", b"k000", b"1", revision + 1)]}


def test_a_watch_that_is_cancelled_meanwhile(client, new_stream):
    stream = new_stream(key=b"k", end=b"l")
    stream.create(b"k", b"l")
    revision = client.delete(b"k", b"l").header.revision
    stream.cancel(0)
    found = {0: [], 1: []}
    cancelled = False
    while not cancelled or len(found[1]) < len(KEYS):
        response = stream.next()
        cancelled = cancelled or response.canceled
        found[response.watch_id] += map(plain, response.events)
    assert found[1] == deletions(revision)
    assert found[0] in ([], deletions(revision))


def test_a_key_that_is_put_and_deleted_in_one_revision(client, new_stream):
    """As in etcd, a nested txn may delete a key that an earlier nested txn has put."""
    live = new_stream(key=b"k050")
    ops = [dict(request_put=dict(key=b"k050", value=b"brief")), dict(request_delete_range=dict(key=b"k", range_end=b"l"))]
    request = messages.TxnRequest(success=[dict(request_txn=dict(success=[op])) for op in ops])
    revision = client.call("/etcdserverpb.KV/Txn", request, messages.TxnResponse, 30).header.revision
    expected = [("put", b"k050", b"brief", revision)] + deletions(revision, [b"k050"])
    for stream in (live, new_stream(key=b"k050", start_revision=revision)):
        assert [plain(event) for event in stream.next().events] == expected

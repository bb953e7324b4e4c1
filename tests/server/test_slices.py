# SPDX-License-Identifier: MIT
"""test_slices.py -- requests that take many turns of the loop: others are answered meanwhile, and the answer is of one
revision. The server's slices are so small that a few hundred keys take very many turns."""
import concurrent.futures

import pytest

import rpc
from rpc import messages
from test_snapshot import Snapshot

KEYS = [b"k%04d" % number for number in range(1500)]
Range = messages.RangeRequest


@pytest.fixture
def server(start):
    return start("step=1", "timeout=300")


@pytest.fixture
def client(server):
    client = rpc.Client(f"127.0.0.1:{server.port}")
    for first in range(0, len(KEYS), 100):
        puts = [messages.RequestOp(request_put=messages.PutRequest(key=key, value=key[::-1])) for key in KEYS[first:first + 100]]
        client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, 30)
    yield client
    client.close()


def ask(server, path, request, response):
    client = rpc.Client(f"127.0.0.1:{server.port}")
    try:
        return client.call(path, request, response, 60)
    finally:
        client.close()


def in_txn(request):
    return messages.TxnRequest(success=[messages.RequestOp(request_range=request)] * 2)


@pytest.mark.parametrize("options", [{}, {"sort_target": "VALUE", "sort_order": "DESCEND"}, {"limit": 1400}, {"keys_only": True}])
@pytest.mark.parametrize("txn", [False, True])
def test_a_range_is_of_one_moment_though_others_write(server, client, options, txn):
    request = Range(key=b"k", range_end=b"l", **options)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        if txn:
            future = pool.submit(ask, server, "/etcdserverpb.KV/Txn", in_txn(request), messages.TxnResponse)
        else:
            future = pool.submit(ask, server, "/etcdserverpb.KV/Range", request, messages.RangeResponse)
        writes = 0
        while not future.done():
            client.put(KEYS[writes * 7 % len(KEYS)], b"%d" % writes)
            client.delete(KEYS[writes * 13 % len(KEYS)])
            writes += 1
        answer = future.result()
    expected = client.range(b"k", b"l", revision=answer.header.revision, **options)
    for got in [response.response_range for response in answer.responses] if txn else [answer]:
        assert (got.kvs, got.count, got.more) == (expected.kvs, expected.count, expected.more)


def test_previous_pairs_of_a_large_deletion(client):
    before = client.range(b"k", b"l")
    deleted = client.delete(b"k", b"l", prev_kv=True)
    assert deleted.deleted == len(KEYS)
    assert deleted.prev_kvs == before.kvs
    assert client.range(b"k", b"l").count == 0


def test_only_the_clients_deadline_ends_what_may_take_long(server, client):
    """A snapshot that nobody reads delays the compaction for longer than the server's own time limit for a request."""
    for number in range(4):
        client.put(b"large%d" % number, b"x" * 1000000)
    revision = client.put(b"k", b"").header.revision
    snapshot = Snapshot(server)
    snapshot.first()
    request = messages.CompactionRequest(revision=revision, physical=True)
    with pytest.raises(rpc.Failure, match="DEADLINE_EXCEEDED"):
        client.call("/etcdserverpb.KV/Compact", request, messages.CompactionResponse, 1)
    snapshot.close()


@pytest.mark.thorough
def test_readers_do_not_hold_up_compaction_for_ever(server, client):
    """The readers follow each other without a gap, and the compaction still completes."""
    for first in range(0, 20000, 100):
        puts = [messages.RequestOp(request_put=messages.PutRequest(key=b"kk%05d" % number))
                for number in range(first, first + 100)]
        client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, 30)
    over = False

    def read():
        while not over:
            ask(server, "/etcdserverpb.KV/Range", Range(key=b"k", range_end=b"l"), messages.RangeResponse)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        readers = [pool.submit(read) for _ in range(8)]
        try:
            for key in KEYS[:100]:
                revision = client.put(key, b"").header.revision
            client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision, physical=True),
                        messages.CompactionResponse, 50)
        finally:
            over = True
        for reader in readers:
            reader.result()

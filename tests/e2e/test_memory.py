# SPDX-License-Identifier: MIT
"""test_memory.py -- members hold much more than their memory. RLIMIT_DATA enforces the limit, so a member that exceeds it ends.

MEMORY_TEST_MB=200 MEMORY_TEST_VALUES=2000 runs the same with 2 GB of values in 200 MB.
"""
import base64
import concurrent.futures
import glob
import hashlib
import http.client
import json
import os
import random
import re
import socket
import subprocess
import sys
import threading

import grpc
import pytest
from google.protobuf import json_format

import rpc
from etcd_operator import metric
from nodes import DECREE, STEADY
from registers import Registers
from rpc import messages
from wait import wait_until
from watches import Stream

sys.path.append(os.path.join(os.environ["DECREE_SOURCE"], "tests", "io", "rpc"))
import h2  # noqa: E402 -- frames by hand

LIMIT = int(os.environ.get("MEMORY_TEST_MB", "70")) * 10**6
VALUES = int(os.environ.get("MEMORY_TEST_VALUES", "80"))
VALUE_BYTES = 10**6
SECONDS = 600
NOISE = hashlib.shake_128(b"values").digest(VALUE_BYTES)


def key_of(number):
    return b"k%05d" % number


def value_of(number):
    return key_of(number) + NOISE[6:]


def limit(node, size=LIMIT, resource="data"):
    node.prefix = ["prlimit", f"--{resource}={size}"]


class Peaks:
    """Records the peak of some nodes' anonymous memory, for each phase of a test."""

    def __init__(self, nodes):
        self.nodes, self.highest, self.stopped = nodes, {}, threading.Event()
        self.thread = threading.Thread(target=self.watch)
        self.thread.start()

    def watch(self):
        while not self.stopped.wait(0.01):
            for node in self.nodes:
                try:
                    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
                        size = int(re.search(r"RssAnon:\s*(\d+)", file.read())[1]) * 1024
                except (AttributeError, OSError, TypeError):  # the node is not running now
                    continue
                self.highest[node.name] = max(size, self.highest.get(node.name, 0))

    def report(self, phase):
        highest, self.highest = self.highest, {}
        print(f"{phase}: " + ", ".join(f"{name} {size // 10**6} MB" for name, size in sorted(highest.items())), flush=True)
        assert all(node.process is None or node.is_running() for node in self.nodes), phase


@pytest.fixture
def limited(make_cluster):
    watched = []

    def make(count, size=LIMIT):
        cluster = make_cluster(count, STEADY)
        for node in cluster.nodes:
            limit(node, size)
        watched.append(Peaks(cluster.nodes))
        return cluster, watched[-1]

    yield make
    for peaks in watched:
        peaks.stopped.set()
        peaks.thread.join()


def at_once(count, work, items):
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        return list(pool.map(work, items))


def on_own_connection(node, work):
    client = rpc.Client(node.endpoint)
    try:
        return work(client)
    finally:
        client.close()


def put_surely(client, number):
    """Repeats a put until it succeeds. On a slow disk a put may exceed the server's time limit, and repeating it is harmless."""
    def put():
        try:
            return client.put(key_of(number), value_of(number), timeout=SECONDS)
        except rpc.Failure as failure:
            assert "timed out" in failure.text or "unknown" in failure.text, failure
            return None
    wait_until(put, SECONDS, f"put {number}")


def fill(nodes, numbers, writers=4):
    at_once(writers, lambda writer: on_own_connection(
        nodes[writer % len(nodes)], lambda client: [put_surely(client, number) for number in numbers[writer::writers]]),
        range(writers))


def restart(cluster, node):
    node.kill()
    starts = node.text_of_log().count("ready name=")
    cluster.start(node)
    wait_until(lambda: not node.is_running() or node.text_of_log().count("ready name=") > starts, SECONDS, "a start")
    assert node.is_running()


def assert_equal_stores(nodes):
    def revision_of(node):
        try:
            return node.client.range(b"x").header.revision
        except rpc.Failure:
            assert node.is_running()
            return None
    revision = min(wait_until(lambda node=node: revision_of(node), SECONDS, f"{node.name} has caught up") for node in nodes)
    assert len(set(at_once(len(nodes), lambda node: node.client.hash_kv(revision, timeout=SECONDS).hash, nodes))) == 1


def assert_pairs(pairs, numbers):
    assert [pair.key for pair in pairs] == [key_of(number) for number in numbers]
    assert all(pair.value == value_of(number) for pair, number in zip(pairs, numbers))


def assert_range(node, numbers=range(VALUES), **options):
    answer = on_own_connection(node, lambda client: client.range(b"k", b"l", timeout=SECONDS, **options))
    assert answer.count == len(numbers)
    assert_pairs(answer.kvs, numbers)


def post(node, path, **request):
    connection = http.client.HTTPConnection(node.endpoint, timeout=SECONDS)
    connection.request("POST", path, json.dumps(request))
    return connection.getresponse()


def text_of(data):
    return base64.b64encode(data).decode()


def assert_range_in_json(node):
    """Checks a range of all values through the gateway. curl fetches it, because the server drops a client that pauses, as
    this process does while it parses 2 GB."""
    path, text, number = node.data + ".json", b"", 0
    subprocess.run(["curl", "--silent", "--show-error", "--output", path, f"http://{node.endpoint}/v3/kv/range",
                    "--data", json.dumps({"key": text_of(b"k"), "range_end": text_of(b"l")})], check=True)
    with open(path, "rb") as answer:
        while piece := answer.read(VALUE_BYTES):
            *pairs, text = (text + piece).split(b"},{")
            for pair in pairs:
                assert pair.endswith(b'"value":"%s"' % base64.b64encode(value_of(number)))
                number += 1
    assert number == VALUES - 1 and text.endswith(b'%s"}],"count":"%d"}' % (base64.b64encode(value_of(number)), VALUES))


def ask_and_never_read(node, path, **request):
    body = json.dumps(request).encode()
    client = socket.socket()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    client.settimeout(SECONDS)
    client.connect(("127.0.0.1", node.client_port))
    client.sendall(b"POST %s HTTP/1.1\r\nHost: here\r\nContent-Length: %d\r\n\r\n%s" % (path, len(body), body))
    assert client.recv(12) == b"HTTP/1.1 200"
    return client


def test_a_member_starts_within_the_memory_in_which_it_ran(limited, tmp_path):
    cluster, peaks = limited(1)
    node = cluster.started().nodes[0]
    assert f"memory_limit bytes={LIMIT} source=rlimit_data" in node.text_of_log()
    fill([node], range(VALUES), writers=40)
    peaks.report("burst from 40 connections")
    restart(cluster, node)
    peaks.report("start after a kill")
    assert_range(node)

    wait_until(lambda: glob.glob(node.data + "/*.checkpoint"), SECONDS, "a checkpoint")
    restart(cluster, node)
    peaks.report("start from a checkpoint")
    assert_range(node)

    snapshot = tmp_path / "snapshot"
    subprocess.run([DECREE, "--endpoints", node.endpoint, "snapshot", "save", snapshot], check=True)
    peaks.report("saving a snapshot")
    node.kill()
    node.data += ".restored"
    subprocess.run([*node.prefix, DECREE, "snapshot", "restore", snapshot, "--data", node.data, "--name", node.name,
                    "--cluster", cluster.spec], check=True)
    restart(cluster, node)
    peaks.report("start from a snapshot")
    assert_range(node)


def test_answers_larger_than_the_memory(limited):
    cluster, peaks = limited(1)
    node = cluster.started().nodes[0]
    fill([node], range(VALUES))
    peaks.report("burst")
    everything = {"key": text_of(b"k"), "range_end": text_of(b"l")}
    stalled = [ask_and_never_read(node, b"/v3/kv/range", **everything) for _ in range(8)]
    stalled += [ask_and_never_read(node, b"/v3/kv/range", key=text_of(key_of(0)), range_end=text_of(key_of(8)))
                for _ in range(50)]
    stalled += [ask_and_never_read(node, b"/v3/watch", create_request={**everything, "start_revision": 1}) for _ in range(50)]
    # Use only two threads, because this process holds several copies of each answer in memory.
    at_once(2, lambda check: check(), [
        lambda: [assert_range(node), assert_range(node, range(VALUES - 1, -1, -1), sort_order="DESCEND", sort_target="VALUE")],
        lambda: assert_range_in_json(node)])
    peaks.report("whole ranges, two at a time, beside 108 clients that do not read")
    for client in stalled:
        client.close()

    gets = [messages.RequestOp(request_range=messages.RangeRequest(key=key_of(number))) for number in range(80)]
    gets.insert(60, messages.RequestOp(request_range=messages.RangeRequest(key=key_of(7), range_end=key_of(12))))
    answer = node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=gets), messages.TxnResponse, SECONDS)
    assert_pairs([pair for op in answer.responses for pair in op.response_range.kvs], [*range(60), *range(7, 12), *range(60, 80)])
    peaks.report("a txn with 81 gets")

    watches = [Stream(node.endpoint, seconds=SECONDS) for _ in range(60)]
    for watch in watches:
        watch.create(b"k", b"l", start_revision=1)
    seen = set()
    while len(seen) < VALUES:
        for event in watches[0].next().events:
            assert event.kv.value == event.kv.key + NOISE[6:]
            seen.add(event.kv.key)
    peaks.report("60 watches that are behind")
    for watch in watches:
        watch.close()

    watch = Stream(node.endpoint, seconds=SECONDS)
    watch.create(b"k", b"l", prev_kv=True)
    lines = post(node, "/v3/watch", create_request={"key": text_of(key_of(0)), "range_end": text_of(key_of(20)), "prev_kv": True})
    assert json.loads(lines.readline())["result"]["created"]
    deleted = node.client.delete(b"k", b"l", prev_kv=True, timeout=SECONDS)
    assert [event["prev_kv"]["value"] for event in json.loads(lines.readline())["result"]["events"]] == [
        text_of(value_of(number)) for number in range(20)]
    assert_pairs(deleted.prev_kvs, range(VALUES))
    assert_pairs([event.prev_kv for event in watch.next().events], range(VALUES))
    watch.close()
    peaks.report("a deletion of all, with its previous values in the answer and in one event")


def test_answers_in_pieces_equal_whole_ones(limited):
    """The member with little memory sends answers above 200 KB in pieces, and reads their data twice to do so. The other
    member sends all answers whole. Both must give the same answers."""
    cluster, _ = limited(2, 70 * 10**6)
    small, large = cluster.nodes
    large.prefix = ()
    cluster.started()
    draw = random.Random(1)

    def txn(node, ops):
        return node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=ops), messages.TxnResponse, SECONDS)

    for _ in range(24):
        revision = txn(large, [
            messages.RequestOp(request_put=messages.PutRequest(
                key=key_of(number), value=NOISE[draw.randrange(9):][:draw.choice([0, 9, 5000])]))
            for number in draw.sample(range(3000), 128)]).header.revision

    def some_range():
        first = draw.randrange(1500)
        return dict(key=key_of(first), range_end=key_of(first + draw.choice([3, 3000])), limit=draw.choice([0, 0, 5, 1100]),
                    revision=draw.choice([0, revision, revision - 3]), keys_only=draw.random() < 0.2,
                    count_only=draw.random() < 0.1,
                    sort_order=draw.choice([0, 0, 1, 2]), sort_target=draw.choice([0, 0, 0, 1, 3, 4]))

    for _ in range(6):
        ranges = [some_range() for _ in range(4)]
        ops = [messages.RequestOp(request_range=messages.RangeRequest(**request)) for request in ranges]
        ops[2:] = [messages.RequestOp(request_txn=messages.TxnRequest(success=ops[2:]))]
        answer = txn(small, ops)
        assert answer.responses == txn(large, ops).responses
        in_json = [{"request_range": {**request, "key": text_of(request["key"]), "range_end": text_of(request["range_end"])}}
                   for request in ranges]
        in_json[2:] = [{"request_txn": {"success": in_json[2:]}}]
        text = post(small, "/v3/kv/txn", success=in_json).read()
        assert json_format.Parse(text, messages.TxnResponse()).responses == answer.responses


def test_an_unread_list_takes_little_memory_and_delays_no_compaction(make_cluster):
    node, = make_cluster(1, ["--memory-limit", "8GB"]).started().nodes
    fill([node], range(20))
    request = messages.RangeRequest(key=b"k", range_end=b"l").SerializeToString()
    with h2.Connection(node.client_port) as reader:
        reader.send(h2.request(1, "/etcdserverpb.KV/Range", h2.message(request)))
        frames = reader.wait_for(lambda kind, *_: kind == h2.DATA)
        assert 0 < metric(node, "decree_client_answer_bytes") < 2 * VALUE_BYTES

        node.client.delete(b"k", b"l")
        revision = node.client.put(b"later", b"").header.revision
        node.client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision, physical=True),
                         messages.CompactionResponse, SECONDS)
        reader.send(b"".join(h2.frame(h2.WINDOW_UPDATE, 0, stream, (1 << 30).to_bytes(4, "big")) for stream in (0, 1)))
        frames += reader.wait_for(lambda kind, *_: kind == h2.HEADERS)
    answer = messages.RangeResponse.FromString(b"".join(payload for kind, _, _, payload in frames if kind == h2.DATA)[5:])
    assert [pair.value for pair in answer.kvs] == [value_of(number) for number in range(20)]


def test_unread_watches_share_one_copy_of_a_large_change(make_cluster):
    node, = make_cluster(1, ["--memory-limit", "64MiB"]).started().nodes
    fill([node], [0])
    values = {key_of(0): NOISE[:400_000], key_of(1): NOISE[-400_000:]}
    keys = [[key_of(0)], [key_of(1)], [key_of(0), key_of(1)]]
    watches = {stream: messages.WatchCreateRequest(key=keys[stream % 3][0], range_end=keys[stream % 3][-1] + b"x",
                                                   watch_id=stream, prev_kv=stream % 4 == 1) for stream in range(1, 400, 2)}
    received = dict.fromkeys(watches, b"")

    def read_until(is_done):
        while not is_done():
            _, _, stream, payload = reader.wait_for(lambda kind, *_: kind == h2.DATA)[-1]
            received[stream] += payload

    def widen(stream):
        reader.send(h2.frame(h2.WINDOW_UPDATE, 0, stream, (1 << 30).to_bytes(4, "big")))

    with h2.Connection(node.client_port) as reader:
        widen(0)
        for stream, watch in watches.items():
            reader.send(h2.frame(h2.HEADERS, h2.END_HEADERS, stream, h2.request_fields("/etcdserverpb.Watch/Watch")) +
                        h2.frame(h2.DATA, 0, stream, h2.message(messages.WatchRequest(create_request=watch).SerializeToString())))
            reader.wait_for(lambda kind, *_: kind == h2.DATA)
        puts = [messages.RequestOp(request_put=messages.PutRequest(key=key, value=value)) for key, value in values.items()]
        node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, SECONDS)
        read_until(lambda: all(received.values()))
        assert metric(node, "decree_memory_spilled_bytes") < 40 * VALUE_BYTES
        for stream in list(watches)[::11]:
            widen(stream)
            read_until(lambda: len(received[stream]) == 5 + int.from_bytes(received[stream][1:5], "big"))
            response = messages.WatchResponse.FromString(received[stream][5:])
            assert response.watch_id == stream
            assert [(event.kv.value, event.prev_kv.value) for event in response.events] == [
                (values[key], value_of(0) if watches[stream].prev_kv and key == key_of(0) else b"") for key in keys[stream % 3]]


def test_unread_answers_of_writes_leave_memory_for_others(limited):
    node = limited(1, 70 * 10**6)[0].started().nodes[0]
    for number in range(8):
        node.client.put(key_of(number), NOISE[:50_000])
    txn = messages.TxnRequest(success=[messages.RequestOp(request_put=messages.PutRequest(key=b"a")),
                                       messages.RequestOp(request_range=messages.RangeRequest(key=b"k", range_end=b"l"))])
    streams = range(1, 401, 2)
    with h2.Connection(node.client_port) as writer:
        writer.send(b"".join(h2.request(id, "/etcdserverpb.KV/Txn", h2.message(txn.SerializeToString())) for id in streams))
        for _ in streams:
            assert "grpc-status" not in writer.wait_for(lambda kind, *_: kind == h2.HEADERS)[-1][3]
        answer = node.client.call("/etcdserverpb.KV/Txn", txn, messages.TxnResponse, SECONDS)
    assert [pair.value for pair in answer.responses[1].response_range.kvs] == [NOISE[:50_000]] * 8


def test_answers_of_writes_do_not_wait_for_cancelled_ones(limited):
    node = limited(1, 8 * 10**9)[0].started().nodes[0]
    values = [NOISE[number:number + 50_000] for number in range(8)]
    for number, value in enumerate(values):
        node.client.put(key_of(number), value)
    txn = messages.TxnRequest(success=[messages.RequestOp(request_put=messages.PutRequest(key=b"a")), *[
        messages.RequestOp(request_range=messages.RangeRequest(key=key_of(number))) for number in range(8)]])
    streams = range(1, 201, 2)
    with h2.Connection(node.client_port) as writer:
        writer.send(b"".join(h2.request(id, "/etcdserverpb.KV/Txn", h2.message(txn.SerializeToString())) for id in streams))
        writer.wait_for(lambda kind, *_: kind == h2.HEADERS)
        writer.send(b"".join(h2.frame(h2.RST_STREAM, 0, id, (8).to_bytes(4, "big")) for id in streams))
        answers = at_once(16, lambda _: node.client.call("/etcdserverpb.KV/Txn", txn, messages.TxnResponse, SECONDS), range(32))
    for answer in answers:
        assert [each.response_range.kvs[0].value for each in answer.responses[1:]] == values


def damage_a_value(node):
    """Damages the first value in the newest segment of the journal that has values. Which segment that is depends on
    timing."""
    for path in sorted(glob.glob(node.data + "/*.journal"), reverse=True):
        with open(path, "r+b") as file:
            place = file.read().find(NOISE[6:100])
            if place >= 0:
                file.seek(place)
                file.write(b"damage")
                return
    raise AssertionError(f"the journal of {node.name} has no value")


def test_a_cluster_with_a_member_that_is_behind_and_one_that_is_damaged(limited):
    cluster, peaks = limited(3)
    cluster.arguments += ["--journal-bytes", str(VALUES * VALUE_BYTES // 4)]
    cluster.started()
    wait_until(lambda: all("state=settled" in node.text_of_log() for node in cluster.nodes), 60, "the cluster has its identity")
    leader = cluster.wait_for_leader()
    behind, damaged = [node for node in cluster.nodes if node is not leader]
    behind.kill()
    fill([leader, damaged], range(VALUES * 3 // 4))
    wait_until(lambda: all("journal_cut" in node.text_of_log() for node in (leader, damaged)), SECONDS, "the journals are cut")
    peaks.report(f"burst through the leader {leader.name} and the follower {damaged.name}")
    restart(cluster, behind)
    fill([leader], range(VALUES * 3 // 4, VALUES))
    wait_until(lambda: not behind.is_running() or "checkpoint_received" in behind.text_of_log(), SECONDS, "a checkpoint has come")
    assert_equal_stores(cluster.nodes)
    peaks.report(f"{behind.name} receives a checkpoint while writes go on")

    damaged.kill()
    damage_a_value(damaged)
    os.remove(max(glob.glob(damaged.data + "/*.checkpoint")))
    restart(cluster, damaged)
    wait_until(lambda: not damaged.is_running() or metric(damaged, "decree_repairs_total"), SECONDS, "the repair")
    peaks.report(f"{damaged.name} is repaired")
    assert_equal_stores(cluster.nodes)
    assert_range(behind)


def put_small_keys(node, batch):
    """Puts 128 keys with a lease, because a lease's list of keys takes memory, as the index does."""
    puts = [messages.RequestOp(request_put=messages.PutRequest(key=b"s%05d-%03d" % (batch, i) + NOISE[:1000], lease=1))
            for i in range(128)]
    node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, SECONDS)


def put_until_refused(node, put):
    for number in range(5000):
        try:
            put(number)
        except rpc.Failure as failure:
            assert failure.code == grpc.StatusCode.RESOURCE_EXHAUSTED, failure
            return number, failure.text
    raise AssertionError(f"{node.name} has refused nothing")


def test_an_index_that_does_not_fit(limited):
    cluster, peaks = limited(2, 70 * 10**6)
    small, large = cluster.nodes
    large.prefix = ()
    cluster.started()
    small.client.call("/etcdserverpb.Lease/LeaseGrant", messages.LeaseGrantRequest(ID=1, TTL=3600),
                      messages.LeaseGrantResponse, 60)
    batches, reason = put_until_refused(small, lambda batch: put_small_keys(small, batch))
    assert "memory limit" in reason and "delete keys and compact" in reason and "memory_full" in small.text_of_log()
    assert metric(small, "decree_memory_full") == 1 and metric(large, "decree_memory_full") == 0

    while metric(small, "decree_memory_state_bytes") < 80 * 10**6:
        for batches in range(batches + 1, batches + 50):
            put_small_keys(large, batches)
    peaks.report("writes through a member with more memory")
    restart(cluster, small)
    peaks.report("a start with an index larger than the limit")
    assert metric(small, "decree_memory_spilled_bytes") > 0
    cluster.wait_for_leader()
    assert_equal_stores(cluster.nodes)

    revision = small.client.delete(b"s", b"t").header.revision
    small.client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision, physical=True),
                      messages.CompactionResponse, SECONDS)
    wait_until(lambda: metric(small, "decree_memory_full") == 0, 60, "the memory is free")
    small.client.put(b"room", b"again")
    peaks.report("deletion and compaction")


def test_a_full_store_takes_the_write_that_lets_a_compaction_free_its_last_deletion(limited):
    def compact(revision):
        node.client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision, physical=True),
                         messages.CompactionResponse, SECONDS)

    cluster, _ = limited(1, 70 * 10**6)
    node, = cluster.started().nodes
    node.client.call("/etcdserverpb.Lease/LeaseGrant", messages.LeaseGrantRequest(ID=1, TTL=3600),
                     messages.LeaseGrantResponse, 60)
    put_until_refused(node, lambda batch: put_small_keys(node, batch))
    compact(node.client.range(b"s").header.revision)
    assert metric(node, "decree_memory_full") == 1
    node.client.put(b"one", b"more")
    with pytest.raises(rpc.Failure, match="memory limit"):
        node.client.put(b"two", b"more")


def test_registers_count_as_state(limited):
    cluster, peaks = limited(1, 70 * 10**6)
    node = cluster.started().nodes[0]
    count, reason = put_until_refused(node, lambda number: Registers(node).set(key_of(number), value_of(number)))
    assert 5 < count < 30 and "memory limit" in reason
    restart(cluster, node)
    peaks.report("a start at the limit")


def test_a_limit_of_the_address_space_counts_the_files(limited):
    cluster, peaks = limited(2)
    small, large = cluster.nodes
    large.prefix = ()
    limit(small, 200 * 10**6, "as")
    cluster.started()
    _, reason = put_until_refused(large, lambda number: large.client.put(key_of(number), value_of(number)))
    assert "database space exceeded" in reason and "NOSPACE" in small.text_of_log()
    restart(cluster, small)
    peaks.report("a start at the limit")


@pytest.mark.parametrize("text, size", [("200M", 200 << 20), ("200MB", 200 * 10**6), ("1.5Gi", 3 << 29), ("100000000", 10**8)])
def test_units_of_the_limit(make_cluster, text, size):
    node = make_cluster(1, ["--memory-limit", text]).started().nodes[0]
    assert metric(node, 'decree_memory_limit_bytes{source="option"}') == size


@pytest.mark.parametrize("text, complaint", [("200", "at least 64MiB"), ("much", "a size such as"), ("-1G", "a size such as"),
                                             ("2GiBs", "a size such as"), ("nan", "a size such as")])
def test_wrong_limits(tmp_path, text, complaint):
    result = subprocess.run([DECREE, "serve", "--data", tmp_path / "data", "--listen", "127.0.0.1:0"], capture_output=True,
                            text=True, env=dict(os.environ, DECREE_MEMORY_LIMIT=text), timeout=60, check=False)
    assert result.returncode == 64 and "DECREE_MEMORY_LIMIT must be " + complaint in result.stderr


def test_json_of_many_parts_stays_within_the_memory(limited):
    node = limited(1)[0].started().nodes[0]
    parts = ",".join(["{}"] * 150_000)
    for path, body, status in [("put", '{"key":"YQ==","unknown":[%s],"value":"%s"}' % (parts, "A" * 2_000_000), 200),
                               ("txn", '{"success":[%s],"unknown":"%s"}' % (parts, "A" * (2**20 - 2)), 429)]:
        connection = http.client.HTTPConnection(node.endpoint, timeout=SECONDS)
        connection.request("POST", "/v3/kv/" + path, body)
        assert connection.getresponse().status == status
        connection.close()

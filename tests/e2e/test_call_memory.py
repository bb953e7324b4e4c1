# SPDX-License-Identifier: MIT
"""test_call_memory.py -- open calls of every method stay within the least limit of memory, and innocent ones are served.

The methods come from the server's tables, and their requests are made from the .proto files. So a new method is tried by itself.
"""
import base64
import collections
import contextlib
import json
import os
import pathlib
import re
import select

import pytest
from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor import FieldDescriptor

import rpc
from rpc import elections, locks, messages
from watch_crowd import Crowd, h2

LIMIT = 64 << 20
LARGE, LONG = b"l" * 100_000, b"n" * 30_000
SOURCE = pathlib.Path(os.environ["DECREE_SOURCE"], "src")
TABLES = "".join(path.read_text() for path in [SOURCE / "etcd/method_table.h", *sorted(SOURCE.glob("features/*/*/*_methods.h"))])
METHODS, STREAMS = (re.findall(rf'(?:{kinds})\("(/.*?)"', TABLES) for kinds in ["UNARY|STREAM", "STREAM"])
rpc.load_messages("backup", "decree", "health", "insight", "members", "migration", "paxoskv", "reflection", "reflection_v1alpha",
                  "register")
FACTORY = message_factory.MessageFactory()

OBSERVE, CAMPAIGN, LEADER = (f"/v3electionpb.Election/{name}" for name in ["Observe", "Campaign", "Leader"])
LOCK, KEEP_ALIVE, REGISTER_GET = "/v3lockpb.Lock/Lock", "/etcdserverpb.Lease/LeaseKeepAlive", "/decree.v1.Register/Get"
# Small requests that cost much, where those of filled() do not.
COSTLY = {
    "KV/Put": dict(key=b"middling", ignore_value=True, prev_kv=True),
    "KV/Txn": dict(success=[dict(request_range=dict(key=b"e"))]),
    "Watch/Watch": dict(create_request=dict(key=b"e", start_revision=1)),
    "Lock/Lock": dict(name=b"long", lease=1), "Election/Campaign": dict(name=b"long", lease=1),
    "ServerReflection/ServerReflectionInfo": dict(file_containing_symbol="etcdserverpb.KV"),
}


def types_of(path):
    service, _, name = path[1:].partition("/")
    method = descriptor_pool.Default().FindServiceByName(service).methods_by_name[name]
    return FACTORY.GetPrototype(method.input_type), FACTORY.GetPrototype(method.output_type)


def filled(descriptor, text, depth=3):
    """The fields of a request in which each string is `text`, and each lease is 1."""
    fields, oneofs = {}, set()
    for field in descriptor.fields:
        if field.type == FieldDescriptor.TYPE_MESSAGE and depth > 0 and not field.message_type.GetOptions().map_entry:
            value = filled(field.message_type, text, depth - 1)
        elif field.type in (FieldDescriptor.TYPE_BYTES, FieldDescriptor.TYPE_STRING) and field.name != "range_end":
            value = text
        elif field.name == "lease" or (field.name in ("ID", "keys") and descriptor.name.startswith("Lease")):
            value = 1
        else:
            continue
        if field.containing_oneof is None or field.containing_oneof not in oneofs:
            fields[field.name] = [value] if field.label == FieldDescriptor.LABEL_REPEATED else value
        oneofs.add(field.containing_oneof)
    return fields


class Calls(Crowd):
    """A connection that obeys the server's flow control. Its answers stay unread unless `window` lets them pass."""

    def __init__(self, port, window):
        h2.Connection.__init__(self, port, greet=False)
        self.send(h2.PREFACE + h2.frame(h2.SETTINGS, 0, 0, b"\0\4" + window.to_bytes(4, "big")))
        self.widen(0)
        self.next_stream, self.initial, self.credit = 1, 65535, collections.Counter()
        self.unsent, self.received, self.ends = {}, collections.defaultdict(bytearray), {}

    def open(self, path, body):
        stream, self.next_stream = self.next_stream, self.next_stream + 2
        self.send(h2.frame(h2.HEADERS, h2.END_HEADERS, stream, h2.request_fields(path)))
        self.unsent[stream] = memoryview(body)
        return stream

    def push(self):
        for stream, rest in list(self.unsent.items()):
            while rest and (size := min(len(rest), 16384, 65535 + self.credit[0], self.initial + self.credit[stream])) > 0:
                self.send(h2.frame(h2.DATA, h2.END_STREAM * (size == len(rest)), stream, bytes(rest[:size])))
                self.credit.subtract({0: size, stream: size})
                rest = self.unsent[stream] = rest[size:]
            if not rest:
                del self.unsent[stream]

    def take(self):
        kind, flags, stream, payload = self.next_frame() or (h2.GOAWAY, 0, 0, b"closed")
        assert kind != h2.GOAWAY, payload
        if kind == h2.SETTINGS and not flags & h2.ACK:
            settings = {payload[at + 1]: int.from_bytes(payload[at + 2:at + 6], "big") for at in range(0, len(payload), 6)}
            self.initial = settings.get(4, self.initial)
            self.send(h2.frame(h2.SETTINGS, h2.ACK, 0))
        elif kind == h2.PING and not flags & h2.ACK:
            self.send(h2.frame(h2.PING, h2.ACK, 0, payload))
        elif kind == h2.WINDOW_UPDATE:
            self.credit[stream] += int.from_bytes(payload, "big")
        elif kind == h2.DATA:
            self.received[stream] += payload
        elif kind == h2.RST_STREAM or (kind == h2.HEADERS and flags & h2.END_STREAM):
            self.ends.setdefault(stream, payload)
            self.unsent.pop(stream, None)

    def step(self, seconds):
        """Sends what it may, and takes what has come. Returns False if the server has been silent for so long."""
        self.push()
        if not self.input and not select.select([self.socket], [], [], seconds)[0]:
            return False
        self.take()
        while self.input:
            self.take()
        return True

    def run_until(self, is_done):
        while not is_done():
            assert self.step(60), "the server is silent"

    def answers(self, stream, path):
        """The whole messages of a stream."""
        data, found = bytes(self.received[stream]), []
        while len(data) >= (end := 5 + int.from_bytes(data[1:5], "big")):
            found.append(types_of(path)[1].FromString(data[5:end]))
            data = data[end:]
        return found


def framed(path, **fields):
    return h2.message(types_of(path)[0](**fields).SerializeToString())


def ask(node, path, **fields):
    request, response = types_of(path)
    return node.client.call(path, request(**fields), response, 60)


def memory_of(node):
    return int(re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) << 10


@pytest.fixture
def node(make_cluster):
    """The name "e" has a large value, leader and register. The locks "long" and LARGE are held, and have long keys."""
    node = make_cluster(1, ["--memory-limit", str(LIMIT)]).started().nodes[0]
    ask(node, "/etcdserverpb.Lease/LeaseGrant", ID=1, TTL=3600)
    for key, value in {b"e": LARGE, b"e/0": LARGE, b"middling": LONG, b"long/" + LONG: b"", LARGE + b"/0": b""}.items():
        node.client.put(key, value, lease=1)
    ask(node, "/decree.v1.Register/Set", key=b"e", value=LARGE)
    return node


def assert_within_limit(node, path, body, count, connections=1):
    """The calls stay open until the server has taken all that it will take."""
    crowds, highest = [Calls(node.client_port, window=1) for _ in range(connections)], 0
    for crowd in crowds:
        for _ in range(count // connections):
            crowd.open(path, body)
        while crowd.step(0.25 / connections):
            highest = max(highest, memory_of(node))
    highest = max(highest, memory_of(node))
    for crowd in crowds:
        crowd.socket.close()
    print(f"{count} calls with {len(body)} bytes: {highest >> 20} MiB")
    assert highest <= LIMIT


@pytest.mark.parametrize("path", METHODS)
def test_open_calls_stay_within_the_limit(node, path):
    descriptor = types_of(path)[0].DESCRIPTOR
    small = COSTLY.get(path.rpartition(".")[2]) or filled(descriptor, b"e")
    count, repeats = (7500, 400) if path == KEEP_ALIVE else (2500, 1)
    assert_within_limit(node, path, framed(path, **small) * repeats, count)
    if len(large := framed(path, **filled(descriptor, LARGE))) > len(LARGE):
        assert_within_limit(node, path, large, (200_000_000 if path in STREAMS else 80_000_000) // len(large))
    assert node.is_running()


@pytest.mark.parametrize("path", [OBSERVE, LEADER, REGISTER_GET])
def test_many_connections_stay_within_the_limit(node, path):
    node.client.put(b"e/0", LARGE * 10)
    ask(node, "/decree.v1.Register/Set", key=b"e", value=LARGE * 10)
    assert_within_limit(node, path, framed(path, **filled(types_of(path)[0].DESCRIPTOR, b"e")), 100, connections=100)


def test_many_observers_get_each_value(node):
    values = [LONG, b"small", LONG[::2]]
    node.client.put(b"e/0", values[0])
    with Calls(node.client_port, window=1 << 30) as crowd:
        streams = [crowd.open(OBSERVE, framed(OBSERVE, name=b"e")) for _ in range(3000)]
        crowd.run_until(lambda: len(crowd.received) == len(streams))
        for value in values[1:]:
            node.client.put(b"e/0", value)
        for stream in streams:
            crowd.run_until(lambda: crowd.received[stream].count(b"e/0") == 3 and len(crowd.answers(stream, OBSERVE)) == 3)
            assert [answer.kv.value for answer in crowd.answers(stream, OBSERVE)] == values
        assert memory_of(node) <= LIMIT and not crowd.ends


@pytest.mark.parametrize("path, fields", [
    ("/etcdserverpb.KV/Put", COSTLY["KV/Put"]), (LOCK, dict(name=LONG[:3000], lease=1)),
    ("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", COSTLY["ServerReflection/ServerReflectionInfo"])],
    ids=["Put", "Lock", "reflection"])
def test_an_answer_behind_unread_ones_arrives_whole(node, path, fields):
    with Calls(node.client_port, window=1) as crowd:
        for _ in range(100):
            crowd.open(OBSERVE, framed(OBSERVE, name=b"e"))
        streams = [crowd.open(path, framed(path, **fields)) for _ in range(100)]
        crowd.run_until(lambda: len(crowd.received) == 200)
        for stream in streams[::-11]:
            crowd.widen(stream)
            crowd.run_until(lambda: stream in crowd.ends)
            answer, = crowd.answers(stream, path)
            assert crowd.ends[stream]["grpc-status"] == "0" and answer.ByteSize() > 3000


def test_large_calls_are_refused_while_small_ones_pass_and_the_room_returns(node):
    def campaign():
        request = elections.CampaignRequest(name=b"free", lease=1, value=LARGE * 5)
        return node.client.call(CAMPAIGN, request, elections.CampaignResponse, 60)

    with Calls(node.client_port, window=1 << 30) as crowd:
        streams = [crowd.open(CAMPAIGN, framed(CAMPAIGN, name=b"e", lease=1, value=LARGE)) for _ in range(60)]
        crowd.run_until(lambda: crowd.ends and not crowd.unsent)
        with pytest.raises(rpc.Failure, match="RESOURCE_EXHAUSTED.*too many large calls"):
            campaign()
        assert 0 < len(crowd.ends) <= len(streams) - 20 and "too many large calls" in node.text_of_log()
        assert node.client.call(LOCK, locks.LockRequest(name=b"n" * 300, lease=1), locks.LockResponse, 60).key
        node.client.delete(b"e/0")
        crowd.run_until(lambda: len(crowd.ends) == len(streams))
    assert campaign().leader.name == b"free"


def test_renewals_wait_for_memory_and_none_is_refused(node):
    body = h2.message(messages.LeaseKeepAliveRequest(ID=1).SerializeToString()) * 1000
    with Calls(node.client_port, window=1 << 30) as crowd:
        streams = [crowd.open(KEEP_ALIVE, body) for _ in range(60)]
        crowd.run_until(lambda: len(crowd.ends) == len(streams))
        assert all(end["grpc-status"] == "0" for end in crowd.ends.values())
        assert [answer.TTL for answer in crowd.answers(streams[-1], KEEP_ALIVE)] == [3600] * 1000


@pytest.mark.parametrize("path, fields", [
    ("election/observe", dict(name=b"e")), ("election/campaign", dict(name=b"e", value=LARGE)),
    ("lock/lock", dict(name=LARGE))], ids=["observe", "campaign", "lock"])
def test_calls_in_json_stay_within_the_limit(node, path, fields):
    body = json.dumps({"lease": 1} | {name: base64.b64encode(value).decode() for name, value in fields.items()}).encode()
    with contextlib.ExitStack() as stack:
        for _ in range(800):
            connection = stack.enter_context(h2.Connection(node.client_port, greet=False, receive_bytes=4096))
            connection.socket.settimeout(60)
            connection.send(f"POST /v3/{path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
        node.client.put(b"e/0", LARGE)
        assert connection.socket.recv(12) == (b"HTTP/1.1 200" if path.endswith("observe") else b"HTTP/1.1 429")
        print(f"{memory_of(node) >> 20} MiB")
        assert memory_of(node) <= LIMIT

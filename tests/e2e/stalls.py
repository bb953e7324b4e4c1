# SPDX-License-Identifier: MIT
"""stalls.py -- how long other clients wait while one client asks for very much.

    DECREE=build/decree DECREE_SOURCE=. /usr/bin/python3 tests/e2e/stalls.py KEYS [CASE...]

This is no test of the suite, because its figures depend on the machine. It starts three nodes with a store of so many keys,
and runs the cases one after the other. Meanwhile another process sends a put and a linearizable get every 5 ms to the
leader. Prints for each case how long the request took, the longest wait of these two, and whether the leader changed.
"""
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

import grpc

import rpc
from nodes import Cluster
from wait import pass_time
from watches import Stream

KV = "/etcdserverpb.KV/"
OPS = 8000  # puts in a txn that fills the store
CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


# ---- the client that waits ----

def probe(endpoint):
    """Sends a put and a get every 5 ms until standard input ends. For each line of input, it prints the longest waits
    since the line before."""
    longest = [0, 0]

    def repeat(which, request):
        client = rpc.Client(endpoint)
        while True:
            begun = time.monotonic()
            try:
                request(client)
            except rpc.Failure as error:
                print("probe:", error, file=sys.stderr)
            longest[which] = max(longest[which], time.monotonic() - begun)
            pass_time(0.005)

    for which, request in enumerate((lambda client: client.put(b"probe", b"x"), lambda client: client.range(b"probe"))):
        threading.Thread(target=repeat, args=(which, request), daemon=True).start()
    for _ in sys.stdin:
        print(*(round(1000 * wait) for wait in longest), flush=True)
        longest[:] = [0, 0]
    os._exit(0)


class Probe:
    def __init__(self, endpoint):
        self.process = subprocess.Popen([sys.executable, __file__, "probe", endpoint], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)

    def longest(self):
        self.process.stdin.write("\n")
        self.process.stdin.flush()
        return self.process.stdout.readline().split()

    def close(self):
        self.process.stdin.close()
        self.process.wait()


# ---- the client that asks for much ----

class Client:
    def __init__(self, node):
        self.node = node
        self.channel = grpc.insecure_channel(node.endpoint, options=[
            ("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", -1)])

    def call(self, method, request, timeout=300):
        """Makes a call, and returns the answer as bytes, because decoding it would take longer than anything else."""
        send = self.channel.unary_unary(method, request_serializer=lambda message: message)
        return send(request if isinstance(request, bytes) else request.SerializeToString(), timeout=timeout)

    def range(self, **options):
        return self.call(KV + "Range", rpc.messages.RangeRequest(key=b"k", range_end=b"l", **options))


def varint(number):
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    out.append(number)
    return bytes(out)


def field(number, data):
    return bytes([number << 3 | 2]) + varint(len(data)) + data


def fill(client, count, lease=0):
    tail = bytes([24]) + varint(lease) if lease else b""
    for first in range(0, count, OPS):
        puts = (field(2, field(2, b"\x0a\x0ek%013d\x12\x0avalue%05d" % (i, i * 7919 % 99991) + tail))
                for i in range(first, min(first + OPS, count)))
        client.call(KV + "Txn", b"".join(puts))


@case
def nothing(client, count):
    pass_time(3)
    return "what the machine itself does"


@case
def range_all(client, count):
    return len(client.range())


@case
def range_keys_only(client, count):
    return len(client.range(keys_only=True))


@case
def range_count_past(client, count):
    return len(client.range(count_only=True, revision=client.revision))


@case
def range_by_value(client, count):
    return len(client.range(sort_target="VALUE", sort_order="DESCEND", limit=10))


@case
def range_by_mod(client, count):
    return len(client.range(sort_target="MOD", sort_order="ASCEND"))


@case
def range_min_mod(client, count):
    return len(client.range(min_mod_revision=client.revision))


@case
def range_in_txn(client, count):
    op = rpc.messages.RequestOp(request_range=rpc.messages.RangeRequest(key=b"k", range_end=b"l"))
    return len(client.call(KV + "Txn", rpc.messages.TxnRequest(success=[op])))


@case
def range_in_writing_txn(client, count):
    ops = [rpc.messages.RequestOp(request_put=rpc.messages.PutRequest(key=b"a", value=b"x")),
           rpc.messages.RequestOp(request_range=rpc.messages.RangeRequest(key=b"k", range_end=b"l"))]
    return len(client.call(KV + "Txn", rpc.messages.TxnRequest(success=ops)))


@case
def range_by_json(client, count):
    request = json.dumps({"key": "aw==", "range_end": "bA=="}).encode()
    with urllib.request.urlopen(f"http://{client.node.endpoint}/v3/kv/range", request, timeout=300) as answer:
        return len(answer.read())


@case
def hash_kv(client, count):
    return len(client.call("/etcdserverpb.Maintenance/HashKV", rpc.messages.HashKVRequest()))


@case
def compact(client, count):
    fill(client, count)  # overwrites every key, so that the compaction has work
    client.probe.longest()
    revision = client.node.client.range(b"k").header.revision
    begun = time.monotonic()
    client.call(KV + "Compact", rpc.messages.CompactionRequest(revision=revision, physical=True))
    return f"{time.monotonic() - begun:.2f} s"


@case
def delete_prev_kv(client, count):
    size = len(client.call(KV + "DeleteRange", rpc.messages.DeleteRangeRequest(key=b"k", range_end=b"l", prev_kv=True)))
    pass_time(5)
    return size


@case
def delete_all(client, count):
    fill(client, count)
    client.probe.longest()
    begun = time.monotonic()
    answer = client.call(KV + "DeleteRange", rpc.messages.DeleteRangeRequest(key=b"k", range_end=b"l"))
    took = time.monotonic() - begun
    pass_time(5)
    return f"{took:.2f} s, {rpc.messages.DeleteRangeResponse.FromString(answer).deleted} keys"


@case
def delete_watched(client, count):
    fill(client, count)
    stream = Stream(client.node.endpoint)
    stream.create(b"k", b"l")
    client.probe.longest()
    begun = time.monotonic()
    client.call(KV + "DeleteRange", rpc.messages.DeleteRangeRequest(key=b"k", range_end=b"l"))
    events = len(stream.next().events)
    took = time.monotonic() - begun
    stream.close()
    return f"{events} events after {took:.2f} s"


@case
def revoke(client, count):
    client.call("/etcdserverpb.Lease/LeaseGrant", rpc.messages.LeaseGrantRequest(ID=77, TTL=3600))
    fill(client, count, lease=77)
    client.probe.longest()
    begun = time.monotonic()
    client.call("/etcdserverpb.Lease/LeaseRevoke", rpc.messages.LeaseRevokeRequest(ID=77))
    took = time.monotonic() - begun
    pass_time(5)
    return f"{took:.2f} s"


@case
def leases_end(client, count):
    with grpc.insecure_channel(client.node.endpoint) as channel:
        grant = channel.unary_unary("/etcdserverpb.Lease/LeaseGrant",
                                    request_serializer=lambda request: request.SerializeToString())
        for _ in range(30):
            for future in [grant.future(rpc.messages.LeaseGrantRequest(TTL=20)) for _ in range(1000)]:
                future.result()
    client.probe.longest()
    pass_time(25)
    for _ in range(300):
        metrics = urllib.request.urlopen(f"http://{client.node.endpoint}/metrics").read().decode()
        if float(re.search(r"^etcd_debugging_lease_revoked_total (\S+)", metrics, re.M)[1]) >= 30000:
            break
        pass_time(0.2)
    return "all revoked"


@case
def connections(client, count):
    host, port = client.node.endpoint.split(":")
    greeting = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
    sockets = [socket.socket() for _ in range(10000)]
    begun = time.monotonic()
    for one in sockets:
        one.setblocking(False)
        one.connect_ex((host, int(port)))
    for one in sockets:
        one.setblocking(True)
        one.sendall(greeting)
    for one in sockets:
        one.recv(9)
    opened = time.monotonic() - begun
    waits = client.probe.longest()
    for one in sockets:
        one.close()
    pass_time(1)
    return f"opened in {opened:.2f} s, longest waits meanwhile {' '.join(waits)} ms; then closed:"


@case
def watchers(client, count):
    build = os.path.dirname(os.environ["DECREE"])
    host, port = client.node.endpoint.split(":")
    client.probe.longest()
    done = subprocess.run([os.path.join(build, "bench", "watch_load"), host, port, "10", "100000", "latency", "10"],
                          capture_output=True, text=True, check=True)
    return done.stdout.replace("\n", ", ")


def main():
    count = int(sys.argv[1])
    with tempfile.TemporaryDirectory(dir=os.environ.get("TMPDIR")) as folder:
        cluster = Cluster(folder, 3, ["--max-txn-ops", str(OPS), "--quota-backend-bytes", "-1"])
        try:
            leader = cluster.started().leader()
            client = Client(leader)
            begun = time.monotonic()
            fill(client, count)
            print(f"{count} keys in {time.monotonic() - begun:.1f} s", flush=True)
            client.revision = leader.client.range(b"k").header.revision
            client.probe = Probe(leader.endpoint)
            pass_time(1)
            for name in sys.argv[2:] or CASES:
                client.probe.longest()
                term = leader.client.status().raftTerm
                begun = time.monotonic()
                try:
                    result = CASES[name](client, count)
                except Exception as error:  # the next case may still tell something
                    result = f"failed: {str(error)[:200]}"
                took = time.monotonic() - begun
                pass_time(0.2)
                put, get = client.probe.longest()
                changed = "" if leader.client.status().raftTerm == term else " THE LEADER CHANGED"
                print(f"{name:22} {took:6.2f} s   put {put:>5} ms   get {get:>5} ms{changed}   {result}", flush=True)
            client.probe.close()
        finally:
            cluster.close()


if __name__ == "__main__":
    if sys.argv[1] == "probe":
        probe(sys.argv[2])
    else:
        main()

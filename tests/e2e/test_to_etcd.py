# SPDX-License-Identifier: MIT
"""test_to_etcd.py -- decree's hashes are etcd's, and etcd goes on from decree's snapshots."""
import json
import random
import subprocess

import pytest

import rpc
from etcd_files import Etcd, database, delete, message, program, put, revision
from nodes import DECREE, Cluster
from rpc import messages
from wait import wait_until

LEASES = [7, -3, 1 << 62]


def run(*words, status=0):
    done = subprocess.run(list(map(str, words)), timeout=120, capture_output=True, text=True, check=False)
    assert done.returncode == status, (words, done.returncode, done.stdout, done.stderr)
    return done


def call(client, service, method, request=None, **fields):
    request = request or method
    return client.call(f"/etcdserverpb.{service}/{method}", getattr(messages, request + "Request")(**fields),
                       getattr(messages, request + "Response"), 20)


class Servers:
    """Starts servers of both kinds, empty or from a file."""

    def __init__(self, folder):
        self.folder, self.stops = folder, []

    def etcd(self, file=None, *options):
        folder = self.folder / f"etcd{len(self.stops)}"
        if file:
            run(program("etcdutl", "etcdctl"), "snapshot", "restore", file, "--data-dir", folder, *options)
        return self.etcd_on(folder)

    def etcd_on(self, folder):
        etcd = Etcd(folder)
        etcd.folder = folder
        self.stops.append(etcd.stop)
        etcd.await_start()
        return etcd

    def decree(self, file=None, *options, count=1, arguments=()):
        folder = self.folder / f"decree{len(self.stops)}"
        folder.mkdir()
        cluster = Cluster(folder, count, ["--bcrypt-cost", "4", *arguments])
        self.stops.append(cluster.close)
        for node in cluster.nodes if file else []:
            node.report = run(DECREE, "snapshot", "restore", file, "--name", node.name, "--cluster", cluster.spec,
                              "--data", node.data, *options).stderr
        cluster.start()
        wait_until(lambda: all(node.ballots()[1] for node in cluster.nodes), 60, "there is a leader")
        cluster.nodes[0].cluster = cluster
        return cluster.nodes[0]


@pytest.fixture
def servers(tmp_path):
    servers = Servers(tmp_path)
    yield servers
    for stop in servers.stops:
        stop()


def grant_leases(*clients):
    for client in clients:
        for lease in LEASES:
            call(client, "Lease", "LeaseGrant", ID=lease, TTL=3000 + lease % 7)


def write_at_random(draw, count, *clients):
    """Returns the last revision."""
    for _ in range(count):
        key = b"key/%02d" % draw.randrange(40)
        value = draw.randbytes(draw.choice([0, 10, 300, 300, 9000]))
        kind, end, lease = draw.randrange(8), draw.choice([b"", key[:-1] + b"9"]), draw.choice([0, 0, *LEASES])
        puts = [messages.RequestOp(request_put=messages.PutRequest(key=key + b"/%d" % i, value=value[:50])) for i in range(5)]
        for client in clients:
            answer = (client.delete(key, end) if kind < 2 else call(client, "KV", "Txn", success=puts) if kind == 2
                      else client.put(key, value, lease=lease))
    return answer.header.revision


def compact(at, *clients):
    for client in clients:
        call(client, "KV", "Compact", "Compaction", revision=at, physical=True)


def hash_of(client, at=0, **fields):
    answer = call(client, "Maintenance", "HashKV", revision=at, **fields)
    return answer.hash, answer.compact_revision


def test_the_same_calls_give_the_hash_of_etcd(servers):
    node, draw, compacted = servers.decree(), random.Random(1), 1
    ours, theirs = clients = node.client, servers.etcd().client
    assert hash_of(ours) == hash_of(theirs) == (1084519789, -1)
    grant_leases(*clients)
    for turn in range(6):
        last = write_at_random(draw, 40, *clients)
        if turn % 2:  # tombstones at the compacted revision; once, no key is left
            last = [client.delete(b"key/", b"key0" if turn == 3 else b"key/2").header.revision for client in clients][0]
        for at in [0, *range(compacted + 1, last, 3)]:
            assert hash_of(ours, at) == hash_of(theirs, at), (turn, at)
        compacted = last - 9 if turn in (0, 2, 3) else last
        compact(compacted, *clients)
        assert hash_of(ours) == hash_of(theirs), turn

    native = call(ours, "Maintenance", "Hash").hash
    assert hash_of(ours, native=True)[0] == native != hash_of(ours)[0]
    for words, wanted in (["--json"], hash_of(ours)[0]), (["--json", "--native"], native):
        assert json.loads(run(DECREE, "hash", "--endpoints", node.endpoint, *words).stdout)[0]["HashKV"]["hash"] == wanted


def test_the_hash_stays_after_a_bumped_revision(servers, tmp_path):
    """The file is as `etcdutl snapshot restore --bump-revision` leaves it, which etcd 3.4.23 lacks."""
    (tmp_path / "db").write_bytes(database(
        key=[(revision(2), message((1, b"a"), (2, 2), (3, 2), (4, 1))), put(3, b"b", b"1", 3, 1), delete(4, b"b"),
             (revision(1000), b"")],
        meta=[(b"scheduledCompactRev", revision(1000)), (b"finishedCompactRev", revision(1000))],
        members=[], members_removed=[], cluster=[]))
    node = servers.decree(tmp_path / "db")
    clients = node.client, servers.etcd(tmp_path / "db", "--skip-hash-check").client
    assert hash_of(clients[0]) == hash_of(clients[1])
    for client in clients:
        client.delete(b"a")
        client.put(b"c", b"1")
        client.delete(b"c")
    compact(1002, *clients)
    assert hash_of(clients[0]) == hash_of(clients[1])

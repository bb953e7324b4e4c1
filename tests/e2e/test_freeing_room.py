# SPDX-License-Identifier: MIT
"""test_freeing_room.py -- the advised remedy frees a disk, a quota and a memory that are full of long keys.

The tombstone of such a key is as large as its record was, and a compaction keeps the tombstones of its own revision.
"""
import os
import subprocess

import pytest

import rpc
from nodes import DECREE
from rpc import messages
from wait import wait_until

MIB = 1 << 20


def run(program, node, *arguments):
    done = subprocess.run([program, *map(str, arguments), "--endpoints", node.endpoint, "--command-timeout=60s"],
                          capture_output=True, text=True, timeout=150)
    assert done.returncode == 0, done.stderr
    return done.stdout


def put_long_keys(node, lease=0):
    """Puts 100 long keys. Returns False if the member has no room for them."""
    puts = [messages.RequestOp(request_put=messages.PutRequest(key=b"k" + os.urandom(1000), value=b"1", lease=lease))
            for _ in range(100)]
    try:
        node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, 60)
    except rpc.Failure as failure:
        assert failure.code.name == "RESOURCE_EXHAUSTED", failure
        return False
    return True


def fill(node, lease=0):
    assert not all(put_long_keys(node, lease) for _ in range(2000)), "nothing was refused"


def compact_with_etcdctl(node):
    run("etcdctl", node, "compaction", node.client.range(b"k").header.revision, "--physical")
    run("etcdctl", node, "alarm", "disarm")


def free_with_etcdctl(node):
    compact_with_etcdctl(node)
    run("etcdctl", node, "put", "any-key", 1)
    compact_with_etcdctl(node)


def free_with_decree(node):
    assert run(DECREE, node, "compact", "--all").startswith("compacted revision")
    assert node.client.range(b"\0", b"\0", count_only=True).count == 0


def assert_has_room(node):
    assert node.client.status().dbSizeInUse < 10000
    for _ in range(3):
        wait_until(lambda: put_long_keys(node), 60, "the member takes writes again", pause=0.2)


def free_bytes(disk):
    found = os.statvfs(disk)
    return found.f_bavail * found.f_frsize


def on_disk(make_cluster, disk):
    cluster = make_cluster(1)
    cluster.nodes[0].data = str(disk / "data")
    return cluster.started().nodes[0]


def test_the_disk_keeps_room_for_the_tombstones_of_all_keys(make_cluster, make_disk):
    disk = make_disk(48 * MIB)
    node = on_disk(make_cluster, disk)
    fill(node)
    deletion = node.client.delete(b"k", b"l", timeout=60)
    assert deletion.deleted > 8000
    compact_with_etcdctl(node)
    for _ in range(10):
        wait_until(lambda: put_long_keys(node), 60, "one compaction has made room", pause=0.2)
    assert "No space left" not in node.text_of_log()


@pytest.mark.parametrize("free", [free_with_decree, free_with_etcdctl])
def test_a_disk_that_is_low_with_nothing_but_tombstones(make_cluster, make_disk, free):
    disk = make_disk(64 * MIB)
    node = on_disk(make_cluster, disk)
    fill(node)
    (disk / "ballast").write_bytes(bytes(free_bytes(disk) - 12 * MIB))
    node.client.delete(b"k", b"l", timeout=60)
    free(node)
    assert_has_room(node)


@pytest.mark.parametrize("free", [free_with_decree, free_with_etcdctl])
def test_a_quota_that_the_tombstones_exceed(make_cluster, free):
    cluster = make_cluster(3, ["--quota-backend-bytes", str(MIB)]).started()
    node = cluster.nodes[0]
    fill(node)
    wait_until(lambda: "NOSPACE" in run(DECREE, node, "alarm", "list"), 60, "the alarm rings")
    node.client.delete(b"k", b"l")
    for each in cluster.nodes:
        each.kill()
    cluster.arguments = ["--quota-backend-bytes", str(MIB // 2)]
    cluster.started()
    free(node)
    assert run(DECREE, node, "alarm", "list") == ""
    assert_has_room(node)


def test_the_alarm_returns_if_nothing_was_deleted(make_cluster):
    node = make_cluster(1, ["--quota-backend-bytes", str(MIB)]).started().nodes[0]
    fill(node)
    wait_until(lambda: "NOSPACE" in run(DECREE, node, "alarm", "list"), 60, "the alarm rings")
    run(DECREE, node, "compact", "--all")
    assert not put_long_keys(node)
    node.client.put(b"small", b"")
    assert not put_long_keys(node)
    wait_until(lambda: "NOSPACE" in run(DECREE, node, "alarm", "list"), 60, "the alarm returns")


def test_a_full_memory(make_cluster):
    node = make_cluster(1, ["--memory-limit", "64MiB"]).started().nodes[0]
    grant = messages.LeaseGrantRequest(ID=1, TTL=3600)
    node.client.call("/etcdserverpb.Lease/LeaseGrant", grant, messages.LeaseGrantResponse, 60)
    fill(node, lease=1)
    assert "decree compact --all" in node.text_of_log()
    node.client.delete(b"k", b"l", timeout=60)
    free_with_decree(node)
    assert_has_room(node)

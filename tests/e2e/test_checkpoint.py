# SPDX-License-Identifier: MIT
"""test_checkpoint.py -- the journal is cut, and members that were away catch up by a checkpoint."""
import glob
import os
import re
import subprocess

import pytest
import rpc
from nodes import DECREE
from wait import wait_until

MIB = 1 << 20
SMALL_JOURNAL = ["--journal-bytes", str(4 * MIB)]
VALUE_BYTES = 64 << 10


def folder_bytes(node):
    total = 0
    for path in glob.glob(os.path.join(node.data, "*")):
        try:
            total += os.stat(path).st_blocks * 512
        except FileNotFoundError:
            pass  # deleted meanwhile
    return total


def cuts(node):
    """Returns how many segments of its journal the node has deleted."""
    return sum(int(size) for size in re.findall(r"journal_cut lsn=\d+ deleted_bytes=(\d+)", node.text_of_log())) // (8 * MIB)


def value_of(number):
    return str(number).encode().ljust(VALUE_BYTES, b".")


def write(node, numbers, keys=40):
    """Overwrites the same keys again and again. Returns the last revision."""
    revision = 0
    for number in numbers:
        revision = node.client.put(f"k{number % keys:03}".encode(), value_of(number)).header.revision
    return revision


def compact(node, revision):
    node.client.call("/etcdserverpb.KV/Compact", rpc.messages.CompactionRequest(revision=revision, physical=True),
                     rpc.messages.CompactionResponse, 60)


def values(node, **options):
    found = node.client.range(b"k", b"l", timeout=60, **options)
    return {pair.key: int(pair.value.rstrip(b".")) for pair in found.kvs}


def last_values(count, keys=40):
    return {f"k{number % keys:03}".encode(): number for number in range(count)}


def hashes(nodes, revision):
    return {node.client.hash_kv(revision, timeout=60).hash for node in nodes}


def has_caught_up(node, other):
    try:
        return node.client.status(timeout=30).raftAppliedIndex >= other.client.status(timeout=30).raftAppliedIndex
    except rpc.Failure:
        return False


def test_overwrites_take_no_space_for_ever(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = cluster.nodes[0]
    for turn in range(12):
        compact(node, write(node, range(turn * 100, turn * 100 + 100)))
    wait_until(lambda: cuts(node) > 2, 60, "the journal is cut")
    # Of the 75 MiB that were written, 2.5 MiB are live. The folder may hold two checkpoints of them, and a few segments.
    wait_until(lambda: folder_bytes(node) < 60 * MIB, 60, "the folder is small")
    before = node.client.hash_kv(0).hash
    node.kill()
    cluster.start()
    cluster.wait_for_leader()
    assert "info loaded" in node.text_of_log(), "the start has read a checkpoint"
    assert values(node) == last_values(1200)
    assert node.client.hash_kv(0).hash == before
    write(node, [1200])
    assert values(node)[b"k000"] == 1200


def away_while_others_write(make_cluster, transport="tcp", count=700):
    """Starts three members. The last one is down while the others write so much that no journal has all that it missed."""
    cluster = make_cluster(3, [*SMALL_JOURNAL, "--transport", transport]).started()
    *others, away = cluster.nodes
    write(others[0], range(40))
    wait_until(lambda: has_caught_up(away, others[0]), 60, "all have the first keys")
    away.kill()
    revision = write(others[0], range(40, count))
    wait_until(lambda: all(cuts(node) > 1 for node in others), 60, "the journals of the others are cut")
    return cluster, others, away, revision


def test_compaction_gives_space_back_without_further_writes(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = cluster.nodes[0]
    revision = write(node, range(1600))
    wait_until(lambda: folder_bytes(node) > 100 * MIB, 60, "the folder has the history")
    compact(node, revision)
    wait_until(lambda: folder_bytes(node) < 60 * MIB, 60, "the folder has what is left")


def test_a_start_writes_no_values_and_a_flipped_bit_is_named(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = cluster.nodes[0]
    write(node, range(200), keys=200)
    wait_until(lambda: "info checkpoint " in node.text_of_log(), 60, "the checkpoint is complete")
    node.kill()
    path = min(glob.glob(os.path.join(node.data, "*.slabs")))
    with open(max(glob.glob(os.path.join(node.data, "*.checkpoint"))), "rb") as file:
        assert file.read(12)[8] == 2, "earlier releases refuse this version"
    with open(path, "r+b") as file:
        file.seek(file.read().index(value_of(7)) + 100)
        file.write(b"/")
    written = os.stat(path).st_mtime_ns
    cluster.start()
    cluster.wait_for_leader()
    with pytest.raises(rpc.Failure, match="a file of this member is damaged"):
        values(node)
    assert re.search(r"slab_damaged path=\S*" + os.path.basename(path), node.text_of_log())
    assert node.client.range(b"k008").kvs[0].value == value_of(8)
    write(node, [207], keys=200)
    assert values(node) == {**last_values(200, keys=200), b"k007": 207}
    assert os.stat(path).st_mtime_ns == written


@pytest.mark.parametrize("transport", ["tcp", "http", "grpc"])
def test_a_member_that_was_away_gets_a_checkpoint(make_cluster, transport):
    cluster, others, away, revision = away_while_others_write(make_cluster, transport)
    cluster.start(away)
    wait_until(lambda: has_caught_up(away, others[0]), 60, "the member has caught up")
    assert "checkpoint_received" in away.text_of_log()
    assert len(hashes(cluster.nodes, revision)) == 1
    assert values(away, serializable=True) == last_values(700)
    # The returned member has the history too. It also votes, since the majority needs it once another member is killed.
    assert values(away, revision=revision - 100, serializable=True) != last_values(700)
    others[1].kill()
    cluster.wait_for_leader()
    write(away, range(700, 720))
    assert values(others[0]) == last_values(720)


def test_killed_at_any_time_of_a_transfer(make_cluster):
    """A member that is killed while it receives a checkpoint restarts with the old state or the new one, and catches up."""
    cluster, others, away, revision = away_while_others_write(make_cluster)
    unfinished = os.path.join(away.data, "checkpoint.new")

    def has_written(size, log_begin):
        try:
            return os.stat(unfinished).st_size >= size
        except FileNotFoundError:
            return "checkpoint_received" in away.text_of_log()[log_begin:]

    for size in [0, 1, MIB, 8 * MIB, 20 * MIB, 40 * MIB]:
        log_begin = len(away.text_of_log())
        cluster.start(away)
        wait_until(lambda size=size, begin=log_begin: has_written(size, begin) or has_caught_up(away, others[0]), 60,
                   f"{size} bytes have come")
        away.kill()
    cluster.start(away)
    wait_until(lambda: has_caught_up(away, others[0]), 60, "the member has caught up")
    assert len(hashes(cluster.nodes, revision)) == 1
    assert values(away, serializable=True) == last_values(700)


def test_a_checkpoint_replaces_the_base_of_a_restored_cluster(make_cluster, tmp_path):
    old = make_cluster(1).started()
    write(old.nodes[0], range(20))
    backup = str(tmp_path / "backup")
    subprocess.run([DECREE, "snapshot", "save", backup, "--endpoints", old.endpoints], check=True, stdout=subprocess.DEVNULL)
    cluster = make_cluster(1, SMALL_JOURNAL)
    node = cluster.nodes[0]
    subprocess.run([DECREE, "snapshot", "restore", backup, "--name", node.name, "--cluster", cluster.spec, "--data", node.data],
                   check=True, stdout=subprocess.DEVNULL)
    cluster.started()
    write(node, range(1000, 1300), keys=10)
    wait_until(lambda: "info checkpoint " in node.text_of_log(), 60, "the checkpoint is complete")
    before = values(node)
    # Restart twice. The first start finds the checkpoint, and so no longer needs the restored snapshot. At the second start,
    # only that snapshot's checksum is left.
    for _ in range(2):
        node.kill()
        cluster.start()
        cluster.wait_for_leader()
        assert values(node) == before
        assert os.path.getsize(os.path.join(node.data, "base.snapshot")) == 32

# SPDX-License-Identifier: MIT
"""test_streams.py -- members fetch only what they lack: missed revisions, and the records of damaged slabs.

The tests share one cluster, and each leaves it whole."""
import pathlib
import re

import pytest
import rpc
from etcd_operator import join, metric
from load import brought_up_to_date
from nodes import Cluster
from wait import wait_until

MIB = 1 << 20
VALUE_BYTES = 64 << 10
KEYS = 200


def key_of(number):
    return b"key-%04d" % number


def value_of(number):
    return (b"<value %04d>" % number).ljust(VALUE_BYTES, b".")


def compact(node, revision):
    node.client.call("/etcdserverpb.KV/Compact", rpc.messages.CompactionRequest(revision=revision, physical=True),
                     rpc.messages.CompactionResponse, 60)


def received_bytes(node):
    return [int(size) for size in re.findall(r"checkpoint_received .* bytes=(\d+)", node.text_of_log())]


def deleted_bytes(node):
    return sum(int(size) for size in re.findall(r"journal_cut lsn=\d+ deleted_bytes=(\d+)", node.text_of_log()))


def checkpoint_slot(node):
    return max(map(int, re.findall(r" checkpoint node=\S+ slot=(\d+)", node.text_of_log())), default=0)


def slab_files(node):
    return sorted(pathlib.Path(node.data).rglob("*.slabs"))


def flip(node, text):
    """Flips a bit of this text, in each slab file that has it."""
    places = [(path, path.read_bytes().find(text)) for path in slab_files(node)]
    assert any(place >= 0 for _, place in places), f"no slab file of {node.name} has {text}"
    for path, place in places:
        if place >= 0:
            with open(path, "r+b") as file:
                file.seek(place + 1)
                file.write(bytes([text[1] ^ 4]))


def read_whole(node, numbers):
    """Reads these keys. A member may refuse a read until it is repaired, but must never give a wrong value."""
    def read(number):
        try:
            found = node.client.range(key_of(number)).kvs
        except rpc.Failure:
            return False
        assert [pair.value for pair in found] == [value_of(number)]
        return True

    for number in numbers:
        wait_until(lambda number=number: read(number), 60, f"{node.name} has value {number}")


def assert_equal(nodes):
    """Asserts that the members have the same hash. It retries, because a member that was killed before its next checkpoint
    has its old damage back, and refuses a hash until it is repaired."""
    def hash_of(node):
        try:
            return node.client.hash_kv(revision, timeout=60)
        except rpc.Failure as failure:
            assert "is damaged" in str(failure)
            return None

    revision = max(brought_up_to_date(node) for node in nodes)
    assert len({wait_until(lambda node=node: hash_of(node), 60, f"{node.name} is mended").hash for node in nodes}) == 1


def stop(nodes):
    for node in nodes:
        node.kill()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("streams"), 3, ["--journal-bytes", str(4 * MIB)])
    try:
        first = cluster.started().nodes[0]
        for number in range(KEYS):
            first.client.put(key_of(number), value_of(number))
        slot = first.client.status().raftAppliedIndex
        while any(checkpoint_slot(node) < slot for node in cluster.nodes):  # then the keys are in slab files
            first.client.put(b"hot-0", value_of(9999))
        assert_equal(cluster.nodes)
        yield cluster
    finally:
        cluster.print_logs()
        cluster.close()


def test_a_member_gets_about_what_it_has_missed(cluster):
    *others, away = cluster.nodes
    away.kill()
    cluster.wait_for_leader()
    assert others[0].client.delete(key_of(100), key_of(KEYS)).deleted == KEYS - 100
    count, before = 0, [deleted_bytes(node) for node in others]
    while any(deleted_bytes(node) < earlier + 32 * MIB for node, earlier in zip(others, before)):
        revision = others[0].client.put(b"hot-%d" % (count % 10), value_of(9999)).header.revision
        count += 1
    compact(others[0], revision)
    assert_equal(others)
    cluster.start(away)
    assert_equal(cluster.nodes)
    assert 10 * VALUE_BYTES < sum(received_bytes(away)) < 11 * VALUE_BYTES
    assert away.client.range(b"key-", b"key.", count_only=True).count == 100
    away.kill()
    cluster.start(away)
    assert_equal(cluster.nodes)
    assert len(received_bytes(away)) == 1


def test_all_members_mend_values_and_keys_in_different_places(cluster):
    stop(cluster.nodes)
    for index, node in enumerate(cluster.nodes):
        flip(node, b"<value %04d>" % (2 + index))
        flip(node, b"<value %04d>" % (2 + (index + 1) % 3))  # so each of these values is intact at one member only
        flip(node, key_of(50 + 2 * index))
    cluster.start()
    for node in cluster.nodes:
        read_whole(node, range(100))
        assert "slab_mended" in node.text_of_log()
    assert_equal(cluster.nodes)
    assert sum(len(received_bytes(node)) for node in cluster.nodes) <= 1, "nobody has needed a whole state"


def test_a_command_waits_for_the_value_that_it_copies(cluster):
    node = cluster.nodes[1]
    node.kill()
    flip(node, b"<value 0080>")
    cluster.start(node)
    brought_up_to_date(node)
    cluster.wait_for_leader()
    cluster.nodes[0].client.put(key_of(80), b"", ignore_value=True)
    cluster.nodes[0].client.put(b"later", b"1")
    assert_equal(cluster.nodes)
    read_whole(node, [80])


def test_a_lost_file_whose_records_are_compacted_elsewhere_is_replaced_by_a_state(cluster):
    node, other = cluster.nodes[1], cluster.nodes[0]
    node.kill()
    cluster.wait_for_leader()
    for path in slab_files(node):
        path.unlink()
    compact(other, other.client.delete(key_of(0), key_of(10)).header.revision)
    assert_equal([other, cluster.nodes[2]])
    cluster.start(node)
    read_whole(node, range(10, 100))
    assert_equal(cluster.nodes)
    assert "slab_not_mended" in node.text_of_log()
    # Wait until the repaired state is saved. The next test kills the member, which would otherwise get its old damage back.
    wait_until(lambda: re.search("(?s) checkpoint_received .* checkpoint node=", node.text_of_log()), 60, "the state is saved")


def test_a_value_that_is_damaged_everywhere_shows_until_it_is_gone(cluster):
    def troubles():
        return [metric(node, "decree_trouble") for node in cluster.nodes]

    stop(cluster.nodes)
    for node in cluster.nodes:
        flip(node, b"<value 0070>")
    cluster.start()
    for node in cluster.nodes:
        brought_up_to_date(node)
        with pytest.raises(rpc.Failure, match="damaged; ask another member"):
            node.client.range(key_of(70))
    assert troubles() == [1, 1, 1]
    with pytest.raises(rpc.Failure, match="damaged; the change may or may not have been performed"):
        node.client.put(key_of(70), value_of(70), prev_kv=True)
    assert node.client.range(key_of(70)).kvs[0].value == value_of(70)
    compact(node, node.client.put(b"later", b"1").header.revision)
    wait_until(lambda: troubles() == [0, 0, 0], 60, "the damaged value is gone")


def test_a_new_member_gets_everything(cluster):
    new = join(cluster, cluster.nodes[0], cluster.spare())
    assert sum(received_bytes(new)) > 90 * VALUE_BYTES
    new.kill()
    new.serve(*cluster.arguments)
    read_whole(new, range(10, 100))
    assert_equal(cluster.nodes)

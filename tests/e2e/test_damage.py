# SPDX-License-Identifier: MIT
"""test_damage.py -- damaged folders are repaired, lost and foreign ones are refused, and no write is lost."""
import os
import pathlib
import shutil

import pytest

from concurrency import failure
from etcd_operator import join, metric, remove, restore
from load import Load, brought_up_to_date
from registers import Registers
from wait import wait_until

KEYS = 30
EX_CONFIG = 78
SMALL_JOURNAL = ["--journal-bytes", str(1 << 20)]


def value_of(number):
    return b"value %04d " % number + b"v" * 200


def fill(cluster):
    """Returns when all members have all keys, and know each other's folders."""
    wait_until(lambda: all(" identity=" in node.text_of_log() for node in cluster.nodes), 60, "the identity is known")
    Registers(cluster.nodes[0]).set(b"register", b"kept")
    for number in range(KEYS):
        cluster.nodes[0].client.put(b"k%04d" % number, value_of(number))
    for node in cluster.nodes:
        brought_up_to_date(node)
    return cluster.nodes


def assert_whole(*nodes):
    revision = min(brought_up_to_date(node) for node in nodes)
    for node in nodes:
        assert [pair.value for pair in node.client.range(b"k", b"l").kvs] == [value_of(number) for number in range(KEYS)]
        assert Registers(node).get(b"register") == (0, b"kept")
    Load.check_hashes(nodes, revision)


def wait_for_repair(node):
    wait_until(lambda: not node.is_running() or metric(node, "decree_repairs_total"), 60, f"{node.name} is repaired")
    assert metric(node, "etcd_server_is_learner") == 0


def find_value(node, number, files="*.journal"):
    """The newest file with this value, and its position there."""
    for path in sorted(pathlib.Path(node.data).glob(files), reverse=True):
        position = path.read_bytes().find(value_of(number))
        if position >= 0:
            return path, position
    raise AssertionError(f"{node.name} lacks value {number} in {files}")


def overwrite(path, position, data):
    with open(path, "r+b") as file:
        file.seek(position)
        file.write(data)


DAMAGES = {
    "rot": lambda path, position: overwrite(path, position, b"V"),
    "end overwritten": lambda path, position: overwrite(path, position - position % 4096, bytes(1 << 16)),
    "truncated": os.truncate,
    "newest segment deleted": lambda path, _: path.unlink(),
}


@pytest.mark.parametrize("damage", DAMAGES)
def test_a_damaged_journal_is_repaired_and_its_member_votes_again(cluster, damage):
    """All members restart, so none remembers how far the damaged one was."""
    one, other, victim = fill(cluster)
    for node in cluster.nodes:
        node.terminate()
    DAMAGES[damage](*find_value(victim, 20))
    cluster.start()
    wait_for_repair(victim)
    one.kill()
    assert_whole(other, victim)


def test_rot_in_different_records_of_all_members_is_repaired(cluster):
    for node in fill(cluster):
        node.terminate()
    for node, number in zip(cluster.nodes, (3, 12, 21)):
        DAMAGES["rot"](*find_value(node, number))
    cluster.start()
    for node in cluster.nodes:
        wait_for_repair(node)
    assert_whole(*cluster.nodes)


@pytest.mark.parametrize("is_restored", [False, True])
def test_a_rotten_checkpoint_is_replaced(make_cluster, tmp_path, is_restored):
    """The log of a restored cluster lacks the keys of the snapshot, so it cannot replace the checkpoint."""
    cluster = make_cluster(3)
    if is_restored:
        source = make_cluster(1).started().nodes[0]
        source.client.put(b"before", b"the snapshot")
        restore(cluster, source, tmp_path / "saved")
    else:
        cluster.started()
    one, _, victim = fill(cluster)
    victim.terminate()
    victim.start(cluster.spec, SMALL_JOURNAL)
    wait_until(lambda: one.client.put(b"padding", bytes(1 << 17)) and " checkpoint node=" in victim.text_of_log(), 60,
               "a checkpoint is written")
    victim.terminate()
    DAMAGES["rot"](*find_value(victim, 20, "*checkpoint"))
    cluster.start(victim)
    wait_for_repair(victim)
    assert_whole(*cluster.nodes)


def test_the_only_member_does_not_serve_a_damaged_journal(single):
    node, = fill(single)
    node.terminate()
    DAMAGES["rot"](*find_value(node, 10))
    single.start()
    assert node.wait() == EX_CONFIG
    assert "damaged" in node.text_of_log()


def test_an_emptied_member_never_votes_and_is_replaced(cluster):
    """With the lagging member it would be a majority that lacks a write."""
    keeper, emptied, lagging = fill(cluster)
    lagging.terminate()
    keeper.client.put(b"late", b"write")
    keeper.kill()
    emptied.kill()
    shutil.rmtree(emptied.data)
    cluster.start(emptied, lagging)
    assert emptied.wait() == EX_CONFIG
    assert "decree member replace" in emptied.text_of_log()
    failure(lambda: lagging.client.range(b"late", timeout=0.3))
    cluster.start(keeper)
    brought_up_to_date(keeper)
    shutil.rmtree(emptied.data, ignore_errors=True)
    emptied.start(cluster.spec, ["--initial-cluster-state", "existing"])
    assert emptied.wait() == EX_CONFIG
    remove(keeper, emptied)
    assert join(cluster, keeper, emptied).client.range(b"late").count == 1
    assert_whole(*cluster.nodes)


def test_a_folder_of_an_earlier_cluster_with_the_same_names_is_refused(cluster):
    *others, stale = fill(cluster)
    for node in cluster.nodes:
        node.terminate()
    os.rename(stale.data, stale.data + ".earlier")
    for node in others:
        shutil.rmtree(node.data)
        os.remove(node.log)
    cluster.started()
    wait_until(lambda: all(" identity=" in node.text_of_log() for node in others), 60, "the identity is known")
    stale.terminate()
    shutil.rmtree(stale.data)
    os.rename(stale.data + ".earlier", stale.data)
    cluster.start(stale)
    assert stale.wait() == EX_CONFIG
    assert brought_up_to_date(others[0]) == 1

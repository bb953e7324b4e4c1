# SPDX-License-Identifier: MIT
"""test_damaged_states.py -- a member with a damaged value gives its state to a peer that is far behind, so a majority serves."""
import pytest

import rpc
from test_checkpoint import cuts, has_caught_up, last_values, value_of, values, write
from test_slab_files import KEYS, SMALL_JOURNAL, slab_files
from wait import wait_until


def answer(call):
    try:
        return call()
    except rpc.Failure:
        return None


def damage(node, number):
    for path in slab_files(node.data):
        if (at := path.read_bytes().find(value_of(number))) >= 0:
            with open(path, "r+b") as file:
                file.seek(at + 100)
                file.write(b"/")
            return
    raise AssertionError("the value is in no file")


@pytest.mark.parametrize("has_earlier_state", [False, True])
def test_a_damaged_member_and_one_that_is_far_behind_are_a_majority(make_cluster, has_earlier_state):
    cluster = make_cluster(3, SMALL_JOURNAL).started()
    damaged, sound, behind = cluster.nodes
    if has_earlier_state:
        damaged.client.put(b"early", b"1")
    wait_until(lambda: has_caught_up(behind, damaged), 60, "the third member has joined")
    behind.kill()
    wait_until(lambda: answer(lambda: damaged.client.put(b"after", b"1")), 60, "two members serve")
    write(damaged, range(KEYS), KEYS)

    def is_cut_after_more_writes():
        damaged.client.put(b"filler", bytes(1 << 20))
        return cuts(damaged) > 0

    wait_until(is_cut_after_more_writes, 120, "the journal is cut")
    wait_until(lambda: has_caught_up(sound, damaged), 60, "the second member has all writes")
    sound.kill()
    damaged.kill()
    damage(damaged, 7)
    cluster.start(damaged, behind)
    wait_until(lambda: answer(lambda: behind.client.put(b"together", b"1")), 90, "the two members take a write")
    assert behind.client.range(b"k008").kvs[0].value == value_of(8)
    with pytest.raises(rpc.Failure, match="a file of this member is damaged"):
        behind.client.range(b"k007")
    assert 'key="k007"' in behind.text_of_log()
    cluster.start(sound)
    for node in damaged, behind:
        wait_until(lambda node=node: answer(lambda: values(node)) == last_values(KEYS, KEYS), 120, "the value is mended")
        assert "members_differ" not in node.text_of_log() and "diverged" not in node.text_of_log()

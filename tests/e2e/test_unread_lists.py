# SPDX-License-Identifier: MIT
"""test_unread_lists.py -- a member repairs itself and installs states while a client does not read a large list.

Such a list is made only as its client reads it, so it pins the store. It must not hold up the member, and its client must
get either the keys of the list's revision or an error."""
import os
import signal
import sys

import pytest
import rpc
from load import brought_up_to_date
from test_streams import (KEYS, MIB, VALUE_BYTES, assert_equal, checkpoint_slot, compact, deleted_bytes, flip, key_of,
                          read_whole, received_bytes, stop, value_of)
from wait import wait_until

sys.path.append(os.path.join(os.environ["DECREE_SOURCE"], "tests", "io", "rpc"))
import h2  # noqa: E402 -- frames by hand

# With the first limit of memory, the rest of the list fits into a spool. With the second it does not.
ROOMY, TIGHT = "8GB", "1GB"
# A member gives an unread list up after a minute, so a longer wait would hide that the list holds it up.
SECONDS = 45
OK, RESOURCE_EXHAUSTED, UNAVAILABLE = 0, 8, 14


class UnreadList(h2.Connection):
    """Asks for all keys, and takes only the first bytes of the answer."""

    def __init__(self, node):
        super().__init__(node.client_port)
        request = rpc.messages.RangeRequest(key=key_of(0), range_end=key_of(KEYS)).SerializeToString()
        self.send(h2.request(1, "/etcdserverpb.KV/Range", h2.message(request)))
        self.frames = self.wait_for(lambda kind, *_: kind == h2.DATA)

    def read_rest(self):
        """Returns the bytes of the answer, and the call's status."""
        self.send(b"".join(h2.frame(h2.WINDOW_UPDATE, 0, stream, (1 << 30).to_bytes(4, "big")) for stream in (0, 1)))
        self.frames += self.wait_for(lambda kind, *_: kind == h2.HEADERS)
        data = b"".join(payload for kind, _, _, payload in self.frames if kind == h2.DATA)
        return data[5:], int(self.frames[-1][3]["grpc-status"])

    def expect_all_keys(self):
        data, status = self.read_rest()
        assert status == OK
        pairs = rpc.messages.RangeResponse.FromString(data).kvs
        assert [pair.key for pair in pairs] == [key_of(number) for number in range(KEYS)]
        assert all(pair.value == value_of(number) for number, pair in enumerate(pairs))

    def expect_failure_before(self, number, expected=UNAVAILABLE):
        data, status = self.read_rest()
        assert status == expected and key_of(number) not in data


def move_to_files(nodes):
    slot = nodes[0].client.status().raftAppliedIndex
    while any(checkpoint_slot(node) < slot for node in nodes):
        nodes[0].client.put(b"hot", value_of(9999))


def filled(make_cluster, memory):
    """Returns a cluster and one of its followers. The slab files have the keys of the list, and one more key."""
    cluster = make_cluster(3, ["--journal-bytes", str(4 * MIB), "--memory-limit", memory]).started()
    for number in range(KEYS + 1):
        cluster.nodes[0].client.put(key_of(number), value_of(number))
    move_to_files(cluster.nodes)
    leader = cluster.wait_for_leader()
    return cluster, next(node for node in cluster.nodes if node is not leader)


def wait_for_repair(node, seconds=SECONDS):
    wait_until(lambda: "slab_mended" in node.text_of_log(), seconds, "the member is repaired")


def leave_behind(cluster, node):
    """Freezes the node. The others delete half of the list's keys, cut their journals, and are killed, so that no
    queued message reaches the node. Returns the others."""
    others = [other for other in cluster.nodes if other is not node]
    client, before = others[0].client, [deleted_bytes(other) for other in others]
    node.signal(signal.SIGSTOP)
    while any(deleted_bytes(other) < earlier + 32 * MIB for other, earlier in zip(others, before)):
        client.put(b"hot", value_of(9999))
    client.delete(key_of(KEYS // 2), key_of(KEYS))
    client.put(key_of(KEYS - 1), value_of(7777))
    move_to_files(others)
    compact(others[0], client.put(b"hot", b"").header.revision)
    stop(others)
    return others


def catch_up(cluster, node, others):
    cluster.start(*others)
    for other in others:
        brought_up_to_date(other)
    node.signal(signal.SIGCONT)
    wait_until(lambda: received_bytes(node), SECONDS, "the member has installed a state")
    assert node.client.range(key_of(0), key_of(KEYS), count_only=True, serializable=True).count == KEYS // 2 + 1


def test_the_scrub_finds_damage_outside_the_list(make_cluster):
    _, node = filled(make_cluster, ROOMY)
    with UnreadList(node) as unread:
        flip(node, b"<value %04d>" % KEYS)
        wait_for_repair(node)
        read_whole(node, [KEYS])
        unread.expect_all_keys()


def test_a_list_that_fits_no_spool_fails_when_it_has_delayed_a_repair_for_a_minute(make_cluster):
    _, node = filled(make_cluster, TIGHT)
    with UnreadList(node) as unread:
        flip(node, b"<value %04d>" % KEYS)
        wait_for_repair(node, 60 + SECONDS)
        unread.expect_failure_before(KEYS - 1, RESOURCE_EXHAUSTED)


def test_the_scrub_finds_damage_in_the_unread_part(make_cluster):
    _, node = filled(make_cluster, ROOMY)
    with UnreadList(node) as unread:
        flip(node, b"<value 0150>")
        wait_for_repair(node)
        unread.expect_failure_before(150)
    with UnreadList(node) as again:
        again.expect_all_keys()


def test_a_command_that_needs_the_repair_does_not_wait_for_the_list(make_cluster):
    cluster, node = filled(make_cluster, TIGHT)
    with UnreadList(node) as unread:
        flip(node, b"<value 0150>")
        cluster.wait_for_leader().client.put(key_of(150), b"", ignore_value=True)
        wait_for_repair(node)
        assert_equal(cluster.nodes)
        unread.expect_failure_before(150)


@pytest.mark.parametrize("memory", [ROOMY, TIGHT])
def test_the_list_outlasts_a_delta_that_compacts_its_keys(make_cluster, memory):
    cluster, node = filled(make_cluster, memory)
    with UnreadList(node) as unread:
        catch_up(cluster, node, leave_behind(cluster, node))
        assert received_bytes(node)[0] < KEYS // 2 * VALUE_BYTES
        unread.expect_all_keys()
    assert_equal(cluster.nodes)


@pytest.mark.parametrize("memory", [ROOMY, TIGHT])
def test_the_list_outlasts_its_store(make_cluster, memory):
    cluster, node = filled(make_cluster, memory)
    with UnreadList(node) as unread:
        others = leave_behind(cluster, node)
        for other in others:  # A delta cannot carry a damaged value, so the member gets a whole store.
            flip(other, b"<value 7777>")
        catch_up(cluster, node, others)
        assert received_bytes(node)[0] > KEYS // 2 * VALUE_BYTES
        unread.expect_all_keys()


def test_a_change_whose_answer_cannot_be_sent_is_not_refused(make_cluster):
    client, messages = make_cluster(1).started().nodes[0].client, rpc.messages
    for number in range(36):
        client.put(b"k%d" % number, bytes(MIB))
    lists = [messages.RequestOp(request_range=messages.RangeRequest(key=b"k", range_end=b"l"))] * 120
    put = messages.RequestOp(request_put=messages.PutRequest(key=b"done"))
    for puts, code in ([], "RESOURCE_EXHAUSTED"), ([put], "UNKNOWN"):
        with pytest.raises(rpc.Failure, match="above 4 GiB") as failure:
            client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts + lists), messages.TxnResponse, SECONDS)
        assert (client.range(b"done").count, str(failure.value).split(":")[0]) == (len(puts), code)

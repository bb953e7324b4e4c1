# SPDX-License-Identifier: MIT
"""test_slab_files.py -- data folders whose store is in slab files: copied, damaged, recovered, restored and taken over."""
import os
import pathlib
import re
import subprocess

import pytest

import rpc
from client_commands import Commands
from etcd_operator import join, metric, restore
from nodes import DECREE
from rpc import messages
from test_checkpoint import MIB, compact, last_values, value_of, values, write
from test_divergence import harm
from test_full_disk import diagnosis, small_disk  # noqa: F401, a fixture
from test_takeover import member, swap  # noqa: F401, a fixture
from wait import wait_until

KEYS = 100  # their values take 6 MiB
# With this journal, the first checkpoint has too many values to hold them itself, and so uses slab files.
SMALL_JOURNAL = ["--journal-bytes", str(5 * MIB)]
LITTLE_MEMORY = ["--memory-limit", "64MiB"]  # a start cannot keep these values in memory
ALL = last_values(KEYS, KEYS)


def slab_files(folder):
    return sorted(pathlib.Path(folder).rglob("*.slabs"))


def slab_bytes(folder):
    try:
        return sum(path.stat().st_blocks * 512 for path in slab_files(folder))
    except FileNotFoundError:
        return slab_bytes(folder)


def has_list(folder):
    """Returns whether the folder has both slab files and a checkpoint."""
    return slab_files(folder) and any(pathlib.Path(folder).rglob("*.checkpoint"))


def fill(cluster):
    node = cluster.nodes[0]
    write(node, range(KEYS), KEYS)
    wait_until(lambda: has_list(node.data), 60, "the values are in a slab file")
    return node


def flip(folder, text):
    with open(slab_files(folder)[0], "r+b") as file:
        file.seek(file.read().index(text) + 1)
        file.write(b"/")


@pytest.mark.parametrize("way", ["recover", "force"])
def test_a_survivor_begins_a_new_cluster(make_cluster, way):
    cluster = make_cluster(2, SMALL_JOURNAL).started()
    node = fill(cluster)
    for each in cluster.nodes:
        each.kill()
    if way == "recover":
        subprocess.run([DECREE, "recover", "--data", node.data], check=True, capture_output=True)
    node.start(cluster.spec, [*SMALL_JOURNAL, *(["--force-new-cluster"] if way == "force" else [])])
    cluster.wait_for_leader()
    assert values(node) == ALL
    second = join(cluster, node, cluster.spare())
    assert values(second, serializable=True) == ALL
    for each in node, second:
        each.kill()
    for each in node, second:
        each.serve()
    cluster.wait_for_leader()
    assert values(node) == values(second) == ALL


def test_a_restored_store_moves_to_slab_files(make_cluster, tmp_path):
    source = fill(make_cluster(1, SMALL_JOURNAL).started())
    cluster = restore(make_cluster(1, LITTLE_MEMORY), source, tmp_path / "saved")
    node = cluster.nodes[0]
    node.kill()
    cluster.started()
    wait_until(lambda: has_list(node.data), 60, "the member has a checkpoint without any write")
    for _ in range(2):
        node.kill()
        cluster.started()
        assert values(node) == ALL
    assert os.path.getsize(os.path.join(node.data, "base.snapshot")) == 32
    assert values(join(cluster, node, cluster.spare()), serializable=True) == ALL


def test_a_store_of_etcd_moves_to_slab_files(member):  # noqa: F811
    one = member().as_etcd().serves()
    write(one, range(KEYS), KEYS)
    one.stop()
    one.as_decree(*LITTLE_MEMORY).serves()
    wait_until(lambda: has_list(one.data), 60, "the member has a checkpoint without any write")
    for count in KEYS, KEYS + 1:
        assert values(one) == last_values(count, KEYS)
        write(one, [count], KEYS)
        one.kill()
        one.as_decree(*LITTLE_MEMORY).serves()
    assert values(one) == last_values(KEYS + 2, KEYS)


def test_a_copy_without_holes_gets_them_again_and_a_linked_one_stays_whole(make_cluster, tmp_path):
    """Half of the values stay. With fewer, the member would rewrite some files, and the rest might not be worth a checkpoint."""
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = cluster.nodes[0]
    count = 0
    while count < 100 or slab_bytes(node.data) < 100 * MIB:
        node.client.put(b"%d" % count, bytes([count % 256]) * MIB)
        count += 1
    linked = tmp_path / "linked"
    os.link(slab_files(node.data)[0], linked)
    before = linked.read_bytes()
    live = (count // 2 + 2) * MIB
    for number in range(1, count, 2):
        revision = node.client.delete(b"%d" % number).header.revision
    compact(node, revision)
    wait_until(lambda: slab_bytes(node.data) < live + len(before), 60, "the other files have holes")
    wait_until(lambda: metric(node, "decree_slab_files_bytes") == slab_bytes(node.data), 60, "the metric shows this space")
    assert node.terminate() == 0
    assert linked.read_bytes() == before
    subprocess.run(["cp", "-r", "--sparse=never", node.data, tmp_path / "copy"], check=True)
    node.data = str(tmp_path / "copy")
    assert slab_bytes(node.data) > live + 32 * MIB
    cluster.started()
    wait_until(lambda: slab_bytes(node.data) < live, 60, "the copy has holes")
    for number in range(0, count, 2):
        assert node.client.range(b"%d" % number).kvs[0].value == bytes([number % 256]) * MIB


def test_a_store_that_outgrows_its_disk_can_be_emptied(make_cluster, small_disk):  # noqa: F811
    def puts(key):
        try:
            return node.client.put(key, bytes(MIB // 4), timeout=20)
        except rpc.Failure as failure:
            assert "database space exceeded" in str(failure)
            return None

    subprocess.run(["mount", "--options-mode=ignore", "-o", "remount,size=500m", small_disk], check=True)
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "data")
    cluster.started()
    count = 0
    while puts(b"k%04d" % count):
        count += 1
    assert count * MIB // 4 > 350 * MIB
    assert "journal_stuck" not in node.text_of_log() and "disk_low" in node.text_of_log()
    assert "disk_low" in diagnosis(node)[1]
    node.kill()
    cluster.started()
    compact(node, node.client.delete(b"k0000", b"k0500").header.revision)
    wait_until(lambda: slab_bytes(node.data) < (count - 400) * MIB // 4, 60, "the values are gone")
    wait_until(lambda: puts(b"after"), 60, "the member takes writes again")


def test_a_damaged_value_does_not_stop_the_only_member(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.kill()
    flip(node.data, value_of(7))
    cluster.started()
    keep = messages.TxnRequest(success=[messages.RequestOp(request_put=messages.PutRequest(key=b"k007", ignore_value=True))])
    for call in [lambda: swap(node.client, b"k007", value_of(7), b"new"), lambda: node.client.range(b"k007"),
                 lambda: node.client.put(b"k007", b"", ignore_value=True),
                 lambda: node.client.call("/etcdserverpb.KV/Txn", keep, messages.TxnResponse, 20)]:
        with pytest.raises(rpc.Failure, match="a file of this member is damaged") as caught:
            call()
        assert "another member" not in str(caught.value)
    assert re.search('slab_damaged .* key="k007" ', node.text_of_log())
    assert swap(node.client, b"k008", value_of(8), value_of(8))
    node.client.put(b"k007", value_of(7))
    node.kill()
    cluster.started()
    assert values(node) == ALL


@pytest.mark.parametrize("harm", ["key", "missing", "short"])
def test_the_only_member_names_the_file_that_it_needs(make_cluster, harm):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.kill()
    path = slab_files(node.data)[0]
    whole = path.read_bytes()
    {"key": lambda: flip(node.data, b"k007"), "missing": path.unlink, "short": lambda: os.truncate(path, 100)}[harm]()
    cluster.start()
    assert node.wait() in (74, 78)
    last_line = node.text_of_log().splitlines()[-1]
    assert re.search(path.name + ".*put back a copy of this file, or restore a snapshot", last_line), last_line
    assert ("wrong checksum" in node.text_of_log()) == (harm == "key")
    path.write_bytes(whole)
    cluster.started()
    assert values(node) == ALL


def test_values_that_are_cut_off_have_no_wrong_checksum(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.kill()
    path = next(path for path in slab_files(node.data) if value_of(7) in path.read_bytes())
    os.truncate(path, path.read_bytes().index(value_of(7)))
    cluster.started()
    with pytest.raises(rpc.Failure, match="a file of this member is damaged"):
        node.client.range(b"k007")
    assert "values are lost, because the file is too short" in node.text_of_log() and "checksum" not in node.text_of_log()


def test_a_member_with_a_missing_file_says_what_is_wrong(make_cluster):
    cluster = make_cluster(2, SMALL_JOURNAL).started()
    node = fill(cluster)
    for each in cluster.nodes:
        each.kill()
    slab_files(node.data)[0].unlink()
    cluster.start(node)
    decree = Commands("--endpoints", node.endpoint)
    wait_until(lambda: len(re.findall("^ready", node.text_of_log(), re.MULTILINE)) == 2, 60, "it listens")
    assert "damaged" in decree("get", "k007", "--consistency=s", "--timeout=1s", expect=69)
    assert diagnosis(node)[1].keys() >= {"no_quorum", "trouble"}
    assert "has started" in decree("events") and "no quorum" in decree("top")


def test_the_only_member_repeats_writes_whose_values_have_rotted_since(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    assert not swap(node.client, b"k007", value_of(7)[::-1], b"wrong")
    assert swap(node.client, b"k007", value_of(7), b"new")
    node.client.put(b"k008", b"", ignore_value=True)
    revision = node.client.put(b"k009", b"later").header.revision
    node.kill()
    flip(node.data, value_of(7))
    # Start with the default journal size. With the small one, a checkpoint might replace these writes first.
    cluster.arguments.clear()
    cluster.started()
    assert node.client.range(b"k007").kvs[0].value == b"new"
    node.kill()
    flip(node.data, value_of(8))
    cluster.start()
    assert node.wait() == 74
    assert re.search(slab_files(node.data)[0].name + '.*"k008".*--accept-damaged-values', node.text_of_log().splitlines()[-1])
    cluster.arguments.append("--accept-damaged-values")
    cluster.started()
    wait_until(lambda: "info checkpoint " in node.text_of_log().partition('damage_accepted key="k008"')[2], 60, "a checkpoint")
    node.kill()
    cluster.arguments.pop()
    cluster.started()
    answer = node.client.range(b"k009")
    assert (answer.kvs[0].mod_revision, answer.kvs[0].value) == (revision, b"later")
    assert answer.header.revision > 10**15, "the revision has leapt to the clock"


def test_a_kill_after_accepted_damage_keeps_the_leap(make_cluster):
    """The journal does not say that its last write is chosen, so a checkpoint can begin before that write is applied."""
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.terminate()
    cluster.arguments.clear()
    cluster.started()
    node.client.put(b"k008", b"", ignore_value=True)
    revision = node.client.put(b"k009", b"later").header.revision
    node.kill()
    flip(node.data, value_of(8))
    cluster.arguments.append("--accept-damaged-values")
    cluster.started()
    leapt = node.client.put(b"k010", b"after the leap").header.revision
    node.kill()
    cluster.arguments.pop()
    cluster.started()
    assert [node.client.range(key).kvs[0].mod_revision for key in (b"k009", b"k010")] == [revision, leapt]


def test_a_repair_does_not_give_up_a_missing_file(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.terminate()
    cluster.arguments[:] = ["--failpoints=127.0.0.1:0", "--corrupt-check-time=1s", "--accept-damaged-values"]
    cluster.started()
    slab_files(node.data)[0].unlink()
    harm(node, "flip", node)
    wait_until(lambda: node.text_of_log().count("ready name=") == 3 or not node.is_running(), 60, "the repair ends")
    # The member keeps running only if it has written the file again before the repair.
    assert node.is_running() or "start once with --accept-damaged-values" in node.text_of_log()
    assert "write_lost" not in node.text_of_log()


def test_the_only_member_writes_a_file_again_that_somebody_has_deleted(make_cluster):
    cluster = make_cluster(1, [*SMALL_JOURNAL, "--corrupt-check-time", "1s"]).started()
    node = fill(cluster)
    slab_files(node.data)[0].unlink()
    wait_until(lambda: "info checkpoint " in node.text_of_log().partition("slab_file_flawed")[2], 60, "a list names a new file")
    node.kill()
    cluster.started()
    assert values(node) == ALL

# SPDX-License-Identifier: MIT
"""test_divergence.py -- a member that differs is noticed and repaired; members that are equal raise no alarm."""
import ctypes
import pathlib
import re
import struct
import subprocess
import urllib.error
import urllib.request

import pytest

import rpc
from etcd_operator import etcdctl, metric, restore
from load import brought_up_to_date
from nodes import DECREE
from test_failpoints import control
from wait import wait_until

OPTIONS = ["--failpoints", "127.0.0.1:0", "--journal-bytes", str(1 << 20)]
PIECES_AT, PIECE_BYTES, SUM_OF_COMMANDS_AT = 72, 128 << 10, 16
ALARMS = (" diverged ", " peer_diverged ", " members_differ ", " state_damaged ")


def wait_for_line(node, text, count=1):
    wait_until(lambda: node.text_of_log().count(text) >= count, 60, f"{node.name} logs '{text}'")


def wait_for_agreement(*nodes):
    """Waits until all members have published their addresses, and have compared their states at the last slot."""
    def agree():
        slots = {metric(node, name) for node in nodes for name in ("decree_slot_agreed", "decree_slot_decided")}
        return len(slots) == 1 and slots != {None} and slots != {0}

    wait_until(lambda: all(member.clientURLs for member in nodes[0].client.member_list().members), 60, "all have published")
    wait_until(agree, 60, "the members have compared their last slot")


def write_checkpoints(via, *nodes):
    def all_have_another():
        via.client.put(b"filler", b"f" * 200000)
        return all(metric(node, "decree_checkpoints_total") > count for node, count in before.items())

    before = {node: metric(node, "decree_checkpoints_total") for node in nodes}
    wait_until(all_have_another, 60, "checkpoints are written")


def harm(victim, word, via, key=b"owner"):
    assert control(victim, word) == ["OK\n"]
    via.client.put(key, b"first")


def values(node, key=b"owner"):
    return [pair.value for pair in node.client.range(key).kvs]


def wait_for_repair(node):
    wait_for_line(node, " repaired ")
    wait_until(lambda: metric(node, "etcd_server_is_learner") == 0, 60, f"{node.name} votes")
    brought_up_to_date(node)


def assert_no_alarm(*nodes):
    assert [(node.name, alarm) for node in nodes for alarm in ALARMS if alarm in node.text_of_log()] == []


def health(node):
    try:
        return urllib.request.urlopen(f"http://{node.endpoint}/health", timeout=20).read().decode()
    except urllib.error.HTTPError as error:
        return error.read().decode()


@pytest.mark.parametrize("start", ["journal", "checkpoints", "snapshot"])
def test_a_member_that_skips_a_command_repairs_itself(make_cluster, tmp_path, start):
    cluster = make_cluster(arguments=OPTIONS)
    if start == "snapshot":
        source = make_cluster(1).started().nodes[0]
        source.client.put(b"base", b"kept")
        restore(cluster, source, tmp_path / "snapshot")
        cluster.nodes[2].terminate()
        cluster.start(cluster.nodes[2])
        cluster.wait_for_leader()
    else:
        cluster.started().nodes[0].client.put(b"base", b"kept")
    one, other, victim = cluster.nodes
    if start == "checkpoints":
        write_checkpoints(one, *cluster.nodes)
    wait_for_agreement(*cluster.nodes)
    harm(victim, "skip", one)
    wait_for_repair(victim)
    slot = re.search(r" command_skipped slot=(\d+) ", victim.text_of_log())[1]
    assert f' diverged node=n3 slot={slot} reason="at slot {slot}, n3 has another state than' in victim.text_of_log()
    assert (values(victim), values(victim, b"base")) == ([b"first"], [b"kept"])
    wait_until(lambda: list(pathlib.Path(victim.data).glob("*.journal.*.kept")), 60, "the files are kept")
    wait_for_agreement(*cluster.nodes)
    assert etcdctl(one.endpoint, "alarm", "list") == ""
    assert all(" diverged " not in node.text_of_log() for node in (one, other))
    one.kill()
    cluster.wait_for_leader().client.put(b"after", b"1")


def test_without_a_majority_the_cluster_raises_corrupt_and_a_third_member_decides(make_cluster):
    cluster = make_cluster(arguments=OPTIONS).started()
    one, away, victim = cluster.nodes
    wait_for_agreement(*cluster.nodes)
    away.terminate()
    cluster.wait_for_leader()
    wait_for_agreement(one, victim)
    harm(victim, "skip", one)
    wait_until(lambda: all("CORRUPT" in health(node) for node in (one, victim)), 60, "health shows the alarm")
    with pytest.raises(rpc.Failure, match="corrupt cluster"):
        one.client.put(b"k", b"v")
    wait_until(lambda: "has another state than n3" in "".join(one.client.status().errors), 60, "the status says why")
    assert metric(one, "decree_disputed") == 1
    found = subprocess.run([DECREE, "diagnose", "--endpoints", one.endpoint], capture_output=True, text=True, timeout=60)
    assert "have different states" in found.stdout
    cluster.start(away)
    wait_for_repair(victim)
    wait_for_line(one, " difference_gone ")
    assert "alarm:CORRUPT" in etcdctl(one.endpoint, "alarm", "disarm")
    one.client.put(b"k", b"v")
    assert values(victim) == [b"first"]
    assert '"true"' in health(victim)


def edit_checkpoint(node, offset):
    """Flips a bit in the contents of the newest checkpoint, and recomputes its checksums (src/journal/checkpoint.h)."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    xxh3.restype, xxh3.argtypes = ctypes.c_uint64, (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64)
    path = max(pathlib.Path(node.data).glob("*.checkpoint"))
    data, digest = bytearray(path.read_bytes()), 0
    data[PIECES_AT + offset] ^= 1
    left, at = struct.unpack_from("<Q", data, 40)[0], PIECES_AT
    while left > 0:
        size = min(left, PIECE_BYTES)
        digest = xxh3(bytes(data[at:at + size]), size, digest)
        struct.pack_into("<Q", data, at + size, digest)
        left, at = left - size, at + size + 8
    struct.pack_into("<Q", data, 48, digest)
    struct.pack_into("<Q", data, 56, xxh3(bytes(data[:56]), 56, 0))
    path.write_bytes(data)


def test_other_commands_in_a_checkpoint_are_found_before_the_member_serves(make_cluster):
    cluster = make_cluster(arguments=OPTIONS).started()
    one, _, victim = cluster.nodes
    one.client.put(b"owner", b"first")
    write_checkpoints(one, victim)
    victim.terminate()
    edit_checkpoint(victim, SUM_OF_COMMANDS_AT)
    starts = victim.text_of_log().count("ready name=")
    victim.start(cluster.spec, [*OPTIONS, "--feature-gates=InitialCorruptCheck=true"])
    wait_for_line(victim, "ready name=", starts + 1)
    assert "n3 has applied other commands than" in victim.text_of_log().rpartition("ready name=")[0]
    wait_for_repair(victim)
    assert values(victim) == [b"first"]
    assert list(pathlib.Path(victim.data).glob("*checkpoint*.kept"))


def test_rot_in_memory_is_mended_from_the_folder_until_it_is_too_frequent(make_cluster):
    node = make_cluster(1, [*OPTIONS, "--corrupt-check-time", "100ms"]).started().nodes[0]
    for count in range(1, 5):
        wait_for_line(node, "ready name=", count)
        node.client.close()
        wait_for_agreement(node)
        assert values(node) == ([b"first"] if count > 1 else [])
        harm(node, "flip", node)
        wait_for_line(node, " state_damaged ", count)
    assert node.wait() == 78
    assert "test the memory" in node.text_of_log()


@pytest.mark.parametrize("keeps_file", [False, True])
def test_a_repair_does_not_reset_the_password_again(make_cluster, tmp_path, keeps_file):
    options, file = [*OPTIONS, "--corrupt-check-time", "100ms", "--bcrypt-cost", "4"], tmp_path / "password"
    single = make_cluster(1, options).started()
    node, = single.nodes
    etcdctl(node.endpoint, "user", "add", "root:lost")
    node.terminate()
    file.write_text("temporary\n")
    node.start(single.spec, [*options, "--reset-root-password", str(file)])
    wait_for_line(node, "warn root_password_reset")
    if not keeps_file:
        file.unlink()
    single.wait_for_leader()
    wait_for_agreement(node)
    harm(node, "flip", node)
    wait_until(lambda: node.text_of_log().count("ready name=") == 3 or not node.is_running(), 60, "the repair ends")
    assert node.is_running(), node.text_of_log()
    single.wait_for_leader()
    wait_for_agreement(node)
    assert node.text_of_log().count("warn root_password_reset") == 1


def test_a_repair_does_not_force_a_new_cluster_again(make_cluster):
    options = [*OPTIONS, "--corrupt-check-time", "100ms"]
    single = make_cluster(1, options).started()
    node, = single.nodes
    node.terminate()
    node.start(single.spec, [*options, "--force-new-cluster"])
    single.wait_for_leader()
    harm(node, "flip", node)
    wait_for_line(node, "ready name=", 3)
    assert node.text_of_log().count(" recovered ") == 1


def test_restarts_compactions_and_transfers_raise_no_alarm(make_cluster):
    cluster = make_cluster(arguments=[*OPTIONS, "--feature-gates", "CompactHashCheck=true"]).started()
    one, other, away = cluster.nodes
    wait_for_agreement(*cluster.nodes)
    away.kill()
    cluster.wait_for_leader()
    for _ in range(4):
        write_checkpoints(one, one, other)
        etcdctl(one.endpoint, "compact", str(one.client.put(b"k", b"v").header.revision))
    other.kill()
    cluster.start(other, away)
    cluster.wait_for_leader()
    wait_for_agreement(*cluster.nodes)
    assert metric(away, "decree_checkpoints_received_total") > 0
    wait_until(lambda: all(metric(node, "decree_scrubs_total") > 1 for node in cluster.nodes), 60, "all have scrubbed")
    assert_no_alarm(*cluster.nodes)


def test_a_gate_needs_a_value(tmp_path):
    result = subprocess.run([DECREE, "serve", "--data", tmp_path, "--feature-gates", "A=true,CompactHashCheck"],
                            capture_output=True, text=True, timeout=60)
    assert result.returncode != 0
    assert "--feature-gates has 'CompactHashCheck'; write NAME=true or NAME=false" in result.stderr

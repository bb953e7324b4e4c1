# SPDX-License-Identifier: MIT
"""test_small_disks.py -- a member keeps the room that it needs to free room: in a cluster, with registers, with --wal-dir."""
import contextlib
import itertools
import os
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

import rpc
from etcd_members import Member
from nodes import DECREE, STEADY
from registers import Registers
from test_checkpoint import compact
from test_full_disk import DISK_BYTES, fill, free_half_and_write, try_put
from test_insight import warnings
from wait import wait_until


def test_three_members_with_equal_disks_keep_that_room_through_elections(make_cluster, make_disk):
    cluster = make_cluster(3)
    for node in cluster.nodes:
        node.data = str(make_disk(128 << 20) / "data")
    cluster.started()

    def put(number):
        with contextlib.suppress(rpc.Failure):
            cluster.nodes[number % 3].client.put(b"%d/%d" % (number % 2, number), bytes(1000000), timeout=60)

    targets = itertools.cycle(cluster.nodes)
    numbers = itertools.count()

    def load_fills_a_disk():
        """Makes many puts while the leader changes. Returns True if a disk has run low. Failed puts are ignored: on a busy
        machine one may time out, and its client then cancels the others."""
        with ThreadPoolExecutor(96) as writers:
            puts = [writers.submit(put, next(numbers)) for _ in range(200)]
            while not all(each.done() for each in puts):
                subprocess.run([DECREE, "move-leader", next(targets).name, "--endpoints", cluster.endpoints], capture_output=True,
                               timeout=60)
        return any("disk_low" in node.text_of_log() for node in cluster.nodes)
    wait_until(load_fills_a_disk, 300, "a member refuses writes")
    assert not any("journal_stuck" in node.text_of_log() for node in cluster.nodes)
    # A slow member may have fallen too far behind for its disk. It returns when the others have freed room.
    free_half_and_write(max(cluster.nodes, key=lambda node: node.client.status(timeout=60).header.revision))
    for node in cluster.nodes:
        wait_until(lambda: try_small_put(node, b"last"), 120, "each member takes writes")


@pytest.mark.thorough
def test_diagnose_names_a_lack_of_inodes(make_cluster, make_disk):
    cluster = make_cluster(1)
    node, disk = cluster.nodes[0], make_disk("1g,nr_inodes=100")
    node.data = str(disk / "data")
    cluster.started()
    assert "disk_near" not in warnings(node, "--no-probe")
    with contextlib.suppress(OSError):
        for number in range(100):
            (disk / str(number)).touch()
    wait_until(lambda: "inodes" in warnings(node, "--no-probe").get("disk_near", ""), 60, "it is named", pause=0.5)


def test_a_member_that_starts_on_a_disk_which_another_program_has_filled_frees_its_dead_data(make_cluster, make_disk):
    cluster = make_cluster(1)
    node, disk = cluster.nodes[0], make_disk(64 << 20)
    node.data = str(disk / "data")
    cluster.started()
    node.client.put(b"kept", b"value")
    numbers = itertools.count()
    wait_until(lambda: not try_put(node, b"0/%d" % next(numbers)) and "warn disk_low" in node.text_of_log(), 120,
               "the journal has nothing left to give up")
    node.kill()
    fill(disk)
    cluster.started()
    compact(node, node.client.delete(b"0/", b"00", timeout=60).header.revision)
    wait_until(lambda: try_put(node, b"again"), 90, "the member has freed the space")
    assert node.client.range(b"kept").kvs[0].value == b"value"
    wait_until(lambda: try_put(node, b"%d" % next(numbers)) and (disk / "data" / "spare").exists(), 60,
               "the member holds its spare room again")


def has_key(node, key):
    with contextlib.suppress(rpc.Failure):
        return node.client.range(key, serializable=True, count_only=True, timeout=5).count == 1


def overfilled(make_cluster, make_disk):
    """Makes a cluster whose first member has a small disk, and writes more than fits there. A sixth of the keys begins with
    1.

    Until that disk is full, each put waits for the first member. So it has slab files, however slow it is.
    """
    cluster = make_cluster(3, STEADY)
    small, large = cluster.nodes[:2]
    disk = make_disk(32 << 20)
    small.data = str(disk / "data")
    cluster.started()
    for number in range(48):
        key = b"%d/%d" % (number % 6 == 5, number)
        wait_until(lambda: try_put(large, key), 120, "the other two members take writes")
        wait_until(lambda: has_key(small, key) or "disk_too_small" in small.text_of_log(), 60, "the first member keeps up")
    wait_until(lambda: "disk_too_small" in small.text_of_log(), 60, "the small disk is full")
    return cluster, small, large, disk


def wait_until_back(small):
    def has_all_keys():
        with contextlib.suppress(rpc.Failure):
            return len(small.client.range(b"1/", b"10", timeout=5).kvs) == 8 and try_put(small, b"again")
    wait_until(has_all_keys, 120, "the member is back", pause=0.2)


@pytest.mark.parametrize("event", ["nothing", "restart", "replacement", "crash", "ballast"])
def test_a_member_that_its_peers_have_filled_returns_when_the_live_data_fit(make_cluster, make_disk, event):
    cluster, small, large, disk = overfilled(make_cluster, make_disk)
    remedy = f"compact --endpoints {large.endpoint} --all"
    wait_until(lambda: remedy in subprocess.run([DECREE, "diagnose", "--no-probe", "--endpoints", large.endpoint],
                                                capture_output=True, text=True, timeout=60).stdout,
               60, "diagnose names the remedy", pause=0.3)
    wait_until(lambda: f"The disk of {small.name} is full, so it cannot keep up" in subprocess.run(
        [DECREE, "events", "--endpoints", large.endpoint], capture_output=True, text=True, timeout=60).stdout,
               60, "the events have the moment", pause=0.3)
    assert "store_given_up" not in small.text_of_log()
    if event in ("restart", "replacement", "ballast"):
        small.kill()
    if event == "ballast":
        fill(disk)
    compact(large, large.client.delete(b"0/", b"00", timeout=60).header.revision)
    if event == "ballast":  # Another program's file, the ballast, leaves room only for small values.
        large.client.delete(b"1/", b"10", timeout=60)
        for number in range(8):
            revision = large.client.put(b"1/%d" % number, b"small", timeout=60).header.revision
        compact(large, revision)
    if event == "replacement":
        shutil.rmtree(small.data)
        subprocess.run([DECREE, "member", "replace", small.name, "--endpoints", large.endpoint], check=True, timeout=60)
        small.start(cluster.spec, [*STEADY, "--join"])
    if event == "crash":
        wait_until(lambda: re.search("store_given_up.*restarting", small.text_of_log(), re.S), 60, "the files are deleted")
        small.kill()
    if small.process is None:
        cluster.start(small)
    wait_until_back(small)
    assert "error slab_damaged" not in small.text_of_log()
    assert event == "ballast" or "journal_stuck" not in small.text_of_log()
    subprocess.run([DECREE, "member", "status", "--wait", "--endpoints", large.endpoint], check=True, timeout=120)
    cluster.nodes[2].kill()
    small.kill()
    cluster.start(small)
    wait_until_back(small)  # Then it has the data on its own disk, and votes.


def test_a_member_without_slab_files_returns_when_the_live_data_fit(make_cluster, make_disk):
    cluster = make_cluster(3, STEADY)
    small, large = cluster.nodes[:2]
    disk = make_disk(64 << 20)
    small.data = str(disk / "data")
    cluster.started()
    for number in range(4):
        wait_until(lambda: try_put(large, b"0/%d" % number), 120, "the cluster takes writes")
    wait_until(lambda: has_key(small, b"0/3") and (disk / "data" / "spare").exists(), 60, "the first member has 4 MB")
    small.kill()
    for number in range(5):
        wait_until(lambda: try_put(large, b"1/%d" % number), 120, "the other two members take writes")
    compact(large, large.client.delete(b"0/", b"00", timeout=60).header.revision)
    ballast = disk / "ballast"
    ballast.write_bytes(bytes(shutil.disk_usage(disk).free - 11_500_000))
    cluster.start(small)
    wait_until(lambda: "disk_too_small" in small.text_of_log(), 60, "the first member pauses")
    # This room is enough for the peers' 5 MB, but not for a further checkpoint of the old keys beside them.
    os.truncate(ballast, ballast.stat().st_size + shutil.disk_usage(disk).free - 12_900_000)
    wait_until(lambda: has_key(small, b"1/4"), 60, "the member has the live data")
    assert "store_given_up" not in small.text_of_log()


def test_a_member_keeps_its_store_while_only_one_peer_has_a_later_one(make_cluster, make_disk):
    cluster, small, large, _ = overfilled(make_cluster, make_disk)
    small.kill()
    compact(large, large.client.delete(b"0/", b"00", timeout=60).header.revision)
    cluster.nodes[2].kill()
    cluster.start(small)
    wait_until(lambda: small.text_of_log().count("warn disk_too_small") > 1, 60, "the member asks its only peer")
    for number in range(40):
        wait_until(lambda: try_small_put(large, b"2/%d" % number), 60, "the needed member votes")
    assert "store_given_up" not in small.text_of_log()
    cluster.start(cluster.nodes[2])
    wait_until_back(small)


def try_small_put(node, key):
    with contextlib.suppress(rpc.Failure):
        return node.client.put(key, b"small", timeout=10)


def test_a_member_that_its_peers_have_filled_returns_with_a_larger_disk(make_cluster, make_disk):
    _, small, _, disk = overfilled(make_cluster, make_disk)
    wait_until(lambda: re.search(rf"{small.name} .* behind +\| [1-9]", subprocess.run(
        [DECREE, "member", "status", "--endpoints", small.endpoint], capture_output=True, text=True, timeout=60).stdout),
               60, "the member itself says that it lags", pause=0.3)
    subprocess.run(["mount", "-o", f"remount,size={DISK_BYTES}", str(disk)], check=True)
    wait_until_back(small)
    assert "store_given_up" not in small.text_of_log()


def decree(*words):
    return subprocess.run([DECREE, *words, "--command-timeout", "20s"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=60)


def with_one_full_disk(make_cluster, make_disk, prepare=lambda cluster: None):
    """Returns a member whose disk another program has nearly filled, and a member with room."""
    cluster = make_cluster(3, STEADY)
    small, large = cluster.nodes[:2]
    disk = make_disk(32 << 20)
    small.data = str(disk / "data")
    cluster.started()
    wait_until(lambda: decree("move-leader", large.name, "--endpoints", cluster.endpoints).returncode == 0, 60, "another leads")
    prepare(cluster)
    (disk / "ballast").write_bytes(bytes(shutil.disk_usage(disk).free - 2_000_000))
    return small, large


def test_the_lead_is_not_moved_to_a_member_without_room(make_cluster, make_disk):
    small, large = with_one_full_disk(make_cluster, make_disk)
    wait_until(lambda: try_put(large, b"key") and "disk_too_small" in small.text_of_log(), 60, "the member pauses", pause=0.3)
    done = decree("move-leader", small.name, "--endpoints", large.endpoint)
    assert done.returncode == 1 and f"{small.name} declines the lead" in done.stderr and "disk" in done.stderr, done.stderr
    assert "may still have been performed" not in done.stderr


def test_a_member_without_room_sends_its_clients_away_until_it_has_room(make_cluster, make_disk):
    small, large = with_one_full_disk(make_cluster, make_disk)
    serving, not_serving, key = b"\x08\x01", b"\x08\x02", b"\x0a\x01k"
    with grpc.insecure_channel(small.endpoint) as channel:
        def call(path, message):
            return channel.unary_unary(path).future(message, timeout=120)

        health = channel.unary_stream("/grpc.health.v1.Health/Watch")(b"", timeout=120)
        watch = channel.unary_stream("/etcdserverpb.Watch/Watch")(b"\x0a\x03" + key, timeout=120)
        assert next(health) == serving and next(watch)
        wait_until(lambda: try_put(large, b"key") and "disk_too_small" in small.text_of_log(), 60, "the member pauses", pause=0.3)
        assert call("/grpc.health.v1.Health/Check", b"").result() == not_serving == next(health)
        with pytest.raises(grpc.RpcError, match="has a full disk"):
            next(watch)
        read = call("/etcdserverpb.KV/Range", key)
        assert read.code() == grpc.StatusCode.UNAVAILABLE and "has a full disk" in read.details()
        for method in "Put", "DeleteRange":
            assert call(f"/etcdserverpb.KV/{method}", key).details() == "there is no connection available"
        small.client.range(b"k", serializable=True, timeout=60)
        assert decree("del", "k", "--endpoints", f"{small.endpoint},{large.endpoint}").returncode == 0
        subprocess.run(["mount", "-o", "remount,size=1g", os.path.dirname(small.data)], check=True)
        assert next(health) == serving
    wait_until(lambda: try_small_put(small, b"k"), 60, "the member serves again")


def test_a_put_of_any_user_goes_on_to_a_member_with_room(make_cluster, make_disk):
    def add_users(cluster):
        for line in ("user add ann:secret", "role add writer", "role grant-permission writer readwrite key",
                     "user grant-role ann writer", "user add root:secret", "auth enable"):
            done = decree(*line.split(), "--endpoints", cluster.endpoints)
            assert done.returncode == 0, done.stderr

    def put(user, *nodes):
        return decree("put", "key", "value", "--user", f"{user}:secret", "--endpoints", ",".join(node.endpoint for node in nodes))

    small, large = with_one_full_disk(make_cluster, make_disk, add_users)
    wait_until(lambda: "database space exceeded" in put("root", small).stderr, 60, "the member refuses writes", pause=0.3)
    for user in ("root", "ann"):
        done = put(user, small, large)
        assert done.returncode == 0, (user, done.stderr)
        assert ("Its store holds" in put(user, small).stderr) == (user == "root")

    def pauses():
        decree("put", "key", "x" * 100000, "--user", "root:secret", "--endpoints", large.endpoint)
        return "disk_too_small" in small.text_of_log()
    wait_until(pauses, 120, "the member pauses")
    assert put("ann", small, large).returncode == 0
    wait_until(lambda: "is full" in decree("diagnose", "--no-probe", "--user=root:secret", "--endpoints", small.endpoint).stdout,
               60, "root can still ask the member", pause=0.3)


def test_the_journal_keeps_its_room_on_a_disk_of_its_own(make_disk, tmp_path, request):
    journal_disk = make_disk(32 << 20)
    member = Member(tmp_path, "one")
    request.addfinalizer(member.kill)
    member.as_decree("--wal-dir", journal_disk).serves()
    with ThreadPoolExecutor(32) as writers:
        list(writers.map(lambda number: try_put(member, b"%d" % number), range(64)))
    assert member.client.range(b"0", b"a", count_only=True).count > 32 and list(journal_disk.rglob("*.journal"))

    def is_refused():
        with open(journal_disk / "ballast", "ab") as ballast:
            ballast.write(bytes(max(shutil.disk_usage(journal_disk).free - (6 << 20), 0)))
        return not try_put(member, b"more")
    wait_until(is_refused, 60, "another program's file leaves no headroom")
    member.says(f"disk_low path={journal_disk}/decree ")
    compact(member, member.client.delete(b"0", b"a", timeout=60).header.revision)
    assert "journal_stuck" not in member.text()
    os.remove(journal_disk / "ballast")
    wait_until(lambda: try_put(member, b"again"), 60, "the member takes writes again")


def test_a_bulk_load_of_registers_leaves_the_room_to_delete_them(make_cluster, make_disk):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(make_disk(48 << 20) / "data")
    cluster.started()
    registers = Registers(node)

    def try_set(key):
        try:
            registers.set(key, bytes(1000000), timeout=60)
            return key
        except rpc.Failure as failure:
            # a busy machine may cause a timeout instead
            assert "database space exceeded" in str(failure) or "timed out" in str(failure)
            return None
    keys = [b"%d" % number for number in range(60)]
    with ThreadPoolExecutor(48) as writers:
        answers = list(writers.map(try_set, keys))
    assert None in answers and "journal_stuck" not in node.text_of_log()
    for key in keys:
        registers.call("Delete", 60, key=key)
    wait_until(lambda: try_set(b"again"), 60, "the member has freed the space")

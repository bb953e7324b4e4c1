# SPDX-License-Identifier: MIT
"""test_small_disks.py -- a member keeps the room that it needs to free room: in a cluster, with registers, with --wal-dir."""
import contextlib
import itertools
import os
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

import rpc
from etcd_members import Member
from nodes import DECREE, STEADY
from registers import Registers
from test_checkpoint import compact
from test_full_disk import DISK_BYTES, fill, free_half_and_write, try_put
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
    with ThreadPoolExecutor(96) as writers:
        puts = [writers.submit(put, number) for number in range(200)]
        while not all(each.done() for each in puts):
            subprocess.run([DECREE, "move-leader", next(targets).name, "--endpoints", cluster.endpoints], capture_output=True,
                           timeout=60)
    assert any("disk_low" in node.text_of_log() for node in cluster.nodes)
    assert not any("journal_stuck" in node.text_of_log() for node in cluster.nodes)
    free_half_and_write(cluster.nodes[0])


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


@pytest.mark.parametrize("remedy", ["enlarge", "move"])
def test_a_member_that_its_peers_have_filled_stops_nobody_and_returns_with_a_larger_disk(make_cluster, make_disk, remedy):
    cluster = make_cluster(3, STEADY)
    small, large = cluster.nodes[:2]
    disk = make_disk(32 << 20)
    small.data = str(disk / "data")
    cluster.started()
    for number in range(48):
        wait_until(lambda: try_put(large, b"%d/%d" % (number % 2, number)), 120, "the other two members take writes")
    wait_until(lambda: re.search(f"journal_stuck .* hint=.*{remedy}", small.text_of_log()), 60, "the small disk is full")
    small.client.delete(b"0/", b"00", timeout=60)
    assert large.client.range(b"0", b"2", count_only=True, timeout=60).count == 24

    def advice():
        return subprocess.run([DECREE, "diagnose", "--no-probe", "--endpoints", large.endpoint], capture_output=True, text=True,
                              timeout=60).stdout
    wait_until(lambda: remedy in advice(), 60, "diagnose names the remedy", pause=0.3)
    if remedy == "enlarge":
        subprocess.run(["mount", "-o", f"remount,size={DISK_BYTES}", str(disk)], check=True)
    else:
        small.terminate()
        small.data = str(shutil.copytree(small.data, make_disk(DISK_BYTES) / "data"))
        cluster.start(small)
        wait_until(cluster.leader, 60, "the member is back")
    free_half_and_write(small)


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
            assert "database space exceeded" in str(failure) or "timed out" in str(failure)  # on a busy machine
            return None
    keys = [b"%d" % number for number in range(60)]
    with ThreadPoolExecutor(48) as writers:
        answers = list(writers.map(try_set, keys))
    assert None in answers and "journal_stuck" not in node.text_of_log()
    for key in keys:
        registers.call("Delete", 60, key=key)
    wait_until(lambda: try_set(b"again"), 60, "the member has freed the space")

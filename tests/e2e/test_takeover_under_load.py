# SPDX-License-Identifier: MIT
"""test_takeover_under_load.py -- decree takes over from an etcd that was stopped or killed while clients wrote.

decree is also killed in the middle of the takeover. No acknowledged write may be lost.
"""
import contextlib
import itertools
import signal
import subprocess
import threading

import pytest

import rpc
from etcd_members import Member, held_conversion
from nodes import free_ports
from test_from_etcd import pairs
from test_takeover import NO_COMMITS, grant, revoke, swap
from wait import wait_until


def write_until(ended, endpoint, number, acknowledged):
    client = rpc.Client(endpoint)
    for count in itertools.count(number << 32):
        if ended.is_set():
            return client.close()
        with contextlib.suppress(rpc.Failure):
            grant(client, count + 1)
            swap(client, b"missing", b"old", b"new")
            acknowledged[b"%x" % count] = client.put(b"%x" % count, b"value").header.revision
            revoke(client, count + 1)


def end_under_load(members, how):
    ended, acknowledged = threading.Event(), {}
    writers = [threading.Thread(target=write_until, args=(ended, members[i % len(members)].endpoint, i, acknowledged))
               for i in range(6)]
    for writer in writers:
        writer.start()
    try:
        wait_until(lambda: len(acknowledged) > 30, 60, "the writers write")
        for each in members:
            each.process.send_signal(signal.SIGKILL if how == "kill" else signal.SIGTERM)
            if how == "in turn":
                each.process.wait(60)
    finally:
        ended.set()
        for writer in writers:
            writer.join()
    for each in members:
        each.ended()
    return acknowledged


def take_over(members):
    """Starts the members as decree. Returns False if one of them refuses to start."""
    for each in members:
        each.as_decree()
    wait_until(lambda: any(each.process.poll() is not None or "ready name" in each.text() for each in members), 60, "they decide")
    return all(each.process.poll() is None for each in members)


@pytest.mark.parametrize("count, how", [(1, "together"), (1, "kill"), (3, "in turn"), (3, "together"), (3, "kill")])
def test_etcd_ends_under_writers(tmp_path, count, how):
    members = [Member(tmp_path, f"n{i}") for i in range(count)]
    try:
        for each in members:
            each.flags = ["--initial-cluster", ",".join(f"{each.name}={each.url}" for each in members), "--snapshot-count", "50"]
            each.as_etcd()
        acknowledged = end_under_load([each.serves() for each in members], how)
        if not take_over(members):
            for each in members:
                assert each.ended() == 78 and "writes that the database" in each.text()
            for each, port in zip(members, free_ports(count)):
                each.endpoint = f"127.0.0.1:{port}"  # a new port, so that no late write arrives
                each.as_etcd()
            for each in members:
                each.serves().client.range(b"x")
            for each in members:
                each.stop()
            assert take_over(members)
        for each in members:
            assert acknowledged.items() <= {kv.key: kv.mod_revision for kv in pairs(each.serves().client)}.items()
    finally:
        for each in members:
            each.kill()
            print(each.text()[-2000:])


def test_a_crashed_member_waits_for_those_that_still_convert(tmp_path):
    crashed, *others = members = [Member(tmp_path, f"n{i}") for i in range(3)]
    try:
        for each in members:
            each.flags = ["--initial-cluster", ",".join(f"{each.name}={each.url}" for each in members)]
            each.as_etcd(*NO_COMMITS)
        for each in members:
            each.serves()
        for i in range(3):
            crashed.client.put(b"%d" % i, b"value")
        crashed.kill()
        for each in others:
            wait_until(lambda: each.etcdctl("get", "2").stdout, 60, "the others have the writes")
        for each in others:
            each.stop()
        with held_conversion(others[0]), held_conversion(others[1]):
            crashed.as_decree()
            with pytest.raises(subprocess.TimeoutExpired):
                crashed.process.wait(12)  # longer than a member would wait if it were alone
            assert "it is reading the folder of its etcd" in crashed.text()
        assert len(pairs(crashed.serves().client)) == 3
    finally:
        for each in members:
            each.kill()
            print(each.text()[-2000:])


def test_a_member_is_killed_at_each_step(tmp_path):
    members = [Member(tmp_path, f"n{i}") for i in range(3)]
    try:
        for each in members:
            each.flags = ["--initial-cluster", ",".join(f"{each.name}={each.url}" for each in members)]
            each.as_etcd()
        behind, *others = [each.serves() for each in members]
        behind.stop()
        acknowledged = end_under_load(others, "in turn")
        for each in others:
            each.as_decree()
        for name in "lock", "base.snapshot", "takeover", "base.snapshot.part", "identity", "members":
            behind.as_decree()
            while not any((behind.data / "member/decree" / found).exists() for found in (name, "members")):
                assert behind.process.poll() is None
            behind.kill()
        behind.as_decree()
        for each in members:
            assert acknowledged.items() <= {kv.key: kv.mod_revision for kv in pairs(each.serves().client)}.items()
    finally:
        for each in members:
            each.kill()
            print(each.text()[-2000:])

# SPDX-License-Identifier: MIT
"""test_register_trust.py -- members fetch the versions of registers that they have missed, deleted registers stay
deleted, and a version that is damaged everywhere is reported."""
import json
import pathlib
import subprocess

import pytest

import rpc
from etcd_operator import metric
from load import brought_up_to_date
from nodes import DECREE
from registers import Registers
from wait import wait_until


def decree(node, *words):
    return subprocess.run([DECREE, *words, "--endpoints", node.endpoint], capture_output=True, text=True, timeout=60)


def nobody_is_behind(node):
    result = decree(node, "member", "status", "--json")
    return result.returncode == 0 and all(
        member["state"] == "ready" and not member.get("behind") for member in json.loads(result.stdout)["members"])


def wait_for_all(cluster):
    wait_until(lambda: all(" identity=" in node.text_of_log() and nobody_is_behind(node) for node in cluster.nodes), 60,
               "no member is behind")


def code_of(call, *arguments, **options):
    with pytest.raises(rpc.Failure) as failure:
        call(*arguments, **options)
    return failure.value.code.name


def test_a_recovery_on_a_member_that_is_not_behind_loses_nothing(cluster):
    one, other, away = cluster.nodes
    Registers(one).set(b"gone", b"value")
    wait_for_all(cluster)
    away.terminate()
    for number in range(60):
        Registers(one).set(b"k%d" % (number % 20), b"%d" % number)
    assert [decree(other, "register", "del", "gone").stdout for _ in range(2)] == ["1\n", "0\n"]
    # Restart the other two members as well, so that they have no queued messages for the one that was away.
    for node in (one, other):
        node.terminate()
    cluster.start()
    wait_for_all(cluster)
    assert metric(away, "decree_register_versions_behind") == 0
    for node in cluster.nodes:
        node.kill()
    subprocess.run([DECREE, "recover", "--data", away.data], check=True, timeout=60)
    cluster.start(away)
    brought_up_to_date(away)
    for key in range(20):
        assert Registers(away).history(b"k%d" % key) == [(version, b"%d" % (20 * version + key)) for version in range(3)]
    assert code_of(Registers(away).get, b"gone") == "NOT_FOUND"
    assert code_of(Registers(away).get, b"gone", version=0) == "OUT_OF_RANGE"
    assert Registers(away).compare_and_set(b"gone", None, b"again").succeeded


def test_a_member_deletes_after_a_restart_while_another_is_down(cluster):
    one, other, away = cluster.nodes
    Registers(one).set(b"gone", b"value")
    wait_for_all(cluster)
    away.terminate()
    one.terminate()
    cluster.start(one)
    brought_up_to_date(one)
    assert decree(one, "register", "del", "gone").stdout == "1\n"
    assert code_of(Registers(other).get, b"gone") == "NOT_FOUND"


def test_a_version_that_is_damaged_at_all_members_is_lost_for_good(cluster):
    one, other, _ = cluster.nodes
    wait_for_all(cluster)
    for value in (b"the first value", b"the damaged value"):
        Registers(one).set(b"k", value)
    wait_for_all(cluster)
    for number in range(5):
        one.client.put(b"later %d" % number, b"so that the damage is no torn end")
    for node in cluster.nodes:
        node.terminate()
        for path in pathlib.Path(node.data).rglob("*.journal"):
            path.write_bytes(path.read_bytes().replace(b"the damaged value", b"THE DAMAGED VALUE"))
    cluster.start()
    wait_until(lambda: all("register_versions_lost" in node.text_of_log() for node in cluster.nodes), 60, "all report the loss")
    brought_up_to_date(other)
    assert metric(other, "decree_register_versions_lost_total") == 1
    assert code_of(Registers(other).get, b"k") == "DATA_LOSS"
    assert code_of(Registers(other).set, b"k", b"second", version=1) == "DATA_LOSS"
    assert Registers(other).set(b"k", b"next") == 2
    assert Registers(other).get(b"k", version=0) == (0, b"the first value")

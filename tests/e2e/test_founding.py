# SPDX-License-Identifier: MIT
"""test_founding.py -- a cluster is founded once, and authentication begins at all of its members."""
import os
import re
import shutil
import signal
import subprocess

import pytest

from client_commands import Commands
from conftest import settled
from wait import wait_until

BRIEFLY = "--command-timeout=1s"


def wait_for_missing(node, names):
    wait_until(lambda: f"founders_missing node={node.name} missing={names} " in node.text_of_log(), 60, "the log names them")


def test_a_majority_without_its_folders_begins_no_store(make_cluster):
    cluster = settled(make_cluster().started())
    first, *others = cluster.nodes
    decree = Commands("--endpoints", ",".join(node.endpoint for node in others))
    decree("put", "secret", "kept")
    for node in cluster.nodes:
        node.kill()
    for node in others:
        os.rename(node.data, node.data + ".unmounted")
    cluster.start(*others)
    for node in others:
        wait_for_missing(node, "n1")
    assert "it waits for n1" in decree("put", "secret", "other", BRIEFLY, expect=69)
    decree("get", "secret", "--consistency=s", BRIEFLY, expect=69)

    cluster.start(first)
    for node in others:
        assert node.wait() != 0
        refusal = node.text_of_log().splitlines()[-1]
        assert re.search("another data directory.* not mounted.*member replace.*decree recover", refusal)
        shutil.rmtree(node.data, ignore_errors=True)
        os.rename(node.data + ".unmounted", node.data)
    cluster.start(*others)
    cluster.wait_for_leader()
    assert decree("get", "secret") == "secret\nkept\n"


def test_founders_wait_for_the_last_and_may_begin_again_until_then(make_cluster):
    cluster = make_cluster()
    first, second, last = cluster.nodes
    cluster.start(first, second)
    wait_for_missing(first, "n3")
    second.kill()
    shutil.rmtree(second.data)
    wait_for_missing(first, "n2,n3")
    cluster.start(second, last)
    settled(cluster)
    assert "founders_met" in first.text_of_log()
    decree = Commands("--endpoints", cluster.endpoints)
    decree("endpoint", "health")

    for node in cluster.nodes:  # From now on a majority is enough.
        node.kill()
    cluster.start(first, second)
    cluster.wait_for_leader()
    assert decree("put", "k", "v") == "OK\n"


def test_a_founder_that_never_comes_is_left_out_of_the_list(make_cluster):
    cluster = make_cluster()
    present = cluster.nodes[:2]
    cluster.start(*present)
    wait_for_missing(present[0], "n3")
    for node in present:
        node.kill()
        shutil.rmtree(node.data)
    for node in present:
        node.start(cluster.spec.rpartition(",")[0])
    cluster.wait_for_leader()
    assert Commands("--endpoints", present[0].endpoint)("put", "k", "v") == "OK\n"


def recover(node):
    subprocess.run([node.program, "recover", "--data", node.data], check=True, capture_output=True, timeout=60)


def grown_from_one(make_cluster, is_recovered=False, flags=()):
    """Returns a cluster of three, and the list with which its first member was started alone."""
    cluster = make_cluster(arguments=list(flags))
    first, *others = cluster.nodes
    alone = cluster.spec.partition(",")[0]
    if is_recovered:
        settled(cluster.started())
        for node in cluster.nodes:
            node.kill()
        for node in others:
            shutil.rmtree(node.data)
        recover(first)
    first.start(alone, flags)
    cluster.wait_for_leader()
    decree = Commands("--endpoints", first.endpoint)
    decree("put", "city", "Paris")
    decree("member", "set", cluster.spec, "--no-wait")
    for node in others:
        node.start(cluster.spec, ["--join", *flags])
    decree("member", "status", "--wait")
    first.kill()
    shutil.rmtree(first.data)
    return cluster, alone


@pytest.mark.parametrize("is_recovered, transport", [(False, "tcp"), (True, "tcp"), (False, "grpc")])
def test_a_member_that_lists_only_itself_founds_no_second_store(make_cluster, is_recovered, transport):
    flags = ["--transport", transport]
    cluster, alone = grown_from_one(make_cluster, is_recovered, flags)
    first, second, _ = cluster.nodes
    for _ in range(2):
        first.start(alone, flags)
        assert first.wait() == 78
        assert "member replace n1" in first.text_of_log().splitlines()[-1]
        assert not os.path.exists(os.path.join(first.data, "identity"))
    cluster.wait_for_leader()
    decree = Commands("--endpoints", second.endpoint)
    decree("member", "replace", "n1", "--no-wait")
    first.start(alone, flags)
    decree("member", "status", "--wait")
    cluster.wait_for_leader()
    assert Commands("--endpoints", first.endpoint)("get", "city") == "city\nParis\n"


def test_a_young_store_yields_to_members_that_call_late(make_cluster):
    cluster, alone = grown_from_one(make_cluster)
    first, *others = cluster.nodes
    for node in others:
        node.kill()
    first.start(alone)
    cluster.wait_for_leader()
    Commands("--endpoints", first.endpoint)("put", "stray", "1")
    cluster.start(others[0])
    assert first.wait() == 78
    others[0].kill()
    first.start(alone)
    assert first.wait() == 78 and "decree recover" in first.text_of_log().splitlines()[-1]
    recover(first)
    first.start(alone)
    cluster.wait_for_leader()
    cluster.start(*others)
    wait_until(lambda: "peer_foreign" in first.text_of_log(), 60, "the old members call")
    assert Commands("--endpoints", first.endpoint)("get", "stray") == "stray\n1\n"


def replace_first(cluster, alone, flags=(), has_run=True):
    """Replaces the emptied first member, and leaves it without data again."""
    first, second, _ = cluster.nodes
    cluster.wait_for_leader()
    decree = Commands("--endpoints", second.endpoint)
    decree("member", "replace", "n1", "--no-wait")
    if has_run:
        first.start(alone, flags)
        decree("member", "status", "--wait")
        first.kill()
        shutil.rmtree(first.data)


@pytest.mark.parametrize("transport, has_run", [("tcp", True), ("grpc", True), ("tcp", False)])
def test_a_young_store_yields_to_members_that_have_replaced_it(make_cluster, transport, has_run):
    flags = ["--transport", transport]
    cluster, alone = grown_from_one(make_cluster, flags=flags)
    first, *others = cluster.nodes
    replace_first(cluster, alone, flags, has_run)
    for node in others:
        node.kill()
    first.start(alone, flags)
    cluster.wait_for_leader()
    Commands("--endpoints", first.endpoint)("put", "stray", "1")
    cluster.start(*others)
    assert first.wait() == 78 and "member replace n1" in first.text_of_log().splitlines()[-1]
    first.start(alone, flags)
    assert first.wait() == 78


def test_a_young_store_goes_on_at_the_address_of_a_member_with_another_name(make_cluster):
    cluster, _ = grown_from_one(make_cluster)
    _, caller, gone = cluster.nodes
    caller.kill(), gone.kill()
    shutil.rmtree(gone.data)
    gone.name = "n1"
    gone.start("n1=" + gone.peer)
    cluster.wait_for_leader()
    calls = caller.text_of_log().count(" link_up ")
    cluster.start(caller)
    wait_until(lambda: caller.text_of_log().count(" link_up ") > calls, 60, "the old member calls")
    Commands("--endpoints", caller.endpoint)("put", "k", "v", BRIEFLY, expect=69)  # It greets in each heartbeat.
    assert Commands("--endpoints", gone.endpoint)("put", "k", "v") == "OK\n"


@pytest.mark.parametrize("difference, is_replaced", [("name", False), ("token", False), ("age", False), ("age", True)])
def test_old_members_stop_no_other_store_at_that_address(make_cluster, difference, is_replaced):
    cluster, alone = grown_from_one(make_cluster)
    if is_replaced:
        replace_first(cluster, alone)
    first, *others = cluster.nodes
    flags = ["--cluster-token", "other"] if difference == "token" else []
    if difference == "name":
        first.name, alone = "other", "other=" + first.peer
    if difference == "age":
        for node in others:
            node.kill()
        first.start(alone)
        cluster.wait_for_leader()
        Commands("--endpoints", first.endpoint)("put", "early", "1")
        first.kill()
        cluster.start(*others)
    first.start(alone, flags)
    wait_until(lambda: re.search("peer_foreign|connection_refused", first.text_of_log().rpartition(" info started ")[2]), 60,
               "the old members call")
    assert Commands("--endpoints", first.endpoint)("put", "k", "v") == "OK\n"
    found = subprocess.run([first.program, "diagnose", "--endpoints", cluster.endpoints], capture_output=True, text=True)
    assert found.returncode == 1 and "belongs to another cluster" in found.stdout


def with_root_and_a_follower(make_cluster):
    cluster = settled(make_cluster(arguments=["--bcrypt-cost", "4", "--election-ms", "4000"]).started())
    leader = cluster.wait_for_leader()
    decree = Commands("--endpoints", leader.endpoint)
    decree("user", "add", "root:pw")
    return cluster, decree, next(node for node in cluster.nodes if node is not leader)


def test_authentication_waits_for_a_member_that_is_away(make_cluster):
    cluster, decree, away = with_root_and_a_follower(make_cluster)
    away.kill()
    assert f"authentication stays off, because the member {away.name} is away" in decree("auth", "enable", expect=1)
    assert "Status: false" in decree("auth", "status")
    cluster.start(away)
    cluster.wait_for_leader()
    assert decree("auth", "enable") == "Authentication Enabled\n"
    assert "user name is empty" in Commands("--endpoints", away.endpoint)("get", "k", "--consistency=s", expect=1)
    away.kill()  # Once it is on, scripts may repeat the command.
    assert decree("auth", "enable", "--user", "root:pw") == "Authentication Enabled\n"


def test_authentication_begins_without_a_member_that_is_removed_or_has_never_run(make_cluster):
    cluster, decree, away = with_root_and_a_follower(make_cluster)
    away.signal(signal.SIGSTOP)  # Its peers do not miss it yet, so the call may be refused before or after the change.
    advice = re.search(f"the member {away.name} is away.*`decree (member remove \\w+)[^`]*` and delete its data directory",
                       decree("auth", "enable", expect=1))
    away.kill()
    root = ["--user", "root:pw"]
    decree(*advice[1].split(), *root)
    decree("auth", "disable", *root)
    decree("member", "add", "n4", "--peer-urls", "http://" + cluster.spare().peer, "--learner")
    assert decree("auth", "enable") == "Authentication Enabled\n"


def test_a_forced_start_needs_data_and_is_not_repeated_by_mistake(make_cluster):
    cluster, forced = make_cluster(1), ["--force-new-cluster"]
    node = cluster.nodes[0]
    decree = Commands("--endpoints", node.endpoint)

    def serves(*flags):
        node.start(cluster.spec, flags)
        wait_until(lambda: node.text_of_log().rpartition(" info started ")[2].count(" info serving ") and cluster.leader(), 60,
                   "it serves")

    def refusal(*flags):
        node.kill()
        node.start(cluster.spec, flags)
        assert node.wait() == 78
        return node.text_of_log().splitlines()[-1]

    assert "finds no data" in refusal(*forced)
    serves()
    decree("put", "k", "v")
    for _ in range(2):  # The flag does no harm while the member is alone.
        node.kill()
        serves(*forced)
    for way_on in "without the flag", "once more":
        decree("member", "add", "n2", "--peer-urls", "http://" + cluster.spare().peer, "--learner")
        assert node.terminate() == 0
        advice = re.search(r"is still set .* delete (\S+) first", refusal(*forced))
        if way_on == "once more":
            os.remove(advice[1])
        else:
            serves()
            assert len(decree("member", "list").splitlines()) == 2
            node.kill()
        serves(*forced)
        assert decree("get", "k") == "k\nv\n" and len(decree("member", "list").splitlines()) == 1


def test_a_learner_that_is_refused_during_a_replacement_names_the_way_on(make_cluster):
    cluster = settled(make_cluster().started())
    cluster.nodes[2].kill()
    cluster.wait_for_leader()
    decree = Commands("--endpoints", cluster.nodes[0].endpoint)
    decree("member", "replace", "n3", "--no-wait")
    assert "decree member status" in decree("member", "add", "n4", "--peer-urls", "http://" + cluster.spare().peer,
                                            "--learner", expect=69)

# SPDX-License-Identifier: MIT
"""test_etcd_members.py -- members come and go, by etcd's tools and flags."""
import json
import signal
import subprocess
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

import rpc
from concurrency import Concurrency, failure
from etcd_operator import add, assert_leaves, change, join, member_id, metric, names, refusal, remove, restore
from load import Load, brought_up_to_date
from nodes import WITH_PARENT, free_ports
from registers import RegisterLoad
from rpc import messages
from test_etcdctl import etcdctl
from wait import wait_until


@pytest.fixture
def background(tmp_path):
    """Starts an etcdctl that runs until the test ends; returns the file of its output."""
    processes = []

    def start(nodes, *words):
        path = tmp_path / f"etcdctl{len(processes)}.out"
        with open(path, "wb") as output:
            processes.append(subprocess.Popen(
                [*WITH_PARENT, "etcdctl", "--endpoints", ",".join(node.endpoint for node in nodes), *words], stdout=output))
        return path

    yield start
    for process in processes:
        process.kill()
        process.wait()


def value_at(node, key):
    brought_up_to_date(node)
    return node.client.range(key).kvs[0].value


def leader_last(cluster):
    leader = cluster.wait_for_leader()
    return sorted(cluster.nodes, key=lambda node: node is leader)


def test_all_members_are_replaced_under_load(steady, background):
    old = leader_last(steady)
    new = [steady.spare() for _ in old]
    cluster_id = old[0].client.status().header.cluster_id
    watch = background(steady.nodes, "watch", "--rev", "1", "gone")
    holder = background(steady.nodes, "lock", "--ttl", "20", "door")
    lock_key = wait_until(holder.read_bytes, 60, "the lock is held").strip()
    lease = old[0].client.range(lock_key).kvs[0].lease
    with Load(steady, threads=3) as load, RegisterLoad(steady, threads=1) as registers:
        for leaving, coming in zip(old, new):
            join(steady, leaving, coming)
            remove(leaving, leaving)
            assert_leaves(leaving)
            coming.client.put(b"gone", leaving.name.encode())
            wait_until(lambda: leaving.name in watch.read_text(), 60, "the watch goes on")
            writes, sets = load.count(), registers.count()
            wait_until(lambda: load.count() > writes + 20 and registers.count() > sets + 5, 60, "the load goes on")
    print(f"{load.count()} writes, longest pause {load.longest_gap:.3f} s, errors {sorted(load.failures)}")
    load.check()
    registers.check()
    assert watch.read_text() == "".join(f"PUT\ngone\n{node.name}\n" for node in old)
    assert names(new[0]) == ["n4", "n5", "n6"]
    assert new[2].client.status().header.cluster_id == cluster_id
    assert "keepalived" in etcdctl(new[1].endpoint, "lease", "keep-alive", "--once", f"{lease:x}")
    rival = Concurrency(new[2].endpoint)
    waiting = rival.lock_later(b"door", rival.grant())
    wait_until(lambda: len(rival.keys(b"door/")) == 2, 60, "the rival waits")
    assert not waiting.done()
    rival.revoke(lease)
    assert waiting.result().key != lock_key
    rival.close()


def test_calls_that_require_a_leader_do_not_notice_a_change(steady):
    stays, _, leader = leader_last(steady)
    put = urllib.request.Request(f"http://{stays.endpoint}/v3/kv/put", b'{"key": "aw=="}', {"Grpc-Metadata-hasleader": "true"})
    with ThreadPoolExecutor() as pool:
        changes = pool.submit(lambda: (remove(join(steady, leader, steady.spare()), leader), assert_leaves(leader)))
        while not changes.done():
            urllib.request.urlopen(put, timeout=20).close()
        changes.result()


def test_a_learner_serves_little_until_it_is_promoted(make_cluster):
    cluster = make_cluster(1, ["--max-learners", "2"]).started()
    first, learner, absent = cluster.nodes[0], cluster.spare(), cluster.spare()
    first.client.put(b"k", b"v")
    add(first, absent, "--learner")
    variables = add(first, learner, "--learner")
    assert etcdctl(first.endpoint, "member", "list").count("unstarted") == 2
    learner.serve(**variables)
    wait_until(lambda: f"started, n2, http://{learner.peer}, http://{learner.endpoint}, true" in
               etcdctl(first.endpoint, "member", "list"), 60, "the learner has published its address")
    assert learner.client.status().isLearner and metric(learner, "etcd_server_is_learner") == 1
    assert learner.client.range(b"k", serializable=True).count == 1
    for call in (lambda: learner.client.range(b"k"), lambda: learner.client.put(b"k", b"w")):
        assert failure(call) == ("FAILED_PRECONDITION", "etcdserver: rpc not supported for learner")
    with urllib.request.urlopen(f"http://{learner.endpoint}/health", timeout=20) as response:
        assert json.load(response)["health"] == "true"
    with pytest.raises(urllib.error.HTTPError, match="503"):
        urllib.request.urlopen(f"http://{learner.endpoint}/readyz", timeout=20)
    assert "bad leader transferee" in refusal(first, "move-leader", member_id(first, learner))
    change(first, "promote", member_id(first, learner))
    assert value_at(learner, b"k") == b"v"
    assert metric(first, "etcd_server_learner_promote_successes") == 1


def test_two_members_and_the_last_one(single):
    first, second = single.nodes[0], single.spare()
    first.client.put(b"k", b"v")
    add(first, second)
    second.start(f"n2={second.peer},n1={first.peer}", ["--join"])
    brought_up_to_date(second)
    last, leader = leader_last(single)
    remove(last, leader)
    assert_leaves(leader)
    assert "not enough started members" in refusal(last, "member", "remove", member_id(last, last))
    last.kill()
    for node in last, leader:
        node.serve()
    assert_leaves(leader)
    assert value_at(last, b"k") == b"v"
    assert names(last) == [last.name]


def test_a_leader_that_was_frozen_across_a_change_serves_nothing_old(cluster):
    one, other, frozen = leader_last(cluster)
    frozen.client.put(b"k", b"old")
    frozen.signal(signal.SIGSTOP)
    brought_up_to_date(one)
    remove(one, frozen)
    join(cluster, one, cluster.spare()).client.put(b"k", b"new")
    frozen.signal(signal.SIGCONT)
    with pytest.raises(rpc.Failure):
        frozen.client.range(b"k")
    assert_leaves(frozen)
    assert value_at(other, b"k") == b"new"


def test_a_member_that_is_removed_while_away_leaves_nothing_behind(steady):
    away, other, leader = leader_last(steady)
    wait_until(lambda: all(member.clientURLs for member in leader.client.member_list().members), 60, "all have published")
    alarm = messages.AlarmRequest(action="ACTIVATE", memberID=int(member_id(leader, away), 16), alarm="CORRUPT")
    leader.client.call("/etcdserverpb.Maintenance/Alarm", alarm, messages.AlarmResponse, 20)
    away.kill()
    remove(other, away)
    wait_until(lambda: etcdctl(leader.endpoint, "alarm", "list") == "", 60, "the alarm is gone")
    term = leader.client.put(b"k", b"v").header.raft_term
    for _ in range(2):
        steady.start(away)
        assert_leaves(away)
    assert leader.client.put(b"k", b"v").header.raft_term == term


def test_a_member_gets_another_address_and_old_lists_do_no_harm(make_cluster):
    cluster = make_cluster(2).started()
    stays, moves = cluster.nodes
    number = member_id(stays, moves)
    moves.peer = f"127.0.0.1:{free_ports(1)[0]}"
    assert "updated in cluster" in change(stays, "update", number, "--peer-urls", "http://" + moves.peer)
    for node in cluster.nodes:
        assert node.terminate() == 0
    stays.serve("--name", "n1", "--initial-cluster", "gone=http://" + stays.peer, "--initial-cluster-token", "another")
    moves.start(cluster.spec, ["--listen-peer-urls", "http://" + moves.peer])
    brought_up_to_date(moves)
    assert member_id(moves, moves) == number


def test_force_new_cluster_keeps_the_store_and_shuts_out_the_others(cluster):
    survivor, rival, _ = cluster.nodes
    wait_until(lambda: all(" identity=" in node.text_of_log() for node in cluster.nodes), 60, "the identity is known")
    survivor.client.put(b"k", b"v")
    for node in cluster.nodes:
        node.terminate()
    survivor.start(cluster.spec, ["--force-new-cluster"])
    assert value_at(survivor, b"k") == b"v"
    assert names(survivor) == ["n1"]
    cluster.start(rival)
    assert rival.wait() == 78
    survivor.kill()
    cluster.start(survivor)
    brought_up_to_date(survivor)
    assert value_at(join(cluster, survivor, cluster.spare()), b"k") == b"v"


def test_a_member_joins_by_a_checkpoint(make_cluster):
    cluster = make_cluster(1, ["--journal-bytes", str(1 << 20)]).started()
    first = cluster.nodes[0]
    first.client.put(b"k", b"v")

    def is_cut():
        revision = first.client.put(b"large", bytes(1 << 20)).header.revision
        first.client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision),
                          messages.CompactionResponse, 20)
        return "journal_cut" in first.text_of_log()
    wait_until(is_cut, 60, "the journal is cut")
    # Restart the member, because its memory still has the first slots.
    first.terminate()
    second = join(cluster.started(), first, cluster.spare())
    assert value_at(second, b"k") == b"v"
    assert "checkpoint_received" in second.text_of_log()


def test_a_member_that_joins_a_restored_cluster_gets_the_whole_store(single, make_cluster, tmp_path):
    single.nodes[0].client.put(b"k", b"v")
    cluster = restore(make_cluster(1), single.nodes[0], tmp_path / "saved")
    second = join(cluster, cluster.nodes[0], cluster.spare())
    assert value_at(second, b"k") == b"v"
    second.kill()
    second.serve()
    assert value_at(second, b"k") == b"v"


@pytest.mark.parametrize("transport", ["http", "grpc"])
def test_a_member_joins_over_another_transport(make_cluster, transport):
    cluster = make_cluster(1, ["--transport", transport]).started()
    first = cluster.nodes[0]
    first.client.put(b"k", b"v")
    second = join(cluster, first, cluster.spare())
    remove(second, first)
    assert_leaves(first)
    assert value_at(second, b"k") == b"v"

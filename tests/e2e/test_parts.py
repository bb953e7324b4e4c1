# SPDX-License-Identifier: MIT
"""test_parts.py -- builds that leave parts out. DECREE lacks all of them, and DECREE_WITHOUT/PART/decree lacks one."""
import os
import shutil
from pathlib import Path

import pytest
from nodes import DECREE, Node
from test_checkpoint import SMALL_JOURNAL, compact, cuts, has_caught_up, hashes, write
from test_migrate import Sides, run
from wait import wait_until

COMMANDS = {"backup": ["backup"], "groups": [], "insight": ["diagnose", "top", "du", "events"], "lab": ["lab"],
            "migration": ["migrate"], "origins": ["synod", "log", "process", "master", "stopall"], "simulator": ["sim"],
            "takeover": []}


def without(part):
    if "DECREE_WITHOUT" not in os.environ:
        pytest.skip("this case needs further builds, which `make test-all STEPS=parts` makes")
    return Path(os.environ["DECREE_WITHOUT"], part, "decree")


def assert_refused(part, *words, status=64):
    assert f"built without the part '{part}'" in run(*words, status=status).stderr


def assert_stops(node, part):
    assert node.wait() == 78
    assert f"built without the part '{part}'" in node.text_of_log().splitlines()[-1]


def write_until_cut(*nodes):
    def are_cut():
        compact(nodes[0], write(nodes[0], range(50)))
        return all(cuts(node) > 0 for node in nodes)

    wait_until(are_cut, 120, "the journals are cut")


@pytest.fixture
def sides(tmp_path):
    sides = Sides(tmp_path)
    yield sides
    sides.stop_etcd()
    if sides.cluster:
        sides.cluster.print_logs()
        sides.cluster.close()


@pytest.mark.parametrize("lacking", ["all", *COMMANDS])
def test_only_the_commands_of_a_part_are_left_out(lacking):
    program = DECREE if lacking == "all" else without(lacking)
    listed = run(program, "help").stdout
    for part, words in COMMANDS.items():
        is_left_out = lacking in ("all", part) or (lacking, part) == ("simulator", "lab")
        for word in words:
            assert (f"\n  {word} " not in listed) == is_left_out
            if is_left_out:
                assert_refused(part, program, word, "--help")
                assert_refused(part, program, "help", word)


def test_flags_name_their_part(make_cluster, tmp_path):
    node = make_cluster(1).nodes[0]
    serve = [DECREE, "serve", "--data", node.data, "--listen", node.endpoint]
    assert_refused("takeover", *serve, "--lost-members", "a")
    assert_refused("insight", *serve, "--warning-apply-duration", "1s")
    assert_refused("insight", DECREE, "status", "--names", "--endpoints", node.endpoint)
    assert_refused("backup", DECREE, "snapshot", "restore", tmp_path, "--data", node.data)


@pytest.mark.parametrize("part, words", [("backup", "--etcd --backup 1"), ("insight", "--etcd --outage 1"),
                                         ("migration", "--migration")])
def test_the_simulator_runs_without_a_feature(part, words):
    assert_refused(part, without(part), "sim", *words.split())
    run(without(part), "sim", "--etcd", "--seeds", "1..3", "--inspect", "50ms", "--snapshot", "500ms")


@pytest.mark.parametrize("whole_members", [0, 2])
def test_a_cluster_survives_the_loss_of_each_member(make_cluster, whole_members):
    cluster = make_cluster(3, SMALL_JOURNAL)
    for node in cluster.nodes[:whole_members]:
        node.program = without("nothing")
    cluster.started()
    for node in reversed(cluster.nodes):
        node.kill()
        leader = cluster.wait_for_leader()
        write_until_cut(leader)
        revision = write(leader, range(3))
        cluster.start(node)
        wait_until(lambda: has_caught_up(node, leader), 60, "the member has caught up")
        assert len(hashes(cluster.nodes, revision)) == 1


def test_the_folder_of_etcd_is_refused(sides):
    sides.start().start_etcd()
    sides.stop_etcd()
    node = sides.cluster.spare()
    node.data = sides.folder / "etcd"
    before = sorted(node.data.rglob("*"))
    node.serve()
    assert_stops(node, "takeover")
    assert sorted(node.data.rglob("*")) == before


def test_a_migration_is_refused_wherever_it_comes_from(sides, monkeypatch, tmp_path):
    def start(node, program):
        node.program = program
        cluster.start(node)

    def assert_folder_is_refused(node):
        start(node, DECREE)
        assert_stops(node, "migration")
        copy = shutil.copytree(node.data, tmp_path / f"copy-{node.name}")
        assert_refused("migration", DECREE, "snapshot", "restore", copy, "--accept-damaged-values", "--data", f"{copy}-new",
                       status=78)

    whole = without("nothing")
    monkeypatch.setattr(Node, "program", whole)
    monkeypatch.setattr("test_migrate.DECREE", whole)
    sides.start(*SMALL_JOURNAL, count=5).start_etcd()
    cluster = sides.cluster
    first, second, third, present, away = cluster.nodes
    sides.etcd_client.put(b"city", b"Paris")
    present.terminate()
    start(present, DECREE)
    wait_until(lambda: has_caught_up(present, first), 60, "the member is back")
    cluster.endpoints = first.endpoint
    for words in (["--from", sides.url, "--check"], ["--cancel"]):
        assert "built without the part 'migration'" in sides.migrate(*words, status=1)
    present.terminate()
    start(present, whole)
    sides.migrate("--from", sides.url, "--check")  # This waits until the peers know of the whole build.
    present.terminate()
    away.terminate()
    cluster.wait_for_leader()
    sides.migrate("--from", sides.url)
    start(present, DECREE)
    assert_stops(present, "migration")  # at a command in the log

    second.terminate()
    assert_folder_is_refused(second)  # in its journal
    start(second, whole)
    cluster.wait_for_leader()
    write_until_cut(first, second, third)
    start(away, DECREE)
    assert_stops(away, "migration")  # in the state of a peer
    third.terminate()
    assert_folder_is_refused(third)  # in its checkpoint

    for node in (third, present, away):
        start(node, whole)
    for node in cluster.nodes:
        wait_until(lambda: has_caught_up(node, first), 60, "the member has caught up")
        assert node.client.range(b"city", timeout=60).kvs[0].value == b"Paris"

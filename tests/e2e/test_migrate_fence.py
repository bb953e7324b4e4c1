# SPDX-License-Identifier: MIT
"""test_migrate_fence.py -- a migration on a bad day: its fence, the loss of a side, and busy writers, with a real etcd."""
import json
import subprocess
import threading

import pytest

import test_migrate
from nodes import DECREE
from rpc import messages
from test_migrate import call, run
from wait import wait_until

sides = test_migrate.sides
ROOT, ALICE, GUEST = (("--user", login) for login in ("root:secret", "alice:first", "guest:third"))


def with_users(sides, **options):
    sides.start(**options).start_etcd()
    for line in ("put staff/a 1", "user add root:secret", "user grant-role root root", "user add alice:first", "role add staff",
                 "role grant-permission staff readwrite staff/ --prefix", "user grant-role alice staff", "user add guest:third",
                 "auth enable"):
        sides.etcd(*line.split())
    return sides


def etcd_takes(sides, *words):
    return sides.etcd(*words, status=None).returncode == 0


def assert_nobody_has_gained(sides):
    for words in (("user", "grant-role", "guest", "root", *GUEST), ("auth", "disable"), ("get", "staff/a", *GUEST),
                  ("put", "staff/a", "2", *ALICE), ("put", "staff/a", "2", *ROOT)):
        assert not etcd_takes(sides, *words), words


def assert_etcd_is_as_before(sides):
    sides.etcd("put", "staff/a", "3", *ALICE)
    assert not etcd_takes(sides, "get", "staff/a", *GUEST)
    assert sides.etcd("user", "list", *ROOT).stdout.split() == ["alice", "guest", "root"]
    assert [role for role in sides.etcd("role", "list", *ROOT).stdout.split() if role != "root"] == ["staff"]


def test_nobody_gains_a_right_and_writers_see_no_error(sides):
    with_users(sides).migrate("--from", sides.url, *ROOT)
    results, is_over = [], threading.Event()

    def write():
        while not is_over.is_set():
            results.append(sides.decree("put", "staff/count", len(results), *ALICE, status=None))

    writer = threading.Thread(target=write)
    writer.start()
    try:
        sides.migrate("--cut-over", *ROOT)
    finally:
        is_over.set()
        writer.join()
    assert [result.stderr for result in results if result.returncode != 0] == []
    assert f'"version":{len(results)},' in sides.decree("get", "staff/count", "-w", "json", *ALICE).stdout
    assert_nobody_has_gained(sides)
    assert sides.decree("user", "list", *ROOT).stdout.split() == ["alice", "guest", "root"]
    sides.stop_etcd()
    sides.start_etcd(is_locked=True)
    wait_until(lambda: "user name" in sides.etcd("get", "x", status=None).stderr, 60,
               "etcd answers")
    assert_nobody_has_gained(sides)
    sides.migrate("--back", *ROOT)
    assert_etcd_is_as_before(sides)


def test_a_try_that_is_taken_back_leaves_the_users_as_they_were(sides):
    with_users(sides).migrate("--from", sides.url, *ROOT)
    assert "--max-pause" in sides.migrate("--cut-over", "--max-pause", "1ms", *ROOT, status=1)
    sides.migrate("--cancel", *ROOT)
    assert_etcd_is_as_before(sides)


def test_a_lifted_fence_is_raised_again_and_reported(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    sides.migrate("--from", sides.url, "--cut-over")
    for action in (1, 2):
        call(sides.etcd_client, "Maintenance", "Alarm", action=action, memberID=7, alarm=1)
        assert "corrupt cluster" in sides.etcd("del", "city", status=1).stderr
    assert "ALARM" not in sides.migrate("--status")
    sides.etcd("alarm", "disarm")
    wait_until(lambda: "fenced it again" in sides.migrate("--status"), 60, "decree reports it")
    wait_until(lambda: "corrupt cluster" in sides.etcd("del", "nothing", status=None).stderr, 60, "etcd is fenced")
    sides.migrate("--back")
    sides.etcd_client.put(b"city", b"Oslo")
    assert sides.etcd("alarm", "list").stdout == ""


def test_a_lock_that_was_opened_is_closed_again(sides):
    with_users(sides).migrate("--from", sides.url, "--cut-over", *ROOT)
    if etcd_takes(sides, "user", "list", *ROOT):
        sides.etcd("alarm", "disarm", *ROOT)
    else:
        sides.etcd("user", "grant-role", "alice", "staff", "--user", "decree-migration:secret")
    wait_until(lambda: sides.state(*ROOT)["fence_lifts"] == 1, 60, "decree reports it")
    assert_nobody_has_gained(sides)


def test_a_recovered_cluster_knows_its_fence(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    sides.migrate("--from", sides.url, "--cut-over")
    node = sides.cluster.nodes[0]
    for _ in range(2):
        node.kill()
        run(DECREE, "recover", "--data", node.data)
        sides.cluster.started()
    sides.client.put(b"city", b"Oslo")
    sides.migrate("--back")
    sides.etcd_client.put(b"town", b"Bath")
    assert sides.etcd_client.range(b"city").kvs[0].value == b"Oslo"


@pytest.mark.parametrize("has_users", [False, True])
def test_etcd_serves_after_decree_is_lost_on_the_way_back(sides, has_users):
    login = ROOT if has_users else ()
    if has_users:
        with_users(sides)
    else:
        sides.start().start_etcd()
    sides.migrate("--from", sides.url, "--cut-over", *login)
    assert "decree answers" in sides.migrate("--without", "decree", "--from", sides.url, *login, status=1)
    revision = json.loads(sides.decree("put", "staff/b", "1", "-w", "json", *login).stdout)["header"]["revision"]
    # No hand-over fits into this pause, so etcd stays locked for some tries.
    command = [DECREE, "migrate", "--back", "--max-pause", "1ms", "--endpoints", sides.cluster.endpoints, *login]
    with subprocess.Popen(command) as back:
        wait_until(lambda: (state := sides.state(*login))["phase"] == "returning" and state["equal_revision"] > 0, 60,
                   "etcd is up to date")
        sides.cluster.nodes[0].kill()
        back.kill()
    assert f"etcd serves, at revision {revision}." in sides.migrate("--without", "decree", "--from", sides.url, *login)
    if has_users:
        assert_etcd_is_as_before(sides)
    else:
        sides.etcd_client.put(b"city", b"Oslo")
        assert sides.etcd("user", "list").stdout == ""


def test_decree_serves_after_etcd_is_lost(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    sides.migrate("--from", sides.url)
    sides.stop_etcd()
    text = sides.migrate("--without", "etcd")
    assert "decree serves." in text and "up to revision 2." in text
    assert sides.client.put(b"city", b"Oslo").header.revision == 3
    sides.start_etcd()
    wait_until(lambda: "corrupt cluster" in sides.etcd("del", "nothing", status=None).stderr, 60, "etcd is fenced")


def test_the_way_back_ends_under_writers_that_are_faster_than_etcd(sides):
    sides.start().start_etcd()
    sides.migrate("--from", sides.url, "--cut-over")
    revisions, is_over = [sides.client.put(b"first", b"").header.revision], threading.Event()
    put = sides.client.channel.unary_unary("/etcdserverpb.KV/Put", response_deserializer=messages.PutResponse.FromString)
    errors = []

    def write():
        while not is_over.is_set():
            futures = [put.future(messages.PutRequest(key=b"%d" % i).SerializeToString(), 60) for i in range(50)]
            errors.extend(future.exception() for future in futures if future.exception())
            revisions.extend(future.result().header.revision for future in futures if not future.exception())

    writer = threading.Thread(target=write)
    writer.start()
    try:
        wait_until(lambda: len(revisions) > 1000, 60, "etcd lacks many revisions")
        sides.migrate("--back")
    finally:
        is_over.set()
        writer.join()
    assert errors == []
    assert sorted(revisions) == list(range(2, sides.etcd_client.range(b"first").header.revision + 1))

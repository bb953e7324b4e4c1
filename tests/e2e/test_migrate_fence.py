# SPDX-License-Identifier: MIT
"""test_migrate_fence.py -- a migration on a bad day: its fence, the loss of a side, and busy writers, with a real etcd."""
import concurrent.futures
import contextlib
import json
import re
import socket
import subprocess
import threading

import pytest

import test_migrate
from nodes import DECREE
from rpc import locks, messages
from test_migrate import call, run
from test_relay_restarts import get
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
    text = with_users(sides).migrate("--from", sides.url, *ROOT)
    version = tuple(map(int, re.search(r"etcd 3\.(\d+)\.(\d+)", text).groups()))
    assert ("inside a nested txn" in text) == (version < (4, 42) or (5, 0) <= version < (5, 28))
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


def log_in_at_etcd(sides, user="root"):
    return call(sides.etcd_client, "Auth", "Authenticate", name=user, password="secret").token


def set_full_alarm(sides, action, token):
    sides.etcd_client.channel.unary_unary("/etcdserverpb.Maintenance/Alarm")(
        messages.AlarmRequest(action=action, memberID=7, alarm=1).SerializeToString(), 20, [("token", token)])


def test_a_try_that_is_taken_back_leaves_the_users_as_they_were(sides):
    token = log_in_at_etcd(with_users(sides))
    proxy = Tripwire(sides.address, lambda: set_full_alarm(sides, 1, token))
    with proxy.listener:
        sides.migrate("--from", proxy.url, *ROOT)
        text = sides.migrate("--cut-over", "--ignore-clients", "--max-pause", "60s", *ROOT, status=1)
        assert text.count("was taken back: etcd has an alarm") == 1 and "pause:" in text, text
        assert "failure: the cut-over was taken back" in sides.migrate("--status", *ROOT)
        set_full_alarm(sides, 2, log_in_at_etcd(sides))
        sides.migrate("--cancel", *ROOT)
    assert_etcd_is_as_before(sides)


def test_a_lifted_fence_is_raised_again_and_reported(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    sides.migrate("--from", sides.url, "--cut-over")
    for action in (1, 2):
        call(sides.etcd_client, "Maintenance", "Alarm", action=action, memberID=7, alarm=1)
        assert "corrupt cluster" in sides.etcd("del", "city", status=1).stderr
    assert "ALARM" not in sides.migrate("--status") and "\ndecree_trouble 0\n" in get(sides, "/metrics")[1]
    sides.etcd("alarm", "disarm")
    wait_until(lambda: "fenced it again" in sides.migrate("--status"), 60, "decree reports it")
    assert "\ndecree_trouble 1\n" in get(sides, "/metrics")[1] and get(sides, "/readyz")[0] == 200
    assert "was open" in " ".join(sides.decree("diagnose", status=1).stdout.split())
    assert any("was open" in error for error in sides.client.status().errors)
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


def test_a_lock_outlasts_another_alarm(sides):
    with_users(sides).migrate("--from", sides.url, "--cut-over", *ROOT)
    set_full_alarm(sides, 1, log_in_at_etcd(sides, "root" if etcd_takes(sides, "user", "list", *ROOT) else "decree-migration"))
    wait_until(lambda: not etcd_takes(sides, "del", "nothing", *GUEST), 30, "etcd checks rights")
    assert_nobody_has_gained(sides)


class Delay:
    """A proxy before etcd. It holds back each call whose request has the word "late", until `is_over` is set."""

    def __init__(self, address):
        self.target = ("127.0.0.1", int(address.split(":")[1]))
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        self.held, self.is_over = [], threading.Event()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                near, far = self.listener.accept()[0], socket.create_connection(self.target)
                threading.Thread(target=self.pass_requests, args=(near, far), daemon=True).start()
                threading.Thread(target=self.pass_bytes, args=(far, near), daemon=True).start()

    @staticmethod
    def pass_bytes(source, sink):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def holds(self, data):
        return b"late" in data

    def pass_requests(self, near, far):
        streams, sending = set(), threading.Lock()
        with contextlib.suppress(OSError):
            far.sendall(preface := near.recv(24, socket.MSG_WAITALL))
            while preface.startswith(b"PRI") and (head := near.recv(9, socket.MSG_WAITALL)):
                size = int.from_bytes(head[:3], "big")
                frame = head + (near.recv(size, socket.MSG_WAITALL) if size else b"")
                if head[3] == 0 and self.holds(frame[9:]):
                    streams.add(head[5:])
                with sending:
                    if head[5:] in streams and not self.is_over.is_set():
                        self.held.append((far, sending, frame))
                    else:
                        far.sendall(frame)
        self.pass_bytes(near, far)

    def release(self):
        self.is_over.set()
        for far, sending, frame in self.held:
            with sending:
                far.sendall(frame)


class Tripwire(Delay):
    """A proxy before etcd. It calls `action` once, before it passes on the first call of a lock or of an alarm."""

    def __init__(self, address, action):
        self.action, self.has_acted = action, False
        super().__init__(address)

    def holds(self, data):
        if not self.has_acted and re.search(rb"decree-migration-[0-9a-f]{7}|^.{5}\x08\x01\x10", data, re.DOTALL):
            self.action()
            self.has_acted = True
        return False


def test_a_role_that_reaches_etcd_after_the_cut_over_is_not_acknowledged(sides):
    """etcd's lock does not stop root, so etcd accepts a role that decree lacks."""
    admin = ("--user", "admin:fourth")
    with_users(sides)
    for line in ("user add admin:fourth", "user grant-role admin root"):
        sides.etcd(*line.split(), *ROOT)
    delay = Delay(sides.address)
    with delay.listener, concurrent.futures.ThreadPoolExecutor() as pool:
        sides.migrate("--from", delay.url, *admin)
        token = call(sides.client, "Auth", "Authenticate", name="root", password="secret").token
        adding = pool.submit(sides.client.channel.unary_unary("/etcdserverpb.Auth/RoleAdd"),
                             messages.AuthRoleAddRequest(name="late").SerializeToString(), 120, [("token", token)])
        wait_until(lambda: delay.held, 60, "the call is under way")
        try:
            sides.migrate("--cut-over", "--ignore-clients", *admin)
        finally:
            delay.release()
        failure = adding.exception()
    if "admin" not in sides.etcd("user", "list", *admin, status=None).stdout:  # A newer etcd gets an alarm instead of the lock.
        assert failure.code().name == "UNKNOWN" and "has moved from etcd to decree meanwhile" in failure.details()
    assert ("late" in sides.decree("role", "list", *ROOT).stdout) == (failure is None)


def test_calls_of_root_that_pass_the_lock_take_effect_in_decree(sides):
    """Calls of root that reach etcd only after the cut-over must still take effect in decree.

    etcd's lock does not stop them, because the migration runs as another user and leaves root alone. A proxy delays them.
    """
    admin = ("--user", "admin:fourth")
    with_users(sides)
    for line in ("user add admin:fourth", "user grant-role admin root", "put late/lock held"):
        sides.etcd(*line.split(), *ROOT)
    delay = Delay(sides.address)
    with delay.listener, concurrent.futures.ThreadPoolExecutor() as pool:
        sides.migrate("--from", delay.url, *admin)
        token = call(sides.client, "Auth", "Authenticate", name="root", password="secret").token
        calls = [pool.submit(sides.client.channel.unary_unary(path), request.SerializeToString(), 120, [("token", token)])
                 for path, request in (("/etcdserverpb.KV/Put", messages.PutRequest(key=b"late/key", value=b"1")),
                                       ("/v3lockpb.Lock/Unlock", locks.UnlockRequest(key=b"late/lock")))]
        wait_until(lambda: sum(b"late" in frame for _, _, frame in delay.held) == 2, 60, "both calls are under way")
        try:
            sides.migrate("--cut-over", "--ignore-clients", *admin)
        finally:
            delay.release()
        for future in calls:
            future.result()
        assert sides.decree("get", "late/", "--prefix", *ROOT).stdout.split() == ["late/key", "1"]
        if "admin" not in sides.etcd("user", "list", *admin, status=None).stdout:
            wait_until(lambda: sides.state(*admin)["stray_revisions"] == 2, 60, "decree reports what etcd has taken")
            assert "Go back to a new etcd" in sides.migrate("--back", *admin, status=1)
            status = sides.migrate("--status", *admin)
            assert "ALARM:   etcd has made 2 revisions" in status and f"etcdctl --endpoints {delay.url} watch" in status
            assert "warning: the old etcd has made 2 revisions" in sides.migrate("--finish", *admin)


def test_a_user_with_the_name_of_the_locks_user_is_an_obstacle(sides):
    with_users(sides).etcd("user", "add", "decree-migration:mine", *ROOT)
    assert "obstacle: etcd has the user decree-migration" in sides.migrate("--from", sides.url, *ROOT, status=1)
    assert "decree-migration" in sides.etcd("user", "list", *ROOT).stdout


def test_a_side_that_answers_is_not_lost(sides):
    with_users(sides).migrate("--from", sides.url, *ROOT)
    # With a changed password, the migration cannot log in to etcd any more. Clients are still served.
    sides.etcd("user", "passwd", "root", "--new-user-password", "other", *ROOT)
    wait_until(lambda: sides.state(*ROOT)["trouble"], 60, "the mover has a trouble")
    assert "still reaches etcd" in sides.migrate("--without", "etcd", *ROOT, status=1)
    sides.etcd("user", "passwd", "root", "--new-user-password", "secret", "--user", "root:other")
    sides.migrate("--cut-over", *ROOT)
    without = ("--without", "decree", "--from", sides.url, "--etcd-user", "root:secret")
    assert "decree answers" in sides.migrate(*without, "--user", "root:wrong", status=1)
    sides.migrate("--finish", *ROOT)
    assert "decree answers" in sides.migrate(*without, status=1)
    assert_nobody_has_gained(sides)


def test_probes_fail_while_a_pause_cannot_end(sides):
    proxy = Tripwire(with_users(sides).address, sides.stop_etcd)
    with proxy.listener:
        sides.migrate("--from", proxy.url, *ROOT)
        with subprocess.Popen([DECREE, "migrate", "--cut-over", "--ignore-clients", "--max-pause", "60s", "--endpoints",
                               sides.cluster.endpoints, *ROOT]) as command:
            try:
                wait_until(lambda: proxy.has_acted, 60, "etcd has stopped in the pause")
            finally:
                command.kill()
    wait_until(lambda: get(sides, "/readyz")[0] == 503, 30, "the member is not ready")
    assert sides.state(*ROOT)["phase"] == "fenced"
    assert "decree serves." in sides.migrate("--without", "etcd", *ROOT)
    wait_until(lambda: get(sides, "/readyz")[0] == 200, 30, "the member is ready")
    sides.decree("put", "staff/a", "2", *ALICE)


def test_a_recovered_cluster_knows_its_fence(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    sides.migrate("--from", sides.url, "--cut-over")
    node = sides.cluster.nodes[0]
    for _ in range(2):
        node.kill()
        run(DECREE, "recover", "--data", node.data, "--bump-revision", "0")
        sides.cluster.started()
    sides.client.put(b"city", b"Oslo")
    sides.migrate("--back")
    sides.etcd_client.put(b"town", b"Bath")
    assert sides.etcd_client.range(b"city").kvs[0].value == b"Oslo"


def test_a_recovery_in_a_move_leaps_in_two_steps(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    sides.migrate("--from", sides.url)
    node = sides.cluster.nodes[0]
    node.kill()
    for words in ["recover"], ["recover", "--bump-revision=5"], ["serve", "--force-new-cluster", f"--listen={node.endpoint}"]:
        done = subprocess.run([DECREE, *words, "--data", node.data], capture_output=True, text=True, timeout=60)
        assert done.returncode == 64 and re.search("in a move.*--bump-revision 0.*--cut-over.*once more", done.stderr)
    run(DECREE, "recover", "--data", node.data, "--bump-revision", "0")
    sides.cluster.started()
    sides.migrate("--cut-over")
    node.kill()
    run(DECREE, "recover", "--data", node.data)
    sides.cluster.started()
    assert sides.client.put(b"town", b"Bath").header.revision > 10**15 and sides.client.range(b"city").count == 1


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
    # This pause is too short for any hand-over, so the command keeps trying, and etcd stays locked meanwhile.
    command = [DECREE, "migrate", "--back", "--max-pause", "1ms", "--endpoints", sides.cluster.endpoints, *login]
    with subprocess.Popen(command) as back:
        wait_until(lambda: (state := sides.state(*login))["phase"] == "returning" and state["equal_revision"] > 0, 60,
                   "etcd is up to date")
        sides.cluster.nodes[0].kill()
        back.kill()
    without = ("--without", "decree", "--from", sides.url, *login)
    assert "--reuse-revisions" in sides.migrate(*without, status=1)
    assert f"etcd serves, at revision {revision}." in sides.migrate(*without, "--reuse-revisions")
    if has_users:
        assert_etcd_is_as_before(sides)
    else:
        sides.etcd_client.put(b"city", b"Oslo")
        assert sides.etcd("user", "list").stdout == ""


@pytest.mark.parametrize("has_users", [False, True])
@pytest.mark.parametrize("has_served", [False, True])
def test_etcd_gives_out_no_revision_of_a_lost_decree_unasked(sides, has_users, has_served):
    login, user = (ROOT, ALICE) if has_users else ((), ())
    if has_users:
        with_users(sides)
    else:
        sides.start().start_etcd()
    sides.migrate("--from", sides.url, *["--cut-over"] * has_served, *login)
    sides.decree("put", "staff/b", "1", *login)
    sides.cluster.nodes[0].kill()
    without = ("--without", "decree", "--from", sides.url, "--timeout=1s", *login)
    if has_served:
        assert re.search("(?s)etcd stays fenced.*Stop all clients.*--reuse-revisions", sides.migrate(*without, status=1))
        assert sides.etcd("put", "staff/b", "2", *user, status=None).returncode != 0
    assert "etcd serves" in sides.migrate(*without, *["--reuse-revisions"] * has_served)
    sides.etcd("put", "staff/b", "2", *user)


def test_decree_serves_after_etcd_is_lost(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    sides.migrate("--from", sides.url)
    sides.stop_etcd()
    wait_until(lambda: sides.migrate("--status").startswith("etcd is to serve, but"), 60, "the status tells the truth")
    assert "--without etcd" in sides.migrate("--status") and sides.client.status().errors
    text = sides.migrate("--without", "etcd")
    assert "decree serves." in text and "up to revision 2." in text
    assert "lacks its writes after revision 2" in sides.migrate("--status")
    assert sides.client.put(b"city", b"Oslo").header.revision > 10**15, "etcd may have used the revisions after 2"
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

# SPDX-License-Identifier: MIT
"""test_rights.py -- the rights that calls need while authentication is on."""
import contextlib
import json
import glob
import os
import queue
import re
import signal

import pytest
from google.protobuf import descriptor_pb2

from callers import BAD_TOKEN, BOTH, DENIED, ENDED, NO_USER, OK, PASSWORD, READ, SECONDS, WRITE, Caller, bare, outcome
from test_like_etcd import etcd  # noqa: F401, a fixture
from wait import pass_time, wait_until


@pytest.fixture
def server(start):
    return start("timeout=60000")


@pytest.fixture
def nobody(server):
    return Caller(f"127.0.0.1:{server.port}")


@pytest.fixture
def root(nobody):
    return nobody.enable()


@contextlib.contextmanager
def lagging(server, root, method, **fields):
    """Makes a change of users that is decided, but not applied until the `with` block ends. The member then applies it in
    one turn with all later commands."""
    def is_behind():
        status = root.call("Maintenance/Status")
        return status.raftIndex > status.raftAppliedIndex

    server.process.send_signal(signal.SIGUSR2)
    assert server.process.stdout.readline() == "lags 1\n"
    change = root.send(method, **fields)
    wait_until(is_behind, SECONDS, "the change is decided")
    yield
    server.process.send_signal(signal.SIGUSR2)
    assert outcome(change) == OK


def watch(caller, key, end=b""):
    call = caller.send("Watch/Watch", create_request=dict(key=key, range_end=end))
    assert not next(call).canceled
    return call


# ---- all methods ----

OPEN = {"Auth/Authenticate", "Migration/Login", "Insight/Login", "Insight/Diagnose", "Insight/Judge",
        "Auth/AuthStatus", "Health/Check", "Health/List", "Health/Watch",
        "ServerReflection/ServerReflectionInfo"}
FOR_USERS = {"Lease/LeaseGrant", "Cluster/MemberList", "Maintenance/Status", "Maintenance/Alarm", "Members/Status",
             "Members/Observe", "Insight/Probe"}
KEY, LEASE = (b"\x0a\x01k", {"key": "aw=="}), (b"\x08\x07", {"ID": 7})
LEADER = (b"\x0a\x03\x12\x01k", {"leader": {"key": "aw=="}})
REQUESTS = {  # The request for a method or service, as bytes and as JSON. Others are empty.
    "KV": KEY, "Register": KEY, "Lock/Unlock": KEY, "KV/Compact": (b"", {}),
    "KV/Txn": (b"\x0a\x03\x1a\x01k", {"compare": [{"key": "aw=="}]}), "Watch": (b"\x0a\x00", {"create_request": {}}),
    "Lease/LeaseRevoke": LEASE, "Lease/LeaseKeepAlive": LEASE, "Election/Proclaim": LEADER, "Election/Resign": LEADER,
    "Lease/LeaseTimeToLive": (b"\x08\x07\x10\x01", {"ID": 7, "keys": True}),
}


def reflected_methods(caller):
    method = "ServerReflection/ServerReflectionInfo"
    for listed in caller.call(method, list_services="*").list_services_response.service:
        files = caller.call(method, file_containing_symbol=listed.name).file_descriptor_response.file_descriptor_proto
        for file in map(descriptor_pb2.FileDescriptorProto.FromString, files):
            yield from (f"/{listed.name}/{one.name}" for service in file.service for one in service.method
                        if f"{file.package}.{service.name}" == listed.name)


def source_text(path):
    with open(os.path.join(os.environ["DECREE_SOURCE"], "src", path), encoding="utf-8") as file:
        return file.read()


def gateway_routes():
    features = glob.glob(os.path.join(os.environ["DECREE_SOURCE"], "src/features/*/*/*_methods.h"))
    text = "".join(map(source_text, ["etcd/method_table.h", *map(os.path.abspath, features)]))
    rows = re.findall(r'\("/\S+\.(\w+/\w+)",[^()]*\.json = \{(.*?)\}', text)
    return [(path, method) for method, paths in rows for path in re.findall(r'"(\S+)"', paths)]


def request_of(method):
    return REQUESTS.get(method) or REQUESTS.get(method.split("/")[0], (b"", {}))


def refusal_of(method, error):
    """Returns the error with which this method refuses a caller, or None if it serves the caller."""
    if method in OPEN or (error == DENIED and method in FOR_USERS):
        return None
    if method == "Maintenance/Snapshot" and error == DENIED:
        return "UNKNOWN", "auth: permission denied"
    return bare(error) if method.startswith(("Lock/", "Election/")) else error


@pytest.fixture(params=[NO_USER, BAD_TOKEN, DENIED], ids=["no user", "bad token", "no rights"])
def stranger(request, root):
    root.call("Lease/LeaseGrant", ID=7, TTL=600)
    root.call("KV/Put", key=b"k", lease=7)
    callers = {NO_USER: root.with_token(None), BAD_TOKEN: root.with_token("x"), DENIED: root.user("eve")}
    return callers[request.param], request.param


def test_every_service_of_the_protos_is_on_the_port(nobody):
    """The member's port must serve every service of src/proto/, except those of decree.proto, which are for peers.
    test_method_table.c checks the methods of these services."""
    names = [name for name in os.listdir(os.path.join(os.environ["DECREE_SOURCE"], "src/proto")) if name.endswith(".proto")]
    texts = [source_text(f"proto/{name}") for name in names if name != "decree.proto"]
    services = {f"/{package}.{service}" for text in texts for package in re.findall(r"^package (\S+);", text, re.M)
                for service in re.findall(r"^service (\w+)", text, re.M)}
    assert services == {path.rpartition("/")[0] for path in reflected_methods(nobody)}


def test_every_method_refuses_strangers(stranger):
    caller, error = stranger
    paths = list(reflected_methods(caller))
    assert len(paths) > 60
    for path in paths:
        method = path.rpartition(".")[2]
        call = caller.channel.unary_stream(path)(request_of(method)[0], metadata=caller.metadata, timeout=SECONDS)
        if method == "Watch/Watch":
            assert error[1].encode() in next(call)
        elif refusal_of(method, error):
            assert outcome(call) == refusal_of(method, error), method
        else:
            assert outcome(call) not in (NO_USER, BAD_TOKEN, DENIED), method
        call.cancel()


def test_every_path_of_the_gateway_refuses_strangers(stranger):
    caller, error = stranger
    statuses = {"INVALID_ARGUMENT": 400, "UNAUTHENTICATED": 401, "PERMISSION_DENIED": 403, "UNKNOWN": 500}
    assert len(gateway_routes()) > 50
    for path, method in gateway_routes():
        with caller.http(f"/v3/{path}", request_of(method)[1]) as response:
            line, refusal = response.readline().decode(), refusal_of(method, error)
        if refusal:
            assert refusal[1] in line and response.status == (200 if path == "watch" else statuses[refusal[0]]), path
        else:
            assert response.status == 200 or "authentication failed" in line, path
    for path in ("/health", "/livez", "/readyz", "/version", "/metrics"):
        assert caller.http(path).status == 200, path


def test_the_gateway_logs_in_and_streams(nobody, root):
    root.add_user("alice", (BOTH, b"k", b""))
    token = json.load(nobody.http("/v3/auth/authenticate", {"name": "alice", "password": PASSWORD}))["token"]
    with nobody.with_token(token).http("/v3/watch", {"create_request": KEY[1]}) as lines:
        assert json.loads(lines.readline())["result"]["created"]
        assert nobody.with_token(f"Bearer {token}").http("/v3/kv/put", KEY[1]).status == 200
        assert json.loads(lines.readline())["result"]["events"]
        root.revoke("alice")
        assert json.loads(lines.readline())["error"]["http_code"] == 503


# ---- keys and leases ----

def put(key, **fields):
    return dict(request_put=dict(key=key, **fields))


LIKE_ETCD = [
    (OK, "KV/Range", dict(key=b"a", range_end=b"c")),
    (DENIED, "KV/Range", dict(key=b"a", range_end=b"d")),
    (DENIED, "KV/Range", dict(key=b"a", range_end=b"\0", serializable=True)),
    (DENIED, "KV/Range", dict(key=b"w", count_only=True)),
    (DENIED, "KV/Range", dict(key=b"k", revision=1000)),
    (OK, "KV/Put", dict(key=b"w")),
    (DENIED, "KV/Put", dict(key=b"a")),
    (DENIED, "KV/Put", dict(key=b"w", prev_kv=True)),
    (DENIED, "KV/Put", dict(key=b"w", lease=7)),
    (DENIED, "KV/DeleteRange", dict(key=b"w", prev_kv=True)),
    (OK, "KV/Txn", dict(compare=[dict(key=b"a")], success=[put(b"w")])),
    (OK, "KV/Txn", dict(success=[dict(request_range=dict(key=b"a"))])),
    (DENIED, "KV/Txn", dict(success=[put(b"w")], failure=[put(b"a")])),
    (DENIED, "KV/Txn", dict(success=[dict(request_range=dict(key=b"k", serializable=True))])),
    (DENIED, "Lease/LeaseRevoke", dict(ID=7)),
    (OK, "Lease/LeaseTimeToLive", dict(ID=7)),
    (OK, "Lock/Lock", dict(name=b"l")),
    (bare(DENIED), "Lock/Lock", dict(name=b"a")),
    (bare(DENIED), "Lock/Unlock", dict(key=b"k")),
    (bare(DENIED), "Election/Leader", dict(name=b"k")),
    (bare(DENIED), "Election/Resign", dict(leader=dict(name=b"l", key=b"k", rev=2, lease=8))),
    (bare(DENIED), "Election/Proclaim", dict(leader=dict(name=b"l", key=b"k", rev=2, lease=8))),
]


def test_verdicts_are_those_of_etcd(etcd, nobody):  # noqa: F811
    for side in (Caller(etcd.endpoint), nobody):
        root = side.enable()
        root.call("Lease/LeaseGrant", ID=7, TTL=600)
        root.call("KV/Put", key=b"k", lease=7)
        alice = root.user("alice", (READ, b"a", b"b"), (READ, b"b", b"c"), (WRITE, b"w", b""), (BOTH, b"l/", b"l0"))
        for wanted, method, fields in LIKE_ETCD:
            assert alice.attempt(method, **fields) == wanted, (side is nobody, method, fields)
        refused = alice.call("Watch/Watch", create_request=dict(key=b"k"))
        assert (refused.created, refused.canceled, refused.watch_id) == (True, True, -1)
        assert refused.cancel_reason == "rpc error: code = PermissionDenied desc = etcdserver: permission denied"


def test_refused_writes_reach_neither_log_nor_quota(start):
    root = Caller(f"127.0.0.1:{start('quota=10000').port}").enable()
    eve, large = root.user("eve", (WRITE, b"e/", b"e0")), b"x" * 20000
    root.call("Lease/LeaseGrant", ID=7, TTL=600)
    root.call("Lease/LeaseTimeToLive", ID=7)  # this waits until the leader has begun to keep the leases
    root.call("Lease/LeaseRevoke", ID=7)
    before = root.call("Maintenance/Status").raftIndex
    for caller, error in ((eve, DENIED), (root.with_token(None), NO_USER)):
        assert caller.attempt("KV/Put", key=b"k", value=large) == error
        assert caller.attempt("KV/Txn", failure=[dict(request_txn=dict(success=[put(b"k", value=large)]))]) == error
        assert caller.attempt("Election/Campaign", name=b"e", value=large) == bare(error)
        assert caller.attempt("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE") == error
    assert root.call("Maintenance/Status").raftIndex == before
    assert eve.attempt("KV/Put", key=b"e/", value=large)[0] == "RESOURCE_EXHAUSTED"
    assert eve.call("Maintenance/Alarm").alarms


def test_a_lease_is_guarded_by_its_keys_and_still_expires(root):
    alice, renewals = root.user("alice", (BOTH, b"a", b"b")), queue.Queue()
    alice.call("Lease/LeaseGrant", ID=7, TTL=600)
    alice.call("KV/Put", key=b"a", lease=7)
    stream = alice.stream("Lease/LeaseKeepAlive", iter(renewals.get, None))
    renewals.put(dict(ID=7))
    assert next(stream).TTL == 600
    root.call("KV/Put", key=b"other", lease=root.call("Lease/LeaseGrant", ID=8, TTL=600).ID)
    both = alice.stream("Lease/LeaseKeepAlive", [dict(ID=7), dict(ID=8)])
    assert [outcome(both), outcome(both)] == [OK, DENIED]
    root.call("Lease/LeaseRevoke", ID=8)
    assert [lease.ID for lease in alice.call("Lease/LeaseLeases").leases] == [7]
    assert alice.call("Lease/LeaseTimeToLive", ID=7, keys=True).keys == [b"a"]
    root.call("KV/Put", key=b"k", lease=7)
    renewals.put(dict(ID=7))
    assert outcome(stream) == DENIED
    assert alice.attempt("Lease/LeaseLeases") == DENIED
    assert alice.attempt("Lock/Lock", name=b"a", lease=7) == bare(DENIED)
    wait_until(lambda: root.attempt("KV/Put", key=b"k", lease=root.call("Lease/LeaseGrant", TTL=1).ID) == OK, SECONDS, "a put")
    wait_until(lambda: root.keys() == [b"a"], SECONDS, "the lease expires")


# ---- a member that lags ----

def test_a_right_that_is_granted_earlier_counts(server, root):
    alice = root.user("alice")
    root.call("Lease/LeaseGrant", ID=7, TTL=600)
    root.call("KV/Put", key=b"k", lease=7)
    with lagging(server, root, "Auth/UserGrantRole", user="alice", role="root"):
        created = alice.deliver("Watch/Watch", "started", create_request=dict(key=b"k"))
        calls = [alice.deliver("Lock/Lock", "started", name=b"l"), alice.deliver("Lease/LeaseKeepAlive", "started", ID=7),
                 alice.deliver("Maintenance/Snapshot", "started"), alice.deliver("KV/Put", key=b"p"),
                 alice.deliver("KV/Range", key=b"k", serializable=True), alice.deliver("Maintenance/Defragment")]
    assert list(map(outcome, calls)) == [OK] * len(calls)
    assert not next(created).canceled


def test_a_right_that_is_revoked_earlier_does_not_count(server, root):
    alice = root.user("alice", (BOTH, b"\0", b"\0"))
    root.call("Lease/LeaseGrant", ID=7, TTL=600)
    root.call("KV/Put", key=b"k/1", lease=7)
    events = watch(alice, b"later")
    with lagging(server, root, "Auth/UserRevokeRole", name="alice", role="alice"):
        later = root.deliver("KV/Put", key=b"later")
        renewal = alice.deliver("Lease/LeaseKeepAlive", ID=7)
        calls = [alice.deliver("KV/Put", key=b"k"), alice.deliver("KV/Range", key=b"k"), alice.deliver("Lease/LeaseLeases"),
                 alice.deliver("KV/Txn", compare=[dict(key=b"k")], success=[dict(request_range=dict(key=b"k"))]),
                 alice.deliver("Lease/LeaseTimeToLive", ID=7, keys=True), alice.deliver("Election/Leader", name=b"k"),
                 alice.deliver("Election/Observe", name=b"k"), alice.deliver("Lock/Lock", name=b"l")]
    assert outcome(later) == OK
    assert [outcome(call)[1] for call in calls] == [DENIED[1]] * len(calls)
    assert outcome(events) == outcome(renewal) == ENDED


def test_authentication_comes_on_while_calls_wait(server, nobody):
    nobody.add_user("root")
    nobody.call("Election/Campaign", name=b"e")
    events, leaders, late = watch(nobody, b"k"), nobody.send("Election/Observe", name=b"e"), queue.Queue()
    assert outcome(leaders) == OK
    snapshot = nobody.deliver("Maintenance/Snapshot", "started", iter(late.get, None))
    with lagging(server, nobody, "Auth/AuthEnable"):
        calls = [nobody.deliver("KV/Put", key=b"k"), nobody.deliver("KV/Range", key=b"k"), nobody.deliver("Maintenance/Alarm"),
                 nobody.deliver("Cluster/MemberList", linearizable=True), nobody.deliver("Members/Status", linearizable=True),
                 nobody.deliver("Cluster/MemberAdd", peerURLs=["http://127.0.0.1:1"]), nobody.deliver("Members/Settle"), snapshot,
                 nobody.deliver("Register/Get", key=b"k"), nobody.deliver("PaxosKV/Prepare")]
        assert "has not caught up" in nobody.attempt("Maintenance/Snapshot")[1]
    late.put({})
    assert list(map(outcome, calls)) == [NO_USER] * len(calls)
    assert outcome(events) == outcome(leaders) == ENDED


def test_a_member_that_rebuilds_its_store_shows_no_early_state(start):
    """While the member replays the log, its store passes through the time before authentication was enabled."""
    behind, calls = ("UNAVAILABLE", "decree: this member has not caught up with the cluster; ask another member"), []
    for options, wanted in [("held=1", OK), ("held=1 repairing=1", behind), ("held=1 joining=1", behind), ("joining=1", OK)]:
        nobody = Caller(f"127.0.0.1:{start('cut_off=1', 'timeout=60000', *options.split()).port}")
        assert nobody.http("/livez").status == 200
        calls += [(nobody.send(method, **fields), wanted, (options, method)) for method, fields in [
            ("Maintenance/Snapshot", dict(wants_confirmation=True)), ("KV/Range", dict(key=b"k", serializable=True))]]
    voter = Caller(f"127.0.0.1:{start('cut_off=1', 'timeout=60000', 'held=1', 'joining=2').port}")
    calls += [(voter.send(method, **fields), behind, method) for method, fields in [
        ("KV/Range", dict(key=b"k", serializable=True)), ("Watch/Watch", dict(create_request=dict(key=b"k", start_revision=1))),
        ("KV/Txn", dict(success=[dict(request_range=dict(key=b"k", serializable=True))])), ("Election/Observe", dict(name=b"e"))]]
    for call, wanted, case in calls:
        assert outcome(call) == wanted, case


# ---- watches, locks and elections ----

def test_a_watch_needs_its_whole_range(root):
    alice = root.user("alice", (READ, b"\0", b""), (READ, b"a", b"b"), (READ, b"x", b"\0"), (WRITE, b"w", b""))
    ranges = {(b"", b""): True, (b"", b"\0"): False, (b"", b"b"): False, (b"a", b"\0"): False, (b"a", b"b"): True,
              (b"a", b"b\0"): False, (b"w", b""): False, (b"y", b"\0"): True}
    stream = alice.stream("Watch/Watch", [dict(create_request=dict(key=key, range_end=end)) for key, end in ranges])
    assert {span: not next(stream).canceled for span in ranges} == ranges


@pytest.mark.parametrize("method, fields", [
    ("Auth/RoleRevokePermission", dict(role="alice", key=b"e/", range_end=b"e0")), ("Auth/RoleDelete", dict(role="alice")),
    ("Auth/UserDelete", dict(name="alice")), ("Auth/UserChangePassword", dict(name="alice", password="other"))])
def test_streams_end_with_their_right(root, method, fields):
    alice = root.user("alice", (READ, b"e/", b"e0"))
    streams = [watch(alice, b"e/", b"e0"), alice.send("Election/Observe", name=b"e")]
    unharmed = watch(root.user("bob", (READ, b"e/", b"e0")), b"e/", b"e0")
    leader = root.call("Election/Campaign", name=b"e").leader
    assert list(map(outcome, [*streams, unharmed])) == [OK, OK, OK]
    root.call(method, **fields)
    root.call("Election/Proclaim", leader=leader, value=b"secret")
    assert list(map(outcome, [*streams, unharmed])) == [ENDED, ENDED, OK]


def wait_for_keys(root, count):
    wait_until(lambda: len(root.keys(b"l/", b"l0")) == count, SECONDS, f"the lock has {count} keys")


def test_a_waiter_that_may_only_read_or_has_a_foreign_lease_raises_no_alarm(start):
    root = Caller(f"127.0.0.1:{start('quota=10000').port}").enable()
    alice = root.user("alice", (READ, b"r/", b"r0"), (BOTH, b"l/", b"l0"))
    root.call("Lease/LeaseGrant", ID=7, TTL=600)
    root.call("KV/Put", key=b"k", lease=7)
    for name, lease in (b"r", 0), (b"l", 7):
        assert alice.attempt("Election/Campaign", name=name, lease=lease, value=b"x" * 20000) == bare(DENIED)
    assert not root.call("Maintenance/Alarm").alarms


def test_a_waiter_that_has_lost_its_right_takes_only_its_own_key_along(root):
    alice, held = root.user("alice", (BOTH, b"l/", b"l0")), root.call("Lock/Lock", name=b"l").key
    waiter = alice.send("Lock/Lock", name=b"l")
    wait_for_keys(root, 2)
    key, = set(root.keys()) - {held}
    root.call("KV/Put", key=b"foreign", lease=int(key[2:], 16))
    root.revoke("alice")
    root.call("Lock/Unlock", key=held)
    assert outcome(waiter) == bare(DENIED)
    wait_for_keys(root, 0)
    assert root.keys() == [b"foreign"]


def test_the_server_deletes_no_key_that_a_waiter_has_only_joined(root):
    alice, held = root.user("alice", (BOTH, b"l/", b"l0")), root.call("Lock/Lock", name=b"l").key
    root.call("Lease/LeaseGrant", ID=7, TTL=600)
    root.call("KV/Put", key=b"l/7", lease=7)
    events = watch(root, b"l/7")
    waiter = alice.send("Election/Campaign", name=b"l", lease=7, value=b"joined")
    assert outcome(events) == OK
    root.revoke("alice")
    root.call("Lock/Unlock", key=held)
    assert outcome(waiter) == bare(DENIED)
    # This call only waits: it takes as many turns of the loop as the removal of the waiter's key.
    root.call("Lock/Lock", name=b"m")
    assert root.keys(b"l/", b"l0") == [b"l/7"]


def test_an_expired_token_ends_no_wait_and_no_lease_but_begins_no_watch(start):
    root = Caller(f"127.0.0.1:{start('token_seconds=3').port}").enable()
    held, requests = root.call("Lock/Lock", name=b"l").key, queue.Queue()
    waiter, events = root.send("Lock/Lock", name=b"l"), root.stream("Watch/Watch", iter(requests.get, None))
    requests.put(dict(create_request=dict(key=held)))
    assert not next(events).canceled
    wait_for_keys(root, 2)
    lease, renewals = dict(ID=root.call("Lease/LeaseGrant", TTL=600).ID), queue.Queue()
    renewed = root.stream("Lease/LeaseKeepAlive", iter(renewals.get, None))
    renewals.put(lease)
    assert outcome(renewed) == OK
    pass_time(3.5)  # wait blindly, because a call that tests the token would renew it
    renewals.put(lease)
    assert outcome(renewed) == OK and root.attempt("Lease/LeaseKeepAlive", **lease) == BAD_TOKEN
    requests.put(dict(create_request=dict(key=held)))
    assert next(events).cancel_reason == "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"
    root.login("root").user("bob", (WRITE, held, b"")).call("Lock/Unlock", key=held)
    assert outcome(waiter) == OK and next(events).events


@pytest.mark.parametrize("lease", [0, 7])
def test_a_waiter_without_a_user_loses_when_authentication_is_on(nobody, lease):
    nobody.call("Lease/LeaseGrant", ID=7, TTL=600)
    held = nobody.call("Lock/Lock", name=b"l").key
    waiter = nobody.send("Lock/Lock", name=b"l", lease=lease)
    wait_for_keys(nobody, 2)
    root = nobody.enable()
    root.call("Lock/Unlock", key=held)
    assert outcome(waiter) == bare(DENIED)
    wait_for_keys(root, 0)

# SPDX-License-Identifier: MIT
"""test_relay.py -- the calls that decree passes on to a real etcd while it migrates."""
import pathlib
import re
import resource

import grpc
import pytest

import rpc
from rpc import messages
from test_checkpoint import value_of
from test_migrate import Sides, call, run
from test_slab_files import SMALL_JOURNAL, fill, flip
from wait import wait_until


def raw(client, path, request, token=None):
    """Makes a call whose request is given as encoded bytes."""
    client.channel = client.channel or client.connect()
    try:
        return client.channel.unary_unary("/etcdserverpb." + path)(request, 20, [("token", token)] if token else [])
    except grpc.RpcError as error:
        raise rpc.Failure(error) from None


def field(number, data):
    return bytes([number << 3 | 2, len(data)]) + data


def client_of(sides, name):
    """Returns a client whose certificate has this name."""
    issued = sides.cluster.ca.issue(name, hosts=[], usage=["client"])
    return rpc.Client(sides.cluster.endpoints, (sides.cluster.ca.cert, issued.key, issued.cert))


def add_staff(sides, name):
    sides.etcd("user", "add", name + ":first")
    sides.etcd("user", "grant-role", name, "staff")
    return client_of(sides, name)


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """Yields an etcd with users, and a decree that follows it with root's certificate."""
    sides = Sides(tmp_path_factory.mktemp("relay")).start("--memory-limit", "100MiB", tls=True)
    try:
        sides.start_etcd()
        for line in ("user add root:secret", "user grant-role root root", "role add staff",
                     "role grant-permission staff readwrite staff/ --prefix", "put vault gold", "auth enable"):
            sides.etcd(*line.split())
        sides.alice = add_staff(sides, "alice")
        sides.migrate("--from", sides.url)
        yield sides
    finally:
        sides.stop_etcd()
        sides.cluster.close()


def test_a_login_has_one_name_for_both_sides(guarded):
    rest, group = field(1, b"alice") + field(2, b"first"), bytes([9 << 3 | 3, 9 << 3 | 4])
    with pytest.raises(rpc.Failure, match="unmarshal"):
        raw(guarded.alice, "Auth/Authenticate", field(1, b"root") + group + rest)
    token = messages.AuthenticateResponse.FromString(raw(guarded.alice, "Auth/Authenticate", field(1, b"root") + rest)).token
    raw(guarded.alice, "Maintenance/Status", b"", token)
    with pytest.raises(rpc.Failure, match="permission denied"):
        raw(guarded.alice, "Maintenance/HashKV", b"", token)


def test_etcd_gets_the_request_that_was_judged(guarded):
    key = field(1, b"staff/a")
    assert b"gold" not in raw(guarded.alice, "KV/Range", key + field(2, b""))
    assert b"gold" not in raw(guarded.alice, "KV/Txn", field(2, field(1, key + field(2, b""))))
    assert b"gold" not in raw(guarded.alice, "KV/Txn", field(2, field(1, field(1, b"vault")) + field(1, key) + field(9, b"new")))
    raw(guarded.alice, "KV/Put", key + field(2, b"1") + field(15, b"new"))
    assert guarded.etcd_client.range(b"staff/a").kvs[0].value == b"1"


def is_refused(action):
    try:
        action()
    except rpc.Failure as failure:
        assert "permission denied" in failure.text or "user name" in failure.text, failure
        return True
    return False


def first_answers(client, path, requests, response):
    """Sends the requests on one stream, and returns its first answers, as many as there are requests."""
    client.channel = client.channel or client.connect()
    stream = client.channel.stream_stream("/etcdserverpb." + path, None, response.FromString)
    answers = stream((request.SerializeToString() for request in requests), 20)
    return [next(answers) for _ in requests]


@pytest.mark.parametrize("phase", ["following", "passing"])
def test_a_certificate_has_the_rights_that_etcd_gives_it_now(guarded, phase):
    if phase == "passing":
        guarded.migrate("--cancel")
    bob = add_staff(guarded, phase)
    own, other = (call(guarded.etcd_client, "Lease", "LeaseGrant", TTL=600).ID for _ in range(2))
    bob.put(b"staff/b", b"1", lease=own)
    guarded.etcd_client.put(b"vault/key", b"", lease=other)
    assert is_refused(lambda: call(bob, "Lease", "LeaseRevoke", ID=other))
    assert is_refused(lambda: call(bob, "Lease", "LeaseTimeToLive", ID=other, keys=True))
    renewals = [messages.LeaseKeepAliveRequest(ID=own)] * 3
    answers = first_answers(bob, "Lease/LeaseKeepAlive", renewals, messages.LeaseKeepAliveResponse)
    assert [answer.TTL for answer in answers] == [600] * 3
    watches = [messages.WatchRequest(create_request={"key": key}) for key in (b"staff/a", b"staff/b", b"vault")]
    assert all(answer.created for answer in first_answers(bob, "Watch/Watch", watches[:2], messages.WatchResponse))
    with pytest.raises(grpc.RpcError, match="permission denied"):
        first_answers(bob, "Watch/Watch", watches, messages.WatchResponse)
    call(bob, "Lease", "LeaseRevoke", ID=own)
    raw(guarded.etcd_client, "Auth/UserDelete", field(1, phase.encode()))
    assert is_refused(lambda: bob.put(b"staff/b", b"2"))
    assert guarded.state()["phase"] == phase


def test_an_etcd_whose_users_cannot_be_read_is_not_lost(tmp_path):
    sides = Sides(tmp_path).start(tls=True)
    try:
        sides.start_etcd()
        for line in ("user add root:secret", "user grant-role root root", "user add mover:first", "user grant-role mover root",
                     "role add staff", "role grant-permission staff read staff/ --prefix", "auth enable"):
            sides.etcd(*line.split())
        alice = add_staff(sides, "alice")
        sides.migrate("--from", sides.url, "--etcd-user", "mover:first")
        sides.etcd("user", "passwd", "mover", "--new-user-password", "other")
        with pytest.raises(rpc.Failure):
            alice.range(b"staff/a")
        wait_until(lambda: "its users cannot be read" in sides.migrate("--status"), 60, "the relay has a trouble")
        assert "--without etcd" not in sides.migrate("--status")
        assert "still reaches etcd" in sides.migrate("--without", "etcd", status=1)
    finally:
        sides.stop_etcd()
        sides.cluster.close()


def test_nobody_is_root_once_etcd_has_authentication(tmp_path):
    sides = Sides(tmp_path).start(tls=True)
    try:
        sides.start_etcd()
        sides.migrate("--from", sides.url)
        sides.migrate("--cancel")
        stranger = client_of(sides, "stranger")
        stranger.put(b"city", b"Rome")
        raw(sides.etcd_client, "Auth/UserAdd", field(1, b"root") + field(2, b"secret"))
        raw(sides.etcd_client, "Auth/UserGrantRole", field(1, b"root") + field(2, b"root"))
        raw(sides.etcd_client, "Auth/AuthEnable", b"")
        assert is_refused(lambda: stranger.put(b"city", b"Oslo"))
        assert sides.client.range(b"city").kvs[0].value == b"Rome"
        wait_until(lambda: is_refused(lambda: stranger.hash_kv(0)), 60, "decree's own calls need a user too")
    finally:
        sides.stop_etcd()
        sides.cluster.close()


def test_large_answers_take_little_memory(guarded):
    values = [bytes([i]) * 1_000_000 for i in range(3)]
    first = [guarded.etcd_client.put(b"large/%d" % i, value) for i, value in enumerate(values)][0].header.revision
    guarded.etcd_client.put(b"large/small", b"1")
    watch = messages.WatchRequest(create_request={"key": b"large/", "range_end": b"large0", "start_revision": first})
    guarded.client.channel = guarded.client.channel or guarded.client.connect()
    stream = guarded.client.channel.stream_stream("/etcdserverpb.Watch/Watch", None, messages.WatchResponse.FromString)
    answers, seen = stream(iter([watch.SerializeToString()]), 20), []
    for count in (4, 5):
        while len(seen) < count:
            seen += [event.kv.value for event in next(answers).events]
        guarded.etcd_client.put(b"large/small", b"2")
    answers.cancel()
    assert seen == [*values, b"1", b"2"]
    token = call(guarded.client, "Auth", "Authenticate", name="root", password="secret").token
    nameless = guarded.cluster.ca.issue("nameless", common_name="", hosts=[], usage=["client"])
    page = run("curl", "-sS", "--noproxy", "*", "--cacert", guarded.cluster.ca.cert, "--cert", nameless.cert,
               "--key", nameless.key, "-H", f"Authorization: {token}", "-d", '{"key": "bGFyZ2UvMA=="}',
               f"https://{guarded.cluster.endpoints}/v3/kv/range").stdout
    assert page.count("AAAA") >= 333_333 and page.rstrip().endswith("}")

    pid = guarded.cluster.nodes[0].process.pid
    used = int(re.search(r"VmData:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) << 10
    if used < 1 << 36:  # a sanitizer's heap cannot be limited
        resource.prlimit(pid, resource.RLIMIT_DATA, (used + (32 << 20),) * 2)
    answer = call(guarded.client, "KV", "Txn", success=[{"request_range": {"key": b"large/", "range_end": b"large/9"}}] * 12)
    assert [[pair.value for pair in part.response_range.kvs] for part in answer.responses] == [values] * 12


def test_damage_does_not_deny_a_write_that_etcd_has_made(tmp_path):
    sides = Sides(tmp_path).start(*SMALL_JOURNAL)
    try:
        sides.start_etcd()
        sides.migrate("--from", sides.url)
        node = fill(sides.cluster)
        sides.migrate("--cancel")
        node.kill()
        flip(node.data, value_of(7))
        sides.cluster.started()
        for lease in (1, 2):
            call(sides.client, "Lease", "LeaseGrant", ID=lease, TTL=600)
        channel = sides.client.connect()
        campaign = channel.unary_unary("/v3electionpb.Election/Campaign")
        campaign(field(1, b"chief") + bytes([2 << 3, 1]), 60)
        second = campaign.future(field(1, b"chief") + bytes([2 << 3, 2]), 60)
        wait_until(lambda: sides.etcd_client.range(b"chief/2").count == 1, 60, "the second candidate waits in etcd")
        with pytest.raises(rpc.Failure, match="is damaged"):
            sides.client.hash_kv(0)
        sides.etcd_client.delete(b"chief/1")
        assert second.code() == grpc.StatusCode.UNKNOWN and "is damaged" in second.details(), second.details()
    finally:
        sides.stop_etcd()
        sides.cluster.close()

# SPDX-License-Identifier: MIT
"""test_from_etcd.py -- decree restores the snapshots and databases of etcd, and then answers as etcd did."""
import json
import random
import struct
import subprocess

import pytest

import rpc
from etcd_files import PAGE, Etcd, delete, leaf, message, meta, program, put, revision, snapshot_of
from nodes import DECREE, Cluster
from rpc import messages
from wait import wait_until
from watches import Stream

LEASES = [7, -3, 1 << 62]


def run(*words, status=0):
    done = subprocess.run(list(map(str, words)), timeout=120, capture_output=True, text=True, check=False)
    assert done.returncode == status, (words, done.returncode, done.stdout, done.stderr)
    return done


def call(client, service, method, request, **fields):
    return client.call(f"/etcdserverpb.{service}/{method}", getattr(messages, request + "Request")(**fields),
                       getattr(messages, request + "Response"), 20)


@pytest.fixture
def etcd(tmp_path):
    etcd = Etcd(tmp_path / "etcd")
    try:
        etcd.await_start()
        yield etcd
    finally:
        etcd.stop()


@pytest.fixture
def restore(tmp_path):
    """Restores a file on each member, starts them, and returns the first one."""
    clusters = []

    def restore(file, count=1, warning=""):
        folder = tmp_path / f"decree{len(clusters)}"
        folder.mkdir()
        clusters.append(cluster := Cluster(folder, count))
        for node in cluster.nodes:
            done = run(DECREE, "snapshot", "restore", file, "--name", node.name, "--cluster", cluster.spec, "--data", node.data,
                       "--bump-revision", "0")
            assert warning in done.stderr
        cluster.start()
        if count > 1:
            cluster.wait_for_leader()
        else:  # Do not ask for the status, which needs a login if the restored data have authentication on.
            wait_until(lambda: cluster.nodes[0].ballots()[1], 60, "the member leads")
        return cluster.nodes[0]

    yield restore
    for cluster in clusters:
        cluster.close()


def saved(etcd, file):
    run(program("etcdctl"), "--endpoints", etcd.endpoint, "snapshot", "save", file)
    return file


def write_at_random(client, draw, count):
    for _ in range(count):
        key = b"key/%03d" % draw.randrange(150)
        value = draw.randbytes(draw.choice([0, 10, 300, 300, 9000]))
        if draw.randrange(8) == 0:
            client.delete(key, draw.choice([b"", key[:-1] + b"9"]))
        elif draw.randrange(8) == 0:
            puts = [messages.RequestOp(request_put=messages.PutRequest(key=key + b"/%d" % i, value=value[:50])) for i in range(5)]
            call(client, "KV", "Txn", "Txn", success=puts)
        else:
            client.put(key, value, lease=draw.choice([0, 0, *LEASES]))


def history(endpoint, first, last):
    stream, events = Stream(endpoint), []
    stream.create(b"\0", b"\0", start_revision=first, prev_kv=True)
    while not events or events[-1].kv.mod_revision < last:
        response = stream.next()
        assert not response.canceled, response
        events += response.events
    stream.close()
    return events


def pairs(client, at=0):
    return list(client.range(b"\0", b"\0", revision=at).kvs)


def lease_of(client, lease):
    answer = call(client, "Lease", "LeaseTimeToLive", "LeaseTimeToLive", ID=lease, keys=True)
    return answer.grantedTTL, sorted(answer.keys)


def test_three_members_go_on_where_etcd_was(etcd, restore, tmp_path):
    draw = random.Random(1)
    for lease in LEASES:
        call(etcd.client, "Lease", "LeaseGrant", "LeaseGrant", ID=lease, TTL=3000 + lease % 7)
    write_at_random(etcd.client, draw, 500)
    compacted = etcd.client.put(b"k" * 40000, b"a long key").header.revision
    write_at_random(etcd.client, draw, 500)
    call(etcd.client, "KV", "Compact", "Compaction", revision=compacted)
    last = etcd.client.put(b"last", b"").header.revision
    node = restore(saved(etcd, tmp_path / "snapshot"), 3)

    for at in [0, *range(compacted, last, 37)]:
        assert pairs(node.client, at) == pairs(etcd.client, at)
    assert history(node.endpoint, compacted + 1, last) == history(etcd.endpoint, compacted + 1, last)
    with pytest.raises(rpc.Failure, match="has been compacted"):
        pairs(node.client, compacted - 1)
    for lease in LEASES:
        assert lease_of(node.client, lease) == lease_of(etcd.client, lease)
    for client in etcd.client, node.client:
        call(client, "Lease", "LeaseRevoke", "LeaseRevoke", ID=7)
        assert client.put(b"last", b"again").header.revision == last + 2
    assert pairs(node.client) == pairs(etcd.client)


def test_status_prints_the_numbers_of_etcd(etcd, tmp_path):
    for lease in LEASES:
        call(etcd.client, "Lease", "LeaseGrant", "LeaseGrant", ID=lease, TTL=3000)
    write_at_random(etcd.client, random.Random(2), 200)
    file = saved(etcd, tmp_path / "snapshot")
    ours, theirs = (run(tool, "snapshot", "status", file, "-w", "json").stdout
                    for tool in (DECREE, program("etcdutl", "etcdctl")))
    assert json.loads(ours) == json.loads(theirs)


@pytest.mark.thorough
def test_users_keep_their_passwords_and_rights(etcd, restore, tmp_path):
    for line in ["user add root:secret", "user grant-role root root", "user add reader:word", "user add device --no-password",
                 "role add apps", "role grant-permission apps read app/ --prefix", "role grant-permission apps write app/own",
                 "user grant-role reader apps", "put app/a 1", "auth enable"]:
        run(program("etcdctl"), "--endpoints", etcd.endpoint, *line.split())
    run(program("etcdctl"), "--endpoints", etcd.endpoint, "--user", "root:secret", "snapshot", "save", tmp_path / "snapshot")
    node = restore(tmp_path / "snapshot")

    allowed = ["root:secret user list", "root:secret user get reader", "root:secret role get apps", "reader:word get app/a",
               "reader:word put app/own 2"]
    for line in [*allowed, "reader:word put app/a 2", "reader:wrong get app/a", "device:any get app/a"]:
        ours, theirs = (subprocess.run([program("etcdctl"), "--endpoints", endpoint, "--user", *line.split()], timeout=120,
                                       capture_output=True, check=False) for endpoint in (node.endpoint, etcd.endpoint))
        assert ours.stdout == theirs.stdout and (ours.returncode == 0) == (theirs.returncode == 0) == (line in allowed), line


def test_a_bare_database_is_read_only_when_etcd_has_stopped(etcd, restore, tmp_path):
    etcd.client.put(b"a", b"1")
    assert "in use by a running etcd" in run(DECREE, "snapshot", "status", etcd.database, status=74).stderr
    wanted = pairs(etcd.client)
    etcd.stop()
    before = etcd.database.read_bytes()
    assert pairs(restore(etcd.database, warning="bare database").client) == wanted
    assert etcd.database.read_bytes() == before
    (tmp_path / "copied").write_bytes(before)
    words = [DECREE, "snapshot", "restore", tmp_path / "copied", "--data", tmp_path / "new"]
    assert "accept that with --skip-hash-check" in run(*words, status=78).stderr
    run(*words, "--skip-hash-check")


def test_damage_is_refused_with_its_place(etcd, tmp_path):
    for i in range(100):
        etcd.client.put(b"key/%03d" % i, b"value/%03d" % i + bytes(200))
    whole, file = saved(etcd, tmp_path / "snapshot").read_bytes(), tmp_path / "damaged"

    def refusal(data, *options, status=78):
        file.write_bytes(data)
        text = run(DECREE, "snapshot", "restore", file, "--data", tmp_path / "new", *options, status=status).stderr
        assert (tmp_path / "new").exists() == (status == 0)
        return text

    assert f"ends before its last page, at byte {3 * PAGE}" in refusal(whole[:3 * PAGE])
    zeroed = [bytes(PAGE) if b"value/050" in whole[at:at + PAGE] else whole[at:at + PAGE] for at in range(0, len(whole), PAGE)]
    place = int(refusal(b"".join(zeroed)).split("number of another one, at byte ")[1].split(";")[0])
    assert b"value/050" in whole[place:place + PAGE]
    assert "big-endian" in refusal(whole.replace(bytes.fromhex("edda0ced"), bytes.fromhex("ed0cdaed")))
    assert "SHA-256" in refusal(whole.replace(b"value/050", b"value/O50"))
    refusal(whole.replace(b"value/050", b"value/O50"), "--skip-hash-check", status=0)


def written(tmp_path, **buckets):
    (tmp_path / "db").write_bytes(snapshot_of(**buckets))
    return tmp_path / "db"


def test_a_compaction_that_was_under_way_is_finished(restore, tmp_path):
    changes = [put(2, b"kept", b"old", 2, 1), delete(5, b"half"), put(6, b"gone", b"1", 4, 2), put(7, b"kept", b"new", 2, 4),
               delete(8, b"gone"), put(9, b"edge", b"1", 9, 1), delete(10, b"edge"), delete(10, b"twice", sub=1),
               put(10, b"twice", b"back", 10, 1, sub=2), put(11, b"kept", b"newer", 2, 5), put(12, b"gone", b"again", 12, 1)]
    marks = [(b"finishedCompactRev", revision(2)), (b"scheduledCompactRev", revision(10))]
    node = restore(written(tmp_path, key=changes, meta=marks))
    assert [(kv.key, kv.value) for kv in pairs(node.client, 10)] == [(b"kept", b"new"), (b"twice", b"back")]
    assert [(event.kv.key, event.kv.mod_revision, event.kv.version) for event in history(node.endpoint, 10, 12)] == [
        (b"edge", 10, 0), (b"twice", 10, 1), (b"kept", 11, 5), (b"gone", 12, 1)]
    with pytest.raises(rpc.Failure, match="has been compacted"):
        pairs(node.client, 9)


def test_what_etcd_tolerates_is_taken(restore, tmp_path):
    """The database has a bumped revision, a key whose lease is missing, and an alarm."""
    file = written(tmp_path, key=[put(2, b"a", b"1", 2, 1, lease=99), (revision(1000), b"")],
                   meta=[(b"scheduledCompactRev", revision(1000))], alarm=[(message((1, 55), (2, 1)), b"")])
    node = restore(file, warning="keys name 1 leases that the file lacks")
    assert [(kv.key, kv.lease) for kv in pairs(node.client)] == [(b"a", 99)]
    with pytest.raises(rpc.Failure, match="space exceeded"):
        node.client.put(b"b", b"2")
    run(DECREE, "alarm", "disarm", "--endpoints", node.endpoint)
    assert node.client.put(b"b", b"2").header.revision == 1001


def test_since_3_6_status_counts_the_keys_that_exist(tmp_path):
    changes = [put(2 + i, b"%d" % i, b"", 2 + i, 1) for i in range(2000)] + [delete(2002, b"5"), put(2003, b"6", b"", 8, 2)]
    status = json.loads(run(DECREE, "snapshot", "status", written(tmp_path, key=changes, meta=[(b"storageVersion", b"3.6.0")]),
                            "-w", "json").stdout)
    assert (status["totalKey"], status["revision"], status["version"]) == (1999, 2003, "3.6.0")


def test_a_range_that_a_role_lists_twice_has_both_rights(restore, tmp_path):
    permissions = [(0, b"", b"b"), (0, b"k", b"m"), (1, b"k", b"l"), (1, b"k", b"m"), (2, b"z", b"a")]
    role = message((1, b"r"), *((2, message((1, kind), (2, key), (3, end))) for kind, key, end in permissions))
    node = restore(written(tmp_path, authRoles=[(b"r", role)], authUsers=[(b"u", message((1, b"u"), (3, b"gone"), (3, b"r")))]))
    granted = call(node.client, "Auth", "RoleGet", "AuthRoleGet", role="r").perm
    assert [(each.permType, each.key, each.range_end) for each in granted] == [(1, b"k", b"l"), (2, b"k", b"m")]
    assert call(node.client, "Auth", "UserGet", "AuthUserGet", name="u").roles == ["r"]


@pytest.mark.parametrize("buckets, status, words", [
    ({"key": [put(2, b"a", b"", 2, 1), put(4, b"a", b"", 2, 3)]}, 78, "contradicts the one before it"),
    ({"key": [put(3, b"a", b"", 2, 2)]}, 78, "continues one that is missing"),
    ({"key": [put(2, b"a", b"", 2, 1), delete(2, b"a")]}, 78, "a revision makes no sense"),
    ({"lease": [(struct.pack(">q", 5), message((1, 6), (2, 60)))]}, 78, "a lease makes no sense"),
    ({"decreeAlarms": [(bytes(8), bytes(9))]}, 78, "an alarm makes no sense"),
    ({"decreeCluster": [(bytes(8), b"")]}, 78, "the identity of the cluster makes no sense"),
    ({"decreeLeases": [(bytes(8), bytes(8))]}, 78, "the remaining time of a lease makes no sense"),
    ({"decreeLeases": [(b"short", bytes(8))]}, 78, "a key in a bucket of decree makes no sense"),
    ({"decreeLog": [(struct.pack(">Q", 1), b"")]}, 78, "a part of the registers or of the ordered log is missing"),
    ({"auth": [(b"authEnabled", b"\1")]}, 78, "no user root"),
    ({"authUsers": [(b"\x1b" + b"u" * 300, b"")]}, 74, "limit of decree with the user '?uuu"),
])
def test_impossible_contents_are_refused(tmp_path, buckets, status, words):
    done = run(DECREE, "snapshot", "restore", written(tmp_path, **buckets), "--data", tmp_path / "new", status=status)
    assert words in done.stderr
    assert not (tmp_path / "new").exists()


def test_a_contradiction_is_reported_with_its_page(tmp_path):
    """The contradiction shows only when the keys are sorted, after the last page was read."""
    buckets = [(b"key", struct.pack("<QQ", 3, 0)), (b"meta", bytes(16) + leaf(0, []))]
    pages = [meta(0, 4, 1), meta(1, 4, 0), leaf(2, buckets, flags=1),
             leaf(3, [put(2, b"a", b"", 2, 1), put(4, b"a", b"", 2, 3)])]
    (tmp_path / "db").write_bytes(b"".join(each.ljust(PAGE, b"\0") for each in pages))
    done = run(DECREE, "snapshot", "restore", tmp_path / "db", "--data", tmp_path / "new", status=78)
    assert f"of the same key, at byte {3 * PAGE};" in done.stderr

# SPDX-License-Identifier: MIT
"""test_takeover.py -- decree starts with the flags and on the folders of a stopped etcd."""
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import threading

import pytest

import rpc
from etcd_files import PAGE, database, program, put
from etcd_members import Member, files_in, held_conversion
from nodes import DECREE, free_ports
from rpc import messages
from test_from_etcd import call, history, lease_of, pairs, run
from wait import wait_until

# With these flags, etcd writes its database only at a start, a compaction or a stop.
NO_COMMITS = ["--backend-batch-interval", "1h"]


@pytest.fixture
def member(tmp_path):
    members = []
    yield lambda name="one": members.append(Member(tmp_path, name)) or members[-1]
    for each in members:
        each.kill()
        print(each.log.exists() and each.text()[-3000:])


def copy(source, target):
    run("cp", "-r", "--sparse=always", source, target)


def grant(client, lease):
    call(client, "Lease", "LeaseGrant", "LeaseGrant", ID=lease, TTL=3000)


def revoke(client, lease):
    call(client, "Lease", "LeaseRevoke", "LeaseRevoke", ID=lease)


def swap(client, key, old, new):
    return call(client, "KV", "Txn", "Txn", compare=[messages.Compare(key=key, target=3, value=old)],
                success=[messages.RequestOp(request_put=messages.PutRequest(key=key, value=new))]).succeeded


def change_no_key(client):
    """Makes calls that change no key. etcd 3.4 does not advance the applied index in its database for any of them."""
    assert not swap(client, b"a", b"another value of some length", b"x")
    grant(client, 20)
    grant(client, 21)
    revoke(client, 21)
    client.delete(b"missing")
    for lease in 21, 22:
        with pytest.raises(rpc.Failure, match="lease not found"):
            client.put(b"a", b"x", lease=lease)
    call(client, "KV", "Compact", "Compaction", revision=3)


def members_of(member):
    listed = json.loads(run(DECREE, "member", "list", "--endpoints", member.endpoint, "-w", "json").stdout)["members"]
    return {(each.get("name"), each["peerURLs"][0], each.get("isLearner", False)) for each in listed}


def recall_database(member):
    (member.data / "member/snap/db.before-decree").rename(member.data / "member/snap/db")


def test_one_member_goes_on_where_etcd_was(member):
    one = member().as_etcd().serves()
    grant(one.client, 7)
    for value in b"1", b"2", b"a value of some length":
        last = one.client.put(b"a", value, lease=7).header
    change_no_key(one.client)
    wanted = pairs(one.client), pairs(one.client, 3), history(one.endpoint, 4, last.revision), lease_of(one.client, 20)
    second = member("second")
    second.data = one.data
    assert "in use by a running etcd" in second.refusal(status=75)
    one.stop()
    before = files_in(one.data)

    one.as_decree().serves()
    assert (pairs(one.client), pairs(one.client, 3), history(one.endpoint, 4, last.revision), lease_of(one.client, 20)) == wanted
    header = one.client.put(b"b", b"by decree").header
    assert (header.revision, header.member_id) == (last.revision + 1, last.member_id) and header.cluster_id != last.cluster_id
    assert one.stop() == 0
    database = one.data / "member/snap/db"
    assert database.is_file() and subprocess.run(["cp", database, one.data.parent], capture_output=True).returncode != 0
    assert one.as_etcd().says("member/snap/db").ended() != 0
    recall_database(one)  # Release 0.6.0 has left it there.
    added = "member/decree", "member/.touch"
    assert {name: sums for name, sums in files_in(one.data).items() if not name.startswith(added)} == before
    assert one.as_etcd().says("member/.touch: is a directory").ended() != 0
    assert one.as_decree().serves().client.range(b"b").header.cluster_id == header.cluster_id
    assert one.client.range(b"b").count == 1
    one.stop()

    shutil.rmtree(one.data / "member/decree")  # These two steps undo the move.
    assert one.as_etcd().ended() != 0
    recall_database(one)
    assert pairs(one.as_etcd().serves().client) == wanted[0]
    one.stop()
    one.as_decree().serves().client.put(b"b", b"by decree")
    one.stop()
    (one.data / "member/.touch").unlink()  # Releases up to 0.4.0 make no such link.
    recall_database(one)
    assert pairs(one.as_etcd().serves().client) == wanted[0]
    assert "in use by a running etcd" in second.refusal(status=75)
    one.stop()
    assert "etcd has run on" in one.refusal()
    for name in "snap", "wal":
        shutil.rmtree(one.data / "member" / name)
    assert one.as_decree().serves().client.range(b"b").count == 1


def test_a_second_takeover_finds_the_retired_database(member):
    one = member().as_etcd().serves()
    one.client.put(b"a", b"1")
    one.stop()
    for _ in range(2):
        assert one.as_decree().serves().client.put(b"b", b"2").header.revision == 3
        one.stop()
        shutil.rmtree(one.data / "member/decree")


def test_users_alarms_and_a_log_in_another_folder(member, tmp_path):
    one = member()
    one.flags += ["--wal-dir", tmp_path / "log", "--snapshot-count", "5"]
    one.as_etcd().serves()
    for line in ["put a 1", "user add root:secret", "user grant-role root root", "user add reader:word"]:
        assert one.etcdctl(*line.split()).returncode == 0
    call(one.client, "Maintenance", "Alarm", "Alarm", action=1, memberID=5, alarm=1)
    assert one.etcdctl("auth", "enable").returncode == 0
    for line in ["reader:word put a 2", "root:secret put a 3", "root:secret user add reader:again"]:
        assert one.etcdctl("--user", *line.split()).returncode != 0
    one.stop()
    flags, one.flags = one.flags, []
    assert "give etcd's --wal-dir" in one.refusal()
    one.flags = flags
    one.as_decree().serves()
    assert one.etcdctl("--user", "root:secret", "get", "a").stdout == "a\n1\n"
    assert "space exceeded" in one.etcdctl("--user", "root:secret", "put", "a", "4").stderr
    assert "permission denied" in one.etcdctl("--user", "reader:word", "get", "a").stderr
    assert list((tmp_path / "log/decree").glob("*.journal")) and not list(one.data.rglob("*.journal"))


def test_writes_that_only_the_log_has_are_counted(member, tmp_path):
    one = member().as_etcd(*NO_COMMITS).serves()
    for value in b"1", b"2", b"a value of some length":
        one.client.put(b"a", value)
    change_no_key(one.client)
    assert swap(one.client, b"a", b"a value of some length", b"acknowledged")
    one.client.put(b"b", b"acknowledged")
    grant(one.client, 30)
    one.kill()
    before = files_in(one.data)
    assert "the log of etcd has 3 writes that" in one.refusal() and files_in(one.data) == before
    restore = [DECREE, "snapshot", "restore", one.data / "member/snap/db", "--data", tmp_path / "new"]
    assert "has 3 writes that" in run(*restore, status=78).stderr
    run(*restore, "--drop-unapplied-writes")

    copy(one.data, tmp_path / "crashed")
    one.as_etcd().serves().stop()
    assert one.as_decree().serves().client.range(b"b").count == 1
    one.stop()
    restore[-1] = tmp_path / "after_the_takeover"
    assert "holds no data" in run(*restore, status=64).stderr
    recall_database(one)
    assert "lacks all writes since then" in run(*restore, status=78).stderr
    run(*restore, "--drop-unapplied-writes")
    shutil.rmtree(one.data / "member/decree")
    # Combine an old database with the log of an etcd that has stopped cleanly.
    shutil.copy(tmp_path / "crashed/member/snap/db", one.data / "member/snap/db")
    assert "has 3 writes that" in one.refusal()
    assert one.as_decree("--drop-unapplied-writes").serves().client.range(b"b").count == 0
    assert "dropped_writes=3" in one.text()


def test_only_a_new_alarm_counts_as_a_write_that_the_database_lacks(member):
    one = member().as_etcd().serves()
    call(one.client, "Maintenance", "Alarm", "Alarm", action=1, memberID=5, alarm=1)
    one.stop()
    one.as_etcd(*NO_COMMITS).serves()
    for member_id in 5, 5, 6:
        call(one.client, "Maintenance", "Alarm", "Alarm", action=1, memberID=member_id, alarm=1)
    one.kill()
    assert "has 1 writes that" in one.refusal()


def crash_without_a_trace(member):
    member.kill()
    for file in (member.data / "member/wal").glob("*.tmp"):
        file.unlink()


def test_a_crash_counts_without_the_file_that_a_clean_stop_removes(member, tmp_path):
    a, b = both = member("a"), member("b")
    for each in both:
        each.flags = ["--initial-cluster", f"a={a.url},b={b.url}"]
        each.as_etcd(*NO_COMMITS)
    for each in both:
        each.serves()
    a.client.put(b"k", b"acknowledged")
    for each in both:
        each.process.send_signal(signal.SIGSTOP)
    for each in both:
        crash_without_a_trace(each)
    assert "has 1 writes that" in run(DECREE, "snapshot", "restore", a.data / "member/snap/db", "--data", tmp_path / "new",
                                      status=78).stderr
    with held_conversion(a):
        b.as_decree().says("it is reading the folder of its etcd")
    for each in both:
        assert each.ended() == 78 and "has 1 writes that" in each.text()


def test_a_crash_counts_for_a_write_whose_rights_are_unsure(member):
    one = member().as_etcd(*NO_COMMITS).serves()
    for line in ["put a 1", "user add root:secret", "user grant-role root root", "role add r",
                 "role grant-permission r readwrite a", "user add u:word", "user grant-role u r", "auth enable"]:
        assert one.etcdctl(*line.split()).returncode == 0
    one.stop()
    one.as_etcd(*NO_COMMITS).serves()
    assert one.etcdctl("--user", "u:word", "del", "a").stdout == "1\n"
    assert one.etcdctl("--user", "u:word", "get", "a").stdout == ""
    crash_without_a_trace(one)
    assert "has 1 writes that" in one.refusal()

    one.as_etcd().serves()
    # etcd 3.4 does not record this refused call as applied
    assert one.etcdctl("--user", "u:word", "role", "delete", "r").returncode != 0
    one.stop()
    one.as_etcd().serves()
    assert "permission denied" in one.etcdctl("--user", "u:word", "put", "b", "1").stderr
    one.stop()
    found = one.as_decree().serves().etcdctl("--user", "u:word", "get", "a")
    assert (found.returncode, found.stdout) == (0, "")


def test_no_error_of_a_later_start_removes_the_base_of_a_founder(member, tmp_path):
    one = member().as_etcd().serves()
    one.stop()
    home, aside = one.data / "member/decree", tmp_path / "aside"
    (tmp_path / "bad").write_text("no certificate")
    bad_tls = ["--peer-cert-file", tmp_path / "bad", "--peer-key-file", tmp_path / "bad",
               "--listen-peer-urls", one.url.replace("http:", "https:")]
    assert one.as_decree(*bad_tls).ended() != 0 and not home.exists()
    one.as_decree().serves().stop()
    for file in home.iterdir():  # make the folder as it was before decree's first start
        if file.name not in ("takeover", "base.snapshot", "lock"):
            file.unlink()
    before = files_in(home)
    assert one.as_decree(*bad_tls).ended() != 0 and files_in(home) == before
    (home / "takeover").rename(aside)
    (home / "takeover").symlink_to("takeover")  # a link to itself, so that reading the file fails
    assert "cannot open" in one.refusal(status=74)
    aside.replace(home / "takeover")
    assert files_in(home) == before


def test_damage_is_refused_with_its_place(member):
    one = member().as_etcd().serves()
    for i in range(40):
        one.client.put(b"key/%03d" % i, b"value/%03d" % i + b"." * 200)
    one.stop()
    file, log = one.data / "member/snap/db", next((one.data / "member/wal").glob("*.wal"))
    os.truncate(log, 1 << 20)

    def refusal(file, damage):
        whole = file.read_bytes()
        file.write_bytes(damage(whole))
        text = one.refusal()
        file.write_bytes(whole)
        assert f"'{file}' is damaged" in text and sorted(os.listdir(one.data / "member")) == ["snap", "wal"]
        return whole, int(re.search(r"at byte (\d+)", text)[1])

    whole, place = refusal(log, lambda data: data.replace(b"value/020", b"value/O20"))
    assert 0 < whole.index(b"value/020") - place < 100
    whole, place = refusal(log, lambda data: data[:data.index(b"value/020")])
    assert 0 < whole.index(b"value/020") - place < 100
    assert refusal(log, lambda data: data[:6] + b"\x7f" + data[7:])[1] == 0  # The first record gets an impossible size.
    assert "the size of a record is impossible" in one.text()
    whole, place = refusal(file, lambda data: b"".join(
        bytes(PAGE) if b"value/020" in data[at:at + PAGE] else data[at:at + PAGE] for at in range(0, len(data), PAGE)))
    assert b"value/020" in whole[place:place + PAGE]


def test_a_folder_of_etcds_restore_and_a_database_that_waits_to_replace_db(member, tmp_path):
    one = member().as_etcd().serves()
    one.client.put(b"a", b"1")
    assert one.etcdctl("snapshot", "save", tmp_path / "snapshot").returncode == 0
    one.stop()
    shutil.copy(one.data / "member/snap/db", tmp_path / "old")
    one.as_etcd("--snapshot-count", "1").serves()
    for _ in range(2):
        one.client.put(b"b", b"2")
    one.says("saved snapshot").stop()
    snap = one.data / "member/snap"
    (snap / "db").rename(tmp_path / "new")
    shutil.copy(tmp_path / "old", snap / "db")
    name = re.search(r"(\w{16}\.snap\.db) is missing", one.refusal())[1]
    (tmp_path / "new").rename(snap / name)
    assert one.as_decree().serves().client.range(b"b").kvs[0].version == 2

    restored = member("restored")
    run(program("etcdutl", "etcdctl"), "snapshot", "restore", tmp_path / "snapshot", "--data-dir", restored.data)
    restored.flags = ["--initial-cluster", f"gone=http://127.0.0.1:1,restored={restored.url}",
                      "--initial-cluster-state", "existing"]
    assert [kv.key for kv in pairs(restored.as_decree().serves().client)] == [b"a"]
    assert members_of(restored) == {("restored", restored.url, False)}


def test_files_from_the_middle_of_a_compaction(member, tmp_path):
    usage = run(program("etcd"), "--help")
    flag = re.search("--(experimental-)?compaction-batch-limit", usage.stdout + usage.stderr)[0]
    one = member().as_etcd(flag, "1").serves()
    puts = [messages.RequestOp(request_put=messages.PutRequest(key=b"%d" % i, value=b"a longer value")) for i in range(128)]
    for _ in range(20):
        call(one.client, "KV", "Txn", "Txn", success=puts)
    last = one.client.delete(b"5").header.revision
    call(one.client, "KV", "Compact", "Compaction", revision=last - 1)
    assert one.etcdctl("snapshot", "save", tmp_path / "snapshot").returncode == 0
    wanted = pairs(one.client), pairs(one.client, last - 1)
    one.stop()
    restored = member("restored")
    run(DECREE, "snapshot", "restore", tmp_path / "snapshot", "--data-dir", restored.data, "--bump-revision", "0")
    for file in tmp_path / "snapshot", one.data / "member/snap/db":
        status = json.loads(run(DECREE, "snapshot", "status", file, "-w", "json").stdout)
        assert status["totalKey"] == 127 if "version" in status else status["totalKey"] > 200  # 3.6 counts only live keys
    for each in one.as_decree(), restored.as_decree():
        assert (pairs(each.serves().client), pairs(each.client, last - 1)) == wanted
        with pytest.raises(rpc.Failure, match="has been compacted"):
            pairs(each.client, last - 2)


def test_before_3_6_a_stale_member_in_the_database_does_not_count(member):
    one = member().as_etcd("--snapshot-count", "1").serves()
    for _ in range(2):
        one.client.put(b"a", b"1")
    status = one.says("saved snapshot").client.status()
    one.stop()
    listed = {status.header.member_id: {"peerURLs": [one.url], "name": "one"}, 7: {"name": "stale"}}
    (one.data / "member/snap/db").write_bytes(database(
        key=[put(2, b"a", b"1", 2, 1), put(3, b"a", b"1", 2, 2)],
        members=[(b"%x" % number, json.dumps({"id": number, **rest}).encode()) for number, rest in listed.items()],
        meta=[(b"consistent_index", struct.pack(">Q", status.raftIndex))]))
    assert "no other member" in one.refusal("--lost-members", "stale", status=64)
    assert members_of(one.as_decree().serves()) == {("one", one.url, False)}


def test_since_3_6_the_database_has_the_members(member):
    one = member().as_etcd().serves()
    status = one.client.status()
    one.stop()
    listed = {status.header.member_id: {"peerURLs": [one.url], "name": "one"},
              (1 << 64) - 1: {"peerURLs": ["http://127.0.0.1:1"], "name": "far", "isLearner": True}}
    (one.data / "member/snap/db").write_bytes(database(
        key=[put(2, b"a", b"1", 2, 1)],
        members=[(b"%x" % number, json.dumps({"id": number, **rest}).encode()) for number, rest in listed.items()],
        meta=[(b"consistent_index", struct.pack(">Q", status.raftIndex)), (b"term", bytes(8)), (b"storageVersion", b"3.6.0")]))
    assert one.as_decree().serves().client.range(b"a").count == 1
    wait_until(lambda: ("http://127.0.0.1:1", True) in {each[1:] for each in members_of(one)}, 60, "the learner is a member")


def test_folders_that_etcd_has_restored_meet_over_tls(member, tmp_path):
    a, b, empty = members = [member(name) for name in ("a", "b", "empty")]
    (tmp_path / "db").write_bytes(database(key=[put(2, b"k", b"1", 2, 1)]))
    for each in members:
        each.url = each.url.replace("http:", "https:")
    for each in members:
        each.flags = ["--initial-cluster", ",".join(f"{each.name}={each.url}" for each in members)]
        if each is not empty:
            run(program("etcdutl", "etcdctl"), "snapshot", "restore", tmp_path / "db", "--skip-hash-check",
                "--data-dir", each.data, "--name", each.name, "--initial-advertise-peer-urls", each.url, *each.flags)
        each.flags.append("--peer-auto-tls")
    a.as_etcd().says(a.endpoint)
    assert "a answers as etcd does" in empty.refusal("--initial-cluster-state", "existing", status=74)
    a.stop()
    with held_conversion(a):
        assert "a is taking over the folder of an etcd" in empty.refusal(status=74)
    a.says("takeover_waits")
    assert "a is taking over the folder of an etcd" in empty.refusal(status=74)
    b.as_decree("--lost-members", "empty")
    assert a.serves().client.range(b"k").count == b.serves().client.range(b"k").count == 1


def test_a_late_founder_brings_no_removed_learner_back(member):
    a, b, late = voters = [member(name) for name in ("a", "b", "late")]
    removed, last = (member(name).url for name in ("removed", "last"))
    for each in voters:
        each.flags = ["--initial-cluster", ",".join(f"{each.name}={each.url}" for each in voters),
                      "--strict-reconfig-check=false"]
        each.as_etcd()
    a.serves()
    wait_until(lambda: a.etcdctl("member", "add", "x", "--learner", "--peer-urls", removed).returncode == 0, 60, "etcd adds it")
    a.client.put(b"k", b"1")
    for each in voters:
        assert each.serves().client.range(b"k").count == 1
    for each in voters:
        each.stop()
    a.as_decree("--lost-members", "late")
    b.as_decree().serves()
    for each in a.serves(), b:
        found = wait_until(lambda: re.search(rf"(?m)^(\w+),.*{removed},", each.etcdctl("member", "list").stdout), 60, "a learner")
    assert a.etcdctl("member", "remove", found[1]).returncode == 0
    late.as_decree().serves().client.put(b"k", b"2")
    late.etcdctl("member", "add", "last", "--learner", "--peer-urls", last)  # This waits behind the member's own changes.
    assert {url for _, url, is_learner in members_of(late) if is_learner} == {last}


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    """Makes a stopped etcd cluster with the voters a, b and c, and a learner. It began with a alone. b has stopped first, and
    c has the latest state."""
    parent = tmp_path_factory.mktemp("cluster")
    a, b, c, learner = members = [Member(parent, name) for name in ("a", "b", "c", "learner")]
    try:
        for count, new in enumerate(members, 1):
            new.flags = ["--initial-cluster", ",".join(f"{each.name}={each.url}" for each in members[:count]),
                         "--strict-reconfig-check=false", "--snapshot-count", "7" if new is c else "1000"]
            if new is not a:
                new.flags += ["--initial-cluster-state", "existing"]
                added = a.etcdctl("member", "add", new.name, "--peer-urls", new.url, *["--learner"] * (new is not b))
            new.as_etcd().serves().says("enabled capabilities for version")  # Before that, etcd refuses the next member.
            if new is c:
                wait_until(lambda: a.etcdctl("member", "promote", added.stdout.split()[1]).returncode == 0, 60, "c is promoted")
        a.client.put(b"early", b"1")
        assert b.client.range(b"early").count == 1
        b.stop()
        learner.stop()
        wait_until(lambda: a.etcdctl("put", "middle", "2").returncode == 0, 60, "two members write")
        a.stop()
        copy(a.data, parent / "a.saved")
        a.as_etcd().serves()
        for i in range(6):  # so many bytes that the base has slab files
            lease = c.etcdctl("lease", "grant", 6000).stdout.split()[1]
            c.client.put(b"late", bytes([i]) * 900000, lease=int(lease, 16))
        wanted = pairs(c.client)
        a.kill()
        c.stop()
        shutil.rmtree(a.data)
        (parent / "a.saved").rename(a.data)
        yield members, wanted
    finally:
        for each in members:
            each.kill()


@pytest.fixture
def cluster(stopped):
    yield stopped
    for each in stopped[0]:
        each.kill()
        print(each.text()[-3000:])
        shutil.rmtree(each.data / "member/decree", ignore_errors=True)
        with contextlib.suppress(FileNotFoundError):
            recall_database(each)


def test_three_folders_wait_for_the_latest_one(cluster):
    (a, b, c, learner), wanted = cluster
    c.as_etcd()
    for each in learner, b, a:
        each.as_decree()
    a.says(f"{c.url.removeprefix('http://')}: etcd still runs there")
    assert "ready name" not in a.text() + b.text()
    c.stop()
    b.kill()
    a.process.send_signal(signal.SIGINT)
    assert a.ended() in (-signal.SIGINT, 128 + signal.SIGINT)
    for each in c, a, b:
        each.as_decree()
    for each in a, b, c:
        assert pairs(each.serves().client) == wanted
    assert "source=c" in a.text() + b.text() + c.text()
    wait_until(lambda: learner.serves().client.range(b"late", serializable=True).count == 1, 60, "the learner has caught up")
    everybody = {(each.name, each.url, each is learner) for each in (a, b, c, learner)}
    assert members_of(a) == everybody
    for each in a, b, c, learner:
        each.stop()
    for each in a, b, learner:
        each.as_decree()
    assert pairs(a.serves().client) == wanted and members_of(learner.serves()) == everybody


@contextlib.contextmanager
def breaking_proxy(port, target):
    """A proxy that closes each connection after 1.5 MiB, which is one and a half pieces of a base.snapshot in transfer."""
    def pass_on(source, sink):
        left = 3 << 19
        with contextlib.suppress(OSError):
            while left > 0 and (data := source.recv(1 << 16)):
                sink.sendall(data)
                left -= len(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def connect(caller):
        with caller, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", target)) as callee:
            threading.Thread(target=pass_on, args=(caller, callee), daemon=True).start()
            pass_on(callee, caller)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=connect, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", port)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield
        finally:
            listener.shutdown(socket.SHUT_RDWR)


def test_a_fetch_continues_after_a_break_and_tells_systemd(cluster, monkeypatch, tmp_path):
    (a, b, c, _), wanted = cluster
    (behind,) = free_ports(1)
    with breaking_proxy(int(c.url.rpartition(":")[2]), behind), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        c.as_decree("--listen-peer-urls", f"http://127.0.0.1:{behind}")
        b.as_decree()
        manager.bind(str(tmp_path / "notify"))
        manager.settimeout(60)
        monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "notify"))
        a.as_decree()
        states = list(itertools.islice(iter(lambda: manager.recv(1000), b"READY=1"), 30))
        manager.close()
        assert any(re.match(rb"EXTEND_TIMEOUT_USEC=.*receiving the latest store", state, re.S) for state in states)
        assert pairs(a.serves().client) == wanted


def test_the_source_listens_on_all_its_peer_urls(cluster):
    (a, b, c, _), wanted = cluster
    unknown = f"http://127.0.0.1:{free_ports(1)[0]}"
    c.as_decree("--listen-peer-urls", f"{unknown},{c.url}", "--initial-advertise-peer-urls", unknown)
    for each in a, b:
        each.as_decree()
    assert pairs(a.serves().client) == wanted


def test_a_lost_folder_is_given_up_by_a_flag(cluster):
    (a, b, c, _), wanted = cluster
    assert "no other member" in a.refusal("--lost-members", "d", status=64)
    assert "leaves 1 of etcd's 3 voters" in a.refusal("--lost-members", "b,c", status=64)
    a.as_decree()
    c.as_decree("--lost-members", "b")
    assert pairs(a.serves().client) == wanted
    b.as_decree().says("run `decree member replace b`")
    run(DECREE, "member", "replace", "b", "--endpoints", a.endpoint)
    b.serves()  # it may not have heard of its promotion yet, and a learner only reads its own store
    assert list(b.client.range(b"\0", b"\0", serializable=True).kvs) == wanted


def test_one_folder_of_three_becomes_a_cluster_by_force(cluster):
    (_, _, c, _), wanted = cluster
    assert pairs(c.as_decree("--force-new-cluster").serves().client) == wanted
    assert members_of(c) == {("c", c.url, False)}
    assert c.client.range(b"x").header.revision > 10**9, "the others may have had later revisions"

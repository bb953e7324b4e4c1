# SPDX-License-Identifier: MIT
"""test_lost_files.py -- files and folders that lose their names while their member runs."""
import concurrent.futures
import fcntl
import os
import pathlib
import shutil
import subprocess
import urllib.error
import urllib.request

import grpc
import pytest

import rpc
from client_commands import Commands
from etcd_files import program
from etcd_members import Member
from nodes import DECREE, STEADY
from registers import Registers
from test_checkpoint import away_while_others_write, has_caught_up, last_values, values, write
from test_from_etcd import run
from test_full_disk import diagnosis
from test_slab_files import ALL, KEYS, SMALL_JOURNAL, has_list
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")


def delete(path):
    def has_deleted_folder():
        """Can fail, because the member renews its files meanwhile."""
        shutil.rmtree(path, ignore_errors=True)
        return not path.exists()
    wait_until(has_deleted_folder, 60, f"{path} is deleted") if path.is_dir() else path.unlink()


def rename(path):
    path.rename(f"{path}~")


def replace(path):
    """Writes zeros into new files, which may get the numbers of the deleted ones."""
    for file in [each for each in [path, *path.rglob("*")] if each.is_file() and not each.is_symlink()]:
        size = file.stat().st_size
        file.unlink()
        with open(file, "wb") as new:
            new.truncate(size)


def mount_over(path):
    empty = pathlib.Path(f"{path}~")
    empty.mkdir() if path.is_dir() else empty.touch()
    subprocess.run(["mount", "--bind", empty, path], check=True)


def truncate(path):
    for file in [each for each in [path, *path.rglob("*")] if each.is_file() and not each.is_symlink()]:
        os.truncate(file, 0)


@pytest.fixture
def new_member(tmp_path):
    members = []

    def make():
        (tmp_path / str(len(members))).mkdir()
        members.append(Member(tmp_path / str(len(members)), "one"))
        return members[-1]
    yield make
    for member in members:
        member.kill()


def assert_stopped(member):
    with pytest.raises(urllib.error.HTTPError) as caught:
        urllib.request.urlopen(f"http://{member.endpoint}/readyz", timeout=60)
    assert b"file_lost" in caught.value.read()
    assert subprocess.run([DECREE, "put", "late", "1", "--timeout=300ms", "--endpoints", member.endpoint],
                          capture_output=True).returncode != 0


def restored(member, snapshot):
    run(DECREE, "snapshot", "restore", snapshot, "--name", member.name, "--data-dir", member.data,
        "--initial-advertise-peer-urls", member.url, *member.flags)
    return member


def overwrite(path):
    """Keeps the file's number and size."""
    with open(path, "r+b") as file:
        file.write(b"?" * path.stat().st_size)


def start(member, *more):
    return member.as_decree("--wal-dir", member.data.parent / "wal", *more).serves()


def check_harm(member, harm, path):
    # No start needs these. If that is wrong, the restart below fails.
    is_unneeded = path.name in ("events", "spare") or (harm, path.name) in (
        (truncate, "lock"), (overwrite, "lock"), (overwrite, "synced"))
    # The restore has put the first segment into the data directory, so the journal's folder has only the next, unused one.
    unused, = (member.data.parent / "wal").rglob("*.journal")
    start(member)
    harm(path)
    is_renewed = True
    if path == unused and harm is mount_over:  # Nobody can delete a mount point, and a start refuses the empty file.
        is_renewed = False
    elif path == unused or (path.name == "wal" and harm in (truncate, replace)):
        member.says(f"file_renewed path={member.data}/member/{unused.name}")
    elif path.suffix == ".checkpoint" or (path.suffix == ".slabs" and harm is not truncate):
        event = "slab_file_flawed" if path.suffix == ".slabs" else "checkpoint_missing"
        wait_until(lambda: "info checkpoint " in member.text().partition(event)[2], 60, f"{path} is written again")
    elif is_unneeded or path.suffix in (".journal", ".slabs") or path.parent == member.data.parent or (
            harm is mount_over and path.name not in ("lock", "synced")):
        is_renewed = False
    else:
        member.says(f"file_renewed path={path}")
    if is_renewed or is_unneeded:
        member.client.put(b"after", b"1", timeout=60)
        member.kill()
        assert start(member).client.delete(b"after", timeout=60).deleted == 1 and values(member) == ALL
    else:
        wait_until(lambda: member.process.poll() is not None or "file_lost" in member.text(), 25, f"the member misses {path}")
        try:
            assert f'reason="{path}' in member.text()
            assert_stopped(member)
        except (AssertionError, OSError):
            # A store ends if it cannot read its keys, also after it has logged a loss. If its scrubber finds that first, the
            # status says that the folder cannot be repaired.
            if harm is not truncate or member.process.wait(60) != (78 if "state_damaged" in member.text() else 74):
                raise
    member.kill()
    if harm is mount_over:
        subprocess.run(["umount", path], check=True)


def test_a_member_stops_voting_or_a_restart_finds_its_writes(new_member, tmp_path):
    """Tries each harm on each file of a restored member with a separate journal, and on both folders. The cases mostly
    wait for a check, so several run at once, each on its own copy."""
    source = new_member().as_decree().serves()
    Registers(source).set(b"color", b"red")
    Commands("--endpoints", source.endpoint)("snapshot", "save", tmp_path / "base")
    source.kill()
    original = start(restored(new_member(), tmp_path / "base"), *SMALL_JOURNAL)
    write(original, range(KEYS), KEYS)
    wait_until(lambda: has_list(original.data), 60, "the values are in a slab file")
    assert original.stop() == 0
    folders = [original.data, original.data.parent / "wal"]
    files = [path for folder in folders for path in sorted(folder.rglob("*")) if path.is_file() and not path.is_symlink()]
    assert {"identity", "members", "base.snapshot", "base.registers"} <= {path.name for path in files}
    cases = [(harm, path) for harm in (truncate, delete, rename, replace, mount_over) for path in files + folders]
    cases += [(overwrite, path) for path in files if path.suffix != ".slabs"]

    def on_a_copy(member, harm, path):
        root = member.data.parent
        subprocess.run(["cp", "-r", "--sparse=always", *folders, root], check=True)
        member.flags = [*original.flags, "--initial-advertise-peer-urls", original.url]
        check_harm(member, harm, root / path.relative_to(original.data.parent))
        shutil.rmtree(root)

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for case in [pool.submit(on_a_copy, new_member(), *case) for case in cases]:
            case.result()


@pytest.mark.parametrize("before, after", [([3], []), ([3], [5000] * 3), ([], [1])])
def test_an_old_copy_is_written_over_the_journal(new_member, before, after):
    member = new_member().as_decree().serves()
    write(member, [0])
    segment = min(member.data.rglob("*.journal"))
    old = segment.read_bytes()
    write(member, [1, 2])
    assert member.stop() == 0
    write(member.as_decree().serves(), before)
    with open(segment, "r+b") as file:  # cp would also truncate the file, which a check may see
        file.write(old)
    for size in after:
        subprocess.run([DECREE, "put", "late", "x" * size, "--timeout=300ms", "--endpoints", member.endpoint],
                       capture_output=True)
    assert_stopped(member.says("file_lost").says(f"{segment}, which a restart needs, was overwritten"))


def test_new_times_modes_and_links_are_no_loss(new_member, tmp_path):
    member = new_member().as_decree(*SMALL_JOURNAL).serves()
    write(member, range(KEYS), KEYS)
    member.says("info checkpoint ")
    for number, path in enumerate(member.data.rglob("*")):
        if path.is_file() and not path.is_symlink() and path.suffix != ".new":
            os.utime(path, (1, 1))
            path.chmod(0o640)
            os.link(path, tmp_path / f"link{number}")
    max(member.data.rglob("*.checkpoint")).unlink()  # Its event shows that a check has ended.
    write(member.says("checkpoint_missing"), [0])
    assert "file_lost" not in member.text()


def test_a_lagging_member_catches_up_after_the_checkpoints_were_deleted(make_cluster):
    cluster, others, away, _ = away_while_others_write(make_cluster)

    def loses_checkpoint(node):
        """Deletes them until the node misses one, because it may be writing the next."""
        if "checkpoint_missing" in node.text_of_log():
            return True
        for path in pathlib.Path(node.data).glob("*.checkpoint"):
            path.unlink(missing_ok=True)
        return False
    wait_until(lambda: all([loses_checkpoint(node) for node in others]), 60, "the leader and its peer miss their checkpoints")
    cluster.start(away)
    wait_until(lambda: has_caught_up(away, others[0]), 60, "the member has caught up")
    assert "checkpoint_received" in away.text_of_log() and values(away, serializable=True) == last_values(700)


def test_the_last_member_gives_a_snapshot(new_member, tmp_path):
    member = new_member().as_decree(*SMALL_JOURNAL).serves()
    write(member, range(KEYS), KEYS)
    wait_until(lambda: has_list(member.data), 60, "the values are in a slab file")
    decree = Commands("--endpoints", member.endpoint)
    decree("user", "add", "root:secret")
    decree("auth", "enable")
    delete(member.data)
    assert_stopped(member.says("`decree snapshot save --without-quorum FILE`"))
    refused = subprocess.run([DECREE, "snapshot", "save", tmp_path / "saved", "--user", "root:wrong",
                              "--endpoints", member.endpoint], capture_output=True)
    assert b"authentication failed" in refused.stderr
    decree("snapshot", "save", "--without-quorum", tmp_path / "saved", "--user", "root:secret")
    assert member.stop() == 0 and not member.data.exists()
    restored(member, tmp_path / "saved").as_decree().serves()
    decree("auth", "disable", "--user", "root:secret")
    assert values(member) == ALL


def test_the_others_go_on_and_diagnose_counts_the_failure(make_cluster):
    cluster = make_cluster(3, STEADY).started()
    leader = cluster.wait_for_leader()
    other = next(node for node in cluster.nodes if node is not leader)
    leader.client.put(b"k", b"1")
    rename(pathlib.Path(leader.data))
    wait_until(lambda: "file_lost" in leader.text_of_log(), 60, "the leader notices")
    assert_stopped(leader)

    def takes_writes():
        try:
            return other.client.put(b"k", b"2")
        except rpc.Failure:
            return False
    wait_until(takes_writes, 60, "the others have a leader")
    for node in other, leader:
        quorum, findings = diagnosis(node)
        assert "one more failure stops the cluster" in quorum["text"] and leader.data in findings["file_lost"]
        assert not findings.keys() & {"link_cut", "no_quorum", "peer_lost"}
    for words in [["put", "other", "1"], ["get", "k"]] * 6:
        run(program("etcdctl"), "--endpoints", cluster.endpoints, "--command-timeout=60s", *words)
    run(DECREE, "put", "other", "1", "--endpoints", f"{leader.endpoint},{other.endpoint}")
    assert leader.wait() == 74 and "the other members have the data" in leader.text_of_log()
    assert "errno=43" not in leader.text_of_log() and "is stuck" not in leader.text_of_log().split("file_lost", 1)[1]
    os.rename(leader.data + "~", leader.data)
    cluster.start(leader)
    cluster.wait_for_leader()
    assert leader.client.range(b"k").kvs[0].value == b"2"


def test_each_sign_sends_clients_away_until_the_files_are_back(make_cluster):
    cluster = make_cluster(2, STEADY).started()
    peer = cluster.wait_for_leader()  # The leader of two members could read alone.
    node, = (each for each in cluster.nodes if each is not peer)
    node.client.put(b"k", b"1")
    serving, not_serving, key = b"\x08\x01", b"\x08\x02", b"\x0a\x01k"
    with grpc.insecure_channel(node.endpoint) as channel:
        def call(path, message):
            return channel.unary_unary(path).future(message, timeout=120)

        def stream(path, message):
            return channel.unary_stream(path)(message, timeout=120)
        health, watch = stream("/grpc.health.v1.Health/Watch", b""), stream("/etcdserverpb.Watch/Watch", b"\x0a\x03" + key)
        assert next(health) == serving and next(watch)
        call("/v3lockpb.Lock/Lock", key).result()
        lock = call("/v3lockpb.Lock/Lock", key)
        wait_until(lambda: node.client.range(b"k/", b"k0").count == 2, 60, "the second lock waits")
        peer.kill()
        open_read = call("/etcdserverpb.KV/Range", key)
        rename(pathlib.Path(node.data))
        assert next(health) == not_serving == call("/grpc.health.v1.Health/Check", b"").result()
        with pytest.raises(grpc.RpcError, match="has lost a file"):
            next(watch)
        for each in lock, open_read, call("/etcdserverpb.KV/Range", key + b"\x38\x01"):
            assert each.code() == grpc.StatusCode.UNAVAILABLE and "has lost a file" in each.details()
        assert call("/etcdserverpb.KV/Put", key).details() == "there is no connection available"
        for path, body in ("health", None), ("readyz", None), ("v3/kv/put", b'{"key": "aw=="}'):
            with pytest.raises(urllib.error.HTTPError, match="503"):
                urllib.request.urlopen(f"http://{node.endpoint}/{path}", body, timeout=60)
        urllib.request.urlopen(f"http://{node.endpoint}/livez", timeout=60).close()  # A restart could lose the last copy.
        run(DECREE, "snapshot", "save", "--without-quorum", node.data + ".saved", "--endpoints", node.endpoint)
        os.rename(node.data + "~", node.data)
        cluster.start(peer)
        assert next(health) == serving
    cluster.wait_for_leader()
    assert node.client.range(b"k").kvs[0].value == b"1"


@pytest.mark.parametrize("harm, remedy", [
    ("mv home away", "mv away home"), ("mv home away; mkdir home", "cp -a away/data home"),
    ("mount -t tmpfs new home", "umount --lazy home")])
def test_the_parent_of_a_relative_folder_is_watched(make_cluster, tmp_path, harm, remedy):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    (tmp_path / "home").mkdir()
    node.data, node.prefix = "data", ["env", "-C", tmp_path / "home"]
    cluster.started()
    node.client.put(b"a", b"1")
    subprocess.run(harm, shell=True, cwd=tmp_path, check=True)
    wait_until(lambda: "file_lost" in node.text_of_log(), 60, "the member notices")
    assert_stopped(node)
    subprocess.run(remedy, shell=True, cwd=tmp_path, check=True)
    wait_until(cluster.leader, 60, "the member leads again")
    node.client.put(b"b", b"1")
    node.kill()
    cluster.started()
    assert node.client.range(b"a", b"c").count == 2


def test_a_member_waits_while_another_process_has_its_lock(make_cluster):
    node = make_cluster(1).started().nodes[0]
    with open(f"{node.data}/other", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        os.rename(lock.name, f"{node.data}/lock")
        wait_until(lambda: "is locked by another process" in node.text_of_log(), 60, "the member notices")
        assert_stopped(node)
    wait_until(lambda: "files_back" in node.text_of_log(), 60, "the member has the lock")

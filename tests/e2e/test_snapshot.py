# SPDX-License-Identifier: MIT
"""test_snapshot.py -- a cluster is saved, lost, and restored as a new one: all of it, by etcdctl and decree; and what must not
work."""
import bz2
import contextlib
import errno
import gzip
import hashlib
import json
import lzma
import os
import shutil
import subprocess
import time

import pytest

import rpc
from marks import thorough
from native_files import native_snapshot, of_records, varint
from nodes import DECREE, Cluster, free_ports
from needs import need_preload  # nodes.py has put its folder into the path
from test_etcdctl import etcdctl
from test_lease import granted
from wait import wait_until

VALUE = bytes(range(256)) * 4


def decree(*arguments, status=0):
    done = subprocess.run([DECREE, *map(str, arguments)], timeout=120, capture_output=True, text=True, check=False)
    assert done.returncode == status, (arguments, done.returncode, done.stdout, done.stderr)
    return done.stdout if status == 0 else done.stderr


def clock_revision():
    return time.time_ns() // 10**6 * 1000


def save(node, file, *options):
    decree("snapshot", "save", file, "--endpoints", node.entrance, *options)
    return file.read_bytes()


def fill(node):
    """Keys with a past, some deleted, some on leases. Returns the lease that lasts, and the revision of the key whose lease ends:
    soon, so its end may come before the next key or long after."""
    for turn in range(3):
        for i in range(50):
            node.client.put(b"key/%03d" % i, b"%d/" % turn + VALUE)
    node.client.delete(b"key/000", b"key/010")
    lease = granted(node.endpoint, 5)
    ends = node.client.put(b"ends", b"soon", lease=int(lease, 16)).header.revision
    lasting = granted(node.endpoint, 3600)
    etcdctl(node.endpoint, "put", "--lease", lasting, "stays", "long")
    return lasting, ends


def everything(node, revision):
    """All that can be read at each revision."""
    first = 2
    return [[(kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease)
             for kv in node.client.range(b"\0", b"\0", revision=at, timeout=20).kvs] for at in range(first, revision + 1, 7)]


def restored(folder, files, *options):
    """A cluster whose members begin as these files; None: as nothing."""
    folder.mkdir()
    cluster = Cluster(folder, len(files))
    for node, file in zip(cluster.nodes, files):
        if file is not None:
            decree("snapshot", "restore", file, "--name", node.name, "--cluster", cluster.spec, "--data", node.data, *options)
    return cluster


def has_leader(node):
    try:
        return node.client.status(timeout=5).leader != 0
    except rpc.Failure:
        return None


@pytest.fixture
def closing():
    clusters = []
    yield clusters.append
    for cluster in clusters:
        cluster.print_logs()
        cluster.close()


def test_a_lost_cluster_comes_back(cluster, tmp_path, closing):
    node = cluster.nodes[0]
    lease, ends = fill(node)
    before = node.client.range(b"key/020")
    kept = everything(node, before.header.revision)

    def all_alike():
        for other in cluster.nodes:
            assert other.client.range(b"stays", timeout=20).count == 1
        # A lease's remaining time changes the store, so etcdctl's file is taken between equal ones.
        earlier = save(node, tmp_path / "earlier")
        etcdctl(node.endpoint, "snapshot", "save", str(tmp_path / "etcdctl"))
        return {save(other, tmp_path / other.name) for other in cluster.nodes} == {earlier}
    wait_until(all_alike, 60, "members that hold the same write the same bytes")
    data = (tmp_path / "n1").read_bytes()
    assert len(data) % 512 == 32 and hashlib.sha256(data[:-32]).digest() == data[-32:]
    assert (tmp_path / "etcdctl").stat().st_size == len(data) - 4096, "it lacks the page that names the cluster"
    cluster.close()

    again = restored(tmp_path / "again", [tmp_path / "n1", tmp_path / "n2", tmp_path / "n3"], "--bump-revision", 0)
    closing(again)
    again.started()
    for other in again.nodes:
        now = other.client.range(b"key/020", timeout=20)
        assert now.kvs == before.kvs and now.header.cluster_id != before.header.cluster_id
        assert everything(other, before.header.revision) == kept
        assert "attached keys([stays])" in etcdctl(other.endpoint, "lease", "timetolive", "--keys", lease)
    wait_until(lambda: again.nodes[0].client.range(b"ends", timeout=20).count == 0, 60, "the lease that went on ends")
    put = again.nodes[1].client.put(b"new", b"value", timeout=20)
    assert put.header.revision == ends + 3  # between them the other lease's key, and the end of this lease
    watched = etcdctl_watch(again.nodes[2].endpoint, "key/000", 60)
    assert watched[:2] == ["PUT", "key/000"] and "DELETE" in watched
    for other in again.nodes:  # from their own disks
        other.terminate()
    again.started()
    assert again.nodes[0].client.range(b"new", timeout=20).count == 1
    assert again.nodes[0].client.range(b"key/020", timeout=20).kvs == before.kvs


def etcdctl_watch(endpoint, key, revision):
    """The words that it prints up to the first deletion."""
    watch = subprocess.Popen(["etcdctl", f"--endpoints={endpoint}", "watch", key, "--rev", str(revision)], text=True,
                             env=dict(os.environ, ETCDCTL_API="3"), stdout=subprocess.PIPE, errors="replace")
    words = []
    try:
        while "DELETE" not in words:
            words.append(watch.stdout.readline().strip())
            assert watch.poll() is None
    finally:
        watch.kill()
        watch.wait()
        watch.stdout.close()
    return words


@pytest.mark.thorough
def test_members_that_began_otherwise_are_refused(single, tmp_path, closing):
    node = single.nodes[0]
    node.client.put(b"a", b"1")
    save(node, tmp_path / "one")
    node.client.put(b"a", b"2")
    save(node, tmp_path / "two")
    mixed = restored(tmp_path / "mixed", [tmp_path / "two", tmp_path / "two", tmp_path / "one"])
    closing(mixed)
    mixed.start()
    wait_until(lambda: " missing=n3 " in mixed.nodes[0].text_of_log(), 60, "two that began alike wait for the third")
    wait_until(lambda: "another cluster" in mixed.nodes[2].text_of_log(), 60, "the third one is told why not")
    assert [has_leader(other) for other in mixed.nodes] == [False] * 3
    for other in mixed.nodes:
        other.kill()

    empty = restored(tmp_path / "empty", [tmp_path / "two", None, None])
    closing(empty)
    empty.start()
    wait_until(lambda: " missing=n1 " in empty.nodes[1].text_of_log(), 60, "two that began empty found no store")
    wait_until(lambda: "another cluster" in empty.nodes[0].text_of_log(), 60, "the first one is told why not")
    assert [has_leader(other) for other in empty.nodes] == [False] * 3


def test_the_base_stays_what_it_is(single, tmp_path, closing):
    single.nodes[0].client.put(b"a", VALUE)
    save(single.nodes[0], tmp_path / "file")
    again = restored(tmp_path / "again", [tmp_path / "file"])
    closing(again)
    node = again.nodes[0]
    base = os.path.join(node.data, "base.snapshot")
    assert b"is not empty" in decree("snapshot", "restore", tmp_path / "file", "--name", "n1", "--cluster", again.spec, "--data",
                                     node.data, status=74).encode()
    os.rename(base, base + ".part")  # as when the restore was cut off
    again.start()
    assert node.wait() == 78 and "base.snapshot must be" in node.text_of_log()
    os.rename(base + ".part", base)
    again.started()
    assert node.terminate() == 0
    with open(base, "r+b") as file:
        file.seek(300)
        file.write(b"?")
    again.start()
    assert node.wait() == 78 and "is damaged: a checksum is wrong, in the part that begins at byte" in node.text_of_log()


def test_a_restored_member_does_not_start_without_its_registers(single, tmp_path, closing):
    decree("register", "set", "colour", "red", "--endpoints", single.nodes[0].endpoint)
    save(single.nodes[0], tmp_path / "file")
    assert "use it as it is" in decree("snapshot", "convert", tmp_path / "file", tmp_path / "lacking", status=64)
    again = restored(tmp_path / "again", [tmp_path / "file"])
    closing(again)
    node, file = again.nodes[0], tmp_path / "again/n1/base.registers"
    file.rename(tmp_path / "registers")
    file.symlink_to(file)
    again.start()
    assert node.wait() == 74 and f"cannot read '{file}': {os.strerror(errno.ELOOP)}" in node.text_of_log()
    file.unlink()
    file.touch()
    again.start()
    assert node.wait() == 74 and f"'{file}' is incomplete" in node.text_of_log()
    (tmp_path / "registers").rename(file)
    again.started()
    assert "red" in decree("register", "get", "colour", "--endpoints", node.endpoint)


def test_damage_is_named_with_its_place(tmp_path):
    data = native_snapshot({b"key/%03d" % i: VALUE for i in range(100)})
    (tmp_path / "file").write_bytes(data)
    told = json.loads(decree("snapshot", "status", tmp_path / "file", "--json"))
    assert told["totalKey"] == 100 and told["totalSize"] == len(data) and told["sha256"] == data[-32:].hex()
    assert "| REVISION |" in decree("snapshot", "status", tmp_path / "file", "-w", "table")
    fields = decree("snapshot", "status", tmp_path / "file", "-w", "fields").splitlines()
    assert fields[0] == f'"Hash" : {told["hash"]}' and fields[3] == f'"Size" : {told["totalSize"]}'
    damaged = tmp_path / "damaged"
    for bad, text in [(data[:50000] + b"?" + data[50001:], "a checksum is wrong, in the part that begins at byte 33"),
                      (data[:40000], "it ends here, and should go on, in the part that begins at byte 33"),
                      (data[:-32], "SHA-256 checksum at its end is missing"),
                      (data[:-1] + bytes([data[-1] ^ 1]), "SHA-256 checksum at its end is wrong"),
                      (data[:-32] + bytes(512) + data[-32:], "there is more behind its end")]:
        damaged.write_bytes(bad)
        for line in (["snapshot", "status", damaged],
                     ["snapshot", "restore", damaged, "--data", tmp_path / "none", "--name", "n1"]):
            assert text in decree(*line, status=78)
    damaged.write_bytes(b"no snapshot at all")
    assert "is not a snapshot of decree" in decree("snapshot", "status", damaged, status=64)
    assert "No such file" in decree("snapshot", "status", tmp_path / "nothing", status=74)
    assert not (tmp_path / "none").exists()


@pytest.mark.thorough
def test_what_transfers_do_to_a_file(single, tmp_path):
    node = single.nodes[0]
    node.client.put(b"key", b"needle")
    file = tmp_path / "file"

    def status(contents, status=0):
        file.write_bytes(contents)
        return decree("snapshot", "status", file, "--native", "--json", status=status)

    for sound, endings in ((native_snapshot({b"key": b"needle"}), []),
                           (save(node, file), [bytes(480), bytes(512), b" " * 512, b" " * 4096, b"Snapshot saved\n" * 99])):
        numbers = status(sound)
        for ending in (b"\n", b"\r\n", *endings):
            assert status(sound + ending) == numbers
            assert "damaged" in status(sound.replace(b"needle", b"noodle") + ending, 78)
        status(sound[:-1], 78)
        file.write_bytes(sound + b"\n")
        decree("snapshot", "restore", file, "--data", tmp_path / f"restored{len(endings)}")

    for name, pack in (("gzip", gzip.compress), ("xz", lzma.compress), ("bzip2", bz2.compress)):
        assert f"packed with {name};" in status(pack(sound), 64)
    file.write_bytes(sound)
    for name in ("zip", "tar"):
        packed = shutil.make_archive(tmp_path / "packed", name, tmp_path, file.name)
        assert f"packed with {name};" in decree("snapshot", "restore", packed, "--data", tmp_path / "none", status=64)


@pytest.mark.parametrize("way, options, leap", [
    ("restore", [], None), ("recover", [], None),
    *thorough(("restore", ["--bump-revision", "1000", "--mark-compacted"], 1000), ("recover", ["--bump-revision", "7"], 7),
              ("recover", ["--bump-revision", "0"], 0), ("force", [], None))])
def test_no_revision_is_used_twice(single, tmp_path, way, options, leap):
    node = single.nodes[0]
    for i in range(10):
        node.client.put(b"a", b"%d" % i)
    save(node, tmp_path / "file")
    assert node.terminate() == 0
    begun = clock_revision()
    if way == "restore":
        shutil.rmtree(node.data)
        decree("snapshot", "restore", tmp_path / "file", "--name", "n1", "--cluster", single.spec, "--data", node.data, *options)
    elif way == "recover":
        decree("recover", "--data", node.data, *options)
    node.start(single.spec, ["--force-new-cluster"] * (way == "force"))
    wait_until(lambda: has_leader(node), 60, "the new cluster serves")
    now = node.client.range(b"a", timeout=20)
    if leap is None:
        assert begun <= now.header.revision <= clock_revision() < 2**53
        leap = now.header.revision - 11
    assert now.header.revision == 11 + leap and now.kvs[0].value == b"9" and now.kvs[0].mod_revision == 11
    with pytest.raises(Exception, match="compacted") if leap else contextlib.nullcontext():
        node.client.range(b"a", revision=10, timeout=20)
    assert node.client.put(b"a", b"10", timeout=20).header.revision == 12 + leap
    node.kill()
    assert single.started().nodes[0].client.range(b"a", timeout=20).header.revision == 12 + leap


def restore_folders(cluster, source, *options):
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        shutil.rmtree(node.data)
        decree("snapshot", "restore", source, "--name", node.name, "--cluster", cluster.spec, "--data", node.data, *options)


def restore(cluster, source, *options):
    restore_folders(cluster, source, *options)
    return cluster.started()


def test_further_restores_use_no_revision_again(cluster, tmp_path):
    node, seen = cluster.nodes[0], []
    for name in "sun", "mon":
        seen.append(node.client.put(b"lock", name.encode()).header.revision)
        save(node, tmp_path / name)
    for name in "mon", "sun", "sun", "leapt", "leapt":
        restore(cluster, tmp_path / name)
        seen += [each.client.put(b"lock", name.encode(), timeout=20).header.revision for each in cluster.nodes]
        assert seen[-4] < seen[-3] == seen[-1] - 2, "the revision rises, and leaps only once"
        assert len({each.client.hash_kv(seen[-3]).hash for each in cluster.nodes}) == 1
        if not (tmp_path / "leapt").exists():
            save(node, tmp_path / "leapt")
    for each in cluster.nodes:
        assert each.terminate() == 0
    assert cluster.started().nodes[1].client.put(b"lock", b"restarted", timeout=20).header.revision == seen[-1] + 1


def test_a_second_recovery_uses_no_revision_again(single):
    node, seen = single.nodes[0], []
    assert node.terminate() == 0
    shutil.copytree(node.data, node.data + ".copy")
    for _ in range(2):
        shutil.rmtree(node.data)
        shutil.copytree(node.data + ".copy", node.data)
        decree("recover", "--data", node.data)
        seen.append(single.started().nodes[0].client.put(b"a", b"1", timeout=20).header.revision)
        node.kill()
    assert seen[0] < seen[1]


def test_watches_that_come_before_the_leap(make_cluster, tmp_path):
    """With authentication on, a member opens watches while it waits for the other founders. One watch is up to date with the
    snapshot. The other one has seen a revision that the snapshot lacks."""
    cluster = make_cluster(3).with_tls().started()
    node, flags = cluster.nodes[0], ["--endpoints", cluster.nodes[0].endpoint, *cluster.tls_flags]
    last = node.client.put(b"a", b"1").header.revision
    for words in "user add root:secret", "user grant-role root root", "auth enable", f"snapshot save {tmp_path}/file":
        decree(*words.split(), *flags)
    restore_folders(cluster, tmp_path / "file")
    cluster.start(node)
    wait_until(lambda: has_leader(node) is False, 60, "the first member answers")

    def watch(revision):
        call = node.client.channel.stream_stream("/etcdserverpb.Watch/Watch", rpc.messages.WatchRequest.SerializeToString,
                                                 rpc.messages.WatchResponse.FromString)
        answers = call(iter([rpc.messages.WatchRequest(create_request={"key": b"a", "start_revision": revision})]), timeout=120)
        assert next(answers).header.revision == last
        return answers
    fresh, resumed = watch(0), watch(last + 2)
    cluster.start(*cluster.nodes[1:])
    cluster.wait_for_leader(60)
    revision = node.client.put(b"a", b"2").header.revision
    assert next(fresh).events[0].kv.mod_revision == revision
    assert next(resumed).compact_revision == revision - 1
    fresh.cancel()
    resumed.cancel()


@pytest.mark.direct  # It is about files and a clock, which no proxy touches.
@pytest.mark.parametrize("way", ["restore", "recover"])
@pytest.mark.parametrize("has_leapt, seconds_back", [(True, 3600), (False, 30 * 365 * 86400)])
def test_no_leap_to_a_clock_that_was_set_back(single, tmp_path, way, has_leapt, seconds_back):
    node = single.nodes[0]
    if has_leapt:
        node.kill()
        decree("recover", "--data", node.data)
        single.started()
    node.client.put(b"a", b"1", timeout=20)
    save(node, tmp_path / "file")
    node.kill()
    (tmp_path / "clock").write_text(str(-seconds_back))
    words = ["recover", "--data", node.data] if way == "recover" else ["snapshot", "restore", "file", "--data=new"]

    def at_wrong_time(*more):
        return subprocess.run([DECREE, *words, *more], cwd=tmp_path, capture_output=True, text=True, timeout=60,
                              env=dict(os.environ, LD_PRELOAD=need_preload("WRONG_CLOCK"), WRONG_CLOCK_FILE="clock"))

    refused = at_wrong_time()
    assert refused.returncode == 64 and "Set the clock" in refused.stderr and "--bump-revision" in refused.stderr
    if not has_leapt:
        (tmp_path / "clock").write_text("0")
    assert at_wrong_time(*["--bump-revision=1000"] * has_leapt).returncode == 0


def test_a_leap_always_marks_the_history_as_compacted(tmp_path):
    for options in (["--mark-compacted=false"], ["--bump-revision", "0", "--mark-compacted"], ["--bump-revision", "x"],
                    ["--bump-revision"]):
        decree("snapshot", "restore", tmp_path / "file", "--data", tmp_path / "none", *options, status=64)


def snapshot_with(revision=10, lease_stamp=0, auth_revision=2, version=2):
    """Returns a snapshot with one key and these counters, in the format of snapshot.h."""
    return of_records([b"\4\11\1a\3" + varint(version) + b"\1b"], revision, 10, lease_stamp, auth_revision)


@pytest.mark.parametrize("counter", ["revision", "lease_stamp", "auth_revision", "version"])
def test_no_cluster_begins_with_a_counter_that_cannot_grow(tmp_path, counter):
    file = tmp_path / "file"
    file.write_bytes(snapshot_with(**{counter: (1 << 61) + 1}))
    assert "no room to grow" in decree("snapshot", "restore", file, "--data", tmp_path / "new", status=64)
    file.write_bytes(snapshot_with(**{counter: 1 << 61}))
    decree("snapshot", "restore", file, "--data", tmp_path / "new", "--bump-revision", 0)


def test_as_etcd_calls_it(single, tmp_path, closing):
    node = single.nodes[0]
    node.client.put(b"a", b"1")
    save(node, tmp_path / "file")
    again = Cluster(tmp_path, 1)
    closing(again)
    url = f"http://{again.nodes[0].peer}"
    decree("snapshot", "restore", tmp_path / "file", "--name", "n1", "--initial-cluster", f"n1={url}",
           "--initial-advertise-peer-urls", url, "--data-dir", again.nodes[0].data)
    assert again.started().nodes[0].client.range(b"a", timeout=20).count == 1


@pytest.mark.direct  # A proxy may pass no call to such a member.
def test_a_member_without_a_quorum_is_saved_only_on_request(cluster, tmp_path):
    survivor, file = cluster.nodes[1], tmp_path / "file"
    before = save(survivor, file)
    survivor.client.put(b"a", b"1")
    for node in cluster.nodes[::2]:
        node.kill()
    assert "--without-quorum" in decree("snapshot", "save", file, "--endpoints", survivor.endpoint, status=69)
    done = subprocess.run(["etcdctl", "--endpoints", survivor.endpoint, "snapshot", "save", file], capture_output=True, text=True,
                          env=dict(os.environ, ETCDCTL_API="3"), timeout=120)
    assert done.returncode != 0 and "--without-quorum" in done.stderr
    assert file.read_bytes() == before
    save(survivor, file, "--without-quorum")
    assert json.loads(decree("snapshot", "status", file, "--json"))["revision"] == 2


def test_an_emptied_store_does_not_replace_its_snapshot(make_cluster, tmp_path):
    real, emptied = (make_cluster(1).started().nodes[0] for _ in range(2))
    file = tmp_path / "file"
    save(real, file)
    real.client.put(b"a", b"1")
    before = save(real, file)
    for _ in range(5):
        assert "move that file away" in decree("snapshot", "save", file, "--endpoints", emptied.endpoint, status=74)
        emptied.client.put(b"a", b"1")
    assert "move that file away" in decree("snapshot", "save", file, "--endpoints", emptied.endpoint, status=74)
    assert file.rename(tmp_path / "away").read_bytes() == before
    save(emptied, file)


@pytest.mark.parametrize("options", [[], ["--rotate=file*", "--keep=2"]], ids=["plain", "rotate"])
def test_a_job_saves_to_one_name_through_restores_and_recoveries(single, tmp_path, options):
    node, file = single.nodes[0], tmp_path / "file"

    def job():
        node.client.put(b"a", b"1", timeout=20)
        save(node, file, *options)

    def recover(folder):
        node.kill()
        if folder != node.data:
            shutil.rmtree(node.data)
            os.rename(folder, node.data)
        decree("recover", "--data", node.data)
        single.started()

    def is_refused():
        before = file.read_bytes()
        decree("snapshot", "save", file, "--endpoints", node.endpoint, *options, status=74)
        return file.read_bytes() == before

    job()
    shutil.copy(file, tmp_path / "older")
    for bump in [], ["--bump-revision", 0]:
        restore(single, file, *bump)
        decree("compact", node.client.put(b"a", b"2", timeout=20).header.revision, "--endpoints", node.endpoint)
        assert node.terminate() == 0
        single.started()
        job()
        job()
    recover(node.data)
    job()
    assert node.terminate() == 0
    shutil.copytree(node.data, node.data + ".behind")
    single.started()
    job()
    recover(node.data + ".behind")
    assert is_refused(), "the file has a write that the survivor lacks"
    restore(single, tmp_path / "older")
    assert is_refused(), "the file has writes that the older one lacks"


def test_a_file_that_names_no_cluster_is_replaced_by_its_own_history(make_cluster, tmp_path):
    own, other = (make_cluster(1).started().nodes[0] for _ in range(2))
    file = tmp_path / "file"
    own.client.put(b"a", b"own")
    etcdctl(own.endpoint, "snapshot", "save", str(file))
    for node in other, other, own:
        node.client.put(b"a", b"later")
    assert "names no cluster" in decree("snapshot", "save", file, "--endpoints", other.endpoint, status=74)
    file.write_bytes(gzip.compress(save(own, file)))
    assert "cannot be read" in decree("snapshot", "save", file, "--endpoints", other.endpoint, status=74)
    file.write_bytes(b"")
    save(other, file)


def test_what_can_not_be_saved(single, tmp_path):
    file = tmp_path / "file"
    decree("snapshot", "save", file, "--endpoints", f"127.0.0.1:{free_ports(1)[0]}", status=69)
    decree("snapshot", "save", tmp_path / "no" / "such", "--endpoints", single.endpoints, status=74)
    assert "name one endpoint" in decree("snapshot", "save", file, "--endpoints", single.endpoints + ",127.0.0.1:1", status=64)
    decree("snapshot", "save", status=64)
    decree("snapshot", status=64)
    decree("snapshot", "keep", file, status=64)
    assert os.listdir(tmp_path) == ["cluster0"]
    for part in ([], ["save"], ["status"], ["restore"], ["convert"]):
        assert "Usage:" in decree("snapshot", *part, "--help")


def test_the_fallback_with_the_highest_revision_is_saved(make_cluster, tmp_path):
    behind, ahead = (make_cluster(1).started().nodes[0] for _ in range(2))
    ahead.client.put(b"key", b"needle")
    silent = f"127.0.0.1:{free_ports(1)[0]}"
    save_as = ["snapshot", "save", tmp_path / "file", "--endpoints"]
    decree(*save_as, silent, "--fallback", silent, status=69)
    decree(*save_as, silent, "--fallback", ",".join((behind.endpoint, silent, ahead.endpoint, behind.endpoint)))
    assert b"needle" in (tmp_path / "file").read_bytes()
    (tmp_path / "file").unlink()
    decree(*save_as, behind.endpoint, "--fallback", ahead.endpoint)
    assert b"needle" not in (tmp_path / "file").read_bytes()


def test_a_named_pipe_stays_open_for_the_fallback(single, tmp_path):
    pipe, silent = tmp_path / "pipe", f"127.0.0.1:{free_ports(1)[0]}"
    os.mkfifo(pipe)
    with subprocess.Popen([DECREE, "snapshot", "save", pipe, "--endpoints", silent, "--fallback", single.endpoints]) as process:
        try:
            data = pipe.read_bytes()
            assert data[-32:] == hashlib.sha256(data[:-32]).digest()
            assert process.wait(60) == 0
        finally:
            process.kill()


def test_rotation_warns_of_a_file_outside_its_pattern(make_cluster, tmp_path):
    node = make_cluster(1).started().nodes[0]
    for name in ("backup", "db-1"):
        words = [DECREE, "snapshot", "save", tmp_path / name, "--rotate=db-*", "--keep=2", "--endpoints", node.endpoint]
        done = subprocess.run(words, timeout=120, capture_output=True, text=True, check=True)
        assert ("does not match --rotate" in done.stderr) == (name == "backup")


def test_rotation_reads_what_stays_and_trusts_no_date(make_cluster, tmp_path):
    node = make_cluster(1).started().nodes[0]

    def save(name):
        node.client.put(b"key", b"needle")
        decree("snapshot", "save", tmp_path / name, "--rotate=db-*", "--keep=2", "--endpoints", node.endpoint)
        return " ".join(sorted(file.name for file in tmp_path.glob("db-*")))

    assert [save("db-1"), save("db-2")][-1] == "db-1 db-2"
    (tmp_path / "db-2").write_bytes((tmp_path / "db-2").read_bytes().replace(b"needle", b"noodle"))
    assert save("db-3") == "db-1 db-2 db-3"
    assert save("db-4") == "db-3 db-4"
    os.utime(tmp_path / "db-4", (0, 0))
    assert "db-4" in save("db-5")


def test_rotation_leaves_the_snapshots_of_another_cluster(make_cluster, tmp_path):
    """The second cluster has later revisions than the first, so only its identity tells them apart."""
    old, new = (make_cluster(1).started().nodes[0] for _ in range(2))

    def save(node, name, keep):
        node.client.put(b"key", name.encode())
        decree("snapshot", "save", tmp_path / name, "--rotate=db-*", f"--keep={keep}", "--endpoints", node.endpoint)
        return " ".join(sorted(file.name for file in tmp_path.glob("db-*")))

    for _ in range(5):
        new.client.put(b"key", b"value")
    assert [save(old, f"db-{number}", 2) for number in (1, 2, 3)][-1] == "db-2 db-3"
    assert [save(new, f"db-{number}", 1) for number in (4, 5, 6)][-1] == "db-2 db-3 db-6"
    assert save(old, "db-7", 2) == "db-3 db-6 db-7"
    decree("snapshot", "restore", tmp_path / "db-7", "--data", tmp_path / "restored")
    decree("snapshot", "save", tmp_path / "db-by-hand", "--endpoints", old.endpoint)
    assert [save(new, f"db-{number}", 1) for number in (8, 9)][-1] == "db-3 db-7 db-9 db-by-hand"


@pytest.mark.thorough
def test_rotation_leaves_the_damaged_snapshots_of_another_cluster(make_cluster, tmp_path):
    """db-1 has only a wrong checksum, and can still be restored. Nobody knows whose db-0 and db-2 are."""
    old, new = (make_cluster(1).started().nodes[0] for _ in range(2))

    def save(node, name, keep):
        node.client.put(b"key", b"needle")
        decree("snapshot", "save", tmp_path / name, "--rotate=db-*", f"--keep={keep}", "--endpoints", node.endpoint)
        return " ".join(sorted(file.name for file in tmp_path.glob("db-*")))

    assert [save(old, f"db-{number}", 3) for number in (0, 1, 2)][-1] == "db-0 db-1 db-2"
    (tmp_path / "db-0").write_bytes((tmp_path / "db-0").read_bytes().replace(b"decreeCluster", b"decreeBluster"))
    (tmp_path / "db-1").write_bytes((tmp_path / "db-1").read_bytes().replace(b"needle", b"noodle"))
    (tmp_path / "db-2").write_bytes(bytes(8192) + (tmp_path / "db-2").read_bytes()[8192:])
    assert [save(new, f"db-{number}", 1) for number in (3, 4, 5)][-1] == "db-0 db-1 db-2 db-5"
    assert save(old, "db-6", 1) == "db-0 db-2 db-5 db-6"


def test_rotation_does_not_overwrite_a_snapshot_that_has_to_stay(make_cluster, tmp_path):
    old, new = (make_cluster(1).started().nodes[0] for _ in range(2))
    file = tmp_path / "db-monday"

    def save(node):
        node.client.put(b"key", b"value")
        before = file.read_bytes()
        done = subprocess.run([DECREE, "snapshot", "save", file, "--rotate=db-*", "--keep=7", "--endpoints", node.endpoint],
                              timeout=120, capture_output=True, text=True)
        assert done.returncode == (74 if file.read_bytes() == before else 0), done.stderr
        assert not list(tmp_path.glob("*.part"))
        return done.stderr

    file.touch()
    assert [save(old), save(old)] == ["", ""]
    assert "is not replaced, because it is of another cluster" in save(new)
    (tmp_path / "db-monday.keep").touch()
    assert "is not replaced, because a file with the ending .keep" in save(old)

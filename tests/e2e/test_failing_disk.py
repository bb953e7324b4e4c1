# SPDX-License-Identifier: MIT
"""test_failing_disk.py -- disks that fail their syncs or reads, and file systems that lack something; see failing_disk.c."""
import contextlib
import errno
import json
import os
import pathlib
import re
import subprocess

import pytest

import rpc
from marks import thorough
from needs import need_preload
from nodes import DECREE
from ports import free_ports
from test_refusals import expect_row
from test_slab_files import ALL, SMALL_JOURNAL, compact, fill, slab_bytes, slab_files, values
from wait import wait_until

EXT4, FUSE, BTRFS, OVERLAYFS = "0xef53", "0x65735546", "0x9123683e", "0x794c7630"


def start(cluster, *arguments, **variables):
    node = cluster.nodes[0]
    node.serve("--name", node.name, "--cluster", cluster.spec, *arguments, LD_PRELOAD=need_preload("FAILING_DISK"), **variables)
    return node


def serve(make_cluster, *arguments, **variables):
    cluster = make_cluster(1)
    node = start(cluster, *arguments, **variables)
    cluster.wait_for_leader()
    node.client.put(b"before", b"x", timeout=60)
    return cluster, node


@pytest.mark.parametrize("magic, number", [
    (EXT4, errno.ENODATA), (FUSE, errno.ENOLINK), *thorough((EXT4, errno.ETIMEDOUT), (EXT4, errno.EINVAL))])
def test_each_error_of_the_journal_ends_the_member(make_cluster, tmp_path, magic, number):
    cluster, node = serve(make_cluster, DISK_MAGIC=magic, DISK_TRIGGER=str(tmp_path / "fail"), DISK_FILES=".journal")
    (tmp_path / "fail").write_text(str(number))
    with pytest.raises(rpc.Failure):
        node.client.put(b"after", b"y", timeout=60)
    assert node.wait() == 74
    assert f"journal_sync_failed errno={number} " in node.text_of_log()
    cluster.started()
    assert node.client.range(b"before", timeout=60).kvs[0].value == b"x"


def test_the_last_line_of_a_log_in_json_is_json(make_cluster, tmp_path):
    node = start(make_cluster(1), "--log-format=json", f"--log-outputs=stderr,{tmp_path}/copy",
                 DISK_MAGIC=EXT4, DISK_TRIGGER=str(tmp_path / "fail"), DISK_FILES=".journal")
    wait_until(lambda: '"event":"serving"' in node.text_of_log(), 60, "it serves")
    (tmp_path / "fail").write_text(str(errno.EIO))
    with pytest.raises(rpc.Failure):
        node.client.put(b"after", b"y", timeout=60)
    assert node.wait() == 74
    for text in node.text_of_log(), (tmp_path / "copy").read_text():
        lines = [json.loads(line) for line in text.splitlines() if not line.startswith("ready ")]
        assert any(line["event"] == "ended" and "the last writes may be lost" in line["reason"] for line in lines), text


def put_much(node):
    """Makes the member write another segment and a checkpoint."""
    for _ in range(8):
        node.client.put(b"large", bytes(500_000), timeout=60)


@pytest.mark.parametrize("file", ["segment.new", "checkpoint.new", "/n1"])
def test_a_failed_sync_of_another_file_or_the_folder_ends_it_too(make_cluster, tmp_path, file):
    _, node = serve(make_cluster, "--journal-bytes", "1048576", DISK_TRIGGER=str(tmp_path / "fail"), DISK_FILES=file)
    (tmp_path / "fail").write_text(str(errno.ENODATA))
    with pytest.raises(rpc.Failure):
        for _ in range(20):
            put_much(node)
    assert node.wait() == 74
    assert f"journal_sync_failed errno={errno.ENODATA} " in node.text_of_log()


def test_an_exhausted_quota_only_delays_a_checkpoint(make_cluster, tmp_path):
    _, node = serve(make_cluster, "--journal-bytes", "1048576", DISK_TRIGGER=str(tmp_path / "fail"), DISK_FILES="checkpoint.new")
    (tmp_path / "fail").write_text(str(errno.EDQUOT))
    put_much(node)
    wait_until(lambda: f"checkpoint_failed errno={errno.EDQUOT} " in node.text_of_log(), 60, "the checkpoint fails")
    node.client.put(b"after", b"y", timeout=60)
    assert node.terminate() == 0


@pytest.mark.parametrize("magic, name", [(FUSE, "fuse"), *thorough((OVERLAYFS, "overlayfs"), ("0x12345", "0x12345"))])
def test_each_put_is_synced_where_direct_writes_may_not_be_durable(make_cluster, tmp_path, magic, name):
    syncs = tmp_path / "syncs"
    _, node = serve(make_cluster, DISK_MAGIC=magic, DISK_SYNCS=str(syncs))
    before = syncs.stat().st_size
    for _ in range(20):
        node.client.put(b"k", b"v", timeout=60)
    assert syncs.stat().st_size >= before + 20
    assert f"journal_writes way=cached file_system={name} " in node.text_of_log()


def test_the_log_names_direct_writes(make_cluster):
    _, node = serve(make_cluster, DISK_MAGIC=EXT4)
    assert "journal_writes way=direct file_system=ext4" in node.text_of_log()


def test_a_failed_sync_ends_a_synod(tmp_path):
    """The node of a synod ends when a sync fails. Its peers never answer, so it keeps proposing, and syncs each ballot."""
    own, *others = (f":{port}" for port in free_ports(3))
    with subprocess.Popen([DECREE, "synod", f"-self={own}", f"-others={','.join(others)}", f"-path={tmp_path}/data", "-first=tea",
                           "-timeout=0", "--json"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env=dict(os.environ, LD_PRELOAD=need_preload("FAILING_DISK"),
                                   DISK_TRIGGER=str(tmp_path / "fail"))) as process:
        try:
            assert process.stdout.readline()
            (tmp_path / "fail").write_text(str(errno.ENODATA))
            assert os.strerror(errno.ENODATA) in process.communicate(timeout=60)[0]
        finally:
            process.kill()
    assert process.returncode == 74


@pytest.mark.thorough
def test_a_file_system_without_shared_mappings_serves(make_cluster):
    cluster, node = serve(make_cluster, *SMALL_JOURNAL, DISK_MAPS="private")
    fill(cluster)
    assert values(node) == ALL
    node.kill()
    start(cluster, DISK_MAPS="private")
    cluster.wait_for_leader()
    assert values(node) == ALL and "damaged" not in node.text_of_log()


def test_a_file_system_without_any_mappings_is_refused_by_name(make_cluster):
    node = start(make_cluster(1), DISK_MAPS="none", DISK_MAGIC=FUSE)
    expect_row(node)
    assert "(fuse) cannot map files into memory: " + os.strerror(errno.ENODEV) in node.text_of_log()
    assert not os.path.exists(node.data)


def test_a_mapping_without_memory_does_not_blame_the_file_system(make_cluster):
    node = start(make_cluster(1), DISK_MAPS="nomem")
    expect_row(node)
    assert os.strerror(errno.ENOMEM) + "; free memory" in node.text_of_log() and "file system" not in node.text_of_log()


@pytest.mark.thorough
def test_a_slab_file_that_cannot_be_opened_is_no_damage(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.kill()
    for number in errno.EACCES, errno.EMFILE, errno.ESTALE:
        os.truncate(node.log, 0)
        expect_row(start(cluster, DISK_OPENS=str(number)))
        assert f"{slab_files(node.data)[0]}: {os.strerror(number)}" in node.text_of_log()
        assert "damaged" not in node.text_of_log()
    cluster.started()
    assert values(node) == ALL


def test_a_read_error_is_no_damage_and_ends_with_its_cause(make_cluster, tmp_path):
    trigger = tmp_path / "fail"
    cluster, node = serve(make_cluster, *SMALL_JOURNAL, DISK_READS=str(trigger))
    path = slab_files(fill(cluster).data)[0]
    whole = path.read_bytes()
    trigger.write_text(str(errno.ESTALE))
    os.truncate(path, 2 << 20)  # Truncate the file, because that is the only way to get SIGBUS from an existing mapping.
    with pytest.raises(rpc.Failure, match="the disk of this member has failed to read a file"):
        values(node)
    assert re.search(f"slab_unreadable path={path} .* errno={errno.ESTALE} ", node.text_of_log())
    # Append the missing part instead of rewriting the file, so that the keys at its beginning stay readable.
    with open(path, "ab") as file:
        file.write(whole[2 << 20:])
    trigger.unlink()
    wait_until(lambda: "info checkpoint " in node.text_of_log().partition("slab_read_again")[2], 60, "the file is replaced")
    assert values(node) == ALL

    node.kill()
    trigger.write_text(str(errno.EIO))
    expect_row(start(cluster, DISK_READS=str(trigger)))
    assert "damaged" not in node.text_of_log()
    cluster.started()
    assert values(node) == ALL


@pytest.mark.thorough
def test_a_member_whose_start_could_not_read_its_keys_continues_without_its_peer(make_cluster, tmp_path):
    trigger = tmp_path / "fail"
    cluster = make_cluster(2, SMALL_JOURNAL).started()
    node = fill(cluster)
    for each in cluster.nodes:
        each.kill()
    trigger.write_text(str(errno.EIO))
    start(cluster, DISK_READS=str(trigger))
    wait_until(lambda: "slab_unreadable" in node.text_of_log(), 60, "the start cannot read the keys")
    trigger.unlink()

    def reads():
        with contextlib.suppress(rpc.Failure):
            return node.client.range(b"k000", serializable=True).kvs
    wait_until(reads, 60, "the member has its keys again")
    assert "damaged" not in node.text_of_log()


def test_a_member_serves_while_its_file_system_does_not_tell_its_free_space(make_cluster, tmp_path):
    gate = tmp_path / "gate"
    _, node = serve(make_cluster, DISK_SPACE=str(gate))
    os.mkfifo(gate)
    with open(gate, "w"):  # This open() returns once the member is blocked in statvfs().
        put_much(node)
        assert node.client.range(b"before", timeout=60).kvs
        gate.unlink()
    assert node.terminate() == 0


@pytest.mark.parametrize("disk", [{"DISK_MAGIC": BTRFS}, *thorough({"DISK_MAGIC": OVERLAYFS, "DISK_NOCOW": "1"})])
def test_on_btrfs_space_is_freed_by_rewrites_and_not_by_holes(make_cluster, disk):
    _, node = serve(make_cluster, *SMALL_JOURNAL, **disk)
    for number in range(70):
        node.client.put(b"%d/%d" % (number % 5, number), bytes(1_000_000), timeout=60)
    compact(node, node.client.delete(b"1/", b"5/").header.revision)
    wait_until(lambda: slab_bytes(node.data) < 2 * 14_000_000 + (32 << 20), 60, "the files are within the manual's bound")
    assert node.terminate() == 0
    assert all(path.stat().st_blocks * 512 >= path.stat().st_size for path in slab_files(node.data))


@pytest.mark.thorough
def test_a_restore_without_enough_memory_says_so(make_cluster, tmp_path):
    """Memory ends in the index, in the writing of a slab file or in its mapping, depending on the limit."""
    if b"__asan_init" in pathlib.Path(DECREE).read_bytes():
        pytest.skip("a sanitizer needs more memory than the limits")
    node, saved, messages = make_cluster(1).started().nodes[0], tmp_path / "saved", rpc.messages
    for batch in range(600):
        puts = [dict(request_put=dict(key=b"%04d%04d" % (batch, number) * 125)) for number in range(128)]
        node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, 60)
    subprocess.run([DECREE, "snapshot", "save", saved, "--endpoints", node.endpoint], check=True, timeout=120)

    def is_restored(mib, maps):
        data = tmp_path / f"{maps}-{mib}"
        done = subprocess.run(["prlimit", f"--data={mib << 20}", DECREE, "snapshot", "restore", saved, "--data", data],
                              env=dict(os.environ, LD_PRELOAD=need_preload("FAILING_DISK"), DISK_MAPS=maps),
                              capture_output=True, text=True, timeout=60)
        assert done.returncode == 0 or (done.returncode == 75 and "memory" in done.stderr and not slab_files(data)), done.stderr
        return done.returncode == 0

    assert not is_restored(64, "nomem")
    assert next(mib for mib in range(10, 64) if is_restored(mib, "private")) > 10

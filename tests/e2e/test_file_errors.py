# SPDX-License-Identifier: MIT
"""test_file_errors.py -- only a wrong checksum is damage: each file operation of a member fails in turn; see file_errors.c.

By default each operation gets one of the errors, and reads get EIO too. With DECREE_TEST_ALL_ERRORS=1 each gets all of them.
"""
import errno
import os
import pathlib
import re
import resource
import shutil
import socket
import subprocess
import zlib

import pytest

import rpc
from etcd_files import put, snapshot_of
from needs import need_preload
from nodes import DECREE
from test_backup import follower  # noqa: F401
from test_checkpoint import compact
from test_snapshot import decree
from wait import wait_until

ERRORS = [errno.EIO, errno.EACCES, errno.ENOSPC, errno.ENOMEM, errno.EMFILE]
FLAGS = ["--journal-bytes", str(5 << 20), "--cached-writes"]
# The values of these keys are so large that they cause a checkpoint with a slab file.
LARGE = [b"large/%d" % number for number in range(7)]


def value_of(key):
    return key.ljust(900_000 if key.startswith(b"large") else 10, b".")


class Member:
    """The first node of a cluster, which runs with file_errors.c preloaded."""

    def __init__(self, cluster, folder):
        self.cluster, self.node = cluster, cluster.nodes[0]
        self.fault, self.list, self.lost = folder / "fault", folder / "list", folder / "lost"
        self.number = None
        self.keys = set()  # the keys whose puts were acknowledged

    def start(self, operation=None, number=None):
        self.number = number
        if operation:
            self.fault.write_text(f"{number} {operation}\n")
        open(self.node.log, "w").close()
        self.node.client.close()
        self.node.serve("--name", self.node.name, "--cluster", self.cluster.spec, *FLAGS, LD_PRELOAD=need_preload("FILE_ERRORS"),
                        FILES_FOLDER=self.node.data, FILES_LIST=str(self.list), FILES_FAULT=str(self.fault),
                        FILES_LOST=str(self.lost))
        return self.logs(" serving ")

    def names_cause(self):
        return self.number is not None and os.strerror(self.number) in self.node.text_of_log()

    def logs(self, text):
        """Waits until the member logs this text. Returns False if it ends, or reports the injected error instead."""
        wait_until(lambda: text in self.node.text_of_log() or self.names_cause() or not self.node.is_running(), 60,
                   f"the member logs {text!r}, or the cause of its trouble")
        return text in self.node.text_of_log() and self.node.is_running()

    def put(self, key):
        def is_settled():
            try:
                self.node.client.put(key, value_of(key), timeout=1)
                self.keys.add(key)
            except rpc.Failure:
                pass
            return key in self.keys or self.names_cause() or not self.node.is_running()
        wait_until(is_settled, 60, "the member takes a put, or names the cause of its trouble")
        return key in self.keys

    def live(self, suffix, operation=None, number=None):
        """Starts the member, writes until it makes a checkpoint, and puts one more key. Returns True if all of that has
        succeeded."""
        return (self.start(operation, number) and all(self.put(key + suffix) for key in LARGE) and
                self.logs(" checkpoint ") and self.put(b"small" + suffix))

    def check_data(self):
        found = {pair.key: pair.value for pair in self.node.client.range(b"a", b"z", timeout=60).kvs}
        assert self.keys <= found.keys() and all(value == value_of(key) for key, value in found.items())

    def files(self):
        return {path.name: zlib.crc32(path.read_bytes()) for path in pathlib.Path(self.node.data).iterdir()}


def used_member(cluster, folder):
    """Returns a member whose folder has a checkpoint, a slab file, and a later write in the journal."""
    member = Member(cluster, folder)
    cluster.arguments = FLAGS
    for peer in cluster.nodes[1:]:
        cluster.start(peer)
    assert member.live(b"/old")
    member.node.kill()
    return member


def errors_for(operation, index):
    if os.environ.get("DECREE_TEST_ALL_ERRORS"):
        return ERRORS
    return {ERRORS[index % len(ERRORS)]} | ({errno.EIO} if operation.startswith("pread") else set())


def check_error(member, operation, number):
    node = member.node
    is_unhindered = member.live(b"/new", operation, number)
    assert is_unhindered or member.names_cause(), node.text_of_log()
    assert node.process.poll() in (None, 71, 74, 75), node.text_of_log()
    node.kill()
    assert "damage" not in node.text_of_log(), node.text_of_log()
    member.fault.unlink()
    assert member.start() and "damage" not in node.text_of_log(), node.text_of_log()
    member.check_data()


def test_each_error_keeps_its_cause_and_loses_nothing(make_cluster, tmp_path):
    member = used_member(make_cluster(1), tmp_path)
    node, old_keys, failures = member.node, set(member.keys), []
    shutil.copytree(node.data, tmp_path / "used")
    member.list.touch()
    assert member.live(b"/new")
    operations = sorted(set(member.list.read_text().splitlines()))
    member.list.unlink()
    assert {"pread .journal", "pread .checkpoint", "pread members", "mmap .slabs", "pwrite .slabs", "sync ."} <= set(operations)
    for index, operation in enumerate(operations):
        for number in errors_for(operation, index):
            node.kill()
            shutil.rmtree(node.data)
            shutil.copytree(tmp_path / "used", node.data)
            member.keys = set(old_keys)
            try:
                check_error(member, operation, number)
            except AssertionError as failure:
                failures.append(f"{operation} with {errno.errorcode[number]}: {failure}")
    assert not failures, "\n\n".join(failures)


@pytest.mark.parametrize("kind", [".journal", ".checkpoint"])
def test_a_member_with_peers_waits_for_an_unreadable_file_and_repairs_a_lost_sector(make_cluster, tmp_path, kind):
    member = used_member(make_cluster(3), tmp_path)
    node, files = member.node, member.files()
    assert not member.start("pread " + kind, errno.EIO)
    assert node.wait() == 74 and member.names_cause() and "damage" not in node.text_of_log()
    assert member.files() == files

    member.fault.unlink()
    os.link(max(pathlib.Path(node.data).glob("*" + kind)), member.lost)
    member.start(number=errno.EIO)
    wait_until(lambda: " repaired " in node.text_of_log(), 60, "the peers repair the member")
    assert "data_unreadable" in node.text_of_log() and member.names_cause() and "damage" not in node.text_of_log()
    member.check_data()


def test_a_restore_succeeds_only_after_the_sync_of_each_slab_file(tmp_path):
    source, data, fault, listed = (tmp_path / name for name in ("source", "data", "fault", "list"))
    source.write_bytes(snapshot_of(key=[put(2 + i, b"%d" % i, bytes(1 << 20), 2 + i, 1) for i in range(40)]))
    command = [DECREE, "snapshot", "restore", source, "--data", data]
    environment = dict(os.environ, LD_PRELOAD=need_preload("FILE_ERRORS"), FILES_FOLDER=str(data), FILES_LIST=str(listed),
                       DECREE_MEMORY_LIMIT="128MiB")

    # Only the first file's sync fails, which the restore has postponed.
    fault.write_text(str(errno.EIO))
    failing = dict(environment, LD_PRELOAD=need_preload("FAILING_DISK"), DISK_TRIGGER=str(fault), DISK_FILES="00000001.slabs")
    failed = subprocess.run(command, env=failing, capture_output=True, text=True, timeout=120)
    assert failed.returncode == 74 and os.strerror(errno.EIO) in failed.stderr and "damage" not in failed.stderr, failed.stderr
    assert os.listdir(data) == ["base.snapshot.part"]

    listed.touch()
    subprocess.run(command, env=environment, check=True, timeout=120)
    operations = listed.read_text().splitlines()
    before = operations[:operations.index("pwrite base.snapshot.part")]
    assert before.count("sync .slabs") == before.count("create .slabs") > 1
    assert "sync ." in before[len(before) - before[::-1].index("create .slabs"):]
    assert operations.index("sync .slabs") > operations.index("mmap .slabs"), "the restore has waited for a sync"


def run_with_fault(tmp_path, folder, words, operation=None, spared=0):
    """Runs a command in which this operation fails with EIO. Returns the result, and all operations on the folder."""
    fault, listed = tmp_path / "fault", tmp_path / "list"
    fault.write_text(f"{errno.EIO} {operation}\n")
    listed.write_text("")
    environment = dict(os.environ, LD_PRELOAD=need_preload("FILE_ERRORS"), FILES_FOLDER=str(folder), FILES_LIST=str(listed),
                       FILES_FAULT=str(fault), FILES_SPARED=str(spared))
    done = subprocess.run([DECREE, *words], env=environment, capture_output=True, text=True, timeout=120)
    return done, listed.read_text().splitlines()


def assert_names_the_error(done, text=""):
    assert done.returncode == 74 and os.strerror(errno.EIO) in done.stderr and text in done.stderr, done.stderr


def test_a_restore_names_each_error_of_the_snapshot_and_of_the_registers(make_cluster, tmp_path):
    node = make_cluster(1).started().nodes[0]
    source, data = tmp_path / "saved/snapshot", tmp_path / "data"
    source.parent.mkdir()
    decree("register", "set", "colour", "red", "--endpoints", node.endpoint)
    decree("snapshot", "save", source, "--endpoints", node.endpoint)

    def restore(folder, *fault):
        shutil.rmtree(data, ignore_errors=True)
        done, operations = run_with_fault(tmp_path, folder, ["snapshot", "restore", source, "--data", data], *fault)
        assert (data / "base.snapshot").exists() == (done.returncode == 0)
        return done, operations

    operations = restore(source.parent)[1]
    for operation in "open snapshot", "pread snapshot":
        assert operation in operations
        for spared in range(operations.count(operation)):
            assert_names_the_error(restore(source.parent, operation, spared)[0], f"'{source}'")
    for call in "create", "pwrite", "sync":
        assert_names_the_error(restore(data, call + " base.registers")[0], "cannot write base.registers")


def test_a_salvage_takes_no_unreadable_slab_file_for_damage(make_cluster, tmp_path):
    node = used_member(make_cluster(1), tmp_path).node
    words = ["snapshot", "restore", node.data, "--accept-damaged-values", "--data", tmp_path / "new"]
    assert_names_the_error(run_with_fault(tmp_path, node.data, words, "mmap .slabs")[0], "cannot read a slab file")
    assert not (tmp_path / "new/base.snapshot").exists()
    done, _ = run_with_fault(tmp_path, node.data, words)
    assert done.returncode == 0 and "write_lost" not in done.stderr


def test_a_rotation_that_cannot_list_its_folder_fails_but_keeps_the_new_snapshot(make_cluster, tmp_path):
    node, folder = make_cluster(1).started().nodes[0], tmp_path / "saved"
    folder.mkdir()
    options = ["--rotate=db-*", "--keep=1", "--endpoints", node.endpoint]
    decree("snapshot", "save", folder / "db-1", *options)
    done, _ = run_with_fault(tmp_path, folder, ["snapshot", "save", folder / "db-2", *options], "opendir .")
    assert_names_the_error(done, f"cannot list '{folder}/'")
    assert sorted(os.listdir(folder)) == ["db-1", "db-2"]


def test_a_member_on_a_slow_disk_tells_systemd_how_far_it_has_read(make_cluster, tmp_path):
    cluster = make_cluster(1, FLAGS).started()
    node, address = cluster.nodes[0], f"decree-slow-disk-{os.getpid()}"

    def has_checkpoint():  # A checkpoint holds so small a store itself, and is read in pieces of 128 KiB.
        compact(node, node.client.put(b"key", bytes(500_000)).header.revision)
        return " checkpoint " in node.text_of_log()

    wait_until(has_checkpoint, 60, "a checkpoint")
    node.kill()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0" + address)
        manager.settimeout(60)
        node.serve(*FLAGS, LD_PRELOAD=need_preload("FILE_ERRORS"), FILES_FOLDER=node.data, FILES_SLOW="pread .checkpoint",
                   NOTIFY_SOCKET="@" + address)
        while not re.search(rb"STATUS=Reading the data: \d+ % of the checkpoint", state := manager.recv(1000)):
            assert b"READY=1" not in state
    assert state.startswith(b"EXTEND_TIMEOUT_USEC=")


def test_a_backup_can_neither_write_nor_delete_its_new_file(make_cluster, follower, tmp_path):  # noqa: F811
    cluster = make_cluster(1).started()
    node, fault = cluster.nodes[0], tmp_path / "fault"
    node.kill()
    fault.write_text(f"{errno.EIO} unlink 00000001.changes\n")
    follower.start(node.endpoint, LD_PRELOAD=need_preload("FILE_ERRORS"), FILES_FOLDER=str(follower.folder),
                   FILES_FAULT=str(fault))
    follower.says("trying again")
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.prlimit(follower.process.pid, resource.RLIMIT_FSIZE, (1, limits[1]))
    cluster.started()
    file = follower.folder / "00000001.changes"
    wait_until(lambda: file.exists() and file.stat().st_size == 1, 60, "the write has failed")
    resource.prlimit(follower.process.pid, resource.RLIMIT_FSIZE, limits)
    fault.unlink()
    follower.reach(node.client.put(b"a", b"1").header.revision)
    assert follower.ask("verify")[0]["sound"]

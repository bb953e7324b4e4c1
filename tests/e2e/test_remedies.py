# SPDX-License-Identifier: MIT
"""test_remedies.py -- a remedy checks first: a refusal changes no byte, and success means that the member starts."""
import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess
import zlib

import pytest

from etcd_files import database, put
from nodes import DECREE
from test_checkpoint import value_of, values
from test_slab_files import ALL, SMALL_JOURNAL, fill, flip, slab_files
from wait import wait_until


def contents(folder):
    return {path: path.is_dir() or zlib.crc32(path.read_bytes()) for path in pathlib.Path(folder).rglob("*")}


def refusal(folder, *arguments):
    """Runs a command that must fail without a change to the folder, and returns its message."""
    before = contents(folder)
    result = subprocess.run([DECREE, *arguments], capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode in (64, 74, 78), result
    assert contents(folder) == before
    return result.stderr


def refused_start(cluster, *more):
    node = cluster.nodes[0]
    return refusal(node.data, "serve", "--name", node.name, "--cluster", cluster.spec, "--listen", node.endpoint,
                   "--data", node.data, *more)


def refused_recoveries(cluster):
    folder = cluster.nodes[0].data
    return [refusal(folder, "recover", "--data", folder), refused_start(cluster, "--force-new-cluster")]


def test_a_recovery_that_finds_too_little_leaves_the_damaged_files_in_place(make_cluster):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    node.client.put(b"first", b"the beginning of the log")
    node.client.put(b"second", b"kept")
    assert node.terminate() == 0
    with open(pathlib.Path(node.data, "0000000001.journal"), "r+b") as file:
        end = file.read().index(b"the beginning of the log")
        file.seek(0)
        file.write(bytes(end))
    assert all("too little" in text for text in refused_recoveries(cluster))


def test_a_recovery_refuses_a_store_that_would_not_start(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.client.put(b"k008", b"", ignore_value=True)
    node.kill()
    path = slab_files(node.data)[0]
    whole = path.read_bytes()
    for harm in lambda: flip(node.data, b"k007"), lambda: flip(node.data, value_of(8)), path.unlink:
        harm()
        assert all(path.name in text and "--accept-damaged-values" in text for text in refused_recoveries(cluster))
        path.write_bytes(whole)
    subprocess.run([DECREE, "recover", "--data", node.data], check=True, capture_output=True, timeout=120)
    cluster.started()
    assert values(node) == ALL


@pytest.mark.parametrize("name", ["5f3a9c0e12b47d68.slabs", "member/5f3a9c0e12b47d68.slabs", "member/decree/5f3a9c0e12b47d68.slabs",
                                  "0000000007.checkpoint", "0000000001.journal.1.aside", "0000000001.journal.1.kept",
                                  "synced"])
def test_remains_of_data_are_no_new_member(make_cluster, name):
    cluster = make_cluster(1)
    path = pathlib.Path(cluster.nodes[0].data, name)
    path.parent.mkdir(parents=True)
    path.write_bytes(b"data")
    assert f"remains of a member's data, such as {path.name}" in refused_start(cluster)


@contextlib.contextmanager
def full_pipe():
    """A program that writes to it waits for ever."""
    reader, writer = os.pipe()
    with open(reader, "rb"), open(writer, "wb", buffering=0) as pipe:
        pipe.write(bytes(fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ)))
        yield pipe


def test_a_restore_marks_its_folder_first_and_a_refusal_takes_the_mark_back(make_cluster, tmp_path):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(tmp_path / "new" / "data")
    snapshot = tmp_path / "snapshot"
    restore = ["snapshot", "restore", str(snapshot), "--data", node.data, "--skip-hash-check"]
    snapshot.write_bytes(b"no snapshot" * 1000)
    refusal(tmp_path, *restore)
    os.makedirs(node.data)
    refusal(tmp_path, *restore)
    shutil.rmtree(tmp_path / "new")
    bare = database(key=[put(2, b"k", b"saved", 2, 1)])  # it has no checksum, so the restore prints a warning
    snapshot.write_bytes(bare)
    with full_pipe() as pipe, subprocess.Popen([DECREE, *restore], stderr=pipe) as process:
        try:
            wait_until(lambda: os.path.exists(os.path.join(node.data, "base.snapshot.part")), 60, "the folder is marked")
        finally:
            process.kill()
    assert "is incomplete" in refused_start(cluster)
    snapshot.write_bytes(b"no snapshot" * 1000)
    refusal(tmp_path, *restore)
    snapshot.write_bytes(bare)
    subprocess.run([DECREE, *restore], check=True, capture_output=True, timeout=120)
    cluster.started()
    assert node.client.range(b"k").kvs[0].value == b"saved"

# SPDX-License-Identifier: MIT
"""test_restored_slabs.py -- a restore writes slab files and their list, and each remedy works for such a folder."""
import pathlib
import shutil
import subprocess

import pytest

import rpc
from etcd_files import delete, put, snapshot_of
from native_files import native_snapshot
from nodes import DECREE
from test_remedies import contents, refusal, refused_recoveries, refused_start, run
from wait import wait_until

PAIRS = {b"%02d" % i: bytes([65 + i]) * 300_000 for i in range(20)}
# The identity of the cluster that release 0.3.0 restores from the test's snapshot. This release must get the same one, so
# that members restored by either release accept each other.
RELEASED_BASE = "31dd5346f8637e78cb93271877925e71c49ab138ffd1fdf2d5d7b4757b5070e5"


@pytest.fixture(scope="module")
def snapshot(tmp_path_factory):
    changes = [put(2, b"gone", b"x" * 5000, 2, 1), delete(3, b"gone")]
    changes += [put(4 + i, key, value, 4 + i, 1) for i, (key, value) in enumerate(PAIRS.items())]
    path = tmp_path_factory.mktemp("restored") / "snapshot"
    path.write_bytes(snapshot_of(key=changes))
    return path


def restore(cluster, path, *more):
    for node in cluster.nodes:
        run("snapshot", "restore", str(path), "--name", node.name, "--cluster", cluster.spec, "--data", node.data, *more)


def files(node, pattern):
    return sorted(pathlib.Path(node.data).glob(pattern))


def pairs(node):
    return {pair.key: pair.value for pair in node.client.range(b"\0", b"\0").kvs}


@pytest.mark.parametrize("source", ["etcd", "bumped", "native"])
def test_the_first_start_writes_no_value_again(make_cluster, snapshot, tmp_path, source):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    restore(cluster, snapshot, *["--bump-revision", "0"] * (source != "bumped"))
    if source == "etcd":
        assert files(node, "base.snapshot")[0].read_bytes()[-32:].hex() == RELEASED_BASE
    if source == "native":
        (tmp_path / "own").write_bytes(native_snapshot(PAIRS))
        shutil.rmtree(node.data)
        restore(cluster, tmp_path / "own", "--bump-revision", "0")
        assert files(node, "base.snapshot")[0].read_bytes()[-32:] == (tmp_path / "own").read_bytes()[-32:]
    slabs = files(node, "*.slabs")
    assert 6_000_000 < sum(path.stat().st_size for path in slabs) < 6_300_000
    assert files(node, "base.snapshot")[0].stat().st_size < 4096
    for _ in range(2):
        cluster.started()
        assert pairs(node) == PAIRS
        wait_until(lambda: files(node, "*.checkpoint"), 60, "a checkpoint has replaced the base")
        assert files(node, "*.slabs") == slabs
        assert node.terminate() == 0
    assert files(node, "base.snapshot")[0].stat().st_size == 32


def readings(path, folder):
    """Returns the results of status, convert, hashkv and restore for a snapshot."""
    folder.mkdir()
    (folder / "etcdutl").symlink_to(DECREE)
    run("snapshot", "convert", str(path), str(folder / "converted"))
    run("snapshot", "restore", str(path), "--data", str(folder / "again"))
    again = next(folder.rglob("base.snapshot"))
    return (run("snapshot", "status", str(path), "--native", "--json").stdout, (folder / "converted").read_bytes(),
            subprocess.run([folder / "etcdutl", "hashkv", path], check=True, capture_output=True).stdout,
            run("snapshot", "status", str(again), "--native", "--json").stdout)


@pytest.mark.parametrize("has_slab_files", [True, False])
def test_commands_take_a_new_base_as_the_snapshot_that_it_came_from(make_cluster, tmp_path, has_slab_files):
    """The base is the file base.snapshot that a restore writes. In release 0.3.0 it was a copy of the snapshot."""
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    (tmp_path / "own").write_bytes(native_snapshot(PAIRS if has_slab_files else {b"key": b"value"}))
    restore(cluster, tmp_path / "own", "--bump-revision", "0")
    assert bool(files(node, "*.slabs")) == has_slab_files
    before, base = contents(node.data), files(node, "base.snapshot")[0]
    assert readings(base, tmp_path / "of_base") == readings(tmp_path / "own", tmp_path / "of_snapshot")
    assert contents(node.data) == before
    for path in files(node, "*.slabs")[:1]:
        path.write_bytes(path.read_bytes().replace(b"A" * 1000, b"B" * 1000, 1))
        assert "is damaged" in refusal(node.data, "snapshot", "status", str(base))
        assert "is damaged" in refusal(node.data, "snapshot", "restore", str(base), "--data", str(tmp_path / "refused"))
        assert path.name in refusal(node.data, "snapshot", "status", shutil.copy(base, tmp_path))


@pytest.mark.parametrize("harm", ["missing", "table", "list", "sum"])
def test_damage_before_the_first_start_is_refused_and_can_be_salvaged(make_cluster, snapshot, tmp_path, harm):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    restore(cluster, snapshot, "--bump-revision", "0")
    path = files(node, "*.slabs" if harm in ("missing", "table") else "base.snapshot")[0]
    data = bytearray(path.read_bytes())
    data[{"missing": 0, "table": data.find(b"gone"), "list": -80, "sum": -1}[harm]] ^= 1
    path.unlink() if harm == "missing" else path.write_bytes(data)
    said = refused_start(cluster)
    assert path.name in said and all(path.name in text for text in refused_recoveries(cluster))
    damaged, node.data = node.data, str(tmp_path / "new")
    report = run("snapshot", "restore", damaged, "--accept-damaged-values", "--data", node.data).stderr
    cluster.started()
    found = {key: value for key, value in pairs(node).items() if key in PAIRS}
    assert "write_lost" in report if harm == "missing" else found == PAIRS


def test_a_member_that_has_never_had_a_quorum_recovers(make_cluster, snapshot):
    cluster = make_cluster(3)
    restore(cluster, snapshot)
    node = cluster.nodes[0]
    cluster.start(node)
    wait_until(lambda: "ready name=" in node.text_of_log(), 60, "the member runs")
    node.kill()
    run("recover", "--data", node.data)
    cluster.start(node)
    wait_until(lambda: node.text_of_log().count("ready name=") == 2, 60, "the member runs again")
    assert pairs(node) == PAIRS


@pytest.mark.parametrize("harm", ["checkpoint", "slabs", "all"])
def test_peers_repair_and_replace_a_restored_member(make_cluster, snapshot, harm):
    cluster = make_cluster(3)
    restore(cluster, snapshot)
    cluster.started()
    node, peer = cluster.nodes[:2]
    peer.client.put(b"later", b"kept")
    wait_until(lambda: files(node, "*.checkpoint"), 60, "a checkpoint has replaced the base")
    assert node.terminate() == 0
    if harm == "checkpoint":
        path = files(node, "*.checkpoint")[-1]
        path.write_bytes(path.read_bytes().replace(b"decreeI", b"decreeX"))
    elif harm == "slabs":
        files(node, "*.slabs")[0].unlink()
    else:
        shutil.rmtree(node.data)
        run("member", "replace", node.name, "--endpoints", peer.endpoint)
    for _ in range(2):
        cluster.start(node)
        wait_until(lambda: holds_all(node), 120, "the member has all keys")
        assert node.terminate() == 0


def holds_all(node):
    try:
        return pairs(node) == {**PAIRS, b"later": b"kept"}
    except rpc.Failure:
        return False

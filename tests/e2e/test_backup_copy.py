# SPDX-License-Identifier: MIT
"""test_backup_copy.py -- packaging/copy-backup with rclone. A folder is the storage here; tests/clients/test_s3.py has S3."""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from manual_pages import SOURCE
from missing_clients import require_clients_of
from nodes import DECREE
from test_backup import SECONDS, Follower, follower as running_follower, put  # noqa: F401
from test_snapshot import closing, decree, restored  # noqa: F401
from wait import wait_until


@pytest.fixture
def lone_cluster(make_cluster):
    require_clients_of("rclone ")
    return make_cluster(1).started()


@pytest.fixture
def node(lone_cluster):
    return lone_cluster.nodes[0]


@pytest.fixture
def backup(node, running_follower):  # noqa: F811
    running_follower.start(node.endpoint)
    running_follower.reach(put(node, b"first"))
    return running_follower


def copy(backup, status=0, to=":local:copy", **variables):
    """Returns the log of rclone, and the script's errors."""
    done = subprocess.run([SOURCE / "packaging/copy-backup", "backups", to], cwd=backup.folder.parent, text=True,
                          env=dict(os.environ, PATH=f"{os.path.dirname(DECREE)}:{os.environ['PATH']}", RCLONE_CONFIG=os.devnull,
                                   RCLONE_LOG_LEVEL="INFO", **variables), capture_output=True, timeout=300)
    assert done.returncode == status, done.stderr
    return done.stderr


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir() if path.is_file()}


def add_files(backup, node):
    backup.kill()
    backup.start(node.endpoint, "--full-every", "1s")
    wait_until(lambda: put(node, b"more") and "00000003.snapshot" in backup.log.read_text(), SECONDS, "two more snapshots")
    backup.kill()
    backup.start(node.endpoint)
    backup.reach(put(node, b"last"))


def test_a_file_may_grow_while_it_is_sent(backup, node, tmp_path):
    for _ in range(8):
        revision = put(node, b"large", os.urandom(1_000_000))
    backup.reach(revision)
    assert "ERROR" not in copy(backup, RCLONE_BWLIMIT="2M", RCLONE_BUFFER_SIZE="0")  # The follower appends each second.
    decree("backup", "verify", tmp_path / "copy")
    decree("backup", "export", tmp_path / "copy", tmp_path / "file", "--to", revision)


def test_the_copy_restores_after_each_file(backup, node, tmp_path):
    copy(backup)
    interrupted = shutil.copytree(tmp_path / "copy", tmp_path / "interrupted")
    add_files(backup, node)
    names = re.findall(r"(\S+): Copied", copy(backup))
    assert len(names) >= 6
    for name in names:
        shutil.copy(tmp_path / "copy" / name, interrupted)
        decree("backup", "export", interrupted, "/dev/null", "--to", "latest")
    assert "last" in decree("backup", "changes", interrupted)


def test_neither_damage_nor_a_new_folder_overwrites_the_copy(backup, node, tmp_path):
    copy(backup)
    before = contents(tmp_path / "copy")
    backup.kill()
    os.truncate(backup.folder / "00000001.changes", 60)
    copy(backup, 78)
    shutil.rmtree(backup.folder)
    backup.folder.mkdir()
    copy(backup, 1)
    backup.start(node.endpoint)
    backup.reach(put(node, b"second"))
    copy(backup)
    assert contents(tmp_path / "copy") == before

    backup.kill()
    shutil.rmtree(backup.folder)
    shutil.copytree(tmp_path / "copy", backup.folder)
    backup.start(node.endpoint)
    backup.reach(put(node, b"third"))
    copy(backup)
    assert "third" in decree("backup", "changes", tmp_path / "copy")
    assert len(list(tmp_path.glob("copy/later-*"))) == 1


def lose_all(backup, cluster, key, source):
    """The store is restored from `source`, or begins empty without one. Its backup begins in a new folder."""
    backup.kill()
    shutil.rmtree(backup.folder)
    node, = cluster.nodes
    node.kill()
    shutil.rmtree(node.data)
    if source is not None:
        decree("snapshot", "restore", source, "--name", node.name, "--cluster", cluster.spec, "--data", node.data)
    backup.start(cluster.started().endpoints)
    backup.reach(put(node, key))


def remarks(*words):
    return subprocess.run([DECREE, *words], capture_output=True, text=True, check=True, timeout=120).stderr


def exported(folder):
    pathlib.Path(f"{folder}-snapshot").unlink(missing_ok=True)
    decree("backup", "export", folder, f"{folder}-snapshot", "--to", "latest")
    return pathlib.Path(f"{folder}-snapshot").read_bytes()


def test_one_path_restores_the_newest_store(backup, lone_cluster, tmp_path):
    """The order of the uploads does not count."""
    top = tmp_path / "copy"
    backup.kill()
    copy(backup, 1)  # It copies, but reports that no follower runs.
    (top / "copy-0123456789abcdef.id").touch()  # Release 0.5.0 has written such a file.
    lose_all(backup, lone_cluster, b"rehearsal", top)
    backup.kill()
    copy(backup, 1)
    assert b"rehearsal" in exported(top)
    earlier, = top.glob("later-*")
    lose_all(backup, lone_cluster, b"real data", top)
    copy(backup)
    newest, = set(top.glob("later-*")) - {earlier}
    copy(backup)
    earlier = earlier.rename(top / "later-99991231T000000Z-0000")
    assert b"real data" in exported(top) and b"real data" not in exported(f"{top}/.") + exported(earlier)
    said = remarks("snapshot", "restore", top, "--data", tmp_path / "restored")
    assert said.count("has cluster") == 3 and f"Using the newest, '{newest}'" in said

    # No older store takes the place of a newest one that is incomplete.
    earlier.rename(top / "later-1")
    newest = newest.rename(top / "later-9")  # Two copies may have begun in one second.
    for name in contents(newest):
        (newest / name).rename(tmp_path / name)
        decree("backup", "export", top, tmp_path / "file", status=78)
        (tmp_path / name).rename(newest / name)
    for name in sorted(contents(top)):  # The first copy expires.
        (top / name).unlink()
        assert b"real data" in exported(top)


@pytest.mark.parametrize("doubt", ["emptied", "restored_earlier", "rehearsal_beside_it"])
def test_in_doubt_the_operator_names_the_store(backup, lone_cluster, node, tmp_path, doubt, closing):  # noqa: F811
    top, early = tmp_path / "copy", shutil.copy(backup.export("latest"), tmp_path / "early")
    if doubt == "rehearsal_beside_it":
        spare, other = restored(tmp_path / "spare", [early]), Follower(tmp_path / "spare")
        closing(spare)
        with contextlib.ExitStack() as stack:
            stack.callback(other.kill)
            other.start(spare.started().endpoints)
            other.reach(put(spare.nodes[0], b"other"))
            backup.reach(2)
            backup.kill()
            copy(backup, 1)
            other.reach(put(spare.nodes[0], b"other"))
        shutil.copytree(other.folder, top / "later-1")
    else:
        backup.reach(put(node, b"second"))
        copy(backup)
        lose_all(backup, lone_cluster, b"other", early if doubt == "restored_earlier" else None)
        copy(backup)
    said = decree("backup", "export", top, tmp_path / "file", status=64)
    own, later = re.findall("'(.*)' has cluster", said)
    assert "name its folder" in said and not (tmp_path / "file").exists()
    assert b"other" not in exported(own) and b"other" in exported(later)


def test_a_folder_that_was_rolled_back_gets_a_copy_of_its_own(backup, node, tmp_path):
    backup.kill()
    shutil.copytree(backup.folder, tmp_path / "image")
    backup.start(node.endpoint)
    backup.reach(put(node, b"second"))
    copy(backup)
    before = contents(tmp_path / "copy")
    backup.kill()
    shutil.copytree(tmp_path / "image", backup.folder, dirs_exist_ok=True)
    backup.start(node.endpoint)
    backup.reach(put(node, b"third", bytes(100_000)))
    copy(backup)
    assert contents(tmp_path / "copy") == before and b"third" in exported(tmp_path / "copy")


@pytest.mark.parametrize("is_stopped", [False, True])
def test_the_copy_keeps_a_snapshot_that_the_folder_has_lost(backup, node, tmp_path, is_stopped):
    early = put(node, b"early")
    backup.reach(put(node, b"middle"))
    copy(backup)
    if is_stopped:
        backup.kill()
    (backup.folder / "00000001.snapshot").unlink()
    if is_stopped:
        backup.start(node.endpoint)
    wait_until(lambda: backup.log.read_text().count("saved a full snapshot") == 2, SECONDS, "a new snapshot is saved")
    last = put(node, b"last")
    backup.reach(last)
    copy(backup)
    decree("backup", "verify", tmp_path / "copy")
    for revision in early, last:
        decree("backup", "export", tmp_path / "copy", "/dev/null", "--to", revision)
    assert "00000001.snapshot' is missing" in decree("backup", "verify", backup.folder, status=78)


@pytest.mark.parametrize("name", ["00000001.changes", "00000001.snapshot"])
def test_an_older_file_that_was_cut_does_not_replace_its_copy(backup, node, tmp_path, name):
    add_files(backup, node)
    copy(backup)
    before = contents(tmp_path / "copy")
    os.truncate(backup.folder / name, len(before[name]) - 1)
    assert f"{name} is shorter than its copy" in copy(backup, 78)
    assert contents(tmp_path / "copy") == before
    shutil.copy(tmp_path / "copy" / name, backup.folder)
    copy(backup)


def test_only_old_files_that_the_folder_has_dropped_are_deleted(backup, node, tmp_path):
    add_files(backup, node)
    for path in backup.folder.glob("0000000[13].*"):
        os.utime(path, (1e9, 1e9))
    copy(backup)
    (tmp_path / "copy/notes").touch()
    os.utime(tmp_path / "copy/notes", (1e9, 1e9))
    before = set(contents(tmp_path / "copy"))
    for path in backup.folder.glob("00000001.*"):
        path.unlink()
    (backup.folder / "00000002.snapshot").unlink()
    copy(backup)
    assert before - set(contents(tmp_path / "copy")) == {"00000001.changes", "00000001.snapshot"}


def test_the_installed_script_finds_its_program_with_the_path_of_cron(backup, tmp_path):
    for source, place in (DECREE, "bin/decree"), (SOURCE / "packaging/copy-backup", "share/decree/copy-backup"):
        (tmp_path / place).parent.mkdir(parents=True)
        (tmp_path / place).symlink_to(source)
    subprocess.run([tmp_path / place, backup.folder, f":local:{tmp_path}/copy"], check=True, timeout=300,
                   env={"PATH": f"/usr/bin:/bin:{os.path.dirname(shutil.which('rclone'))}", "RCLONE_CONFIG": os.devnull})
    decree("backup", "verify", tmp_path / "copy")


def test_the_copy_knows_that_the_follower_is_shut_out(backup, node, tmp_path):
    export = ["backup", "export", tmp_path / "copy", "/dev/null", "--to", "latest"]
    decree("user", "add", "root:secret", "--endpoints", node.endpoint)
    decree("auth", "enable", "--endpoints", node.endpoint)
    wait_until((backup.folder / "backup.denied").exists, 60, "the follower is refused")
    copy(backup, 1)
    assert "--without-auth" in decree(*export, status=64)
    decree("auth", "disable", "--user", "root:secret", "--endpoints", node.endpoint)
    backup.reach(put(node, b"open"))
    copy(backup)
    decree(*export)

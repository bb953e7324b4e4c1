# SPDX-License-Identifier: MIT
"""test_backup_doubts.py -- where a backup cannot prove something, its commands say so, and do not guess."""
import contextlib
import fcntl
import os
import re
import shutil
import signal
import socket
import subprocess
import threading

import pytest

from needs import need_preload
from nodes import DECREE
from test_backup import SECONDS, Follower, begin_anew, follower, histories, put, start_with_twin  # noqa: F401
from test_backup_faults import YEAR, flip_bit, run
from test_snapshot import decree
from wait import wait_until


def undo(backup, node, *words, status=0):
    return decree("backup", "undo", backup.folder, "app/", "--endpoints", node.endpoint, *words, status=status)


def delete(node, key):
    return node.client.delete(key).header.revision


def follow_a_deletion(backup, node, value=b"v"):
    """Puts two keys and deletes one of them, while the backup follows. Returns the revision of the deletion."""
    put(node, b"app/innocent", value)
    backup.start(node.endpoint)
    backup.reach(put(node, b"app/wanted"))
    revision = delete(node, b"app/innocent")
    backup.reach(revision)
    return revision


@pytest.mark.parametrize("pause", ["compacted", "frozen"])
def test_undo_does_not_guess_if_the_backup_lacks_a_revision(make_cluster, follower, pause):  # noqa: F811
    node = make_cluster(1).started().nodes[0]
    innocent = follow_a_deletion(follower, node)
    if pause == "frozen":
        follower.process.send_signal(signal.SIGSTOP)
        os.waitpid(follower.process.pid, os.WUNTRACED)
        delete(node, b"app/wanted")
    else:
        follower.kill()
        delete(node, b"app/wanted")
        last = put(node, b"x")
        decree("compact", last, "--endpoints", node.endpoint)
        assert "has compacted" in undo(follower, node, status=1)
        follower.start(node.endpoint)
        follower.reach(last)
    assert "may lack" in undo(follower, node, status=64)
    assert not node.client.range(b"app/", b"app0").kvs
    assert "Put back: 1" in undo(follower, node, "--revision", innocent)


def test_undo_refuses_another_cluster_with_the_same_id(make_cluster, follower):  # noqa: F811
    cluster = start_with_twin(make_cluster(1))
    node = cluster.nodes[0]
    revision = follow_a_deletion(follower, node)
    follower.kill()
    begin_anew(cluster)
    for _ in range(revision + 1):  # Try with the other cluster behind the backup, at the backup's revision, and ahead of it.
        for words in ([], ["--revision", revision], ["--to", "latest"]):
            assert "--other-cluster" in undo(follower, node, *words, status=1)
        put(node, b"other")
    assert not node.client.range(b"app/", b"app0").kvs


def test_undo_tells_two_histories_apart(make_cluster, follower):  # noqa: F811
    cluster = start_with_twin(make_cluster(1))
    node = cluster.nodes[0]
    revision = follow_a_deletion(follower, node, b"first")
    follower.kill()
    begin_anew(cluster)
    with follower.adopting():
        assert follow_a_deletion(follower, node, b"second") == revision
    choices = re.findall(r"--revision (\d\S*)", undo(follower, node, "--revision", revision, status=64))
    assert sorted(choices) == [f"{revision}@{line['history']}" for line in follower.ask("changes", "--deletions")]
    assert "History @1 ends, and @2 follows" in run("backup", "changes", follower.folder).stderr
    for choice, value in zip(sorted(choices), [b"first", b"second"], strict=True):
        undo(follower, node, "--revision", choice)
        assert node.client.range(b"app/innocent").kvs[0].value == value
        delete(node, b"app/innocent")


def test_a_dry_run_needs_the_rights_of_the_real_one(make_cluster, follower):  # noqa: F811
    node = make_cluster(1, ["--bcrypt-cost", "4"]).started().nodes[0]
    for words in ["user add root:secret", "user grant-role root root"] + [
            line.format(right) for right in ("read", "readwrite") for line in
            ("user add {0}:secret", "role add {0}", "role grant-permission {0} {0} app/ --prefix", "user grant-role {0} {0}")]:
        decree(*words.split(), "--endpoints", node.endpoint)
    revision = follow_a_deletion(follower, node)
    follower.kill()
    decree("auth", "enable", "--endpoints", node.endpoint)
    assert "only to root" in undo(follower, node, "--user", "readwrite:secret", status=1)
    follower.start(node.endpoint, "--user", "root:secret")
    follower.reach(revision)
    for words in (["--dry-run"], []):
        assert "permission denied" in undo(follower, node, "--user", "read:secret", *words, status=1)
    assert "would come back" in undo(follower, node, "--user", "readwrite:secret", "--dry-run")
    assert "Put back: 1" in undo(follower, node, "--user", "readwrite:secret")


@contextlib.contextmanager
def unreadable(file):
    """Makes a file unreadable for a while. It becomes a symbolic link to itself, which even root cannot open."""
    kept, link = file.with_name("kept"), file.with_name("link")
    os.link(file, kept)
    link.symlink_to(file.name)
    link.replace(file)
    yield
    kept.replace(file)


@pytest.fixture
def two_snapshots(make_cluster, follower):  # noqa: F811
    node = make_cluster(1).started().nodes[0]
    put(node, b"needle" * 9)
    follower.start(node.endpoint, "--full-every", "1s")
    follower.says("00000002.snapshot")
    follower.kill()
    follower.start(node.endpoint)
    last = put(node, b"a")
    follower.reach(last)
    wait_until(max(follower.folder.glob("*.changes")).with_suffix(".snapshot").exists, SECONDS, "the newest file has a snapshot")
    follower.reach(last)
    follower.kill()
    return node


def test_verify_checks_every_file(two_snapshots, follower):  # noqa: F811
    mark = follower.folder / "00000000.end"
    for harm in (lambda: flip_bit(mark, 10), lambda: os.truncate(mark, 20), mark.unlink):
        harm()
        for part in ("status", "verify"):
            assert "nothing proves" in decree("backup", part, follower.folder, status=78)
        assert "The last sound one is" in follower.export("latest", status=78)
    follower.start(two_snapshots.endpoint)
    follower.reach(put(two_snapshots, b"a"))
    wait_until(lambda: run("backup", "verify", follower.folder).returncode == 0, SECONDS, "the mark is back", pause=0.3)
    flip_bit(mark, 10)
    wait_until(lambda: run("backup", "verify", follower.folder).returncode == 0, SECONDS, "the mark is mended", pause=0.3)
    follower.kill()

    (follower.folder / "00000001.changes").unlink()
    assert "00000001.changes' is missing" in decree("backup", "verify", follower.folder, status=78)
    oldest = follower.folder / "00000001.snapshot"
    oldest.write_bytes(oldest.read_bytes().replace(b"needle", b"noodle"))
    assert "00000001.snapshot' is damaged" in decree("backup", "verify", follower.folder, status=78)


def test_a_replaced_snapshot_hides_no_earlier_loss(two_snapshots, follower):  # noqa: F811
    *_, earlier, newest = sorted(follower.folder.glob("*.snapshot"))
    earlier.unlink()
    saved = newest.rename(newest.parent.parent / "saved")
    last = put(two_snapshots, b"a")
    follower.start(two_snapshots.endpoint)
    follower.says(f"saved a full snapshot of revision {last} ")
    assert f"{newest.name}' is missing" in decree("backup", "verify", follower.folder, status=78)
    saved.rename(newest)
    assert f"{earlier.name}' is missing" in decree("backup", "verify", follower.folder, status=78)


def run_while_deleting(held, deleted, *words):
    """Runs a command, and deletes files while it opens the file `held`. Returns its status, its output and its errors."""
    # A Linux file lease holds the command. The holder gets SIGURG, which is ignored by default.
    with open(held, "rb") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        command = subprocess.Popen([DECREE, "backup", *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        wait_until(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK, SECONDS, "the command opens the file")
        for each in list(held.parent.glob(deleted)):
            each.unlink()
    texts = command.communicate(timeout=SECONDS)
    return command.returncode, *texts


def test_files_that_expire_during_verify_are_no_damage(two_snapshots, follower):  # noqa: F811
    status, _, errors = run_while_deleting(max(follower.folder.glob("*.changes")), "00000001.*", "verify", follower.folder)
    assert (status, errors) == (0, "")


def test_files_may_expire_while_the_folder_is_read(make_cluster, follower, tmp_path):  # noqa: F811
    node = make_cluster(1).started().nodes[0]
    follower.start(node.endpoint, "--full-every", "1s")
    follower.says("00000003.snapshot")
    follower.kill()
    follow_a_deletion(follower, node)
    follower.kill()
    commands = {"verify": ([], "is sound"), "list": ([], "every revision"), "changes": ([], "app/innocent"),
                "undo": (["app/", "--dry-run", "--endpoints", node.endpoint], "would come back")}
    working = set()
    for numbers in "1", "12", "2":  # The last one is a loss, because --keep deletes the oldest files first.
        for part, (words, wanted) in commands.items():
            copy = shutil.copytree(follower.folder, tmp_path / (part + numbers))
            status, output, _ = run_while_deleting(copy / "00000001.changes", f"0000000[{numbers}].*", part, copy, *words)
            if status == 0 and wanted in output:
                working.add((part, numbers))
    assert working == {(part, numbers) for part in commands for numbers in ("1", "12")}


@pytest.fixture
def three_deletions(make_cluster, follower):  # noqa: F811
    """Makes a backup with a deletion in each of three files. Returns the node and the revisions of the deletions."""
    node, revisions = make_cluster(1).started().nodes[0], []
    for number in 1, 2, 3:
        if number > 1:
            follower.start(node.endpoint, "--full-every", "1s")
            follower.says(f"0000000{number}.snapshot")
            follower.kill()
        follower.start(node.endpoint)
        follower.reach(node.client.status().header.revision)
        follower.reach(put(node, b"app/%d" % number))
        revisions.append(delete(node, b"app/%d" % number))
        follower.reach(revisions[-1])
        follower.kill()
    return node, revisions


def test_a_list_of_changes_has_no_silent_hole(three_deletions, follower, tmp_path):  # noqa: F811
    copy = shutil.copytree(follower.folder, tmp_path / "copy")
    status, _, errors = run_while_deleting(copy / "00000001.changes", "0000000[12].*", "changes", copy, "--json")
    (follower.folder / "00000002.changes").unlink()
    lost = run("backup", "changes", follower.folder, "--json")
    assert (status, lost.returncode) == (74, 78)
    assert "has expired" in errors and "are missing" in lost.stderr


def test_undo_refuses_if_it_has_only_a_part_of_the_revisions(three_deletions, follower):  # noqa: F811
    node, (first, _, third) = three_deletions
    words = ["undo", follower.folder, "app/", "--dry-run", "--endpoints", node.endpoint, "--revision"]
    assert "To put back: 3" in run("backup", *words, "1-1000").stdout
    status, _, errors = run_while_deleting(follower.folder / "00000001.changes", "00000001.*", *words, f"{first}-{third}")
    put(node, b"app/4")
    late = run("backup", *words, f"{third}-{delete(node, b'app/4')}")
    assert (status, late.returncode) == (64, 64)
    assert "can undo only" in errors and "can undo only" in late.stderr
    assert "To put back: 1" in run("backup", *words, str(third)).stdout


def test_a_snapshot_expires_after_the_loss_of_its_changes(two_snapshots, follower):  # noqa: F811
    (follower.folder / "00000001.changes").unlink()
    follower.start(two_snapshots.endpoint, "--keep", "1ms")
    wait_until(lambda: run("backup", "verify", follower.folder).returncode == 0, SECONDS, "the backup is sound", pause=0.3)


def test_a_member_with_all_its_followers_still_proves_its_history(two_snapshots, follower, tmp_path):  # noqa: F811
    node, four = two_snapshots, [Follower(tmp_path / name) for name in "abcd"]
    with contextlib.ExitStack() as stack:
        for each in four:
            each.log.parent.mkdir()
            stack.callback(each.kill)
            each.start(node.endpoint)
        for each in four:
            each.says("full snapshot")
            assert "failed" not in each.log.read_text()
        put(node, b"app/a")
        last = delete(node, b"app/a")
        four[0].reach(last)
        assert "would come back" in undo(four[0], node, "--dry-run")
        follower.start(node.endpoint)
        follower.says("too many backups")
        assert follower.ask("status")[0]["revision"] < last
    follower.reach(last)
    assert follower.hash("latest") == node.client.hash_kv(last).hash and histories(follower) == 1


def test_a_backup_of_0_3_0_has_no_proven_end(tmp_path):
    shutil.unpack_archive(os.path.join(os.environ["DECREE_SOURCE"], "tests/compat/0.3.0/data/backups.tar.xz"), tmp_path)
    done = run("backup", "verify", next(tmp_path.rglob("*.changes")).parent)
    assert done.returncode == 0 and "nothing proves" in done.stderr


def test_an_unreadable_file_is_no_damage(two_snapshots, follower):  # noqa: F811
    newest = max(follower.folder.glob("*.snapshot"))
    for file in (newest, newest.with_suffix(".changes"), follower.folder / "00000000.end"):
        with unreadable(file):
            for part in ("status", "verify"):
                done = run("backup", part, follower.folder)
                assert done.returncode == 74 and file.name in done.stderr and "symbolic links" in done.stderr, done
                assert not re.search("damaged|missing", done.stdout + done.stderr)
    with unreadable(newest):
        follower.start(two_snapshots.endpoint, "--keep", "1ms")
        follower.says(f"cannot read '{newest}'")
        follower.says("stay, because a restore from it fails")
        assert newest.with_stem("%08d" % (int(newest.stem) - 1)).exists()
    follower.reach(put(two_snapshots, b"a"))
    assert "new full snapshot" not in follower.log.read_text() and histories(follower) == 1


def test_status_names_a_clock_that_is_ahead(two_snapshots, follower, tmp_path):  # noqa: F811
    (tmp_path / "clock").write_text(str(-YEAR))
    done = subprocess.run([DECREE, "backup", "status", follower.folder], capture_output=True, text=True, check=False,
                          env=dict(os.environ, LD_PRELOAD=need_preload("WRONG_CLOCK"), WRONG_CLOCK_FILE=str(tmp_path / "clock")))
    assert done.returncode == 1 and "hours ahead, so the clock" in done.stdout


@contextlib.contextmanager
def balancer(choose):
    """Runs a TCP proxy, and yields its address and the list of its connections. Connection i leads to the node choose(i)."""
    connections = []

    def copy(source, target):
        with contextlib.suppress(OSError), source:
            while data := source.recv(65536):
                target.sendall(data)

    def accept():
        with contextlib.suppress(OSError):
            for index in range(1000):
                near = listener.accept()[0]
                connections.append(near)
                host, port = choose(index).endpoint.rsplit(":", 1)
                far = socket.create_connection((host, int(port)))
                for ends in ((near, far), (far, near)):
                    threading.Thread(target=copy, args=ends, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield "127.0.0.1:%d" % listener.getsockname()[1], connections
        listener.shutdown(socket.SHUT_RDWR)


@pytest.mark.parametrize("ahead, is_cut", [(0, False), (3, False), (3, True)])
def test_a_snapshot_of_a_fork_never_counts(make_cluster, follower, ahead, is_cut):  # noqa: F811
    """The follower's first snapshot comes from another cluster with the same id. If that snapshot is ahead of the changes,
    the follower waits for them, but only while their stream lasts."""
    cluster = start_with_twin(make_cluster(1))
    own, fork = cluster.nodes[0], begin_anew(make_cluster(1), cluster).nodes[0]
    assert own.client.range(b"x").header.cluster_id == fork.client.range(b"x").header.cluster_id
    last = put(own, b"own")
    for _ in range(1 + ahead):
        put(fork, b"fork")
    with balancer(lambda index: fork if index == 1 else own) as (address, connections):
        follower.start(address)
        if ahead:
            wait_until((follower.folder / "00000001.snapshot").exists, SECONDS, "the snapshot has come")
            changes = follower.folder / "00000001.changes"
            for _ in range(2):
                size = changes.stat().st_size
                wait_until(lambda: changes.stat().st_size > size, SECONDS, "a further check has come")
            assert not re.search("saved|failed", follower.log.read_text())
        if is_cut:
            connections[0].shutdown(socket.SHUT_RDWR)
        for _ in range(0 if is_cut else ahead):
            last = put(own, b"own")
        follower.reach(last)
    assert follower.hash("latest") == own.client.hash_kv(last).hash
    assert is_cut or "another history" in follower.log.read_text()


def test_a_chain_that_ends_keeps_the_changes_after_its_last_snapshot(make_cluster, follower):  # noqa: F811
    """After the first snapshot, new connections lead to another cluster. So the second file of changes gets no snapshot."""
    own, other = (make_cluster(1, ["--initial-cluster-token", token]).started().nodes[0] for token in ("own", "other"))
    with balancer(lambda index: own if index < 2 else other) as (address, connections):
        follower.start(address, "--full-every", "1s", "--command-timeout=60s", "--dial-timeout=60s")
        follower.says("the server belongs to another cluster")
        last = put(own, b"own")
        follower.reach(last)
        connections[0].shutdown(socket.SHUT_RDWR)
        follower.refuses()
        follower.kill()
    assert follower.hash(last) == own.client.hash_kv(last).hash
    assert histories(follower) == 1 and not (follower.folder / "00000002.snapshot").exists()

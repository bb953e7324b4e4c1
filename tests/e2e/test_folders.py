# SPDX-License-Identifier: MIT
"""test_folders.py -- the folders that decree makes in place of etcd, under runbooks, other names, full disks and Ctrl-C."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess

import pytest

from etcd_files import put, snapshot_of
from etcd_members import Member
from native_files import native_snapshot
from nodes import DECREE, free_ports
from test_from_etcd import run
from test_takeover import members_of

pytestmark = pytest.mark.usefixtures("sandbox")


@pytest.fixture
def one(tmp_path):
    one = Member(tmp_path, "one")
    yield one
    one.kill()
    print(one.log.exists() and one.text()[-3000:])


@pytest.fixture
def backup(tmp_path):
    (tmp_path / "backup").write_bytes(snapshot_of(key=[put(2, b"k", b"saved", 2, 1)]))
    return tmp_path / "backup"


def value(member, *more):
    found = [kv.value for kv in member.as_decree(*more).serves().client.range(b"k").kvs]
    assert member.stop() == 0
    return found


def write(member, *more):
    member.as_decree(*more).serves().client.put(b"k", b"written")
    assert member.stop() == 0


def test_runbooks_remove_and_move_the_folder_member(one, backup, tmp_path):
    write(one)
    assert os.listdir(one.data) == ["member"] and (one.data / "member/wal").is_dir()
    placeholder = one.data / "member/snap/db"
    for is_of_0_6_0 in False, True:
        if is_of_0_6_0:
            placeholder.unlink()
            placeholder.write_text("This folder belongs to decree, which keeps its data beside the folder snap.\n")
            assert value(one) == [b"written"]
        assert placeholder.is_file(), "start scripts test for a regular file"
        assert subprocess.run(["cp", placeholder, tmp_path / "nightly"], capture_output=True).returncode != 0
    assert "holds no data" in run(DECREE, "snapshot", "status", one.data / "member/snap/db", status=64).stderr
    assert one.as_etcd().ended() != 0
    assert value(one) == [b"written"]
    run(DECREE, "recover", "--data", one.data)
    for name in "snap", "wal":
        shutil.rmtree(one.data / "member" / name)
    assert "snap and wal were removed" in one.refusal()

    run(DECREE, "snapshot", "restore", backup, "--data-dir", tmp_path / "fresh")
    shutil.rmtree(one.data / "member")
    (tmp_path / "fresh/member").rename(one.data / "member")
    assert value(one) == [b"saved"]
    placeholder.unlink()
    shutil.copy(backup, placeholder)
    assert "has two states" in one.refusal()
    shutil.rmtree(one.data / "member")
    assert value(one) == []


def test_no_store_begins_where_a_disk_is_not_mounted(one, tmp_path):
    disk = tmp_path / "a disk"
    (tmp_path / "link").symlink_to(disk)
    disk.mkdir()
    place = str(disk).replace(" ", "\\040")
    (tmp_path / "fstab").write_text(f"/dev/vda / ext4 defaults 0 1\n/dev/vdb none swap sw 0 0\n/dev/vdc {place}/ xfs nofail 0 2\n"
                                    f"/dev/vdd {tmp_path}/on xfs nofail 0 2\nnone {tmp_path} tmpfs noauto 0 0\n")
    run("mount", "--bind", tmp_path / "fstab", "/etc/fstab")
    try:
        write(one)  # No line is about the folder "one".
        for one.data in disk, tmp_path / "link/deep/data":
            assert f"{disk} that is not mounted; mount it" in one.refusal(status=74) and not os.listdir(disk)
        run("mount", "-t", "tmpfs", "tmpfs", disk)
        write(one)
        run("umount", disk)
        assert "not mounted" in one.refusal(status=74)
        (tmp_path / "fstab").write_text("")
        assert value(one) == []
    finally:
        run("umount", "/etc/fstab")


def test_a_flat_folder_opens_as_it_is_unless_it_has_a_second_state(one, backup, tmp_path):
    run(DECREE, "snapshot", "restore", backup, "--data", one.data)
    assert value(one, "--wal-dir", tmp_path / "log") == [b"saved"]
    assert not (one.data / "member").exists() and not (tmp_path / "log").exists()
    run(DECREE, "snapshot", "restore", backup, "--data-dir", tmp_path / "fresh")
    (tmp_path / "fresh/member").rename(one.data / "member")
    assert f"one in {one.data} and one in {one.data}/member" in one.refusal()


def test_a_restored_folder_starts_under_old_flags_and_new_names(one, backup):
    run(DECREE, "snapshot", "restore", backup, "--data-dir", one.data)
    one.flags = ["--initial-cluster", f"first=http://127.0.0.1:1,one={one.url}", "--initial-cluster-state", "existing"]
    assert "was restored as a cluster of one" in one.refusal()
    assert value(one, "--initial-cluster", f"one={one.url}") == value(one) == [b"saved"]
    one.name = "pod-2"
    assert members_of(one.as_decree().serves()) == {("pod-2", one.url, False)}
    one.stop()
    shutil.rmtree(one.data)
    run(DECREE, "snapshot", "restore", backup, "--data-dir", one.data, "--name", "m1",
        "--initial-cluster", "m1=http://127.0.0.1:1")
    assert members_of(one.as_decree().serves()) == {("pod-2", one.url, False)}


def test_the_name_of_another_member_is_taken_only_for_a_recovery(one, tmp_path):
    two = Member(tmp_path, "two")
    one.flags = two.flags = ["--initial-cluster", f"one={one.url},two={two.url}"]
    try:
        two.as_decree()
        write(one)
    finally:
        two.kill()
    two.data = one.data
    assert 'belongs to member "one"' in two.refusal()
    assert value(two, "--force-new-cluster") == value(two) == [b"written"]


def test_the_journal_moves_to_the_wal_dir(one, tmp_path):
    write(one)
    apart = ["--wal-dir", tmp_path / "log", "--journal-bytes", str(1 << 20)]
    one.as_decree(*apart).serves()
    while list(one.data.rglob("*.journal")):
        assert one.client.put(b"large", bytes(1 << 20)).header.revision < 200
    one.kill()
    assert list((tmp_path / "log/decree").glob("*.journal"))
    assert "Give the member its --wal-dir" in one.refusal()
    assert value(one, *apart) == [b"written"]
    shutil.rmtree(one.data / "member")
    assert "has a journal that is not that of" in one.refusal(*apart)


def test_all_lines_of_a_takeover_are_json(one):
    one.as_etcd().serves().stop()
    assert one.start(DECREE).serves().stop() == 0
    assert [line for line in one.text().splitlines() if not line.startswith("{")] == []


def test_a_salvage_names_a_missing_wal_dir(one, tmp_path):
    write(one, "--wal-dir", tmp_path / "log")
    (tmp_path / "log").rename(tmp_path / "moved")
    salvage = [DECREE, "snapshot", "restore", one.data, "--accept-damaged-values", "--data", tmp_path / "new"]
    assert str(tmp_path / "log/decree") in run(*salvage, status=74).stderr
    (tmp_path / "log/decree").mkdir(parents=True)
    assert "write_lost" in run(*salvage[:-1], tmp_path / "without", "--without-auth").stderr
    (one.data / "member/journal-dir").write_text(f"{tmp_path}/moved/decree")
    run(*salvage)
    one.data = tmp_path / "new"
    assert value(one) == [b"written"]


def test_a_salvage_reads_the_wal_dir_of_the_last_run(one, tmp_path):
    assert value(one, "--wal-dir", tmp_path / "log") == []
    shutil.copytree(tmp_path / "log", tmp_path / "moved")
    write(one, "--wal-dir", tmp_path / "moved")
    (tmp_path / "wrong/decree").mkdir(parents=True)
    one.refusal("--wal-dir", tmp_path / "wrong")
    run(DECREE, "snapshot", "restore", one.data, "--accept-damaged-values", "--data", tmp_path / "new")
    one.data = tmp_path / "new"
    assert value(one) == [b"written"]


@pytest.mark.parametrize("has_wal_dir", [False, True])
def test_a_second_start_leaves_the_folder_of_a_waiting_member(one, tmp_path, has_wal_dir):
    port = free_ports(1)[0]
    replicas = [f"--auto-join=db-{{n}}=127.0.0.1{{n}}:{port}", "--replicas=1"]
    one.name, one.url = "db-0", f"http://127.0.0.10:{port}"
    one.flags = [*replicas, "--found-on-request", *(["--wal-dir", tmp_path / "log"] if has_wal_dir else [])]
    one.as_decree().says("nobody requests")
    second = subprocess.run(one.process.args, capture_output=True, text=True, timeout=60, check=False)
    run(DECREE, "serve", "--request-founding", *replicas)
    one.serves().client.put(b"k", b"written")
    one.stop()
    assert value(one) == [b"written"]
    assert second.returncode == 75 and "another process uses" in second.stderr


def test_a_conversion_into_a_descriptor_keeps_its_values_on_disk(tmp_path):
    if b"__asan_init" in pathlib.Path(DECREE).read_bytes():
        pytest.skip("a sanitizer needs more memory than the limit")
    (tmp_path / "native").write_bytes(native_snapshot({b"%d" % i: bytes(1 << 20) for i in range(80)}))
    for target in "/dev/fd/1", "/proc/self/fd/1":
        subprocess.run(["prlimit", f"--data={80 << 20}", DECREE, "snapshot", "convert", tmp_path / "native", target],
                       stdout=subprocess.DEVNULL, env=dict(os.environ, TMPDIR=str(tmp_path)), timeout=60, check=True)


@pytest.fixture
def large(tmp_path):
    (tmp_path / "large").write_bytes(snapshot_of(key=[put(2 + i, b"%d" % i, bytes(1 << 20), 2 + i, 1) for i in range(24)]))
    return tmp_path / "large"


@contextlib.contextmanager
def small_disk(folder):
    """Mounts a small file system at the folder. Yields a function that enlarges it."""
    folder.mkdir(parents=True)
    run("mount", "-t", "tmpfs", "-o", "size=12m", "tmpfs", folder)
    try:
        yield lambda: run("mount", "--options-mode=ignore", "-o", "remount,size=200m", folder)
    finally:
        run("umount", "--lazy", folder)


def test_a_restore_on_a_full_disk_frees_its_space_and_can_be_repeated(one, large):
    restore = [DECREE, "snapshot", "restore", large, "--data-dir", one.data]
    with small_disk(one.data) as enlarge:
        assert "No space left on device; free some space" in run(*restore, status=74).stderr
        assert shutil.disk_usage(one.data).used < 1 << 20
        assert "is incomplete" in one.refusal()
        enlarge()
        run(*restore)
        assert one.as_decree().serves().client.range(b"23").count == 1


@pytest.mark.parametrize("option, inner", [("--data", "."), ("--data-dir", "member")])
def test_a_restore_that_has_ended_before_its_last_step_can_be_repeated(one, backup, option, inner):
    restore, home = [DECREE, "snapshot", "restore", backup, option, one.data], one.data / inner
    run(*restore, "--name", "x", "--initial-cluster", "x=http://127.0.0.1:1,y=http://127.0.0.1:2")
    assert "is not empty" in run(*restore, status=74).stderr
    (home / "base.snapshot").rename(home / "base.snapshot.part")
    for name in "base.log", "base.registers", "identity.new", "members":
        (home / name).write_text("cut off")
    before = sorted(os.listdir(home))
    # The file "members" shows that a member has run in this folder, so the restore must refuse it.
    assert subprocess.run(restore, check=False).returncode != 0 and sorted(os.listdir(home)) == before
    (home / "members").unlink()
    run(*restore, "--name", "one", *one.flags)
    assert value(one) == [b"saved"]


def test_a_takeover_on_a_full_disk_can_be_repeated(one):
    one.as_etcd().serves()
    for i in range(3):
        one.client.put(b"k", bytes([i]) * (1 << 20))
    one.stop()
    with small_disk(one.data / "member/decree") as enlarge:
        run("mount", "--options-mode=ignore", "-o", "remount,size=2m", one.data / "member/decree")
        assert "No space left on device" in one.refusal(status=74)
        assert not os.listdir(one.data / "member/decree")
        enlarge()
        assert value(one) == [b"\2" * (1 << 20)]


def test_ctrl_c_leaves_no_half_restore_that_would_start(one, large):
    restore, part = [DECREE, "snapshot", "restore", large, "--data-dir", one.data], one.data / "member/base.snapshot.part"
    for _ in range(50):  # repeat until the signal arrives while the restore writes
        shutil.rmtree(one.data, ignore_errors=True)
        with subprocess.Popen(restore, stderr=subprocess.DEVNULL) as process:
            with contextlib.suppress(FileNotFoundError):
                while process.poll() is None and not list(part.parent.glob("*.slabs")):
                    pass
            process.send_signal(signal.SIGINT)
        if part.exists() and part.stat().st_size == 0:
            break
    assert process.returncode == -signal.SIGINT and not list(part.parent.glob("*.slabs"))
    assert "is incomplete" in one.refusal()
    run(*restore)

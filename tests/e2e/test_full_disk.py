# SPDX-License-Identifier: MIT
"""test_full_disk.py -- a full disk: nothing acknowledged is lost, and space is all it takes to go on."""
import contextlib
import json
import os
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import rpc
from load import Load
from marks import thorough
from nodes import DECREE
from registers import Registers
from test_checkpoint import compact
from test_lost_links import check, endpoint_health
from wait import wait_until

DISK_BYTES = 96 * 1024 * 1024


@pytest.fixture
def small_disk(make_disk):
    return make_disk(DISK_BYTES)


def fill(folder):
    path = os.path.join(folder, "ballast")
    with open(path, "wb", buffering=0) as file:
        with contextlib.suppress(OSError):  # This is quicker than writing, but fails if a member takes room meanwhile.
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(folder).free)
        file.seek(0, os.SEEK_END)
        with contextlib.suppress(OSError):
            while True:
                file.write(bytes(65536))
    return path


def write_until_full(node):
    """Puts values while the member takes them, and returns their number. Only deletions can fill the rest of its journal."""
    count = 0
    with pytest.raises(rpc.Failure):
        for count in range(2000):
            node.client.put(f"full/{count:06}".encode(), bytes(100000), timeout=10)
    with pytest.raises(rpc.Failure) as failed:
        for _ in range(2000):
            node.client.delete(bytes(1000000), timeout=3)
    assert failed.value.code.name in ("UNAVAILABLE", "DEADLINE_EXCEEDED"), failed.value
    return count


def diagnosis(node, field="text"):
    """The margin, and one field of the findings by kind."""
    done = subprocess.run([DECREE, "diagnose", "--json", "--no-probe", "--endpoints", node.endpoint],
                          capture_output=True, timeout=60)
    found = json.loads(done.stdout)
    return found["quorum"], {each["kind"]: each[field] for each in found["findings"]}


def test_a_disk_that_is_nearly_full_is_named_before_a_write_fails(make_cluster, small_disk):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "n1")
    cluster.started()
    assert "disk_near" not in diagnosis(node)[1]
    ballast = fill(small_disk)
    os.truncate(ballast, os.path.getsize(ballast) - (1 << 20))
    wait_until(lambda: diagnosis(node)[1].keys() & {"disk_near", "disk_low"}, 60, "the disk is named", pause=0.3)


def test_a_member_that_refuses_puts_for_its_disk_is_checked_as_under_the_alarm(make_cluster, small_disk, tmp_path):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "n1")
    cluster.started()
    fill(small_disk)
    with pytest.raises(rpc.Failure, match="space exceeded"):
        for number in range(2000):
            node.client.put(b"k%d" % number, bytes(10000), timeout=30)
    assert check(node, "/health") == (503, '{"health":"false","reason":"NOSPACE: the disk of this member is full"}')
    for path in "/readyz", "/livez", "/health?exclude=NOSPACE", "/health?serializable=true":
        assert check(node, path)[0] == 200, path
    status, text = endpoint_health(node)
    assert status == 1 and "is unhealthy" in text and "the disk of this member is full" in text
    (tmp_path / "etcdctl").symlink_to(DECREE)
    assert endpoint_health(node, tmp_path / "etcdctl")[0] == 0, "charts use etcdctl as the probe that restarts a member"
    refused = subprocess.run([DECREE, "put", "k", "v", "--endpoints", node.endpoint], capture_output=True, text=True, timeout=60)
    assert refused.stderr.splitlines()[1].startswith("The disk of this member") and "prefix" not in refused.stderr


@pytest.mark.thorough
def test_no_finding_outlives_a_lack_of_room(make_cluster, small_disk):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "n1")
    cluster.started()

    def fill_until_low():
        ballast = fill(small_disk)
        wait_until(lambda: node.client.delete(b"k", timeout=60) and diagnosis(node, "since_at_ms")[1].get("disk_low"), 60,
                   "the disk is low", pause=0.3)
        return ballast

    def has_room():
        findings = diagnosis(node)[1]
        assert "disk_near" not in findings
        return "disk_low" not in findings

    os.remove(fill_until_low())
    wait_until(has_room, 60, "the disk has room")
    ended_ms = time.time() * 1000
    fill_until_low()
    assert diagnosis(node, "since_at_ms")[1]["disk_low"] >= ended_ms


def test_a_full_disk_stops_a_single_node_and_space_revives_it(make_cluster, small_disk):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "data")
    cluster.started()
    node.client.put(b"before", b"x")
    ballast = fill(small_disk)
    acknowledged = write_until_full(node)
    assert node.is_running(), "a full disk ended the process"
    assert node.client.range(b"before", serializable=True).kvs[0].value == b"x"
    quorum, findings = diagnosis(node)
    assert "is full" in findings["disk_full"] and "disk_stuck" not in findings
    assert quorum["running"] == 0 and "takes no writes" in quorum["text"]
    os.remove(ballast)

    def writes():
        try:
            return node.client.put(b"after", b"y", timeout=2)
        except rpc.Failure:
            return None
    wait_until(writes, 60, "the node goes on by itself once there is space")
    node.kill()
    cluster.started()
    found = node.client.range(b"full/", b"full0", count_only=True).count
    assert found >= acknowledged, f"{acknowledged} were acknowledged, {found} are there"
    assert node.client.range(b"after").kvs[0].value == b"y"


@pytest.mark.thorough
def test_a_large_put_behind_stuck_writes_is_told_of_the_full_disk(make_cluster, small_disk):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "data")
    cluster.started()
    fill(small_disk)
    write_until_full(node)
    for _ in range(8):  # These use up the window of heavy writes.
        with pytest.raises(rpc.Failure):
            node.client.delete(bytes(1000000), timeout=0.3)
    with pytest.raises(rpc.Failure, match="space exceeded"):
        node.client.put(b"large", bytes(500000), timeout=60)


def try_put(node, key):
    try:
        return node.client.put(key, bytes(1000000), timeout=60)
    except rpc.Failure as failure:
        is_sent_away = "no connection available" in str(failure) and "disk_too_small" in node.text_of_log()
        assert is_sent_away or "database space exceeded" in str(failure) or "timed out" in str(failure)  # on a busy machine
        return None


def free_half_and_write(node):
    compact(node, node.client.delete(b"0/", b"00", timeout=60).header.revision)
    for number in range(15):
        wait_until(lambda: try_put(node, b"again/%d" % number), 60, "the member has freed the space")


@pytest.mark.thorough
def test_a_bulk_load_leaves_the_room_to_free_room(make_cluster, small_disk):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "data")
    cluster.started()
    with ThreadPoolExecutor(32) as writers:
        answers = list(writers.map(lambda number: try_put(node, b"%d/%d" % (number % 2, number)), range(120)))
    assert None in answers and 50 < node.client.range(b"0", b"2", count_only=True).count < 96
    assert "disk_low" in node.text_of_log() and "journal_stuck" not in node.text_of_log()
    node.kill()
    cluster.started()
    free_half_and_write(node)


def test_a_full_disk_on_one_node_stops_no_cluster(make_cluster, small_disk):
    cluster = make_cluster(3)
    victim = cluster.nodes[0]
    victim.data = str(small_disk / "data")
    cluster.started()
    ballast = fill(small_disk)
    with Load(cluster, threads=16) as load:
        wait_until(lambda: load.count() > 1000, 60, "the cluster goes on with one full disk")
    wait_until(lambda: cluster.nodes[1].client.put(b"more", bytes(1000000)) and "disk_too_small" in victim.text_of_log(), 60,
               "the member takes no more writes")

    def is_named():
        quorum, findings = diagnosis(cluster.nodes[1])
        has_no_margin = quorum["survives"] == 0 and "one more failure stops" in quorum["text"]
        return has_no_margin and victim.name in findings.get("disk_full", "")
    wait_until(is_named, 60, "a full disk counts as a failure")
    for path in "/readyz", "/health":
        status, text = check(victim, path)
        assert status == 503 and "the disk of this member is full" in text
    advice = [diagnosis(cluster.nodes[1], "advice")[1]["disk_full"], *victim.text_of_log().splitlines()]
    assert all("own data fill" in line for line in advice if "delete keys" in line), "this member has nothing to free"
    wait_until(lambda: "deleting keys may not help" in diagnosis(cluster.nodes[1], "advice")[1]["disk_full"], 60,
               "the advice tells this disk from one that the store has filled")
    assert [check(victim, path)[0] for path in ("/livez", "/health?serializable=true")] == [200, 200]
    os.remove(ballast)
    wait_until(lambda: check(victim, "/readyz")[0] == check(victim, "/health")[0] == 200, 60, "the checks pass again", pause=0.2)
    wait_until(lambda: diagnosis(cluster.nodes[1])[0]["survives"] == 1, 60, "the member counts again")
    wait_until(cluster.leader, 60, "there is one leader")
    load.check()


def test_a_full_disk_stops_the_registers_of_a_single_node_too(make_cluster, small_disk):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(small_disk / "data")
    cluster.started()
    registers = Registers(node)
    acknowledged = [registers.set(b"full/0", bytes(100000), timeout=60)]
    ballast = fill(small_disk)
    for number in range(1, 2000):
        try:
            acknowledged.append(registers.set(f"full/{number}".encode(), bytes(100000), timeout=3))
        except rpc.Failure as failure:
            assert failure.code.name in ("UNKNOWN", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED"), failure
            assert "too many" not in str(failure)
            break
    assert len(acknowledged) < 2000
    assert node.is_running(), "a full disk ended the process"
    os.remove(ballast)

    def sets():
        try:
            return registers.set(b"after", b"y", timeout=2) + 1
        except rpc.Failure:
            return None
    wait_until(sets, 60, "the node goes on by itself once there is space")
    node.kill()
    cluster.started()
    for number in range(len(acknowledged)):
        assert registers.get(f"full/{number}".encode()) == (0, bytes(100000))
    assert registers.get(b"after")[1] == b"y"


@pytest.fixture
def tiny_disk(make_disk):
    """Has room for a few small snapshots, and is soon filled."""
    return make_disk("4m")


def test_rotated_snapshots_make_room_but_the_newest_stays(make_cluster, tiny_disk):
    node = make_cluster(1).started().nodes[0]

    def save(name, status=0, flags=("--rotate=db-*", "--keep=4"), hint=""):
        done = subprocess.run([DECREE, "snapshot", "save", name, *flags, "--endpoints", node.endpoint, "--timeout=20s"],
                              cwd=tiny_disk, capture_output=True, text=True)
        assert done.returncode == status and hint in done.stderr, done.stderr
        return " ".join(sorted(set(os.listdir(tiny_disk)) - {"other", "db-notes", "db-link", "ballast"}))

    node.client.put(b"a", bytes(196000))
    save("other")
    (tiny_disk / "db-notes").write_text("no snapshot")
    (tiny_disk / "db-link").symlink_to("other")
    for name, age in (("db-killed.part", 700), ("db-busy.part", 0)):
        (tiny_disk / name).touch()
        os.utime(tiny_disk / name, (time.time() - age,) * 2)
    assert [save(f"db-{name}") for name in "z1234"][-1] == "db-1 db-2 db-3 db-4 db-busy.part"
    (tiny_disk / "db-busy.part").unlink()
    for flags in (["--keep=1"], ["--rotate=db-*"], ["--rotate=db-*", "--keep=0"], ["--rotate=./db-*", "--keep=1"]):
        save("db-5", 64, flags)
    (tiny_disk / "db-null").symlink_to("/dev/null")
    assert save("db-null", 0, ["--rotate=db-*", "--keep=1"]) == "db-1 db-2 db-3 db-4 db-null"
    (tiny_disk / "db-null").unlink()

    fill(tiny_disk)
    assert save("db-5", 74, []) == "db-1 db-2 db-3 db-4"
    assert save("db-5") == "db-2 db-3 db-4 db-5"
    node.client.put(b"b", bytes(100000))
    assert save("db-6") == "db-4 db-5 db-6"
    node.client.put(b"c", bytes(1000000))
    assert save("db-7", 74, hint="room for two") == "db-6"
    assert save("new-1", 74, ["--rotate=new-*", "--keep=1"], "no old snapshot") == "db-6"
    assert {"other", "db-notes", "db-link"} <= set(os.listdir(tiny_disk))
    subprocess.run([DECREE, "snapshot", "status", tiny_disk / "db-6"], check=True)


def test_a_save_names_the_files_that_take_its_room(make_cluster, tiny_disk):
    node = make_cluster(1).started().nodes[0]

    def save(name):
        return subprocess.run([DECREE, "snapshot", "save", name, "--rotate=db-*", "--keep=9", "--endpoints", node.endpoint],
                              cwd=tiny_disk, capture_output=True, text=True, timeout=120)

    node.client.put(b"key", b"needle")
    assert [save(f"db-{number}").returncode for number in range(1, 5)] == [0] * 4
    (tiny_disk / "db-2.keep").touch()
    os.truncate(tiny_disk / "db-3", 9000)
    (tiny_disk / "db-4").write_bytes((tiny_disk / "db-4").read_bytes().replace(b"needle", b"noodle"))
    (tiny_disk / "db-5.part").write_text("begun")
    fill(tiny_disk)
    done = save("db-6")
    assert done.returncode == 74 and "the files above take room" in done.stderr
    assert {line.split()[1] for line in done.stderr.splitlines() if " stays, because " in line} == {
        "./db-2", "./db-3", "./db-4", "./db-5.part"}
    assert (tiny_disk / "db-1").exists()


def test_a_link_to_a_full_disk_costs_no_snapshot_on_another(make_cluster, tiny_disk, tmp_path):
    node = make_cluster(1).started().nodes[0]
    (tiny_disk / "far").touch()
    fill(tiny_disk)
    (tmp_path / "db-3").symlink_to(tiny_disk / "far")
    statuses = [subprocess.run([DECREE, "snapshot", "save", tmp_path / name, "--rotate=db-*", "--keep=9",
                                "--endpoints", node.endpoint], timeout=120).returncode for name in ("db-1", "db-2", "db-3")]
    assert statuses == [0, 0, 74]
    assert sorted(file.name for file in tmp_path.glob("db-*")) == ["db-1", "db-2", "db-3"]


@pytest.mark.parametrize("begins", ["restored", *thorough("empty", "empty, then recovered", "recovered")])
def test_a_full_disk_costs_no_snapshot_of_the_store_before(make_cluster, tiny_disk, begins):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]

    def save(name, status):
        done = subprocess.run([DECREE, "snapshot", "save", name, "--rotate=db-*", "--keep=3", "--endpoints", node.endpoint],
                              cwd=tiny_disk, capture_output=True, text=True, timeout=120)
        assert done.returncode == status, done.stderr
        assert status == 0 or "Move them away" in done.stderr
        return " ".join(sorted(file.name for file in tiny_disk.glob("db-*")))

    for _ in range(3):
        node.client.put(b"small", b"value")
    node.client.put(b"a", bytes(200000))
    assert [save(f"db-{number}", 0) for number in (1, 2, 3)][-1] == "db-1 db-2 db-3"
    node.terminate()
    if begins != "recovered":
        shutil.rmtree(node.data)
    if begins == "restored":
        subprocess.run([DECREE, "snapshot", "restore", tiny_disk / "db-1", "--data", node.data, "--name", node.name,
                        "--cluster", cluster.spec], check=True)
    if begins == "empty, then recovered":
        cluster.started()
        node.terminate()
    if begins.endswith("recovered"):
        subprocess.run([DECREE, "recover", "--data", node.data], check=True)
    cluster.started()
    fill(tiny_disk)
    assert save("db-4", 74) == "db-1 db-2 db-3"
    for name in ("db-1", "db-2"):
        (tiny_disk / name).unlink()
    assert save("db-4", 0) == "db-3 db-4"

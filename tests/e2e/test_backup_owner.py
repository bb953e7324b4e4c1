# SPDX-License-Identifier: MIT
"""test_backup_owner.py -- a backup's folder belongs to one store. Only a store that was restored or recovered from it continues
there."""
import contextlib
import json
import os
import random
import re
import shutil
import signal
import subprocess
import urllib.request

import pytest

from log_nodes import LineClient
from nodes import DECREE
from registers import Registers
from test_backup import SECONDS, begin_anew, follower, histories, put, start_with_twin  # noqa: F401
from test_snapshot import closing, decree, has_leader, restore, restored  # noqa: F401
from wait import wait_until


def revision_of(node):
    return node.client.range(b"x", timeout=20).header.revision


def files_of(backup):
    return {file.name: file.stat().st_size for file in backup.folder.glob("0*")}


def empty(cluster):
    cluster.nodes[0].kill()
    shutil.rmtree(cluster.nodes[0].data)
    os.mkdir(cluster.nodes[0].data)
    return cluster.started()


def asks_of(node):
    """Counts the streams that followers have opened at this member."""
    with urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=30) as answer:
        return sum(map(int, re.findall(r'grpc_server_msg_received_total{.*"Follow".*} (\d+)', answer.read().decode())))


def is_refused(backup, node):
    """Waits until the follower has tried this store several times. Returns what `status` says."""
    asks = asks_of(node)
    backup.refuses()
    wait_until(lambda: asks_of(node) >= asks + 6, SECONDS, "the follower tries again", pause=0.3)
    return decree("backup", "status", backup.folder, status=1)


def test_a_running_follower_notices_a_store_that_is_just_being_founded(make_cluster, follower):  # noqa: F811
    cluster = make_cluster(1).started()
    follower.start(cluster.nodes[0].endpoint, "--timeout", "10m")  # A silent stream would outlast the test.
    follower.reach(put(cluster.nodes[0], b"order"))
    empty(cluster)
    follower.refuses()


@pytest.mark.parametrize("lose", [empty, begin_anew], ids=["new_identity", "old_disk_image"])
def test_an_emptied_store_is_refused_until_the_backup_is_restored(make_cluster, follower, lose):  # noqa: F811
    cluster = start_with_twin(make_cluster(1))
    node = cluster.nodes[0]
    put(node, b"schema")
    follower.start(node.endpoint, "--full-every", "1s")
    follower.says("00000002.snapshot")
    last = put(node, b"order", b"real")
    follower.reach(last)
    follower.kill()
    lose(cluster)
    put(node, b"schema")
    follower.start(node.endpoint, "--keep", "1ms")
    assert "restore this backup" in is_refused(follower, node)
    before = files_of(follower)
    assert "00000001.snapshot" in before

    # The other store passes the backup's end, and compacts the difference away.
    follower.kill()
    decree("compact", [put(node, b"schema") for _ in range(last)][-1], "--endpoints", node.endpoint)
    follower.start(node.endpoint, "--keep", "1ms")
    is_refused(follower, node)
    assert files_of(follower) == before

    restore(cluster, follower.export("latest"))
    assert node.client.range(b"order", timeout=20).kvs[0].value == b"real"
    follower.reach(put(node, b"later"))
    decree("backup", "status", follower.folder)


def test_another_store_gets_another_folder(make_cluster, follower):  # noqa: F811
    """A store without keys has the digest of every new one."""
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    decree("register", "set", "owner", "alice", "--endpoints", node.endpoint)
    follower.start(node.endpoint)
    follower.reach(1)
    empty(cluster)
    assert f"move '{follower.folder}' away" in is_refused(follower, node)
    follower.kill()
    (follower.folder / "00000001.changes").unlink()
    (follower.folder / "backup.refusal").unlink()
    follower.start(node.endpoint)
    wait_until((follower.folder / "backup.refusal").exists, SECONDS, "the snapshot alone names the owner")
    follower.kill()
    follower.folder.rename(follower.folder.with_name("old"))
    follower.start(node.endpoint)
    follower.reach(put(node, b"new"))


def test_a_rehearsal_at_a_wrong_endpoint_is_passed_over(make_cluster, follower, tmp_path, closing):  # noqa: F811
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))
    follower.kill()
    spare = restored(tmp_path / "spare", [follower.folder])
    closing(spare)
    follower.start(f"{spare.started().endpoints},{node.endpoint}")
    follower.reach(put(node, b"b"))
    node.kill()
    assert "not behind most of the endpoints" in is_refused(follower, spare.nodes[0])
    cluster.started()
    follower.reach(put(node, b"c"))
    assert histories(follower) == 1


def test_restored_and_recovered_clusters_continue(make_cluster, follower):  # noqa: F811
    cluster = make_cluster(3).started()
    node = cluster.nodes[0]
    follower.start(cluster.endpoints)
    follower.reach(1)
    restore(cluster, follower.export("latest"))  # a rehearsal before any data
    early = put(node, b"early")
    follower.reach(early)
    node.client.delete(b"early")
    mistake = put(node, b"mistake")
    follower.reach(mistake)
    restore(cluster, follower.export(early))
    assert revision_of(node) > mistake
    follower.reach(put(node, b"again"))
    restore(cluster, follower.export("latest"), "--bump-revision", 0)
    follower.reach(put(node, b"moved"))

    # The survivor has more than the backup, and is compacted before the follower returns.
    follower.kill()
    put(node, b"unseen")
    for each in cluster.nodes:
        each.kill()
    decree("recover", "--data", node.data)
    cluster.start(node)
    wait_until(lambda: has_leader(node), SECONDS, "the survivor serves")
    last = put(node, b"recovered")
    decree("compact", last, "--endpoints", node.endpoint)
    follower.start(cluster.endpoints)
    follower.reach(last)
    assert histories(follower) == 5 and follower.hash("latest") == node.client.hash_kv(last).hash


def lines_of(node):
    return contextlib.closing(LineClient(int(re.findall(r"^ready .* log=127.0.0.1:(\d+)\b", node.text_of_log(), re.M)[-1])))


def test_registers_and_the_ordered_log_are_followed(make_cluster, follower):  # noqa: F811
    cluster = make_cluster(3, ["--log-listen", "127.0.0.1:0"]).started()
    node, other, _ = cluster.nodes
    follower.start(node.endpoint)
    follower.reach(1)
    moments = {}
    for request, name in enumerate(["alice", "bob"], 1):
        decree("register", "set", "owner", name, "--endpoints", other.endpoint)
        with lines_of(other) as lines:
            lines.prop(request, name)
        follower.reach(1)
        moments[name] = follower.reach(1)
    follower.kill()
    assert len(list(follower.folder.glob("*.snapshot"))) == 1
    for moment, names in (moments["alice"], [b"alice"]), ("latest", [b"alice", b"bob"]):
        restore(cluster, follower.folder, "--to", moment)
        assert decree("register", "get", "owner", "--endpoints", node.endpoint).strip().encode() == names[-1]
        with lines_of(node) as lines:
            assert [item[3] for item in lines.get(1, 10)[0]] == names


def test_large_registers_are_copied_once(make_cluster, follower):  # noqa: F811
    cluster = make_cluster(1).started()
    node, registers = cluster.nodes[0], Registers(cluster.nodes[0])
    values = {b"%d" % i: random.Random(i).randbytes(500_000) for i in range(8)}
    for key, value in values.items():
        registers.set(key, value)
    follower.start(node.endpoint)
    for key in b"3", b"5", b"new":
        follower.reach(1)
        values[key] = b"small"
        registers.set(key, b"small")
    follower.reach(1)
    follower.reach(1)
    assert 4_000_000 < (follower.folder / "00000001.changes").stat().st_size < 4_200_000
    restore(cluster, follower.export("latest"))
    assert {key: Registers(node).history(key)[-1][1] for key in values} == values


def test_a_second_restore_leaps_over_the_first(make_cluster, follower):  # noqa: F811
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    follower.start(node.endpoint)
    moments = []
    for key in b"a", b"b":
        moments.append(put(node, key))
        follower.reach(moments[-1])
    last = moments[-1]
    for moment in reversed(moments):
        restore(cluster, follower.export(moment))
        assert revision_of(node) > last
        last = put(node, b"c")
        follower.reach(last)


def test_a_restore_with_etcds_bump_continues(make_cluster, follower):  # noqa: F811
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    follower.start(node.endpoint)
    early = put(node, b"a")
    follower.reach(early)
    follower.reach(put(node, b"b"))
    restore(cluster, follower.export(early), "--bump-revision", 10**9, "--mark-compacted")
    assert revision_of(node) == early + 10**9
    follower.reach(put(node, b"c"))


def test_a_moment_before_authentication_needs_consent(make_cluster, follower, tmp_path):  # noqa: F811
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    plain = ["--endpoints", node.endpoint]
    root = [*plain, "--user", "root:secret"]

    def close_store():
        decree("user", "add", "root:secret", *plain)
        decree("user", "grant-role", "root", "root", *plain)
        decree("auth", "enable", *plain)
        decree("get", "a", *plain, status=1)

    def write(login):
        revision = json.loads(decree("put", "a", "1", "-w", "json", *login))["header"]["revision"]
        follower.reach(revision)
        return revision

    follower.start(node.endpoint)
    early = write(plain)
    write(plain)
    follower.export(early)
    follower.kill()
    close_store()
    follower.start(node.endpoint, "--user", "root:secret")
    closed = write(root)
    write(root)
    assert "--without-auth" in follower.export(early, status=64)
    refusal = decree("snapshot", "restore", follower.folder, "--to", early, "--data", tmp_path / "new", status=64)
    assert "--without-auth" in refusal
    assert not (tmp_path / "new").exists()
    decree("backup", "export", follower.folder, tmp_path / "open", "--to", early, "--without-auth")
    follower.export(closed)
    follower.export("latest")

    decree("auth", "disable", *root)
    write(plain)
    follower.export(early)
    decree("auth", "enable", *plain)
    write(root)
    follower.kill()
    restore(cluster, follower.folder, "--to", early, "--without-auth")
    close_store()
    assert decree("get", "a", *root).split() == ["a", "1"]


def test_a_backup_without_a_follower_is_not_healthy(single, follower):  # noqa: F811
    node, = single.nodes
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))
    decree("backup", "status", follower.folder)
    follower.kill()
    done = subprocess.run([DECREE, "backup", "status", follower.folder, "--max-age=1h"], capture_output=True, text=True)
    assert done.returncode == 1 and re.search("No follower.*backup --follow.*backup verify", done.stdout)
    decree("backup", "verify", follower.folder)
    follower.start(node.endpoint)
    follower.reach(put(node, b"b"))
    decree("backup", "status", follower.folder)


@pytest.mark.parametrize("command", ["export", "convert"])
def test_only_a_save_with_proof_replaces_a_file(single, follower, tmp_path, command):  # noqa: F811
    follower.start(single.endpoints)
    follower.reach(put(single.nodes[0], b"a"))
    source, file = follower.export("latest"), tmp_path / "file"
    words = ["backup", "export", follower.folder, file] if command == "export" else ["snapshot", "convert", source, file]
    file.write_text("the only copy")
    assert "move that file away" in decree(*words, status=74)
    assert file.rename(tmp_path / "away").read_text() == "the only copy" and not list(tmp_path.glob("*.part"))
    decree(*words)
    file.write_text("")  # as mktemp leaves it
    decree(*words)
    decree("snapshot", "status", file)


def test_an_export_of_the_present_needs_a_follower_that_is_up_to_date(make_cluster, follower, tmp_path):  # noqa: F811
    cluster = make_cluster(1).started()
    node, export = cluster.nodes[0], ["backup", "export", follower.folder, "/dev/null"]
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))
    decree(*export)
    follower.kill()
    node.client.delete(b"a")
    assert re.search("ends at revision 2, .* ago.*--to latest.*no follower", decree(*export, status=64))
    decree(*export, "--to", "latest")
    done = subprocess.run([DECREE, "snapshot", "restore", follower.folder, "--data", tmp_path / "new"],
                          capture_output=True, text=True)
    assert done.returncode == 0 and re.search("ends at revision 2, .* ago.*no follower", done.stderr)
    assert "not up to date" in decree("backup", "undo", follower.folder, "a", "--dry-run", "--endpoints", node.endpoint,
                                      status=64)
    empty(cluster)
    follower.start(node.endpoint)
    follower.refuses()
    assert "has another store" in decree(*export, status=64)


def test_an_export_of_the_present_has_all_acknowledged_writes_or_fails(make_cluster, follower, tmp_path):  # noqa: F811
    node, export = make_cluster(1).started().nodes[0], ["backup", "export", follower.folder, "/dev/null", "-w", "json"]
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))
    follower.process.send_signal(signal.SIGSTOP)
    revision = put(node, b"b")
    assert re.search("ends at revision 2, .*--to latest.*not up to date", decree(*export, status=64))
    done = subprocess.run([DECREE, "snapshot", "restore", follower.folder, "--data", tmp_path / "new"],
                          capture_output=True, text=True)
    assert done.returncode == 0 and re.search("ends at revision 2, .* ago, and lacks any later write", done.stderr)
    with subprocess.Popen([DECREE, *export], stdout=subprocess.PIPE) as waiting:
        follower.process.send_signal(signal.SIGCONT)
        assert json.load(waiting.stdout)["revision"] == revision


def test_a_follower_that_authentication_shuts_out_gives_no_open_store(make_cluster, follower, tmp_path):  # noqa: F811
    node, = make_cluster(1, arguments=["--bcrypt-cost", "4"]).started().nodes
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))
    decree("user", "add", "root:secret", "--endpoints", node.endpoint)
    decree("auth", "enable", "--endpoints", node.endpoint)
    assert "--reset-root-password" in decree("get", "a", "--endpoints", node.endpoint, status=1)
    wait_until((follower.folder / "backup.denied").exists, SECONDS, "the follower is refused")
    assert re.search("refuses the follower.*--user", decree("backup", "status", follower.folder, "--max-age=1h", status=1))
    follower.kill()
    assert "--without-auth" in follower.export("latest", status=64)
    assert "--without-auth" in decree("snapshot", "restore", follower.folder, "--data", tmp_path / "new", status=64)
    decree("snapshot", "restore", follower.folder, "--data", tmp_path / "new", "--without-auth")
    follower.start(node.endpoint, "--user", "root:secret")
    follower.reach(2)
    decree("backup", "export", follower.folder, "/dev/null")

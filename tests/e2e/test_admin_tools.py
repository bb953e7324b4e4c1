# SPDX-License-Identifier: MIT
"""test_admin_tools.py -- make-mirror, check, recover, and snapshots as scripts for etcdctl use them."""
import os
import re
import signal
import subprocess

import pytest

from client_commands import Commands
from log_nodes import LogCluster
from nodes import DECREE, Cluster
from wait import wait_until


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    """Yields two clusters: a plain one, and one with TLS and a user who may only write under to/."""
    plain = Cluster(tmp_path_factory.mktemp("plain"), 1)
    secure = Cluster(tmp_path_factory.mktemp("secure"), 1, ["--bcrypt-cost", "4"]).with_tls()
    try:
        plain.started()
        root = Commands("--endpoints", secure.started().endpoints, *secure.tls_flags)
        for line in ("user add root:pw", "user add copy:pw", "role add r", "role grant-permission r write to/ --prefix",
                     "user grant-role copy r", "auth enable"):
            root(*line.split())
        yield plain, secure
    finally:
        plain.close()
        secure.close()


@pytest.fixture
def decree(clusters):
    return Commands("--endpoints", clusters[0].endpoints)


def pairs(cluster, folder):
    return cluster.nodes[0].client.range(folder + b"/", folder + b"0").kvs


def contents(cluster, folder):
    return {pair.key[len(folder):]: pair.value for pair in pairs(cluster, folder)}


def transact(decree, requests):
    decree("txn", stdin="\n".join(["", *requests, "", "", ""]).encode())


# ---- make-mirror ----

def test_a_mirror_copies_pages_and_then_revisions(clusters, decree):
    plain, secure = clusters
    source = plain.nodes[0].client
    tls = [word.replace("--", "--dest-", 1) if word.startswith("--") else word for word in secure.tls_flags]
    line = ["make-mirror", "--prefix=from/", secure.endpoints, *tls]

    def catch_up():
        wait_until(lambda: contents(secure, b"to") == contents(plain, b"from"), 60, "the mirror has caught up")
    for first in (0, 70):
        transact(decree, [f"put from/{first + i} {i}" for i in range(70)] + ["put from0 outside"])
    source.put(b"from/\0\xff", b"")
    assert "permission denied" in decree(*line, "--dest-user=copy", "--dest-password=pw", expect=1)
    with decree.start(*line, "--dest-prefix=to/", "--dest-user=copy") as mirror:
        mirror.answer("Destination Password: ", "pw\n")
        mirror.expect("141 keys are copied")
        catch_up()
        before = secure.nodes[0].client.status().header.revision
        source.delete(b"from/", b"from0")  # deletes more keys than fit into one txn
        transact(decree, ["put from/a 1", "put from/b 2"])
        catch_up()
        assert [pair.mod_revision - before for pair in pairs(secure, b"to")] == [3, 3]
        secure.nodes[0].terminate()
        source.put(b"from/c", b"3")
        mirror.expect("waiting for the destination")
        secure.started()
        catch_up()


@pytest.mark.parametrize("limits, writes_max", [([], 4), (["--max-txn-ops", "20"], 30), (["--max-request-bytes", "4096"], 20)])
def test_a_mirror_copies_many_keys_in_one_write(clusters, decree, tmp_path, limits, writes_max):
    for first in (0, 100, 200):
        transact(decree, [f"put many/{first + i} {'v' * 100}" for i in range(100)])
    destination = Cluster(tmp_path, 1, limits)
    try:
        before = destination.started().nodes[0].client.status().header.revision
        with decree.start("make-mirror", "--prefix=many/", destination.endpoints) as mirror:
            mirror.expect("300 keys are copied")
        assert contents(destination, b"many") == contents(clusters[0], b"many")
        assert destination.nodes[0].client.status().header.revision - before <= writes_max
    finally:
        destination.close()


def test_long_values_in_hex(clusters, decree):
    value = bytes(range(256)) * 8 + b"!"
    clusters[0].nodes[0].client.put(b"hex", value)
    assert decree("get", "hex", "--hex", "--print-value-only").strip() == "".join(f"\\x{byte:02x}" for byte in value)


def test_a_mirror_from_a_revision(clusters, decree):
    plain = clusters[0]
    revisions = [plain.nodes[0].client.put(key, b"v").header.revision for key in (b"in/x/0", b"in/x/1", b"in/x/2", b"in/")]
    line = ["make-mirror", "--prefix", "in/", "--no-dest-prefix", f"--rev={revisions[1]}", plain.endpoints]
    assert re.search(f"equals the prefix.*\n.*--rev {revisions[3]}\n", decree(*line, expect=1))
    assert [(pair.key, pair.mod_revision - revisions[3]) for pair in pairs(plain, b"x")] == [(b"x/1", 1), (b"x/2", 2)]
    decree("compact", str(revisions[3]))
    assert "compacted" in decree(*line, expect=1)


def test_the_destination_does_not_get_the_certificate_of_the_source(clusters):
    secure = clusters[1]
    Commands("--endpoints", secure.endpoints, *secure.tls_flags)("make-mirror", secure.endpoints, expect=69)


# ---- snapshots ----

@pytest.fixture
def saved(decree, tmp_path, monkeypatch):
    """Saves a snapshot as the file "saved" in the working directory, and returns its bytes."""
    monkeypatch.chdir(tmp_path)
    decree("put", "city", "Paris")
    assert decree("snapshot", "save", "saved", "-w", "json") == "Snapshot saved at saved\n"
    return (tmp_path / "saved").read_bytes()


def test_links_and_pipes_are_written_through(decree, saved, tmp_path):
    (tmp_path / "old").touch()
    os.symlink("old", "link")
    decree("snapshot", "save", "link")
    assert os.path.islink("link") and (tmp_path / "old").read_bytes() == saved
    os.mkfifo("pipe")
    with decree.start("snapshot", "save", "pipe") as save:
        assert subprocess.check_output(["cat", "pipe"], timeout=60) == saved and save.wait() == 0
    assert "not a plain file" in decree("snapshot", "status", "pipe", expect=74)
    os.symlink("/proc/self/fd/1", "out")
    assert subprocess.check_output([*decree.line, "snapshot", "save", "out"], timeout=60) == saved
    with open("redirected", "wb") as file:
        subprocess.run([*decree.line, "snapshot", "save", "out"], stdout=file, check=True, timeout=60)
    assert os.path.islink("out") and (tmp_path / "redirected").read_bytes() == saved


def test_other_targets_are_refused(decree, saved, tmp_path):
    os.mkdir("folder")
    for target, link in (("nothing", "dangling"), ("loop", "loop"), ("saved", "new.part")):
        os.symlink(target, link)
    for name, reason in (("folder", "a folder"), ("dangling", "without a target"), ("loop", "links"), ("new", "not a plain")):
        assert reason in decree("snapshot", "save", name, expect=74)
    assert len(os.listdir()) == 5 and (tmp_path / "saved").read_bytes() == saved


def test_the_status_of_a_snapshot(decree, saved):
    for form, pattern in (("simple", r"[0-9a-f]+, \d+, \d+, [\d.]+ [kM]?B\n"),
                          ("json", r'\{"hash":\d+,"revision":\d+,"totalKey":\d+,"totalSize":\d+}\n'),
                          ("fields", r'"Hash" : \d+\n"Revision" : \d+\n"Keys" : \d+\n"Size" : \d+\n'),
                          ("table", r".*\n\| +HASH +\| REVISION \| TOTAL KEYS \| TOTAL SIZE \|\n.*\n.*B \|\n.*\n")):
        assert re.fullmatch(pattern, decree("-w", form, "snapshot", "status", "saved"))


@pytest.mark.parametrize("restore, start", [
    # Kubernetes' manual names the members only at the start, and etcd's manual only at the restore.
    ("--cacert none --user root --data-dir DIR saved", "--name cp --initial-cluster cp=URL --initial-cluster-state existing"),
    ("saved --name m1 --initial-cluster m1=URL --initial-cluster-token t -d DIR", "--name m1 --listen-peer-urls URL"),
    ("--skip-hash-check=true saved --data-dir DIR --name m1 --initial-cluster m1=URL --initial-advertise-peer-urls URL "
     "--wal-dir w --initial-memory-map-size 0 --bump-revision=9 --mark-compacted=true",
     "--name m1 --initial-cluster m1=URL,gone=http://127.0.0.1:1 --initial-cluster-token t --initial-cluster-state existing"),
])
def test_a_restored_member_starts_with_the_flags_of_etcd(decree, saved, make_cluster, restore, start):
    cluster = make_cluster(1)
    node, = cluster.nodes
    restore, start = (line.replace("URL", "http://" + node.peer).replace("DIR", node.data).split() for line in (restore, start))
    assert decree("snapshot", "restore", *restore) == decree("defrag", "--data-dir", node.data) == ""
    ids = set()
    for _ in range(2):
        node.serve(*start)
        cluster.wait_for_leader()
        answer = node.client.range(b"city")
        ids.add((answer.header.cluster_id, answer.header.member_id))
        assert answer.count == len(ids) == 1 and node.terminate() == 0


def test_the_name_etcdctl_restores_to_the_folder_of_etcd(decree, saved, make_cluster):
    os.symlink(DECREE, "etcdctl")
    Commands(program="./etcdctl")("snapshot", "restore", "saved", ETCD_DATA_DIR="ignored")
    cluster = make_cluster(1)
    node, = cluster.nodes
    # the state that an interrupted restore leaves
    os.renames("default.etcd/member/base.snapshot", node.data + "/base.snapshot.part")
    cluster.start()
    assert node.wait() == 78 and "restore again" in node.text_of_log()
    assert "not a data directory" in decree("defrag", "--data-dir", node.data, expect=1)


def test_the_advice_of_recover_suits_a_log(tmp_path):
    with LogCluster(tmp_path, 2) as cluster:
        survivor, lost = cluster.nodes
        survivor.connect().prop(1, "kept")
        survivor.kill()
        lost.kill()
        advice = subprocess.check_output([DECREE, "recover", "--data", tmp_path / "data1"], text=True, timeout=60)
        start, grow = re.findall(r"^    (.*)", advice, re.MULTILINE)
        assert start.startswith("decree log ") and "--join" in advice
        survivor.start()
        client = survivor.connect()
        client.prop(2, "new")
        assert client.ask(grow) == "CHANGED"
        (tmp_path / "data2").rename(tmp_path / "lost")
        lost.start(arguments=["--join"])
        assert lost.connect().prop(3, "joined")[0] == 3


# ---- check ----

def test_check_perf_gives_a_verdict(clusters, decree):
    done = subprocess.run([*decree.line, "check", "perf", "--duration=50ms"], capture_output=True, text=True, timeout=120)
    verdict = {0: "PASS", 1: "FAIL"}[done.returncode]  # either verdict is fine, since it depends on the machine's speed
    assert re.fullmatch(rf".*Throughput.* \d+ writes/s\n.*Slowest.*\n.*Stddev.*\n{verdict}\n", done.stdout)
    assert not pairs(clusters[0], b"/etcdctl-check-perf")


def test_check_deletes_only_its_own_keys(clusters, decree):
    decree("put", "mine/a", "1")
    assert "has keys" in decree("check", "perf", "--prefix=mine/", expect=1)
    with decree.start("check", "perf", "--prefix=load/") as check:
        wait_until(lambda: pairs(clusters[0], b"load"), 60, "the check writes")
        check.process.send_signal(signal.SIGINT)
        assert check.wait() == 1
    assert pairs(clusters[0], b"mine") and not pairs(clusters[0], b"load")


# With these limits, the descriptors run out at each step of opening a client.
@pytest.mark.parametrize("limit", range(40, 46))
def test_check_with_too_few_descriptors(decree, limit):
    done = subprocess.run(["sh", "-c", f'ulimit -n {limit} && exec "$@"', "sh", *decree.line, "check", "perf"],
                          capture_output=True, text=True, timeout=120)
    assert "too many open files" in done.stderr.lower() and "ulimit -n" in done.stderr and "memory" not in done.stderr
    assert done.returncode in (1, 69)


def test_check_datascale(clusters, decree):
    revision, endpoint = clusters[0].nodes[0].client.status().header.revision + 10001, clusters[0].endpoints
    assert re.sub(r"-?\d+\.\d\d MB", "N MB", decree("check", "datascale", "--auto-compact", "--auto-defrag")).splitlines() == [
        "Start data scale check for work load [10000 key-value pairs, 1024 bytes per key-value, 50 concurrent clients].",
        f"Compacting with revision {revision}", f"Compacted with revision {revision}",
        f'Defragmenting "{endpoint}"', f'Defragmented "{endpoint}"', "PASS: Approximate system memory used : N MB."]

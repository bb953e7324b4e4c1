# SPDX-License-Identifier: MIT
"""test_backup.py -- decree backup --follow against real members; restores are compared with the cluster's own hashes."""
import contextlib
import datetime
import glob
import json
import os
import re
import resource
import shutil
import signal
import subprocess

import pytest

from marks import thorough
from nodes import DECREE, WITH_PARENT, free_ports
from test_checkpoint import SMALL_JOURNAL, value_of, write
from test_lease import granted
from test_snapshot import closing, decree, restored  # noqa: F401
from wait import wait_until

SECONDS = 60


class Follower:
    def __init__(self, folder):
        self.folder = folder / "backups"
        self.log = folder / "follower.log"
        self.process = None

    def start(self, endpoints, *options, **variables):
        words = ["backup", "--follow", self.folder, "--endpoints", endpoints, *options]
        self.process = subprocess.Popen([*WITH_PARENT, DECREE, *words], stderr=subprocess.PIPE, env=dict(os.environ, **variables))
        # The log passes through a pipe, so that a limit on the follower's file sizes does not cut it off.
        with open(self.log, "ab") as log:
            self.copier = subprocess.Popen(["cat"], stdin=self.process.stderr, stdout=log)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.communicate()
            self.copier.wait()
        self.process = None

    def ask(self, part, *words):
        done = subprocess.run([DECREE, "backup", part, self.folder, "--json", *words], capture_output=True, check=False)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def reach(self, revision):
        """Waits until the backup has this revision, with a time later than this call. Returns that time."""
        since = now()

        def has_it():
            status = (self.ask("status") or [{}])[0]
            is_there = status.get("revision") == revision and status["fresh"]
            return is_there and datetime.datetime.fromisoformat(status["time"]) > since and status["time"]
        return wait_until(has_it, SECONDS, f"the backup has revision {revision}", pause=0.2)

    def says(self, text):
        wait_until(lambda: text in self.log.read_text(), SECONDS, f"the follower says '{text}'")

    def refuses(self):
        wait_until(lambda: "has another store" in subprocess.run([DECREE, "backup", "status", self.folder], capture_output=True,
                                                                 text=True).stderr, SECONDS, "the follower refuses", pause=0.2)

    @contextlib.contextmanager
    def adopting(self):
        """Hides the files of a stopped follower. The next one then adds any store, as releases before 0.7.0 did."""
        hidden = self.folder.with_name("hidden")
        hidden.mkdir()
        for file in [*self.folder.glob("*.changes"), *self.folder.glob("*.snapshot")]:
            file.rename(hidden / file.name)
        (self.folder / "backup.refusal").unlink(missing_ok=True)
        yield
        for file in list(hidden.iterdir()):
            file.rename(self.folder / file.name)

    def export(self, moment, status=0):
        file = self.folder.parent / "moment"
        file.unlink(missing_ok=True)
        text = decree("backup", "export", self.folder, file, "--to", moment, status=status)
        return file if status == 0 else text

    def hash(self, moment):
        link = self.folder.parent / "etcdutl"
        if not link.exists():
            link.symlink_to(DECREE)
        answer = subprocess.run([link, "hashkv", self.export(moment), "-w", "json"], capture_output=True, check=True)
        return json.loads(answer.stdout)["hash"]


def now():
    return datetime.datetime.now(datetime.timezone.utc)


def put(node, key, value=b"v", **options):
    return node.client.put(key, value, **options).header.revision


def start_with_twin(cluster):
    """Starts a cluster of one, and keeps a copy of its empty store for begin_anew()."""
    node, = cluster.started().nodes
    assert node.terminate() == 0
    shutil.copytree(node.data, node.data + ".twin")
    return cluster.started()


def begin_anew(cluster, origin=None):
    """Replaces the cluster by an empty one with the same id, or with that of `origin`. Only an earlier release needs no twin."""
    cluster.nodes[0].kill()
    shutil.rmtree(cluster.nodes[0].data, ignore_errors=True)
    if cluster.nodes[0].program == DECREE:
        shutil.copytree((origin or cluster).nodes[0].data + ".twin", cluster.nodes[0].data)
    return cluster.started()


@pytest.fixture
def follower(tmp_path):
    made = Follower(tmp_path)
    made.log.touch()
    yield made
    made.kill()
    print(made.log.read_text())


def test_a_deleted_prefix_comes_back(make_cluster, follower, tmp_path, closing):  # noqa: F811
    cluster = make_cluster(3).started()
    first, node = cluster.nodes[0], cluster.nodes[1]
    decree("register", "set", "colour", "red", "--endpoints", cluster.endpoints)
    follower.start(cluster.endpoints)
    follower.reach(put(node, b"before"))
    assert "another" in decree("backup", "--follow", follower.folder, "--endpoints", node.endpoint, status=75)
    lease = int(granted(node.endpoint, 3600), 16)
    for i in range(40):
        put(node, b"app/%02d" % i, b"%d" % i * 5000, lease=lease * (i % 2))
    first.kill()
    cluster.wait_for_leader()
    wanted = put(node, b"app/last")
    follower.reach(wanted)
    decree("role", "add", "late", "--endpoints", node.endpoint)
    time = follower.reach(wanted)
    pairs = list(node.client.range(b"app/", b"app0").kvs)
    assert node.client.delete(b"app/", b"app0").deleted == 41
    follower.reach(put(node, b"after"))
    deletions = follower.ask("changes", "app/", "--deletions")
    assert [(line["revision"], line["deletions"]) for line in deletions] == [(wanted + 1, 41)]
    assert {file.stat().st_mode & 0o777 for file in follower.folder.iterdir()} == {0o600}

    before = restored(tmp_path / "before", [follower.folder] * 3, "--to", wanted, "--bump-revision", 0)
    closing(before)
    old = before.started().nodes[2]
    assert list(old.client.range(b"app/", b"app0").kvs) == pairs
    assert old.client.hash_kv(wanted).hash == node.client.hash_kv(wanted).hash == follower.hash(time)
    assert "3600" in decree("lease", "timetolive", f"{lease:x}", "--endpoints", old.endpoint)
    assert decree("role", "list", "--endpoints", old.endpoint).split() == ["late"]
    assert "red" in decree("register", "get", "colour", "--endpoints", old.endpoint)

    # Leave only one member of three. It has no quorum, so the backup that follows it must not look fresh.
    cluster.nodes[2].kill()
    wait_until(lambda: not follower.ask("status", "--max-age", "3s")[0]["fresh"], SECONDS, "the copy grows old", pause=0.3)
    decree("backup", "status", follower.folder, "--max-age", "3s", status=1)


def test_gaps_full_disks_other_histories_and_damage(make_cluster, follower, tmp_path):
    cluster = start_with_twin(make_cluster(1))
    node = cluster.nodes[0]
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))
    follower.process.send_signal(signal.SIGTERM)
    assert follower.process.wait() == 0
    follower.kill()
    stopped = now()
    in_gap = [put(node, b"gap/%d" % i) for i in range(3)]
    hashes = {in_gap[1]: node.client.hash_kv(in_gap[1]).hash}
    wait_until(lambda: (now() - stopped).total_seconds() > 0.3, SECONDS, "the gap is longer than a change of files")
    follower.start(node.endpoint)
    follower.reach(in_gap[-1])
    refusal = follower.export(stopped.isoformat(), status=64)
    assert "the nearest before it" in refusal and "the nearest after it" in refusal
    for wrong in ("yesterday", "2026-02-30 10:00", "2026-02-30T10:00:00Z", "-5", "25:00", "1@2", "-1h", "0"):
        follower.export(wrong, status=64)

    changes = follower.folder / "00000001.changes"
    resource.prlimit(follower.process.pid, resource.RLIMIT_FSIZE, (changes.stat().st_size + 2000, resource.RLIM_INFINITY))
    large = put(node, b"large", b"x" * 5000)
    hashes[large] = node.client.hash_kv(large).hash
    follower.says("File too large")
    decree("backup", "verify", follower.folder)
    resource.prlimit(follower.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY,) * 2)
    follower.reach(large)
    follower.kill()

    # A compaction overtakes the backup; then the cluster begins anew, and passes the same revisions.
    lost, compacted = put(node, b"b"), put(node, b"c")
    decree("compact", compacted, "--endpoints", node.endpoint)
    follower.start(node.endpoint)
    follower.reach(compacted)
    follower.kill()
    assert f"--to {large}\n" in follower.export(lost, status=64)
    assert {revision: follower.hash(revision) for revision in hashes} == hashes
    last = put(node, b"d")
    follower.start(node.endpoint)
    follower.reach(last)
    follower.kill()
    begin_anew(cluster)
    while put(node, b"other") < last:
        pass
    follower.start(node.endpoint)
    follower.refuses()
    follower.kill()
    with follower.adopting():
        follower.start(node.endpoint, "--full-every", "1s")
        wait_until((follower.folder / "00000004.snapshot").exists, SECONDS, "the schedule takes a snapshot")
        follower.reach(last)
        follower.kill()
    choices = [line.split()[1] for line in follower.export(last, status=64).splitlines()[1:]]
    assert len(choices) == 2 and follower.hash(choices[0]) != follower.hash(choices[1]) == node.client.hash_kv(last).hash
    assert len(follower.ask("list")[0]["histories"]) == 3
    decree("backup", "verify", follower.folder)

    for name in ("00000001.changes", "00000002.snapshot", max(follower.folder.glob("*.changes")).name):
        sound = (follower.folder / name).read_bytes()
        (follower.folder / name).write_bytes(sound[:-60] + bytes([sound[-60] ^ 1]) + sound[-59:])
        assert name in decree("backup", "verify", follower.folder, status=78)
        if name > "00000003":
            assert "damaged" in follower.export("latest", status=78)
        (follower.folder / name).write_bytes(sound)

    follower.start(node.endpoint, "--keep", "1s")
    follower.says("00000002.changes' and its snapshot")
    assert follower.hash("latest") == node.client.hash_kv(last).hash


@pytest.mark.thorough
def test_a_refusal_and_a_damaged_value_are_named_as_such(make_cluster, follower):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = cluster.nodes[0]
    at = ["--endpoints", node.endpoint]
    follower.start(node.endpoint)
    follower.reach(write(node, [7]))
    for words in ("user add root:secret", "user grant-role root root", "auth enable"):
        decree(*words.split(), *at)
    wait_until(lambda: "user name is empty" in follower.log.read_text(), 30, "the follower names the refusal at once")
    follower.kill()
    decree("auth", "disable", "--user", "root:secret", *at)

    # Damage a value in the member's slab file that the follower has not copied yet.
    write(node, range(8, 200), keys=200)
    wait_until(lambda: "info checkpoint " in node.text_of_log(), SECONDS, "the checkpoint is complete")
    node.kill()
    with open(min(glob.glob(node.data + "/*.slabs")), "r+b") as file:
        file.seek(file.read().index(value_of(8)) + 100)
        file.write(b"/")
    cluster.started()
    follower.start(node.endpoint)
    follower.says("a file of this member is damaged")
    assert "another history" not in follower.log.read_text()


def histories(follower):
    return len(follower.ask("list")[0]["histories"])


# Each case has two histories with the same number of revisions. A step (key, value) is a put, (key, None) is a deletion, and
# a number compacts at that revision. An heir has the same keys with the same revisions, but another past.
@pytest.mark.parametrize("first, second, outcome", [
    ([(b"a", b"1"), (b"b", b"1"), (b"a", None)], [(b"a", b"1"), (b"b", b"1"), (b"a", None), 4], "same"),
    *thorough(
        ([(b"a", b"1"), (b"ready", b"")], [(b"a", b"2"), (b"ready", b"")], "refused"),
        ([(b"a", b"1"), (b"a", None), (b"ready", b"")], [(b"b", b"1"), (b"b", None), (b"ready", b"")], "refused"),
        ([(b"a", b"1"), (b"b", b"1"), 3], [(b"c", b"1"), (b"d", b"1"), 3], "refused"),
        ([(b"a", b"1"), (b"a", None), (b"ready", b"")], [(b"b", b"1"), (b"b", None), (b"ready", b""), 4], "heir")),
], ids=["the_same_but_compacted", "other_keys", "only_the_past_differs", "compacted", "the_difference_is_compacted"])
def test_a_chain_continues_only_its_own_history(make_cluster, follower, first, second, outcome):
    cluster = start_with_twin(make_cluster(1))
    node = cluster.nodes[0]

    def play(steps):
        for step in steps:
            if isinstance(step, int):
                decree("compact", step, "--endpoints", node.endpoint)
            elif step[1] is None:
                node.client.delete(step[0])
            else:
                put(node, *step)
        return node.client.range(b"x").header.revision

    revision = play(first)
    own = node.client.hash_kv(revision).hash
    follower.start(node.endpoint)
    follower.reach(revision)
    follower.process.send_signal(signal.SIGSTOP)
    begin_anew(cluster)
    play(second)
    last = put(node, b"later")
    follower.process.send_signal(signal.SIGCONT)
    if outcome == "refused":
        follower.refuses()
    else:
        follower.reach(last)
    assert follower.hash("latest") == (own if outcome == "refused" else node.client.hash_kv(last).hash)
    assert histories(follower) == (2 if outcome == "heir" else 1)
    assert "test restore" not in follower.log.read_text()
    decree("backup", "verify", follower.folder)


def test_verify_finds_the_histories_that_0_3_0_has_joined(tmp_path):
    """Release 0.3.0 made this backup. Its follower saw a=first and ready=1, and continued with a cluster that had a=second
    and ready=1."""
    shutil.unpack_archive(os.path.join(os.path.dirname(__file__), "joined_backup.tar.xz"), tmp_path)
    assert "mix two histories" in decree("backup", "verify", tmp_path / "joined", status=78)


@pytest.mark.thorough
def test_lost_files_are_noticed_and_replaced(make_cluster, follower):
    node = make_cluster(1).started().nodes[0]
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))

    def newest(ending):
        return max(follower.folder.glob("*" + ending))

    for count, lose in enumerate([lambda: newest(".snapshot").unlink(), lambda: newest(".changes").unlink(),
                                  lambda: os.truncate(newest(".changes"), 100), lambda: follower.folder.rename(
                                      follower.folder.with_name("gone"))], 1):
        lose()
        last = put(node, b"a")
        wait_until(lambda: follower.log.read_text().count("by somebody else") == count, SECONDS, "the follower names the loss")
        follower.reach(last)
        assert follower.hash("latest") == node.client.hash_kv(last).hash
    assert "A follower is running" in decree("backup", "status", follower.folder)
    decree("backup", "verify", follower.folder)


@pytest.mark.thorough
def test_status_0_means_that_the_latest_moment_restores(make_cluster, follower):
    cluster = start_with_twin(make_cluster(1))
    node = cluster.nodes[0]
    follower.start(node.endpoint)
    follower.reach(put(node, b"a"))
    follower.kill()
    begin_anew(cluster)
    put(node, b"needle" * 9)
    with follower.adopting():
        follower.start(node.endpoint)
        follower.reach(2)
        follower.reach(put(node, b"the last change"))
        follower.kill()
    files = {file: file.read_bytes() for file in follower.folder.iterdir()}
    changes, snapshot = follower.folder / "00000002.changes", follower.folder / "00000002.snapshot"
    last_change = files[changes].index(b"the last change")

    for harm in ({snapshot: files[snapshot].replace(b"needle", b"noodle")}, {snapshot: None}, {changes: None},
                 {changes: None, snapshot: None}, {changes: b""}, {changes: files[changes][:last_change]},
                 {changes: files[changes][:last_change].ljust(len(files[changes]), b"\0")}):
        for file, contents in harm.items():
            file.unlink() if contents is None else file.write_bytes(contents)
        for part in ("status", "verify"):
            assert "00000002." in decree("backup", part, follower.folder, status=78)
        follower.export("latest", status=78)
        for file in harm:
            file.write_bytes(files[file])
    assert follower.ask("status", "--max-age", "1h")[0]["fresh"]


@pytest.mark.thorough
def test_nothing_is_deleted_for_a_date_or_for_a_damaged_snapshot(make_cluster, follower):
    node = make_cluster(1).started().nodes[0]
    put(node, b"needle" * 9)
    follower.start(node.endpoint, "--full-every", "1s")
    follower.says("00000002.snapshot")
    os.utime(follower.folder / "00000002.snapshot", (0, 0))
    follower.says("00000003.snapshot")
    follower.reach(put(node, b"a"))
    follower.kill()
    assert (follower.folder / "00000001.snapshot").exists()

    for snapshot in sorted(follower.folder.glob("*.snapshot"))[1:]:
        snapshot.write_bytes(snapshot.read_bytes().replace(b"needle", b"noodle"))
    follower.start(node.endpoint, "--keep", "1ms")
    follower.says("00000001.changes' and its snapshot")
    log = follower.log.read_text()
    before = log[:log.index("deleted '")]
    assert "00000002.snapshot' stay, because a restore from it fails" in before
    assert "saved a full snapshot" in before[before.index("is damaged"):]


def test_undo_puts_back_only_what_is_absent(make_cluster, follower):
    node = make_cluster(1).started().nodes[0]
    at = ["--endpoints", node.endpoint]

    def undo(*words, status=0):
        return decree("backup", "undo", follower.folder, "app/", *at, *words, status=status)

    def pairs():
        return {kv.key: (kv.value, kv.lease) for kv in node.client.range(b"\0", b"\0").kvs}

    living, ended = (int(granted(node.endpoint, 3600), 16) for _ in range(2))
    for i in range(100):
        put(node, b"app/%02d" % i, b"%d" % i * (40000 if i > 95 else 1), lease={1: living, 2: ended}.get(i, 0))
    follower.start(node.endpoint)
    follower.reach(put(node, b"app/innocent"))
    assert "no deletion" in undo(status=64)
    put(node, b"aq/beside")
    node.client.delete(b"app/innocent")
    wanted = pairs()
    mistake = node.client.delete(b"a", b"b").header.revision
    decree("compact", mistake, *at)
    put(node, b"app/00", b"newer")
    decree("lease", "revoke", f"{ended:x}", *at)
    script = [put(node, b"app/twice", b"old")]
    node.client.delete(b"app/twice")
    put(node, b"app/twice", b"new")
    script.append(node.client.delete(b"app/twice").header.revision)
    follower.reach(script[1])

    assert undo(status=64).splitlines()[1].startswith(f"  --revision {mistake} (100 keys")
    undo("--revision", mistake + 1, status=64)
    dry = undo("--revision", mistake, "--dry-run")
    assert dry.count("would come back") == 98 and '"app/00" exists' in dry and '"app/02" stays deleted' in dry
    assert node.client.range(b"x").header.revision == script[1]
    assert "Put back: 98; existing: 1; with an ended lease: 1" in undo("--revision", mistake)
    del wanted[b"app/02"], wanted[b"aq/beside"]
    assert pairs() == wanted | {b"app/00": (b"newer", 0)}
    assert json.loads(undo("--revision", mistake, "--json"))["putBack"] == 0
    undo("--revision", "%d-%d" % tuple(script))
    assert pairs()[b"app/twice"] == (b"new", 0)
    follower.reach(put(node, b"b"))
    follower.kill()
    wanted = pairs()
    node.client.delete(b"app/", b"c")
    undo("--to", "latest")
    assert pairs() | {b"b": (b"v", 0)} == wanted and b"b" not in pairs()

    # This server takes only one key in a request, and none of the large values.
    other = make_cluster(1, ["--max-txn-ops", "2", "--max-request-bytes", "50000", "--initial-cluster-token", "other"])
    node = other.started().nodes[0]
    at = ["--endpoints", node.endpoint, "--revision", mistake]
    assert "--other-cluster" in undo(status=1) and not pairs()
    assert undo("--other-cluster", status=1).count("is refused") == 4 and len(pairs()) == 94


@pytest.mark.thorough
def test_undo_refuses_a_stale_or_foreign_backup(make_cluster, follower):
    cluster = start_with_twin(make_cluster(1))
    node = cluster.nodes[0]

    def undo(*words, status=0):
        """Runs `decree backup undo`, and checks that a refusal changes nothing."""
        revision = node.client.range(b"x").header.revision
        text = decree("backup", "undo", follower.folder, "app/", "--endpoints", node.endpoint, *words, status=status)
        assert status == 0 or node.client.range(b"x").header.revision == revision
        return text

    put(node, b"app/innocent")
    follower.start(node.endpoint)
    follower.reach(put(node, b"app/wanted"))
    innocent = node.client.delete(b"app/innocent").header.revision
    follower.reach(innocent)
    follower.kill()
    assert '"app/innocent" would come back' in undo("--dry-run")

    changes = follower.folder / "00000001.changes"
    sound = changes.read_bytes()
    changes.write_bytes(sound + b"damage" * 20)
    assert "may lack" in undo(status=64)
    changes.write_bytes(sound)

    # The user wants to undo this deletion, but the backup has only an earlier one.
    node.client.delete(b"app/wanted")
    assert re.search(f"may lack the deletion that you mean.*\n  --revision {innocent} ", undo(status=64))
    assert '"app/innocent" would come back' in undo("--revision", innocent, "--dry-run")
    assert '"app/wanted" would come back' in undo("--to", "latest", "--dry-run")

    # The warning stays if a follower runs but cannot copy anything.
    follower.start("127.0.0.1:%d" % free_ports(1)[0])
    follower.says("trying again")
    assert "may lack" in undo(status=64)
    follower.kill()

    begin_anew(cluster)
    assert "--other-cluster" in undo(status=1)
    node = make_cluster(1, ["--initial-cluster-token", "other"]).started().nodes[0]
    for words in ([], ["--revision", innocent], ["--to", "latest"], ["--dry-run"]):
        assert "--other-cluster" in undo(*words, status=1)
    assert "may lack" in undo("--other-cluster", status=64)
    assert "Put back: 1" in undo("--other-cluster", "--revision", innocent)


def test_a_large_deletion_is_remembered_with_its_author(make_cluster):
    node = make_cluster(1, ["--bcrypt-cost", "4"]).started().nodes[0]
    at = ["--endpoints", node.endpoint, "--user", "root:secret"]
    lease = granted(node.endpoint, 3600)
    for prefix, count in ((b"plain", 100), (b"txn", 101), (b"leased", 102), (b"few", 99)):
        for i in range(count):
            last = put(node, b"%s/%d" % (prefix, i), lease=int(lease, 16) * (prefix == b"leased"))
    for words in ("user add root:secret", "user grant-role root root", "auth enable"):
        decree(*words.split(), *at[:2])
    decree("del", "--prefix", "plain/", *at)
    subprocess.run([DECREE, "txn", *at], input=b"\ndel --prefix txn/\n\n\n", check=True)
    decree("lease", "revoke", lease, *at)
    decree("del", "--prefix", "few/", *at)
    found = re.findall(r"127.0.0.1:\d+ as user root has deleted (\d+) keys at revision (\d+), with (.*?)\.",
                       " ".join(decree("events", *at).split()))
    assert found == [("100", str(last + 1), 'DeleteRange from "plain/"'), ("101", str(last + 2), 'Txn from "txn/"'),
                     ("102", str(last + 3), "LeaseRevoke")]

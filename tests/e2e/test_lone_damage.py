# SPDX-License-Identifier: MIT
"""test_lone_damage.py -- whatever file of the only member is damaged, it starts with all data, or a remedy of the manual works.

A refusal changes no byte, a success leads to a member that serves, and each key that differs then is in the list of losses.
DECREE_TEST_SEED chooses other places, and DECREE_TEST_FLIPS more of them.
"""
import dataclasses
import itertools
import math
import os
import pathlib
import random
import re
import shutil
import subprocess

import pytest

import rpc
from etcd_files import database, put
from nodes import DECREE, Cluster
from rpc import messages
from test_checkpoint import MIB, value_of
from test_remedies import contents, refusal, refused_start, run
from test_slab_files import KEYS, SMALL_JOURNAL, fill, slab_files
from test_streams import checkpoint_slot
from wait import wait_until

SEED = os.environ.get("DECREE_TEST_SEED", "1")
FLIPS = int(os.environ.get("DECREE_TEST_FLIPS", "3"))
FLAGS = ["--journal-bytes", str(MIB)]
FILES = ["*.checkpoint", "*.slabs", "*.journal", "identity", "members", "synced"]
ORIGINALS = {}


def call(node, method, request, answer):
    return node.client.call("/etcdserverpb." + method, request, answer, 60)


class History:
    """Writes keys, and remembers the value and the last revision of each; a deleted key has None."""

    def __init__(self, node):
        self.node, self.values, self.revisions = node, {}, {}

    def put(self, key, size, **options):
        self.values[key] = f"{key} {self.revisions.get(key)}".encode().ljust(size, b".")
        self.revisions[key] = self.node.client.put(key.encode(), self.values[key], **options).header.revision

    def delete(self, key):
        answer = call(self.node, "KV/DeleteRange", messages.DeleteRangeRequest(key=key.encode()), messages.DeleteRangeResponse)
        self.values[key], self.revisions[key] = None, answer.header.revision

    def swap(self, key):
        compare = messages.Compare(key=key.encode(), target="MOD", mod_revision=self.revisions[key])
        self.values[key] = b"swapped at %d" % self.revisions[key]
        put = messages.RequestOp(request_put=messages.PutRequest(key=key.encode(), value=self.values[key]))
        answer = call(self.node, "KV/Txn", messages.TxnRequest(compare=[compare], success=[put]), messages.TxnResponse)
        assert answer.succeeded
        self.revisions[key] = answer.header.revision

    def compact(self):
        request = messages.CompactionRequest(revision=max(self.revisions.values()), physical=True)
        call(self.node, "KV/Compact", request, messages.CompactionResponse)


def command(node, *arguments):
    return subprocess.run([DECREE, *arguments, "--endpoints", node.endpoint], capture_output=True, text=True, timeout=120,
                          check=True).stdout


@pytest.fixture
def original(request, tmp_path_factory):
    """Makes each kind once, in whatever order the cases ask for them."""
    if request.param not in ORIGINALS:
        ORIGINALS[request.param] = make_original(request.param, tmp_path_factory.mktemp("original"))
    return ORIGINALS[request.param]


def make_original(kind, folder):
    """Makes a stopped member whose journal was cut after a checkpoint. That checkpoint has the records itself, or names slab
    files."""
    cluster = Cluster(folder, 1, FLAGS)
    node = cluster.nodes[0]
    history = History(node)
    try:
        cluster.started()
        command(node, "user", "add", "alice", "--no-password")
        lease = int(command(node, "lease", "grant", "86400").split()[1], 16)
        history.put("leased", 10, lease=lease)
        for number in range(60):
            history.put(f"small{number}", 20)
            history.put(f"large{number}", 100_000 if kind == "list" else 3000)

        def overwrite_until(is_done):
            def step():
                history.put("filler", 200_000)
                history.compact()
                return is_done()
            wait_until(step, 120, "the journal is replaced by a checkpoint", pause=0.01)

        overwrite_until(lambda: " checkpoint node" in node.text_of_log())
        for number in range(0, 60, 10):
            history.delete(f"small{number}")
            history.delete(f"large{number}")
            history.swap(f"small{number + 1}")
        overwrite_until(lambda: not pathlib.Path(node.data, "0000000001.journal").exists())
        for number in range(2, 60, 10):
            history.put(f"new{number}", 20)
            history.delete(f"small{number}")
            history.swap(f"small{number + 1}")
        assert node.terminate() == 0
    finally:
        node.kill()
    assert any(pathlib.Path(node.data).glob("*.slabs")) == (kind == "list")
    return cluster, history


@dataclasses.dataclass
class Losses:
    """The lost writes, as a remedy has listed them in its output."""
    text: str

    def names(self, key):
        return re.search(f'(write_lost|write_in_doubt|damage_accepted|slab_damaged) .*key="{key}"', self.text)

    def covers(self, revision):
        ranges = re.findall(r"write_lost .*first_revision=(\d+) last_revision=(\w+)", self.text)
        return any(int(first) <= revision <= (math.inf if last == "unknown" else int(last)) for first, last in ranges)

    def covers_as_last(self, revision):
        """Returns True if this revision may have been lost with the end of the journal. Its key may then have an earlier
        value."""
        return any(int(first) <= revision for first in re.findall(r"write_lost first_revision=(\d+) .*later commands", self.text))

    def unnamed_count(self):
        """Returns the number of lost writes whose keys are unknown."""
        lines = "write_lost count=(?=\\d+ first_slot)|write_lost .*perhaps in its key"
        counts = re.findall(rf"(?:{lines})(\d*)", self.text)
        return sum(int(count or 1) for count in counts)


def serves(cluster, *more):
    node = cluster.nodes[0]
    node.start(cluster.spec, [*FLAGS, *more])
    wait_until(lambda: not node.is_running() or "ready name=" in node.text_of_log(), 120,
               "the member serves or refuses")
    if node.is_running():
        return True
    assert node.wait() in (74, 78), node.text_of_log()
    return False


def run_remedy(folder, *arguments, may_change=True):
    before = contents(folder)
    result = subprocess.run([DECREE, *arguments], capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode in (0, 74, 78), result
    assert (result.returncode == 0 and may_change) or contents(folder) == before
    return result


def start_somehow(cluster):
    """Starts the damaged member, with only the remedies that its refusals name. Returns the output of the remedies."""
    node = cluster.nodes[0]
    if serves(cluster):
        return ""
    advice = node.text_of_log().splitlines()[-1]
    if flags := re.search("start once with ((?:--force-new-cluster )?--accept-damaged-values)", advice):
        assert serves(cluster, *flags[1].split()), node.text_of_log()
        return ""
    result = run_remedy(node.data, "recover", "--data", node.data) if "decree recover" in advice else None
    if result and result.returncode == 0:
        assert ("*.kept" in result.stdout) == any(pathlib.Path(node.data).glob("*.kept"))
    else:
        assert f"decree snapshot restore {node.data} --accept-damaged-values" in (result.stderr if result else advice)
        damaged, node.data = node.data, node.data + ".new"
        salvage = ["snapshot", "restore", damaged, "--accept-damaged-values", "--data", node.data]
        result = run_remedy(damaged, *salvage, may_change=False)
        if "Repeat this with --without-auth" in result.stderr:
            result = run_remedy(damaged, *salvage, "--without-auth", may_change=False)
        assert result.returncode == 0, result
    assert serves(cluster), node.text_of_log()
    return result.stdout + result.stderr


def read_values(node):
    """Reads the keys one by one, because a damaged value fails each call that would show it. Such a key gets the value
    "damaged" here, and the log names it."""
    found = {}
    for pair in node.client.range(b"\0", b"\0", keys_only=True, timeout=60).kvs:
        try:
            found[pair.key.decode("latin-1")] = node.client.range(pair.key, timeout=60).kvs[0].value
        except rpc.Failure as failure:
            assert "is damaged" in str(failure)
            found[pair.key.decode("latin-1")] = "damaged"
    return found


def check(original, make_cluster, harm, pattern):
    """Copies the folder, calls harm() with the files that match the pattern, and starts the member. Returns the reported
    losses, and the keys that differ."""
    source, history = original
    cluster = make_cluster(1, FLAGS)
    node = cluster.nodes[0]
    cluster.spec, node.peer = source.spec, source.nodes[0].peer
    subprocess.run(["cp", "-r", "--sparse=always", source.nodes[0].data, node.data], check=True)
    harm(sorted(pathlib.Path(node.data).glob(pattern)))
    said = start_somehow(cluster)
    found = read_values(node)
    users = command(node, "user", "list").split()
    node.client.put(b"afterwards", b"1")
    node.kill()
    losses = Losses(said + node.text_of_log())
    differing = {key for key in found.keys() | history.values.keys() if found.get(key) != history.values.get(key)}
    unlisted = {key for key in differing & history.values.keys()
                if not losses.names(key) and not losses.covers_as_last(history.revisions[key])
                and not (key not in found and losses.covers(history.revisions[key]))}
    assert len(unlisted) <= losses.unnamed_count(), (unlisted, losses.text)
    assert len(differing - history.values.keys()) <= losses.text.count("write_in_doubt key=")
    assert users == ["alice"] or "users_lost" in losses.text or losses.covers(2)
    for folder in pathlib.Path(node.data).parent.glob("n1*/"):
        shutil.rmtree(folder, ignore_errors=True)
    return losses, differing


def used_bytes(path):
    return len(path.read_bytes().rstrip(b"\0"))


def flip(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1 << at % 8]))


@pytest.mark.parametrize("original, pattern", [*(("list", pattern) for pattern in FILES), ("image", "*.checkpoint")],
                         indirect=["original"])
def test_a_damaged_file_costs_only_what_is_listed(original, make_cluster, pattern):
    for number, kind in enumerate(["delete", "cut"] + ["flip"] * FLIPS):
        def harm(paths, kind=kind, chance=random.Random(f"{SEED} {pattern} {number}")):
            path, used = chance.choice([(path, used) for path in paths if (used := used_bytes(path)) > 0])
            # prefer early offsets, because the heads of files matter most
            at = int(used * chance.random() ** chance.choice([1, 4]))
            print(f"seed {SEED}: {kind} {path.name} at {at} of {used}")
            {"delete": path.unlink, "cut": lambda: os.truncate(path, at), "flip": lambda: flip(path, at)}[kind]()

        check(original, make_cluster, harm, pattern)


@pytest.mark.parametrize("original", ["list"], indirect=True)
@pytest.mark.parametrize("lost", [("*.journal", *more) for count in (1, 2, 3)
                                  for more in itertools.combinations(["*.checkpoint", "synced", "identity"], count)]
                         + [("*.checkpoint", "synced"), ("*.checkpoint", "*.slabs"), ("identity", "members"),
                            ("*.journal", "*.checkpoint", "synced", "members"),
                            ("*.journal", "*.checkpoint", "synced", "*.slabs"),
                            ("*.journal", "*.checkpoint", "synced", "identity", "members")], ids="+".join)
def test_several_lost_files_cost_only_what_is_listed_and_nothing_that_the_slab_files_have(original, make_cluster, lost):
    def harm(paths):
        for path in paths:
            if any(path.match(pattern) for pattern in lost):
                path.unlink()

    _, differing = check(original, make_cluster, harm, "*")
    assert "*.slabs" in lost or not differing & {f"large{number}" for number in range(1, 10)}


@pytest.mark.parametrize("original", ["list", "image"], indirect=True)
@pytest.mark.parametrize("text, offset, loses_users", [(b"decreeC", 20, False), (b"DLOC", 8, False), (b"DLOC", 40, False),
                                                       (b"decreeI", 0, False), (b"decreeK", 24, True), (b"alice", 0, True)])
def test_a_damaged_checkpoint_loses_no_key_and_says_when_users_are_gone(original, make_cluster, text, offset, loses_users):
    losses, differing = check(original, make_cluster, lambda paths: flip(paths[-1], paths[-1].read_bytes().index(text) + offset),
                              "*.checkpoint")
    assert ("users_lost" in losses.text) == loses_users
    # The lost users may have had no right to the plain puts of the journal.
    assert not loses_users or re.search('write_in_doubt key="new2" after_revision', losses.text)
    assert all(original[1].values[key] is None and losses.names(key) for key in differing)
    if text == b"decreeC" or offset == 40:
        assert not differing and "write_in_doubt" not in losses.text


def test_a_salvage_keeps_authentication_and_refuses_a_running_member(make_cluster, tmp_path):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    node.client.put(b"secret", b"1")
    for words in "user add root:word", "user grant-role root root", "auth enable":
        command(node, *words.split())
    salvage = [DECREE, "snapshot", "restore", node.data, "--accept-damaged-values", "--data", str(tmp_path / "new")]
    assert subprocess.run(salvage, capture_output=True, timeout=120, check=False).returncode == 75
    assert not (tmp_path / "new").exists()
    node.kill()
    node.client.close()
    pathlib.Path(node.data, "identity").unlink()
    assert "_lost" not in run_remedy(node.data, *salvage[1:], may_change=False).stderr
    node.data = str(tmp_path / "new")
    os.unlink(node.log)
    assert serves(cluster)
    with pytest.raises(rpc.Failure, match="user name is empty"):
        node.client.range(b"secret")
    assert command(node, "get", "secret", "--user", "root:word").split() == ["secret", "1"]


@pytest.mark.parametrize("base_bytes", [0, 10, 8_000_000])
@pytest.mark.parametrize("keeps_beginning", [True, False])
def test_slab_files_outlive_their_checkpoint_and_the_end_of_the_journal(make_cluster, tmp_path, base_bytes, keeps_beginning):
    cluster = make_cluster(1, SMALL_JOURNAL)
    node = cluster.nodes[0]
    folder = pathlib.Path(node.data)
    if base_bytes:
        records = [put(2 + i, b"base%d" % i, bytes(base_bytes // 10), 2 + i, 1) for i in range(10)]
        (tmp_path / "snapshot").write_bytes(database(key=records))
        run("snapshot", "restore", str(tmp_path / "snapshot"), "--data", node.data, "--skip-hash-check")
        shutil.copy(folder / "base.snapshot", tmp_path)
    cluster.started()
    node.client.put(b"early", b"in the first segment")
    node.client.put(b"k001", b"outdated")
    shutil.copy(folder / "0000000001.journal", tmp_path)
    fill(cluster)
    slot = node.client.status().raftAppliedIndex
    wait_until(lambda: node.client.put(b"filler", bytes(500_000)) and checkpoint_slot(node) >= slot
               and any(value_of(KEYS - 1) in path.read_bytes() for path in slab_files(node.data)),
               60, "all values are in slab files", pause=0.02)
    node.kill()
    for pattern in "*.checkpoint", "*.journal", "synced":
        for path in folder.glob(pattern):
            path.unlink()
    for name in ["0000000001.journal"] * keeps_beginning + ["base.snapshot"] * bool(base_bytes):
        shutil.copy(tmp_path / name, folder)
    advice = refused_start(cluster, "--memory-limit", "64MiB")
    assert "--accept-damaged-values --data NEW_DIR" in advice and "decree recover" not in advice
    assert "--accept-damaged-values --data NEW_DIR" in refusal(node.data, "recover", "--data", node.data)
    node.data = str(tmp_path / "new")
    salvage = ["snapshot", "restore", str(folder), "--accept-damaged-values", "--data", node.data]
    assert "Repeat this with --without-auth" in refusal(str(folder), *salvage) and not os.path.exists(node.data)
    report = run(*salvage, "--without-auth").stderr
    assert "last_revision=unknown" in report and 'write_in_doubt key="k001"' in report and "users_lost" in report
    cluster.started()
    assert all(node.client.range(b"k%03d" % number).kvs[0].value == value_of(number) for number in range(KEYS))
    assert node.client.range(b"early").count == 1
    assert node.client.range(b"base", b"basf", count_only=True).count == 10 * bool(base_bytes)

# SPDX-License-Identifier: MIT
"""test_backup_faults.py -- a backup that reports 0 restores, whatever has happened to the cluster, the clock and the files.

DECREE_TEST_SEED names another seed for the random faults. It repeats the choices, but not the timing.
"""
import collections
import json
import os
import random
import re
import shutil
import signal
import struct
import subprocess

import pytest

from needs import need_preload
from nodes import DECREE
from test_backup import Follower, SECONDS, begin_anew, follower, histories, put, start_with_twin  # noqa: F401
from test_checkpoint import SMALL_JOURNAL, write
from test_snapshot import decree
from wait import wait_until

SEEDS = [int(os.environ["DECREE_TEST_SEED"])] if "DECREE_TEST_SEED" in os.environ else [1, 2, 3]
YEAR = 365 * 86400
HARMS = ["delete", "cut", "zero", "flip", "date"]


def run(*words):
    return subprocess.run([DECREE, *map(str, words)], capture_output=True, text=True, timeout=SECONDS, check=False)


def flip_bit(file, place):
    with open(file, "r+b") as opened:
        byte = os.pread(opened.fileno(), 1, place)[0]
        os.pwrite(opened.fileno(), bytes([byte ^ 1]), place)


def harm_file(file, harm, where):
    size = file.stat().st_size
    place = int(where * size)
    print(f"    {harm} {file} at {place} of {size}")
    if harm == "delete" or size == 0:
        file.unlink()
    elif harm == "flip":
        flip_bit(file, place)
    elif harm == "date":
        os.utime(file, (0, 0))
    else:
        os.truncate(file, place)
        os.truncate(file, size if harm == "zero" else place)


def test_the_digest_holds_after_compactions_restarts_and_changes_of_member(make_cluster, follower):  # noqa: F811
    cluster = make_cluster(3, SMALL_JOURNAL).started()
    first, _, third = cluster.nodes

    def write_and_restart_first():
        """Writes until the first member has two more checkpoints, and restarts it. Two are needed, because the first of them
        may have begun before this call."""
        count = first.text_of_log().count("info checkpoint ")
        wait_until(lambda: write(first, range(30)) and first.text_of_log().count("info checkpoint ") >= count + 2, 2 * SECONDS,
                   "two checkpoints are complete")
        first.kill()
        cluster.start(first)
        cluster.wait_for_leader()

    def follow(node):
        last = put(node, b"a")
        follower.start(node.endpoint)
        follower.reach(last)
        follower.kill()
        return last

    write(first, range(60))
    last = follow(first)
    third.client.range(b"a")  # it has caught up, and so applies the compaction itself
    decree("compact", last - 5, "--endpoints", third.endpoint)
    follow(third)
    write_and_restart_first()
    last = follow(first)
    assert "test restore" not in follower.log.read_text()

    # A member that starts from a checkpoint knows nothing of the compactions before its last one.
    decree("compact", last - 5, "--endpoints", first.endpoint)
    write_and_restart_first()
    last = follow(first)
    assert follower.log.read_text().count("test restore") == 1
    assert histories(follower) == 1 and follower.hash("latest") == first.client.hash_kv(last).hash


def test_rot_in_place_is_noticed_and_a_sound_chain_follows(make_cluster, follower):  # noqa: F811
    node = make_cluster(1).started().nodes[0]
    follower.start(node.endpoint)
    for count, ending in enumerate([".changes", ".snapshot"], 1):
        follower.reach(put(node, b"a"))
        file = max(follower.folder.glob("*" + ending))
        flip_bit(file, 100)
        follower.says(f"{file.name}' is damaged")
        follower.says(f"{count + 1:08}.snapshot'")
        last = put(node, b"a")
        follower.reach(last)
        assert follower.log.read_text().count("A new full snapshot follows") == count
        assert follower.hash("latest") == node.client.hash_kv(last).hash
        decree("backup", "status", follower.folder)
    assert follower.log.read_text().count("is damaged") == 2


class World:
    """One member, its follower, and the hash of each state that the member has ever had."""

    def __init__(self, cluster, follower, seed):  # noqa: F811
        self.cluster, self.node, self.follower = cluster, cluster.nodes[0], follower
        self.choice = random.Random(seed)
        self.folder = follower.folder.parent
        self.copy = Follower(self.folder / "copy")
        self.truth = collections.defaultdict(set)  # This maps each hash to the revisions that had it.
        self.write_count = self.compacted = 0
        self.confirmed = 0  # The backup's latest moment must have this revision or a later one.
        self.has_sound_chain = False
        self.verdicts = collections.Counter()
        self.set_clock(0)
        self.note(put(self.node, b"seed"))

    def revision(self):
        return self.node.client.range(b"x").header.revision

    def note(self, revision):
        self.truth[self.node.client.hash_kv(revision).hash].add(revision)

    def write_one(self):
        self.write_count += 1
        key = b"key/%d" % self.choice.randrange(4)
        if self.choice.random() < 0.25 and self.node.client.delete(key).deleted:
            self.note(self.revision())
        else:
            self.note(put(self.node, key, b"%d" % self.write_count))

    def set_clock(self, seconds):
        (self.folder / "next").write_text(str(seconds))
        (self.folder / "next").replace(self.folder / "clock")

    def freeze(self):
        if self.follower.process is not None:
            self.follower.process.send_signal(signal.SIGSTOP)
            assert os.WIFSTOPPED(os.waitpid(self.follower.process.pid, os.WUNTRACED)[1])

    def thaw(self):
        if self.follower.process is not None:
            self.follower.process.send_signal(signal.SIGCONT)

    # ---- the steps ----

    def write(self):
        for _ in range(self.choice.randint(1, 4)):
            self.write_one()
        self.note(put(self.node, b"ready"))

    def compact(self):
        revision = self.revision()
        if self.compacted < revision:
            self.compacted = self.choice.choice([revision, self.choice.randint(self.compacted + 1, revision)])
            decree("compact", self.compacted, "--endpoints", self.node.endpoint)
            for each in range(self.compacted, revision + 1):
                self.note(each)

    def fork(self):
        """Puts an old copy of the member in its place for a while. That reaches the same revision, with the same last change,
        before the follower meets it."""
        self.set_clock(0)
        self.start_follower()
        self.write_and_wait()
        revision, own = self.revision(), self.folder / "own"
        self.freeze()
        self.node.kill()
        shutil.move(self.node.data, own)
        begin_anew(self.cluster)
        while put(self.node, b"fork") < revision - 1:
            pass
        put(self.node, b"ready")
        if self.choice.random() < 0.5:
            decree("compact", self.choice.randint(1, revision), "--endpoints", self.node.endpoint)
        self.thaw()
        self.follower.refuses()
        assert self.judge() is None
        self.node.kill()
        shutil.rmtree(self.node.data)
        shutil.move(own, self.node.data)
        self.cluster.started()
        self.write_and_wait()

    def restart_member(self):
        self.node.kill()
        self.cluster.started()

    def stop_follower(self):
        self.follower.kill()

    def start_follower(self):
        if self.follower.process is None:
            self.follower.start(self.node.endpoint, "--keep", self.choice.choice(["1ms", "2s", "1h"]), "--full-every",
                                self.choice.choice(["1s", "1h"]), LD_PRELOAD=need_preload("WRONG_CLOCK"),
                                WRONG_CLOCK_FILE=str(self.folder / "clock"))

    def wrong_clock(self):
        """Sets the follower's clock wrong, and waits until the backup shows the wrong time."""
        self.start_follower()
        self.set_clock(self.choice.choice([-YEAR, -3600, 3600, YEAR]))
        wait_until(lambda: abs((self.follower.ask("status") or [{}])[0].get("ageSeconds", 0)) > 3000, SECONDS,
                   "the newest copy has a wrong time", pause=0.3)

    def harm(self):
        if self.choice.random() < 0.5:
            self.stop_follower()
        self.freeze()
        harm, is_recent, which, where = self.choice.choice(HARMS), *(self.choice.random() for _ in range(3))
        files = sorted([*self.follower.folder.glob("*.changes"), *self.follower.folder.glob("*.snapshot")])
        files = files[-2:] if is_recent < 0.7 else files
        if files:
            harm_file(files[int(which * len(files))], harm, where)
        self.has_sound_chain = False
        self.thaw()

    def write_and_wait(self):
        self.write()
        revision = self.revision()
        right = self.node.client.hash_kv(revision).hash
        wait_until(lambda: self.judge() == right and self.marked_revision() == revision, SECONDS, "the backup is up to date",
                   pause=0.4)
        self.confirmed = revision
        self.has_sound_chain = True

    def catch_up(self):
        """Checks that the follower gets back to a backup that restores, whatever faults came before. It then damages the last
        changes in copies of that backup, and checks each copy."""
        self.set_clock(0)
        self.start_follower()
        self.write_and_wait()
        self.write_and_wait()
        for harm in HARMS:
            self.take_copy()
            harm_file(max(self.copy.folder.glob("*.changes")), harm, self.choice.uniform(0.5, 1))
            self.judge_copy()

    def marked_revision(self):
        mark = self.copy.folder / "00000000.end"
        return mark.exists() and mark.stat().st_size == 40 and struct.unpack_from("<q", mark.read_bytes(), 24)[0]

    # ---- the checks ----

    def judge_earlier_moment(self):
        history = random.choice(self.copy.ask("list")[0]["histories"])
        revision = random.randint(history["firstRevision"], history["lastRevision"])
        done = run("backup", "export", self.copy.folder, "/dev/null", "--to", revision)
        moments = [revision] if done.returncode == 0 else re.findall(r"--to (\S+@\S+)", done.stderr)
        assert moments, done.stderr
        for moment in moments:
            assert revision in self.truth[self.copy.hash(moment)]

    def take_copy(self):
        """Copies the backup's folder while the follower is stopped, so that the copy shows one instant."""
        shutil.rmtree(self.copy.folder, ignore_errors=True)
        self.freeze()
        shutil.copytree(self.follower.folder, self.copy.folder)
        self.thaw()

    def judge(self):
        """Checks a copy of the backup. Returns the hash of its latest moment if `backup status` finds it fresh and sound, or
        else None."""
        self.take_copy()
        restored, is_there = self.judge_copy()
        assert is_there or not self.has_sound_chain, "the backup has lost its last sound chain"

        # Once the backup has no chain that restores, the test demands one again only after the follower has stopped or caught
        # up. A running follower may not know of the damage yet, if it tested the snapshot just before.
        self.has_sound_chain = is_there and (self.has_sound_chain or self.follower.process is None)
        return restored

    def judge_copy(self):
        """Returns the hash of the copy's latest moment or None, and whether any of its snapshots restores."""
        status = run("backup", "status", self.copy.folder, "--max-age", "1000d", "--json")
        verify = run("backup", "verify", self.copy.folder)
        assert status.returncode in (1, 78) and verify.returncode in (0, 78), (status, verify)
        assert "two histories" not in verify.stderr
        is_good = status.returncode == 1 and json.loads(status.stdout)["fresh"]  # A copy has no follower.
        self.verdicts[is_good] += 1
        is_there = "and its changes restore" in verify.stdout
        if verify.returncode == 0:
            assert is_good or "has another store" in status.stderr, status
            self.judge_earlier_moment()
        if not is_good:
            return None, is_there
        restored = self.copy.hash("latest")
        assert self.truth[restored], "the cluster has never had the restored history"
        assert max(self.truth[restored]) >= self.confirmed, "the backup lacks changes that it has had"
        assert max(self.truth[restored]) >= json.loads(status.stdout)["revision"]
        return restored, is_there


@pytest.mark.parametrize("seed", SEEDS)
def test_random_faults(make_cluster, follower, seed):  # noqa: F811
    follower.folder.mkdir()
    world = World(start_with_twin(make_cluster(1)), follower, seed)
    steps = 4 * [world.harm] + 3 * [world.write, world.compact, world.fork, world.catch_up] + [
        world.restart_member, world.wrong_clock] + 2 * [world.stop_follower, world.start_follower]
    for step in [world.catch_up, *world.choice.sample(steps, len(steps)), world.catch_up]:
        print(step.__name__)
        step()
        world.judge()
    assert world.verdicts[True] > 0 and world.verdicts[False] > 0

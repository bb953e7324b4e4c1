# SPDX-License-Identifier: MIT
"""store_scenes.py -- the scenes of `decree serve` from release 0.3.0 on. scenes.py explains their parts."""
import itertools
import json
import os
import pathlib
import re
import shutil
import struct
import subprocess

from scenes import TIMEOUT, Serve, call, dump, run, text  # must come first: it puts the modules of tests/e2e on the path

import rpc
from etcd_members import Member
from library_scenes import varints
from nodes import DECREE, WITH_PARENT, Cluster
from registers import Registers
from rpc import messages
from wait import wait_until

MIB = 1 << 20
BLOCK = 4096


def files(folder, pattern):
    return sorted(pathlib.Path(folder).rglob(pattern))


def head(path):
    """Returns the magic and the version with which most of decree's files begin."""
    with open(path, "rb") as file:
        return file.read(8), int.from_bytes(file.read(4), "little")


def ask(node, *words):
    return run(*words, "--endpoints", node.endpoint, "--command-timeout", "30s")


def write_store(node):
    """Writes keys with a history, a lease and a user. It uses only calls that etcd has too."""
    Serve().write_keys(node)
    for line in ("user add ann:secret", "role add reader", "user grant-role ann reader",
                 "role grant-permission reader read key/ --prefix"):
        ask(node, *line.split())


def find_store(node, old_revision):
    return {"keys": dump(node), "old_keys": dump(node, old_revision), "old_revision": old_revision,
            "leases": sorted(lease.ID for lease in call(node, "Lease", "LeaseLeases").leases),
            "users": ask(node, "user", "get", "ann"), "role": ask(node, "role", "get", "reader")}


def assert_found(found, values):
    assert found == {key: values[key] for key in found}


def fill_journal(node):
    """Fills the journal without changing the store, by a large txn whose compare fails."""
    put = messages.PutRequest(key=b"never", value=(b"filling" + bytes(16 * BLOCK - 7)) * 8)
    assert not call(node, "KV", "Txn", compare=[messages.Compare(key=b"never", result=0, target=0, version=1)],
                    success=[messages.RequestOp(request_put=put)]).succeeded


class Alone:
    """The base of the scenes with a single member."""

    arguments = []

    def start(self, folder):
        self.folder = pathlib.Path(folder)
        self.cluster = Cluster(folder, 1, self.arguments).started()
        self.node = self.cluster.nodes[0]

    stop = Serve.stop

    def check(self, values):
        assert dump(self.node) == values["keys"]

    def add(self, values):
        self.node.client.put(b"today/%d" % len(values["keys"]), b"of today")
        values["keys"] = dump(self.node)


def holes(path):
    """The numbers of the blocks that the file system does not store."""
    with open(path, "rb", buffering=0) as file:
        return [at // BLOCK for at in range(0, os.path.getsize(path), BLOCK) if file.seek(at, os.SEEK_HOLE) == at]


def keeps_holes(folder):
    with open(os.path.join(folder, "trial"), "wb") as file:
        file.seek(2 * BLOCK)
        file.write(b"x")
    return holes(file.name) == [0, 1]


class Slabs(Alone):
    """A checkpoint that lists slab files, in which a compaction has left holes. The journal has later changes of their keys."""

    # with this journal size, the first checkpoint has too many values to hold them itself, and so lists slab files
    arguments = ["--journal-bytes", str(5 * MIB)]

    def hole_counts(self, folder):
        return {path.name: len(holes(path)) for path in files(folder, "*.slabs")}

    def write(self, folder):
        self.start(folder)
        client = self.node.client
        Serve().write_keys(self.node)
        for i in range(96):
            client.put(b"large/%02d" % i, b"%02d" % i * 32000)
        wait_until(lambda: files(folder, "*.slabs") and files(folder, "*.checkpoint"), TIMEOUT, "the values are in a slab file")
        for i in range(0, 96, 3):
            old = client.delete(b"large/%02d" % i).header.revision
        ask(self.node, "compact", old, "--physical")
        wait_until(lambda: fill_journal(self.node) or sum(self.hole_counts(folder).values()) > 300, TIMEOUT, "it has holes", 0.2)
        client.put(b"large/01", b"replaced")
        client.delete(b"large/02")
        values = {"keys": dump(self.node), "old_keys": dump(self.node, old), "old_revision": old,
                  "hash": client.hash_kv(old + 1).hash}
        self.cluster.close()
        return dict(values, holes=self.hole_counts(folder))

    def check_files(self, folder, values):
        assert self.hole_counts(folder) == values["holes"] or not keeps_holes(folder)
        assert sum(values["holes"].values()) > 0

    def check(self, values):
        super().check(values)
        assert dump(self.node, values["old_revision"]) == values["old_keys"]
        assert self.node.client.hash_kv(values["old_revision"] + 1).hash == values["hash"]

    def add(self, values):
        """Adds data. The first time, it writes enough for a new checkpoint, which then lists the release's slab file."""
        if text(b"large/04") in (key[0] for key in values["keys"]):
            self.node.client.delete(b"large/04")
            before = files(self.folder, "*.checkpoint")[-1]
            wait_until(lambda: fill_journal(self.node) or max(files(self.folder, "*.checkpoint"), default=before) > before,
                       TIMEOUT, "there is a new checkpoint")
        super().add(values)


class Reused(Alone):
    """The journal ends in a reused segment, which has old records behind the new ones."""

    arguments = ["--journal-bytes", str(8 * MIB)]

    def reused_with(self, folder, word):
        return [path for path in files(folder, "*.journal") if head(path)[1] == 2 and word in path.read_bytes()]

    def write(self, folder):
        numbers = itertools.count()

        def has_reached_one():
            fill_journal(self.node)
            word = b"mark %04d" % next(numbers)
            self.node.client.put(b"mark", word)
            try:
                return self.reused_with(folder, word)
            except FileNotFoundError:
                return False
        self.start(folder)
        wait_until(has_reached_one, TIMEOUT, "a reused segment is written")
        Serve().write_keys(self.node)
        values = {"keys": dump(self.node)}
        self.cluster.close()
        return values

    def check_files(self, folder, values):
        assert self.reused_with(folder, b"it is back")


class Nested:
    """A folder that was made with etcd's flags: its files are in member/, and its journal in --wal-dir. It remembers events."""

    def start(self, folder):
        self.node = Member(pathlib.Path(folder), "one")
        self.node.as_decree("--wal-dir", os.path.join(folder, "wal")).serves()

    def stop(self):
        assert self.node.stop() == 0

    def events(self):
        return json.loads(ask(self.node, "events", "--json", "--only-endpoints"))["events"]

    def write(self, folder):
        self.start(folder)
        write_store(self.node)
        call(self.node, "Maintenance", "Alarm", action=1, memberID=5, alarm=1)
        wait_until(lambda: any(event["kind"] == "alarm" for event in self.events()), TIMEOUT, "the alarm is an event")
        ask(self.node, "alarm", "disarm")
        values = dict(find_store(self.node, 50), events=[event for event in self.events() if event["kind"] == "alarm"][:1])
        self.stop()
        return values

    def check_files(self, folder, values):
        assert files(folder / "one/member", "journal-dir") and files(folder / "wal/decree", "*.journal")

    def check(self, values):
        assert_found(find_store(self.node, values["old_revision"]), values)
        found = self.events()
        for event in values["events"]:
            assert any(each.items() >= event.items() for each in found), found

    def add(self, values):
        self.node.client.put(b"key/000", b"of today")
        values["keys"] = dump(self.node)


class TakenOver:
    """A folder of etcd on which decree has started, with etcd's own files beside those of decree."""

    def start(self, folder):
        self.node = Member(pathlib.Path(folder), "one")
        self.node.as_decree().serves()

    stop = Nested.stop

    def find(self, old_revision):
        header = self.node.client.range(b"x").header
        return dict(find_store(self.node, old_revision), ids=[header.cluster_id, header.member_id])

    def write(self, folder):
        self.node = Member(pathlib.Path(folder), "one")
        write_store(self.node.as_etcd().serves())
        ask(self.node, "compact", 50, "--physical")
        self.node.stop()
        self.node.as_decree().serves().client.put(b"key/000", b"after the takeover")
        values = self.find(50)
        self.node.kill()
        return values

    def check_files(self, folder, values):
        assert files(folder / "one/member/decree", "takeover") and files(folder / "one/member/wal", "*.wal")

    def check(self, values):
        assert_found(self.find(values["old_revision"]), values)

    add = Nested.add


class Migration(Alone):
    """A live migration that follows etcd, which has changes that decree lacks. A checkpoint has the state of the migration,
    with the address of etcd. Today's program catches up, and cuts over."""

    arguments = ["--journal-bytes", str(MIB), "--bcrypt-cost", "4"]

    def start(self, folder):
        self.etcd = Member(pathlib.Path(folder), "etcd")
        self.etcd.endpoint, self.etcd.url = "127.83.79.1:7086", "http://127.83.79.1:7087"
        self.etcd.flags = ["--initial-cluster", f"etcd={self.etcd.url}"]
        self.etcd.as_etcd().serves()
        super().start(folder)

    def stop(self):
        super().stop()
        self.etcd.stop()

    def phase(self):
        return json.loads(ask(self.node, "migrate", "--json"))["phase"]

    def write(self, folder):
        self.start(folder)
        write_store(self.etcd)
        ask(self.node, "migrate", "--from", "http://" + self.etcd.endpoint)
        wait_until(lambda: self.node.client.put(b"large", b"x" * 300000) and files(self.node.data, "*.checkpoint"), TIMEOUT,
                   "there is a checkpoint", 0.2)
        revision = self.node.client.put(b"passed", b"through decree").header.revision
        wait_until(lambda: self.node.client.status().header.revision == revision, TIMEOUT, "decree has followed")
        phase = self.phase()
        self.cluster.close()
        self.etcd.client.put(b"missed", b"while decree was away")
        values = dict(find_store(self.etcd, 50), phase=phase)
        self.etcd.stop()
        return values

    def check(self, values):
        assert self.phase() == values["phase"]
        assert_found(find_store(self.node, values["old_revision"]), values)

    def add(self, values):
        """Cuts over if the migration still follows etcd, and checks the data again. Until the cut-over etcd answers the
        calls, so only this check reads decree's copy."""
        if values["phase"] == "following":
            ask(self.node, "migrate", "--cut-over", "--ignore-clients", "--max-pause", "20s")
            values["phase"] = "serving"
            self.check(values)
        super().add(values)


class Annex:
    """A snapshot in etcd's format with decree's own buckets, and a member that was restored from it with a bumped revision.
    So it has base.log and base.registers. Its base.snapshot is a snapshot of version 3, and from release 0.4.0 on an image.
    Today's program restores the snapshot once more."""

    def start(self, folder):
        self.folder = pathlib.Path(folder)
        self.serve = self.serving(self.folder / "restored")
        self.node = self.serve.cluster.nodes[0]

    def stop(self):
        self.serve.stop()

    def serving(self, folder):
        serve = Serve()
        serve.members = 1
        serve.start(folder)
        return serve

    def restore(self, folder, *options):
        folder.mkdir()
        run("snapshot", "restore", folder.parent / "snapshot", "--name", "n1", "--data", folder / "n1", *options)

    def write(self, folder):
        folder = pathlib.Path(folder)
        serve = self.serving(folder)
        node = serve.cluster.nodes[0]
        serve.write_keys(node)
        serve.write_others(node)
        Registers(node).set(b"gone", b"soon")
        Registers(node).delete(b"gone")
        serve.save_snapshot(node, folder)
        values = {"saved": serve.find(node, 50)}
        serve.stop()
        shutil.rmtree(node.data)
        self.restore(folder / "restored", "--bump-revision", 1000, "--mark-compacted")
        self.start(folder)
        revision = self.node.client.put(b"after", b"the restore").header.revision
        values.update(restored=self.serve.find(self.node, revision), hash=self.node.client.hash_kv(revision).hash)
        self.stop()
        return values

    def check_files(self, folder, values):
        assert head(folder / "restored/n1/base.snapshot") == ((b"decreeK\n", 3) if self.release < (0, 4) else (b"decreeI\n", 1))
        assert files(folder, "base.log") and files(folder, "base.registers")

    def check(self, values):
        revision = values["restored"]["old_revision"]
        assert self.serve.find(self.node, revision) == values["restored"]
        assert self.node.client.hash_kv(revision).hash == values["hash"]
        if not (self.folder / "again").exists():
            self.restore(self.folder / "again", "--bump-revision", 0)
            again = self.serving(self.folder / "again")
            assert again.find(again.cluster.nodes[0], values["saved"]["old_revision"]) == values["saved"]
            # the deleted register had version 1, so the numbers go on at 2
            assert Registers(again.cluster.nodes[0]).set(b"gone", b"back") == 2
            again.stop()

    def add(self, values):
        self.node.client.put(b"after", b"the release")
        Registers(self.node).set(b"color", b"a shade of today")
        values["restored"] = self.serve.find(self.node, values["restored"]["old_revision"])


def proofs_of_frames(path):
    """Yields the digest or proof of each frame in a backup's file of changes; see backup_file.h."""
    data, at = path.read_bytes(), 48
    while at + 44 <= len(data):
        size, proof = struct.unpack_from("<I32xQ", data, at)
        yield proof
        at += 44 + size + 8


class Backups(Alone):
    """The folder of `decree backup --follow` and its member. The follower was killed twice, so the backup has a gap. Today's
    program restores moments from it, and continues to follow."""

    arguments = ["--bcrypt-cost", "4"]

    def follow(self, work):
        """Runs a follower until it has all that work() writes. Returns what the store has then."""
        def reach():
            revision = self.node.client.put(b"mark", b"").header.revision
            wait_until(lambda: self.newest() == revision, TIMEOUT, "the backup is up to date", 0.05)
            return revision
        words = ["backup", "--follow", self.folder / "backups", "--keep", "36500d", "--endpoints", self.node.endpoint]
        with subprocess.Popen([*WITH_PARENT, DECREE, *words]) as follower:
            try:
                if work:
                    reach()
                    work()
                return self.find(self.node, reach())
            finally:
                follower.kill()

    def newest(self):
        done = subprocess.run([DECREE, "backup", "status", self.folder / "backups", "--json"], capture_output=True,
                              timeout=TIMEOUT)
        return json.loads(done.stdout or "{}").get("revision")

    def find(self, node, revision):
        return {"revision": revision, "keys": dump(node), "users": ask(node, "user", "list"),
                "leases": sorted(lease.ID for lease in call(node, "Lease", "LeaseLeases").leases),
                "register": text(Registers(node).get(b"color")[1])}

    def changes(self):
        return [json.loads(line) for line in run("backup", "changes", self.folder / "backups", "--json").splitlines()]

    def write(self, folder):
        self.start(folder)
        Registers(self.node).set(b"color", b"in the full snapshot")
        self.node.client.put(b"early", b"in the full snapshot")
        moments = [self.follow(lambda: write_store(self.node))]
        self.node.client.delete(b"key/020", b"key/030")
        moments.append(self.follow(lambda: ask(self.node, "user", "add", "bob:late")))
        values = {"moments": moments, "deletions": [line for line in self.changes() if line["deletions"]]}
        self.stop()
        return values

    def check_files(self, folder, values):
        if self.release >= (0, 4):
            assert head(folder / "backups/00000000.end")[0] == b"decreeE\n"
            proofs = [proof for path in files(folder, "*.changes") for proof in proofs_of_frames(path)]
            assert any(proofs) and all(proof % 2 == 0 for proof in proofs), "the frames have digests, which are even"

    def check(self, values):
        run("backup", "verify", self.folder / "backups")
        found = self.changes()
        for line in values["deletions"]:
            assert any(each.items() >= line.items() for each in found), found
        for moment in values["moments"]:
            folder = self.folder / f"at-{moment['revision']}"
            if not folder.exists():
                folder.mkdir()
                run("snapshot", "restore", self.folder / "backups", "--to", moment["revision"], "--name", "n1", "--data",
                    folder / "n1", "--bump-revision", 0)
                other = Alone()
                other.start(folder)
                assert self.find(other.node, other.node.client.range(b"x").header.revision) == moment
                other.stop()

    def add(self, values):
        if not (self.folder / "followed").exists():
            (self.folder / "followed").touch()
            self.node.client.put(b"key/000", b"of today")
            values["moments"].append(self.follow(None))
            assert len(json.loads(run("backup", "list", self.folder / "backups", "--json"))["histories"]) == 1


class Listed(Alone):
    """A restored member whose base.snapshot is a list of slab files, from release 0.4.0 on. It has not started yet, because a
    start replaces that list. The snapshot was saved with --rotate, so it names its cluster in the bucket decreeCluster."""

    def rotate(self, name):
        ask(self.node, "snapshot", "save", self.folder / name, "--rotate=db-*", "--keep=1")

    def write(self, folder):
        self.start(folder)
        Serve().write_keys(self.node)
        for i in range(80):
            self.node.client.put(b"large/%02d" % i, b"%02d" % i * 32000)
        self.rotate("db-1")
        values = {"keys": dump(self.node)}
        self.stop()
        shutil.rmtree(self.node.data)
        run("snapshot", "restore", self.folder / "db-1", "--name", "n1", "--data", self.node.data)
        return values

    def check_files(self, folder, values):
        assert head(folder / "n1/base.snapshot") == (b"decreeI\n", 3)
        assert files(folder, "*.slabs") and not files(folder, "*.checkpoint")
        assert b"decreeCluster" in (folder / "db-1").read_bytes()

    def add(self, values):
        """The restored member is another cluster with later revisions, so only the bucket keeps db-1 from being rotated."""
        super().add(values)
        if not (self.folder / "db-2").exists():
            self.rotate("db-2")
            assert (self.folder / "db-1").exists()


def answer(request):
    """Returns the result of a request, or None if it fails."""
    try:
        return request()
    except rpc.Failure:
        return None


class Damaged:
    """n3 has taken its state from n1, which had a damaged value, from release 0.4.0 on. So n3 has stored that value with the sum
    of the true one. Today's program must notice that, and mend the value from n2. The folder of n1 is gone.

    The request for such a state (hint 3) and the state itself (image 4) are sent but never stored. So test_upgrade.py calls
    pass_damage() with members of different releases."""

    arguments = ["--journal-bytes", str(5 * MIB)]
    pairs = {b"large/%02d" % i: (b"%02d" % i).ljust(64000, b".") for i in range(90)}
    victim = b"large/07"

    def spoil(self, node):
        path, = (path for path in files(node.data, "*.slabs") if self.pairs[self.victim] in path.read_bytes())
        with open(path, "r+b") as file:
            file.seek(file.read().find(self.pairs[self.victim]) + 100)
            file.write(b"/")

    def pass_damage(self, cluster):
        """Leaves n1 and n3 running, both with the damaged value."""
        sender, sound, receiver = cluster.started().nodes
        sender.client.put(b"early", b"with the third")
        wait_until(lambda: answer(lambda: receiver.client.range(b"early")), TIMEOUT, "the third member has joined")
        receiver.kill()
        wait_until(lambda: answer(lambda: sender.client.put(b"late", b"without the third")), TIMEOUT, "two members serve")
        for key, value in self.pairs.items():
            sender.client.put(key, value)
        wait_until(lambda: fill_journal(sender) or re.search(r"journal_cut \S+ deleted_bytes=[1-9]", sender.text_of_log()),
                   TIMEOUT, "the journal is cut")
        sound.client.range(b"late")
        sound.kill()
        sender.kill()
        self.spoil(sender)
        cluster.start(sender, receiver)
        wait_until(lambda: answer(lambda: receiver.client.put(b"together", b"with damage")), TIMEOUT, "both take a write")
        self.assert_damaged(receiver)

    def assert_damaged(self, node):
        found = wait_until(lambda: answer(lambda: node.client.range(b"large/08", serializable=True)), TIMEOUT, "it answers")
        assert found.kvs[0].value == self.pairs[b"large/08"]
        try:
            node.client.range(self.victim, serializable=True)
            raise AssertionError("the damaged value was read")
        except rpc.Failure as failure:
            assert "a file of this member is damaged" in failure.text

    def assert_mended(self, node):
        found = wait_until(lambda: answer(lambda: node.client.range(b"large/", b"large0")), TIMEOUT, "the value is mended")
        assert {pair.key: pair.value for pair in found.kvs} == self.pairs
        assert "members_differ" not in node.text_of_log() and "diverged" not in node.text_of_log()

    def write(self, folder):
        cluster = Cluster(folder, 3, self.arguments)
        self.pass_damage(cluster)
        cluster.close()
        shutil.rmtree(cluster.nodes[0].data)
        return {"together": "with damage"}

    def check_files(self, folder, values):
        stored = b"".join(path.read_bytes() for path in files(folder / "n3", "*.slabs"))
        assert self.pairs[self.victim][:100] + b"/" in stored and self.pairs[self.victim] not in stored

    def start(self, folder):
        is_first = not hasattr(self, "cluster")
        self.cluster = Cluster(folder, 3, self.arguments)
        _, sound, self.node = self.cluster.nodes
        self.cluster.start(self.node)
        if is_first:
            self.assert_damaged(self.node)
        self.cluster.start(sound)

    stop = Serve.stop

    def check(self, values):
        self.assert_mended(self.node)
        assert self.node.client.range(b"together").kvs[0].value.decode() == values["together"]

    def add(self, values):
        values["together"] += " and today"
        self.node.client.put(b"together", values["together"].encode())


class Term:
    """The term in the file "members", from release 0.6.0 on. A member that starts alone has no leader, and still reports it."""

    def start(self, folder):
        self.cluster = Cluster(folder, 3)
        self.cluster.start(self.cluster.nodes[0])

    stop = Serve.stop

    def term(self):
        return wait_until(lambda: answer(self.cluster.nodes[0].client.status), TIMEOUT, "the member answers").raftTerm

    def write(self, folder):
        self.cluster = Cluster(folder, 3).started()
        for _ in range(3):
            leader = self.cluster.wait_for_leader()
            leader.client.put(b"key", b"value")
            leader.kill()
            self.cluster.wait_for_leader()
            self.cluster.start(leader)
        self.cluster.nodes[0].client.put(b"key", b"value")
        values = {"term": self.term()}
        wait_until(lambda: stored_term(pathlib.Path(folder)) == values["term"], TIMEOUT, "the term is stored")
        self.cluster.close()
        return values

    def check_files(self, folder, values):
        assert stored_term(folder) == values["term"] > 3

    def check(self, values):
        assert self.term() == values["term"]

    def add(self, values):
        self.cluster.start(self.cluster.nodes[1])
        wait_until(lambda: answer(lambda: self.cluster.nodes[0].client.put(b"key", b"today")), TIMEOUT, "two members serve")
        assert self.term() > values["term"]
        self.cluster.nodes[1].kill()
        values["term"] = self.term()


def stored_term(folder):
    """See member_metadata.h."""
    return varints((folder / "n1/members").read_bytes()[16:100], 3)[2] >> 16


class Copies:
    """A copy in object storage, as packaging/copy-backup lays it out from release 0.6.0 on. The backups at the top and in the
    subfolder later-* are of two stores, so a restore must name one."""

    def write(self, folder):
        top = pathlib.Path(folder) / "copy"
        for name, writes, place in ("first", 9, top), ("second", 1, top / "later-20270108T030000Z-0000"):
            scene, work = Backups(), pathlib.Path(folder) / name
            work.mkdir()
            scene.start(work)
            Registers(scene.node).set(b"color", b"any")
            for _ in range(writes):
                scene.node.client.put(b"store", name.encode())
            keys = scene.follow(None)["keys"]
            scene.stop()
            shutil.move(work / "backups", place)
            shutil.rmtree(work)
        return {"keys": keys}

    def check_files(self, folder, values):
        done = subprocess.run([DECREE, "backup", "export", folder / "copy", "/dev/stdout", "--to", "latest"],
                              capture_output=True, timeout=TIMEOUT)
        assert b"later-20270108T030000Z-0000' has cluster" in done.stderr, "the subfolder is found"

    def start(self, folder):
        self.member, restored = Alone(), pathlib.Path(folder) / "restored"
        if not restored.exists():
            restored.mkdir()
            later, = pathlib.Path(folder).glob("copy/later-*")
            run("backup", "verify", f"{later.parent}/.")
            run("snapshot", "restore", later, "--name", "n1", "--data", restored / "n1")
        self.member.start(restored)

    def stop(self):
        self.member.stop()

    def check(self, values):
        assert dump(self.member.node) == values["keys"]

    def add(self, values):
        self.member.node.client.put(b"store", b"of today")
        values["keys"] = dump(self.member.node)


SCENES = {"slabs": Slabs, "reused": Reused, "nested": Nested, "takeover": TakenOver, "migration": Migration, "annex": Annex,
          "backups": Backups, "listed": Listed, "damaged": Damaged, "term": Term, "copies": Copies}

# SPDX-License-Identifier: MIT
"""scenes.py -- data folders of every kind, with all that is hard to keep: written by one release, checked by later ones.

A scene has these parts; folder is where its data are, and values are what must be found there:

    write(folder)         -> values    runs a release's programs, and leaves their data
    check_files(folder, values)        optional: the data have the forms for which the scene exists
    start(folder)                      runs today's programs on these data
    check(values)                      finds all of it
    add(values)                        writes more, and changes values accordingly
    stop()

A scene's attribute `release` names the release that has written the data, such as (0, 4, 0).

make_data.py calls write; test_data.py calls the others. store_scenes.py and library_scenes.py have further scenes.
"""
import base64
import glob
import hashlib
import importlib.util
import json
import os
import pathlib
import re
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(HERE, os.pardir, "e2e"))

import rpc
from log_nodes import LineClient, LogNode
from nodes import DECREE, WITH_PARENT, Cluster, Node, free_ports
from registers import Registers
from rpc import messages
from wait import wait_until

spec = importlib.util.spec_from_file_location("pmmc", os.path.join(HERE, os.pardir, "pmmc", "conftest.py"))
pmmc = importlib.util.module_from_spec(spec)
spec.loader.exec_module(pmmc)

TIMEOUT = 60
FRAMES_AT = 8192  # the offset of the first frame in a journal segment, after the segment's header and seal
OWN_TRANSPORT = os.path.join(os.environ.get("DECREE_BUILD", ""), "examples", "own_transport")


def written_end(path):
    """Returns the offset at which the records end, in a file that was filled with zeros in advance."""
    with open(path, "rb") as file:
        return len(file.read().rstrip(b"\0"))


def text(data):
    return base64.b64encode(data).decode()


def run(*words):
    return subprocess.run([DECREE, *map(str, words)], capture_output=True, text=True, timeout=TIMEOUT, check=True).stdout


def call(node, service, method, **fields):
    request, response = (getattr(messages, method + kind) for kind in ("Request", "Response"))
    return node.client.call(f"/etcdserverpb.{service}/{method}", request(**fields), response, 20)


def dump(node, revision=0, end=b"\0"):
    """All keys at a revision, the last one by default, or those before `end`. Of large values only the checksum is kept."""
    answer = node.client.range(b"\0", end, revision=revision)
    return [[text(kv.key), text(kv.value) if len(kv.value) < 100 else hashlib.sha256(kv.value).hexdigest(), kv.create_revision,
             kv.mod_revision, kv.version, kv.lease] for kv in answer.kvs]


class Serve:
    """`decree serve`: three members. The last one was killed early, so it has to catch up."""

    members = 3
    arguments = ["--log-listen", "127.0.0.1:0"]

    def start(self, folder):
        self.cluster = Cluster(folder, self.members, self.arguments)
        self.cluster.started()

    def stop(self):
        for node in self.cluster.nodes:
            node.client.close()
            if node.is_running():
                assert node.terminate() == 0, node.text_of_log()
            node.process = None

    def lines(self, node):
        port = re.findall(r"^ready .* log=127.0.0.1:(\d+)\b", node.text_of_log(), re.M)[-1]
        return LineClient(int(port))

    def write_keys(self, node):
        for turn in range(2):
            for i in range(40):
                node.client.put(b"key/%03d" % i, b"turn %d of %d" % (turn, i))
        node.client.delete(b"key/010", b"key/020")
        node.client.put(b"key/015", b"it is back")
        node.client.put(b"binary\0\xff", bytes(range(256)))
        node.client.put(b"empty", b"")
        call(node, "KV", "Txn", compare=[messages.Compare(key=b"empty", result=0, target=0, version=1)], success=[
            messages.RequestOp(request_put=messages.PutRequest(key=b"txn/a", value=b"1")),
            messages.RequestOp(request_put=messages.PutRequest(key=b"txn/b", value=b"2")),
            messages.RequestOp(request_delete_range=messages.DeleteRangeRequest(key=b"key/001"))])
        lease = call(node, "Lease", "LeaseGrant", TTL=10 ** 8, ID=4711).ID
        node.client.put(b"leased", b"for long", lease=lease)
        call(node, "Lease", "LeaseGrant", TTL=10 ** 8, ID=4712)
        call(node, "Lease", "LeaseRevoke", ID=4712)

    def write_others(self, node):
        registers = Registers(node)
        for i in range(10):
            registers.set(b"color", b"shade %d" % i)
        registers.compact(b"color", 4)
        assert registers.compare_and_set(b"size", None, b"large").succeeded
        lines = self.lines(node)
        for i in range(1, 31):
            lines.prop(i, f"item {i}")
        lines.send("MPROP 31 2\none\n$0\n\n")
        lines.chosen()
        lines.close()

    def find(self, node, old_revision):
        """Reads everything that this member has, for comparison with the expected values."""
        registers, lines = Registers(node), self.lines(node)
        found = {
            "keys": dump(node), "old_keys": dump(node, old_revision), "old_revision": old_revision,
            "leases": sorted(lease.ID for lease in call(node, "Lease", "LeaseLeases").leases),
            "lease_keys": [text(key) for key in call(node, "Lease", "LeaseTimeToLive", ID=4711, keys=True).keys],
            "registers": {key: [[version, text(value)] for version, value in registers.history(key.encode())]
                          for key in ("color", "size")},
            "items": [[index, request, member, text(value) if isinstance(value, bytes) else [text(part) for part in value]]
                      for index, request, member, value in lines.get(1, 1000)[0]],
        }
        lines.close()
        return found

    def write(self, folder):
        self.start(folder)
        first, second, behind = self.cluster.nodes
        self.write_keys(first)
        self.write_others(second)
        behind.kill()
        old = first.client.put(b"late/000", b"without the third").header.revision
        for i in range(1, 100):
            second.client.put(b"late/%03d" % (i % 50), b"late %d" % i)
        run("compact", str(old), "--endpoints", first.endpoint)
        Registers(first).set(b"color", b"a late shade")
        values = self.find(first, old)
        assert self.find(second, old) == values
        for node in self.cluster.nodes:  # kill the members, as a loss of power would
            node.kill()
            node.client.close()
        return values

    def save_snapshot(self, node, folder):
        """Saves a snapshot beside the members' folders, and returns the output of `snapshot status` for it."""
        run("snapshot", "save", os.path.join(folder, "snapshot"), "--endpoints", node.endpoint)
        return run("snapshot", "status", os.path.join(folder, "snapshot"), "--json")

    def check(self, values):
        for node in self.cluster.nodes:
            wait_until(lambda one=node: dump(one) == values["keys"], TIMEOUT, f"{node.name} has all keys")
            assert wait_until(lambda one=node: self.has_items(one, len(values["items"])), TIMEOUT, "the items are there")
            found = self.find(node, values["old_revision"])
            assert found == {key: values[key] for key in found}
            try:
                dump(node, values["old_revision"] - 1)
                raise AssertionError("a compacted revision is still there")
            except rpc.Failure as failure:
                assert "compacted" in failure.text

    def has_items(self, node, count):
        lines = self.lines(node)
        last = int(lines.status()["last"])
        lines.close()
        return last >= count

    def add(self, values):
        first, second, third = self.cluster.nodes
        third.client.put(b"key/000", b"of today")
        first.client.delete(b"key/002")
        Registers(third).set(b"color", b"a shade of today")
        lines = self.lines(second)
        assert lines.prop(1000 + len(values["items"]), "an item of today")[0] == len(values["items"]) + 1
        lines.close()
        values.update(self.find(second, values["old_revision"]))


class Changed:
    """A cluster with a past, from release 0.2.0 on: n4 has replaced n1, n5 is a learner, checkpoints have replaced the beginning
    of the journals, many writers have set one register in runs, and users are on. The addresses are a part of its data."""

    arguments = ["--journal-bytes", "1048576", "--bcrypt-cost", "4"]
    root = ["--user", "root:secret"]

    def make_nodes(self, folder):
        nodes = [Node(f"n{i}", str(folder), 7084, 7085, f"127.83.78.{i}") for i in range(1, 6)]
        self.cluster = Cluster(folder, 3, self.arguments, nodes[:3])
        self.cluster.nodes = nodes
        return nodes

    def start(self, folder):
        _, second, third, *later = self.make_nodes(folder)
        earlier = {node: node.text_of_log().count(" info serving ") if os.path.exists(node.log) else 0
                   for node in (second, third, *later)}
        self.cluster.start(second, third)
        for node in later:
            self.join(node, second)
        self.voters = [second, third, later[0]]
        for node in (*self.voters, later[1]):
            wait_until(lambda one=node: one.text_of_log().count(" info serving ") > earlier[one], TIMEOUT, f"{node.name} serves")

    def join(self, node, via):
        node.serve("--name", node.name, "--cluster", f"{node.name}={node.peer},{via.name}={via.peer}", "--initial-cluster-state",
                   "existing", *self.arguments)

    stop = Serve.stop

    def ask(self, node, *words):
        return run(*words, "--endpoints", node.endpoint, "--command-timeout", "30s")

    def change_members(self, first, second, fourth, fifth):
        self.ask(second, "member", "add", "n4", "--peer-urls", "http://" + fourth.peer, "--learner")
        self.join(fourth, second)
        ids = {member.peerURLs[0]: f"{member.ID:x}" for member in second.client.member_list().members}
        for words in (("promote", ids["http://" + fourth.peer]), ("remove", ids["http://" + first.peer]),
                      ("add", "n5", "--peer-urls", "http://" + fifth.peer, "--learner")):
            wait_until(lambda change=words: self.succeeds(second, "member", *change), TIMEOUT, f"member {words}")
        assert first.wait() == 0
        self.join(fifth, second)
        wait_until(lambda: all(member.name for member in second.client.member_list().members), TIMEOUT, "n5 has started")

    def succeeds(self, node, *words):
        return subprocess.run([DECREE, *words, "--endpoints", node.endpoint], capture_output=True,
                              timeout=TIMEOUT).returncode == 0

    def write_runs(self, node, first):
        """Sets one register from many threads. Sets that wait at the same member are proposed together, as a run."""
        registers = Registers(node)
        registers.set(b"crowded", b"alone %d" % first)
        with ThreadPoolExecutor(24) as pool:
            list(pool.map(lambda i: registers.set(b"crowded", b"writer %d" % i), range(first, first + 96)))

    def write_checkpoints(self, node, members):
        def has_checkpoints():
            node.client.put(b"large", b"x" * 300000)
            return all(glob.glob(os.path.join(member.data, "*.checkpoint")) for member in members)
        wait_until(has_checkpoints, TIMEOUT, "all members have a checkpoint")

    def write(self, folder):
        first, second, third, fourth, fifth = self.make_nodes(folder)
        self.cluster.start(first, second, third)
        self.cluster.wait_for_leader()
        Serve().write_keys(first)
        for line in ("user add root:secret", "user add ann:early", "role add reader", "user grant-role ann reader",
                     "role grant-permission reader read key/ --prefix"):
            self.ask(first, *line.split())
        self.change_members(first, second, fourth, fifth)
        self.write_runs(second, 0)
        self.write_checkpoints(third, [second, third, fourth, fifth])
        self.write_runs(fourth, 100)  # these later writes are only in the journals, not in a checkpoint
        for line in ("user add bob:late", "user grant-role bob reader", "put late value", "auth enable"):
            self.ask(second, *line.split())
        values = self.find(second)
        for node in self.cluster.nodes:
            node.kill()
            node.client.close()
        subprocess.run(["rm", "-r", first.data], check=True)
        return values

    def find(self, node):
        keys = json.loads(self.ask(node, "get", "", "--prefix", "-w", "json", *self.root))
        members = json.loads(self.ask(node, "member", "list", "-w", "json", *self.root))["members"]
        return {"cluster": keys["header"]["cluster_id"], "members": members,
                "keys": [dict(kv, value=hashlib.sha256(kv.get("value", "").encode()).hexdigest()[:16]) for kv in keys["kvs"]],
                "users": self.ask(node, "user", "list", *self.root), "role": self.ask(node, "role", "get", "reader", *self.root),
                "register": self.ask(node, "register", "history", "crowded", *self.root)}

    def check(self, values):
        with ThreadPoolExecutor(len(self.voters)) as pool:
            list(pool.map(lambda node: self.check_voter(node, values), self.voters))

    def check_voter(self, node, values):
        assert self.find(node) == values
        for user in ("ann:early", "bob:late"):
            assert self.ask(node, "get", "key/015", "--user", user) == "key/015\nit is back\n"
        for user in ([], ["--user", "ann:early"], ["--user", "root:wrong"]):
            assert not self.succeeds(node, "put", "key/015", "forbidden", *user)

    def add(self, values):
        self.ask(self.voters[0], "put", "late", "of today", *self.root)
        self.ask(self.voters[1], "user", "add", f"user{len(values['users'])}:today", *self.root)
        self.ask(self.voters[2], "register", "set", "crowded", "of today", *self.root)
        values.update(self.find(self.voters[0]))


class Restored:
    """A cluster of one that began with a snapshot (base.snapshot), and the snapshot itself, which is restored once more."""

    def __init__(self):
        self.serve = Serve()
        self.serve.members = 1

    def write(self, folder):
        self.serve.start(folder)
        node = self.serve.cluster.nodes[0]
        self.serve.write_keys(node)
        node.client.put(b"key/001", b"before the compaction")
        run("compact", str(node.client.delete(b"key/003").header.revision - 1), "--endpoints", node.endpoint)
        status = self.serve.save_snapshot(node, folder)
        keys = dump(node)
        self.serve.stop()
        self.restore(folder, "restored")
        values = {"status": status, "keys": keys}
        self.start(folder)
        self.node.client.put(b"after", b"the restore")
        values["restored_keys"] = dump(self.node)
        self.stop()
        subprocess.run(["rm", "-r", os.path.join(folder, "n1")], check=True)
        return values

    def restore(self, folder, name):
        os.mkdir(os.path.join(folder, name))
        run("snapshot", "restore", os.path.join(folder, "snapshot"), "--name", "n1", "--data", os.path.join(folder, name, "n1"),
            "--bump-revision", 0)

    def start(self, folder):
        self.folder = folder
        self.serve.start(os.path.join(folder, "restored"))
        self.node = self.serve.cluster.nodes[0]

    def stop(self):
        self.serve.stop()

    def check(self, values):
        assert dump(self.node) == values["restored_keys"]
        assert run("snapshot", "status", os.path.join(self.folder, "snapshot"), "--json") == values["status"]
        again = os.path.join(self.folder, "again")
        if not os.path.exists(again):
            self.restore(self.folder, "again")
        other = Serve()
        other.members = 1
        other.start(again)
        assert dump(other.cluster.nodes[0]) == values["keys"]
        other.stop()

    def add(self, values):
        self.node.client.put(b"after", b"the release")
        values["restored_keys"] = dump(self.node)


class Segments:
    """A journal of several segments, whose last write was torn: the end of its last frame is missing."""

    large = 400000

    def start(self, folder):
        self.cluster = Cluster(folder, 1)
        self.cluster.started()
        self.node = self.cluster.nodes[0]

    def stop(self):
        self.node.client.close()
        assert self.node.terminate() == 0

    def write(self, folder):
        self.start(folder)
        for i in range(75):
            self.node.client.put(b"large/%02d" % (i % 60), b"%02d" % i * (self.large // 2))
        values = {"keys": dump(self.node)}
        marks = {path: path.read_bytes() for path in pathlib.Path(self.node.data).glob("synced")}
        self.kill_while_it_writes()
        # Put the earlier marks back, because a write that a loss of power tears is never marked as synced.
        for path, mark in marks.items():
            path.write_bytes(mark)
        used = [path for path in sorted(glob.glob(os.path.join(self.node.data, "*.journal"))) if written_end(path) > FRAMES_AT]
        assert len(used) >= 3, used
        path = used[-1]
        with open(path, "r+b") as file:
            file.seek(written_end(path) - 20)
            file.write(bytes(20))
        return values

    def kill_while_it_writes(self):
        """Kills the member in the middle of writes. An idle member seals its journal, and a torn frame in a sealed journal
        would count as damage."""
        written = threading.Semaphore(0)

        def write():
            try:
                while self.node.client.put(b"torn", b"t" * 3000):
                    written.release()
            except rpc.Failure:
                pass
        thread = threading.Thread(target=write)
        thread.start()
        for _ in range(20):
            written.acquire()
        self.node.kill()
        thread.join()
        self.node.client.close()

    def check(self, values):
        assert [key for key in dump(self.node) if key[0] != text(b"torn")] == values["keys"]

    def add(self, values):
        self.node.client.put(b"large/00", b"of today" * 1000)
        values["keys"][:1] = dump(self.node, end=b"large/01")


class Alarm:
    """A store that is full: its alarm refuses writes until it has room."""

    def start(self, folder):
        self.cluster = Cluster(folder, 1, ["--quota-backend-bytes", "65536"])
        self.cluster.started()
        self.node = self.cluster.nodes[0]

    def stop(self):
        self.node.client.close()
        assert self.node.terminate() == 0

    def put(self):
        try:
            return self.node.client.put(b"big", b"x" * 4000).header.revision
        except rpc.Failure as failure:
            assert "space exceeded" in failure.text
            return 0

    def write(self, folder):
        self.start(folder)
        wait_until(lambda: self.put() == 0, TIMEOUT, "the alarm is set")
        values = {"alarms": run("alarm", "list", "--endpoints", self.node.endpoint), "keys": dump(self.node)}
        self.stop()
        return values

    def check(self, values):
        assert run("alarm", "list", "--endpoints", self.node.endpoint) == values["alarms"]
        assert dump(self.node) == values["keys"]
        assert not values["alarms"] or self.put() == 0

    def add(self, values):
        revision = self.node.client.range(b"big").header.revision
        run("compact", str(revision), "--endpoints", self.node.endpoint)
        wait_until(lambda: self.node.client.status().dbSizeInUse < 32768, TIMEOUT, "there is room")
        run("alarm", "disarm", "--endpoints", self.node.endpoint)
        assert self.put() == revision + 1
        values.update(alarms="", keys=dump(self.node))


class Log:
    """`decree log`: three members."""

    def start(self, folder):
        ports = free_ports(6)
        self.nodes = [LogNode(str(folder), i + 1, ports[:3], ports[3 + i]) for i in range(3)]
        for node in self.nodes:
            node.start()

    def stop(self):
        for node in self.nodes:
            assert node.terminate() == 0

    def items(self, node, count):
        client = node.connect()
        client.ask(f"WAIT {count}")
        items = [[index, request, member, text(value)] for index, request, member, value in client.get(1, 100000)[0]]
        client.close()
        return items

    def write(self, folder):
        self.start(folder)
        for node in self.nodes:
            client = node.connect()
            for i in range(1, 41):
                client.prop(i, b"item %d\0 of n%d" % (i, node.index))
            client.close()
        values = {"items": self.items(self.nodes[0], 120)}
        for node in self.nodes:
            node.kill()
        return values

    def check(self, values):
        for node in self.nodes:
            assert self.items(node, len(values["items"])) == values["items"]

    def add(self, values):
        client = self.nodes[1].connect()
        first = next(item[0] for item in values["items"] if item[1:3] == [1, "n2"])
        assert client.prop(1, b"item 1\0 of n2")[0] == first  # a repeated request id gives the same item
        client.prop(1000 + len(values["items"]), "of today")
        client.close()
        values["items"] = self.items(self.nodes[1], len(values["items"]) + 1)


class Process:
    """`decree process`: three processes of a chat log."""

    def start(self, folder):
        self.processes = [pmmc.Process(folder, i, 3) for i in range(3)]

    def stop(self):
        for process in self.processes:
            process.close()

    def write(self, folder):
        self.start(folder)
        for i in range(12):
            assert self.processes[i % 3].ask(f"msg {i} text{i}").startswith("ack")
        values = {"log": self.processes[0].ask("get chatLog")}
        self.stop()
        return values

    def check(self, values):
        """Adds a message first, and then checks the log. The processes elect a leader only for a new message, and only then
        learn that the last old message was decided."""
        self.add(values)
        for process in self.processes:
            wait_until(lambda one=process: one.ask("get chatLog") == values["log"], TIMEOUT, "the process has the log")

    def add(self, values):
        count = values["log"].count(",")
        assert self.processes[count % 3].ask(f"msg 99 more{count}").startswith("ack")
        values["log"] += f",more{count}"


class Synod:
    """`decree synod`: three nodes that have chosen a value. Their addresses are a part of the synod's identity."""

    addresses = [f"127.83.77.{i}:7083" for i in (1, 2, 3)]

    def start(self, folder, first="another"):
        self.processes = []
        for address in self.addresses:
            others = ",".join(other for other in self.addresses if other != address)
            self.processes.append(subprocess.Popen(
                [*WITH_PARENT, DECREE, "synod", f"-self={address}", f"-others={others}", f"-first={first}", "-timeout=0.1",
                 f"-path={os.path.join(folder, address.split(':')[0])}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

    def stop(self):
        for process in self.processes:
            process.terminate()
            assert process.wait(TIMEOUT) == 0

    def write(self, folder):
        self.start(folder, "the value")
        values = {"value": run("synod", "get", self.addresses[0], "--wait")}
        for address in self.addresses:
            assert run("synod", "get", address, "--wait") == values["value"]
        self.stop()
        return values

    def check(self, values):
        for address in self.addresses:
            assert run("synod", "get", address, "--wait") == values["value"]

    def add(self, values):
        """Adds nothing, because a synod keeps its one value for ever."""


class Broadcast:
    """decree_broadcast_open() with a data_dir: a member alone, which delivers all messages again after a start."""

    def start(self, folder):
        self.folder = str(folder)
        self.sent = []

    def speak(self, lines, count):
        """Runs the example own_transport; what it prints is what it delivers."""
        process = subprocess.Popen([*WITH_PARENT, OWN_TRANSPORT, "n1", "n1", self.folder], stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, text=True, bufsize=1)
        for line in lines:
            process.stdin.write(line + "\n")
        delivered = [process.stdout.readline().rstrip("\n") for _ in range(count)]
        process.stdin.close()
        assert process.wait(TIMEOUT) == 0
        process.stdout.close()
        return delivered

    def stop(self):
        pass

    def write(self, folder):
        self.start(folder)
        self.speak([f"message {i}" for i in range(20)], 20)
        return {"delivered": self.speak(["after a restart"], 21)}

    def check(self, values):
        assert self.speak([], len(values["delivered"])) == values["delivered"]

    def add(self, values):
        values["delivered"] = self.speak(["of today"], len(values["delivered"]) + 1)


SCENES = {"serve": Serve, "changed": Changed, "restored": Restored, "segments": Segments, "alarm": Alarm, "log": Log,
          "process": Process, "synod": Synod, "broadcast": Broadcast}

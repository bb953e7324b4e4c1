# SPDX-License-Identifier: MIT
"""test_to_etcd.py -- decree computes the same hashes as etcd, and etcd starts from decree's snapshots."""
import json
import os
import random
import subprocess

import pytest

import rpc
from etcd_files import Etcd, database, delete, message, program, put, revision
from log_nodes import LineClient
from nodes import DECREE, Cluster, free_ports
from registers import Registers
from rpc import messages
from wait import wait_until
from watches import Stream

LEASES = [7, -3, 1 << 62]


def run(*words, status=0):
    done = subprocess.run(list(map(str, words)), timeout=120, capture_output=True, text=True, check=False)
    assert done.returncode == status, (words, done.returncode, done.stdout, done.stderr)
    return done


def call(client, service, method, request=None, **fields):
    request = request or method
    return client.call(f"/etcdserverpb.{service}/{method}", getattr(messages, request + "Request")(**fields),
                       getattr(messages, request + "Response"), 20)


def answers(client):
    try:
        return client.range(b"x")
    except rpc.Failure as failure:
        return "user name is empty" in failure.text


def start(cluster, *nodes):
    for node in nodes:
        node.start(cluster.spec, [*cluster.arguments, "--log-listen", f"127.0.0.1:{node.log_port}"])
    wait_until(lambda: all(node.ballots()[1] for node in nodes), 60, "there is a leader")


class Servers:
    """Starts servers of decree or of etcd, empty or from a snapshot."""

    def __init__(self, folder):
        self.folder, self.stops = folder, []

    def etcd(self, file=None, *options):
        folder = self.folder / f"etcd{len(self.stops)}"
        if file:
            run(program("etcdutl", "etcdctl"), "snapshot", "restore", file, "--data-dir", folder, *options)
        return self.etcd_on(folder)

    def etcd_on(self, folder):
        etcd = Etcd(folder)
        etcd.folder = folder
        self.stops.append(etcd.stop)
        wait_until(lambda: answers(etcd.client), 60, "etcd serves")
        return etcd

    def decree(self, file=None, *options, count=1, arguments=()):
        folder = self.folder / f"decree{len(self.stops)}"
        folder.mkdir()
        cluster = Cluster(folder, count, ["--bcrypt-cost", "4", "--heartbeat-ms", "20", "--election-ms", "300", *arguments])
        self.stops.append(cluster.close)
        for node in cluster.nodes if file else []:
            node.report = run(DECREE, "snapshot", "restore", file, "--name", node.name, "--cluster", cluster.spec,
                              "--data", node.data, *options).stderr
        for node, port in zip(cluster.nodes, free_ports(count)):
            node.log_port = port
        start(cluster, *cluster.nodes)
        cluster.nodes[0].cluster = cluster
        return cluster.nodes[0]


@pytest.fixture
def servers(tmp_path):
    servers = Servers(tmp_path)
    yield servers
    for stop in servers.stops:
        stop()


def grant_leases(*clients):
    for client in clients:
        for lease in LEASES:
            call(client, "Lease", "LeaseGrant", ID=lease, TTL=3000 + lease % 7)


def write_at_random(draw, count, *clients):
    """Makes the same random changes through each client. Returns the last revision."""
    for _ in range(count):
        key = b"key/%02d" % draw.randrange(40)
        value = draw.randbytes(draw.choice([0, 10, 300, 300, 9000]))
        kind, end, lease = draw.randrange(8), draw.choice([b"", key[:-1] + b"9"]), draw.choice([0, 0, *LEASES])
        puts = [messages.RequestOp(request_put=messages.PutRequest(key=key + b"/%d" % i, value=value[:50])) for i in range(5)]
        for client in clients:
            answer = (client.delete(key, end) if kind < 2 else call(client, "KV", "Txn", success=puts) if kind == 2
                      else client.put(key, value, lease=lease))
    return answer.header.revision


def compact(at, *clients):
    for client in clients:
        call(client, "KV", "Compact", "Compaction", revision=at, physical=True)


def hash_of(client, at=0):
    answer = call(client, "Maintenance", "HashKV", revision=at)
    return answer.hash, answer.compact_revision


def saved(server, file, *options):
    run(DECREE, "snapshot", "save", file, "--endpoints", server.endpoint, *options)
    return file


def pairs(client, at=0):
    return list(client.range(b"\0", b"\0", revision=at).kvs)


def lease_of(client, lease):
    return call(client, "Lease", "LeaseTimeToLive", ID=lease, keys=True)


def history(endpoint, first, last):
    stream, events = Stream(endpoint), []
    stream.create(b"\0", b"\0", start_revision=first, prev_kv=True)
    while not events or events[-1].kv.mod_revision < last:
        response = stream.next()
        assert not response.canceled, response
        events += response.events
    stream.close()
    return events


def test_the_same_calls_give_the_hash_of_etcd(servers):
    node, draw, compacted = servers.decree(), random.Random(1), 1
    ours, theirs = clients = node.client, servers.etcd().client
    assert hash_of(ours) == hash_of(theirs) == (1084519789, -1)
    grant_leases(*clients)
    for turn in range(6):
        last = write_at_random(draw, 40, *clients)
        if turn % 2:  # In these turns, the compaction is at the revision of a deletion. In turn 3, that deletes all keys.
            last = [client.delete(b"key/", b"key0" if turn == 3 else b"key/2").header.revision for client in clients][0]
        for at in [0, *range(compacted + 1, last, 3)]:
            assert hash_of(ours, at) == hash_of(theirs, at), (turn, at)
        compacted = last - 9 if turn in (0, 2, 3) else last
        compact(compacted, *clients)
        assert hash_of(ours) == hash_of(theirs), turn

    lines = run(DECREE, "hash", "--endpoints", f"{ours.endpoint},{theirs.endpoint}").stdout.splitlines()
    assert lines[0].split(", ")[1:] == lines[1].split(", ")[1:]
    assert json.loads(run(DECREE, "hash", "--endpoints", node.endpoint, "--json").stdout)[0]["HashKV"]["hash"] == hash_of(ours)[0]


def test_etcd_restores_a_snapshot_that_names_its_cluster(servers, tmp_path):
    node = servers.decree()
    node.client.put(b"key", b"value")
    file = saved(node, tmp_path / "db-1", "--rotate=db-*", "--keep=1")
    assert b"decreeCluster" in file.read_bytes()
    assert pairs(servers.etcd(file).client) == pairs(node.client)


def test_the_hash_stays_after_a_bumped_revision(servers, tmp_path):
    """The test builds the database that `etcdutl snapshot restore --bump-revision` would leave. etcd 3.4.23 lacks that flag."""
    (tmp_path / "db").write_bytes(database(
        key=[(revision(2), message((1, b"a"), (2, 2), (3, 2), (4, 1))), put(3, b"b", b"1", 3, 1), delete(4, b"b"),
             (revision(1000), b"")],
        meta=[(b"scheduledCompactRev", revision(1000)), (b"finishedCompactRev", revision(1000))],
        members=[], members_removed=[], cluster=[]))
    node = servers.decree(tmp_path / "db", "--skip-hash-check", "--bump-revision", "0")
    clients = node.client, servers.etcd(tmp_path / "db", "--skip-hash-check").client
    assert hash_of(clients[0]) == hash_of(clients[1])
    for client in clients:
        client.delete(b"a")
        client.put(b"c", b"1")
        client.delete(b"c")
    compact(1002, *clients)
    assert hash_of(clients[0]) == hash_of(clients[1]) == hash_of(servers.etcd(saved(node, tmp_path / "back")).client)


def test_etcd_goes_on_from_a_snapshot(servers, tmp_path):
    node, draw = servers.decree(), random.Random(2)
    grant_leases(node.client)
    for first in range(0, 1200, 100):  # enough for two levels of branches
        puts = [messages.PutRequest(key=b"many/%04d" % i, value=bytes(450)) for i in range(first, first + 100)]
        call(node.client, "KV", "Txn", success=[messages.RequestOp(request_put=each) for each in puts])
    write_at_random(draw, 60, node.client)
    node.client.put(b"k" * 40000, bytes(1000000))
    compacted = node.client.delete(b"key/", b"key/1").header.revision
    last = write_at_random(draw, 60, node.client)
    compact(compacted, node.client)
    call(node.client, "Maintenance", "Alarm", action="ACTIVATE", memberID=5, alarm="NOSPACE")
    file = saved(node, tmp_path / "snapshot")
    run(DECREE, "alarm", "disarm", "--endpoints", node.endpoint)
    ours, theirs = (json.loads(run(tool, "snapshot", "status", file, "-w", "json").stdout)
                    for tool in (DECREE, program("etcdutl", "etcdctl")))
    assert all(ours[name] == theirs[name] for name in ["hash", "revision", "totalSize"])
    assert "version" in theirs or ours == theirs  # etcd 3.6 and later report a version, and count the keys differently

    etcd = servers.etcd(file)
    for at in 0, compacted, compacted + 20:
        assert pairs(etcd.client, at) == pairs(node.client, at)
    assert history(etcd.endpoint, compacted + 1, last) == history(node.endpoint, compacted + 1, last)
    assert hash_of(etcd.client) == hash_of(node.client)
    for lease in LEASES:
        ours, theirs = (lease_of(server.client, lease) for server in (node, etcd))
        assert (ours.grantedTTL, sorted(ours.keys)) == (theirs.grantedTTL, sorted(theirs.keys))
    for end in b"many/0100", b"many/1190":  # Make etcd change the B-tree, because only then does a wrong tree fail.
        last = write_at_random(draw, 20, node.client, etcd.client)
        for client in node.client, etcd.client:
            client.delete(b"many/", end)
        compact(last + 1, node.client, etcd.client)
    etcd.stop()
    etcd = servers.etcd_on(etcd.folder)
    assert pairs(etcd.client) == pairs(node.client) and hash_of(etcd.client) == hash_of(node.client)
    run(program("etcdctl"), "--endpoints", etcd.endpoint, "snapshot", "save", file)
    run(program("etcdutl", "etcdctl"), "snapshot", "status", file)  # this command checks the database's B-tree


def test_users_have_the_same_rights_in_etcd(servers, tmp_path):
    node = servers.decree()
    for line in ["user add root:secret", "role add zoo", "role add apps", "user grant-role root zoo", "user grant-role root root",
                 "user grant-role root apps", "user add reader:word", "user add device --no-password",
                 "role grant-permission apps write app/own", "role grant-permission apps read app/ --prefix",
                 "user grant-role reader apps", "put app/a 1", "auth enable"]:
        run(DECREE, "--endpoints", node.endpoint, *line.split())
    etcd = servers.etcd(saved(node, tmp_path / "snapshot", "--user", "root:secret"))
    allowed = ["root:secret user list", "root:secret role get apps", "reader:word get app/a", "reader:word put app/own 2"]
    for line in [*allowed, "reader:word put app/a 2", "reader:wrong get app/a", "device:any get app/a"]:
        ours, theirs = (subprocess.run([DECREE, "--endpoints", endpoint, "--user", *line.split()], timeout=120,
                                       capture_output=True, check=False) for endpoint in (node.endpoint, etcd.endpoint))
        assert ours.stdout == theirs.stdout and (ours.returncode == 0) == (theirs.returncode == 0) == (line in allowed), line


def own_state(node):
    """Returns the state that only decree has: some registers, and the items of the ordered log."""
    registers, lines = Registers(node), LineClient(node.log_port)
    try:
        with pytest.raises(rpc.Failure, match="NOT_FOUND"):
            registers.get(b"gone")
        return [registers.history(key) for key in (b"color", b"jump", b"missed")], lines.get(1, 10)
    finally:
        lines.close()


def test_a_backup_has_registers_the_log_and_remaining_times(servers, tmp_path):
    node = servers.decree(count=3)
    cluster, registers, lines = node.cluster, Registers(node), LineClient(node.log_port)
    call(node.client, "Lease", "LeaseGrant", ID=7, TTL=3000)
    for value in b"red", b"", bytes(100000), b"green":
        registers.set(b"color", value)
    registers.compact(b"color", 1)
    registers.set(b"jump", b"far", version=70)
    registers.set(b"gone", b"soon")
    wait_until(lambda: all("state=settled" in each.text_of_log() for each in cluster.nodes), 60, "all members have met")
    registers.delete(b"gone")
    lines.prop(1, "first")
    lines.prop(2, bytes(50000))
    lines.close()
    cluster.nodes[2].kill()
    registers.set(b"missed", b"by n3")
    wanted = own_state(node)
    start(cluster, cluster.nodes[2])
    leader = cluster.wait_for_leader()
    for each in cluster.nodes[2], leader:
        if each is leader:  # asking another member would write the lease's remaining time to the log
            wait_until(lambda: lease_of(leader.client, 7).TTL < 2997, 60, "the lease has lost some seconds")
        file = saved(each, tmp_path / "snapshot")
        told = json.loads(run(DECREE, "snapshot", "status", file, "--json").stdout)
        assert (told["registers"], told["registersConfirmed"], told["logItems"]) == (3, True, 2)
    cluster.close()

    node = servers.decree(file, count=2, arguments=["--journal-bytes", "1048576"])
    assert own_state(node) == wanted and "warning" not in node.report
    assert lease_of(node.client, 7).TTL < 2999
    assert Registers(node).set(b"gone", b"again") == 2 and Registers(node).compare_and_set(b"jump", 70, b"next").version == 71
    Registers(node).delete(b"gone")
    Registers(node).compact(b"color", 2)
    wanted = own_state(node)
    for restart in "from the base", "from a checkpoint":
        while restart == "from a checkpoint" and not any(name.endswith(".checkpoint") for name in os.listdir(node.data)):
            node.client.put(b"large", bytes(500000))
        for each in node.cluster.nodes:
            each.client.close()
            each.kill()
        start(node.cluster, *node.cluster.nodes)
        node.cluster.wait_for_leader()
        assert own_state(node) == wanted, restart
    assert os.path.getsize(os.path.join(node.data, "base.registers")) == 8

    etcd = servers.etcd(file)
    etcd.client.put(b"from", b"etcd")
    node = servers.decree(saved(etcd, tmp_path / "of-etcd"))
    assert "before the move to etcd" in node.report and pairs(node.client) == pairs(etcd.client)
    assert lease_of(node.client, 7).TTL >= 2998 and Registers(node).get(b"missed") == (0, b"by n3")


def test_restored_registers_belong_to_the_cluster_and_outlive_a_recovery(servers, tmp_path):
    node = servers.decree()
    for value in b"red", b"blue":
        Registers(node).set(b"color", value)
        saved(node, tmp_path / value.decode())
    node = servers.decree(tmp_path / "blue")
    # After this compaction, the journal has its record but not the register's versions, which came from the snapshot.
    Registers(node).compact(b"color", 1)
    node.client.close()
    assert node.terminate() == 0
    run(DECREE, "snapshot", "restore", tmp_path / "red", "--data", tmp_path / "other")
    own, other = os.path.join(node.data, "base.registers"), tmp_path / "other/base.registers"
    os.rename(own, tmp_path / "own")
    os.rename(other, own)
    node.cluster.start()
    assert node.wait() == 78
    os.rename(tmp_path / "own", own)
    assert "damaged" not in run(DECREE, "recover", "--data", node.data).stdout
    node.cluster.started()
    assert Registers(node).history(b"color") == [(1, b"blue")]


def test_decree_as_etcdutl(servers, tmp_path, monkeypatch):
    node = servers.decree()
    for value in b"1", b"2", b"3":
        node.client.put(b"a", value)
    compact(3, node.client)
    monkeypatch.chdir(tmp_path)
    for name in "etcdutl", "etcdctl":
        os.symlink(DECREE, name)
    run("./etcdctl", "--endpoints", node.endpoint, "--command-timeout=9s", "snapshot", "save", "backup")
    run(DECREE, "snapshot", "convert", "backup", "converted")
    run(program("etcdctl"), "--endpoints", node.endpoint, "--command-timeout=9s", "snapshot", "save", "unnamed")
    assert (tmp_path / "converted").read_bytes() == (tmp_path / "unnamed").read_bytes()
    monkeypatch.setenv("ETCDCTL_WRITE_OUT", "fields")

    number = hash_of(node.client)[0]
    assert run("./etcdutl", "hashkv", "backup").stdout == run("./etcdutl", "hash", "converted").stdout == f"{number}, 4, 3\n"
    assert json.loads(run("./etcdutl", "-w", "json", "--rev=3", "hashkv", "backup").stdout) == {
        "hash": hash_of(node.client, 3)[0], "hashRevision": 3, "compactRevision": 3}
    assert "has been compacted" in run("./etcdutl", "hashkv", "--rev", "2", "backup", status=1).stderr
    assert "| HASH REVISION |" in run("./etcdutl", "--timeout", "0", "hashkv", "backup", "--write-out=table").stdout
    assert run("./etcdutl", "snapshot", "status", "unnamed").stdout.split(", ")[1:] == ["4", "6", "57 kB\n"]
    monkeypatch.delenv("ETCDCTL_WRITE_OUT")
    for tool in "./etcdutl", "./etcdctl":
        assert "TOTAL KEYS" in run(tool, "--write-out=table", "snapshot", "status", "backup").stdout
        run(tool, "--data-dir", tool + ".data", "--name=m1", "--skip-hash-check", "snapshot", "restore", "backup",
            "--initial-cluster=m1=http://127.0.0.1:2380", "--initial-advertise-peer-urls", "http://127.0.0.1:2380")
        assert run(tool, "defrag", "--data-dir", tool + ".data").stdout == ""
        run(tool, "snapshot", "status", "missing", status=1)
        run(tool, "snapshot", "restore", status=128)
    bumped = run("./etcdutl", "snapshot", "restore", "backup", "--bump-revision", "1000", "--mark-compacted")
    assert "to 'default.etcd' at revision 1004" in bumped.stderr
    assert run("./etcdutl", "version").stdout.startswith("etcdutl version: 3.5.")
    assert run("./etcdutl").stdout == run("./etcdutl", "--help").stdout != ""
    for words, text in [("defrag", "data-dir"), ("get a", "unknown command"), ("backup", "decree snapshot save"),
                        ("migrate --data-dir x --target-version 3.5", "no such step")]:
        assert text in run("./etcdutl", *words.split(), status=1).stderr

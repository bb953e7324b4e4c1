# SPDX-License-Identifier: MIT
"""test_upgrade.py -- a rolling upgrade: three members of the last release, replaced one by one by today's program, while clients
write, read, watch, renew a lease and set registers.

DECREE_RELEASED names a folder with the programs, such as 0.6.0/decree and 0.6.0/sharded_store. Without it, they are built
from git's history into the build folder.
"""
import json
import os
import re
import select
import shutil
import signal
import subprocess
import sys
import threading

import pytest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(HERE, os.pardir, "e2e"))

import rpc
from etcd_operator import join
from load import Load, brought_up_to_date
from nodes import DECREE, STEADY, WITH_PARENT, Cluster, free_ports
from needs import need_sandbox  # nodes.py has put its folder into the path
from registers import RegisterLoad, Registers
from rpc import messages
from store_scenes import Damaged, answer
from test_backup import Follower, histories, put
from test_identities import agreed_ids
from wait import wait_until
from watches import Stream, grpc

LAST = "0.6.0"
COMMITS = {LAST: "a994284b", "0.5.0": "1546003d", "0.2.0": "61494883", "0.1.0": "c2cacbc"}
BEFORE_0_3 = ["0.1.0", "0.2.0"]  # these lack slab files
ETCD_HASH = 2587454935  # etcd's hash of a store with one put
OF_A_RESTART = {"UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"}
PREFIX = b"load/"


@pytest.fixture(scope="module", params=[LAST])
def released(request):
    commit = COMMITS[request.param]
    if "DECREE_RELEASED" in os.environ:
        return os.path.join(os.environ["DECREE_RELEASED"], request.param, "decree")
    folder = os.path.join(os.environ["DECREE_BUILD"], "release-" + commit)
    done = subprocess.run([os.path.join(HERE, "build_release"), os.environ["DECREE_SOURCE"], commit, folder],
                          capture_output=True, text=True)
    if done.returncode == 69:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stderr
    return os.path.join(folder, "decree")


class Client:
    """A thread that does something again and again, at the next member when one fails."""

    def __init__(self, cluster):
        self.clients = [rpc.Client(node.endpoint) for node in cluster.nodes]
        self.must_stop = threading.Event()
        self.errors, self.count, self.at = [], 0, 0
        self.thread = threading.Thread(target=self.run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.must_stop.set()
        self.thread.join()

    def run(self):
        while not self.must_stop.is_set():
            try:
                self.work(self.clients[self.at % len(self.clients)])
                self.count += 1
            except (rpc.Failure, grpc.RpcError) as failure:
                code = failure.code if isinstance(failure, rpc.Failure) else failure.code()
                if code.name not in OF_A_RESTART:
                    self.errors.append(failure)
                self.at += 1
                self.must_stop.wait(0.01)
            except Exception as error:  # keep the exception, which would otherwise be lost with the thread
                self.errors.append(error)
                return


class Reader(Client):
    """Each linearizable read sees all writes that were acknowledged before it."""

    def __init__(self, cluster, load):
        super().__init__(cluster)
        self.load = load

    def work(self, client):
        with self.load.lock:
            acknowledged = max((revision for _, revision, _ in self.load.acknowledged.values()), default=0)
        assert client.range(PREFIX, timeout=2).header.revision >= acknowledged
        self.at += 1


class Renewer(Client):
    """Keeps a lease alive, and with it a key."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.lease = cluster.nodes[0].client.call("/etcdserverpb.Lease/LeaseGrant", messages.LeaseGrantRequest(TTL=20),
                                                  messages.LeaseGrantResponse, 20).ID
        cluster.nodes[0].client.put(b"leased", b"value", lease=self.lease)

    def work(self, client):
        client.range(b"leased", timeout=2)  # opens the channel
        answer, = client.channel.stream_stream(
            "/etcdserverpb.Lease/LeaseKeepAlive", request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=messages.LeaseKeepAliveResponse.FromString)(
                iter([messages.LeaseKeepAliveRequest(ID=self.lease)]), timeout=5)
        assert answer.TTL == 20
        self.must_stop.wait(1)


class Watcher(Client):
    """Checks that a watch gives each write once and in order. After an error it resumes at another member."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.revision, self.events = 1, {}

    def work(self, client):
        stream = Stream(client.endpoint)
        try:
            stream.create(PREFIX, b"load0", start_revision=self.revision + 1)
            while not self.must_stop.is_set():
                for event in stream.next().events:
                    assert event.kv.mod_revision > self.revision
                    self.revision = event.kv.mod_revision
                    self.events[event.kv.key, self.revision] = event.kv.value
        finally:
            stream.close()


def public_ids(node):
    listing = node.client.member_list()
    return listing.header.cluster_id, [member.ID for member in listing.members]


def upgrade(cluster, node, load, program=DECREE):
    before = load.count()
    wait_until(lambda: load.count() > before + 100, 60, "writes go on")
    assert node.terminate() == 0, node.text_of_log()[-2000:]
    before = load.count()
    wait_until(lambda: load.count() > before + 100, 60, "writes go on without the member")
    node.program = program
    cluster.start(node)
    brought_up_to_date(node)


@pytest.mark.parametrize("released", [*BEFORE_0_3, "0.5.0"], indirect=True)
def test_an_older_peer_is_refused_until_it_is_upgraded(released, tmp_path):
    cluster = Cluster(tmp_path)
    first = cluster.nodes[0]
    try:
        for node in cluster.nodes:
            node.program = released
        cluster.started()
        first.client.put(b"a", b"1")
        for node in cluster.nodes:
            assert node.terminate() == 0
            node.program = DECREE
            cluster.start(node)
            wait_until(lambda: f"only with {LAST}, so upgrade one release" in first.text_of_log(), 60, "the peers are refused")
        cluster.wait_for_leader()
        assert [node.client.range(b"a").kvs[0].value for node in cluster.nodes] == [b"1"] * 3
    finally:
        cluster.close()


@pytest.mark.parametrize("transport", ["tcp", "grpc"])
def test_rolling_upgrade(released, tmp_path, transport):
    cluster = Cluster(tmp_path, 3, [*STEADY, "--transport", transport])
    for node in cluster.nodes:
        node.program = released
    try:
        cluster.started()
        ids = public_ids(cluster.nodes[0])
        with Load(cluster) as load, RegisterLoad(cluster) as registers, Reader(cluster, load) as reader, \
                Renewer(cluster) as renewer, Watcher(cluster) as watcher:
            for node in cluster.nodes:
                upgrade(cluster, node, load)
            last = brought_up_to_date(cluster.nodes[0])
            wait_until(lambda: watcher.revision >= last or watcher.errors, 60, "the watch has all writes")
        for client in (reader, renewer, watcher):
            assert not client.errors, client.errors
        assert load.failures <= OF_A_RESTART
        assert reader.count > 10
        load.check()
        registers.check()
        for key, (value, revision, repeated) in load.acknowledged.items():
            assert repeated or revision > last or watcher.events[key, revision] == value
        assert cluster.nodes[2].client.range(b"leased").count == 1
        assert public_ids(cluster.nodes[0]) == ids
        join(cluster, cluster.nodes[0], cluster.spare())
        load.check()
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()


# The settings that the last release's production.md, its chart and kubeadm give to member {i}. A member counts as
# open to other machines, because its ports are on 0.0.0.0.
SERVER_TLS = "--cert-file={n}/server.pem --key-file={n}/server-key.pem --trusted-ca-file={n}/ca.pem --client-cert-auth "
PEER_TLS = "--peer-cert-file={n}/peer.pem --peer-key-file={n}/peer-key.pem --peer-client-cert-auth --peer-trusted-ca-file={n}/"
PORTS = ("--listen-peer-urls={scheme}://0.0.0.0:238{i} --listen-client-urls={scheme}://0.0.0.0:237{i} "
         "--advertise-client-urls={scheme}://127.0.0.1:237{i} --listen-metrics-urls=http://0.0.0.0:239{i} ")
CHART = ("serve --name=db-{i} --auto-join=db-{{n}}={scheme}://127.0.0.1:238{{n}} --replicas=3 --cluster-token=db.default "
         "--data=data{i} --auto-compaction-retention=1h " + PORTS)
SETUPS = {
    "production": "serve --data=data{i} --name db-{i} --cluster {cluster} --listen 0.0.0.0:237{i} --certs {n} "
                  "--listen-peer-urls=https://0.0.0.0:238{i} --listen-metrics-urls=http://0.0.0.0:239{i} "
                  "--auto-compaction-retention=1h --quota-backend-bytes=4000000000",
    "chart": CHART,
    "chart-tls": CHART + SERVER_TLS + PEER_TLS + "peer-ca.pem",
    "kubeadm": "--name=db-{i} --data-dir=data{i} --initial-cluster={cluster} --snapshot-count=10000 "
               "--initial-advertise-peer-urls=https://127.0.0.1:238{i} --feature-gates=InitialCorruptCheck=true "
               "--watch-progress-notify-interval=5s " + PORTS + SERVER_TLS + PEER_TLS + "peer-ca.pem"}


@pytest.mark.parametrize("setup", SETUPS)
def test_usual_setups_upgrade_without_a_new_flag(released, tmp_path, setup):
    need_sandbox()
    scheme, members = "http" if setup == "chart" else "https", {}
    cluster = ",".join(f"db-{i}=https://127.0.0.1:238{i}" for i in range(3))
    access = ["--user=root:pw"] + ["--certs=certs/root"] * (scheme == "https")

    def run(*words):
        return subprocess.run([released, *words], cwd=tmp_path, capture_output=True, text=True, timeout=60)

    def ask(i, *words):
        assert members[i].poll() is None
        return run(*words, f"--endpoints=127.0.0.1:237{i}", *access).returncode == 0

    def start(i, program):
        words = SETUPS[setup].format(i=i, n=f"certs/db-{i}", scheme=scheme, cluster=cluster).split()
        members[i] = subprocess.Popen([*WITH_PARENT, program, *words, "--bcrypt-cost=4"], cwd=tmp_path)

    def replace_each(program):
        for i in range(3):
            members[i].terminate()
            assert members[i].wait(60) == 0
            if setup == "kubeadm" and program == released:  # the changelog's step for the way back
                (tmp_path / f"data{i}/member/snap/db").unlink()
            start(i, program)
            for each in range(3):
                wait_until(lambda: ask(each, "put", "last", str(i)), 60, f"db-{each} takes writes", 0.1)
            assert run("get", "first", f"--endpoints=127.0.0.1:237{i}", *access).stdout == "first\nkept\n"

    assert run("cert", "init", cluster.replace("https://", "")).returncode == 0
    if setup == "kubeadm":  # It has one CA for clients and peers.
        for i in range(3):
            with open(tmp_path / f"certs/db-{i}/peer-ca.pem", "a") as file:
                file.write((tmp_path / "certs/root/ca.pem").read_text())
    try:
        for i in range(3):
            start(i, released)
        for i in range(3):
            wait_until(lambda: ask(i, "put", "first", "kept"), 60, "the cluster serves", 0.1)
        wait_until(lambda: run("member", "list", "--endpoints=127.0.0.1:2370", "-w=simple", *access).stdout.count("false") == 3,
                   60, "all members vote", 0.1)
        assert ask(0, "user", "add", "root:pw") and (setup == "kubeadm" or ask(0, "auth", "enable"))
        replace_each(DECREE)
        replace_each(DECREE)  # Now the folders have what today's program notes in them.
        replace_each(released)
    finally:
        for member in members.values():
            member.kill()
            member.wait()


def test_etcd_is_given_up_only_when_all_members_can_leap(released, tmp_path):
    def give_up():
        return subprocess.run([DECREE, "migrate", "--without", "etcd", "--endpoints", cluster.nodes[0].endpoint],
                              capture_output=True, text=True, timeout=60)

    cluster = Cluster(tmp_path, 2)
    old = cluster.nodes[1]
    old.program = released
    try:
        agreed_ids(cluster.started())
        assert "upgrade all members" in give_up().stderr
        old.kill()
        old.program = DECREE
        cluster.start(old)
        brought_up_to_date(old)
        wait_until(lambda: give_up().returncode == 0, 60, "the order is taken", 0.1)
    finally:
        cluster.close()


def test_the_way_back_after_all_members_were_upgraded(released, tmp_path):
    cluster = Cluster(tmp_path, 3, [*STEADY, "--journal-bytes", str(1 << 20)])
    for node in cluster.nodes:
        node.program = released
    try:
        cluster.started()
        with Load(cluster) as load:
            for node in cluster.nodes:
                upgrade(cluster, node, load)
            for node in cluster.nodes:
                log_begin = len(node.text_of_log())
                while " checkpoint " not in node.text_of_log()[log_begin:]:
                    node.client.put(b"large", bytes(1 << 18))
            for node in cluster.nodes:
                upgrade(cluster, node, load, released)
        assert load.failures <= OF_A_RESTART
        load.check()
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()


@pytest.mark.parametrize("transport", ["tcp", "grpc", "http"])
def test_killed_members_come_back_with_either_release(released, tmp_path, transport):
    """Votes count only with their sender's run. So the writes prove that both releases read each other's stamps."""
    cluster = Cluster(tmp_path, 3, [*STEADY, "--transport", transport])
    try:
        cluster.started()
        with Load(cluster) as load, RegisterLoad(cluster) as registers:
            for index, program in [(0, released), (1, released), (0, DECREE), (2, released), (1, DECREE), (0, released)]:
                node = cluster.nodes[index]
                node.kill()
                node.program = program
                cluster.start(node)
                brought_up_to_date(node)
                before = load.count()
                wait_until(lambda: load.count() > before + 50, 60, "writes go on")
        load.check()
        registers.check()
        assert not any("peer_old_release" in node.text_of_log() for node in cluster.nodes)
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()


@pytest.mark.parametrize("transport", ["tcp", "grpc", "http"])
@pytest.mark.parametrize("goes_back", [False, True], ids=["up", "back"])
def test_a_member_that_was_away_keeps_its_release(released, tmp_path, transport, goes_back):
    """Meanwhile the others change theirs, and a fourth member joins. In the end the two that have never met must both vote."""
    before, after = (DECREE, released) if goes_back else (released, DECREE)
    cluster = Cluster(tmp_path, 3, ["--transport", transport, "--strict-reconfig-check=false"])
    first, second, away = cluster.nodes
    for node in cluster.nodes:
        node.program = before
    try:
        cluster.started()
        brought_up_to_date(away)
        with Load(cluster) as load, RegisterLoad(cluster) as registers:
            def writes_go_on():
                count = load.count()
                wait_until(lambda: load.count() > count + 50, 60, "writes go on")

            writes_go_on()
            away.kill()
            for node in first, second:
                node.kill()
                node.program = after
                cluster.start(node)
                writes_go_on()
            fourth = cluster.spare()
            fourth.program = after
            join(cluster, first, fourth)
            writes_go_on()
            cluster.start(away)
            brought_up_to_date(away)
            first.process.send_signal(signal.SIGSTOP)
            try:
                wait_until(lambda: answer(lambda: away.client.put(b"without", b"the first")), 60, "the other three serve")
            finally:
                first.process.send_signal(signal.SIGCONT)
            writes_go_on()
        load.check()
        registers.check()
        assert not any("peer_old_release" in node.text_of_log() for node in cluster.nodes)
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()


def test_processes_with_groups_come_back_with_either_release(released, tmp_path):
    """Their messages travel in bundles. Each step ends with the restarted process and one other, so both must vote."""
    old = os.path.join(os.path.dirname(released), "sharded_store")
    new = os.path.join(os.environ["DECREE_BUILD"], "examples", "sharded_store")
    cluster = ",".join(f"n{index}=127.0.0.1:{port}" for index, port in enumerate(free_ports(3)))
    keys, processes = "abcdefgh", {}  # one key for each shard

    def start(index, program):
        processes[index] = subprocess.Popen([*WITH_PARENT, program, f"n{index}", cluster], cwd=tmp_path, text=True, bufsize=1,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def kill(index):
        process = processes.pop(index)
        process.kill()
        process.communicate()

    def ask(index, line):
        print(line, file=processes[index].stdin)
        assert select.select([processes[index].stdout], [], [], 60)[0], f"n{index} answers '{line}'"
        return processes[index].stdout.readline().strip()

    try:
        for index in range(3):
            start(index, old)
        assert [ask(index, f"{key} 0") for index in range(3) for key in keys] == ["ok"] * 3 * len(keys)
        kill(0)
        for step, program in enumerate([new, new, new, old, old, old]):
            index = step % 3
            start(index, program)
            kill((index + 1) % 3)
            assert [ask(index, key) for key in keys] == [str(step)] * len(keys)
            assert [ask(index, f"{key} {step + 1}") for key in keys] == ["ok"] * len(keys)
    finally:
        for index in list(processes):
            kill(index)


def has_checkpoints(released):
    """From release 0.4.0 on, only --help-all shows the flag."""
    return any("--journal-bytes" in subprocess.run([released, "serve", flag], capture_output=True, text=True).stdout
               for flag in ("--help", "--help-all"))


def fall_behind_and_catch_up(cluster, away, program):
    """Lets one member fall behind until the others have cut what it has missed from their journals. Then it must catch up."""
    def deleted_bytes(node):
        return sum(int(size) for size in re.findall(r"journal_cut lsn=\d+ deleted_bytes=(\d+)", node.text_of_log()))

    others = [node for node in cluster.nodes if node is not away]
    away.kill()
    cluster.wait_for_leader()
    before = [deleted_bytes(node) for node in others]
    while any(deleted_bytes(node) < bytes_before + (30 << 20) for node, bytes_before in zip(others, before)):
        revision = others[0].client.put(b"large", bytes(1 << 20)).header.revision
        others[0].client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision),
                              messages.CompactionResponse, 60)
    log_begin = len(away.text_of_log())
    away.program = program
    cluster.start(away)
    assert brought_up_to_date(away) == revision
    assert "checkpoint_received" in away.text_of_log()[log_begin:]


def test_checkpoints_pass_between_releases(released, tmp_path):
    cluster = Cluster(tmp_path, 3, [*STEADY, "--journal-bytes", str(4 << 20)])
    first, second, third = cluster.nodes
    for node in cluster.nodes:
        node.program = released
    try:
        cluster.started()
        for number in range(5):  # more values than today's program puts into a checkpoint itself
            first.client.put(b"%d" % number, bytes(1 << 20))
        fall_behind_and_catch_up(cluster, first, DECREE)
        fall_behind_and_catch_up(cluster, second, DECREE)
        fall_behind_and_catch_up(cluster, third, released)
        fall_behind_and_catch_up(cluster, third, DECREE)
        fall_behind_and_catch_up(cluster, first, DECREE)
        late = cluster.spare()
        late.program = released
        assert brought_up_to_date(join(cluster, second, late)) == brought_up_to_date(first)
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()


@pytest.mark.parametrize("old_member", [0, 2], ids=["from_the_release", "to_the_release"])
def test_a_state_with_a_damaged_value_passes_between_releases(released, tmp_path, old_member):
    scene = Damaged()
    cluster = Cluster(tmp_path, 3, scene.arguments)
    sender, sound, receiver = cluster.nodes
    cluster.nodes[old_member].program = released
    try:
        scene.pass_damage(cluster)
        cluster.start(sound)
        scene.assert_mended(sender)
        scene.assert_mended(receiver)
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()


@pytest.mark.parametrize("old_server", [True, False], ids=["from_the_release", "to_the_release"])
def test_snapshots_and_backups_pass_between_releases(released, tmp_path, old_server):
    def run(program, *words):
        return subprocess.run([program, *map(str, words)], capture_output=True, text=True, timeout=120, check=True).stdout

    cluster, follower = Cluster(tmp_path, 1), Follower(tmp_path)
    node = cluster.nodes[0]
    node.program, client = (released, DECREE) if old_server else (DECREE, released)
    try:
        revision = cluster.started().nodes[0].client.put(b"a", b"1").header.revision
        assert str(ETCD_HASH) in run(client, "hash", "--endpoints", node.endpoint)
        run(client, "snapshot", "save", tmp_path / "db-1", "--rotate=db-*", "--keep=1", "--endpoints", node.endpoint)
        assert b"decreeCluster" in (tmp_path / "db-1").read_bytes()
        run(node.program, "snapshot", "restore", tmp_path / "db-1", "--data", tmp_path / "restored")
        for _ in range(2):
            words = ["backup", "--follow", follower.folder, "--endpoints", node.endpoint]
            with subprocess.Popen([*WITH_PARENT, client, *words], stderr=subprocess.PIPE, text=True) as following:
                try:
                    wait_until(lambda: has_revision(follower.folder, revision), 60, "the backup is up to date", 0.1)
                finally:
                    following.kill()
                assert "test restore" not in following.stderr.read()
            last, revision = revision, put(node, b"later")
        assert follower.hash(last) == node.client.hash_kv(last).hash and histories(follower) == 1
    finally:
        cluster.close()


def test_a_backup_continues_through_the_upgrade(released, tmp_path):
    """The release's member sends its registers only in full snapshots, so they grow old until it is upgraded too."""
    def status():
        return subprocess.run([DECREE, "backup", "status", follower.folder, "--max-age", "3s"], capture_output=True, text=True)

    cluster, follower = Cluster(tmp_path, 1), Follower(tmp_path)
    node = cluster.nodes[0]
    node.program = released
    try:
        Registers(cluster.started().nodes[0]).set(b"owner", b"alice")
        words = ["backup", "--follow", follower.folder, "--endpoints", node.endpoint]
        with subprocess.Popen([*WITH_PARENT, released, *words]) as old:
            try:
                follower.reach(put(node, b"a"))
            finally:
                old.kill()
        follower.start(node.endpoint)
        follower.says("00000002.snapshot")
        wait_until(lambda: "Upgrade the members" in status().stderr, 60, "the registers grow old", 0.3)
        node.kill()
        node.program = DECREE
        Registers(cluster.started().nodes[0]).set(b"owner", b"bob")
        follower.reach(put(node, b"b"))
        wait_until(lambda: status().returncode == 0, 60, "the backup is fresh", 0.3)
        assert histories(follower) == 1 and b"bob" in follower.export("latest").read_bytes()
    finally:
        follower.kill()
        cluster.close()


def has_revision(folder, revision):
    done = subprocess.run([DECREE, "backup", "status", folder, "--json"], capture_output=True, timeout=60)
    return json.loads(done.stdout or "{}").get("revision") == revision


@pytest.mark.parametrize("founders", ["old old new", "new old new", "new new old"])
def test_founders_of_two_releases_agree_on_ids_and_keep_them(released, tmp_path, founders):
    """The third founder comes when the others have decided their first roster, or wait for it. Then all go back, and
    forward again."""
    cluster = Cluster(tmp_path)
    try:
        for node, age in zip(cluster.nodes, founders.split()):
            node.program = released if age == "old" else DECREE
        cluster.start(*cluster.nodes[:2])
        sign = " identity=" if founders.startswith("old old") else " missing=n3 "
        wait_until(lambda: sign in cluster.nodes[0].text_of_log(), 60, "two founders have met")
        cluster.start(cluster.nodes[2])
        cluster.wait_for_leader()
        ids = agreed_ids(cluster)
        for program in DECREE, released, DECREE:
            cluster.close()
            for node in cluster.nodes:
                node.program = program
            assert agreed_ids(cluster.started()) == ids
    finally:
        cluster.close()


# ---- folders with more than a checkpoint has in itself ----

def large_value(number):
    return str(number).encode().ljust(1 << 20, b".")


def large_folder(released, tmp_path, count):
    """Returns a stopped member, into which the release has written the given number of MiB."""
    cluster = Cluster(tmp_path, 1)
    node = cluster.nodes[0]
    node.program = released
    try:
        cluster.started()
        for number in range(count):
            node.client.put(b"%03d" % number, large_value(number))
        if has_checkpoints(released):
            wait_until(lambda: "info checkpoint " in node.text_of_log(), 60, "the release has written its checkpoint")
            node.kill()
            cluster.started()  # deletes the journal that the checkpoint has replaced
    finally:
        node.kill()
    node.program = DECREE
    cluster.arguments = ["--memory-limit", "256MiB"]  # so that the start writes several files
    return cluster, node


def assert_has(node, numbers):
    assert node.client.range(b"0", b":", count_only=True).count == len(numbers)
    for number in numbers:
        assert node.client.range(b"%03d" % number).kvs[0].value == large_value(number)


def bytes_of(node, ending=""):
    try:
        return sum(os.path.getsize(os.path.join(node.data, name)) for name in os.listdir(node.data) if name.endswith(ending))
    except FileNotFoundError:
        return bytes_of(node, ending)


def has_migrated(node):
    return "info checkpoint " in node.text_of_log().rpartition(" memory_limit ")[2]


@pytest.mark.parametrize("released", BEFORE_0_3, indirect=True)
def test_a_large_folder_migrates_also_when_killed(released, tmp_path):
    def slab_files():
        return {name for name in os.listdir(node.data) if name.endswith(".slabs")}

    cluster, node = large_folder(released, tmp_path, 70)
    try:
        for count in 1, 3, 6:
            before = slab_files()
            cluster.start()
            wait_until(lambda: len(slab_files() - before) >= count or has_migrated(node), 60, "files are written")
            node.kill()
        cluster.started()
        wait_until(lambda: bytes_of(node, ".slabs") > 0 and 0 < bytes_of(node, ".checkpoint") < 1 << 20, 60, "a list is written")
        assert bytes_of(node, ".slabs") < 71 << 20, "no second copy of the data is left"
        assert_has(node, range(70))
        before = slab_files()
        node.kill()
        cluster.started()
        assert_has(node, range(70))
        assert before <= slab_files()
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()


@pytest.mark.parametrize("released", BEFORE_0_3, indirect=True)
def test_a_folder_without_room_for_its_migration_serves_and_can_be_emptied(released, tmp_path):
    cluster, node = large_folder(released, tmp_path, 70)
    small = tmp_path / "small"
    small.mkdir()
    size = bytes_of(node) + (50 << 20)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", small], check=True)  # see sandbox.py
    try:
        node.data = shutil.move(node.data, small)
        cluster.started()
        wait_until(lambda: "no_shelf" in node.text_of_log(), 60, "the files do not fit")
        assert_has(node, range(70))
        assert shutil.disk_usage(small).free > 30 << 20, "the journal keeps its room"
        node.client.delete(b"021", b":")
        revision = node.client.delete(b"020").header.revision
        node.client.call("/etcdserverpb.KV/Compact", messages.CompactionRequest(revision=revision),
                         messages.CompactionResponse, 60)
        wait_until(lambda: has_migrated(node), 60, "the rest fits")
        node.kill()
        cluster.started()
        assert_has(node, range(20))
    except BaseException:
        cluster.print_logs()
        raise
    finally:
        cluster.close()
        subprocess.run(["umount", "-l", small], check=True)

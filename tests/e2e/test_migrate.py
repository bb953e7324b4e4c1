# SPDX-License-Identifier: MIT
"""test_migrate.py -- `decree migrate` with a real etcd. tests/go has the moves under load, and tests/etcd those with kills."""
import contextlib
import json
import re
import select
import socket
import socketserver
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import rpc
from etcd_files import program
from nodes import DECREE, WITH_PARENT, Cluster
from ports import free_ports
from rpc import messages
from wait import wait_until


def run(*words, status=0):
    done = subprocess.run(list(map(str, words)), timeout=180, capture_output=True, text=True, check=False)
    assert status is None or done.returncode == status, (words, done.returncode, done.stdout, done.stderr)
    return done


def call(client, service, method, **fields):
    return client.call(f"/etcdserverpb.{service}/{method}", getattr(messages, method + "Request")(**fields),
                       getattr(messages, method + "Response"), 20)


class Sides:
    """One member of etcd, and a cluster of decree."""

    def __init__(self, folder):
        self.folder, self.process, self.flags, self.cluster = folder, None, [], None
        self.address, self.peer = (f"127.0.0.1:{port}" for port in free_ports(2))

    def start(self, *arguments, count=1, tls=False, running=None):
        self.cluster = Cluster(self.folder, count, ["--bcrypt-cost", "4", *arguments])
        if tls:
            self.flags = self.cluster.with_tls().tls_flags
        self.url = f"http{'s' * tls}://{self.address}"
        self.etcd_client = rpc.Client(self.address, self.cluster.nodes[0].client.tls)
        self.client = self.cluster.nodes[0].client
        self.cluster.start(*self.cluster.nodes[:running])
        if running is None:
            self.cluster.wait_for_leader()
        else:
            wait_until(lambda: "founders_missing" in self.cluster.nodes[0].text_of_log(), 60, "the founders wait")
        return self

    def start_etcd(self, *arguments, is_locked=False):
        certs = self.cluster.nodes[0].certs
        if certs:
            arguments += ("--cert-file", f"{certs}/server.pem", "--key-file", f"{certs}/server-key.pem", "--trusted-ca-file",
                          f"{certs}/ca.pem", "--client-cert-auth")
        with open(self.folder / "etcd.log", "ab") as log:
            self.process = subprocess.Popen(
                [*WITH_PARENT, program("etcd"), "--data-dir", self.folder / "etcd", "--listen-client-urls", self.url,
                 "--advertise-client-urls", self.url, "--listen-peer-urls", f"http://{self.peer}", "--bcrypt-cost", "4",
                 "--initial-advertise-peer-urls", f"http://{self.peer}", "--initial-cluster", f"default=http://{self.peer}",
                 "--heartbeat-interval", "10", "--election-timeout", "100", *arguments], stdout=log, stderr=log)
        wait_until(lambda: is_locked or self.etcd("get", "x", status=None).returncode == 0, 60, "etcd serves")

    def stop_etcd(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def etcd(self, *words, status=0):
        return run(DECREE, *words[:1], "--endpoints", self.url, *self.flags, *words[1:], status=status)

    def decree(self, *words, status=0):
        return run(DECREE, *words[:1], "--endpoints", self.cluster.endpoints, *self.flags, *words[1:], status=status)

    def migrate(self, *words, status=0):
        done = self.decree("migrate", "--quiet-time", "200ms", "--max-pause", "4s", *words, status=status)
        return done.stdout + done.stderr

    def state(self, *words):
        return json.loads(self.decree("migrate", "--json", *words).stdout)

    def assert_equal(self):
        ours, theirs = self.client.hash_kv(0), self.etcd_client.hash_kv(0)
        assert (ours.hash, ours.header.revision) == (theirs.hash, theirs.header.revision)


@pytest.fixture
def sides(tmp_path):
    sides = Sides(tmp_path)
    yield sides
    sides.stop_etcd()
    sides.cluster.print_logs()
    sides.cluster.close()


def test_checks_wait_for_members_that_are_starting(sides):
    sides.start(count=3, running=2).start_etcd()
    words = [DECREE, "migrate", "--check", "--from", sides.url, "--endpoints", sides.cluster.nodes[0].endpoint]
    with subprocess.Popen([*words, "--command-timeout=60s"], stderr=subprocess.PIPE, text=True) as command:
        with pytest.raises(subprocess.TimeoutExpired):
            command.wait(1)
        sides.cluster.start(sides.cluster.nodes[2])
        assert "etcd fits into decree" in command.stderr.read() and command.wait() == 0


@pytest.mark.parametrize("flag, cap, above", [
    ("--max-txn-ops", 10000, 16384), pytest.param("--max-request-bytes", 32 << 20, 100 << 20, marks=pytest.mark.thorough)])
def test_the_check_names_the_most_that_decree_can_take(sides, flag, cap, above):
    """etcd must also start again, which a large write as a trial would prevent."""
    sides.start(flag, str(above)).start_etcd(flag, str(above))
    text = sides.migrate("--from", sides.url, "--check", status=1)
    assert re.search(f"obstacle: .* above {cap} .*{flag} {cap}.*--force", text) and "give decree" not in text, text
    sides.stop_etcd()
    sides.start_etcd(flag, str(cap))
    assert "etcd fits" in sides.migrate("--from", sides.url, "--check")


def test_checks_name_each_obstacle_and_change_nothing(sides):
    sides.start("--quota-backend-bytes", "100000", "--max-txn-ops", "100")
    assert "cannot connect" in sides.migrate("--from", sides.url, status=69)
    sides.start_etcd("--max-request-bytes", "3000000")
    sides.etcd_client.put(b"large", b"x" * 200_000)
    sides.client.put(b"mine", b"")
    sides.decree("user", "add", "mine:secret")
    call(sides.etcd_client, "Maintenance", "Alarm", action=1, memberID=7, alarm=1)
    sides.etcd("role", "add", "r" * 300)
    wait_until(lambda: sides.etcd_client.status().dbSizeInUse > 200_000, 60, "etcd has written its file")
    text = sides.migrate("--from", sides.url, status=1)
    for words in ("quota of n1", "--max-request-bytes", "--max-txn-ops", "not empty", "NOSPACE", "longer than 256 bytes",
                  "turn authentication off"):
        assert re.search(f"obstacle: .*{words}", text), text
    assert "decree's cluster id" in sides.migrate("--from", sides.cluster.endpoints, status=1)
    assert "begin with --from" in sides.migrate("--cut-over", status=1)
    assert "name one with --to" in sides.migrate("--back", status=1)
    assert sides.state()["phase"] == "none" and sides.etcd_client.range(b"x").header.revision == 2

    text = sides.migrate("--back", "--to", sides.url, status=1)
    assert "has keys that decree has never had" in text and "etcdutl snapshot restore back.snapshot" in text
    assert len(call(sides.etcd_client, "Maintenance", "Alarm").alarms) == 1
    assert sides.state()["phase"] == "none" and sides.url not in sides.migrate("--status")
    sides.client.delete(b"mine")
    assert "etcd serves, and decree refuses calls" in sides.migrate("--from", sides.url, "--force", status=1)
    sides.etcd("role", "delete", "r" * 300)
    assert "exceed decree's quota" in sides.migrate("--from", sides.url, "--force", status=1)
    assert sides.state()["serves"] == "etcd"


def test_an_etcd_in_place_of_decree_is_named(sides):
    sides.start().start_etcd()
    assert f"{sides.address} cannot migrate; --endpoints must name decree" in sides.etcd("migrate", "--status", status=1).stderr


@pytest.mark.parametrize("form", ["text", "json"])
def test_follow_shows_each_new_phase_until_a_signal(sides, form):
    sides.start().start_etcd()
    sides.migrate("--from", sides.url)
    words = [DECREE, "migrate", "--status", "--follow", "--endpoints", sides.cluster.endpoints] + ["--json"] * (form == "json")
    with subprocess.Popen([*WITH_PARENT, *words], stdout=subprocess.PIPE, text=True) as command:
        try:
            assert any("following" in line for line in command.stdout)
            sides.migrate("--cancel")
            line = next(line for line in command.stdout if "passing" in line)
            assert form == "text" or json.loads(line)["phase"] == "passing"
        finally:
            command.terminate()
        assert command.wait() == 0


@contextlib.contextmanager
def proxy_to_etcd(sides, breaks):
    """Yields a URL. A connection to it ends at the first bytes for which breaks() is true."""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(tuple(sides.address.split(":"))) as etcd:
                other = {etcd: self.request, self.request: etcd}
                while (data := (ready := select.select(other, [], [])[0][0]).recv(1 << 16)) and not breaks(data):
                    other[ready].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as proxy:
        proxy.daemon_threads = True
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{proxy.server_address[1]}"
        proxy.shutdown()


@pytest.mark.thorough
def test_a_limit_of_etcd_that_could_not_be_tried_is_named(sides):
    sides.start().start_etcd()
    assert "--max-" not in sides.migrate("--from", sides.url, "--check")
    with proxy_to_etcd(sides, lambda data: bytes(4000) in data) as url:
        assert "warning: compare etcd's --max-request-bytes" in sides.migrate("--from", url, "--check", status=None)


@pytest.mark.thorough
def test_an_etcd_with_another_port_for_http(sides):
    """Debian 12's etcd lacks --listen-client-http-urls, so a proxy takes HTTP/1 away from its client port."""
    with proxy_to_etcd(sides, lambda data: data.startswith(b"GET /")) as grpc:
        http = f"http://127.0.0.1:{free_ports(1)[0]}"
        sides.start().start_etcd("--listen-metrics-urls", http, "--advertise-client-urls", grpc)
        assert "--listen-client-http-urls, add those URLs to --from" in sides.migrate("--from", grpc, "--check", status=None)
        sides.migrate("--from", f"{http},{grpc}")
        sides.client.put(b"a", b"passed on")
        assert "decree serves" in sides.migrate("--cut-over")


@pytest.mark.thorough
def test_certificates_from_pipes(sides):
    sides.start(tls=True).start_etcd()
    root, ca = sides.cluster.ca.issue("root", hosts=[], usage=["client"]), f"{sides.cluster.nodes[0].certs}/ca.pem"
    for prefix, flags in ("--etcd-", sides.flags), ("--", []):
        pipes = f'{prefix}cacert <(cat "{ca}") {prefix}cert <(cat "{root.cert}") {prefix}key <(cat "{root.key}")'
        done = run("bash", "-c", f'exec "$@" {pipes}', "bash", DECREE, "migrate", "--check", "--from", sides.url,
                   "--endpoints", sides.cluster.endpoints, *flags)
        assert "etcd fits into decree" in done.stderr


@pytest.mark.thorough
def test_tls_and_users(sides):
    sides.start(tls=True).start_etcd()
    for line in ("user add root:secret", "user grant-role root root", "user add alice:first", "role add staff",
                 "role grant-permission staff readwrite staff/ --prefix", "user grant-role alice staff", "auth enable"):
        sides.etcd(*line.split())
    assert "--etcd-user" in sides.migrate("--from", sides.url, "--etcd-user", "alice:first", status=1)
    nobody = sides.cluster.ca.issue("nobody", hosts=[], usage=["client"])
    assert "/proc/" not in sides.migrate("--from", sides.url, "--etcd-cacert", nobody.cert, status=69)
    # The command's certificate names no user. So it must log in to decree as soon as decree has copied the users.
    root = sides.cluster.ca.issue("root", hosts=[], usage=["client"])
    sides.migrate("--from", sides.url, "--etcd-user", "root:secret", "--etcd-cert", root.cert, "--etcd-key", root.key,
                  "--cert", nobody.cert, "--key", nobody.key)

    # decree passes calls on to etcd with root's certificate, so it must check alice's rights itself.
    alice = sides.cluster.ca.issue("alice", hosts=[], usage=["client"])
    as_alice = ("--cert", alice.cert, "--key", alice.key)
    sides.decree("put", "staff/a", "1", *as_alice)
    for words in (("put", "other", "1"), ("get", "other"), ("del", "--all"), ("user", "delete", "alice")):
        assert "permission denied" in sides.decree(*words, *as_alice, status=1).stderr
    assert "permission denied" in sides.decree("put", "other", "1", "--user", "alice:first", status=1).stderr
    assert sides.etcd("get", "staff/a", "--print-value-only").stdout == "1\n"
    sides.decree("member", "list", "--user", "alice:first")

    sides.decree("user", "add", "bob:second")
    sides.etcd("user", "grant-role", "bob", "staff")
    token = call(sides.client, "Auth", "Authenticate", name="alice", password="first").token
    sides.migrate("--cut-over", "--user", "root:secret")
    assert re.search("corrupt cluster|permission denied", sides.etcd("put", "staff/a", "2", *as_alice, status=1).stderr)
    sides.decree("put", "staff/b", "2", "--user", "bob:second")
    read = sides.client.channel.unary_unary("/etcdserverpb.KV/Range", response_deserializer=messages.RangeResponse.FromString)
    assert read(messages.RangeRequest(key=b"staff/b").SerializeToString(), 20, [("token", token)]).count == 1

    for line in ("user delete alice", "user add carol:third", "user grant-role carol staff",
                 "role grant-permission staff read other"):
        sides.decree(*line.split())
    is_old = sides.etcd_client.status().version.startswith("3.4")
    if is_old:
        refusal = sides.migrate("--back", status=1)
        assert "'carol' has got its password in decree" in refusal and "--back --to" in refusal
        sides.decree("user", "delete", "carol")
    sides.migrate("--back")
    sides.assert_equal()
    assert sides.etcd("user", "list").stdout.split() == (["bob", "root"] if is_old else ["bob", "carol", "root"])
    sides.etcd("get", "other", "--user", "bob:second" if is_old else "carol:third")
    sides.etcd("put", "other", "3", "--user", "root:secret")
    assert sides.decree("get", "other", "--print-value-only", "--user", "bob:second").stdout == "3\n"


def test_a_finished_migration_reports_no_pause(sides):
    sides.start().start_etcd()
    sides.migrate("--from", sides.url)
    with ThreadPoolExecutor(1) as pool:
        cut_over = pool.submit(sides.migrate, "--cut-over")
        while not cut_over.done():  # One of these writes waits in the pause.
            sides.client.put(b"city", b"Oslo")
    assert "pause:" in cut_over.result()
    assert "pause:" not in sides.migrate("--finish")


@pytest.mark.thorough
def test_clients_of_etcd_prevent_the_cut_over(sides):
    sides.start().start_etcd()
    sides.etcd_client.put(b"city", b"Rome")
    with subprocess.Popen([*WITH_PARENT, DECREE, "watch", "city", "--rev", "1", "--endpoints", sides.url],
                          stdout=subprocess.PIPE) as watch:
        try:
            watch.stdout.readline()
            text = sides.migrate("--from", sides.url, "--cut-over", "--max-pause", "500ms", status=1)
            assert "(watches: 1, renewals: 0)" in text and "pause:" not in text
            assert "Then run" not in text, "a refusal has its own advice, and none for the next step"
        finally:
            watch.kill()
    with subprocess.Popen([DECREE, "migrate", "--cut-over", "--quiet-time", "2s", "--endpoints", sides.cluster.endpoints],
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as command:
        wait_until(lambda: sides.etcd_client.put(b"city", b"Oslo") and command.poll() is not None, 60, "the command ends")
        assert command.returncode == 1 and "still calls" in command.stderr.read()
    refusal = sides.decree("migrate", "--finish", status=1)
    assert "can be finished" in refusal.stderr and "still calls" in refusal.stdout
    sides.migrate("--cancel")
    sides.client.put(b"city", b"Lima")
    assert sides.etcd_client.range(b"city").kvs[0].value == b"Lima"
    assert "take the snapshot from etcd" in sides.decree("snapshot", "save", sides.folder / "old", status=1).stderr

    # The second contender waits in etcd, and gets the lock from decree.
    def post(path, **fields):
        return subprocess.Popen(["curl", "-sS", "--noproxy", "*", "-m", "60", "-d", json.dumps(fields),
                                 f"http://{sides.cluster.endpoints}/v3/lock/{path}"], stdout=subprocess.PIPE, text=True)

    for lease in (1, 2):
        call(sides.client, "Lease", "LeaseGrant", ID=lease, TTL=600)
    key = json.loads(post("lock", name="bG9jaw==", lease=1).communicate()[0])["key"]
    second = post("lock", name="bG9jaw==", lease=2)
    wait_until(lambda: sides.client.range(b"lock/", b"lock0").count == 2, 60, "the second contender waits")
    sides.migrate("--from", sides.url, "--cut-over", "--ignore-clients")
    theirs = sides.etcd_client.hash_kv(0)  # Behind it, the contender's repeated call writes its key again.
    assert sides.client.hash_kv(theirs.header.revision).hash == theirs.hash
    assert second.poll() is None
    post("unlock", key=key).communicate()
    assert json.loads(second.communicate()[0])["key"] == "bG9jay8y"


@pytest.mark.thorough
def test_the_way_back_after_restarts_compactions_and_large_revisions(sides):
    sides.start("--max-txn-ops", "1000", "--journal-bytes", "1048576", count=3).start_etcd()
    late = sides.cluster.nodes[2]
    late.kill()
    call(sides.etcd_client, "Lease", "LeaseGrant", ID=-5, TTL=3000)
    for i in range(6):
        sides.etcd_client.put(b"large/%d" % i, bytes([i]) * 1_400_000, lease=-5)
    sides.migrate("--from", sides.url, "--cut-over")
    assert "different clusters" in sides.migrate("--back", "--to", f"{sides.url},{sides.cluster.endpoints}", status=1)
    sides.stop_etcd()
    assert "decree serves." in sides.migrate("--from", sides.url, "--cut-over")
    other = f"http://127.0.0.1:{free_ports(1)[0]}"
    assert "another etcd" in sides.migrate("--from", other, "--cut-over", status=1)
    with subprocess.Popen([DECREE, "migrate", "--back", "--to", other, "--endpoints", sides.cluster.endpoints],
                          stderr=subprocess.PIPE, text=True) as command:
        command.stderr.readline()
        command.terminate()
        assert "--cancel" in command.stderr.read()
    assert sides.url in sides.migrate("--cancel")

    def put_all(keys, **options):
        call(sides.client, "KV", "Txn", success=[{"request_put": {"key": key, **options}} for key in keys])

    call(sides.client, "Lease", "LeaseGrant", ID=6, TTL=3000)
    for first in range(0, 900, 300):
        put_all([b"%04d" % i + b"k" * 3000 for i in range(first, first + 300)], lease=6)
        put_all([b"%04d-" % first, *(b"range/%04d" % i + b"k" * 3000 for i in range(first, first + 300))])
    sides.client.delete(b"range/", b"range0")
    call(sides.client, "Lease", "LeaseRevoke", ID=6)
    revision = sides.client.put(b"city", b"Rome", lease=-5).header.revision
    sides.decree("compact", revision, "--physical")
    assert "compacted" in sides.decree("get", "city", "--rev", revision - 1, status=1).stderr

    for node in sides.cluster.nodes[:2]:
        node.kill()
    sides.cluster.started()
    sides.start_etcd()
    sides.migrate("--back")
    for node in sides.cluster.nodes:
        wait_until(lambda: node.client.hash_kv(0).hash == sides.etcd_client.hash_kv(0).hash, 60, "the hashes are equal")
    assert [lease.ID for lease in call(sides.etcd_client, "Lease", "LeaseLeases").leases] == [-5]
    assert sides.etcd("user", "list").stdout == ""
    late.client.put(b"city", b"Oslo")
    assert sides.etcd_client.range(b"city").header.revision == revision + 1


@pytest.mark.thorough
def test_the_way_back_takes_a_put_and_a_txn_near_the_limit(sides):
    sides.start().start_etcd()
    sides.migrate("--from", sides.url, "--cut-over")
    for key in (b"a" * 2000, b"b" * 2000):
        sides.client.put(key, b"x" * (1572864 - 2100))
    halves = [{"request_put": {"key": key, "value": b"x" * (1572864 // 2 - 2100)}} for key in (b"c" * 2000, b"d" * 2000)]
    call(sides.client, "KV", "Txn", success=halves)
    sides.migrate("--back")
    sides.assert_equal()


@pytest.mark.thorough
@pytest.mark.parametrize("way, count, size", [("range", 18, 100_000), ("range", 30, 100_000), ("lease", 18, 100_000),
                                              ("txn", 125, 10_000)])
def test_the_way_back_takes_a_deletion_of_long_keys(sides, way, count, size):
    sides.start().start_etcd()
    call(sides.etcd_client, "Lease", "LeaseGrant", ID=6, TTL=3000)
    keys = [b"long/%03d" % i + b"k" * size for i in range(count)]
    for key in keys:
        sides.etcd_client.put(key, b"", lease=0 if way == "range" else 6)
    sides.etcd_client.put(b"long/005", b"between", lease=6 if way == "txn" else 0)
    sides.migrate("--from", sides.url, "--cut-over")
    if way == "range":
        sides.client.delete(b"long/", b"long0")
    elif way == "txn":
        call(sides.client, "KV", "Txn", success=[{"request_delete_range": {"key": key}} for key in keys])
    else:
        call(sides.client, "Lease", "LeaseRevoke", ID=6)
    sides.migrate("--back")
    sides.assert_equal()


@pytest.mark.parametrize("seconds", [3000, 100])
def test_the_way_back_takes_a_lease_that_was_granted_again(sides, seconds):
    sides.start().start_etcd()
    call(sides.etcd_client, "Lease", "LeaseGrant", ID=6, TTL=300)
    sides.etcd_client.put(b"city", b"Rome", lease=6)
    sides.migrate("--from", sides.url, "--cut-over")
    sides.client.put(b"town", b"Bath", lease=6)
    call(sides.client, "Lease", "LeaseRevoke", ID=6)
    call(sides.client, "Lease", "LeaseGrant", ID=6, TTL=seconds)
    sides.client.put(b"city", b"Oslo", lease=6)
    sides.migrate("--back")
    sides.assert_equal()
    assert call(sides.etcd_client, "Lease", "LeaseTimeToLive", ID=6).grantedTTL == seconds


def test_back_to_a_restored_etcd(sides):
    sides.start()
    call(sides.client, "Lease", "LeaseGrant", ID=9, TTL=3000)
    sides.decree("compact", sides.client.put(b"city", b"Rome", lease=9).header.revision)
    with subprocess.Popen([DECREE, "migrate", "--back", "--to", sides.url, "--endpoints", sides.cluster.endpoints]) as command:
        wait_until(lambda: sides.state()["phase"] == "returning", 60, "decree waits for etcd")
        command.kill()
    sides.decree("snapshot", "save", sides.folder / "back.snapshot")
    run(program("etcdutl", "etcdctl"), "snapshot", "restore", sides.folder / "back.snapshot", "--data-dir", sides.folder / "etcd")
    sides.client.delete(b"city")
    sides.decree("compact", sides.client.put(b"town", b"Bath", lease=9).header.revision)
    sides.start_etcd(is_locked=True)
    wait_until(lambda: sides.state()["serves"] == "etcd", 60, "the members go on without the command")
    sides.assert_equal()
    assert sides.cluster.nodes[0].terminate() == 0


def test_a_range_that_etcd_lists_twice_keeps_both_rights(sides):
    sides.start(tls=True).start_etcd()
    grants = [f"role grant-permission staff {each}" for each in ("read s", "write s --prefix", "read s --prefix")]
    for line in ("user add root:secret", "user grant-role root root", "user add alice:first", "role add staff", *grants,
                 "user grant-role alice staff", "auth enable"):
        sides.etcd(*line.split())
    root, alice = (sides.cluster.ca.issue(name, hosts=[], usage=["client"]) for name in ("root", "alice"))
    sides.migrate("--from", sides.url, "--etcd-user", "root:secret", "--etcd-cert", root.cert, "--etcd-key", root.key)
    sides.decree("put", "s1", "value", "--cert", alice.cert, "--key", alice.key)
    assert "value" in sides.decree("get", "s1", "--cert", alice.cert, "--key", alice.key).stdout

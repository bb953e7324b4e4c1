# SPDX-License-Identifier: MIT
"""test_insight.py -- diagnose, top, du and events must name hidden troubles. It also tests who may see what, and what is
left after a kill."""
import concurrent.futures
import gzip
import json
import os
import re
import signal
import subprocess
import termios
import time
import types
import urllib.request

import grpc
import pytest

import rpc
from callers import ENDED, OK, PASSWORD, READ, Caller, outcome
from certificates import Authority
from client_commands import SECONDS, TIMEOUTS, Commands, Running, environment
from needs import need_preload
from nodes import DECREE
from ports import free_ports
from registers import load_messages
from slow_lines import Lines
from wait import holds_for, wait_until

FUSE = "0x65735546"  # the type of a FUSE file system, on which the journal syncs by fdatasync()
# Long timeouts, so that a busy machine does not look like a broken link.
CALM = ["--heartbeat-ms", "500", "--election-ms", "4000"]
ODD = b"\x1b[2J\"\n\xff"
ODD_SHOWN = r"\x1b[2J\x22\x0a\xff"
SECRET = b"secret value "
insights, = load_messages("insight")


def post(caller, path, **body):
    answer = caller.http("/v3/" + path, body)
    return answer.status, json.load(answer)


def findings(node, *options):
    done = subprocess.run([DECREE, "diagnose", "--json", "--endpoints", node.endpoint, *options], capture_output=True,
                          env=environment({}), timeout=SECONDS)
    found = json.loads(done.stdout)["findings"]
    assert done.returncode == any(each["severity"] != "notice" for each in found)
    return found


def warnings(node, *options):
    """Returns the texts of diagnose's warnings by kind. It leaves out stalls and missing answers, which a busy machine
    causes. Such a machine may also add a slow disk or a broken link."""
    found = [each for each in findings(node, *options) if each["severity"] != "notice"]
    grave = {kind: " ".join(each["text"] for each in found if each["kind"] == kind) for kind in {each["kind"] for each in found}}
    grave.pop("paused", None)
    grave.pop("stalled", None)
    grave.pop("no_answer", None)
    print(grave)
    return grave


def on_terminal(node, *words):
    """Returns the lines that a command prints on a terminal of unknown size, for which it assumes 80 columns."""
    with Running(["sh", "-c", '"$@"; echo The end.', "sh", DECREE, *words, "--endpoints", node.endpoint]) as running:
        running.expect("The end.")
        return running.screen.splitlines()


@pytest.fixture
def troubled(make_cluster, tmp_path):
    """Yields a cluster. Each member's syncs take the time in its file NAME.ms, and n3's peers reach it through a proxy."""
    cluster = make_cluster()
    behind, = free_ports(1)
    cluster.line = Lines([(cluster.nodes[2].peer_port, behind)], 10 ** 9)
    for node in cluster.nodes:
        (tmp_path / f"{node.name}.ms").write_text("0")
        node.serve("--name", node.name, "--cluster", cluster.spec, *CALM,
                   *(["--listen-peer-urls", f"http://127.0.0.1:{behind}"] if node.name == "n3" else []),
                   LD_PRELOAD=need_preload("FAILING_DISK"), DISK_MAGIC=FUSE, DISK_DELAY=str(tmp_path / f"{node.name}.ms"))
    cluster.wait_for_leader()
    yield cluster
    cluster.close()
    cluster.line.close()


def test_four_troubles_are_named_and_work_is_none(troubled, tmp_path):
    n1, n2, n3 = troubled.nodes
    decree = Commands("--endpoints", n1.endpoint)
    for i in range(120):  # values of any size, as ordinary objects have
        client = troubled.nodes[i % 3].client
        client.put(b"pods/%d" % (i % 20), SECRET * (i * i * 37 % 601))
        client.range(b"pods/%d" % (i % 20))
    wait_until(lambda: not warnings(n1), 60, "a cluster at work has no warning")
    assert "survives 1 more failure" in decree("top")

    n2.client.put(b"stock/" + ODD, SECRET * 50_000)
    for i in range(1, 10):  # without a pause, because the large value must not hide these puts
        n3.client.put(b"app/" + ODD, SECRET * 100 * i)
    for _ in range(8):
        n2.client.range(b"stock/", b"stock0")
    found = wait_until(lambda: (now := warnings(n1, "--no-probe")).keys() >= {"heavy_client", "key_grows"} and now, 30, "both")
    assert "The client 127.0.0.1:" in found["heavy_client"] and 'KV/Range on "stock/" at n2' in found["heavy_client"]
    assert f'The key "app/{ODD_SHOWN}" grows' in found["key_grows"]
    flow = json.loads(decree("top", "--json", "--window", "1m", "--sort", "bytes"))["flows"][0]
    assert (flow["method"], flow["prefix"], flow["members"], flow["calls"]) == ("KV/Range", "stock/", "n2", 8)
    assert "stock/" + ODD_SHOWN in decree("du")

    (tmp_path / "n2.ms").write_text("80")
    wait_until(lambda: "The disk of n2 is slow" in warnings(n1).get("disk_slow", ""), 60, "the idle disk is probed")
    (tmp_path / "n2.ms").write_text("0")

    def flaps():
        troubled.line.cut()
        return "n3" in warnings(n1).get("link_flaps", "")
    wait_until(flaps, 60, "the link is named", pause=0.5)

    wait_until(lambda: "key_grows" in n1.text_of_log(), 30, "the log names the key")
    texts = [decree("top", "--window", "1m"), decree("du"), decree("events"), decree("diagnose", "--no-probe", expect=1),
             *(node.text_of_log() for node in troubled.nodes)]
    assert "grows" in texts[2] and not any("\x1b" in text or SECRET.decode() in text for text in texts)


@pytest.mark.thorough
def test_one_large_read_is_no_heavy_client(make_cluster):
    node = make_cluster(1, CALM).started().nodes[0]
    for number in range(30):
        node.client.put(b"large/%d" % number, bytes(1 << 20))
    Commands("--endpoints", node.endpoint)("get", "large/", "--prefix")
    found = post(Caller(node.endpoint), "insight/diagnose")[1].get("findings", [])
    heavy = [each for each in found if each["kind"] == "heavy_client"]
    assert not any("KV/Range" in each["text"] or "watch instead" in each["advice"] for each in heavy), heavy


def test_what_needs_upkeep_is_named_and_the_tools_are_no_load(make_cluster, tmp_path):
    cluster = make_cluster(1, CALM)
    node = cluster.nodes[0]
    pair = Authority(str(tmp_path), "ca").issue("peer", days=(-700, 1.25))
    node.start(cluster.spec, [*CALM, "--peer-cert-file", pair.cert, "--peer-key-file", pair.key])
    cluster.wait_for_leader()
    decree = Commands("--endpoints", node.endpoint)
    said = warnings(node)["certificate"]
    assert "The certificate that n1 uses for its peers expires in 30 h" in said
    assert 'subject is "peer"' in said and 'its file "/' in said
    wait_until(lambda: warnings(node) and "decided_at_ms" in post(Caller(node.endpoint), "insight/diagnose")[1]["quorum"],
               60, "the decision of a probe is known")
    decree("du")
    assert [line.count("|") for line in decree("status", "--names").splitlines() if line.startswith("|")] == [12, 12]
    load = json.loads(decree("top", "--json", "--window", "1m"))
    assert (load["flows"], load["slowest"]) == ([], [])
    assert "certificate" in decree("events").partition("has one voter")[0]

    node.client.put(b"a-folder-with-a-long-name/and-another-one/k", b"v")
    for words in (["status"], ["diagnose", "--no-probe"], ["events", "--figures"], ["top", "--once", "--window", "1m"]):
        lines = on_terminal(node, *words)
        # only a path may be too long, since it must stay whole for copying
        assert all(len(line) <= 80 or str(tmp_path) in line for line in lines)
    assert any("a-folder-with-a-long-name/" in line and line.endswith(" n1") for line in lines)

    grant = node.client.channel.unary_unary("/etcdserverpb.Lease/LeaseGrant")
    for _ in range(11):
        for each in [grant.future(rpc.messages.LeaseGrantRequest(TTL=3600).SerializeToString()) for _ in range(100)]:
            each.result()
    assert "1100 leases, and hardly any of them holds a key" in warnings(node, "--no-probe")["leases"]


def test_each_endpoint_without_an_answer_is_named():
    endpoints = [f"127.0.0.1:{port}" for port in free_ports(3)]
    said = Commands("--endpoints", ",".join(endpoints))("diagnose", expect=69)
    assert all(each in said for each in endpoints)


@pytest.mark.thorough
@pytest.mark.parametrize("transport", ["tcp", "grpc"])
def test_a_member_that_cannot_be_dialled_is_named_with_the_direction(make_cluster, transport):
    cluster = make_cluster(3, ["--transport", transport]).started()
    n1, _, n3 = cluster.nodes
    n3.terminate()
    n3.start(cluster.spec, [*cluster.arguments, "--listen-peer-urls", f"http://127.0.0.1:{free_ports(1)[0]}"])
    wait_until(lambda: warnings(n1, "--no-probe").get("link_cut") ==
               "The links from n1 and n2 to n3 are cut, although all run. The other direction works.", 60, "the direction")


def test_a_member_that_catches_up_blames_no_client(make_cluster):
    def growing(node):
        return [each["text"] for each in findings(node, "--only-endpoints", "--no-probe") if each["kind"] == "prefix_grows"]

    cluster = make_cluster(3, CALM).started()
    n1, _, n3 = cluster.nodes
    n3.terminate()
    for i in range(60):
        n1.client.put(b"app/orders/%d" % i, bytes(200000))
    assert growing(n1)
    cluster.start(n3)
    wait_until(lambda: subprocess.run([DECREE, "get", "none", "--endpoints", n3.endpoint], timeout=SECONDS).returncode == 0,
               60, "n3 has caught up")
    assert not growing(n3)


@pytest.mark.thorough
def test_writes_that_time_out_are_named(troubled, tmp_path):
    """The disks of the followers stand still, but all members hear each other."""
    leader = troubled.wait_for_leader()
    for node in troubled.nodes:
        (tmp_path / f"{node.name}.ms").write_text("0" if node is leader else "60000")

    def found():
        with pytest.raises(rpc.Failure):
            leader.client.put(b"k", b"v", timeout=0.5)
        return (now := warnings(leader, "--no-probe")).keys() >= {"calls_fail", "undecided"} and now
    assert "calls of KV/Put" in wait_until(found, 60, "both are named")["calls_fail"]
    decree = Commands("--endpoints", leader.endpoint)
    assert "the cluster takes no writes" in decree("top")
    assert "may still have been performed" in decree("del", "k", "--command-timeout=1s", expect=69)


@pytest.mark.thorough
def test_du_warns_at_a_member_that_may_be_behind(make_cluster):
    cluster = make_cluster(3, CALM).started()
    node = cluster.nodes[0]

    def warning_of_du():
        done = subprocess.run([DECREE, "du", "--endpoints", node.endpoint], capture_output=True, text=True, timeout=SECONDS)
        assert done.returncode == 0 and "the whole store takes" in done.stdout
        return done.stderr
    wait_until(lambda: warning_of_du() == "", 60, "a member with a quorum gives no warning")
    for other in cluster.nodes[1:]:
        other.kill()
    assert "may be behind the cluster" in warning_of_du()
    assert "performed" not in Commands("--endpoints", node.endpoint)("get", "k", "--command-timeout=1s", expect=69)


@pytest.mark.thorough
def test_a_change_of_members_is_no_change_of_the_leader(make_cluster):
    cluster = make_cluster(4, CALM).started()
    wait_until(lambda: all("state=settled" in node.text_of_log() for node in cluster.nodes), 60, "the founding ends")
    leader = cluster.wait_for_leader()
    removed, *followers = [node for node in cluster.nodes if node is not leader]
    decree = Commands("--endpoints", leader.endpoint)

    def count_changes(node):
        node.client.put(b"k", b"v", timeout=60)
        wait_until(lambda: node.ballots()[1] == cluster.wait_for_leader().ballots()[1], 60, "it follows the present ballot")
        with urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=SECONDS) as page:
            return int(re.search(rb"^etcd_server_leader_changes_seen_total (\d+)", page.read(), re.M)[1])
    before, ballots = {node: count_changes(node) for node in (leader, *followers)}, leader.ballots()
    names = ",".join(node.name for node in before)
    decree("member", "set", names)
    removed.wait()
    assert {node: count_changes(node) for node in before} == before
    assert leader.ballots() != ballots and cluster.wait_for_leader() is leader

    decree("member", "set", f"{names},n5=127.0.0.1:{free_ports(1)[0]}", "--no-wait")
    wait_until(lambda: "n5 was added, but has not joined" in warnings(leader).get("peer_lost", ""), 60, "n5 is named")
    leader.kill()
    cluster.wait_for_leader()
    assert all(count_changes(node) > before[node] for node in followers)


def test_streams_that_fail_are_named(make_cluster):
    node = make_cluster(1).started().nodes[0]

    def found():
        for _ in range(10):
            with pytest.raises(rpc.Failure):  # The call fails because its lease does not exist.
                node.client.call("/v3lockpb.Lock/Lock", rpc.locks.LockRequest(name=b"name", lease=7), rpc.locks.LockResponse, 20)
        return warnings(node, "--no-probe").get("calls_fail")
    assert "calls of Lock/Lock" in wait_until(found, 60, "the method is named")


def findings_of_calls(caller):
    """Returns the severity and the text of each finding about calls that have failed or were refused."""
    found = post(caller, "insight/diagnose")[1].get("findings", [])
    return [(each["severity"], each["text"]) for each in found if each["kind"] == "calls_fail"]


def test_streams_that_lose_a_right_count_as_refused(make_cluster):
    root = Caller(make_cluster(1, ["--bcrypt-cost", "4"]).started().nodes[0].endpoint).enable()
    ann = root.user("ann", (READ, b"a", b"b"))
    watches = [ann.send("Watch/Watch", create_request=dict(key=b"a")) for _ in range(10)]
    assert all(next(each).created for each in watches)
    root.revoke("ann")
    assert [outcome(each) for each in watches] == [ENDED] * 10
    assert findings_of_calls(root) == [
        ("notice", "n1 refused 10 of 10 calls of Watch/Watch within a minute, last with Unavailable.")]
    assert re.search(r'^grpc_server_handled_total.*"Unavailable".* 10$', root.http("/metrics").read().decode(), re.M)


@pytest.mark.parametrize("size, status", [(1, "Internal"), (3 << 20, "ResourceExhausted")])
def test_malformed_and_oversized_requests_count_as_refused(make_cluster, size, status):
    caller = Caller(make_cluster(1).started().nodes[0].endpoint)
    for _ in range(10):
        with pytest.raises(grpc.RpcError):
            caller.channel.unary_unary("/etcdserverpb.KV/Put")(b"\xff" * size, timeout=SECONDS)
    assert findings_of_calls(caller) == [("notice", f"n1 refused 10 of 10 calls of KV/Put within a minute, last with {status}.")]


def framed(message=b"", flag=0):
    return bytes([flag]) + len(message).to_bytes(4, "big") + message


PUT, GZIP = "etcdserverpb.KV/Put", ["-H", "grpc-encoding: gzip"]
WRONG_CALLS = {
    "verb": (PUT, framed(), ["-X", "PUT"]),
    "timeout": (PUT, framed(), ["-H", "grpc-timeout: soon"]),
    "no encoding": (PUT, framed(b"x", 1), []),
    "no gzip": (PUT, framed(b"x", 1), GZIP),
    "large gzip": (PUT, framed(gzip.compress(bytes(3 << 20)), 1), GZIP),
    "flag": (PUT, framed(flag=2), []),
    "cut put": (PUT, framed(b"xx")[:-1], []),
    "cut watch": ("etcdserverpb.Watch/Watch", framed(b"xx")[:-1], []),
    "malformed user": ("etcdserverpb.Auth/UserAdd", framed(b"\xff"), []),
    "no request": ("etcdserverpb.Maintenance/Snapshot", b"", []),
    "two puts": (PUT, framed() * 2, []),
    "two snapshots": ("etcdserverpb.Maintenance/Snapshot", framed() * 2, []),
    "two observations": ("decree.v1.Members/Observe", framed() * 2, []),
    "two backups": ("decree.v1.Backup/Follow", framed() * 2, []),
    "two health watches": ("grpc.health.v1.Health/Watch", framed() * 2, []),
}


@pytest.mark.parametrize("case", WRONG_CALLS)
def test_calls_that_break_the_rules_of_grpc_count_as_refused(make_cluster, case):
    endpoint = make_cluster(1).started().nodes[0].endpoint
    path, body, options = WRONG_CALLS[case]
    # Ten names of hosts give each call its own connection to the member, because curl 7.88 cannot use one twice.
    subprocess.run(["curl", "-s", "--noproxy", "*", "--http2-prior-knowledge", "-Hcontent-type: application/grpc", *options,
                    "--connect-to", f"::{endpoint}", f"-Hhost: {endpoint}", "--data-binary", "@-",
                    f"http://call[0-9].test/{path}"], input=body, capture_output=True, timeout=SECONDS)
    assert [text.partition(" calls")[0] for _, text in findings_of_calls(Caller(endpoint))] == ["n1 refused 10 of 10"]


@pytest.mark.parametrize("method", ["Lock/Lock", "Election/Campaign"])
def test_a_wait_that_its_client_gives_up_is_no_failure(make_cluster, method):
    caller = Caller(make_cluster(1).started().nodes[0].endpoint)
    holder, *waiters = [caller.call("Lease/LeaseGrant", TTL=600).ID for _ in range(4)]
    caller.call(method, name=b"name", lease=holder)
    for lease in waiters:
        caller.deliver(method, name=b"name", lease=lease).cancel()
    wait_until(lambda: caller.count("handled", method) == 4, 60, "the waits have ended")
    assert findings_of_calls(caller) == []


def test_a_large_deletion_names_no_key_of_another_operation(make_cluster):
    caller = Caller(make_cluster(1).started().nodes[0].endpoint)
    put, small = dict(request_put=dict(key=b"other")), dict(request_delete_range=dict(key=b"other"))
    large = dict(request_delete_range=dict(key=b"a/", range_end=b"a0"))
    untrue = [dict(key=b"absent", version=1)]
    for txn in (dict(success=[put, large]),
                dict(compare=untrue, success=[put], failure=[dict(request_txn=dict(success=[large]))]),
                dict(compare=untrue, success=[small], failure=[large])):
        caller.call("KV/Txn", success=[dict(request_put=dict(key=b"a/%d" % i)) for i in range(100)])
        caller.call("KV/Txn", **txn)
    texts = [each["text"] for each in post(caller, "insight/events")[1]["events"] if each["kind"] == "large_deletion"]
    assert [each.partition(" with ")[2] for each in texts] == ['Txn from "a/".', 'Txn from "a/".', "Txn."]


@pytest.mark.thorough
def test_one_stall_is_one_event_at_any_level_of_the_log(make_cluster):
    cluster = make_cluster(3, ["--log-level", "error", "--election-ms", "2500"])
    cluster.start()
    leader = wait_until(cluster.leader, 60, "there is a leader")
    stalled = next(node for node in cluster.nodes if node is not leader)
    decree = Commands("--endpoints", leader.endpoint)

    def kinds(*options):
        events = json.loads(decree("events", "--json", *options))["events"]
        return [each["kind"] for each in events if each.get("subject") == stalled.name and each["kind"] != "leader_changed"]
    wait_until(lambda: "survives 1 more" in decree("top") and "peer_lost" not in kinds()[-1:], 60, "all hear each other")
    before = len(kinds("--only-endpoints"))
    stalled.signal(signal.SIGSTOP)
    wait_until(lambda: kinds("--only-endpoints")[before:] == ["peer_lost"], 60, "the leader misses it", pause=0.3)
    stalled.signal(signal.SIGCONT)
    wait_until(lambda: kinds("--only-endpoints")[-1] == "peer_back", 60, "the leader hears it again", pause=0.3)
    wait_until(lambda: kinds()[-1] == "stalled", 60, "the stall stands for the events of the peers", pause=0.3)
    assert f"{leader.name} leads" in decree("events")


def test_events_outlast_a_kill_and_name_what_filled_the_store(make_cluster):
    cluster = make_cluster(1, ["--quota-backend-bytes", "1000000", "--warning-apply-duration", "1us"]).started()
    node = cluster.nodes[0]
    decree, path = Commands("--endpoints", node.endpoint), os.path.join(node.data, "events")
    node.client.put(b"old/" + ODD, SECRET)
    wait_until(lambda: f'key="old/{ODD_SHOWN}"' in node.text_of_log(), 30, "the log has the slow request")
    assert 'method=KV/Put client=127.0.0.1:' in node.text_of_log()
    with pytest.raises(rpc.Failure, match="etcdserver: mvcc: database space exceeded$"):
        for i in range(100):
            node.client.put(b"logs/web/%d" % i, SECRET * 5000)
    wait_until(lambda: '"logs/web/"' in decree("put", "k", "v", expect=1), 30, "the error names the prefix")

    def stored():
        with open(path, "rb") as file:
            return file.read()
    wait_until(lambda: b"alarm NOSPACE" in stored(), 30, "the alarm is in the file")
    assert SECRET not in stored()
    node.kill()
    cluster.started()
    events = json.loads(decree("events", "--json"))["events"]
    assert any(each["kind"] == "alarm" and '"logs/web/"' in each["text"] for each in events)
    assert any("did not fit into its quota" in each["text"] for each in events)
    assert ["without a stop" in each["text"] for each in events if each["kind"] == "started"] == [False, True]

    def is_quiet():
        before = os.stat(path).st_mtime_ns
        try:
            holds_for(lambda: os.stat(path).st_mtime_ns == before, 1, "")
        except AssertionError:
            return False
        return True
    wait_until(is_quiet, 30, "an idle member leaves the file alone")


def test_who_sees_what_with_and_without_a_quorum(make_cluster):
    cluster = make_cluster(2, ["--bcrypt-cost", "4", *CALM]).started()
    n1, n2 = cluster.nodes
    nobody = Caller(n1.endpoint)
    root = nobody.enable()
    user = root.user("ann", (0, b"ann/", b"ann0"))
    for i in range(1, 10):
        root.call("KV/Put", key=b"hidden/key", value=SECRET * 100 * i)

    def codes(caller):
        return [post(caller, "insight/" + name)[0] for name in ("diagnose", "load", "events", "usage")]
    assert [codes(each) for each in (nobody, user, root)] == [[200, 400, 400, 400], [200, 403, 403, 403], [200] * 4]
    assert post(user, "insight/usage", prefix="YW5uLw==")[0] == 200
    assert ["hidden/" in str(post(each, "insight/diagnose")) for each in (nobody, user, root)] == [False, False, True]
    assert "hidden/" in str(post(root, "insight/load", seconds=60))

    n2.kill()
    wait_until(lambda: "leader_id" not in post(nobody, "insight/diagnose")[1], 60, "n1 has no leader")
    assert post(nobody, "insight/login", name="root", password="wrong")[0] == 400
    alone = nobody.with_token(post(nobody, "insight/login", name="root", password=PASSWORD)[1]["token"])
    answers = [post(alone, "insight/diagnose"), post(alone, "insight/load", seconds=60), post(alone, "insight/events")]
    assert [code for code, _ in answers] == [200] * 3 and "KV/Put" in str(answers) and "hidden" not in str(answers)
    decree = Commands("--endpoints", n1.endpoint, "--user", "root:" + PASSWORD)
    wait_until(lambda: "n1 has no quorum" in decree("events"), 60, "the loss is an event", pause=0.2)
    assert "permission denied" in Commands("--endpoints", n1.endpoint, "--user", "ann:" + PASSWORD)("events", expect=1)

    cluster.start(n2)
    wait_until(lambda: root.attempt("KV/Put", key=b"k") == OK, 60, "the quorum is back")
    assert [post(alone, "insight/usage")[0], post(alone, "kv/range", key="aw==", serializable=True)[0],
            post(alone, "kv/put", key="aw==")[0]] == [401] * 3
    root.call("Auth/UserChangePassword", name="root", password="another one")
    assert post(alone, "insight/load")[0] == 401


class FixedMember(grpc.GenericRpcHandler):
    """A fake member. It notes each call, and lacks the methods for which it has no answer."""

    def __init__(self):
        self.answers, self.calls, self.clock_error_ms = {}, [], 0
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [self], options=[("grpc.so_reuseport", 0)])
        self.endpoint = "127.0.0.1:%d" % self.server.add_insecure_port("127.0.0.1:0")
        self.server.start()

    def service(self, handler_call_details):
        name = handler_call_details.method.rpartition("/")[2]

        def answer(request, context):
            self.calls.append((name, request))
            if name not in self.answers:
                context.abort(grpc.StatusCode.UNIMPLEMENTED, "unknown method")
            if name == "Diagnose":  # Its clock runs, but its time since the start stays.
                self.answers[name].now_at_ms = int(time.time() * 1000) + self.clock_error_ms
                self.answers[name].started_at_ms = self.answers[name].now_at_ms - 30000
            return self.answers[name].SerializeToString()
        return grpc.unary_unary_rpc_method_handler(answer)


@pytest.fixture
def fixed():
    """Yields the fake members n1, which leads, and n2. Neither of them hears n3."""
    members = [FixedMember(), FixedMember()]
    views = [dict(id=i, name=f"n{i}", client_urls=["http://" + member.endpoint], is_voter=True, is_heard=True, is_counted=True)
             for i, member in enumerate(members, 1)] + [dict(id=3, name="n3", is_voter=True)]
    for i, member in enumerate(members, 1):
        member.answers["Diagnose"] = insights.Diagnosis(
            member_id=i, leader_id=1, audience="root", version="0.6.0", members=views,
            quorum=dict(voters=3, running=2, needed=2), syncs=i - 1, sync_us=20000, store_bytes=2048)
    yield members
    for member in members:
        member.server.stop(None)


def rows_below(head, lines):
    """Returns the rows of the table whose first heading is `head`, with a bar between two cells."""
    rows = [re.sub("  +", "|", line.strip()) for line in lines]
    return rows[[row.partition("|")[0] for row in rows].index(head) + 1:]


def test_each_fixed_member_is_probed_between_two_diagnoses(fixed):
    decree = Commands("--endpoints", fixed[0].endpoint)
    assert rows_below("MEMBER", decree("diagnose", "--no-probe").splitlines()) == [
        "n1|leader|0.6.0|30 s|-|-|2.0 KiB", "n2|voter|0.6.0|30 s|20 ms|-|2.0 KiB", "n3|down|-|-|-|-|-"]
    decree("diagnose")
    for member in fixed:
        assert member.calls == [(name, b"") for name in ("Diagnose", "Diagnose", "Probe", "Diagnose")]


def test_events_blames_no_follower_for_the_clock_of_a_fixed_leader(fixed):
    fixed[0].clock_error_ms = 3_620_000
    for member in fixed:
        member.answers["Events"] = insights.EventsReport()
    assert "The clocks of n2 and n1 differ by about 60 min" in Commands("--endpoints", fixed[0].endpoint)("events")


def test_status_has_a_row_for_each_fixed_member(fixed):
    n1, n2 = fixed
    n1.answers["Status"] = rpc.messages.StatusResponse(header=dict(member_id=1, revision=7), leader=1, raftIndex=9,
                                                       dbSizeInUse=2048, errors=["a trouble"])
    lines = on_terminal(types.SimpleNamespace(endpoint=f"{n1.endpoint},{n2.endpoint}"), "status", *TIMEOUTS)
    assert rows_below("NAME", lines)[:4] == [f"n1|leader|0.6.0|2.0 KiB|9|7|{n1.endpoint}", f"n2|no answer|-|-|-|-|{n2.endpoint}",
                                             "n3|down|-|-|-|-|-", "n1: a trouble"]


def test_top_merges_and_sorts_the_reports_of_fixed_members(fixed):
    puts = dict(client="a:1", user="ann", method="KV/Put", prefix="jobs/", calls=100, received_bytes=10240, ms=100)
    reads = dict(client="b:2", method="KV/Range", calls=10, sent_bytes=10 << 20, ms=500)
    fixed[0].answers["Load"] = insights.LoadReport(
        covered_ms=10000, flows=[puts, reads], users=[dict(user="ann", calls=10, ms=500)],
        watchers=[dict(client="a:1", user="ann", key="a", range_end="b", revisions_behind=7)])
    fixed[1].answers["Load"] = insights.LoadReport(
        covered_ms=5000, flows=[puts],
        watchers=[dict(client="b:2", key=r"\x00", range_end=r"\x00", revisions_behind=900, is_blocked=True)],
        slowest=[dict(client="b:2", method="KV/Put", key="k", received_bytes=1024, sent_bytes=2048, ms=250, ended_at_ms=61000,
                      status="Canceled")])

    def top(head, *words):
        return rows_below(head, Commands("--endpoints", fixed[0].endpoint)("top", "--by", *words, TZ="UTC").splitlines())
    flows = ["1.0|0 B|1.0 MiB|50 ms|b:2|-|KV/Range|-|n1", "30|3.0 KiB|0 B|30 ms|a:1|ann|KV/Put|jobs/|n1,n2"]
    assert top("CALLS/S", "flow") == flows
    assert top("CALLS/S", "flow", "--sort", "calls", "--limit", "1") == flows[1:]
    assert top("CALLS/S", "user") == ["1.0|0 B|0 B|50 ms|50 ms|ann"]
    assert top("REVISIONS BEHIND", "watcher") == ["900|b:2|-|does not read|n2|(all keys)",
                                                  "7|a:1|ann|reads the history|n1|a .. b"]
    assert top("SLOWEST", "slowest") == ["250 ms|1.0 KiB|2.0 KiB|00:01:01|b:2|-|KV/Put: Canceled|n2|k"]


@pytest.mark.parametrize("key", ["q", "\x03"], ids=["q", "ctrl-c"])
def test_top_follows_the_size_of_its_terminal_and_restores_it(fixed, key):
    flows = [dict(client=f"a:{i}", method="KV/Put", calls=100 - i) for i in range(50)]
    for member in fixed:
        member.answers["Load"] = insights.LoadReport(covered_ms=10000, total=dict(calls=1), flows=flows)
    with Commands("--endpoints", fixed[0].endpoint).start("top", "--by", "flow", "--sort", "calls", "--interval", "1h") as top:
        def next_screen():
            top.expect("\x1b[H")
            begin = top.seen
            top.expect("\x1b[J")
            return top.screen[begin:top.seen].removesuffix("\x1b[J").replace("\x1b[K", "").splitlines()

        assert len(next_screen()) == 23 and not top.echoes()  # a terminal of unknown size counts as 24 rows
        for rows, columns in (40, 120), (3, 20):
            termios.tcsetwinsize(top.master, (rows, columns))
            os.write(top.master, b" ")  # any other key draws the screen again
            lines = next_screen()
            assert len(lines) == rows - 1 and max(map(len, lines)) <= columns
            assert rows == 3 or rows_below("CALLS/S", lines)[0].endswith("|a:0|-|KV/Put|-|n1,n2")
        os.write(top.master, key.encode())
        assert top.wait() == 0 and top.echoes()


def test_events_sums_the_figures_of_each_minute(fixed):
    fixed[0].answers["Events"] = insights.EventsReport(figures=[
        dict(ended_at_ms=70000, ms=10000, reads=30, writes=10, sent_bytes=40960, failures=1, slow_requests=2, syncs=1,
             sync_us=50000, round_trip_us=7000, leaderless_ms=100, store_bytes=4096),
        dict(ended_at_ms=80000, ms=10000, reads=20, writes=10, failures=2, slow_requests=3, syncs=3, sync_us=10000,
             round_trip_us=3000, leaderless_ms=200, store_bytes=2048),
        dict(ended_at_ms=120000, ms=10000, store_bytes=1024)])
    fixed[1].answers["Events"] = insights.EventsReport()
    lines = Commands("--endpoints", fixed[0].endpoint)("events", "--figures").splitlines()
    assert rows_below("MINUTE (UTC)", lines)[:3] == ["1970-01-01 00:01|n1|2.5|1.0|2.0 KiB|3|5|20 ms|7.0 ms|300 ms|2.0 KiB",
                                                     "1970-01-01 00:02|n1|0.0|0.0|0 B|0|0|-|-|-|1.0 KiB", ""]

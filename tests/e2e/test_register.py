# SPDX-License-Identifier: MIT
"""test_register.py -- registers through every node, by our command line, by Google's gRPC and by a proposer of paxoskv's
kind; killed and frozen nodes; garbage."""
import base64
import json
import os
import random
import signal
import struct
import subprocess
import sys
import threading
import time

import pytest

import rpc
from nodes import DECREE, Cluster
from registers import NoQuorum, Proposer, RegisterLoad, Registers, paxoskv, register
from wait import pass_time, wait_until

sys.path.append(os.path.join(os.environ["DECREE_SOURCE"], "tests", "io", "rpc"))
import h2  # noqa: E402 -- frames by hand

SEED = int(os.environ.get("DECREE_TEST_SEED", random.SystemRandom().randrange(1 << 32)))
SECONDS = float(os.environ.get("DECREE_TEST_SECONDS", "12"))


def code_of(call, *arguments, **options):
    with pytest.raises(rpc.Failure) as failure:
        call(*arguments, **options)
    return failure.value.code.name


@pytest.fixture(scope="module")
def common(tmp_path_factory):
    """One cluster for the tests that harm no member. Each of them has keys of its own."""
    cluster = Cluster(tmp_path_factory.mktemp("common"))
    try:
        yield cluster.started()
    finally:
        cluster.print_logs()
        cluster.close()


# ---- the calls ----

def test_what_one_node_sets_every_node_gets(common):
    values = []
    for round_number in range(3):
        for node in common.nodes:
            value = f"{round_number} {node.name}".encode()
            assert Registers(node).set(b"a", value) == len(values)
            values.append(value)
            for other in common.nodes:
                assert Registers(other).get(b"a") == (len(values) - 1, value)
    for node in common.nodes:
        assert Registers(node).history(b"a") == list(enumerate(values))
        assert Registers(node).get(b"a", version=4) == (4, values[4])
        assert Registers(node).history(b"a", start=2, limit=3) == list(enumerate(values))[2:5]


@pytest.mark.parametrize("transport", ["http", "grpc"])
def test_over_every_transport(make_cluster, transport):
    cluster = make_cluster(3, ["--transport", transport]).started()
    with RegisterLoad(cluster) as load:
        wait_until(lambda: load.count() > 50, 60, "sets are acknowledged")
    load.check()


def test_versions_that_are_named(common):
    a, b, c = (Registers(node) for node in common.nodes)
    assert code_of(a.get, b"b") == "NOT_FOUND"
    assert a.set(b"b", b"seven", version=7) == 7
    assert b.set(b"b", b"seven", version=7) == 7  # once more is once
    assert code_of(c.set, b"b", b"eight", version=7) == "ALREADY_EXISTS"
    assert code_of(b.get, b"b", version=6) == "NOT_FOUND"
    assert b.get(b"b") == (7, b"seven")
    assert c.set(b"b", b"next") == 8
    assert a.set(b"b", b"zero", version=0) == 0
    assert c.history(b"b") == [(0, b"zero"), (7, b"seven"), (8, b"next")]


def test_compare_and_set(common):
    a, b, _ = (Registers(node) for node in common.nodes)
    answer = a.compare_and_set(b"c", 0, b"too early")
    assert not answer.succeeded and not answer.HasField("present")
    answer = a.compare_and_set(b"c", None, b"first")
    assert answer.succeeded and answer.version == 0
    answer = b.compare_and_set(b"c", None, b"also first")
    assert not answer.succeeded and (answer.present.version, answer.present.value) == (0, b"first")
    assert b.compare_and_set(b"c", 0, b"second").version == 1
    assert a.history(b"c") == [(0, b"first"), (1, b"second")]


def test_a_counter_of_compare_and_sets(common):
    """Each thread adds to a number until its own additions are done: none may be lost."""
    def add(node, times):
        registers = Registers(node.endpoint)
        while times > 0:
            try:
                version, value = registers.get(b"d", timeout=10)
            except rpc.Failure as failure:
                assert failure.code.name == "NOT_FOUND", failure
                version, value = None, b"0"
            answer = registers.compare_and_set(b"d", version, str(int(value) + 1).encode(), timeout=10)
            times -= answer.succeeded
        registers.client.close()
    threads = [threading.Thread(target=add, args=(node, 15)) for node in common.nodes]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert Registers(common.nodes[0]).get(b"d") == (44, b"45")


def test_two_sets_at_the_same_time_both_land(common):
    told = {}
    for round_number in range(20):
        barrier = threading.Barrier(2)

        def run(node):
            barrier.wait()
            value = f"{node.name} {round_number}".encode()
            told[value] = Registers(node).set(b"e", value, timeout=10)
        threads = [threading.Thread(target=run, args=(node,)) for node in common.nodes[:2]]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    assert sorted(told.values()) == list(range(40))
    assert {value: version for version, value in Registers(common.nodes[2]).history(b"e")} == told


def test_compacted_versions_are_gone_while_others_read(common):
    a, b, c = (Registers(node) for node in common.nodes)
    for number in range(10):
        a.set(b"f", f"v{number}".encode())
    b.compact(b"f", 6)
    for one in (a, b, c):
        assert one.history(b"f") == [(number, f"v{number}".encode()) for number in range(6, 10)]
        assert code_of(one.get, b"f", version=5) == "OUT_OF_RANGE"
        assert code_of(one.set, b"f", b"new", version=5) == "OUT_OF_RANGE"
    for name in ("Prepare", "Accept"):
        request = paxoskv.Proposer(Id=paxoskv.PaxosInstanceId(Key="f", Ver=2), Val=paxoskv.Value(Vi64=1),
                                   Bal=paxoskv.BallotNum(N=1 << 40, ProposerId=1))
        assert {code_of(node.client.call, f"/paxoskv.PaxosKV/{name}", request, paxoskv.Acceptor, 5)
                for node in common.nodes} == {"OUT_OF_RANGE"}
    c.compact(b"f", 1000)  # the latest stays
    assert a.get(b"f") == (9, b"v9")
    assert b.set(b"f", b"v10") == 10


def test_only_so_many_versions_are_kept(make_cluster):
    cluster = make_cluster(3, ["--register-versions", "5"]).started()
    a, b, _ = (Registers(node) for node in cluster.nodes)
    for number in range(20):
        a.set(b"k", f"v{number}".encode())
    history = b.history(b"k")
    assert history[-1] == (19, b"v19")
    assert 5 <= len(history) < 20, history
    assert code_of(b.get, b"k", version=0) == "OUT_OF_RANGE"


def test_any_bytes_and_large_values(common):
    a, b, _ = (Registers(node) for node in common.nodes)
    key, value = bytes(range(256)) * 16, random.Random(1).randbytes(1 << 20)
    assert a.set(key, value, timeout=20) == 0
    assert b.get(key, timeout=20) == (0, value)
    assert a.set(b"\0", b"") == 0
    assert b.get(b"\0") == (0, b"")
    assert code_of(a.set, key + b"x", b"v") == "INVALID_ARGUMENT"
    assert code_of(a.set, b"", b"v") == "INVALID_ARGUMENT"
    assert code_of(a.set, b"k", value + b"x") == "INVALID_ARGUMENT"
    assert code_of(a.get, b"k", version=(1 << 64) - 1) == "INVALID_ARGUMENT"


def test_who_does_not_read_his_answers_costs_no_memory(single):
    """Two hundred gets of a megabyte on one connection that takes in nothing for a while."""
    node, count = single.nodes[0], 200
    registers = Registers(node)
    registers.set(b"k", bytes(1 << 20), timeout=20)

    def resident():
        with open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith("VmRSS")) // 1024
    before = resident()
    with h2.Connection(node.client_port) as connection:
        most = (1 << 31) - 1
        connection.send(h2.frame(h2.SETTINGS, 0, 0, struct.pack(">HI", 4, most)))
        connection.send(h2.frame(h2.WINDOW_UPDATE, 0, 0, struct.pack(">I", most - 65535)))
        for number in range(count):
            connection.send(h2.request(1 + 2 * number, path="/decree.v1.Register/Get", body=h2.message(b"\x0a\x01k"),
                                       more=[("grpc-timeout", "90S")]))
        for _ in range(20):  # meanwhile others are served
            assert registers.get(b"k", timeout=20)[0] == 0
        assert resident() < before + 100, f"{before} MB before, {resident()} MB now"
        good = 0
        while good < count:
            kind, flags, _, payload = connection.next_frame()
            if kind == h2.HEADERS and flags & h2.END_STREAM:
                assert payload["grpc-status"] == "0", payload
                good += 1


def test_all_of_it_survives_a_restart_of_all(cluster):
    for number in range(30):
        Registers(cluster.nodes[number % 3]).set(b"k", str(number).encode())
        cluster.nodes[number % 3].client.put(b"log", str(number).encode())  # the journal has both kinds of records
    before = Registers(cluster.nodes[0]).history(b"k")
    for node in cluster.nodes:
        node.kill()
    cluster.started()
    for node in cluster.nodes:
        assert Registers(node).history(b"k") == before
        assert node.client.range(b"log").kvs[0].value == b"29"
    assert Registers(cluster.nodes[1]).set(b"k", b"30") == 30


# ---- paxoskv's calls ----

def test_a_proposer_alone_on_two_of_three_acceptors(common):
    """The first worked example of paxoskv's talk."""
    x = Proposer("i", 0, 0, 10)
    assert x.phase1(common.nodes[:2]) is None
    x.phase2(common.nodes[:2], 10)
    assert Registers(common.nodes[2]).get(b"i", version=0) == (0, b"10")


def test_the_second_of_two_proposers_overrides_the_first(common):
    """The second one: Y takes over, X fails, and then X adopts what Y has had chosen."""
    x, y = Proposer("j", 0, 1, 10), Proposer("j", 0, 2, 11)
    assert x.phase1(common.nodes[:2]) is None
    assert y.phase1(common.nodes[1:]) is None
    with pytest.raises(NoQuorum) as refusal:
        x.phase2(common.nodes[:2], 100)
    assert refusal.value.highest == (2, 11)
    y.phase2(common.nodes[1:], 200)
    x.ballot = (3, 10)
    assert x.phase1(common.nodes[:2]) == 200
    x.phase2(common.nodes[:2], 200)
    for node in common.nodes:
        assert Registers(node).get(b"j") == (0, b"200")


def test_set_and_get_by_key_and_version(common):
    """paxoskv's example: the same ballot for each round, versions 0 and 1."""
    assert Proposer("foo", 0, 0, 2).run(common.nodes, 5) == 5
    assert Proposer("foo", 0, 0, 2).run(common.nodes) == 5
    assert Proposer("foo", 1, 0, 2).run(common.nodes, 6) == 6
    assert Proposer("foo", 1, 0, 2).run(common.nodes) == 6
    assert Proposer("foo", 2, 0, 2).run(common.nodes) is None
    assert Registers(common.nodes[0]).history(b"foo") == [(0, b"5"), (1, b"6")]


def test_members_and_proposers_from_outside_see_the_same(common):
    registers = Registers(common.nodes[0])
    assert registers.set(b"n", b"-7") == 0
    assert Proposer("n", 0, 0, 1).run(common.nodes) == -7
    assert Proposer("n", 1, 0, 1).run(common.nodes, 8) == 8
    assert registers.set(b"n", b"9") == 2
    assert registers.history(b"n") == [(0, b"-7"), (1, b"8"), (2, b"9")]
    assert Proposer("n", 2, 0, 1).run(common.nodes, 1000) == 9
    registers.set(b"text", b"red")
    request = paxoskv.Proposer(Id=paxoskv.PaxosInstanceId(Key="text"), Bal=paxoskv.BallotNum(N=1 << 40, ProposerId=1))
    codes = {code_of(node.client.call, "/paxoskv.PaxosKV/Prepare", request, paxoskv.Acceptor, 5) for node in common.nodes}
    assert codes <= {"FAILED_PRECONDITION"}


def test_every_int64_comes_back_as_it_went(common):
    numbers = [0, 1, -1, 10, -10, (1 << 63) - 1, -(1 << 63)]
    for version, number in enumerate(numbers):
        assert Proposer("m", version, 1, 1).run(common.nodes, number) == number
        assert Proposer("m", version, 1, 2).run(common.nodes) == number
    assert Registers(common.nodes[1]).history(b"m") == [(i, str(number).encode()) for i, number in enumerate(numbers)]
    for version, text in enumerate([b"", b"+1", b"01", b"-0", b" 1", b"1 ", b"1.", b"9223372036854775808", b"1\0"]):
        Registers(common.nodes[0]).set(b"texts", text)
        with pytest.raises(NoQuorum):
            Proposer("texts", version, 1 << 40, 1).phase1(common.nodes)


def test_an_acceptor_keeps_its_promise_when_it_is_killed(cluster):
    high, low = Proposer("i", 0, 9, 1), Proposer("i", 0, 5, 2)
    assert high.phase1(cluster.nodes) is None
    high.phase2(cluster.nodes[:2], 77)
    for node in cluster.nodes:
        node.kill()
    cluster.started()
    with pytest.raises(NoQuorum) as refusal:
        low.phase1(cluster.nodes)
    assert refusal.value.highest == (9, 1)
    low.ballot = (10, 2)
    assert low.phase1(cluster.nodes[1:]) == 77


# ---- faults ----

@pytest.mark.parametrize("fault", ["killed", "frozen"])
def test_any_minority_is_lost_under_load(make_cluster, fault):
    print(f"replay the choices with DECREE_TEST_SEED={SEED}")
    choice = random.Random(SEED)
    cluster = make_cluster(5).started()
    end, faults = time.monotonic() + SECONDS / 2, 0
    with RegisterLoad(cluster) as load:
        wait_until(lambda: load.count() > 20, 60, "sets are acknowledged")
        while time.monotonic() < end or faults < 2:
            down = choice.sample(cluster.nodes, choice.choice([1, 2]))
            for node in down:
                faults += 1
                node.kill() if fault == "killed" else node.signal(signal.SIGSTOP)
            before = load.count()
            try:
                wait_until(lambda: load.count() > before + 20, 60, "sets go on without the minority")
            finally:
                for node in down:
                    cluster.start(node) if fault == "killed" else node.signal(signal.SIGCONT)
            pass_time(choice.uniform(0, 0.5))
    for node in cluster.nodes:
        wait_until(lambda node=node: answers(node), 60, f"{node.name} answers")
    load.check()
    for node in cluster.nodes:
        node.kill()
    cluster.started()
    load.check()
    print(f"{faults} nodes {fault}, {load.count()} sets")


def answers(node):
    try:
        node.client.status(timeout=5)
        return True
    except rpc.Failure:
        return False


def test_nothing_waits_for_an_election(make_cluster):
    """With a minute to an election, the leader is frozen: the log stands still, the registers do not."""
    cluster = make_cluster(3, ["--election-ms", "60000", "--heartbeat-ms", "100"])
    cluster.start()
    leader = cluster.wait_for_leader(90)
    others = [node for node in cluster.nodes if node is not leader]
    for node in cluster.nodes:
        Registers(node).set(b"k", node.name.encode())
    leader.signal(signal.SIGSTOP)
    try:
        assert code_of(others[0].client.put, b"a", b"b", timeout=2) in ("DEADLINE_EXCEEDED", "UNAVAILABLE")
        for number in range(20):
            node = others[number % 2]
            assert Registers(node).set(b"k", b"on", timeout=10) == 3 + number
            assert Registers(node).get(b"k", timeout=10) == (3 + number, b"on")
    finally:
        leader.signal(signal.SIGCONT)
    assert wait_until(lambda: answers(leader) and Registers(leader).get(b"k"), 60, "it is back") == (22, b"on")


def test_a_minority_alone_sets_nothing(cluster):
    for node in cluster.nodes[1:]:
        node.kill()
    registers = Registers(cluster.nodes[0])
    with pytest.raises(rpc.Failure) as failure:
        registers.set(b"k", b"v", timeout=2)
    # The server says so before the time is up; on a busy machine the client may not wait for it.
    # A member that already misses its peers proposes nothing, and says so with the code that clients may repeat.
    outcome = failure.value.code.name, "quorum" in failure.value.text
    assert outcome in (("UNKNOWN", True), ("DEADLINE_EXCEEDED", False), ("DEADLINE_EXCEEDED", True))
    assert code_of(registers.get, b"k", timeout=1) == "DEADLINE_EXCEEDED"
    cluster.start(*cluster.nodes[1:])
    wait_until(lambda: answers(cluster.nodes[1]), 60, "it is back")
    assert registers.set(b"k", b"w", timeout=20) in ((0,) if outcome == ("DEADLINE_EXCEEDED", True) else (0, 1))


# ---- garbage ----

def test_garbage_in_every_field(single):
    node = single.nodes[0]
    choice = random.Random(SEED)
    print(f"replay with DECREE_TEST_SEED={SEED}")
    big = [0, 1, 2, (1 << 31) - 1, 1 << 31, 1 << 32, (1 << 62) - 1, 1 << 62, (1 << 63) - 1, -1, -(1 << 63)]

    class Raw:
        def __init__(self, data):
            self.data = data

        def SerializeToString(self):
            return self.data

    paths = [("decree.v1.Register/" + name, getattr(register, f"Register{name}Request"))
             for name in ("Set", "Get", "CompareAndSet", "History", "Compact")]
    paths += [("paxoskv.PaxosKV/Prepare", paxoskv.Proposer), ("paxoskv.PaxosKV/Accept", paxoskv.Proposer)]
    for _ in range(600):
        path, kind = choice.choice(paths)
        if choice.random() < 0.5:
            data = choice.randbytes(choice.randrange(0, 40))
        elif kind is paxoskv.Proposer:
            message = kind(Id=paxoskv.PaxosInstanceId(Key=choice.choice(["", "k", "\0", "ü" * 3000]), Ver=choice.choice(big)))
            if choice.random() < 0.8:
                message.Bal.N, message.Bal.ProposerId = choice.choice(big), choice.choice(big)
            if choice.random() < 0.8:
                message.Val.Vi64 = choice.choice(big)
            data = message.SerializeToString()
        else:
            message = kind(key=choice.choice([b"", b"k", b"\0" * 4096, b"x" * 5000]))
            for name in ("version", "expected", "from", "limit"):
                if name in kind.DESCRIPTOR.fields_by_name and choice.random() < 0.7:
                    bits = 32 if name == "limit" else 64
                    setattr(message, name, choice.choice(big) % (1 << bits))
            data = message.SerializeToString()
        try:
            node.client.call("/" + path, Raw(data), register.RegisterSetResponse, timeout=60)
        except rpc.Failure as failure:
            is_lost = "the version was compacted meanwhile" in failure.text  # others set and compact by number
            assert is_lost or failure.code.name in ("INVALID_ARGUMENT", "NOT_FOUND", "OUT_OF_RANGE", "ALREADY_EXISTS",
                                                    "INTERNAL", "FAILED_PRECONDITION"), (path, data, failure)
        except Exception:  # Google's parser: the answer was one of another call
            pass
    assert node.is_running()
    fresh = Registers(node)
    fresh.set(b"fresh", b"v")
    assert fresh.get(b"fresh")[1] == b"v"


# ---- the command line ----

def decree(cluster, *words, stdin=None):
    return subprocess.run([DECREE, "register", *words, "--endpoints", cluster.endpoints], input=stdin, capture_output=True,
                          timeout=60)


def test_the_command_line(common):
    assert decree(common, "set", "color", "red").stdout == b"version 0\n"
    assert decree(common, "set", "color", "blue", "--ver", "1").stdout == b"version 1\n"
    assert decree(common, "get", "color").stdout == b"blue\n"
    assert decree(common, "get", "color", "--ver", "0").stdout == b"red\n"
    assert decree(common, "cas", "color", "1", "green").stdout == b"version 2\n"
    assert decree(common, "cas", "lock", "none", "me").stdout == b"version 0\n"
    assert decree(common, "history", "color").stdout == b"0 red\n1 blue\n2 green\n"
    assert json.loads(decree(common, "history", "color", "--from", "1", "--limit", "1", "--json").stdout) == {
        "versions": [{"version": 1, "value": base64.b64encode(b"blue").decode()}]}
    found = json.loads(decree(common, "get", "color", "--json").stdout)
    assert found["found"] == {"version": 2, "value": base64.b64encode(b"green").decode()} and found["latest"] == 2
    assert decree(common, "compact", "color", "--ver", "2").stdout == b"OK\n"
    assert decree(common, "history", "color").stdout == b"2 green\n"
    assert decree(common, "get", "lock", "--hex").stdout == b"\\x6d\\x65\n"
    assert decree(common, "get", "lock", "--hex", "-n").stdout == b"\\x6d\\x65"
    assert decree(common, "history", "lock", "--hex").stdout == b"0 \\x6d\\x65\n"


def test_the_command_line_takes_any_bytes(common):
    value = bytes(range(256)) + b"\n\n"
    assert decree(common, "set", "photo", "-", stdin=value).returncode == 0
    assert decree(common, "get", "photo", "-n").stdout == value
    assert decree(common, "set", "empty", "").stdout == b"version 0\n"
    assert decree(common, "get", "empty").stdout == b"\n"


@pytest.mark.parametrize("words, status, text", [
    (["get", "nothing"], 1, b"'nothing': this version does not exist"),
    (["get", "nothing", "--ver", "3"], 1, b"'nothing' version 3: this version does not exist"),
    (["cas", "nothing", "4", "v"], 1, b"'nothing' has no version yet, not 4: nothing was set"),
    (["set", "k", "v", "--ver", "-1"], 64, b"--ver must be a number"),
    (["set", "k", "v", "--ver", "1x"], 64, b"--ver must be a number"),
    (["get", "k", "--ver", "99999999999999999999"], 64, b"--ver must be a number"),
    (["set"], 64, b"the key is missing"),
    (["set", ""], 64, b"the key is empty"),
    (["set", "a", "b", "c"], 64, b"too many arguments: 'c'"),
    (["cas", "k"], 64, b"the expected version is missing"),
    (["cas", "k", "latest", "v"], 64, b"the expected version must be a number"),
    (["compact", "k"], 64, b"--ver is missing"),
    (["get", "k", "-w", "table"], 64, b"the format of registers must be simple or json"),
    (["put", "k", "v"], 64, b"there is no 'put'"),
])
def test_what_the_command_line_refuses(common, words, status, text):
    done = decree(common, *words)
    assert done.returncode == status, done
    assert text in done.stderr and not done.stdout


def test_no_server_is_there():
    done = subprocess.run([DECREE, "register", "get", "k", "--endpoints", "127.0.0.1:1"], capture_output=True, timeout=60)
    assert done.returncode == 69 and b"cannot connect" in done.stderr


def test_the_help_teaches():
    for words in (["--help"], ["set", "--help"], ["get", "--help"], ["cas", "--help"], ["history", "--help"],
                  ["compact", "--help"]):
        done = subprocess.run([DECREE, "register", *words], capture_output=True, timeout=60)
        assert done.returncode == 0 and b"decree register" in done.stdout and b"Examples:" in done.stdout


# ---- the quota ----

def test_registers_count_for_the_quota(make_cluster):
    node = make_cluster(1, ["--quota-backend-bytes", str(4 << 20)]).started().nodes[0]
    registers, value = Registers(node), bytes(1_000_000)
    assert [registers.set(b"k", value) for _ in range(4)] == [0, 1, 2, 3]
    status = node.client.status()
    assert status.dbSize >= status.dbSizeInUse >= 4_000_000
    assert code_of(node.client.put, b"keys share it", value) == "RESOURCE_EXHAUSTED"
    wait_until(lambda: any("NOSPACE" in error for error in node.client.status().errors), 30, "the alarm is raised")

    proposal = paxoskv.Proposer(Id=paxoskv.PaxosInstanceId(Key="p"), Bal=paxoskv.BallotNum(N=1), Val=paxoskv.Value(Vi64=1))
    for call in (lambda: registers.set(b"small", b"v"), lambda: registers.compare_and_set(b"k", 3, b"v"),
                 lambda: node.client.call("/paxoskv.PaxosKV/Prepare", proposal, paxoskv.Acceptor, 20),
                 lambda: node.client.call("/paxoskv.PaxosKV/Accept", proposal, paxoskv.Acceptor, 20)):
        with pytest.raises(rpc.Failure, match="database space exceeded"):
            call()
    assert registers.get(b"k") == (3, value)
    registers.compact(b"k", 3)
    wait_until(lambda: node.client.status().dbSizeInUse < 2_000_000, 30, "the compaction has made room")
    subprocess.run([DECREE, "alarm", "disarm", "--endpoints", node.endpoint], check=True)
    assert registers.set(b"k", value) == 4
    assert code_of(lambda: [registers.set(b"k", value) for _ in range(4)]) == "RESOURCE_EXHAUSTED"

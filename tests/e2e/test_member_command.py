# SPDX-License-Identifier: MIT
"""test_member_command.py -- decree member and decree recover. Members are started by the commands that these print."""
import concurrent.futures
import json
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

import grpc
import pytest

from nodes import DECREE, STEADY, WITH_PARENT, free_ports
from registers import load_messages
from wait import wait_until


def decree(line, expect=0):
    """Runs a command line. Returns its standard output, or its standard error after a failure."""
    result = subprocess.run([DECREE, *shlex.split(line)], capture_output=True, text=True, timeout=90)
    assert result.returncode == expect, result.stdout + result.stderr
    return result.stderr if expect else result.stdout


def member(node, line, expect=0):
    return decree(f"member --endpoints {node.entrance} --timeout 30s {line}", expect)


def report(node):
    return json.loads(member(node, "status --json"))


def roles(node):
    return [(each.get("name"), each["role"]) for each in report(node)["members"]]


def address():
    return f"127.0.0.1:{free_ports(1)[0]}"


@pytest.fixture
def spawn(tmp_path):
    processes = []

    def start(line):
        processes.append(subprocess.Popen([*WITH_PARENT, DECREE, *shlex.split(line)[1:]], cwd=tmp_path, text=True,
                                          stdout=subprocess.PIPE, stderr=None if " serve " in line else subprocess.STDOUT))
        return processes[-1]

    yield start
    for process in processes:
        process.kill()
        process.wait()


def read_until(process, words):
    return next(line for line in process.stdout if words in line)


def listening(command, endpoint):
    """Replaces the address of --listen in a printed command, because the suggested port may belong to another test."""
    return re.sub(r"--listen \S+", f"--listen {endpoint}", command)


def test_a_command_that_sleeps_through_the_end_of_its_endpoints_finds_the_new_members(make_cluster, spawn):
    old = make_cluster(1, ["--transport", "grpc"]).started().nodes[0]
    decree(f"put city Paris --endpoints {old.endpoint}")
    command = spawn(f"decree member set a={address()},b={address()} --prepare-quorum 1 --vote-quorum 2 "
                    f"--endpoints {old.endpoint} --wait-timeout 60s")
    starts = {address(): read_until(command, "decree serve") for _ in range(2)}
    command.send_signal(signal.SIGSTOP)
    for endpoint, line in starts.items():
        spawn(listening(line, endpoint))
    assert old.wait() == 0
    command.send_signal(signal.SIGCONT)
    assert command.stdout.read().endswith("Done: the voters are a,b (prepare quorum 1, vote quorum 2).\n")
    assert command.wait() == 0
    assert decree(f"get city --endpoints {endpoint}") == "city\nParis\n"


@pytest.mark.parametrize("form", ["set n1,n2={},n3={}", "replace n1 n2={}", "replace n1 n1={}"])
def test_a_plan_outlives_its_command_and_can_be_called_off(single, spawn, form):
    node, line = single.nodes[0], form.format(address(), address())
    plan = json.loads(member(node, line + " --no-wait --json"))
    assert plan["stage"] == "preparing"
    assert "The change continues" in member(node, line + " --wait-timeout 1ms", expect=69)
    first, second = (spawn(f"decree member {line} --endpoints {node.endpoint}") for _ in range(2))
    for command in (first, second):
        read_until(command, "decree serve")
    assert report(node)["epoch"] == plan["epoch"]
    assert "is not started yet" in member(node, "status")
    first.send_signal(signal.SIGINT)
    decree(read_until(first, "To call it off").split("To call it off: decree")[1])
    assert first.wait() == -signal.SIGINT
    assert "called off" in second.stdout.read() and second.wait() == 1
    assert roles(node) == [("n1", "voter")]


def test_a_member_moves_under_its_name(single, spawn):
    node, endpoint, line = single.nodes[0], address(), f"member replace n1 n1={address()} --json"
    command = spawn(f"decree {line} --endpoints {node.endpoint} --wait-timeout 60s")
    spawn(listening(json.loads(command.stdout.readline())["members"][1]["start_command"], endpoint))
    end = [json.loads(text) for text in command.stdout][-1]
    assert (end["stage"], command.wait(), node.wait()) == ("stable", 0, 0)
    assert json.loads(decree(f"{line} --endpoints {endpoint}"))["epoch"] == end["epoch"]


def test_single_steps_print_what_etcdctl_prints(single, spawn):
    node, peer, ids = single.nodes[0], address(), "Member ([ 0-9a-f]{16}) %s cluster [ 0-9a-f]{16}\n"
    added = re.fullmatch(ids % "added as learner to" + '\nETCD_NAME="n2"\nETCD_INITIAL_CLUSTER="(.*)"\n'
                         f'ETCD_INITIAL_ADVERTISE_PEER_URLS="http://{peer}"\nETCD_INITIAL_CLUSTER_STATE="existing"\n',
                         member(node, f"add n2 --peer-urls http://{peer} --learner --native"))
    assert sorted(added[2].split(",")) == [f"n1=http://{node.peer}", f"n2=http://{peer}"]
    assert f"{added[1]}, unstarted, , http://{peer}, , true\n" in member(node, "list -w simple --consistency l")
    assert added[1] in [each["ID"] for each in json.loads(member(node, "list --json --hex"))["members"]]
    assert re.fullmatch(ids % "removed from", member(node, f"remove {added[1]}"))
    assert "member not found" in member(node, f"remove {added[1]}", expect=1)
    assert "the members are n1" in member(node, "remove n2", expect=1)

    assert json.loads(member(node, f"add n2={peer} --learner --json"))["member"]["isLearner"]
    assert re.fullmatch(ids % "updated in", member(node, f"update n2={address()}"))
    assert "in sync with leader" in member(node, "promote n2", expect=1)
    member(node, f"add n3 --peer-urls http://{peer} --auto-promote")
    for each in report(node)["members"][1:]:
        spawn(listening(each["start_command"], address()))
    assert "Done: the voters are n1,n3" in member(node, "status --wait")
    wait_until(lambda: all(each["state"] == "ready" and "client_urls" in each for each in report(node)["members"]), 60, "n2 runs")
    # the command must skip the learner's endpoint
    decree(f"put city Paris --endpoints {report(node)['members'][1]['client_urls'][0]},{node.endpoint}")
    assert re.fullmatch(ids % "promoted in", member(node, "promote n2"))
    assert {role for _, role in roles(node)} == {"voter"}


def test_an_update_without_a_scheme_keeps_that_of_the_member(single):
    node = single.nodes[0]
    member(node, f"add n2={address()} --learner")
    for given, expected in [("", "http://"), ("https://", "https://"), ("", "https://"), ("http://", "http://")]:
        peer = address()
        member(node, f"update n2={given}{peer}")
        assert f" {expected}{peer}," in member(node, "list -w simple")


@pytest.mark.parametrize("form", ["set {}", "replace n1 {}", "replace gone {}"])
def test_a_plan_does_not_pretend_to_change_a_scheme(single, form):
    node = single.nodes[0]
    entry = f"n1=https://{node.peer}"
    wait_until(lambda: "client_urls" in report(node)["members"][0], 60, "n1 has published its address")
    result = subprocess.run([DECREE, "member", "--endpoints", node.endpoint, *form.format(entry).split()], capture_output=True,
                            text=True, timeout=90, check=True)
    assert f"`decree member update {entry} --endpoints {node.endpoint}`" in result.stderr
    assert roles(node) == [("n1", "voter")]
    member(node, f"update {entry}")
    for each in (entry, f"n1={node.peer}"):
        assert "Done" in member(node, f"set {each}")


@pytest.mark.parametrize("stale", [[], [dict(id=7, name="db1")]])
@pytest.mark.direct
def test_a_name_of_hexadecimal_digits_is_looked_up_in_the_latest_list(stale):
    messages, = load_messages("members")

    class LaggingServer(grpc.GenericRpcHandler):
        def service(self, handler_call_details):
            def answer(request, _):
                if not handler_call_details.method.endswith("Members/Status"):
                    return b""
                is_latest = messages.MembersStatusRequest.FromString(request).linearizable
                return messages.MembersReport(members=[dict(id=8, name="db1")] if is_latest else stale).SerializeToString()
            return grpc.unary_unary_rpc_method_handler(answer)

    server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [LaggingServer()], options=[("grpc.so_reuseport", 0)])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        for line in ("remove db1", "promote db1", f"update db1=http://{address()}"):
            assert decree(f"member {line} --endpoints 127.0.0.1:{port} --timeout 30s").split()[1] == "8"
    finally:
        server.stop(None)


@pytest.mark.parametrize("size", [3, pytest.param(5, marks=pytest.mark.thorough)])
@pytest.mark.direct
def test_no_member_of_a_minority_is_listed_as_ready(make_cluster, size):
    cluster = make_cluster(size).started()
    n1, majority = cluster.nodes[0], cluster.nodes[size // 2:]

    def states():
        return [each["state"] for each in report(n1)["members"]]

    wait_until(lambda: states() == ["ready"] * size, 60, "all run")
    for node in majority:
        node.kill()
    wait_until(lambda: "leader_id" not in report(n1), 60, "n1 knows no leader")
    assert "ready" not in states()
    assert re.search(r" n1 .* behind +\| (-|[1-9])", member(n1, "status"))
    for node in majority:
        cluster.start(node)
    wait_until(lambda: states() == ["ready"] * size, 60, "all run again")


@pytest.mark.direct
def test_a_lost_disk_and_then_a_lost_majority(make_cluster, spawn, tmp_path):
    cluster = make_cluster(arguments=STEADY).started()
    n1, n2, _ = cluster.nodes
    wait_until(lambda: all(each["state"] == "ready" and "client_urls" in each for each in report(n1)["members"]), 60, "all run")
    assert "n2 is running" in member(n1, "replace n2", expect=1)
    n2.kill()
    shutil.rmtree(n2.data)
    cluster.wait_for_leader()
    wait_until(lambda: "decree member replace n2" in member(n1, "status"), 60, "the status says what to do")
    for _ in range(2):
        assert "n2 can be started now" in member(n1, "replace n2")
    assert roles(n1) == [("n1", "voter"), ("n2", "leaving"), ("n3", "voter"), ("n2", "joining")]
    assert "an id is needed" in member(n1, "remove n2", expect=1)
    cluster.start(n2)
    assert "Done: the voters are n1,n3,n2" in member(n1, "status --wait")
    decree(f"put city Paris --endpoints {n1.endpoint} --timeout 30s")

    before = json.loads(decree(f"get city -w json --endpoints {n1.endpoint} --timeout 30s"))["header"]
    assert "stopped member" in decree(f"recover --data {n1.data}", expect=75)
    assert "none" in decree(f"recover --data {tmp_path}/none", expect=74) and not (tmp_path / "none").exists()
    for node in cluster.nodes:
        node.terminate()
    folder = shutil.move(n1.data, str(tmp_path / "n1's data"))
    recovered = json.loads(decree(f"recover --json --data {shlex.quote(folder)}"))
    assert (recovered["name"], recovered["former_members"], recovered["missing"]) == ("n1", ["n3", "n2"], 0)
    read_until(spawn(f"{recovered['start_command']} --listen {n1.endpoint}"), "ready")
    assert decree(f"get city --endpoints {n1.endpoint} --timeout 30s") == "city\nParis\n"
    after = json.loads(decree(f"get city -w json --endpoints {n1.endpoint}"))["header"]
    assert 1 < recovered["revision"] < 10**9 < after["revision"]
    assert after["member_id"] == before["member_id"] and after["cluster_id"] != before["cluster_id"]
    assert "the voters will be n1,n3,n2" in member(n1, recovered["grow_command"].split("decree member")[1] + " --no-wait")


@pytest.mark.thorough
def test_a_recovery_that_is_cut_off_after_keeping_the_damaged_files_can_be_repeated(make_cluster):
    cluster = make_cluster(2).started()
    node, other = cluster.nodes
    folder, at = pathlib.Path(node.data), f"--endpoints {node.endpoint} --timeout 30s"
    for line in ("register set city Paris", "put city Rome", "put other marker"):
        decree(f"{line} {at}")
    node.terminate()
    other.terminate()
    segment = folder / "0000000001.journal"
    damaged = segment.read_bytes().replace(b"marker", b"parker")
    segment.write_bytes(damaged)
    cluster.start(node)
    wait_until(lambda: any(folder.glob("*.aside")), 60, "the repair has begun")
    node.kill()
    in_doubt = (folder / "members").read_bytes()
    assert f"{folder}/*.kept" in decree(f"recover --data {folder}")
    (folder / "members").write_bytes(in_doubt)
    assert json.loads(decree(f"recover --json --data {folder}"))["damaged_files"] == "*.kept"
    cluster.start(node)
    cluster.wait_for_leader()
    assert "Rome" in decree(f"get city {at}") and "Paris" in decree(f"register get city {at}")
    assert (folder / "0000000001.journal.1.kept").read_bytes() == damaged


@pytest.mark.thorough
@pytest.mark.direct
def test_a_move_that_waits_for_a_lost_voter_is_settled(make_cluster):
    nodes = make_cluster(2, [*STEADY, "--prepare-quorum", "2", "--vote-quorum", "1"]).started().nodes
    assert "no change waits" in member(nodes[0], "settle", expect=1)
    seen = report(nodes[0])
    leader, lost = nodes if seen["leader_id"] == seen["member_id"] else reversed(nodes)
    lost.kill()
    member(leader, f"set {leader.name} --vote-quorum 0 --no-wait")
    wait_until(lambda: f"waits for {lost.name}" in member(leader, "status"), 60, "the move is stuck")
    assert re.search(f"waits for {lost.name}.*decree member settle", member(leader, f"add n3={address()}", expect=1))
    assert f"Done: the voters are {leader.name} " in member(leader, "settle")
    decree(f"register set city Paris --endpoints {leader.endpoint} --timeout 30s")


def test_the_server_checks_names_addresses_and_quorums(single):
    node = single.nodes[0]
    for call, body, words in [("set", {}, "empty entry"), ("set", {"members": "n1,a b=127.0.0.1:1"}, "valid name"),
                              ("set", {"members": "n1,n2"}, "address is missing"),
                              ("set", {"members": "n1", "sets_quorums": True, "vote_quorum": 2**32 - 1}, "do not fit"),
                              ("add", {"member": "n2=127.0.0.1:0"}, "valid port"),
                              ("add", {"member": f"a={address()},b={address()}"}, "not a list"),
                              ("add", {"member": f"n2={node.peer}"}, "has this address"),
                              ("replace", {"id": "7"}, "no such member")]:
        with pytest.raises(urllib.error.HTTPError) as error:
            urllib.request.urlopen(f"http://{node.endpoint}/v3/members/{call}", json.dumps(body).encode(), timeout=30)
        assert words in json.load(error.value)["message"]
    for line in ("add n2", "remove", "replace n1 n2", "set n1,n1", "set n1 --vote-quorum x", "status n1", "grow"):
        assert "--help" in member(node, line, expect=64)
    assert "NAME=HOST:PORT for the new member 'n2'" in member(node, "set n1,n2", expect=1)
    assert roles(node) == [("n1", "voter")]


def test_the_printed_options_survive_a_shell_and_systemd(make_cluster):
    """systemd reads a quoted variable as a shell does, and then splits it by a shell's rules. The new member's address
    is not a loopback address by its form, but still means this machine."""
    flag = "--host-whitelist=a \"b\" \\c 'd' $e `f` é"
    node = make_cluster(1, [flag]).started().nodes[0]
    text = member(node, f"set --no-wait n1,n2=[::ffff:7f00:1]:{free_ports(1)[0]}")
    assert flag in shlex.split(re.search("decree serve .*", text)[0])
    script = re.search("DAEMON_ARGS=.*", text)[0] + '; printf %s "$DAEMON_ARGS"'
    assert flag in shlex.split(subprocess.check_output(["sh", "-c", script], text=True))

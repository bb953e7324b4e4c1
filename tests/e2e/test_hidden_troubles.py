# SPDX-License-Identifier: MIT
"""test_hidden_troubles.py -- `decree diagnose` names troubles that stop nothing at once, and is quiet without them."""
import contextlib
import ctypes
import os
import signal
import socket
import struct
import subprocess
import threading

import pytest

import rpc
from certificates import Authority
from client_commands import Commands
from needs import need_preload
from nodes import DECREE, STEADY, WITH_PARENT
from ports import free_ports
from slow_lines import Lines
from test_insight import findings
from wait import wait_until
from watches import Stream


def wait_for_warning(node, words, *options, act=lambda: None):
    """Repeats `act` until a warning has the words in its text or advice. Returns all findings."""
    def named():
        act()
        found = findings(node, "--no-probe", *options)
        return any(each["severity"] == "warning" and words in each["text"] + each["advice"] for each in found) and found
    found = wait_until(named, 90, words, pause=0.5)
    print(found)
    return found


def test_clean_restarts_are_no_trouble_but_crashes_are(make_cluster):
    cluster = make_cluster(3, STEADY).started()
    n1, n2, n3 = cluster.nodes

    def restart(node, stop):
        stop()
        cluster.start(node)
        wait_until(lambda: cluster.leader() and "survives 1" in Commands("--endpoints", n1.endpoint)("top"), 60, "it is back")
    for node in n1, n2, n3, n1, n2, n3, n3, n3:
        restart(node, node.terminate)
    assert not {each["kind"] for each in findings(n1)} & {"restarts", "link_flaps", "leader_changes", "logged"}
    for _ in range(3):
        restart(n2, n2.kill)
    wait_for_warning(n1, "n2 has started")


def test_a_leader_that_was_moved_on_request_is_no_trouble(steady):
    def changes(node, *options):
        return [each for each in findings(node, "--no-probe", *options) if each["kind"] == "leader_changes"]

    def move():
        for node in steady.nodes:
            Commands("--endpoints", steady.endpoints)("move-leader", node.name)
        return all(changes(node, "--only-endpoints") for node in steady.nodes)
    wait_until(move, 90, "no member can explain the changes by itself")
    assert not changes(steady.nodes[0])


def test_a_folder_without_rights_is_no_slow_disk(make_cluster, request):
    cluster = make_cluster(1, ["--journal-bytes", "1048576"])
    node, = cluster.nodes
    node.prefix = ["setpriv", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []
    cluster.started()
    os.chmod(node.data, 0o555)
    request.addfinalizer(lambda: os.chmod(node.data, 0o700))

    def write():
        with contextlib.suppress(rpc.Failure):
            node.client.put(b"k", bytes(1 << 20), timeout=2)
    found = str(wait_for_warning(node, "n1 cannot write to its data folder", act=write))
    assert "Permission denied" in found and "iostat" not in found and "not known" not in found


def test_refused_certificates_at_any_level_of_the_log(make_cluster, tmp_path):
    cluster = make_cluster(1, ["--log-level", "error"]).with_tls()
    cluster.start()
    node = wait_until(cluster.leader, 60, "it leads")
    pair = Authority(str(tmp_path), "other-ca").issue("app", hosts=[], usage=["client"])
    call = ["curl", "-s", "--noproxy", "*", "--cacert", cluster.ca.cert, "--cert", pair.cert, "--key", pair.key,
            f"https://{node.endpoint}/version"]
    wait_for_warning(node, "n1 keeps logging tls_refused: ", *cluster.tls_flags, act=lambda: subprocess.run(call, timeout=60))
    assert "tls_refused" not in node.text_of_log()


def test_a_client_with_a_wrong_password(make_cluster):
    node, = make_cluster(1, ["--bcrypt-cost", "4"]).started().nodes
    decree = Commands("--endpoints", node.endpoint)
    decree("user", "add", "root:right")
    decree("user", "grant-role", "root", "root")
    decree("auth", "enable")
    call = [DECREE, "get", "k", "--user", "app:wrong", "--endpoints", node.endpoint]
    wait_for_warning(node, "wrong name or password", act=lambda: [subprocess.run(call, timeout=60) for _ in range(10)])


@pytest.mark.parametrize("first_bytes", [b"", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"], ids=["silent", "grpc"])
def test_a_leak_of_connections(make_cluster, first_bytes):
    cluster = make_cluster(2, STEADY)
    n1, n2 = cluster.nodes
    n2.prefix = ["prlimit", "--nofile=128"]
    cluster.started()
    with contextlib.ExitStack() as leak:
        for _ in range(100):
            leak.enter_context(socket.create_connection(("127.0.0.1", n2.client_port))).sendall(first_bytes)
        for node in n2, n1:
            wait_for_warning(node, "n2 has reached its limit of 64 connections")
    wait_until(lambda: "the port has too many connections" in str(findings(n1, "--no-probe")), 60, "n2 tells", pause=0.5)


def test_clocks_and_settings_that_differ(make_cluster, tmp_path):
    cluster = make_cluster(3)
    n1, n2, n3 = cluster.nodes
    (tmp_path / "shift").write_text("-90")
    n1.start(cluster.spec, ["--heartbeat-interval", "100", "--quota-backend-bytes", "0"])  # These mean the defaults.
    n2.serve("--name", "n2", "--cluster", cluster.spec, LD_PRELOAD=need_preload("WRONG_CLOCK"),
             WRONG_CLOCK_FILE=str(tmp_path / "shift"))
    n3.start(cluster.spec, ["--max-txn-ops", "5"])
    cluster.wait_for_leader()
    found = wait_for_warning(n1, ", and those of n2 and n3 by")
    assert [each["text"] for each in found if each["kind"] == "settings_differ"] == [
        "The setting --max-txn-ops differs between the members: n1 has 128, n2 has 128, n3 has 5."]


def test_a_process_that_is_paused_for_two_thirds_of_the_time(make_cluster):
    n1, _, n3 = make_cluster(3, STEADY).started().nodes
    ended = threading.Event()

    def pause():
        while not ended.wait(0.1):
            n3.signal(signal.SIGSTOP)
            ended.wait(0.2)
            n3.signal(signal.SIGCONT)
    thread = threading.Thread(target=pause)
    thread.start()
    try:
        found = wait_for_warning(n1, "n3 stalls again and again")
    finally:
        ended.set()
        thread.join()
    assert [each["kind"] for each in found if "n3" in each["text"]] == ["paused"]


def lose_packets(listener, share):
    """Attaches a filter to the socket, which its connections inherit. It drops a packet if a random number is small."""
    steps = [(0x20, 0, 0, 0xfffff038), (0x35, 1, 0, int(share * 2**32)), (0x06, 0, 0, 0), (0x06, 0, 0, 0xffffffff)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    so_attach_filter = 26
    try:
        listener.setsockopt(socket.SOL_SOCKET, so_attach_filter, struct.pack("HP", len(steps), ctypes.addressof(code)))
    except PermissionError:
        pytest.skip("this user may not filter the packets of a socket")


def test_lost_packets(make_cluster):
    cluster = make_cluster(2, STEADY)
    n1, n2 = cluster.nodes
    behind, = free_ports(1)
    with contextlib.closing(Lines([(n2.peer_port, behind)], 10 ** 9)) as lines:
        lose_packets(lines.all[0].listener, 0.15)
        cluster.start(n1)
        n2.start(cluster.spec, [*STEADY, "--listen-peer-urls", f"http://127.0.0.1:{behind}"])
        cluster.wait_for_leader()
        wait_for_warning(n1, "n1 keeps logging packets_lost about n2")
        assert "packets_lost" not in n2.text_of_log()
        cluster.close()


def test_a_log_output_that_fails(make_cluster):
    node, = make_cluster(1, ["--log-outputs", "stderr,/dev/full"]).started().nodes
    wait_for_warning(node, "n1 keeps logging log_output_failed: No space")


def test_a_client_url_of_another_member(make_cluster):
    cluster = make_cluster(3)
    n1, n2, n3 = cluster.nodes
    balancer, = free_ports(1)
    for node, owner in (n1, n1), (n2, n2), (n3, n2):
        urls = f"http://{owner.endpoint},http://127.0.0.1:{balancer},http://localhost:{owner.client_port}"
        node.start(cluster.spec, ["--advertise-client-urls", urls])
    cluster.wait_for_leader()
    assert [each["text"] for each in wait_for_warning(n1, "both advertise") if each["kind"] == "url_shared"] == [
        f"n2 and n3 both advertise http://{n2.endpoint} to clients."]


def test_a_frozen_backup_and_a_leak_of_watches(make_cluster, tmp_path):
    node, = make_cluster(1, ["--grpc-keepalive-timeout", "2s"]).started().nodes
    ask = [DECREE, "diagnose", "--json", "--no-probe", "--endpoints", node.endpoint]
    with subprocess.Popen([*WITH_PARENT, DECREE, "backup", "--follow", tmp_path / "b", "--endpoints", node.endpoint]) as backup:
        try:
            wait_until(lambda: b"backup_at_ms" in subprocess.run(ask, capture_output=True).stdout, 60, "it follows", pause=0.5)
            backup.send_signal(signal.SIGSTOP)
            wait_until(lambda: "has not answered a ping" in node.text_of_log(), 60, "the member hangs up")
        finally:
            backup.kill()
    with contextlib.closing(Stream(node.endpoint, seconds=200)) as stream:
        wait_for_warning(node, "keeps rising. The client 127.0.0.1:", act=lambda: [stream.create(b"k") for _ in range(30)])
    wait_for_warning(node, "The backup has stopped")

# SPDX-License-Identifier: MIT
"""test_peer_tls.py -- TLS between members: strangers, new members, and the way from plain to TLS."""
import contextlib
import os
import shlex
import socket
import subprocess

import pytest

from needs import need_descriptors
from nodes import DECREE, STEADY, WITH_PARENT  # must come first: it puts certificates.py on the path
from certificates import Authority, client_context
from load import Load, brought_up_to_date
from wait import wait_until

TRANSPORTS = ["tcp", "http", "grpc"]


def decree(*arguments):
    return subprocess.run([DECREE, *arguments], capture_output=True, text=True, timeout=60, check=False)


def succeed(*arguments):
    result = decree(*arguments)
    assert result.returncode == 0, result.stderr
    return result


def gets_roster(node, context):
    with socket.create_connection(("127.0.0.1", node.peer_port), 60) as plain:
        try:
            with context.wrap_socket(plain, server_hostname="127.0.0.1") if context else plain as connection:
                connection.sendall(b"GET /roster HTTP/1.1\r\nHost: x\r\n\r\n")
                return connection.recv(4096).startswith(b"HTTP/1.1 200")
        except OSError:
            return False


def peer_flags(ca, pair):
    return ["--peer-trusted-ca-file", ca.cert, "--peer-cert-file", pair.cert, "--peer-key-file", pair.key]


def peer_urls(node):
    return sorted(url for member in node.client.member_list().members for url in member.peerURLs)


@contextlib.contextmanager
def silent_connections(node, count):
    need_descriptors(count)
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.enter_context(socket.create_connection(("127.0.0.1", node.peer_port), 60))
        yield


@pytest.mark.parametrize("transport", TRANSPORTS)
def test_members_get_in_and_strangers_do_not(make_cluster, tmp_path, transport):
    cluster = make_cluster(2, ["--transport", transport, "--peer-cert-allowed-cn", "n1,n2"]).with_tls().started()
    (first, second), ca = cluster.nodes, cluster.peer_ca
    member = client_context(ca, ca.issue("n2"))
    first.client.put(b"city", b"Paris")
    assert not gets_roster(first, None)
    for stranger in None, Authority(tmp_path, "other").issue("n2"), cluster.ca.issue("client", common_name="n2"), ca.issue("n9"):
        assert not gets_roster(first, client_context(ca, stranger))
    second.kill()
    with silent_connections(first, 1000):
        assert gets_roster(first, member)
        cluster.start(second)
        brought_up_to_date(second)
    assert second.client.range(b"city").kvs[0].value == b"Paris"
    assert "tls_refused" in first.text_of_log()


def test_a_member_joins_with_the_right_certificate_and_gets_a_checkpoint(make_cluster, tmp_path):
    cluster = make_cluster(1, ["--journal-bytes", str(1 << 20)]).with_tls().started()
    first, new = cluster.nodes[0], cluster.spare()
    cluster.certify(new)
    value = os.urandom(600000)
    wait_until(lambda: first.client.put(b"big", value) and " checkpoint " in first.text_of_log(), 60, "a checkpoint is written")
    assert first.terminate() == 0  # after a restart, it lacks the commands before its checkpoint
    cluster.start(first)
    brought_up_to_date(first)
    added = succeed("member", "add", f"n2={new.peer}", "--learner", "--endpoints", first.endpoint, *cluster.tls_flags)
    command = shlex.split(added.stderr.splitlines()[-1])
    spec = command[command.index("--cluster") + 1]
    assert spec == f"n1=https://{first.peer},n2=https://{new.peer}" and command.count("--certs") == 1

    new.start(spec, ["--join", *peer_flags(cluster.peer_ca, Authority(tmp_path, "other").issue("n2"))])
    assert new.wait() != 0 and "TLS with n1 fails" in new.text_of_log()
    new.start(spec, ["--join"])
    wait_until(lambda: "checkpoint_received" in new.text_of_log(), 60, "the checkpoint arrives")
    assert new.client.range(b"big", serializable=True).kvs[0].value == value


def test_founders_wait_for_a_wrong_certificate_to_be_mended(make_cluster, tmp_path):
    cluster = make_cluster(3).with_tls()
    first, second, wrong = cluster.nodes
    Authority(tmp_path, "other").issue("peer", folder=wrong.certs)
    cluster.start(wrong)
    wait_until(lambda: " started " in wrong.text_of_log(), 60, "n3 listens")
    cluster.start(first, second)
    wait_until(lambda: "unknown CA 'other'" in first.text_of_log(), 60, "n1 logs the reason")
    wait_until(lambda: "founders_missing node=n1 missing=n3 " in first.text_of_log(), 60, "n1 waits")
    cluster.certify(wrong)
    brought_up_to_date(first)
    brought_up_to_date(wrong)


def test_a_new_member_joins_a_plain_cluster_only_if_plaintext_is_allowed(single, tmp_path):
    new, ca = single.spare(), Authority(tmp_path)
    spec, flags = f"{single.spec},n2={new.peer}", peer_flags(ca, ca.issue("n2"))
    succeed("member", "add", f"n2={new.peer}", "--endpoints", single.endpoints)
    new.start(spec, [*flags, "--join"])
    assert new.wait() != 0 and "does not speak TLS" in new.text_of_log()
    new.start(spec, [*flags, "--join", "--peer-allow-plaintext"])
    brought_up_to_date(new)


def test_a_restore_takes_https_without_certificates(single, make_cluster, tmp_path):
    node, file = make_cluster(1).with_tls().nodes[0], str(tmp_path / "snapshot")
    flags = ["--name=n1", f"--initial-cluster=n1=https://{node.peer}", f"--initial-advertise-peer-urls=https://{node.peer}"]
    single.nodes[0].client.put(b"city", b"Paris")
    succeed("snapshot", "save", file, "--endpoints", single.endpoints)
    succeed("snapshot", "restore", file, "--data-dir", node.data, *flags)
    node.serve(*flags)
    brought_up_to_date(node)
    assert node.client.range(b"city").kvs[0].value == b"Paris"


def restart_each(cluster, load, start):
    for node in cluster.nodes:
        assert node.terminate() == 0
        start(node)
        brought_up_to_date(node)
        wait_until(lambda count=load.count(): load.count() > count, 60, "writes go on")


def check_is_tls_only(cluster, load):
    load.check()
    assert "link_plain" in cluster.nodes[0].text_of_log()
    for node in cluster.nodes:
        assert not gets_roster(node, None)
        assert peer_urls(node) == sorted(f"https://{other.peer}" for other in cluster.nodes)


def test_two_rolling_restarts_switch_tls_on(steady, tmp_path):
    ca = Authority(tmp_path)
    flags = [*STEADY, *peer_flags(ca, ca.issue("peer"))]
    with Load(steady, threads=1) as load:
        restart_each(steady, load, lambda node: node.start(steady.spec, [*flags, "--peer-allow-plaintext"]))
        restart_each(steady, load, lambda node: node.start(steady.spec.replace("=", "=https://"), flags))
    check_is_tls_only(steady, load)


def test_the_way_of_etcd_switches_tls_on(make_cluster, tmp_path):
    cluster, ca = make_cluster(), Authority(tmp_path)
    flags = peer_flags(ca, ca.issue("peer"))

    def start(node, scheme, *more):
        node.serve("--name", node.name, "--initial-cluster", cluster.spec.replace("=", f"={scheme}://"), *STEADY,
                   "--listen-peer-urls", f"{scheme}://{node.peer}", "--transport", "grpc", *more)

    for node in cluster.nodes:
        start(node, "http")
    cluster.wait_for_leader()
    with Load(cluster, threads=1) as load:
        restart_each(cluster, load, lambda node: start(node, "http", *flags))
        for node in cluster.nodes:
            succeed("member", "update", node.name, f"--peer-urls=https://{node.peer}", "--endpoints", cluster.endpoints,
                    "--command-timeout", "60s")
        restart_each(cluster, load, lambda node: start(node, "https", *flags))
    check_is_tls_only(cluster, load)


@pytest.mark.parametrize("kind", ["tcp", "grpc"])
def test_a_synod_gives_its_value_only_to_members(make_cluster, kind):
    first, second = make_cluster(2).with_tls().nodes
    for node, other in (first, second), (second, first):
        node.process = subprocess.Popen([*WITH_PARENT, DECREE, "synod", "-kind", kind, "-self", node.peer, "-others", other.peer,
                                         "-path", node.data, "-certs", node.certs, "-first=tea", "-timeout=0", "-quiet"])
    assert succeed("synod", "get", first.peer, "--kind", kind, "--certs", second.certs, "--wait").stdout == "tea\n"
    refused = decree("synod", "get", first.peer)
    assert refused.returncode == 69 and "TLS" in refused.stderr
    assert first.terminate() == 0

# SPDX-License-Identifier: MIT
"""test_tls.py -- the effect of each flag for TLS, as etcdctl, curl, grpcio and openssl see it."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import time

import pytest

from needs import need_descriptors
from nodes import DECREE, STEADY, WITH_PARENT, Cluster, free_ports
from certificates import Authority, bundle, client_context
from load import Load
from test_etcdctl import etcdctl
from tls_clients import TIMEOUT, ask, connect, curl, is_served, logged, metrics, run, s_client
from wait import wait_until

READY = "ready to serve client requests"
SIDES = ("client", "peer")


def url(port, scheme="https"):
    return f"{scheme}://127.0.0.1:{port}"


@pytest.fixture(scope="module")
def strict(tmp_path_factory):
    """Starts one member that has every kind of port, and every restriction that the flags for TLS offer."""
    cluster = Cluster(tmp_path_factory.mktemp("strict"), 1).with_tls()
    cluster.node = node = cluster.nodes[0]
    cluster.http, cluster.both, cluster.metrics, cluster.probes, cluster.lines = free_ports(5)
    cluster.app, cluster.revoked = (cluster.ca.issue(name, hosts=["app.example"]) for name in ("app", "stolen"))
    cluster.revoked_peer = cluster.peer_ca.issue("stolen-peer", common_name="n1")
    cluster.context = client_context(cluster.ca, cluster.app)
    cluster.tls_flags = ["--cacert", cluster.ca.cert, "--cert", cluster.app.cert, "--key", cluster.app.key]
    node.client.tls = (cluster.ca.cert, cluster.app.key, cluster.app.cert)
    cluster.arguments = [
        "--listen-client-http-urls", f"{url(cluster.http)},{url(cluster.both)},{url(cluster.both, 'http')}",
        "--listen-metrics-urls", f"{url(cluster.metrics)},{url(cluster.probes, 'http')}",
        "--log-listen", f"127.0.0.1:{cluster.lines}",
        "--client-crl-file", cluster.ca.crl("clients", [cluster.revoked], days=100),
        "--client-cert-allowed-hostname", "other.example,app.example",
        "--peer-crl-file", cluster.peer_ca.crl("peers", [cluster.revoked_peer]), "--peer-cert-allowed-cn", "n1,n2",
        "--cipher-suites", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "--max-headers", "20", "--max-header-bytes", "2000"]
    try:
        yield cluster.started()
    finally:
        cluster.print_logs()
        cluster.close()


def test_clients_of_all_kinds(strict):
    node = strict.node
    node.client.put(b"a", b"b")
    assert etcdctl(url(node.client_port), *strict.tls_flags, "get", "a") == "a\nb\n"
    for port, version in ((node.client_port, []), (strict.http, ["--http1.1"])):
        answer = curl(*strict.tls_flags, *version, url(port) + "/v3/kv/range", "-d", '{"key": "YQ=="}')
        assert json.loads(answer)["kvs"][0]["value"] == "Yg=="
    assert etcdctl(url(strict.both, "http"), "get", "a") == "a\nb\n"


def test_addresses_are_published_with_their_scheme(strict):
    node = strict.node
    logged(node, READY)
    logged(node, rf"ready name=n1 clients=https://{node.endpoint},\S+ peers=https://{node.peer} ")
    member = node.client.member_list().members[0]
    assert set(member.clientURLs) == {url(node.client_port), url(strict.http), url(strict.both), url(strict.both, "http")}
    assert member.peerURLs == [url(node.peer_port)]
    assert re.findall(r"plaintext_allowed side=client address=\S+:(\d+)", node.text_of_log()) == [str(strict.both)]
    assert not re.search("ca_shared|peers_not_verified", node.text_of_log())


def test_every_rule_holds_on_every_listener(strict):
    pairs = [strict.revoked, strict.ca.issue("misnamed"), strict.ca.issue("old", hosts=["app.example"], days=(-9, -1)),
             strict.peer_ca.issue("foreign", hosts=["app.example"]), None]
    refused = [client_context(strict.ca, pair) for pair in pairs]
    for port in (strict.node.client_port, strict.http, strict.both, strict.metrics):
        assert is_served(port, strict.context)
        assert [ask(port, context) for context in refused] == [b""] * len(refused)
        assert is_served(port, None) == (port == strict.both)
    assert ask(strict.lines, strict.context, b"HELP\n").startswith(b"HELP ")
    assert not any(ask(strict.lines, context, b"HELP\n").startswith(b"HELP ") for context in [*refused, None])
    for reason in ("revoked", "localhost.*other.example", "expired"):
        logged(strict.node, rf"tls_refused side=client address=127\.0\.0\.1:\d+.*{reason}")


def test_the_peer_port_admits_only_members(strict):
    def passes(pair):
        context = client_context(strict.peer_ca, pair)
        # In TLS 1.2, a refused client certificate makes the handshake itself fail.
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            context.wrap_socket(connect(strict.node.peer_port), server_hostname="127.0.0.1").close()
            return True
        return False

    assert passes(strict.peer_ca.issue("n2"))
    assert not any(map(passes, [strict.peer_ca.issue("n9"), strict.revoked_peer, strict.ca.issue("n1"), None]))
    logged(strict.node, "peer.*n9.*n1,n2")


def test_ciphers_and_alpn(strict):
    def report(*words):
        return s_client(strict.node.client_port, strict.app, *words)

    assert "Cipher is ECDHE-ECDSA-AES256-GCM-SHA384" in report("-tls1_2")
    assert "Cipher is (NONE)" in report("-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-GCM-SHA256")
    assert "ALPN protocol: h2" in report("-alpn", "h2")
    assert " 200 OK" in report("-alpn", "http/1.1")


@pytest.mark.parametrize("version", ["-tls1_2", "-tls1_3"])
def test_sessions_are_resumed(strict, tmp_path, version):
    def resumed():
        return metrics(strict.probes)["decree_tls_handshakes_resumed_total"].value(side="client")

    before = resumed()
    assert "\nNew, TLS" in s_client(strict.http, strict.app, version, "-sess_out", tmp_path / "session")
    report = s_client(strict.http, strict.app, version, "-sess_in", tmp_path / "session")
    assert "\nReused, TLS" in report and " 200 OK" in report
    assert resumed() == before + 1


def test_metrics_show_expiry_and_plain_connections(strict):
    page = metrics(strict.both)
    for name, days in (("certificate", 365), ("ca", 3650), ("crl", 100)):
        expiry = page[f"decree_tls_{name}_expiry_timestamp_seconds"].value(side="client")
        assert round((expiry - time.time()) / 86400) == days
    assert page["decree_tls_plaintext_connections"].value(side="client") >= 1
    assert page["decree_tls_plaintext_connections"].value(side="peer") == 0


def test_limits_of_headers(strict):
    for port in (strict.http, strict.metrics):
        for headers in (b"a: b\r\n" * 21, b"a: " + b"b" * 2000 + b"\r\n"):
            assert b" 431 " in ask(port, strict.context, b"GET /livez HTTP/1.0\r\n" + headers + b"\r\n")


def test_silent_handshakes_harm_nobody(strict):
    need_descriptors(1000)
    with contextlib.ExitStack() as stack:
        for number in range(1000):
            stack.enter_context(connect(strict.node.client_port)).sendall(b"\x16\x03\x01"[:number % 4])
        assert metrics(strict.node.client_port, strict.context)["decree_tls_handshakes_open"].value(side="client") > 0
        assert etcdctl(url(strict.node.client_port), *strict.tls_flags, "put", "still", "served") == "OK\n"
    wait_until(lambda: metrics(strict.probes)["decree_tls_handshakes_open"].value() == 0, TIMEOUT, "all handshakes have ended")


@pytest.mark.parametrize("flag, good, bad", [("--tls-min-version=TLS1.3", "-tls1_3", "-tls1_2"),
                                             ("--tls-max-version=TLS1.2", "-tls1_2", "-tls1_3")])
def test_versions(make_cluster, flag, good, bad):
    cluster = make_cluster(1, [flag]).with_tls()
    cluster.start()
    node = cluster.nodes[0]
    logged(node, READY)
    assert " 200 OK" in s_client(node.client_port, cluster.root, good)
    assert "Cipher is (NONE)" in s_client(node.client_port, cluster.root, bad)
    assert "Cipher is (NONE)" in s_client(node.peer_port, cluster.peer_ca.issue("n2"), bad)


def test_demands_can_be_lifted(make_cluster):
    flags = ["--client-cert-auth=false", "--client-allow-plaintext", "--peer-allow-plaintext"]
    cluster = make_cluster(2).with_tls()
    node, plain = cluster.nodes
    plain.certs = None
    node.start(cluster.spec, flags)
    plain.start(cluster.spec)
    logged(node, READY)
    assert is_served(node.client_port, client_context(cluster.ca))
    assert metrics(node.client_port)["decree_peer_plaintext"].value() == 1
    for side in SIDES:
        logged(node, f"plaintext_allowed side={side}")


def test_a_member_connects_with_its_second_certificate(make_cluster):
    cluster = make_cluster(3, ["--peer-cert-allowed-hostname", "member.example"]).with_tls()
    pair = cluster.peer_ca.issue("caller", hosts=["member.example"], usage=["client"])
    for node in cluster.nodes:
        node.start(cluster.spec, [*cluster.arguments, "--peer-client-cert-file", pair.cert, "--peer-client-key-file", pair.key])
    logged(cluster.nodes[0], READY)
    cluster.nodes[2].kill()
    cluster.start(cluster.nodes[2])
    logged(cluster.nodes[0], "tls_refused side=peer .*'n3'.*member.example")


def test_the_time_for_a_request_is_limited(make_cluster):
    cluster = make_cluster(1, ["--request-read-ms", "100"])
    cluster.start()
    logged(cluster.nodes[0], READY)
    with connect(cluster.nodes[0].client_port) as connection:
        connection.settimeout(20)  # shorter than the default of --request-read-ms
        connection.sendall(b"GET /livez HTTP/1.1\r\n")
        assert b" 408 " in connection.recv(100)


# ---- the start ----

def test_self_signed_certificates(make_cluster):
    cluster = make_cluster(2, ["--auto-tls", "--peer-auto-tls", "--self-signed-cert-validity", "3"])
    cluster.start()
    node = cluster.nodes[0]
    logged(node, READY)
    logged(node, "peers_not_verified")
    context = ssl.create_default_context(cafile=f"{node.data}/fixtures/client/cert.pem")
    assert os.stat(node.data).st_mode & 0o077 == 0
    assert node.terminate() == 0
    cluster.start(node)
    logged(node, f"(?s){READY}.*{READY}")
    page = metrics(node.client_port, context)
    assert round((page["decree_tls_certificate_expiry_timestamp_seconds"].value(side="peer") - time.time()) / 86400 / 365) == 3
    assert page["decree_peer_plaintext"].value() == 0


def test_a_refused_start_writes_nothing(tmp_path):
    def refusal(*flags):
        done = run(DECREE, "serve", "--listen", "127.0.0.1:0", "--cluster", f"n1=127.0.0.1:{free_ports(1)[0]}",
                   "--data", tmp_path / "data", "--auto-tls", "--audit-log", tmp_path / "audit", *flags)
        assert done.returncode in (64, 74, 78), done.stderr
        return done.stderr

    ca = Authority(tmp_path)
    missing = str(tmp_path / "missing")
    assert ca.key in refusal("--peer-cert-file", ca.issue("peer").cert, "--peer-key-file", ca.key)
    assert "TLS_NONSENSE" in refusal("--cipher-suites", "TLS_NONSENSE")
    assert "--certs needs a path" in refusal("--certs", "")
    for flag in ("--certs=", "--peer-auto-tls --trusted-ca-file=", "--reset-root-password=",
                 "--auth-token=jwt,sign-method=ES256,priv-key="):
        assert missing in refusal(*(flag + missing).split())
        assert not (tmp_path / "data").exists() and not (tmp_path / "audit").exists(), flag
    (tmp_path / "data/member/wal").mkdir(parents=True)
    (tmp_path / "data/member/wal/0.wal").touch()
    assert "log of etcd" in refusal()
    assert os.listdir(tmp_path / "data") == ["member"]


def kubeadm_flags(node, probes):
    return f"""--advertise-client-urls=https://{node.endpoint} --cert-file=server.pem --client-cert-auth=true
        --data-dir={node.data} --feature-gates=InitialCorruptCheck=true --experimental-watch-progress-notify-interval=5s
        --initial-advertise-peer-urls=https://{node.peer} --initial-cluster=control=https://{node.peer}
        --key-file=server-key.pem --listen-client-urls=https://{node.endpoint},https://127.0.0.2:{node.client_port}
        --listen-metrics-urls=http://127.0.0.1:{probes} --listen-peer-urls=https://{node.peer} --name=control
        --peer-cert-file=peer.pem --peer-client-cert-auth=true --peer-key-file=peer-key.pem --peer-trusted-ca-file=ca.pem
        --snapshot-count=10000 --trusted-ca-file=ca.pem""".split()


def k3s_flags(node, probes):
    os.mkdir(node.data)
    pathlib.Path(node.data, "config").write_text(f"""
advertise-client-urls: https://{node.endpoint}
client-transport-security:
  cert-file: server.pem
  client-cert-auth: true
  key-file: server-key.pem
  trusted-ca-file: ca.pem
data-dir: {node.data}
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 500
initial-advertise-peer-urls: https://127.0.0.2:{node.peer_port}
initial-cluster: host-1a2b3c4d=https://127.0.0.2:{node.peer_port}
initial-cluster-state: new
listen-client-http-urls: https://127.0.0.1:0
listen-client-urls: https://{node.endpoint},https://127.0.0.2:{node.client_port}
listen-metrics-urls: http://127.0.0.1:{probes}
listen-peer-urls: https://{node.peer},https://127.0.0.2:{node.peer_port}
log-outputs:
- stderr
logger: zap
name: host-1a2b3c4d
peer-transport-security:
  cert-file: peer.pem
  client-cert-auth: true
  key-file: peer-key.pem
  trusted-ca-file: peer-ca.pem
snapshot-count: 10000
socket-options:
  reuse-address: true
""")
    return ["--config-file", f"{node.data}/config"]


@pytest.mark.parametrize("flags, warning", [(kubeadm_flags, "ca_shared"), (k3s_flags, "")])
def test_settings_of_kubernetes(make_cluster, flags, warning):
    cluster = make_cluster(1).with_tls()
    node, (probes,) = cluster.nodes[0], free_ports(1)
    if flags is kubeadm_flags:
        cluster.ca.issue("peer", folder=node.certs)
    os.symlink(DECREE, f"{node.certs}/etcd")
    with open(node.log, "wb") as log:
        node.process = subprocess.Popen([*WITH_PARENT, "./etcd", *flags(node, probes)], cwd=node.certs, stdout=log, stderr=log)
    logged(node, f"(?s){warning}.*{READY}")
    assert "config_key_unknown" not in node.text_of_log()
    assert etcdctl(url(node.client_port), *cluster.tls_flags, "put", "a", "b") == "OK\n"
    assert is_served(probes, None) and not is_served(node.client_port, client_context(cluster.ca))
    assert node.terminate() == 0


# ---- new files ----

def write_in_place(source, folder):
    shutil.copytree(source, folder, dirs_exist_ok=True)


def rename_files(source, folder):
    for name in os.listdir(source):
        os.replace(shutil.copy(source / name, f"{folder}/new"), f"{folder}/{name}")


def swap_symlink(source, folder):
    """Replaces the files by swapping a symbolic link, as Kubernetes does when it updates a secret."""
    links = {"..data": shutil.copytree(source, f"{folder}/..{time.monotonic_ns()}")}
    links.update({name: f"..data/{name}" for name in os.listdir(source) if not os.path.islink(f"{folder}/{name}")})
    for name, target in links.items():
        os.symlink(target, f"{folder}/new")
        os.replace(f"{folder}/new", f"{folder}/{name}")


@pytest.mark.thorough
def test_leaf_and_ca_are_exchanged_under_load(make_cluster, tmp_path):
    cluster = make_cluster(3, STEADY).with_tls()
    files = shutil.copytree(cluster.nodes[0].certs, tmp_path / "files")
    # The new CAs have the subjects of the old ones.
    ca, peer_ca = Authority(tmp_path / "new", "ca"), Authority(tmp_path / "new", "peer-ca")
    probes = free_ports(3)

    def deliver():
        for node, method in zip(cluster.nodes, (write_in_place, rename_files, swap_symlink)):
            method(files, node.certs)

    def reloads(port, side):
        return metrics(port)["decree_tls_reloads_total"].value(side=side)

    def exchange():
        before = {(port, side): reloads(port, side) for port in probes for side in SIDES}
        deliver()
        for place, count in before.items():
            wait_until(lambda: reloads(*place) > count, TIMEOUT, f"a reload at {place}", pause=0.3)
        done = load.count()
        wait_until(lambda: load.count() > done + 10, TIMEOUT, "writes go on")

    def admitted(trusted, pair):
        return [is_served(node.client_port, client_context(trusted, pair)) for node in cluster.nodes]

    deliver()
    for node, port in zip(cluster.nodes, probes):
        node.start(cluster.spec, [*STEADY, "--listen-metrics-urls", url(port, "http")])
    leader, root = cluster.wait_for_leader(), ca.issue("root")
    with Load(cluster, threads=3, timeout=TIMEOUT, pause=0.02) as load:
        wait_until(lambda: all(b"load/%d/000000" % i in load.acknowledged for i in range(3)), TIMEOUT, "all writers work")
        bundle(files / "ca.pem", cluster.ca, ca)
        bundle(files / "peer-ca.pem", cluster.peer_ca, peer_ca)
        exchange()
        assert all(admitted(cluster.ca, root) + admitted(cluster.ca, cluster.root))
        ca.issue("server", folder=files)
        peer_ca.issue("peer", folder=files)
        exchange()
        assert all(admitted(ca, cluster.root))
        bundle(files / "ca.pem", ca)
        bundle(files / "peer-ca.pem", peer_ca)
        exchange()
        assert all(admitted(ca, root)) and not any(admitted(ca, cluster.root))
    assert not load.failures and cluster.leader() is leader
    follower = next(node for node in cluster.nodes if node is not leader)
    follower.client.close()
    follower.client.tls = (ca.cert, root.key, root.cert)
    assert follower.terminate() == 0
    cluster.start(follower)  # it knows only the new CA
    load.check()


def test_sighup_keeps_a_bad_set_out_and_reopens_the_audit_log(make_cluster, tmp_path):
    cluster = make_cluster(1, ["--audit-log", str(tmp_path / "audit")]).with_tls().started()
    node, context = cluster.nodes[0], client_context(cluster.ca, cluster.root)
    os.rename(tmp_path / "audit", tmp_path / "audit.1")
    os.replace(cluster.ca.issue("other").key, f"{node.certs}/server-key.pem")
    node.signal(signal.SIGHUP)
    logged(node, "tls_reload_refused .*server-key.pem")
    page = metrics(node.client_port, context)
    assert page["decree_tls_reloads_refused_total"].value(side="client") >= 1
    assert page["decree_tls_reloads_total"].value(side="client") == 0
    wait_until((tmp_path / "audit").exists, TIMEOUT, "the audit log is open again")


def test_sighup_does_not_end_a_start(make_cluster, tmp_path):
    os.mkfifo(tmp_path / "config")
    cluster = make_cluster(1, ["--config-file", str(tmp_path / "config")])
    cluster.start()
    node = cluster.nodes[0]
    with open(tmp_path / "config", "w") as file:  # the member waits until this FIFO is closed
        node.signal(signal.SIGHUP)
        file.write("name: n1\n")

    def survives_until_ready():
        node.signal(signal.SIGHUP)
        assert node.is_running()
        return READY in node.text_of_log()

    wait_until(survives_until_ready, TIMEOUT, "the member is ready")

# SPDX-License-Identifier: MIT
"""test_open_ports.py -- no port is open by accident: beside TLS, by a slip, or to a web page. Runs in sandbox.py."""
import http.client
import json
import re
import socket
import subprocess

import pytest

from certificates import Authority
from nodes import DECREE, WITH_PARENT
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")

pytest_plugins = ["as_etcd"]

CLIENT_CERT = "--cert-file={cert} --key-file={key} "
CLIENTS = CLIENT_CERT + "--listen-client-urls=https://0.0.0.0:4001 "
PEER_CERT = "--peer-cert-file={cert} --peer-key-file={key} "
PEERS = PEER_CERT + "--peer-trusted-ca-file={ca} "
PLAIN_PEERS, TLS_PEERS = "--listen-peer-urls=http://0.0.0.0:7001 ", "--listen-peer-urls=https://0.0.0.0:7001 "
BESIDE_USERS = "peer port would give all data.*--certs.*--peer-allow-plaintext"


@pytest.fixture
def words(tmp_path):
    ca = Authority(tmp_path)
    pair = ca.issue("pair")
    return lambda flags: flags.format(cert=pair.cert, key=pair.key, ca=ca.cert).split()


@pytest.mark.parametrize("flags, way_on", [
    (CLIENTS + PLAIN_PEERS, "--peer-allow-plaintext"),
    (CLIENTS + PLAIN_PEERS, PEERS + TLS_PEERS),
    (CLIENTS + "--initial-advertise-peer-urls=http://0.0.0.0:7001", PEERS),
    (CLIENTS + PEERS + PLAIN_PEERS, "--peer-allow-plaintext"),
    (CLIENTS + PEER_CERT + TLS_PEERS, "--peer-trusted-ca-file={ca}"),
    (CLIENTS + "--trusted-ca-file={ca} --peer-auto-tls " + TLS_PEERS, "--peer-allow-plaintext"),
    (CLIENTS + "--listen-client-http-urls=http://0.0.0.0:4002", "--client-allow-plaintext"),
    (PEERS + "--listen-client-urls=http://0.0.0.0:4001", "--client-allow-plaintext"),
    (PEERS + "--log-listen=0.0.0.0:4002", CLIENTS),
    (CLIENTS + "--client-cert-auth", "--trusted-ca-file={ca}"),
    (PEER_CERT + TLS_PEERS + "--peer-client-cert-auth", "--peer-trusted-ca-file={ca}")])
def test_half_of_tls_is_refused_and_the_way_on_works(etcd, words, tmp_path, flags, way_on):
    refusal = etcd(1, *words(flags)).refusal()
    assert "port on 0.0.0.0" in refusal and way_on.split()[0].split("=")[0] in refusal
    assert not (tmp_path / "m1.etcd").exists()
    etcd(1, *words(f"{flags} {way_on}")).serves()


@pytest.mark.parametrize("flags", [
    PLAIN_PEERS + "--listen-client-urls=http://0.0.0.0:4001",
    CLIENTS + "--listen-client-http-urls=http://localhost:4002,unix://socket --listen-metrics-urls=http://0.0.0.0:4003",
    CLIENTS + TLS_PEERS + PEERS + "--trusted-ca-file={ca}",
    CLIENTS + "--client-cert-auth --client-cert-allowed-hostname=app.example",
    CLIENT_CERT + "--client-cert-auth --listen-client-urls=https://127.0.0.1:4001",
    TLS_PEERS + "--auto-tls --peer-auto-tls --listen-client-urls=https://0.0.0.0:4001"])
def test_consistent_settings_start(etcd, words, flags):
    etcd(1, *words(flags)).serves()


def test_a_variable_keeps_a_port_open(etcd, words):
    etcd(1, *words(CLIENTS + PLAIN_PEERS), DECREE_PEER_ALLOW_PLAINTEXT="true").serves()


@pytest.mark.parametrize("flags, way_on", [
    (PLAIN_PEERS, "--peer-allow-plaintext"),
    (PLAIN_PEERS, PEERS + TLS_PEERS),
    (PLAIN_PEERS, "--listen-peer-urls=http://localhost:7001"),
    ("--listen-peer-urls=http://127.0.0.1:7001,http://0.0.0.0:7002", "--peer-allow-plaintext"),
    (TLS_PEERS + "--peer-auto-tls", "--peer-allow-plaintext")])
def test_authentication_needs_a_closed_peer_port(etcd, etcdctl, words, flags, way_on):
    clients = "--listen-client-urls=http://0.0.0.0:4001 " if "localhost" in way_on else ""
    member = etcd(1, *words(clients + flags)).serves()
    assert etcdctl("user", "add", "root:pw").returncode == 0
    refusal = etcdctl("auth", "enable")
    assert refusal.returncode == 1
    assert re.search("stays off, because the peer port of the member m1 .*--certs.*--peer-allow-plaintext", refusal.stderr)
    assert "Status: false" in etcdctl("auth", "status").stdout
    member.stop()
    etcd(1, *words(f"{clients}{flags} {way_on}")).serves()
    assert etcdctl("auth", "enable").stdout == "Authentication Enabled\n"


def test_the_peer_port_of_each_member_counts(etcd, etcdctl, tmp_path):
    both = ["--initial-cluster=m1=http://127.0.0.1:7001,m2=http://127.0.0.1:7002", "--bcrypt-cost=4"]
    wide = [*both, "--listen-peer-urls=http://0.0.0.0:7002"]
    first, second = etcd(1, *both), etcd(2, *wide)
    first.serves(), second.serves()
    assert etcdctl("user", "add", "root:pw").returncode == 0
    assert "the peer port of the member m2 " in etcdctl("auth", "enable").stderr
    second.stop()
    second = etcd(2, *wide, DECREE_PEER_ALLOW_PLAINTEXT="true").serves()
    added = subprocess.run([DECREE, "member", "add", "m3=127.0.0.1:7003", "--learner", "--endpoints", second.endpoint],
                           capture_output=True, text=True, check=True)
    assert "--peer-allow-plaintext" in added.stdout + added.stderr
    assert etcdctl("auth", "enable").stdout == "Authentication Enabled\n"
    second.stop()
    assert re.search(BESIDE_USERS, etcd(2, *wide).refusal())
    (tmp_path / "m2.etcd/member/had-users").unlink()  # Release 0.6.0 has no such file.
    etcd(2, *wide).serves()  # Its clusters with users start, and scripts may repeat the command.
    assert etcdctl("auth", "enable", "--user=root:pw").stdout == "Authentication Enabled\n"


def test_a_new_member_opens_no_peer_port_beside_users(etcd, etcdctl):
    etcd(1, "--bcrypt-cost=4").serves()
    for line in "user add root:pw", "auth enable", "member add m2 --learner --peer-urls=http://127.0.0.1:7002 --user=root:pw":
        assert etcdctl(*line.split()).returncode == 0
    joining = ["--initial-cluster=m1=http://127.0.0.1:7001,m2=http://127.0.0.1:7002", "--initial-cluster-state=existing",
               "--listen-peer-urls=http://0.0.0.0:7002"]
    for _ in range(2):
        said = etcd(2, *joining).refusal()
        assert re.search(BESIDE_USERS, said) and "ready to serve" not in said
    etcd(2, *joining, "--peer-allow-plaintext").serves()


def test_users_need_a_peer_port_that_admits_no_client(etcd, etcdctl, words, tmp_path):
    shared = words(CLIENTS + "--trusted-ca-file={ca} --bcrypt-cost=4 " + PEERS + TLS_PEERS)
    access = words("--cacert={ca} --cert={cert} --key={key}")

    def run(line):
        return etcdctl(*line.split(), *access, at="https://127.0.0.1:4001")

    member = etcd(1, *shared).serves()
    assert run("user add root:pw").returncode == 0
    assert re.search("stays off.* m1 .*a client's certificate.*--peer-cert-allowed-cn", run("auth enable").stderr)
    member.stop()
    member = etcd(1, *shared, "--peer-cert-allowed-cn=member").serves()
    assert run("auth enable").stdout == "Authentication Enabled\n"
    member.stop()
    for _ in range(10):  # A few starts notice the users while the node is still opening, and must end too.
        said = etcd(1, *shared).refusal()
        assert re.search("a client's certificate; use two CAs .*--peer-cert-allowed-cn", said) and "ready name=" not in said
    (tmp_path / "m1.etcd/member/had-users").unlink()  # Release 0.6.0 has no such file.
    for _ in range(2):
        etcd(1, *shared).serves().stop()


@pytest.mark.parametrize("plain, side", [("--listen-client-urls=http://0.0.0.0:4001", "client"), (PLAIN_PEERS, "peer")])
def test_forgotten_certificates_open_no_port(etcd, words, tmp_path, plain, side):
    etcd(1, *words(plain)).serves().stop()
    for _ in range(2):
        etcd(1, *words(CLIENTS)).serves().stop()
    etcd(1).serves().stop()  # on loopback
    etcd(1, *words(plain), f"--{side}-allow-plaintext").serves().stop()
    refusal = etcd(1, *words(plain)).refusal()
    assert f"has run with TLS, but now its {side} port on 0.0.0.0" in refusal
    (tmp_path / re.search(r"delete (\S+/had-tls)", refusal)[1]).unlink()
    etcd(1, *words(plain)).serves()


def test_the_peer_address_in_the_folder_counts(etcd, words):
    etcd(1, "--initial-advertise-peer-urls=http://0.0.0.0:7001").serves().stop()
    assert "peer port on 0.0.0.0" in etcd(1, *words(CLIENTS)).refusal()


@pytest.mark.parametrize("variable, flag", [
    ("ETCD_TRUSTED_CAFILE", "--trusted-ca-file"), ("ETCD_CLIENT_CERT_AUHT", "--client-cert-auth"), ("ETCD_DATADIR", "--data-dir"),
    ("ETCD_INITAL_CLUSTER", "--initial-cluster"), ("ETCD_PEER_CRL_FILES", "--peer-crl-file")])
def test_a_misspelt_variable_that_matters_is_refused(etcd, variable, flag):
    assert f"{variable} is unknown, and the member would run without {flag};" in etcd(1, **{variable: "x"}).refusal()


def test_the_variables_of_scripts_do_no_harm(etcd):
    names = "DATADIR BASE_DIR CERTS_DIR CONF_FILE TLS_ENABLED CLUSTER_DOMAIN VERSION INITIAL_CLUSTER_SIZE".split()
    etcd(1, "--data-dir=x", ETCD_CERTFILE="", **{f"ETCD_{name}": "x" for name in names}).serves()


def test_a_configuration_file_drops_no_certificate(etcd, words, tmp_path):
    cert, key = words("{cert} {key}")
    (tmp_path / "config").write_text("name: a\n")
    assert "ETCD_CERT_FILE has no effect" in etcd(1, "--config-file=config", ETCD_CERT_FILE=cert).refusal()
    (tmp_path / "config").write_text(f"client-transport-security: {{cert-file: {cert}, key-file: {key}}}\n")
    etcd(1, "--config-file=config", ETCD_CERT_FILE=cert).serves()


def test_a_slip_in_the_data_folder_begins_no_store(etcd, tmp_path):
    (tmp_path / "config").write_text("data_dir: data\n")
    assert "the key data_dir is unknown" in etcd(1, "--config-file=config").refusal()
    for folder in "~/data", "${DATA}/etcd":
        assert "make that folder first" in etcd(1, ETCD_DATA_DIR=folder).refusal()
        (tmp_path / folder).mkdir(parents=True)
        etcd(1, ETCD_DATA_DIR=folder).serves().stop()


def test_the_log_refuses_half_of_tls_too(words, tmp_path):
    config = {"selfid": 1, "path": "data", "groups": [{"id": 1, "ip": "0.0.0.0", "port": 7001}]}
    (tmp_path / "config").write_text(json.dumps(config))
    done = subprocess.run([DECREE, "log", "config", "127.0.0.1:4001", *words(CLIENT_CERT)], cwd=tmp_path,
                          capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 64 and "peer port on 0.0.0.0" in done.stderr, done.stderr


def status_of(port, path, body=None, **headers):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        connection.request("POST" if body else "GET", path, body, {k.replace("_", "-"): v for k, v in headers.items()})
        return connection.getresponse().status
    except ConnectionError:
        return "closed"
    finally:
        connection.close()


@pytest.mark.parametrize("transport", ["tcp", "http", "grpc"])
def test_every_port_refuses_a_page_that_has_pointed_its_name_at_it(etcd, transport):
    etcd(1, f"--transport={transport}", "--listen-metrics-urls=http://127.0.0.1:4002").serves()
    for port, path in (4001, "/metrics"), (4002, "/metrics"), (7001, "/roster"):
        assert status_of(port, path, Host="page.example") == 200
        assert status_of(port, path, Host="page.example", Accept_Language="en") in (403, "closed")
    assert status_of(7001, "/handle", "[]", Origin="http://page.example") in (403, "closed")


def test_a_post_does_not_reach_the_chat(tmp_path):
    with subprocess.Popen([*WITH_PARENT, DECREE, "process", "0", "1", "4001", f"--dir={tmp_path}/chat"],
                          stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline().startswith(b"ready")
            with socket.create_connection(("127.0.0.1", 4001), 60) as browser:
                browser.sendall(b"POST / HTTP/1.1\r\nHost: a\r\n\r\nget chatLog\n")
                assert b"-chatLog" not in browser.makefile("rb").read()
            with socket.create_connection(("127.0.0.1", 4001), 60) as master:
                master.sendall(b"get chatLog\n")
                assert b"-chatLog" in master.recv(100)
        finally:
            process.kill()


def test_the_console_of_one_member_may_call_the_others(etcd):
    cluster = "--initial-cluster=m1=http://127.0.0.1:7001,m2=http://127.0.0.1:7002"
    for member in [etcd(i, cluster, f"--advertise-client-urls=http://m{i}.example:400{i}") for i in (1, 2)]:
        member.serves()

    def status_from(origin):
        return status_of(4001, "/v3/kv/range", json.dumps({"key": "YQ=="}), Host="m1.example:4001", Origin=origin)

    wait_until(lambda: status_from("http://m2.example:4002") == 200, 60, "m1 knows the URL of m2")
    assert status_from("http://m1.example:4001") == 200
    assert {status_from(origin) for origin in ("http://m2.example", "https://m2.example:4002", "http://m3.example:4002")} == {403}

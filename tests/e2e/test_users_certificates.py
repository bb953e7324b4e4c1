# SPDX-License-Identifier: MIT
"""test_users_certificates.py -- files with which etcd works, and the system's policy for OpenSSL. Runs in sandbox.py."""
import base64
import http.client
import pathlib
import socket
import ssl
import subprocess
import urllib.request

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from certificates import Authority, in_days, subject_of
from etcd_files import program
from nodes import DECREE, WITH_PARENT
from test_certificate_forms import CA, HOST, issue

pytestmark = pytest.mark.usefixtures("sandbox")

pytest_plugins = ["as_etcd"]

HTTPS = "https://127.0.0.1:4001"
HALF = "-----BEGIN CERTIFICATE-----\nMIIB\n"


def text(path):
    return pathlib.Path(path).read_text()


def written(path, contents):
    path.write_text(contents)
    return path


def serving(cert, key, ca=None):
    return ["--listen-client-urls", HTTPS, "--cert-file", cert, "--key-file", key, *(["--trusted-ca-file", ca] if ca else [])]


def as_client(ca, pair):
    return ["--cacert", ca, "--cert", pair.cert, "--key", pair.key]


@pytest.fixture
def ca(tmp_path):
    return Authority(tmp_path)


@pytest.mark.parametrize("version", ["TLS1.2", "TLS1.3"])
def test_the_openssl_recipe_of_kubernetes_between_peers(etcd, etcdctl, tmp_path, version):
    """The recipe's key usage lacks digitalSignature, which OpenSSL demands of an EC key in TLS 1.2."""
    written(tmp_path / "ca.pem", issue(tmp_path, "my", [CA, HOST + ";keyUsage=keyEncipherment,dataEncipherment"]))
    cluster = "--initial-cluster=m1=https://127.0.0.1:7001,m2=https://127.0.0.1:7002"
    flags = [f"--{side}{name}" for side in ("", "peer-")
             for name in ("cert-file=my.pem", "key-file=my.key", "trusted-ca-file=ca.pem")]
    members = [etcd(i, cluster, f"--initial-advertise-peer-urls=https://127.0.0.1:700{i}", f"--tls-max-version={version}",
                    f"--listen-client-urls=https://127.0.0.1:400{i}", *flags) for i in (1, 2)]
    assert "certificate_unfit" not in members[0].serves().log
    assert etcdctl("put", "a", "b", "--cacert=ca.pem", "--cert=my.pem", "--key=my.key", at=HTTPS).stdout == "OK\n"


def test_blocks_that_go_skips(etcd, etcdctl, ca, tmp_path):
    pair, former = ca.issue("pair"), Authority(tmp_path, "former")
    weak = Authority(tmp_path, "weak", private_key=rsa.generate_private_key(65537, 1024))
    with_header = text(ca.cert).replace("-----\n", "-----\nComment: ours\n\n", 1)
    bundle = written(tmp_path / "bundle", "Paste from -----BEGIN on.\n#" + text(former.cert) + HALF + with_header + HALF)
    own = written(tmp_path / "own", text(pair.cert) + text(weak.cert) + HALF.replace("CERTIFICATE", "PRIVATE KEY"))
    member = etcd(1, *serving(own, written(tmp_path / "keys", text(pair.key) * 5), bundle)).serves().says("tls_block_skipped")
    assert etcdctl("put", "a", "b", *as_client(bundle, pair), at=HTTPS).stdout == "OK\n"
    assert etcdctl("put", "a", "b", *as_client(ca.cert, former.issue("old")), "--command-timeout=1s", at=HTTPS).returncode != 0
    member.says("unknown CA 'former'")
    below = weak.issue("below")
    chain = written(own.with_name("chain"), text(below.cert) + text(weak.cert))
    assert "'weak' has a key of 1024 bits" in etcd(2, *serving(chain, below.key)).refusal()
    assert "is truncated" in etcd(2, *serving(pair.cert, pair.key, ca.cert), "--client-crl-file",
                                  written(tmp_path / "list", text(ca.crl("crl", der=False)) + HALF)).refusal()


def test_an_ed25519_key_with_its_public_key(etcd, ca, tmp_path):
    key = ed25519.Ed25519PrivateKey.generate()
    der = (bytes.fromhex("3051020101300506032b657004220420") +
           key.private_bytes(Encoding.Raw, PrivateFormat.Raw, NoEncryption()) +
           bytes.fromhex("812100") + key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw))
    pem = f"-----BEGIN PRIVATE KEY-----\n{base64.b64encode(der).decode()}\n-----END PRIVATE KEY-----\n"
    etcd(1, *serving(ca.issue("pair", private_key=key).cert, written(tmp_path / "key", pem))).serves()


def test_a_list_that_spells_its_issuer_otherwise_revokes(etcd, etcdctl, ca, tmp_path):
    pair = ca.issue("pair")
    entry = x509.RevokedCertificateBuilder().serial_number(pair.certificate.serial_number).revocation_date(in_days(-1)).build()
    crl = x509.CertificateRevocationListBuilder(subject_of("CA, as Go writes it"), in_days(-1), in_days(99), [], [entry])
    (tmp_path / "crl").write_bytes(crl.sign(ca.private_key, hashes.SHA256()).public_bytes(Encoding.DER))
    member = etcd(1, *serving(pair.cert, pair.key, ca.cert), "--client-crl-file=crl").serves()
    assert etcdctl("put", "a", "b", *as_client(ca.cert, pair), "--command-timeout=1s", at=HTTPS).returncode != 0
    member.says("is revoked")


def test_any_file_among_the_systems_roots_counts(etcd, etcdctl, ca, tmp_path):
    pair = ca.issue("pair", folder=tmp_path / "elsewhere")
    etcd(1, *serving(pair.cert, pair.key)).serves()
    (tmp_path / "roots").mkdir()
    written(tmp_path / "roots/ours.crt", text(ca.cert))
    assert etcdctl("put", "a", "b", at=HTTPS, SSL_CERT_FILE="none", SSL_CERT_DIR="none:roots").stdout == "OK\n"


def test_a_command_finds_its_ca_in_the_systems_bundle(etcd, etcdctl, ca, tmp_path):
    pair = ca.issue("pair", folder=tmp_path / "elsewhere")
    other = ca.issue("other", folder=tmp_path / "elsewhere")
    etcd(1, *serving(pair.cert, pair.key)).serves()
    for second, is_trusted in (ca.cert, True), (pair.cert, True), (other.cert, False):
        written(tmp_path / "bundle", text(other.cert) + text(second))
        result = etcdctl("put", "a", "b", *["--command-timeout=1s"] * (not is_trusted), at=HTTPS,
                         SSL_CERT_FILE="bundle", SSL_CERT_DIR="none")
        assert (result.stdout == "OK\n", "unknown CA" in result.stderr) == (is_trusted, not is_trusted)


@pytest.mark.parametrize("has_tls", [False, True])
def test_to_skip_verification_alone_suits_both_kinds_of_servers(etcd, etcdctl, has_tls):
    etcd(1, *(["--auto-tls", "--listen-client-urls", HTTPS] if has_tls else [])).serves()
    assert etcdctl("endpoint", "health", "--insecure-skip-tls-verify").returncode == 0
    assert etcdctl("get", "a", "--stream", "--insecure-skip-tls-verify", at="127.0.0.1:9,127.0.0.1:4001").returncode == 0


def test_certificates_that_no_url_uses(etcd, etcdctl, ca):
    old = ca.issue("old", days=(-9, -1))
    clients, peers = ["--cert-file", old.cert, "--key-file", old.key], ["--peer-cert-file=none", "--peer-key-file=none"]
    member = etcd(1, *clients, *peers, "--client-cert-auth", "--trusted-ca-file", ca.cert).serves()
    assert [word in line for line in member.log.splitlines() if " warn certificate_unused " in line
            for word in ("expired at", "No such file")] == [True, False, False, True]
    assert etcdctl("put", "a", "b").stdout == "OK\n"
    for flags in [[*clients, "--listen-metrics-urls=https://127.0.0.1:4003"], [*clients, "--log-listen=127.0.0.1:4003"],
                  [*peers, "--initial-advertise-peer-urls=https://127.0.0.1:7002"], [*peers, "--cluster=m2=127.0.0.1:7002"],
                  [*peers, "--listen-peer-urls=http://127.0.0.1:7002,https://127.0.0.1:7003"]]:
        assert "certificate_unused" not in etcd(2, *flags).refusal()


@pytest.mark.parametrize("flags", [
    "--initial-advertise-peer-urls=http://0.0.0.0:7001", "--initial-cluster=m1=http://0.0.0.0:7001",
    "--initial-advertise-peer-urls=http://127.0.0.1:7001,http://0.0.0.0:7002", "--peer-allow-plaintext"])
def test_an_expired_certificate_opens_no_peer_port(etcd, ca, flags):
    old = ca.issue("old", days=(-9, -1))
    peers = ["--peer-cert-file", old.cert, "--peer-key-file", old.key, "--peer-trusted-ca-file", ca.cert,
             "--peer-client-cert-auth", flags]
    member = etcd(1, *peers).serves().says("tls_expired")
    assert "certificate_unused" not in member.log
    if "plaintext" not in flags:
        with pytest.raises((OSError, http.client.HTTPException)):
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://127.0.0.1:7001/roster", timeout=60)
    member.stop()
    if "urls" in flags:
        etcd(2, *peers, "--listen-peer-urls=http://127.0.0.1:7003").serves().says("certificate_unused")


def test_only_a_member_that_is_alone_starts_with_an_expired_peer_certificate(etcd, etcdctl, ca):
    old = ca.issue("old", days=(-9, -1))
    peers = ["--peer-cert-file", old.cert, "--peer-key-file", old.key, "--peer-trusted-ca-file", ca.cert,
             "--initial-advertise-peer-urls=https://127.0.0.1:7001"]
    assert "expired at" in etcd(1, *peers, "--initial-cluster=m1=https://127.0.0.1:7001,m2=https://127.0.0.1:7002").refusal()
    for _ in ("the first start", "a restart"):
        member = etcd(1, *peers, "--data-dir=alone").serves().says("tls_expired")
        assert etcdctl("put", "a", "b").stdout == "OK\n"
        member.stop()


def test_an_expired_certificate_opens_no_client_port(etcd, ca):
    old = ca.issue("old", days=(-9, -1))
    for flag in ("--listen=127.0.0.1:4001", "--client-allow-plaintext", "--listen-client-http-urls=https://127.0.0.1:4003"):
        done = subprocess.run([DECREE, "serve", "--cert-file", old.cert, "--key-file", old.key, flag], timeout=60,
                              cwd=pathlib.Path(old.cert).parent, capture_output=True, text=True)
        assert done.returncode != 0 and "expired at" in done.stderr and "certificate_unused" not in done.stderr


def test_the_address_in_the_folder_counts_for_missing_certificates(etcd, tmp_path):
    first = subprocess.Popen([*WITH_PARENT, program("etcd"), "--name=m1", "--initial-cluster=m1=http://0.0.0.0:7001",
                              "--initial-advertise-peer-urls=http://0.0.0.0:7001", "--heartbeat-interval=10",
                              "--election-timeout=100"], cwd=tmp_path, stderr=subprocess.PIPE, text=True)
    assert any("ready to serve client requests" in line for line in first.stderr)
    first.terminate()
    first.communicate()
    missing = ["--peer-cert-file=none", "--peer-key-file=none", "--peer-trusted-ca-file=none"]
    assert "No such file" in etcd(1, *missing).refusal()
    assert not (tmp_path / "m1.etcd/member/decree/base.snapshot").exists()
    etcd(1, "--initial-advertise-peer-urls=http://0.0.0.0:7001").serves().stop()
    assert "certificate_unused" not in etcd(1, *missing).says("No such file").log


# ---- the system's policy ----

def policy(folder, *lines, algorithms="", first=""):
    return dict(OPENSSL_CONF=str(written(folder / "openssl.cnf", "\n".join(
        ["openssl_conf=top", first, "[top]", "ssl_conf=ssl", "alg_section=algorithms", "[algorithms]", algorithms,
         "[ssl]", "system_default=policy", "[policy]", *lines, ""]))))


def cipher(version):
    """Returns the cipher that the server chooses, or None if it refuses the connection."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.minimum_version = context.maximum_version = version
    try:
        with socket.create_connection(("127.0.0.1", 4001)) as plain, context.wrap_socket(plain) as secure:
            return secure.cipher()[0]
    except (ssl.SSLError, ConnectionError):
        return None


@pytest.mark.parametrize("lines, old, new", [
    (["MinProtocol=TLSv1"], "ECDHE-ECDSA-AES128-GCM-SHA256", "TLS_AES_128_GCM_SHA256"),
    (["MinProtocol=TLSv1.3", "Ciphersuites=TLS_AES_256_GCM_SHA384"], None, "TLS_AES_256_GCM_SHA384"),
    (["MaxProtocol=TLSv1.2", "CipherString=AES256"], "ECDHE-ECDSA-AES256-GCM-SHA384", None)])
def test_the_stricter_rule_counts(etcd, ca, tmp_path, lines, old, new):
    pair = ca.issue("pair")
    member = etcd(1, *serving(pair.cert, pair.key), **policy(tmp_path, *lines)).serves()
    assert [cipher(ssl.TLSVersion.TLSv1_2), cipher(ssl.TLSVersion.TLSv1_3)] == [old, new]
    if old is None:
        member.says("only TLS 1.3, because of OpenSSL's configuration")


@pytest.mark.parametrize("first", ["engines=all\n[all]\ncard=card\n[card]\ndynamic_path=/missing/card.so", "unknown=module"])
def test_a_module_that_cannot_be_loaded_does_not_drop_the_policy(etcd, ca, tmp_path, first):
    pair = ca.issue("pair")
    etcd(1, *serving(pair.cert, pair.key), **policy(tmp_path, "MinProtocol=TLSv1.3", first="[top]\n" + first)).serves()
    assert cipher(ssl.TLSVersion.TLSv1_2) is None and cipher(ssl.TLSVersion.TLSv1_3)
    strict = policy(tmp_path, "MinProtocol=TLSv1.3", first="config_diagnostics=1\n[top]\n" + first)
    assert "openssl.cnf cannot be applied" in etcd(2, *serving(pair.cert, pair.key), **strict).refusal()


@pytest.mark.parametrize("line, flags, bits, words", [
    ("MinProtocol=TLSv1.3", ["--tls-max-version=TLS1.2"], 0, "openssl.cnf allows no version of TLS"),
    ("CipherString=AES256-SHA", ["--tls-max-version=TLS1.2"], 0, "openssl.cnf allows no cipher suite"),
    ("CipherString=DEFAULT@SECLEVEL=0", [], 1024, "a key of 1024 bits"),
    ("CipherString=DEFAULT@SECLEVEL=3", [], 2048, "3072 bits")])
def test_refusals_by_policy(etcd, ca, tmp_path, line, flags, bits, words):
    pair = ca.issue("pair", private_key=rsa.generate_private_key(65537, bits) if bits else None)
    assert words in etcd(1, *serving(pair.cert, pair.key), *flags, **policy(tmp_path, line)).refusal()


def test_fips_without_its_provider(etcd, etcdctl, ca, tmp_path):
    pair, fips = ca.issue("pair"), policy(tmp_path, "MinProtocol=TLSv1.2", algorithms="default_properties=fips=yes")
    etcd(1, **fips).serves().says("openssl_unusable")
    for said in [etcd(2, *serving(pair.cert, pair.key), **fips).refusal(), etcdctl("get", "a", at=HTTPS, **fips).stderr,
                 etcd(2, f"--auth-token=jwt,sign-method=ES256,priv-key={pair.key}", **fips).refusal(),
                 etcdctl("snapshot", "save", "file", **fips).stderr, etcdctl("snapshot", "save", "file").stderr,
                 subprocess.run([DECREE, "cert", "init", "n1=a:1"], cwd=tmp_path, env=fips, capture_output=True,
                                text=True).stderr]:
        assert "openssl.cnf demands fips=yes, but no FIPS provider is loaded" in said


def test_fips_without_its_provider_is_named_to_clients_and_for_files(etcd, etcdctl, tmp_path):
    fips = policy(tmp_path, "MinProtocol=TLSv1.2", algorithms="default_properties=fips=yes")
    member = etcd(1).serves()
    for line in "snapshot save file", "user add root:secret", "auth enable":
        assert etcdctl(*line.split()).returncode == 0
    member.stop()
    etcd(1, **fips).serves()
    said = [etcdctl("get", "a", "--user=root:secret").stderr]
    (tmp_path / "etcdutl").symlink_to(DECREE)
    for words in ["snapshot", "status", "file"], ["snapshot", "restore", "file", "--data-dir=restored"], ["hashkv", "file"]:
        said.append(subprocess.run(["./etcdutl", *words], cwd=tmp_path, env=fips, capture_output=True, text=True).stderr)
    for text in said:
        assert "openssl.cnf demands fips=yes, but no FIPS provider is loaded" in text


def test_a_short_secret_founds_no_cluster(etcd, tmp_path):
    flag = f"--auth-token=jwt,sign-method=HS256,priv-key={written(tmp_path / 'secret', 'x' * 13)}"
    assert "the key of HS256 is too short" in etcd(1, flag).refusal()
    etcd(1, flag + ",short-key=allow").serves().stop()
    etcd(1, flag).serves().says("jwt_key_short bytes=13")

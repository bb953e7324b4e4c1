# SPDX-License-Identifier: MIT
"""test_certificate_forms.py -- decree and a real etcd judge the same unusual chains of certificates."""
import http.client
import os
import re
import ssl
import subprocess

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from etcd_files import program
from nodes import DECREE, free_ports
from wait import wait_until

CA = "basicConstraints=critical,CA:true"
HOST = "subjectAltName=IP:127.0.0.1"
SAME = HOST + ";authorityKeyIdentifier=none;subject=/CN=s"
CONSTRAINED = CA + ";nameConstraints=permitted~DNS:example.test,permitted~IP:127.0.0.0/255.0.0.0"
POLICY = "certificatePolicies=1.2.3.4"
DEMANDING = f"{CA};policyConstraints=requireExplicitPolicy:0;{POLICY}"
PSS = "sign=-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:"
KEYS = {"secp256k1": "EC -pkeyopt ec_paramgen_curve:secp256k1", "RSA": "RSA", "Ed25519": "ED25519", "Ed448": "ED448"}

# A form is a chain, from the trusted certificate to the leaf. Each has the lines of openssl's extensions, with ; between them
# and ~ for openssl's own ;. Words of this test: subject=NAME, key=KIND (see KEYS), sign=OPTIONS (of openssl x509), old (it has
# expired), and the kinds of second copies in issue().
ACCEPTED = {
    "ordinary": [CA, CA, HOST],
    "no digitalSignature": [CA, HOST + ";keyUsage=keyEncipherment,dataEncipherment"],
    "the subject of its CA": [CA + ";subject=/CN=same", HOST + ";subject=/CN=same;authorityKeyIdentifier=none"],
    "the subject of its CA, above an intermediate": [CA + ";subject=/CN=twice",
                                                     CA + ";subject=/CN=twice;authorityKeyIdentifier=none", HOST],
    "two CAs of one name": [CA + ";other key trusted too", HOST + ";authorityKeyIdentifier=none"],
    "a renewed CA": [CA + ";renewed", HOST + ";authorityKeyIdentifier=keyid,issuer:always"],
    "another key id": [CA + ";renewed;subjectKeyIdentifier=0102", HOST + ";2.5.29.35=DER:300480020102"],
    "an expired copy of the intermediate is trusted": [CA, CA + ";old copy trusted", HOST],
    "an expired copy of the intermediate is sent": [CA, CA + ";old copy sent", HOST],
    "any usage": [CA, HOST + ";extendedKeyUsage=anyExtendedKeyUsage"],
    "a CA with any usage": [CA + ";extendedKeyUsage=anyExtendedKeyUsage", HOST],
    "Netscape's type": [CA, HOST + ";nsCertType=objsign"],
    "constraints and a dot in the subject": [CONSTRAINED, HOST + ";subject=/CN=jane.doe"],
    "the leaf itself is trusted": [HOST + ";nsCertType=objsign"],
    "the policy that is demanded": [CA, DEMANDING, f"{HOST};{POLICY}"],
    "a policy that nobody demands": [CA, f"{CA};{POLICY}", HOST + ";certificatePolicies=1.2.3.5"],
    "Ed25519 and PSS": [CA + ";key=RSA", f"{CA};key=Ed25519;{PSS}digest", HOST],
    "names of all kinds within the constraints": [
        CONSTRAINED + ",permitted~email:example.test,permitted~URI:.example.test,excluded~DNS:a.b.example.test",
        HOST + ",DNS:*.EXAMPLE.test,email:a@example.test,URI:spiffe://a.example.test/n1"],
}
REFUSED = {
    "an unknown CA": ([CA + ";untrusted", HOST], "unknown CA"),
    "a CA of the same name": ([CA + ";other key trusted", HOST], "has another key"),
    "the subject of a CA with another key": ([CA + ";subject=/CN=s1;other key trusted", f"{SAME}1"], "has another key"),
    "the subject of an expired CA": ([CA + ";subject=/CN=s2;old", f"{SAME}2"], "expired at"),
    "the subject of a trusted leaf": (["basicConstraints=CA:false;subject=/CN=s3", f"{SAME}3"], "is no CA"),
    "the subject of a CA that excludes it": ([CA + ";subject=/CN=s4;nameConstraints=excluded~IP:127.0.0.0/255.0.0.0",
                                              f"{SAME}4"], "excluded"),
    "the subject of a CA that the file rejects": ([CA + ";subject=/CN=s5;rejected", f"{SAME}5"], "needs clientAuth"),
    "an expired leaf": ([CA, HOST + ";old"], "expired at"),
    "an expired intermediate": ([CA, CA + ";old", HOST], "expired at"),
    "an expired root": ([CA + ";old", HOST], "expired at"),
    "a leaf as issuer": ([CA, "basicConstraints=CA:false", HOST], "is no CA"),
    "an issuer without constraints": ([CA, "keyUsage=keyCertSign", HOST], "is no CA"),
    "a trusted leaf as issuer": (["basicConstraints=CA:false", HOST], "is no CA"),
    "a CA that may not sign": ([CA + ";keyUsage=cRLSign", HOST], "is no CA"),
    "too many CAs": ([CA + ",pathlen:0", CA, HOST], "path length"),
    "a leaf for servers": ([CA, HOST + ";extendedKeyUsage=serverAuth"], "needs clientAuth"),
    "a CA for mail": ([CA, CA + ";extendedKeyUsage=emailProtection", HOST], "needs clientAuth"),
    "a name outside of the constraints": ([CONSTRAINED, CA, HOST + ",DNS:other.test"], "subtree violation"),
    "a CA with a critical type": ([CA + ";nsCertType=critical,objCA", HOST], "critical extension"),
    "a CA that the file rejects": ([CA + ";rejected", HOST], "rejected"),
    "an unknown critical extension": ([CA, HOST + ";1.2.3.4=critical,ASN1:NULL"], "critical extension"),
    "a root without constraints": (["keyUsage=keyCertSign", HOST], "is no CA"),
    "a root with only Netscape's type": (["nsCertType=sslCA", HOST], "is no CA"),
    "an address outside of the constraints": ([CONSTRAINED, HOST + ",IP:::1"], "permitted subtree"),
    "a host that only ends alike": ([CONSTRAINED, HOST + ",DNS:anexample.test"], "permitted subtree"),
    "a constrained URI without a host": ([CA + ";nameConstraints=excluded~URI:a.test", HOST + ",URI:urn:a:b"], "name syntax"),
}
# Debian's etcd may be built with an older Go than etcd 3.6 is, and then it lets these in.
REFUSED_BY_NEW_GO = {
    "no policy where one is demanded": ([CA, DEMANDING, HOST], "no explicit policy"),
    "another policy than is demanded": ([CA, DEMANDING, HOST + ";certificatePolicies=1.2.3.5"], "no explicit policy"),
    "any policy where that is inhibited": ([CA, DEMANDING + ";inhibitAnyPolicy=0", HOST + ";certificatePolicies=2.5.29.32.0"],
                                           "no explicit policy"),
    "a key with which anybody can sign": ([CA, CA + ";key=exponent 1", HOST], "rejected"),
    "a wildcard for an excluded host": ([CA + ";nameConstraints=excluded~DNS:n1.a.test", HOST + ",DNS:*.a.test"], "excluded"),
}
MAPPED = "a mapped address in an excluded network"
ACCEPTED_BY_OPENSSL = {
    MAPPED: [CA + ";nameConstraints=excluded~IP:127.0.0.0/255.0.0.0", "subjectAltName=IP:::ffff:127.0.0.1"],
    "an issuer in other letters": [CA + ";subject=/CN=letters;capitals trusted", HOST],
    "a copy of the trusted leaf": [f"{CA};{HOST};copy trusted"],
    "a foreign curve": [CA, CA + ";key=secp256k1", HOST],
    "Ed448": [CA + ";key=Ed448", HOST],
    "SHA-224": [CA, HOST + ";sign=-sha224"],
    "a long salt": [CA + ";key=RSA", f"{HOST};{PSS}max"],
    "a critical extension that only OpenSSL knows": [CA, HOST + ";noCheck=critical,ignored"],
    "mail in an excluded subdomain": [CA + ";nameConstraints=excluded~email:a.test", HOST + ",email:u@b.a.test"],
    "a negative serial number": [CA, HOST + ";sign=-set_serial -5"],
}
REFUSED_BY_OPENSSL = {
    "constraints on mail and one in the subject": ([CA + ";nameConstraints=permitted~email:example.test",
                                                    HOST + ";subject=/CN=a/emailAddress=a@other.test"], "permitted subtree"),
    "an intermediate with another key id": ([CA, CA, HOST + ";2.5.29.35=DER:300480020102"], "unknown CA"),
}
REFUSALS = {**REFUSED, **REFUSED_BY_NEW_GO, **REFUSED_BY_OPENSSL}
CAUSES = {name: cause for name, (_, cause) in REFUSALS.items()}
FORMS = {**ACCEPTED, **ACCEPTED_BY_OPENSSL, **{name: chain for name, (chain, _) in REFUSALS.items()}}
OWN_WORDS = {"capitals trusted", "copy trusted", "old", "rejected", "renewed", "untrusted", "other key trusted",
             "old copy trusted", "old copy sent", "other key trusted too"}


def openssl(*words):
    """`openssl x509` would spend most of its time loading the system's CAs, which it does not need."""
    return subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True, text=True,
                          env=dict(os.environ, SSL_CERT_FILE=os.devnull)).stdout


def setting(lines, name, default):
    return next((line.removeprefix(name + "=") for line in lines if line.startswith(name + "=")), default)


def make_key(key, public, kind):
    """The usual kind, P-256, is made in this process, because a start of openssl costs much more than such a key."""
    if kind == "exponent 1":  # which no tool makes
        real = rsa.generate_private_key(65537, 2048).private_numbers()
        numbers = [0, real.public_numbers.n, 1, 1, real.p, real.q, 1, 1, real.iqmp]
        public.write_text("asn1=SEQUENCE:key\n[key]\n" + "".join(f"n{i}=INTEGER:{n}\n" for i, n in enumerate(numbers)))
        openssl("asn1parse", "-genconf", public, "-noout", "-out", key)
        openssl("pkey", "-in", key, "-pubout", "-out", public)
    elif kind:
        openssl("genpkey", "-algorithm", *KEYS[kind].split(), "-out", key)
        openssl("pkey", "-in", key, "-pubout", "-out", public)
    else:
        made = ec.generate_private_key(ec.SECP256R1())
        key.touch(0o600)
        key.write_bytes(made.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
        public.write_bytes(made.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo))


def sign(path, subject, lines, issuer, days):
    """Makes PATH.pem for PATH.key, which is new unless it exists."""
    key, public, extensions = (path.with_suffix(ending) for ending in (".key", ".pub", ".ext"))
    if not key.exists():
        make_key(key, public, setting(lines, "key", None))
    extensions.write_text("".join(line.replace("~", ";") + "\n" for line in lines if not line.startswith(("key=", "sign="))))
    signer = ["-key", key] if issuer is None else [
        "-force_pubkey", public, "-CA", issuer.with_suffix(".pem"), "-CAkey", issuer.with_suffix(".key")]
    openssl("x509", "-new", "-subj", subject, *signer, *setting(lines, "sign", "").split(), "-days", days,
            "-extfile", extensions, "-out", path.with_suffix(".pem"))
    return path.with_suffix(".pem").read_text()


def issue(folder, name, chain):
    """Writes NAME.pem with the leaf and the intermediates, and NAME.key. Returns the trusted certificates."""
    trusted, sent, issuer = "", "", None
    for depth, text in enumerate(chain):
        path, words = folder / (name if depth == len(chain) - 1 else f"{name}-{depth}"), text.split(";")
        subject = setting(words, "subject", f"/CN={path.name}")
        lines = [word for word in words if word not in OWN_WORDS and not word.startswith("subject=")]
        if "old copy trusted" in words:
            trusted += sign(path, subject, lines, issuer, 0)
        old_copy = sign(path, subject, lines, issuer, 0) if "old copy sent" in words else ""
        renewed = sign(path, subject, [CA], issuer, 9) if "renewed" in words else ""
        if "copy trusted" in words:
            renewed = sign(path, subject, lines, issuer, 9)
        if "capitals trusted" in words:
            renewed = sign(path, subject.upper(), lines, issuer, 9)
        certificate = sign(path, subject, lines, issuer, 0 if "old" in words else 9)
        if "other key trusted too" in words:
            trusted += sign(folder / f"{name}-other", subject, lines, None, 9)
        if "other key trusted" in words:
            trusted += sign(folder / f"{name}-other", subject, lines, None, 9)
        elif "rejected" in words:
            trusted += openssl("x509", "-in", path.with_suffix(".pem"), "-addreject", "clientAuth", "-trustout")
        elif depth == 0 and "untrusted" not in words:
            trusted += renewed or certificate
        if depth > 0 or len(chain) == 1:
            sent = old_copy + certificate + sent
        issuer = path
    (folder / f"{name}.pem").write_text(sent)
    return trusted


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    folder = tmp_path_factory.mktemp("forms")
    trusted = {name: issue(folder, name, chain) for name, chain in FORMS.items()}
    (folder / "ca.pem").write_text("".join(trusted.values()))
    for name in FORMS:  # OpenSSL is slow to load all of them, so a case of one form trusts only that and the ordinary one.
        (folder / f"{name}.trusted").write_text("".join(trusted[each] for each in dict.fromkeys(["ordinary", name])))
    # Go cannot read entries with settings of trust.
    plain = re.sub("(?s)-----BEGIN TRUSTED.*?END TRUSTED CERTIFICATE-----\n", "", (folder / "ca.pem").read_text())
    (folder / "go.pem").write_text(plain)
    last = sign(folder / "last", "/CN=last", [CA], None, 0)
    wait_until(lambda: subprocess.run(["openssl", "verify", "-CAfile", folder / "last.pem"], input=last, text=True, check=False,
                                      capture_output=True).returncode != 0, 30, "the old certificates have expired")
    return folder


def is_served(port, files, name):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(files / f"{name}.pem", files / f"{name}.key")
    connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=context)
    try:
        connection.request("GET", "/version")
        return connection.getresponse().status == 200
    except (ssl.SSLError, ConnectionError):
        return False
    finally:
        connection.close()


@pytest.fixture
def serve(files, tmp_path):
    processes = []

    def serve(command, trusted, name="ordinary"):
        port, peer = free_ports(2)
        with open(tmp_path / f"{port}.log", "wb") as log:
            processes.append(subprocess.Popen(
                [*command, "--data-dir", tmp_path / str(port), "--listen-client-urls", f"https://127.0.0.1:{port}",
                 "--advertise-client-urls", f"https://127.0.0.1:{port}", "--listen-peer-urls", f"http://127.0.0.1:{peer}",
                 "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}",
                 "--initial-cluster", f"default=http://127.0.0.1:{peer}",
                 "--cert-file", files / f"{name}.pem", "--key-file", files / f"{name}.key", "--client-cert-auth",
                 "--trusted-ca-file", files / trusted], stdout=log, stderr=log))
        wait_until(lambda: is_served(port, files, "ordinary"), 60, "the server answers")
        return port

    yield serve
    for process in processes:
        process.kill()
        process.wait()


@pytest.mark.parametrize("server", ["etcd", "decree"])
def test_clients_are_judged_alike(server, serve, files):
    port = serve([program("etcd")], "go.pem") if server == "etcd" else serve([DECREE, "serve"], "ca.pem")
    names = FORMS if server == "decree" else [*ACCEPTED, *REFUSED, *REFUSED_BY_OPENSSL]
    accepted = {**ACCEPTED, **(ACCEPTED_BY_OPENSSL if server == "decree" else REFUSED_BY_OPENSSL)}
    assert [name for name in names if is_served(port, files, name) != (name in accepted)] == []


def put(port, files, trusted):
    return subprocess.run([DECREE, "put", "a", "b", "--endpoints", f"https://127.0.0.1:{port}", "--cacert", files / trusted,
                           "--cert", files / "ordinary.pem", "--key", files / "ordinary.key"],
                          capture_output=True, text=True, check=False)


@pytest.mark.parametrize("name", ACCEPTED)
def test_servers_are_accepted(name, serve, files):
    done = put(serve([DECREE, "serve"], f"{name}.trusted", name), files, f"{name}.trusted")
    assert done.stdout == "OK\n", done.stderr


def test_a_mapped_address_does_not_evade_an_exclusion(serve, files):
    done = put(serve([DECREE, "serve"], f"{MAPPED}.trusted", MAPPED), files, f"{MAPPED}.trusted")
    assert done.returncode != 0 and "is for ::ffff:127.0.0.1, not for 127.0.0.1" in done.stderr


@pytest.mark.parametrize("name", CAUSES)
def test_the_log_names_the_cause(name, serve, files, tmp_path):
    port = serve([DECREE, "serve"], f"{name}.trusted")
    assert not is_served(port, files, name)
    log = tmp_path / f"{port}.log"
    wait_until(lambda: "the client's certificate" in log.read_text(), 30, "the refusal is logged")
    assert CAUSES[name] in log.read_text()

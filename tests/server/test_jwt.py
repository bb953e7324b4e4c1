# SPDX-License-Identifier: MIT
"""test_jwt.py -- our JSON Web Tokens are checked by PyJWT, and PyJWT's by us."""
import base64
import hmac
import os
import queue
import subprocess
import time

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from callers import BAD_TOKEN, OK, PASSWORD, Caller, outcome
from wait import wait_until

REVISION = 3  # the revision of the auth store after serve()
OLD_REVISION = ("INVALID_ARGUMENT", "etcdserver: revision of auth store is old")
KEYS = {"RSA": rsa.generate_private_key(65537, 2048), "EdDSA": ed25519.Ed25519PrivateKey.generate(),
        "ES256": ec.generate_private_key(ec.SECP256R1()), "ES384": ec.generate_private_key(ec.SECP384R1()),
        "ES512": ec.generate_private_key(ec.SECP521R1()), "other": ec.generate_private_key(ec.SECP256R1())}
SECRET = os.urandom(64)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("keys")
    (folder / "HS").write_bytes(SECRET)
    for name, key in KEYS.items():
        (folder / name).write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
        (folder / f"{name}.pub").write_bytes(key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo))
    return folder


def serve(start, options):
    nobody = Caller(f"127.0.0.1:{start('token=jwt,' + options).port}")
    nobody.add_root("root", password=PASSWORD)
    nobody.call("Auth/AuthEnable")
    return nobody


def verdicts(caller, *tokens):
    return {caller.with_token(token).read() for token in tokens}


def signed(key=KEYS["ES256"], method="ES256", **changes):
    claims = {"username": "root", "revision": REVISION, "exp": int(time.time()) + 600, **changes}
    return jwt.encode({name: value for name, value in claims.items() if value is not None}, key, method)


@pytest.mark.parametrize("method", ["EdDSA", *(f"{kind}S{bits}" for kind in "EHRP" for bits in (256, 384, 512))])
def test_each_method_both_ways(start, folder, method):
    name = {"RS": "RSA", "PS": "RSA", "HS": "HS"}.get(method[:2], method)
    key = KEYS.get(name, SECRET)
    nobody = serve(start, f"sign-method={method},priv-key={folder / name},pub-key={folder / name}.pub,ttl=+1h30m")
    before, token = time.time(), nobody.login("root").token
    claims = jwt.decode(token, key if name == "HS" else key.public_key(), [method])
    assert before - 1 <= claims.pop("exp") - 5400 <= time.time() + 1
    assert claims == dict(username="root", revision=REVISION)
    theirs = signed(key, method)
    assert verdicts(nobody, token, theirs) == {OK}
    text = theirs.rpartition(".")[0] + "."
    assert verdicts(nobody, text + token.rpartition(".")[2], text, theirs[:-4]) == {BAD_TOKEN}


def test_a_public_key_verifies_only_proper_tokens(start, folder):
    nobody = serve(start, f"sign-method=ES256,pub-key={folder}/ES256.pub")
    assert nobody.attempt("Auth/Authenticate", name="root", password=PASSWORD)[1].endswith("verify-only key")
    assert nobody.with_token(signed()).read() == OK
    text = signed(SECRET, "HS256").rpartition(".")[0]
    mac = base64.urlsafe_b64encode(hmac.digest((folder / "ES256.pub").read_bytes(), text.encode(), "sha256"))
    for bad in [f"{text}.{mac.decode().rstrip('=')}", signed(None, "none"), signed(KEYS["other"]), signed(exp=None),
                signed(exp=1), signed(exp=1e300), signed(nbf=int(time.time()) + 500), signed(revision=None),
                signed(revision=REVISION + 1), signed(revision=-1), signed(username=""), signed(username=7),
                signed(username="root\0"), signed(username="u" * 257), signed() + "==", "..", "a.b.c.d"]:
        assert nobody.with_token(bad).read() == BAD_TOKEN, bad


def test_the_log_says_why_a_token_is_refused(capfd, start, folder):
    nobody = serve(start, f"sign-method=ES256,pub-key={folder}/ES256.pub")
    assert nobody.with_token(signed(exp=1)).read() == BAD_TOKEN and "jwt_refused" not in capfd.readouterr().err
    for reason, token in {
            "claim exp": signed(exp=None), "4096 bytes": signed(groups="g" * 4000), "another alg": signed(SECRET, "HS256"),
            "signature": signed(KEYS["other"]), "claim username": signed(username=None), "claim revision": signed(revision=None),
            "too high": signed(revision=REVISION + 1), "claim nbf": signed(nbf=2 ** 40), "claim aud": signed(aud="web")}.items():
        assert nobody.with_token(token).attempt("KV/Put", key=b"k") == BAD_TOKEN
        assert reason in capfd.readouterr().err


@pytest.mark.parametrize("option, ours, others", [
    ("", [None, "etcd", ["web", "decree"]], ["web", ["web"], [], 7]), (",aud=web", [None, "web"], ["etcd"]),
    (",aud=*", ["any"], [])])
def test_a_token_for_another_audience_is_refused(start, folder, option, ours, others):
    nobody = serve(start, f"sign-method=ES256,pub-key={folder}/ES256.pub{option}")
    assert [nobody.with_token(signed(aud=name)).read() for name in ours + others] == [OK] * len(ours) + [BAD_TOKEN] * len(others)


def test_the_ends_of_a_token(start, folder):
    nobody = serve(start, f"sign-method=ES256,priv-key={folder}/ES256")
    brief = wait_until(lambda: (caller := nobody.with_token(signed(exp=int(time.time()) + 1))).read() == OK and caller,
                       60, "it is cached")
    wait_until(lambda: brief.read() == BAD_TOKEN, 60, "the cached token expires")
    root = nobody.login("root")
    root.call("Auth/RoleAdd", name="r")
    assert root.read() == OLD_REVISION
    root.call("Auth/UserChangePassword", name="root", password="new")
    assert root.attempt("Auth/UserList") == OLD_REVISION
    assert nobody.login("root", "new").read() == OK


def test_an_outdated_token_renews_leases_until_the_password_changes(start, folder):
    root, renewals = serve(start, f"sign-method=ES256,priv-key={folder}/ES256").login("root"), queue.Queue()
    root.call("Lease/LeaseGrant", ID=7, TTL=600)
    renewed = root.stream("Lease/LeaseKeepAlive", iter(renewals.get, None))
    renewals.put(dict(ID=7))
    assert outcome(renewed) == OK
    root.call("Auth/RoleAdd", name="r")
    renewals.put(dict(ID=7))
    assert outcome(renewed) == root.attempt("Lease/LeaseKeepAlive", ID=7) == root.attempt("Lease/LeaseTimeToLive", ID=7) == OK
    root.call("Auth/UserChangePassword", name="root", password="new")
    renewals.put(dict(ID=7))
    assert outcome(renewed) == OLD_REVISION


@pytest.mark.parametrize("option, text", [
    ("jwtx", "give simple"), ("jwt", "sign-method must be"), ("jwt,sign-method=none", "sign-method must be"),
    ("jwt,ttl", "NAME=VALUE"), ("jwt,sign-method=HS256,pub-key=HS", "add priv-key"),
    ("jwt,sign-method=HS256,priv-key=/dev/null", "is empty"), ("jwt,sign-method=HS256,priv-key=HS,ttl=10", "ttl must be"),
    ("jwt,sign-method=HS256,priv-key=HS,ttl=-5m", "ttl must be"),
    ("jwt,sign-method=ES256,priv-key=missing", "cannot open missing"), ("jwt,sign-method=ES256,priv-key=ES256.pub", "private"),
    ("jwt,sign-method=ES256,priv-key=RSA", "needs an EC key"), ("jwt,sign-method=ES256,priv-key=ES384", "curve"),
    ("jwt,sign-method=ES256,priv-key=ES256,pub-key=other.pub", "is not the public key")])
def test_bad_options_stop_the_start(folder, option, text):
    result = subprocess.run([os.environ["MEMORY_SERVER"], "token=" + option], cwd=folder, capture_output=True, text=True,
                            timeout=60, check=False)
    assert result.returncode == 1 and result.stderr.startswith("--auth-token: ") and text in result.stderr

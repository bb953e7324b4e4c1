# SPDX-License-Identifier: MIT
"""test_auth.py -- compares the Auth service with etcd's, and tests passwords, simple tokens, limits and the audit log."""
import base64
import random

import grpc
import pytest

from callers import BAD_TOKEN, LOGIN_FAILED, NO_USER, OK, PASSWORD, Caller, audit_lines, outcome
from test_like_etcd import etcd  # noqa: F401 (a fixture)
from wait import wait_until

KNOWN_HASH = "$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga"  # the hash of "allmine", by etcd's bcrypt
UNKNOWN_TOKEN = "0" * 48 + "." + "0" * 16


def encoded(text):
    return base64.b64encode(text.encode()).decode()


@pytest.fixture
def serve(start):
    return lambda *options: Caller(f"127.0.0.1:{start(*options).port}")


@pytest.fixture
def nobody(serve):
    return serve().enable().with_token(None)


def answer(caller, method, fields):
    try:
        response = caller.call(f"Auth/{method}", **fields)
    except grpc.RpcError as error:
        return error.code(), error.details()
    return [(field.name, str(value)) for field, value in response.ListFields() if field.name not in ("header", "token")]


def random_request(draw):
    user, role = draw.choice(["ann", "bob", "root"]), draw.choice(["r", "s"])
    key, end = draw.choice([(b"a", b""), (b"b", b"c"), (b"d", b"\0")])
    return draw.choice([
        ("UserAdd", dict(name=draw.choice(["", "bob"]), password="p", options={})), ("UserDelete", dict(name="bob")),
        ("UserChangePassword", dict(name="bob", password=draw.choice("pq"))), ("Authenticate", dict(name="bob", password="p")),
        ("UserGet", dict(name=user)), ("UserList", {}), ("RoleGet", dict(role=role)), ("RoleList", {}),
        ("UserGrantRole", dict(user=user, role=role)), ("UserRevokeRole", dict(name=user, role=role)),
        ("RoleAdd", dict(name=draw.choice(["", role]))), ("RoleDelete", dict(role="s")),
        ("RoleGrantPermission", dict(name=role, perm=dict(permType=draw.randrange(3), key=key, range_end=end))),
        ("RoleRevokePermission", dict(role=role, key=key, range_end=end))])


def test_the_answers_are_those_of_etcd(serve, etcd):  # noqa: F811
    sides, draw = {None: [serve(), Caller(etcd.endpoint)]}, random.Random(1)

    def both(caller, method, fields):
        ours, theirs = (answer(side, method, fields) for side in sides[caller])
        assert ours == theirs, (caller, method, fields)

    for request in [("Authenticate", dict(name="root")), ("AuthDisable", {}), ("AuthEnable", {}),
                    ("UserAdd", dict(name="root", password="p", options={})), ("AuthEnable", {}),
                    ("UserAdd", dict(name="ann", password="p", options={})), ("RoleAdd", dict(name="root")),
                    ("UserAdd", dict(name="machine", options=dict(no_password=True))),
                    ("UserGrantRole", dict(user="root", role="root")), ("AuthEnable", {}),
                    ("Authenticate", dict(name="machine", password="p")), ("UserList", {}), ("AuthDisable", {})]:
        both(None, *request)
    sides.update({name: [side.login(name, "p") for side in sides[None]] for name in ("root", "ann")})
    for _ in range(300):
        both(draw.choice(["root", "root", "ann"]), *random_request(draw))
    for request in [("UserDelete", dict(name="root")), ("RoleDelete", dict(role="root")),
                    ("UserRevokeRole", dict(name="root", role="root")), ("AuthEnable", {}), ("AuthDisable", {})]:
        both("ann", *request)
        both("root", *request)


def test_the_status_and_the_role_root(nobody):
    status, root = nobody.with_token("no token").call("Auth/AuthStatus"), nobody.login("root")
    assert status.enabled and status.authRevision == nobody.metric("etcd_debugging_auth_revision") == 4
    assert [(p.permType, p.key, p.range_end) for p in root.call("Auth/RoleGet", role="root").perm] == [(2, b"", b"\0")]


def test_unusable_requests_are_refused(nobody):
    root = nobody.login("root")
    for method, fields, text in [
            ("UserAdd", dict(name="u", password="p" * 73), "72 bytes"), ("UserAdd", dict(name="u", password="p\0q"), "zero"),
            ("Authenticate", dict(name="root", password=PASSWORD + "\0x"), "zero"),
            ("Authenticate", dict(name="root\0", password=PASSWORD), "failed"), ("Authenticate", {}, "failed"),
            ("Authenticate", dict(name="u" * 300), "failed"), ("Authenticate", dict(name="u" * 40000), "too large"),
            ("UserAdd", dict(name="u\0v"), "UTF-8"), ("UserAdd", dict(name="u" * 257), "256 bytes"),
            ("UserChangePassword", dict(name="root"), "empty"), ("UserAdd", dict(name="u", hashedPassword=KNOWN_HASH), "base64"),
            ("UserAdd", dict(name="u", hashedPassword=encoded(KNOWN_HASH.replace("2a", "2x"))), "bcrypt hash"),
            ("UserAdd", dict(name="u", hashedPassword=encoded(KNOWN_HASH.replace("10", "15"))), "cost"),
            ("RoleGrantPermission", dict(name="r"), "permission not given"),
            ("RoleGrantPermission", dict(name="r", perm=dict(permType=3, key=b"k")), "invalid auth management")]:
        code, details = root.attempt(f"Auth/{method}", **fields)
        assert code == "INVALID_ARGUMENT" and text in details, (method, fields)


def test_imported_empty_and_longest_passwords(nobody):
    for name, password, fields in [("a", "allmine", dict(hashedPassword=encoded(KNOWN_HASH))), ("b", "", {}),
                                   ("c", "é" * 36, dict(password="é" * 36))]:
        nobody.login("root").call("Auth/UserAdd", name=name, **fields)
        assert nobody.login(name, password).token
        assert nobody.attempt("Auth/Authenticate", name=name, password=password[:-1] + "è") == LOGIN_FAILED


def test_a_long_password_that_an_old_etcd_has_taken_still_opens(nobody):
    password = "0123456789abcdef" * 8
    nobody.login("root").call("Auth/UserAdd", name="u", password=password[:72])  # etcd 3.4 hashes only these bytes.
    assert nobody.attempt("Auth/Authenticate", name="u", password=password) == OK
    assert nobody.attempt("Auth/Authenticate", name="u", password=password[:71] + "x" + password[72:]) == LOGIN_FAILED


def test_only_a_repeated_correct_login_skips_hashing(nobody):
    for name, password, hashed in [("root", PASSWORD, 1), ("unknown", PASSWORD, 2), ("root", "guess", 3), ("root", PASSWORD, 4)]:
        is_right = (name, password) == ("root", PASSWORD)
        assert nobody.attempt("Auth/Authenticate", name=name, password=password) == (OK if is_right else LOGIN_FAILED)
        assert nobody.metric("decree_auth_logins_hashed_total") == hashed
    assert nobody.metric("decree_auth_logins_refused_total") == 2


def test_a_stranger_causes_no_hash_and_an_endless_one_delays_no_stop(serve):
    nobody = serve("cost=31")
    nobody.add_root("root", hashedPassword=encoded(KNOWN_HASH))
    nobody.call("Auth/AuthEnable")
    assert nobody.attempt("Auth/UserAdd", name="u", password="p") == NO_USER
    root = nobody.login("root", "allmine")
    calls = [root.send("Auth/UserAdd", name="u", password="p") for _ in range(5)]
    wait_until(lambda: nobody.metric("decree_auth_passwords_waiting"), 60, "all threads are busy")
    assert nobody.login("root", "allmine").read() == OK
    assert all(call.cancel() for call in calls)


def test_the_forms_of_a_token(nobody):
    token = nobody.login("root").token
    forged = "01"[token[0] == "0"] + token[1:]
    assert nobody.with_token(forged).read() == BAD_TOKEN
    for header in ("token", "authorization"):
        assert nobody.with_token(token, header).read() == nobody.with_token("Bearer " + token, header).read() == OK
    for bad in map(nobody.with_token, (forged, token[:-1], token + "0", "abc.99999999", "x" * 5000)):
        assert bad.read() == bad.attempt("Auth/UserList") == BAD_TOKEN
        assert bad.attempt("Auth/Authenticate", name="root", password=PASSWORD) == OK


def test_unknown_tokens_get_their_verdict_on_streams_and_at_the_gateway(serve):
    unknown = serve("room=1").enable().with_token(UNKNOWN_TOKEN)
    assert {outcome(call) for call in [unknown.send("KV/Range", key=b"k") for _ in range(10)]} == {BAD_TOKEN}
    assert "invalid auth token" in next(unknown.send("Watch/Watch", create_request=dict(key=b"k"))).cancel_reason
    for path, body in [("kv/range", dict(key="aw==")), ("watch", dict(create_request=dict(key="aw==")))]:
        with unknown.http(f"/v3/{path}", body) as page:
            assert b"invalid auth token" in page.readline()


def test_a_stream_does_not_wait_for_ever_for_a_verdict(serve):
    watch = serve("held=1", "timeout=50").with_token(UNKNOWN_TOKEN).send("Watch/Watch", create_request=dict(key=b"k"))
    assert outcome(watch) == ("UNAVAILABLE", "etcdserver: request timed out")


def test_the_ends_of_a_simple_token(nobody):
    root = nobody.login("root")
    root.add_root("ann", password="p")
    ann = nobody.login("ann", "p")
    root.call("Auth/RoleAdd", name="other")
    assert ann.read() == OK
    root.call("Auth/UserChangePassword", name="ann", password="q")
    assert ann.read() == BAD_TOKEN
    assert nobody.attempt("Auth/Authenticate", name="ann", password="p") == LOGIN_FAILED
    ann = nobody.login("ann", "q")
    root.call("Auth/UserDelete", name="ann")
    assert ann.read() == BAD_TOKEN
    root.add_root("ann", password="q")
    assert ann.read() == BAD_TOKEN
    root.call("Auth/AuthDisable")
    assert root.read() == nobody.with_token("no token").read() == OK
    nobody.call("Auth/AuthEnable")
    assert root.read() == BAD_TOKEN


def test_open_requests_are_limited_for_each_user(serve):
    root = serve("user_requests=2").enable()
    root.add_root("ann", password="p")
    watches = [root.login("root").send("Watch/Watch", create_request=dict(key=b"k")) for _ in range(2)]
    assert all(next(watch).created for watch in watches)
    code, details = root.read()
    assert code == "RESOURCE_EXHAUSTED" and "--max-user-requests" in details
    assert root.login("ann", "p").read() == OK
    watches[0].cancel()
    wait_until(lambda: root.read() == OK, 60, "the ended watch does not count")


def test_the_audit_log(serve, tmp_path):
    path, odd = tmp_path / "audit", 'é"\\\n\x1b\x9b'
    nobody = serve(f"audit={path}").enable().with_token(None)
    nobody.attempt("Auth/Authenticate", name=odd, password="p")
    nobody.attempt("Auth/UserDelete", name="root")
    nobody.login("root").attempt("Auth/RoleGrantPermission", name="r", perm=dict(permType=1, key=b"a", range_end=b"\xff"))
    wait_until(lambda: len(audit_lines(path)) >= 7, 60, "all lines are written")
    lines = audit_lines(path)
    assert all(line.pop("client").startswith("127.0.0.1:") and line.pop("time").endswith("Z") for line in lines)
    assert lines == [
        dict(event="user_add", outcome="done", user="root"),
        dict(event="role_add", outcome="done", role="root"),
        dict(event="user_grant_role", outcome="done", user="root", role="root"),
        dict(event="auth_enable", outcome="done"),
        dict(event="login", outcome="refused", user=odd, reason=LOGIN_FAILED[1]),
        dict(event="user_delete", outcome="refused", user="root", reason="etcdserver: user name is empty"),
        dict(event="role_grant_permission", outcome="refused", caller="root", role="r", access="write", key="a",
             range_end="\xff", reason="etcdserver: role name not found")]
    assert path.stat().st_mode & 0o777 == 0o600 and b"\x9b" not in path.read_bytes()

# SPDX-License-Identifier: MIT
"""test_auth.py -- the Auth service beside etcd's; passwords, simple tokens, limits and the audit log."""
import base64
import json
import random
import urllib.error
import urllib.request

import pytest

from logins import INVALID_TOKEN, LOGIN_FAILED, ROOT_PASSWORD, Port, audit_lines, outcome
from test_like_etcd import etcd  # noqa: F401 (a fixture)
from wait import wait_until

KNOWN_HASH = "$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga"  # of "allmine", by the bcrypt that etcd uses


def encoded(text):
    return base64.b64encode(text.encode()).decode()


@pytest.fixture
def open_port(start):
    return lambda *options: Port(f"127.0.0.1:{start(*options).port}")


@pytest.fixture
def port(open_port):
    return open_port().enable()


def answer(port, method, token, fields):
    future = port.begin(method, token, **fields)
    if outcome(future) != "OK":
        return outcome(future)
    return [(field.name, str(value)) for field, value in future.result().ListFields() if field.name not in ("header", "token")]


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


def test_the_answers_are_those_of_etcd(open_port, etcd):  # noqa: F811
    ports, draw = [open_port(), Port(etcd.endpoint)], random.Random(1)
    tokens = {None: [None, None]}

    def both(caller, method, fields):
        ours, theirs = (answer(port, method, token, fields) for port, token in zip(ports, tokens[caller]))
        assert ours == theirs, (caller, method, fields)

    for request in [("Authenticate", dict(name="root")), ("AuthDisable", {}), ("AuthEnable", {}),
                    ("UserAdd", dict(name="root", password="p", options={})), ("AuthEnable", {}),
                    ("UserAdd", dict(name="ann", password="p", options={})), ("RoleAdd", dict(name="root")),
                    ("UserAdd", dict(name="machine", options=dict(no_password=True))),
                    ("UserGrantRole", dict(user="root", role="root")), ("AuthEnable", {}),
                    ("Authenticate", dict(name="machine", password="p")), ("UserList", {}), ("AuthDisable", {})]:
        both(None, *request)
    tokens.update({name: [port.login(name, "p") for port in ports] for name in ("root", "ann")})
    for _ in range(300):
        both(draw.choice(["root", "root", "ann"]), *random_request(draw))
    for request in [("UserDelete", dict(name="root")), ("RoleDelete", dict(role="root")),
                    ("UserRevokeRole", dict(name="root", role="root")), ("AuthEnable", {}), ("AuthDisable", {})]:
        both("ann", *request)
        both("root", *request)


def test_the_status_and_the_role_root(port):
    status, root = port.call("AuthStatus", "no token"), port.login()
    assert status.enabled and status.authRevision == port.metric("etcd_debugging_auth_revision") == 3
    port.call("RoleAdd", root, name="root")
    assert [(p.permType, p.key, p.range_end) for p in port.call("RoleGet", root, role="root").perm] == [(2, b"", b"\0")]


def test_unusable_requests_are_refused(port):
    root = port.login()
    for method, fields, text in [
            ("UserAdd", dict(name="u", password="p" * 73), "72 bytes"), ("UserAdd", dict(name="u", password="p\0q"), "zero"),
            ("Authenticate", dict(name="root", password=ROOT_PASSWORD + "\0x"), "zero"),
            ("Authenticate", dict(name="root\0", password=ROOT_PASSWORD), "failed"), ("Authenticate", {}, "failed"),
            ("Authenticate", dict(name="u" * 300), "failed"), ("Authenticate", dict(name="u" * 40000), "too large"),
            ("UserAdd", dict(name="u\0v"), "UTF-8"), ("UserAdd", dict(name="u" * 257), "256 bytes"),
            ("UserChangePassword", dict(name="root"), "empty"), ("UserAdd", dict(name="u", hashedPassword=KNOWN_HASH), "base64"),
            ("UserAdd", dict(name="u", hashedPassword=encoded(KNOWN_HASH.replace("2a", "2x"))), "bcrypt hash"),
            ("UserAdd", dict(name="u", hashedPassword=encoded(KNOWN_HASH.replace("10", "15"))), "cost"),
            ("RoleGrantPermission", dict(name="r"), "permission not given"),
            ("RoleGrantPermission", dict(name="r", perm=dict(permType=3, key=b"k")), "invalid auth management")]:
        result = port.outcome(method, root, **fields)
        assert result.startswith("INVALID_ARGUMENT") and text in result, (method, fields)


def test_imported_empty_and_longest_passwords(port):
    for name, password, fields in [("a", "allmine", dict(hashedPassword=encoded(KNOWN_HASH))), ("b", "", {}),
                                   ("c", "é" * 36, dict(password="é" * 36))]:
        port.call("UserAdd", port.login(), name=name, **fields)
        assert port.login(name, password)
        assert port.outcome("Authenticate", name=name, password=password[:-1] + "è") == LOGIN_FAILED


def test_only_a_repeated_correct_login_skips_hashing(port):
    for name, password, hashed in [("root", ROOT_PASSWORD, 1), ("root", ROOT_PASSWORD, 1), ("unknown", ROOT_PASSWORD, 2),
                                   ("root", "guess", 3), ("root", ROOT_PASSWORD, 4)]:
        is_right = (name, password) == ("root", ROOT_PASSWORD)
        assert port.outcome("Authenticate", name=name, password=password) == ("OK" if is_right else LOGIN_FAILED)
        assert port.metric("decree_auth_logins_hashed_total") == hashed
    assert port.metric("decree_auth_logins_refused_total") == 2


def test_a_stranger_causes_no_hash_and_an_endless_one_delays_no_stop(open_port):
    port = open_port("cost=31")
    port.add_root("root", hashedPassword=encoded(KNOWN_HASH))
    port.call("AuthEnable")
    assert "user name is empty" in port.outcome("UserAdd", name="u", password="p")
    root = port.login("root", "allmine")
    calls = [port.begin("UserAdd", root, name="u", password="p") for _ in range(5)]
    wait_until(lambda: port.metric("decree_auth_passwords_waiting"), 60, "all threads are busy")
    assert port.read(port.login("root", "allmine")) == "OK"
    assert all(call.cancel() for call in calls)


def test_the_forms_of_a_token(port):
    token = port.login()
    forged = "01"[token[0] == "0"] + token[1:]
    assert port.read(forged) == INVALID_TOKEN
    for header in ("token", "authorization"):
        assert port.read(token, header=header) == port.read("Bearer " + token, header=header) == "OK"
    for bad in (forged, token[:-1], token + "0", "abc.99999999", "x" * 5000):
        assert port.read(bad) == port.outcome("UserList", bad) == INVALID_TOKEN
        assert port.outcome("Authenticate", bad, name="root", password=ROOT_PASSWORD) == "OK"


def test_unknown_tokens_get_their_verdict_on_streams_and_at_the_gateway(open_port):
    port = open_port("room=1").enable()
    unknown = "0" * 48 + "." + "0" * 16
    assert {outcome(call) for call in [port.begin("Range", unknown, key=b"k") for _ in range(10)]} == {INVALID_TOKEN}
    assert "invalid auth token" in next(port.begin("Watch", unknown, create_request=dict(key=b"k"))).cancel_reason
    for path, body in [("kv/range", dict(key="aw==")), ("watch", dict(create_request=dict(key="aw==")))]:
        request = urllib.request.Request(f"http://{port.endpoint}/v3/{path}", json.dumps(body).encode(),
                                         {"Authorization": unknown})
        try:
            page = urllib.request.urlopen(request, timeout=60)
        except urllib.error.HTTPError as error:
            page = error
        with page:
            assert b"invalid auth token" in page.readline()


def test_a_stream_does_not_wait_for_ever_for_a_verdict(open_port):
    watch = open_port("held=1", "timeout=50").begin("Watch", "0" * 48 + "." + "0" * 16, create_request=dict(key=b"k"))
    assert outcome(watch) == "UNAVAILABLE: etcdserver: request timed out"


def test_the_ends_of_a_simple_token(port):
    root = port.login()
    port.add_root("ann", root, password="p")
    token = port.login("ann", "p")
    port.call("RoleAdd", root, name="other")
    assert port.read(token) == "OK"
    port.call("UserChangePassword", root, name="ann", password="q")
    assert port.read(token) == INVALID_TOKEN
    assert port.outcome("Authenticate", name="ann", password="p") == LOGIN_FAILED
    token = port.login("ann", "q")
    port.call("UserDelete", root, name="ann")
    assert port.read(token) == INVALID_TOKEN
    port.add_root("ann", root, password="q")
    assert port.read(token) == INVALID_TOKEN
    port.call("AuthDisable", root)
    assert port.read(root) == port.read("no token") == "OK"
    port.call("AuthEnable")
    assert port.read(root) == INVALID_TOKEN


def test_open_requests_are_limited_for_each_user(open_port):
    port = open_port("user_requests=2").enable()
    port.add_root("ann", port.login(), password="p")
    watches = [port.begin("Watch", port.login(), create_request=dict(key=b"k")) for _ in range(2)]
    assert all(next(watch).created for watch in watches)
    token = port.login()
    assert port.read(token).startswith("RESOURCE_EXHAUSTED") and "--max-user-requests" in port.read(token)
    assert port.read(port.login("ann", "p")) == "OK"
    watches[0].cancel()
    wait_until(lambda: port.read(token) == "OK", 60, "the ended watch does not count")


def test_changes_need_all_members_to_know_users(open_port):
    result = open_port("old_member=n3", "timeout=3000").outcome("RoleAdd", name="r")
    assert result.startswith("FAILED_PRECONDITION: decree: n3 may run a release without users")


def test_the_audit_log(open_port, tmp_path):
    path, odd = tmp_path / "audit", 'é"\\\n\x1b\x9b'
    port = open_port(f"audit={path}").enable()
    port.outcome("Authenticate", name=odd, password="p")
    port.outcome("UserDelete", name="root")
    port.outcome("RoleGrantPermission", port.login(), name="r", perm=dict(permType=1, key=b"a", range_end=b"\xff"))
    wait_until(lambda: len(audit_lines(path)) >= 6, 60, "all lines are written")
    lines = audit_lines(path)
    assert all(line.pop("client").startswith("127.0.0.1:") and line.pop("time").endswith("Z") for line in lines)
    assert lines == [
        dict(event="user_add", outcome="done", user="root"),
        dict(event="user_grant_role", outcome="done", user="root", role="root"),
        dict(event="auth_enable", outcome="done"),
        dict(event="login", outcome="refused", user=odd, reason=LOGIN_FAILED.partition(": ")[2]),
        dict(event="user_delete", outcome="refused", user="root", reason="etcdserver: user name is empty"),
        dict(event="role_grant_permission", outcome="refused", caller="root", role="r", access="write", key="a",
             range_end="\xff", reason="etcdserver: role name not found")]
    assert path.stat().st_mode & 0o777 == 0o600 and b"\x9b" not in path.read_bytes()

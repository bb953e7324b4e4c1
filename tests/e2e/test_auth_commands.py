# SPDX-License-Identifier: MIT
"""test_auth_commands.py -- decree user, role and auth: their outputs, and the ways in which passwords reach them."""
import json
import re
import signal
import urllib.request

import pytest

from client_commands import Commands
from marks import thorough
from nodes import Cluster
from wait import wait_until

HASH_OF_SECRET = "$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"
STORY = [
    "role add r", "user add u:pw", "user add v --no-password", "user add w:x --new-user-password pw", "user grant-role u r",
    "role grant-permission r read k", "role grant-permission r WRITE a c", "role grant-permission r read z --from-key",
    "role grant-permission r --prefix=true readwrite p/", "role get r", "role list", "user get u", "user get u --detail",
    "user list", "user passwd u --interactive=false", "role revoke-permission r k", "role revoke-permission r a c",
    "role revoke-permission r p/ --prefix", "role revoke-permission r z --from-key", "user revoke-role u r",
    "user delete u", "user delete v", "user delete w:x", "role delete r",
]


@pytest.fixture(scope="module")
def endpoint(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("users"), 1, ["--bcrypt-cost", "4"])
    try:
        decree = Commands("--endpoints", cluster.started().endpoints)
        decree("user", "add", "root:rootsecret")
        decree("auth", "enable")
        yield cluster.endpoints
    finally:
        cluster.close()


@pytest.fixture
def decree(endpoint):
    return Commands("--endpoints", endpoint)


@pytest.fixture
def root(endpoint):
    return Commands("--endpoints", endpoint, "--user", "root:rootsecret")


@pytest.mark.parametrize("form", ["simple", *thorough("json", "fields")])
def test_outputs_are_those_of_etcdctl(root, endpoint, form):
    etcdctl = Commands("--endpoints", endpoint, "--user", "root:rootsecret", program="etcdctl")
    # Leave out two commands for -w fields, because etcdctl lacks that format for them.
    story = [line for line in STORY if form != "fields" or line not in ("user get u", "user list")]
    theirs, ours = ([program(*line.split(), "-w", form, stdin=b"new\n") for line in story] for program in (etcdctl, root))
    assert ours == theirs


def test_authentication_is_switched_on_and_off(make_cluster):
    decree = Commands("--endpoints", make_cluster(1, ["--bcrypt-cost", "4"]).started().endpoints)
    assert decree("auth", "status") == "Authentication Status: false\nAuthRevision: 1\n"
    assert decree("put", "k", "v", "--user", "nobody:pw") == "OK\n"
    assert "not enabled" in decree("auth", "token", "--user", "nobody:pw", expect=1)
    assert "decree user add root" in decree("auth", "enable", expect=1)
    decree("user", "add", "root:pw")
    decree("role", "add", "root")
    assert decree("auth", "enable") == "Authentication Enabled\n"
    assert json.loads(decree("auth", "status", "--json"))["enabled"]
    assert re.search("etcdserver: user name is empty\n.*--user", decree("get", "k", expect=1))
    assert decree("auth", "--user", "root:pw", "disable") == "Authentication Disabled\n"
    assert decree("get", "k") == "k\nv\n"


def test_one_command_adds_root_and_may_be_repeated(make_cluster):
    decree = Commands("--endpoints", make_cluster(1, ["--bcrypt-cost", "4"]).started().endpoints)
    assert "needs --user root" in decree("auth", "enable", "--add-root", "--user", "ann:pw", expect=64)
    for password in "first", "second":  # The second time, root exists and gets the new password.
        root = ["--user", "root:" + password]
        assert decree("auth", "enable", "--add-root", *root) == "Authentication Enabled\n"
        status = decree("auth", "status", *root)
        assert decree("auth", "enable", "--add-root", *root) == "Authentication Enabled\n"
        assert decree("auth", "status", *root) == status and "Status: true" in status
        assert "authentication failed" in decree("auth", "enable", "--add-root", "--user", "root:wrong", expect=1)
        decree("auth", "disable", *root)


def test_a_token_works_at_the_gateway(root, decree, endpoint):
    request = urllib.request.Request(f"http://{endpoint}/v3/auth/user/list", b"{}", {"Authorization": root("auth", "token")[:-1]})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
        assert "root" in json.load(answer)["users"]
    assert "--user" in decree("auth", "token", expect=64)


def test_control_characters_are_escaped(root):
    name = "é\x1b[2J\x9b\x7f\n\u202eroot"
    assert root("role", "add", name) == "Role é\\x1b[2J\\xc2\\x9b\\x7f\\x0a\\xe2\\x80\\xaeroot created\n"
    root("role", "grant-permission", name, "read", name, "--prefix")
    for form in ("simple", "json", "fields", "table"):
        shown = root("role", "list", "-w", form) + root("role", "get", name, "-w", form)
        assert not re.search("[\x1b\x9b\x7f\u202e]", shown), form
    assert name in json.loads(root("role", "list", "--json"))["roles"]
    root("role", "delete", name)


def test_passwords_from_files_and_hashes(root, decree):
    root("user", "add", "bob", "--password-hash", HASH_OF_SECRET)
    decree("auth", "token", "--user", "bob:secret")
    for data, password in ((b"a b\r\nrest\n", "a b"), (b"\xef\xbb\xbfmark\n", "mark"), (b"no:end", "no:end"),
                           (b"caf\xe9\n", "caf\udce9")):
        root("user", "passwd", "bob", stdin=data)
        decree("auth", "token", "--user", f"bob:{password}")
    for data, reason in ((b"", "empty"), (b"ab\0c\n", "zero"), (b"x" * 5000, "too long"),
                         ("p上é\r\n".encode("utf-16"), "UTF-16"), (b"mac\rrest\r", "carriage return")):
        assert reason in root("user", "passwd", "bob", stdin=data, expect=64)
    assert "single quotes" in root("user", "passwd", "bob", "--password-hash", "a0", expect=64)
    root("user", "passwd", "bob", "--password-hash", HASH_OF_SECRET)
    decree("auth", "token", "--user", "bob:secret")


def test_options_override_variables(root, decree):
    decree("get", "k", ETCDCTL_USER="root:rootsecret")
    decree("get", "k", DECREE_USER="root", DECREE_PASSWORD="rootsecret", ETCDCTL_USER="x:y", ETCDCTL_PASSWORD="y")
    decree("get", "k", "--user", "root", DECREE_USER="x:y", ETCDCTL_PASSWORD="rootsecret")
    root("user", "add", "with:colon", "--new-user-password", "pw", DECREE_PASSWORD="other")
    decree("auth", "token", "--user", "with:colon", "--password", "pw")
    assert "user name is empty" in decree("get", "k", "--user=", DECREE_USER="root:rootsecret", expect=1)


@pytest.mark.parametrize("line, status", [
    ("get k --user root:hush", 1), ("get k --pasword=hush", 64), ("get k --us=root:hush", 64), ("--pasword=hush get k", 64),
    ("user --pasword=hush list", 64), ("register --usr=a:hush get k", 64), ("user add eve hush", 64), ("user add :hush", 64),
    ("get k --password hush", 64), ("get k --endpoints https://root:hush@127.0.0.1:1", 64), ("lock -w json --pasword=hush x", 64),
])
def test_errors_show_no_password(decree, line, status):
    assert "hush" not in decree(*line.split(), expect=status)


@pytest.mark.parametrize("options", [["--user=root:rootsecret"], ["--user", "root", "--password", "rootsecret"]])
def test_the_process_list_shows_no_password(decree, options):
    with decree.start("lock", *options, "shown") as lock:
        lock.expect("shown/")
        with open(f"/proc/{lock.process.pid}/cmdline", "rb") as file:
            line = file.read()
        lock.process.terminate()
        assert b"shown" in line and b"secret" not in line and lock.wait() == 0


@pytest.mark.parametrize("script, output", [
    ('printf piped | "$@" --user root put p && "$@" --user root:rootsecret get p', "p\npiped\n"),
    ('printf "\\nput t 1\\n\\n\\n" | "$@" --user root txn', "SUCCESS\n\nOK\n"),
    ('"$@" --user root lock l echo held', "held"),
    ('"$@" --user root endpoint health --cluster', "is healthy"),
])
def test_the_prompt_comes_once_and_leaves_the_input_alone(decree, script, output):
    with decree.in_shell(script) as command:
        command.answer("Password: ", "rootsecret\n")
        command.expect(output)
        assert command.wait() == 0 and command.echoes() and "secret" not in command.screen


def test_ctrl_c_restores_the_terminal(decree):
    with decree.start("lock", "--user", "root", "l") as command:
        command.expect("Password: ")
        assert not command.echoes()
        command.answer("", "half\x03")
        assert command.wait() == -signal.SIGINT and command.echoes()


def test_without_a_terminal_the_input_is_no_password(decree):
    assert "DECREE_PASSWORD" in decree("put", "k", "--user", "root", stdin=b"rootsecret\n", expect=64)


def test_a_new_password_is_typed_twice(root, decree):
    for again, output, status in (("slip\n", "differ", 64), ("hush\n", "User ann created", 0)):
        with root.start("user", "add", "ann") as command:
            command.answer("Password of ann: ", "hush\n")
            command.answer("again for confirmation: ", again)
            command.expect(output)
            assert command.wait() == status and "hush" not in command.screen
    decree("auth", "token", "--user", "ann:hush")


def test_a_hint_suits_its_command(root):
    assert root("user", "delete", "root", expect=1).endswith("must stay.\n")
    assert "management\nA range" in root("role", "grant-permission", "root", "read", "z", "a", expect=1)


def test_passwd_takes_no_password_after_a_colon(root):
    error = root("user", "passwd", "alice:secret", expect=64)
    assert "NAME:PASSWORD" in error and "secret" not in error
    root("user", "add", "a:b", "--new-user-password=pw")
    root("user", "passwd", "a:b", "--interactive=false", stdin=b"new")
    root("user", "delete", "a:b")


def test_the_help_of_snapshot_names_users():
    assert "users, roles" in Commands()("snapshot", "--help")


@pytest.mark.parametrize("name, word", [("a b;$(id)", "'a b;$(id)'"), ("it's", "NAME"), ("a\u202eb", "NAME")])
def test_a_hint_keeps_a_name_in_one_word(root, decree, name, word):
    root("user", "add", f"{name}:pw")
    hint = decree("get", "k", "--user", f"{name}:pw", expect=1)
    assert re.search(f"`decree user get {re.escape(word)} --endpoints [^`]* --detail`", hint)
    root("user", "delete", name)


def test_the_audit_log_escapes_marks_of_direction(make_cluster, tmp_path):
    log, name = tmp_path / "audit", "a\u202eb\u2066"
    cluster = make_cluster(1, ["--audit-log", str(log)]).started()
    Commands("--endpoints", cluster.endpoints)("role", "add", name)
    line = wait_until(log.read_bytes, 60, "the change is logged")
    assert line.isascii() and json.loads(line)["role"] == name

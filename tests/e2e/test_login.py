# SPDX-License-Identifier: MIT
"""test_login.py -- tokens at members that lag, restart or are restored; floods of logins; a lost password."""
import os
import re
import signal
import subprocess

import pytest

from callers import BAD_TOKEN, LOGIN_FAILED, OK, PASSWORD, Caller, audit_lines, outcome
from certificates import Authority
from client_commands import Commands
from nodes import DECREE, STEADY, free_ports
from wait import wait_until

CHEAP = ["--bcrypt-cost", "4"]


def serving(node, token=None):
    wait_until(lambda: Caller(node.endpoint).attempt("Auth/AuthStatus") == OK, 60, f"{node.name} serves")
    return Caller(node.endpoint, token)


def assert_nowhere(folder, *secrets):
    """Asserts that no file in the folder has one of the secrets. The zeros at the end of journals are skipped for speed."""
    contents = [path.read_bytes().rstrip(b"\0") for path in folder.rglob("*") if path.is_file()]
    assert any(b"$2a$04$" in content for content in contents), "the search reaches the users"
    assert not any(secret[:48].encode() in content for secret in secrets for content in contents)


def test_tokens_across_lag_restart_and_restore(make_cluster, tmp_path):
    cluster = make_cluster(3, [*CHEAP, *STEADY]).started()
    leader = cluster.wait_for_leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    nobody, late = serving(leader), serving(follower)
    nobody.add_root("root", password=PASSWORD)
    # In the first round the follower misses the enabling of authentication, and in the second only the login.
    for is_first in (True, False):
        if is_first:
            nobody.enable_behind(follower)
        follower.signal(signal.SIGSTOP)
        token = nobody.login("root").token
        late = late.with_token(token)
        put, watch = late.send("KV/Put", key=b"k"), late.send("Watch/Watch", create_request=dict(key=b"k"))
        follower.signal(signal.SIGCONT)
        assert outcome(put) == OK and not next(watch).canceled
        watch.cancel()

    assert follower.terminate() == 0
    cluster.start(follower)
    assert [serving(node, token).read() for node in (follower, leader)] == [BAD_TOKEN, OK]
    fresh = serving(follower).login("root").token
    assert {serving(node, fresh).read() for node in cluster.nodes} == {OK}

    snapshot = tmp_path / "snapshot"
    snapshot.write_bytes(b"".join(piece.blob for piece in nobody.with_token(fresh).send("Maintenance/Snapshot")))
    cluster.close()
    restored = make_cluster(3, CHEAP)
    for node in restored.nodes:
        subprocess.run([DECREE, "snapshot", "restore", snapshot, "--name", node.name, "--cluster", restored.spec,
                        "--data", node.data], check=True, timeout=60)
    restored.start()
    for nobody in map(serving, restored.nodes):
        assert nobody.call("Auth/AuthStatus").enabled and nobody.with_token(fresh).read() == BAD_TOKEN
        assert nobody.login("root").call("KV/Range", key=b"k").count == 1
    restored.close()
    assert_nowhere(tmp_path, PASSWORD, token, fresh)


def test_many_wrong_logins_cost_no_election(make_cluster):
    cluster = make_cluster(3, [*CHEAP, *STEADY]).started()
    leader = cluster.wait_for_leader()
    nobody = serving(leader)
    root, ballots = nobody.enable(), [node.ballots() for node in cluster.nodes]
    logins = [nobody.send("Auth/Authenticate", name="root", password=f"guess {i}") for i in range(200)]
    root.call("KV/Put", key=b"k")
    outcomes = [outcome(login) for login in logins]
    assert set(outcomes) == {LOGIN_FAILED}
    assert [node.ballots() for node in cluster.nodes] == ballots
    assert 0 < leader.text_of_log().count('action="login" outcome="refused" client="127.0.0.1:') < 100
    assert "guess" not in leader.text_of_log()


@pytest.mark.parametrize("way_on", ["user passwd root --new-user-password=pw", "user grant-role admin root"])
def test_a_root_without_a_password_is_not_locked_out(make_cluster, way_on):
    decree = Commands("--endpoints", make_cluster(1, CHEAP).started().nodes[0].endpoint)
    assert "root user does not exist" in decree("auth", "enable", expect=1)
    decree("user", "add", "root", "--no-password")
    decree("user", "add", "admin:pw")
    assert re.search("stays off.*locked out.*`decree user passwd root", decree("auth", "enable", expect=1))
    decree(*way_on.split())
    decree("auth", "enable")
    decree("auth", "disable", "--user", way_on.split()[2] + ":pw")


def test_a_root_without_a_password_shows_its_certificate_first(make_cluster):
    cluster = make_cluster(1).with_tls().started()
    pair, at = cluster.ca.issue("alice", hosts=[], usage=["client"]), ["--endpoints", cluster.nodes[0].endpoint]
    alice = Commands(*at, "--cacert", cluster.ca.cert, "--cert", pair.cert, "--key", pair.key)
    for name in "root", "alice":
        alice("user", "add", name, "--no-password")
    assert "repeat this with root's certificate" in alice("auth", "enable", expect=1)
    for word in "enable", "disable":
        Commands(*at, *cluster.tls_flags)("auth", word)


def test_a_root_needs_no_password_if_another_program_issues_the_tokens(make_cluster, tmp_path):
    pair = Authority(tmp_path).issue("issuer")
    cluster = make_cluster(1, [f"--auth-token=jwt,sign-method=ES256,pub-key={pair.cert}"]).started()
    decree = Commands("--endpoints", cluster.nodes[0].endpoint)
    decree("user", "add", "root", "--no-password")
    assert decree("auth", "enable") == "Authentication Enabled\n"


def test_a_lost_password_and_a_rotated_audit_log(make_cluster, tmp_path):
    audit, file = tmp_path / "audit", tmp_path / "password"
    cluster = make_cluster(1, [*CHEAP, "--audit-log", str(audit)]).started()
    node = cluster.nodes[0]
    serving(node).add_root("root", password="forgotten")
    serving(node).call("Auth/AuthEnable")
    assert node.terminate() == 0
    file.write_text(PASSWORD + "\n")
    node.start(cluster.spec, [*cluster.arguments, "--reset-root-password", str(file)])
    wait_until(lambda: audit_lines(audit)[-1]["event"] == "root_password_reset", 60, "the reset is recorded")
    assert "warn root_password_reset" in node.text_of_log()
    file.unlink()

    audit.rename(tmp_path / "audit.1")
    node.signal(signal.SIGHUP)
    wait_until(audit.exists, 60, "the audit log is opened anew")
    root = serving(node).login("root")
    root.call("Auth/RoleAdd", name="r")
    assert node.terminate() == 0
    assert [(line["event"], line["caller"]) for line in audit_lines(audit)] == [("role_add", "root")]
    assert_nowhere(tmp_path, PASSWORD, root.token)


def test_a_reset_of_the_password_is_not_repeated_by_mistake(make_cluster, tmp_path):
    cluster, file = make_cluster(3, CHEAP).started(), tmp_path / "password"
    node, *others = cluster.nodes
    reset = [*CHEAP, "--reset-root-password", str(file)]
    file.write_text("temporary\n")
    serving(node).enable()

    def start(flags):
        node.kill()
        node.start(cluster.spec, flags)

    def accepts(password):
        wait_until(lambda: Caller(node.endpoint).attempt("Auth/Authenticate", name="root", password=password) == OK, 60, password)

    for member in cluster.nodes:
        member.kill()
    start(reset)  # Without a quorum this start resets nothing, so the next one may.
    wait_until(lambda: node.text_of_log().count("ready name=") == 2, 60, "it runs")
    node.kill()
    cluster.start(*others)
    start(reset)
    for way_on in "without the flag", "once more":
        accepts("temporary")
        Caller(node.endpoint).login("root", "temporary").call("Auth/UserChangePassword", name="root", password=PASSWORD)
        for _ in range(2):
            start(reset)
            assert node.wait() == 78
        advice = re.search(r"--reset-root-password is still set .* delete (\S+) first", node.text_of_log().splitlines()[-1])
        if way_on == "once more":
            os.remove(advice[1])
        else:
            start(CHEAP)
            accepts(PASSWORD)
        start(reset)
    accepts("temporary")


@pytest.mark.parametrize("user, status", [("root", 0), ("", 1)])
def test_a_certificate_counts_at_a_member_that_gets_the_users_during_the_call(make_cluster, user, status):
    cluster = make_cluster(1, STEADY).with_tls().started()
    first, new = cluster.nodes[0], cluster.spare()
    cluster.certify(new)
    decree = Commands("--endpoints", first.endpoint, *cluster.tls_flags)
    decree("user", "add", "root", "--no-password")
    decree("auth", "enable")
    decree("member", "add", f"n2={new.peer}", "--learner")
    spec, (metrics, elsewhere) = f"{cluster.spec},n2={new.peer}", free_ports(2)
    new.start(spec, ["--join", f"--listen-peer-urls=https://127.0.0.1:{elsewhere}"])  # It learns the members, but gets no data.
    wait_until(lambda: "ready name=" in new.text_of_log(), 60, "it has joined")
    assert new.terminate() == 0
    first.signal(signal.SIGSTOP)
    new.start(spec, ["--join", f"--listen-metrics-urls=http://127.0.0.1:{metrics}"])
    wait_until(lambda: new.text_of_log().count("ready name=") == 2, 60, "it runs")
    observer, pair = Caller(f"127.0.0.1:{metrics}"), cluster.ca.issue("caller", common_name=user, hosts=[], usage=["client"])
    assert observer.metric("decree_auth_enabled") == 0
    flags = ["--timeout=60s", "--endpoints", new.endpoint, "--cacert", cluster.ca.cert, "--cert", pair.cert, "--key", pair.key]
    with subprocess.Popen([DECREE, "member", "status", "--wait", *flags], stderr=subprocess.PIPE, text=True) as command:
        wait_until(lambda: observer.count("msg_received", "Members/Status") > 0, 60, "the call arrives")
        first.signal(signal.SIGCONT)
        errors = command.communicate(timeout=60)[1]
    assert (command.returncode, "user name is empty" in errors) == (status, status != 0), errors

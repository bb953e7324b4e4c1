# SPDX-License-Identifier: MIT
"""test_login.py -- tokens at members that lag, restart or are restored; floods of logins; a lost password."""
import signal
import subprocess

from logins import INVALID_TOKEN, LOGIN_FAILED, ROOT_PASSWORD, Port, audit_lines, outcome
from nodes import DECREE, STEADY
from wait import wait_until

CHEAP = ["--bcrypt-cost", "4"]


def serving(node):
    wait_until(lambda: Port(node.endpoint).outcome("AuthStatus") == "OK", 60, f"{node.name} serves")
    return Port(node.endpoint)


def assert_nowhere(folder, *secrets):
    """Journals end in zeros, which are left out for speed."""
    contents = [path.read_bytes().rstrip(b"\0") for path in folder.rglob("*") if path.is_file()]
    assert any(b"$2a$04$" in content for content in contents), "the search reaches the users"
    assert not any(secret[:48].encode() in content for secret in secrets for content in contents)


def test_tokens_across_lag_restart_and_restore(make_cluster, tmp_path):
    cluster = make_cluster(3, [*CHEAP, *STEADY]).started()
    leader = cluster.wait_for_leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    port, late = serving(leader), serving(follower)
    port.add_root("root", password=ROOT_PASSWORD)
    for is_first in (True, False):  # the follower misses the switch, and then only the login
        follower.signal(signal.SIGSTOP)
        if is_first:
            port.call("AuthEnable")
        token = port.login()
        put, watch = late.begin("Put", token, key=b"k"), late.begin("Watch", token, create_request=dict(key=b"k"))
        follower.signal(signal.SIGCONT)
        assert outcome(put) == "OK" and not next(watch).canceled
        watch.cancel()

    assert follower.terminate() == 0
    cluster.start(follower)
    assert [serving(node).read(token) for node in (follower, leader)] == [INVALID_TOKEN, "OK"]
    fresh = serving(follower).login()
    assert {serving(node).read(fresh) for node in cluster.nodes} == {"OK"}

    snapshot = tmp_path / "snapshot"
    snapshot.write_bytes(b"".join(piece.blob for piece in port.begin("Snapshot", fresh)))
    cluster.close()
    restored = make_cluster(3, CHEAP)
    for node in restored.nodes:
        subprocess.run([DECREE, "snapshot", "restore", snapshot, "--name", node.name, "--cluster", restored.spec,
                        "--data", node.data], check=True, timeout=60)
    restored.start()
    for port in map(serving, restored.nodes):
        assert port.call("AuthStatus").enabled and port.read(fresh) == INVALID_TOKEN
        assert port.call("Range", port.login(), key=b"k").count == 1
    restored.close()
    assert_nowhere(tmp_path, ROOT_PASSWORD, token, fresh)


def test_many_wrong_logins_cost_no_election(make_cluster):
    cluster = make_cluster(3, [*CHEAP, *STEADY]).started()
    leader = cluster.wait_for_leader()
    port = serving(leader).enable()
    token, ballots = port.login(), [node.ballots() for node in cluster.nodes]
    logins = [port.begin("Authenticate", name="root", password=f"guess {i}") for i in range(200)]
    port.call("Put", token, key=b"k")
    outcomes = [outcome(login) for login in logins]
    assert set(outcomes) == {LOGIN_FAILED}
    assert [node.ballots() for node in cluster.nodes] == ballots
    assert 0 < leader.text_of_log().count('action="login" outcome="refused" client="127.0.0.1:') < 100
    assert "guess" not in leader.text_of_log()


def test_a_lost_password_and_a_rotated_audit_log(make_cluster, tmp_path):
    audit, file = tmp_path / "audit", tmp_path / "password"
    cluster = make_cluster(1, [*CHEAP, "--audit-log", str(audit)]).started()
    node = cluster.nodes[0]
    serving(node).add_root("root", options=dict(no_password=True))
    serving(node).call("AuthEnable")
    assert node.terminate() == 0
    file.write_text(ROOT_PASSWORD + "\n")
    node.start(cluster.spec, [*cluster.arguments, "--reset-root-password", str(file)])
    wait_until(lambda: audit_lines(audit)[-1]["event"] == "root_password_reset", 60, "the reset is recorded")
    assert "warn root_password_reset" in node.text_of_log()
    file.unlink()

    audit.rename(tmp_path / "audit.1")
    node.signal(signal.SIGHUP)
    wait_until(audit.exists, 60, "the audit log is opened anew")
    token = serving(node).login()
    serving(node).call("RoleAdd", token, name="r")
    assert node.terminate() == 0
    assert [(line["event"], line["caller"]) for line in audit_lines(audit)] == [("role_add", "root")]
    assert_nowhere(tmp_path, ROOT_PASSWORD, token)

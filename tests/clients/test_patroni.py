# SPDX-License-Identifier: MIT
"""test_patroni.py -- Patroni with two PostgreSQL servers, on three members of decree in the place of etcd.

Each case runs with the installed release and with the current one, which patroni_fetch provides.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess
import urllib.error
import urllib.request

import pytest

from etcd_files import Etcd
from manual_pages import text_of
from members import Members
from nodes import DECREE
from patroni_nodes import TTL_SECONDS, Folder, PatroniNode
from ports import free_ports
from slow_lines import Lines
from test_etcdctl import etcdctl
from wait import holds_for, wait_until

SECONDS = 180


@pytest.fixture(params=["installed", "current"], autouse=True)
def release(request):
    return request.param


@contextlib.contextmanager
def patroni_pair(members, request, **etcd3):
    """Two PostgreSQL servers of which one leads and the other follows it."""
    folder, nodes = Folder(request.getfixturevalue("release")), []
    try:
        etcd3.setdefault("hosts", members.endpoints.split(","))
        if "cacert" in etcd3:  # the user postgres must be able to read it
            etcd3["cacert"] = shutil.copy(etcd3["cacert"], folder.path)
            os.chmod(etcd3["cacert"], 0o644)
        nodes += [PatroniNode(name, folder, etcd3) for name in ("pg1", "pg2")]
        for node in nodes:
            node.start()
        yield nodes
    finally:
        for node in nodes:
            node.kill()
        if getattr(request.node, "failed", True):
            for node in nodes:
                node.print_log()
        folder.remove()


@pytest.fixture
def pair(members, request):
    with patroni_pair(members, request) as nodes:
        yield nodes


@pytest.fixture
def secure_pair(tmp_path, request):
    """The same over https, as a user that has only Patroni's keys."""
    with contextlib.closing(Members(tmp_path).with_tls()) as members:
        members.arguments = ["--client-cert-auth=false", "--public-member-list"]  # Patroni 3 lists them before it logs in
        members.started()
        for command in ("user add root:secret", "user add patroni:elephant", "role add patroni",
                        "role grant-permission patroni readwrite /service/ --prefix", "user grant-role patroni patroni",
                        "auth enable"):
            etcdctl(members.endpoints, "--cacert", members.ca.cert, *command.split())
        with patroni_pair(members, request, protocol="https", cacert=members.ca.cert, username="patroni",
                          password="elephant") as nodes:
            yield nodes


def leads(node):
    """It is the leader, and the other one streams from it."""
    return node.answers("leader") and node.sql("SELECT state FROM pg_stat_replication") == "streaming"


def leader_and_replica(pair):
    """Both, once there is one leader that the other one follows."""
    def found():
        leaders = [node for node in pair if leads(node)]
        return leaders[0] if len(leaders) == 1 else None
    leader = wait_until(found, SECONDS, "one PostgreSQL leads and the other streams from it")
    return leader, next(node for node in pair if node is not leader)


def write(node, text):
    return node.sql(f"INSERT INTO streets VALUES ('{text}') RETURNING name") == text


def streets(node):
    return (node.sql("SELECT name FROM streets ORDER BY name") or "").splitlines()


def is_role(asked, node, role):
    return asked.listed().get(node.name, ("", ""))[0] == role


def test_a_leader_dies_and_the_other_is_promoted(members, pair):
    leader, replica = leader_and_replica(pair)
    assert leader.sql("CREATE TABLE streets (name text)") == ""
    assert write(leader, "Akersgata")
    wait_until(lambda: streets(replica) == ["Akersgata"], SECONDS, "the row is at the replica")

    leader.kill()
    wait_until(lambda: replica.answers("leader"), SECONDS, "the replica is promoted")
    assert streets(replica) == ["Akersgata"]
    wait_until(lambda: write(replica, "Bogstadveien"), SECONDS, "the new leader takes writes")
    leader.start()
    assert leader_and_replica(pair) == (replica, leader)
    assert streets(leader) == ["Akersgata", "Bogstadveien"]


def test_a_member_of_decree_dies_and_patroni_does_not_notice(members, pair):
    leader, replica = leader_and_replica(pair)
    timeline = leader.sql("SELECT timeline_id FROM pg_control_checkpoint()")
    member = members.leader()
    member.kill()
    holds_for(lambda: leader.sql("SELECT pg_is_in_recovery()") == "f", TTL_SECONDS + 10, "the leader stays the leader")
    assert leader.answers("leader") and leads(leader)
    members.start(member)
    members.wait_for_leader(60)
    assert leader.listed() in [{leader.name: ("Leader", "running"), replica.name: ("Replica", state)}
                               for state in ("running", "streaming")]  # The word depends on the release.
    assert leader.sql("SELECT timeline_id FROM pg_control_checkpoint()") == timeline


@pytest.mark.parametrize("kind", ["pair", "secure_pair"])
def test_a_switchover(kind, request):
    pair = request.getfixturevalue(kind)
    leader, replica = leader_and_replica(pair)
    assert leader.sql("CREATE TABLE streets (name text)") == ""
    said = leader.patronictl("switchover", "--leader", leader.name, "--candidate", replica.name, "--force")
    assert f'Successfully switched over to "{replica.name}"' in said, said
    wait_until(lambda: is_role(leader, replica, "Leader"), SECONDS, "patronictl names the new leader")
    assert leader_and_replica(pair) == (replica, leader)
    assert write(replica, "Collettsgate")
    wait_until(lambda: streets(leader) == ["Collettsgate"], SECONDS, "the old leader follows the new one")


@pytest.mark.parametrize("release", ["current"], indirect=True)
def test_a_member_that_has_missed_a_switchover_demotes_nobody(members, request):
    """Patroni 4 reads with `serializable`, and knows a stale member only by its lower term."""
    stale = members.wait_for_leader()
    ports = list(zip(free_ports(2), (node.client_port for node in members.nodes if node is not stale)))
    lines = Lines(ports, 10 ** 9)
    request.addfinalizer(lines.close)
    with patroni_pair(members, request, hosts=[f"127.0.0.1:{port}" for port, _ in ports], use_proxies=True) as nodes:
        former, primary = leader_and_replica(nodes)
        stale.kill()
        members.wait_for_leader()
        former.patronictl("switchover", "--leader", former.name, "--candidate", primary.name, "--force")
        wait_until(lambda: leads(primary), SECONDS, "the switchover is complete")
        # The member returns with wrong addresses for all, so it is cut off.
        peers = {node.name: f"127.0.0.1:{port}" for node, port in zip(members.nodes, free_ports(3))}
        stale.peer = peers[stale.name]
        stale.start(",".join(f"{name}=http://{peer}" for name, peer in peers.items()))
        known = len(primary.text_of_log())

        def has_met_it():
            ports.reverse()  # Patroni stays with an address that works, so each leads to the stale member in turn.
            for line in lines.all:
                line.to_port = stale.client_port if line.port == ports[0][0] else ports[0][1]
            lines.cut()
            return re.search("Switching to another node|[Dd]emot", primary.text_of_log()[known:])
        wait_until(has_met_it, SECONDS, "the primary reads from the stale member", pause=7)
        holds_for(lambda: primary.sql("SELECT pg_is_in_recovery()") == "f", TTL_SECONDS + 2, "the primary stays")
        assert "demot" not in primary.text_of_log()[known:].lower() and leads(primary)


def test_the_api_of_etcd_v2_is_not_there(members):
    """Patroni's section `etcd:` asks for it; `etcd3:` is the one to write."""
    with pytest.raises(urllib.error.HTTPError) as caught:
        urllib.request.urlopen(f"http://{members.nodes[0].endpoint}/v2/machines", timeout=10)
    assert caught.value.code == 404


def test_a_live_migration_keeps_the_leader(members, tmp_path, request):
    """By the commands of docs/migrating.md, and then back."""
    follow, cut_over = re.search(r"## For Patroni\n.*?```sh\n(.*?)```", text_of("docs/migrating.md"), re.DOTALL)[1].splitlines()
    etcd = Etcd(tmp_path / "old")
    request.addfinalizer(etcd.stop)
    etcd.await_start()
    etcd.endpoints = etcd.endpoint
    variables = dict(os.environ, ETCD=etcd.endpoint, DECREE_ENDPOINTS=members.endpoints,
                     PATH=f"{os.path.dirname(DECREE)}:{os.environ['PATH']}")

    def run(line):
        subprocess.run(["sh", "-c", line], env=variables, timeout=SECONDS, check=True)

    with patroni_pair(etcd, request) as nodes:
        leader, _ = leader_and_replica(nodes)
        run(follow + " --force")  # this etcd takes larger txns
        leader.patronictl("pause", "--wait")
        for node in nodes:
            with open(node.config, "r+", encoding="utf-8") as file:
                configuration = json.load(file)
                configuration["etcd3"]["hosts"] = members.endpoints.split(",")
                file.seek(0)
                json.dump(configuration, file)
            node.process.terminate()  # SIGHUP does not make it read the hosts again
            node.process.wait(SECONDS)
            node.process = None
            node.start()
        wait_until(lambda: leader.answers("leader") and all(node.answers("health") for node in nodes), SECONDS, "both are back")
        leader.patronictl("resume", "--wait")
        for line in (cut_over, "decree migrate --back"):
            run(line)
            holds_for(lambda: leader.answers("leader"), TTL_SECONDS + 2, "the leader stays")
        assert leads(leader) and leader.sql("SELECT timeline_id FROM pg_control_checkpoint()") == "1"

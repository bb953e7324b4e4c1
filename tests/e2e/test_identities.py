# SPDX-License-Identifier: MIT
"""test_identities.py -- each answer says whose it is: the ids and the term in its header, and what status and diagnose make of
several clusters, or of one address for all members."""
import json
import os
import re
import shutil
import subprocess

import pytest

from client_commands import SECONDS, environment
from nodes import DECREE, STEADY
from ports import free_ports
from slow_lines import Lines
from wait import wait_until


def header(node):
    return node.client.range(b"k", serializable=True).header


def ids(node):
    answer = header(node)
    return answer.cluster_id, answer.member_id


def agreed_ids(cluster):
    """Waits until each member has published itself under the id in its headers. Returns all ids."""
    def agreed():
        own = [ids(node) for node in cluster.nodes]
        lists = [{(answer.header.cluster_id, each.ID) for each in answer.members if each.clientURLs}
                 for answer in (node.client.member_list() for node in cluster.nodes)]
        return all(listed == set(own) for listed in lists) and {number for pair in own for number in pair}
    return wait_until(agreed, SECONDS, "the members agree on their ids")


def run(endpoints, *words):
    return subprocess.run([DECREE, *words, "--endpoints", endpoints, "--command-timeout=20s"], capture_output=True, text=True,
                          env=environment({}), timeout=SECONDS)


def diagnose(endpoints):
    """Returns the kinds of the findings, and the diagnoses by name."""
    said = json.loads(run(endpoints, "diagnose", "--json", "--no-probe").stdout)
    return ([each["kind"] for each in said["findings"]],
            {each["name"]: each["diagnosis"] for each in said["members"] if "diagnosis" in each})


def test_clusters_with_equal_names_differ(make_cluster):
    one, other = make_cluster().started(), make_cluster().started()
    first = ids(one.nodes[0])
    assert len(agreed_ids(one) | agreed_ids(other)) == 8
    mixed = ",".join(node.endpoint for node in (other.nodes[0], *one.nodes[:2]))
    assert diagnose(mixed)[0].count("other_cluster") == 1
    assert "n1 runs, but belongs to another cluster" in run(mixed, "status", "--names").stderr
    assert run(mixed, "status").stderr.count("belongs to another cluster") == 2
    for command in "health", "status":
        assert run(one.endpoints, "endpoint", command).returncode == 0
        said = run(mixed, "endpoint", command)
        assert said.returncode == 1 and said.stderr.count("belongs to another cluster") == 2
    one.nodes[0].kill()
    one.start(one.nodes[0])
    one.wait_for_leader()
    assert ids(one.nodes[0]) == first


def test_a_lone_founder_differs_even_at_the_same_address(make_cluster):
    cluster = make_cluster(1).started()
    before = agreed_ids(cluster)
    cluster.close()
    shutil.rmtree(cluster.nodes[0].data)
    assert not before & agreed_ids(cluster.started())


@pytest.mark.thorough
def test_founders_with_equal_addresses_need_a_token_for_other_ids(make_cluster):
    cluster = make_cluster(2)

    def found(*options):
        cluster.arguments = list(options)
        numbers = agreed_ids(cluster.started())
        wait_until(lambda: "state=settled" in cluster.nodes[0].text_of_log(), SECONDS, "the cluster has its identity")
        identity = re.search(r"identity=(\w+) state=settled", cluster.nodes[0].text_of_log())[1]
        cluster.close()
        for node in cluster.nodes:
            shutil.rmtree(node.data)
            os.truncate(node.log, 0)
        return numbers, identity

    (first, identity), (second, other_identity), (third, _) = found(), found(), found("--cluster-token", "staging")
    assert first == second and identity != other_identity and not first & third


@pytest.mark.thorough
def test_founders_that_know_each_other_by_other_addresses_agree(make_cluster):
    cluster, detour = make_cluster(2), free_ports(1)[0]
    n1, n2 = cluster.nodes
    specs = {n1: cluster.spec.replace(n2.peer, f"127.0.0.1:{detour}"), n2: cluster.spec}
    alone = set()
    for node in specs:
        node.start(specs[node])
        wait_until(lambda: run(node.endpoint, "status").returncode == 0, SECONDS, "it answers")
        alone.add(node.client.status().header.cluster_id)
        node.kill()
    line = Lines([(detour, n2.peer_port)], 10 ** 9)
    try:
        for node in specs:
            node.start(specs[node])
        cluster.wait_for_leader()
        assert len(alone) == 2 and len(agreed_ids(cluster) & alone) == 1
    finally:
        line.close()


def test_the_term_outlasts_the_leader_and_a_crash(cluster):
    first = cluster.wait_for_leader()
    before = first.client.put(b"k", b"v").header.raft_term
    first.kill()
    last = cluster.wait_for_leader()
    wait_until(lambda: header(last).raft_term > before, SECONDS, "the term rises without a write")
    for node in set(cluster.nodes) - {last}:
        node.kill()
    wait_until(lambda: last.client.status().leader == 0, SECONDS, "the leader gives up")
    term = header(last).raft_term
    last.kill()
    cluster.start(last)
    wait_until(lambda: run(last.endpoint, "status").returncode == 0, SECONDS, "it answers")
    last.client.close()
    assert before < term == header(last).raft_term == last.client.status().raftTerm


@pytest.mark.thorough
@pytest.mark.parametrize("kind", ["haproxy-tcp", "haproxy-h2"])
@pytest.mark.parametrize("advertised", ["own", "balancer", "unreachable"])
def test_all_members_are_found_behind_one_address(make_cluster, kind, advertised):
    cluster = make_cluster()
    address = cluster.behind(kind)
    for node, closed in zip(cluster.nodes, free_ports(3)):
        url = {"own": node.endpoint, "balancer": address, "unreachable": f"127.0.0.1:{closed}"}[advertised]
        node.start(cluster.spec, [*STEADY, "--advertise-client-urls", "http://" + url])
    cluster.wait_for_leader()
    agreed_ids(cluster)
    members = {node.name: header(node).member_id for node in cluster.nodes}
    for calls, node in zip((1, 2, 4), cluster.nodes):
        for _ in range(calls):
            node.client.range(b"counted/k", serializable=True)
    kinds, found = diagnose(address)
    assert {name: each["member_id"] for name, each in found.items()} == members and not {"no_answer", "url_shared"} & set(kinds)
    prefixes = json.loads(run(address, "top", "--json", "--window", "1m").stdout)["prefixes"]
    assert [each["calls"] for each in prefixes if each["prefix"] == "counted/"] == [7]
    if advertised != "unreachable":
        rows = json.loads(run(address, "status", "--cluster", "--json").stdout)
        assert {row["Status"]["header"]["member_id"] for row in rows} == set(members.values())


@pytest.mark.thorough
def test_a_balancer_does_not_hide_a_dead_member(make_cluster):
    cluster = make_cluster()
    address = cluster.behind("nginx-grpc")
    cluster.arguments = ["--advertise-client-urls", "http://" + address]
    agreed_ids(cluster.started())
    cluster.nodes[2].kill()
    wait_until(lambda: "peer_lost" in diagnose(address)[0], SECONDS, "n3 is missed")
    assert diagnose(address)[1].keys() == {"n1", "n2"}
    done = run(address, "status", "--cluster", "--names")
    assert done.returncode == 69 and [done.stdout.count(f" {node.name} ") for node in cluster.nodes] == [1, 1, 1]

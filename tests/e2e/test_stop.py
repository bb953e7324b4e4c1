# SPDX-License-Identifier: MIT
"""test_stop.py -- SIGTERM ends a node with 0, under load too, and starting again finds everything."""
import re
import signal
import subprocess
from types import SimpleNamespace

import pytest

from load import Load
from needs import need_preload
from nodes import DECREE
from wait import wait_until


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_ends_a_node_with_0(single, number):
    single.nodes[0].client.put(b"a", b"b")
    single.nodes[0].signal(number)
    assert single.nodes[0].wait() == 0
    single.started()
    assert single.nodes[0].client.range(b"a").kvs[0].value == b"b"


@pytest.mark.parametrize("transport", ["tcp", "grpc"])
def test_a_stop_waits_for_no_name_server(make_cluster, transport):
    node = make_cluster(1).nodes[0]
    node.serve("--name", node.name, "--cluster", f"{node.name}={node.peer},n2=n2.test:1", "--transport", transport,
               LD_PRELOAD=need_preload("SILENT_RESOLVER"))
    wait_until(lambda: all(text in node.text_of_log() for text in ["ready", "n2.test hangs"]), 60, "it runs, and a lookup hangs")
    assert node.terminate() == 0 and " stopped " in node.text_of_log()


def test_a_replica_that_looks_up_its_own_name_stops(make_cluster):
    node = make_cluster(1).nodes[0]
    node.serve("--name=db-0", f"--auto-join=db-{{n}}=db-{{n}}.test:{node.peer_port}", "--replicas=3",
               LD_PRELOAD=need_preload("SILENT_RESOLVER"))
    wait_until(lambda: "db-0.test hangs" in node.text_of_log(), 60, "the lookup hangs")
    assert node.terminate() == 0


def test_localhost_needs_no_resolver(make_cluster):
    node = make_cluster(1).nodes[0]
    node.serve("--cluster", f"{node.name}={node.peer}", "--name", node.name, "--listen-metrics-urls", "http://localhost:0",
               LD_PRELOAD=need_preload("SILENT_RESOLVER"))
    wait_until(lambda: "ready name=" in node.text_of_log() or not node.is_running(), 60, "the start ends")
    assert node.is_running(), node.text_of_log()


def test_rolling_restart_under_load(cluster):
    with Load(cluster) as load:
        for node in cluster.nodes:
            before = load.count()
            wait_until(lambda: load.count() > before + 50, 60, "writes are acknowledged")
            assert node.terminate() == 0
            cluster.start(node)
            cluster.wait_for_leader()
    load.check()


def test_a_data_folder_has_one_user(make_cluster):
    cluster = make_cluster(1).started()
    second = make_cluster(1)
    second.nodes[0].data = cluster.nodes[0].data
    second.start()
    assert second.nodes[0].wait() not in (0, None)
    assert "another process" in second.nodes[0].text_of_log()
    cluster.nodes[0].client.put(b"a", b"b")


def test_a_data_folder_of_another_cluster_is_refused(make_cluster):
    first = make_cluster(1).started()
    assert first.nodes[0].terminate() == 0
    second = make_cluster(3)
    second.nodes[1].data = first.nodes[0].data
    second.start(second.nodes[1])
    assert second.nodes[1].wait() not in (0, None)
    assert "another cluster or member" in second.nodes[1].text_of_log() or "belongs" in second.nodes[1].text_of_log()


def test_the_lead_returns_to_the_preferred_member_without_a_failed_write(make_cluster):
    cluster = make_cluster(3)
    first, second, last = cluster.nodes
    for node, lead in zip(cluster.nodes, ["first", "normal", "last"]):
        node.prefix = ["env", f"DECREE_LEAD={lead}"]
    cluster.started()
    wait_until(lambda: cluster.leader() is first, 120, "the preferred member leads")
    first.kill()
    wait_until(lambda: cluster.leader() is second, 120, "the second site leads")
    second.client.put(b"missed", b"by the first")
    with Load(SimpleNamespace(nodes=[second, last]), timeout=60, pause=0.02) as load:
        cluster.start(first)
        wait_until(lambda: cluster.leader() is first, 120, "the lead has returned")
        before = load.count()
        wait_until(lambda: load.count() > before + 8, 60, "writes go on")
    assert not load.failures and f"lead_returns node={second.name} to={first.name}" in second.text_of_log()
    load.check()
    status = subprocess.run([DECREE, "member", "status", "--endpoints", second.endpoint], capture_output=True, text=True).stdout
    assert re.findall(r"(\S+) runs with --lead (\w+)", status) == [(first.name, "first"), (last.name, "last")]

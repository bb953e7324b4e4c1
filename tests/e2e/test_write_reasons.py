# SPDX-License-Identifier: MIT
"""test_write_reasons.py -- the error, the metrics and diagnose name the reason why a write waits or is refused."""
import json
import os
import re
import subprocess
import urllib.request

import pytest

import rpc
from client_commands import SECONDS, environment
from needs import need_preload
from nodes import DECREE
from rpc import messages
from wait import wait_until

FUSE = "0x65735546"  # the type of a FUSE file system, on which the journal syncs by fdatasync()


def run(node, *words):
    return subprocess.run([DECREE, *words, "--endpoints", node.endpoint], capture_output=True, text=True,
                          env=environment({}), timeout=SECONDS)


def metric(node, name):
    with urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=SECONDS) as response:
        rows = re.findall(rf'^{name}{{reason="(\w+)"}} (\d+)', response.read().decode(), re.MULTILINE)
    return {reason: int(value) for reason, value in rows}


def reasons(node, name):
    """Returns the reasons for which the metric is not 0."""
    return {reason for reason, value in metric(node, name).items() if value != 0}


def findings(node):
    return {each["kind"]: each["text"] for each in json.loads(run(node, "diagnose", "--json").stdout)["findings"]}


def assert_stalled(node, reason):
    wait_until(lambda: reasons(node, "decree_writes_waiting") == {reason}, 60, "the metric names the reason")
    wait_until(lambda: reason in reasons(node, "decree_writes_held_total"), 60, "the wait is counted")
    assert f"request timed out ({reason}): " in run(node, "put", "k", "v", "--command-timeout=60s").stderr


def test_no_quorum(make_cluster):
    cluster = make_cluster().started()
    node = cluster.nodes[0]
    node.client.put(b"k", b"v", timeout=60)
    assert not reasons(node, "decree_writes_waiting")
    for other in cluster.nodes[1:]:
        other.kill()
    with pytest.raises(rpc.Failure) as failure:
        node.client.put(b"k", b"v", timeout=60)
    assert failure.value.text == "etcdserver: request timed out"  # etcd's clients compare it
    assert_stalled(node, "no_quorum")
    assert "no_quorum" in findings(node)
    assert "`decree diagnose --endpoints " in run(node, "put", "k", "v", "--command-timeout=1s").stderr


def test_a_missing_founder(make_cluster):
    cluster = make_cluster()
    node = cluster.nodes[0]
    cluster.start(*cluster.nodes[:2])
    wait_until(lambda: "founders_missing node=n1 missing=n3 " in node.text_of_log(), 60, "n1 waits")
    assert "it waits for n3" in run(node, "put", "k", "v", "--command-timeout=60s").stderr
    assert reasons(node, "decree_writes_waiting") == {"founding"}
    wait_until(lambda: "the new cluster waits for its founders" in run(node, "diagnose").stdout.partition("\n")[0], 60,
               "the first line names the cause")
    assert "founding" in findings(node) and "no_leader" not in findings(node)


def test_a_start_is_no_stuck_disk(make_cluster):
    for node in make_cluster().started().nodes:
        assert "disk_stuck" not in reasons(node, "decree_writes_held_total")


def test_the_alarm_nospace(make_cluster):
    node = make_cluster(1, ["--quota-backend-bytes", "1000000"]).started().nodes[0]
    with pytest.raises(rpc.Failure, match="database space exceeded$"):
        for i in range(100):
            node.client.put(b"q/%d" % i, bytes(100000), timeout=60)
    wait_until(lambda: '"q/"' in findings(node).get("alarm", ""), 60, "the finding names the prefix")
    before = metric(node, "decree_writes_held_total")["quota"]
    assert "database space exceeded" in run(node, "put", "k", "v").stderr  # It would fit.
    assert metric(node, "decree_writes_held_total")["quota"] == before + 1

    assert run(node, "del", "q/", "--prefix").returncode == 0
    assert run(node, "compact", str(node.client.status().header.revision), "--physical").returncode == 0
    wait_until(lambda: "has shrunk" in findings(node)["alarm"], 60, "the finding follows the store")
    assert "Delete keys" not in run(node, "diagnose").stdout
    assert "until `decree alarm disarm" in run(node, "put", "k", "v" * 10000).stderr


def test_a_stopped_disk(make_cluster, tmp_path):
    cluster = make_cluster(1)
    node, delay = cluster.nodes[0], tmp_path / "delay.ms"
    delay.write_text("0")
    node.serve("--name", node.name, "--cluster", cluster.spec, LD_PRELOAD=need_preload("FAILING_DISK"), DISK_MAGIC=FUSE,
               DISK_DELAY=str(delay))
    cluster.wait_for_leader()
    node.client.put(b"k", b"v", timeout=60)
    delay.write_text("600000")
    try:
        with pytest.raises(rpc.Failure):
            node.client.put(b"k", b"v", timeout=1)
        assert_stalled(node, "disk_stuck")
        assert "disk_stuck" in findings(node)
    finally:
        node.kill()


def test_a_full_memory(make_cluster):
    node = make_cluster(1, ["--memory-limit", "64MiB"]).started().nodes[0]
    node.client.call("/etcdserverpb.Lease/LeaseGrant", messages.LeaseGrantRequest(ID=1, TTL=3600),
                     messages.LeaseGrantResponse, 60)  # A lease keeps its keys in memory.
    with pytest.raises(rpc.Failure, match="memory limit"):
        for _ in range(500):
            puts = [messages.RequestOp(request_put=messages.PutRequest(key=os.urandom(1000), lease=1)) for _ in range(100)]
            node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=puts), messages.TxnResponse, 60)
    assert "memory_full" in reasons(node, "decree_writes_held_total")
    assert not reasons(node, "decree_writes_waiting")
    assert "memory_full" in findings(node)

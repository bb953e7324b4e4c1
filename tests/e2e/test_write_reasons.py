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


def reasons(node, metric):
    """Returns the reasons for which the metric is not 0."""
    with urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=SECONDS) as response:
        return set(re.findall(rf'^{metric}{{reason="(\w+)"}} [1-9]', response.read().decode(), re.MULTILINE))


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

# SPDX-License-Identifier: MIT
"""etcd_operator.py -- changes the members of a cluster as etcd's manual says: with etcdctl alone."""
import re
import subprocess
import urllib.request

from load import brought_up_to_date
from nodes import DECREE
from test_etcdctl import etcdctl
from wait import wait_until

TRY_AGAIN = ("unhealthy cluster", "in sync with leader", "not supported for learner")


def change(via, *words):
    """Runs `etcdctl member`, and returns its output. It retries, because a busy machine may make a member look unhealthy
    for a while."""
    def attempt():
        try:
            return etcdctl(via.endpoint, "member", *words)
        except subprocess.CalledProcessError as error:
            assert any(text in error.stderr for text in TRY_AGAIN), error.stderr
            return None
    return wait_until(attempt, 60, f"member {words}")


def refusal(via, *words):
    try:
        output = etcdctl(via.endpoint, *words)
    except subprocess.CalledProcessError as error:
        return error.stderr
    raise AssertionError(f"{words} has printed: {output}")


def member_id(via, node):
    found, = (member.ID for member in via.client.member_list().members if member.peerURLs[0] == "http://" + node.peer)
    return f"{found:x}"


def names(via):
    return sorted(member.name for member in via.client.member_list().members)


def add(via, node, *options):
    """Adds a member, and returns the variables that etcdctl prints for it."""
    return dict(re.findall(r'(ETCD_\w+)="(.*)"', change(via, "add", node.name, "--peer-urls", "http://" + node.peer, *options)))


def join(cluster, via, node):
    node.serve(*cluster.arguments, **add(via, node, "--learner"))
    assert "promoted in cluster" in change(via, "promote", member_id(via, node))
    brought_up_to_date(node)
    return node


def remove(via, node):
    assert "removed from cluster" in change(via, "remove", member_id(via, node))


def assert_leaves(node):
    assert node.wait() == 0
    assert "removed" in node.text_of_log().rpartition(" info started ")[2]


def restore(cluster, source, file):
    """Saves a snapshot of the node `source`, restores it on all members of a new cluster, and starts them."""
    etcdctl(source.endpoint, "snapshot", "save", str(file))
    for node in cluster.nodes:
        subprocess.run([DECREE, "snapshot", "restore", file, "--name", node.name, "--cluster", cluster.spec, "--data", node.data],
                       check=True, capture_output=True, timeout=60)
    for node in cluster.nodes:
        node.start(cluster.spec, ["--initial-cluster-state", "existing"])  # the flag is ignored, since the folder has data
    cluster.wait_for_leader()
    return cluster


def metric(node, name):
    """Returns the value of a metric, or None if the node does not answer."""
    try:
        with urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=20) as response:
            return float(re.search(rf"^{name} (.*)", response.read().decode(), re.MULTILINE)[1])
    except OSError:
        return None

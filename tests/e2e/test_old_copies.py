# SPDX-License-Identifier: MIT
"""test_old_copies.py -- a member on an old copy of its folder is exposed and repaired, and each of its answers is true."""
import concurrent.futures
import pathlib
import shutil
import signal
import subprocess

import pytest

from etcd_operator import metric
from load import Load, brought_up_to_date
from nodes import DECREE
from ports import free_ports
from rpc import Client, Failure
from wait import wait_until


def copy_folder(node):
    """Copies the data directory while the member is frozen, as a snapshot of its disk would."""
    node.signal(signal.SIGSTOP)
    wait_until(lambda: set(states_of_threads(node)) == {"T"}, 60, f"{node.name} is frozen")
    shutil.copytree(node.data, node.data + ".copy")
    node.signal(signal.SIGCONT)


def states_of_threads(node):
    return [task.read_text().rpartition(") ")[2][0] for task in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/stat")]


def return_copy(node):
    node.kill()
    shutil.rmtree(node.data)
    shutil.copytree(node.data + ".copy", node.data)


def write_at(node, prefix):
    keys = [prefix + b"%d" % number for number in range(10)]
    for key in keys:
        node.client.put(key, b"value")
    return keys


def is_acknowledged(node, key):
    client = Client(node.endpoint)
    try:
        client.put(key, b"value")
    except Failure:
        return False
    finally:
        client.close()
    return True


def start_alone(cluster, node):
    starts = node.text_of_log().count("ready name=")
    cluster.start(node)
    wait_until(lambda: node.text_of_log().count("ready name=") > starts, 60, f"{node.name} has started")


def assert_repaired(cluster, victim, keys):
    wait_until(lambda: metric(victim, "decree_repairs_total"), 60, f"{victim.name} is repaired")
    revision = min(brought_up_to_date(node) for node in cluster.nodes)
    for node in cluster.nodes:
        assert set(keys) <= {pair.key for pair in node.client.range(b"\0", b"\0").kvs}
    Load.check_hashes(cluster.nodes, revision)


@pytest.fixture(name="victim")
def victim_with_a_copy(cluster):
    wait_until(lambda: all(" identity=" in node.text_of_log() for node in cluster.nodes), 60, "the identity is known")
    copy_folder(cluster.nodes[2])
    return cluster.nodes[2]


def test_peers_that_have_restarted_expose_a_copy_that_has_taken_writes(cluster, victim):
    victim.terminate()
    cluster.start(victim)
    brought_up_to_date(victim)
    keys = write_at(victim, b"old")
    for node in cluster.nodes:
        node.terminate()
    return_copy(victim)
    start_alone(cluster, victim)
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        answers = {key: pool.submit(is_acknowledged, victim, key) for key in (b"new%d" % number for number in range(5))}
        cluster.start(*cluster.nodes[:2])
    assert_repaired(cluster, victim, keys + [key for key, answer in answers.items() if answer.result()])


def test_a_copy_that_starts_three_times_beside_frozen_peers_is_exposed(cluster, victim):
    keys = write_at(victim, b"old")
    return_copy(victim)
    for node in cluster.nodes[:2]:
        node.signal(signal.SIGSTOP)
    for _ in range(3):
        victim.kill()
        start_alone(cluster, victim)
    for node in cluster.nodes[:2]:
        node.signal(signal.SIGCONT)
    assert_repaired(cluster, victim, keys)


def test_the_same_copy_is_repaired_twice(cluster, victim):
    keys = []
    for prefix in (b"first", b"second"):
        keys += write_at(victim, prefix)
        return_copy(victim)
        cluster.start(victim)
        assert_repaired(cluster, victim, keys)


def test_the_only_voter_writes_after_a_restart_although_its_learner_is_silent(single):
    node, = single.nodes
    url = f"http://127.0.0.1:{free_ports(1)[0]}"
    subprocess.run([DECREE, "member", "add", "absent", "--learner", "--peer-urls", url, "--endpoints", node.endpoint],
                   check=True, timeout=60)
    node.terminate()
    single.started()
    write_at(node, b"key")

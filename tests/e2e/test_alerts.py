# SPDX-License-Identifier: MIT
"""test_alerts.py -- each alert that the manual recommends is silent in a healthy cluster, and fires in its trouble.
The expressions come from the page, so a new alert fails here until it has a trouble."""
import itertools
import os
import pathlib
import re
import shutil
import signal
import time
import urllib.request

import pytest

import rpc
import test_damage
import test_full_disk
from certificates import Authority
from client_commands import Commands
from nodes import STEADY
from test_insight import findings
from test_memory import put_small_keys
from wait import wait_until

PAGE = pathlib.Path(os.environ["DECREE_SOURCE"], "docs/running/monitoring.md").read_text(encoding="utf-8")
ALERTS = re.findall(r"`([^`]* (?:==|<|>) [^`]*)`", PAGE.partition("## Alerts")[2].partition("\n## ")[0])


def scrape(node):
    try:
        with urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=20) as page:
            rows = re.findall(r"^(\w+)(?:{.*})? (\S+)$", page.read().decode(), re.M)
    except OSError:
        return {"up": 0}
    return {"up": 1, **{name: float(value) for name, value in rows}}


def fires(alert, node, before):
    """Evaluates an alert as Python, which reads these few operators as Prometheus does."""
    now = scrape(node)
    functions = {"time": time.time, "increase": lambda name: now[name] - before[name]}
    try:
        return eval(re.sub(r"(\w+)\[1h]", r"'\1'", alert), functions, now)
    except (NameError, KeyError):  # A missing series gives no alert.
        return False


# Each trouble first yields the healthy member to watch. Each further step makes things worse.

def member_down(make_cluster, _):
    node, = make_cluster(1).started().nodes
    yield node
    node.kill()


def majority_down(make_cluster, _):
    nodes = make_cluster(2, STEADY).started().nodes
    yield nodes[0]
    nodes[1].kill()


def disk_lost(make_cluster, _):
    cluster = make_cluster(3, STEADY).started()
    witness, _, victim = test_damage.fill(cluster)
    wait_until(lambda: all("state=settled" in node.text_of_log() for node in cluster.nodes), 60, "the founding ends")
    victim.kill()
    yield witness
    shutil.rmtree(victim.data)
    cluster.start(victim)
    assert victim.wait() == test_damage.EX_CONFIG
    assert "n3 has lost its data" in str(findings(witness))


def store_grows(make_cluster, _):
    node, = make_cluster(1, ["--quota-backend-bytes", "1000000"]).started().nodes
    while True:
        yield node
        node.client.put(b"k", bytes(50000))


def index_grows(make_cluster, _):
    node, = make_cluster(1, ["--memory-limit", "70000000"]).started().nodes
    node.client.call("/etcdserverpb.Lease/LeaseGrant", rpc.messages.LeaseGrantRequest(ID=1, TTL=3600),
                     rpc.messages.LeaseGrantResponse, 60)
    for batch in itertools.count():
        yield node
        put_small_keys(node, batch)


def member_on(make_cluster, disk):
    cluster = make_cluster(1)
    cluster.nodes[0].data = str(disk / "n1")
    return cluster.started().nodes[0]


def disk_fills(make_cluster, make_disk):
    disk = make_disk(1_150_000_000)
    yield member_on(make_cluster, disk)
    with open(disk / "ballast", "wb") as file:
        os.posix_fallocate(file.fileno(), 0, 150_000_000)


def disk_is_full(make_cluster, make_disk):
    disk = make_disk(test_full_disk.DISK_BYTES)
    node = member_on(make_cluster, disk)
    yield node
    test_full_disk.fill(disk)
    test_full_disk.write_until_full(node)


def leader_changes(make_cluster, _):
    cluster = make_cluster(2, STEADY).started()
    for node in itertools.cycle(cluster.nodes):
        yield cluster.nodes[0]
        Commands("--endpoints", cluster.endpoints)("move-leader", node.name)


def journal_rots(make_cluster, _):
    cluster = make_cluster(3, STEADY).started()
    victim = test_damage.fill(cluster)[2]
    yield victim
    victim.kill()
    test_damage.overwrite(*test_damage.find_value(victim, 5), b"V")
    cluster.start(victim)


def certificate_ages(make_cluster, _):
    cluster = make_cluster(1)
    authority = Authority(os.path.dirname(cluster.nodes[0].data), "ca")
    pair = authority.issue("peer", days=(-1, 31))
    cluster.arguments += ["--peer-cert-file", pair.cert, "--peer-key-file", pair.key]
    yield cluster.started().nodes[0]
    authority.issue("peer", days=(-1, 29))
    cluster.nodes[0].signal(signal.SIGHUP)


TROUBLES = {"up ==": member_down, "has_leader": majority_down, "decree_trouble": disk_is_full, "emptied": disk_lost,
            "quota": store_grows, "memory": index_grows, "disk_available": disk_fills, "leader_changes": leader_changes,
            "repairs": journal_rots, "certificate": certificate_ages}


def test_each_alert_has_a_trouble():
    assert sorted(word for alert in ALERTS for word in TROUBLES if word in alert) == sorted(TROUBLES)
    assert len(ALERTS) == len(TROUBLES)


@pytest.mark.parametrize("word", TROUBLES)
def test_the_alert_fires(make_cluster, make_disk, word):
    alert, = [each for each in ALERTS if word in each]
    steps = TROUBLES[word](make_cluster, make_disk)
    node = next(steps)
    before = scrape(node)
    assert not fires(alert, node, before)

    def worsens_until_it_fires():
        next(steps, None)
        return fires(alert, node, before)
    wait_until(worsens_until_it_fires, 180, alert)

# SPDX-License-Identifier: MIT
"""test_alerts.py -- each alert of alerts.yml is silent in a healthy cluster, and fires in its trouble.
promtool evaluates the rules on the metrics of real members. A new alert fails here until it has a trouble."""
import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.request

import pytest

import rpc
import test_damage
import test_full_disk
from certificates import Authority
from client_commands import Commands
from manual_pages import SOURCE, text_of
from nodes import STEADY, free_ports
from test_backup import follower  # noqa: F401
from test_insight import findings
from test_memory import put_small_keys
from wait import wait_until

RULES = SOURCE / "packaging/helm/decree/alerts.yml"
ALERTS = dict(re.findall(r"alert: Decree(\w+)\n(.*?) for:", RULES.read_text(), re.S))


def scrape(node):
    try:
        with urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=20) as page:
            rows = [("up", "", 1), *re.findall(r"^(\w+)(?:{(.*)})? (\S+)$", page.read().decode(), re.M)]
    except OSError:
        rows = [("up", "", 0)]
    return {(name, labels): float(value) for name, labels, value in rows}


def fires_on(alert, series):
    """The series have a value for each minute. Returns True if the alert fires after 40 minutes."""
    question = {"expr": f'count(ALERTS{{alertname="Decree{alert}",alertstate="firing"}}) > bool 0', "eval_time": "40m"}
    test = {"interval": "1m", "input_series": [{"series": name, "values": values} for name, values in series.items()],
            "promql_expr_test": [question]}
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"rule_files": [str(RULES)], "tests": [test]}, file)
        file.flush()
        done = subprocess.run(["promtool", "test", "rules", file.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True)
    assert done.returncode == 0 or re.search(r'got: ?"?{} 1', done.stdout), done.stdout
    return done.returncode != 0


def fires(alert, node, before):
    """Gauges stay as they are now. Counters rise in each quarter of an hour as they have since `before`."""
    series = {}
    for (name, labels), value in scrape(node).items():
        if name in ALERTS[alert]:
            step = max(value - before.get((name, labels), 0), 0) / 15 if name.endswith("_total") else 0
            value -= time.time() * name.endswith("_timestamp_seconds")  # promtool's clock begins at 0.
            series[f'{name}{{job="decree",{labels}}}'] = f"{value:f}+{step:f}x40"
    return fires_on(alert, series)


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


def new_member_stays_away(make_cluster, _):
    node, = make_cluster(1).started().nodes
    yield node
    Commands("--endpoints", node.endpoint)("member", "set", f"n1,n2=127.0.0.1:{free_ports(1)[0]}", "--no-wait")


def store_grows(make_cluster, _):
    node, = make_cluster(1, ["--quota-backend-bytes", "1000000"]).started().nodes
    yield node
    for _ in range(17):
        node.client.put(b"k", bytes(50000))


def index_grows(make_cluster, _):
    node, = make_cluster(1, ["--memory-limit", "70000000"]).started().nodes
    node.client.call("/etcdserverpb.Lease/LeaseGrant", rpc.messages.LeaseGrantRequest(ID=1, TTL=3600),
                     rpc.messages.LeaseGrantResponse, 60)
    yield node
    for batch in itertools.count():
        put_small_keys(node, batch)
        now = scrape(node)
        if now["decree_memory_state_bytes", ""] > 0.82 * now["decree_memory_state_limit_bytes", ""]:
            return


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


TROUBLES = {"NoLeader": majority_down, "MemberDown": member_down, "MemberCutOff": majority_down, "MemberEmptied": disk_lost,
            "ChangeStuck": new_member_stays_away, "Trouble": disk_is_full, "QuotaNear": store_grows, "MemoryNear": index_grows,
            "DiskNear": disk_fills, "LeaderChanges": leader_changes, "Repaired": journal_rots,
            "CertificateExpires": certificate_ages}


def test_each_alert_has_a_trouble():
    assert set(ALERTS) == {*TROUBLES, "BackupStopped", "BackupCopyFails"}


def test_prometheus_takes_the_configuration_of_the_guide(tmp_path):
    shutil.copy(RULES, tmp_path)
    (tmp_path / "prometheus.yml").write_text(re.search(r"```yaml\n(.*?)```", text_of("docs/running/production.md"), re.S)[1])
    assert f"{len(ALERTS)} rules found" in subprocess.check_output(["promtool", "check", "config", tmp_path / "prometheus.yml"],
                                                                   text=True)


def test_a_stopped_backup(make_cluster, follower):  # noqa: F811
    node, = make_cluster(1).started().nodes
    follower.start(node.endpoint)
    follower.reach(1)
    before = scrape(node)
    wait_until(lambda: not fires("BackupStopped", node, before), 60, "the backup of an idle store counts as running")
    follower.kill()
    wait_until(lambda: fires("BackupStopped", node, scrape(node)), 60, "the alert fires")


COPIES = {"work": (["aiiii" * 9], False), "are short": (["Iiiii" * 9], False), "are slow": ([("a" * 15 + "iiiii") * 3], False),
          "fail at times": (["aiiii" * 6 + "affffaiiii" * 2], False), "work again": (["affff" * 7 + "IiiiiI"], False),
          "have moved": (["aiiii" * 4, "_" * 20 + "aiiii" * 5], False),
          "fail": (["affff" * 9], True), "fail at once": (["Fffff" * 9], True), "fail slowly": ([("a" * 14 + "f") * 3], True),
          "hang": (["a" * 45], True), "have no timer": (["aiiiiI" + "i" * 39], True), "never ran": (["i" * 45], True),
          "are not reported": (["aiiii" * 3], True), "fail, and are seldom reported": (["f________" * 5], True),
          "fail on one machine": (["aiiii" * 9, "affff" * 9], True), "are only about to begin": (["i" * 40 + "I"], True)}


@pytest.mark.parametrize("case", COPIES)
def test_the_copies(case):
    """In each minute, a machine's unit is activating, inactive or failed. With a capital, its timer has just fired.
    The node exporter is silent at a _, and after the last letter."""
    machines, expected = COPIES[case]
    series = {}
    for machine, minutes in enumerate(machines):
        labels = f'instance="{machine}",name="decree-backup-copy'
        for state in "activating", "inactive", "failed":
            series[f'node_systemd_unit_state{{{labels}.service",state="{state}",type="oneshot"}}'] = " ".join(
                letter if letter == "_" else str(int(letter == state[0])) for letter in minutes.lower())
        series[f'node_systemd_timer_last_trigger_seconds{{{labels}.timer"}}'] = " ".join(
            map(str, itertools.accumulate(300 * letter.isupper() for letter in minutes)))
    assert fires_on("BackupCopyFails", series) == expected


@pytest.mark.parametrize("alert", TROUBLES)
def test_the_alert_fires(make_cluster, make_disk, alert):
    steps = TROUBLES[alert](make_cluster, make_disk)
    node = next(steps)
    before = scrape(node)
    assert not fires(alert, node, before)

    def worsens_until_it_fires():
        next(steps, None)
        return fires(alert, node, before)
    wait_until(worsens_until_it_fires, 180, alert)

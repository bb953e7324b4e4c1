# SPDX-License-Identifier: MIT
"""test_metrics.py -- /metrics of real clusters: what dashboards made for etcd ask for is there and moves, and what etcd counts
too has the same type here as with etcd itself."""
import contextlib
import os
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

import pytest

import prometheus
from nodes import DECREE
from wait import wait_until

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from ports import free_ports

# Of a name that a query has a suffix of, the family.
MOVE_UNDER_LOAD = [
    "etcd_server_proposals_committed_total", "etcd_server_proposals_applied_total",
    "etcd_mvcc_db_total_size_in_use_in_bytes", "etcd_network_client_grpc_sent_bytes_total",
    "etcd_network_client_grpc_received_bytes_total", "etcd_network_peer_sent_bytes_total",
    "etcd_network_peer_received_bytes_total", "grpc_server_started_total", "grpc_server_handled_total",
    "grpc_server_msg_received_total", "grpc_server_msg_sent_total", "etcd_mvcc_put_total", "etcd_mvcc_range_total",
    "etcd_debugging_mvcc_keys_total", "etcd_server_client_requests_total", "decree_votes_total", "decree_slots_decided_total",
    "decree_records_total", "decree_proposals_total", "decree_messages_sent_total", "decree_messages_received_total",
    "etcd_disk_wal_write_bytes_total"]
HISTOGRAMS_UNDER_LOAD = [
    "etcd_disk_wal_fsync_duration_seconds", "etcd_disk_backend_commit_duration_seconds",
    "etcd_network_peer_round_trip_time_seconds", "grpc_server_handling_seconds", "decree_journal_batch_records",
    "decree_turn_seconds", "etcd_server_request_duration_seconds", "etcd_server_apply_duration_seconds",
    "etcd_server_range_duration_seconds"]
THERE = [
    "etcd_server_has_leader", "etcd_server_is_leader", "etcd_server_leader_changes_seen_total",
    "etcd_server_proposals_pending", "etcd_server_proposals_failed_total", "etcd_server_quota_backend_bytes",
    "etcd_mvcc_db_total_size_in_bytes", "etcd_debugging_mvcc_db_total_size_in_bytes", "etcd_network_peer_sent_failures_total",
    "etcd_network_active_peers", "process_resident_memory_bytes", "process_cpu_seconds_total", "process_open_fds",
    "process_max_fds", "process_start_time_seconds", "etcd_server_id", "etcd_server_version", "etcd_cluster_version",
    "etcd_server_slow_apply_total", "etcd_server_slow_read_indexes_total", "etcd_server_read_indexes_failed_total",
    "etcd_server_health_success", "etcd_server_health_failures", "etcd_mvcc_delete_total", "etcd_mvcc_txn_total",
    "etcd_debugging_mvcc_watcher_total", "etcd_debugging_mvcc_watch_stream_total", "etcd_debugging_mvcc_slow_watcher_total",
    "etcd_debugging_mvcc_events_total", "etcd_debugging_mvcc_pending_events_total", "etcd_debugging_lease_granted_total",
    "etcd_debugging_lease_revoked_total", "etcd_debugging_lease_renewed_total", "etcd_disk_defrag_inflight",
    "decree_ballots_total", "decree_promises_total", "decree_window_slots", "decree_records_held",
    "decree_replies_held", "os_fd_used", "os_fd_limit"]


def read(endpoint):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{endpoint}/metrics", timeout=20) as response:
        return prometheus.parse(response.read().decode())


def moved(earlier, later):
    return all(later[name].count() > earlier[name].count() for name in HISTOGRAMS_UNDER_LOAD)


def total(family):
    return sum(number for (name, _), number in family.samples.items() if name == family.name)


def load(nodes):
    for number in range(30):
        for node in nodes:
            node.client.put(b"k%d" % number, bytes(100))
            node.client.range(b"k%d" % number)


def test_what_a_dashboard_asks_for_moves(steady):
    nodes = steady.nodes
    load(nodes)
    wait_until(lambda: all(read(node.endpoint)["etcd_network_peer_round_trip_time_seconds"].count() > 0 for node in nodes), 20,
               "heartbeats are answered")
    before = [read(node.endpoint) for node in nodes]
    load(nodes)
    for number in range(100):
        nodes[0].client.put(b"new%d" % number, bytes(1000))
    wait_until(lambda: len({read(node.endpoint)["etcd_debugging_mvcc_keys_total"].value() for node in nodes}) == 1, 20,
               "all have all")
    # Some of it comes with the clock and not with requests: heartbeats, and the syncs of what only says that others wrote.
    for node, earlier in zip(nodes, before):
        wait_until(lambda at=node, then=earlier: moved(then, read(at.endpoint)), 60, f"the histograms of {node.name} move")
    after = [read(node.endpoint) for node in nodes]
    for earlier, later in zip(before, after):
        for name in MOVE_UNDER_LOAD:
            assert total(later[name]) > total(earlier[name]), name
        for name in THERE:
            assert later[name].samples, name
        assert later["etcd_server_has_leader"].value() == 1
        assert later["etcd_server_leader_changes_seen_total"].value() >= 1
        assert later["etcd_network_active_peers"].value() == 2
    assert sum(families["etcd_server_is_leader"].value() for families in after) == 1
    assert {total(families["decree_slots_decided_total"]) > 0 for families in after} == {True}


@pytest.mark.parametrize("network", ["http", "grpc"])
def test_peers_over_other_networks(make_cluster, network):
    cluster = make_cluster(3, ["--transport", network]).started()
    load(cluster.nodes)
    for node in cluster.nodes:
        families = read(node.endpoint)
        for name in ("etcd_network_peer_sent_bytes_total", "etcd_network_peer_received_bytes_total"):
            assert families[name].value() > 1000, name


def test_a_lost_leader_is_counted(cluster):
    before = {node: read(node.endpoint) for node in cluster.nodes}
    leader = cluster.wait_for_leader()  # asked after the numbers: should they still be of another one, its loss counts too
    others = [node for node in cluster.nodes if node is not leader]
    leader.kill()
    cluster.wait_for_leader()
    for node in others:
        name = "etcd_server_leader_changes_seen_total"
        wait_until(lambda: read(node.endpoint)[name].value() > before[node][name].value(), 60, "the new leader is counted")
        name = "etcd_network_disconnected_peers_total"
        wait_until(lambda: total(read(node.endpoint)[name]) > 0, 60, "the lost link is counted")
    assert sum(read(node.endpoint)["decree_ballots_adopted_total"].value() -
               before[node]["decree_ballots_adopted_total"].value() for node in others) >= 1


def test_a_new_member_inherits_no_round_trips(cluster):
    node = cluster.wait_for_leader()
    old, new = next(other for other in cluster.nodes if other is not node), cluster.spare()

    def counts():
        samples = read(node.endpoint)["etcd_network_peer_round_trip_time_seconds"].samples
        return {labels: number for (name, labels), number in samples.items() if name.endswith("_count")}

    def change(*words):
        command = [DECREE, "member", *words, "--endpoints", node.endpoint]
        wait_until(lambda: subprocess.run(command, check=False).returncode == 0, 30, "the change is accepted")

    wait_until(lambda: all(counts().values()), 60, "heartbeats are answered")
    change("remove", old.name)
    wait_until(lambda: len(counts()) == 1, 60, "the member has left")
    known = counts()
    change("add", f"{new.name}={new.peer}")
    assert [number for labels, number in counts().items() if labels not in known] == [0]


def test_checks_of_health_are_counted_by_path_and_outcome(single):
    node = single.nodes[0]

    def sample(family, **labels):
        samples = read(node.endpoint)[family].samples
        return [number for (_, has), number in samples.items() if labels.items() <= dict(has).items()]

    def check(path):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with contextlib.suppress(urllib.error.HTTPError):
            opener.open(f"http://{node.endpoint}{path}", timeout=60).close()

    check("/livez")
    check("/readyz/data_corruption")
    assert sample("etcd_server_healthcheck", type="readyz", name="data_corruption") == [1]
    alarm = urllib.request.Request(f"http://{node.endpoint}/v3/maintenance/alarm",
                                   b'{"action": "ACTIVATE", "memberID": "1", "alarm": "CORRUPT"}')
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(alarm, timeout=60).close()
    check("/readyz/data_corruption")
    check("/readyz/data_corruption")
    assert sample("etcd_server_healthcheck", type="readyz", name="data_corruption") == [0]
    assert sample("etcd_server_healthchecks_total", name="data_corruption", status="error") == [2]
    assert sample("etcd_server_healthchecks_total", type="livez", status="success") == [1]


def test_an_empty_store_has_one_size_in_use(single):
    node = single.nodes[0]
    status = node.client.status()
    assert 0 < status.dbSizeInUse == read(node.endpoint)["etcd_mvcc_db_total_size_in_use_in_bytes"].value() <= status.dbSize


def test_requests_are_counted_by_type_and_success(single):
    node = single.nodes[0]
    for words in ["put a b", "put a b", "put a b --lease 1", "role add r", "compact 2", "hash"]:
        subprocess.run([DECREE, *words.split(), "--endpoints", node.endpoint], capture_output=True, check=False)
    alarm = b'{"action": "ACTIVATE", "memberID": "171", "alarm": "NOSPACE"}'
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    opener.open(f"http://{node.endpoint}/v3/maintenance/alarm", alarm).close()
    lines = fetch(node.endpoint).splitlines()
    for line in ['etcd_server_request_duration_seconds_count{type="Put",success="true"} 2',
                 'etcd_server_request_duration_seconds_count{type="Put",success="false"} 1',
                 'etcd_server_request_duration_seconds_count{type="AuthRoleAdd",success="true"} 1',
                 'etcd_server_apply_duration_seconds_count{op="Compaction",version="v3",success="true"} 1',
                 'etcd_debugging_server_alarms{alarm_type="NOSPACE",server_id="ab"} 1',
                 "etcd_mvcc_hash_rev_duration_seconds_count 1"]:
        assert line in lines


# ---- beside etcd ----

@pytest.fixture
def etcd():
    client, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
    with tempfile.TemporaryDirectory() as folder:
        process = subprocess.Popen(
            ["etcd", "--data-dir", folder, "--listen-client-urls", f"http://{client}", "--advertise-client-urls",
             f"http://{client}", "--listen-peer-urls", f"http://{peer}", "--initial-advertise-peer-urls", f"http://{peer}",
             "--initial-cluster", f"default=http://{peer}", "--metrics", "extensive", "--unsafe-no-fsync"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            yield client
        finally:
            process.kill()
            process.wait()


def types(text):
    """What etcd prints is not read strictly: Go's own families have types that ours do not."""
    return dict(line.split()[2:] for line in text.splitlines() if line.startswith("# TYPE "))


def labels_of(text, name):
    return {frozenset(dict(prometheus.read_labels(line[len(name) + 1:line.rindex("}")])) | {"": ""})
            for line in text.splitlines() if line.startswith(name + "{")}


def fetch(endpoint):
    """Nothing before the cluster's version is known, which etcd finds out after it begins to serve."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://{endpoint}/metrics", timeout=20) as response:
            text = response.read().decode()
    except OSError:
        return None
    return text if labels_of(text, "etcd_cluster_version") else None


def test_types_as_with_etcd(single, etcd):
    node = single.nodes[0]
    node.client.put(b"a", b"b")
    theirs = wait_until(lambda: fetch(etcd), 60, "etcd serves")
    ours = wait_until(lambda: fetch(node.endpoint), 60, "decree serves")
    prometheus.parse(ours)
    our_types, their_types = types(ours), types(theirs)
    both = set(our_types) & set(their_types)
    assert len(both) > 45
    assert {name: our_types[name] for name in both} == {name: their_types[name] for name in both}
    for name in ("grpc_server_handled_total", "grpc_server_started_total", "grpc_server_msg_sent_total", "etcd_server_id",
                 "etcd_server_version", "etcd_cluster_version"):
        assert labels_of(ours, name) == labels_of(theirs, name), name
    bounds = lambda text, name: [line.split('le="')[1].split('"')[0] for line in text.splitlines()
                                 if line.startswith(name + "_bucket")]
    for name in ("etcd_disk_wal_fsync_duration_seconds", "etcd_disk_backend_commit_duration_seconds"):
        assert [float(bound) for bound in bounds(ours, name)] == [float(bound) for bound in bounds(theirs, name)]


def test_a_journal_continues_with_either_kind_of_writes(make_cluster):
    """Whether direct writes happen depends on the file system, but --cached-writes makes none."""
    cluster = make_cluster(1)
    for turn, is_cached in enumerate([True, False, True, False]):
        cluster.arguments = ["--cached-writes", "--spin-us", "0"] if is_cached else []
        node = cluster.started().nodes[0]
        for number in range(20):
            node.client.put(b"%d/%d" % (turn, number), bytes(300))
        assert node.client.range(b"0", b"9").count == 20 * (turn + 1)
        assert not is_cached or total(read(node.endpoint)["decree_journal_direct_batches_total"]) == 0
        node.kill()

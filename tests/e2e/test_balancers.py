# SPDX-License-Identifier: MIT
"""test_balancers.py -- what only happens behind one address: calls reach different members, and a proxy reports their deaths.

The ordinary tests of the commands also run through these proxies; see proxies.py.
"""
import contextlib
import json
import re
import signal
import subprocess
import urllib.request

import pytest

from client_commands import Commands
from nodes import DECREE, STEADY, free_ports
from needs import need_descriptors  # nodes.py has put its folder into the path
from test_backup import begin_anew, follower, put, start_with_twin  # noqa: F401, a fixture
from test_gateway import open_watch
from wait import wait_until

each_proxy = pytest.mark.parametrize("kind", ["nginx-grpc", "haproxy-tcp", "haproxy-h2", "traefik"])


def run(address, *words):
    done = subprocess.run([DECREE, *words, "--endpoints", address], capture_output=True, text=True, timeout=90, check=False)
    assert done.returncode == 0, done.stderr
    return done


def a_follower(cluster):
    leader = cluster.wait_for_leader()
    return leader, next(node for node in cluster.nodes if node is not leader)


def cut_off(cluster, node):
    """Restarts the node with addresses at which neither side finds the other."""
    node.kill()
    node.start(",".join(f"{each.name}=127.0.0.1:{free_ports(1)[0]}" for each in cluster.nodes), STEADY)
    wait_until(lambda: subprocess.run([DECREE, "get", "a", "--consistency=s", "--endpoints", node.endpoint], capture_output=True,
                                      check=False).returncode == 0, 60, "the node serves alone")


@each_proxy
def test_the_leader_moves(make_cluster, kind):
    """The members advertise an address that the client cannot reach."""
    cluster = make_cluster(3, [*STEADY, "--advertise-client-urls", f"http://127.0.0.1:{free_ports(1)[0]}"]).started()
    wait_until(lambda: all("state=settled" in node.text_of_log() for node in cluster.nodes), 60, "the cluster has its identity")
    cluster.wait_for_leader()
    decree = Commands("--endpoints", cluster.behind(kind))
    for node in cluster.nodes:
        decree("move-leader", node.name)
        assert cluster.wait_for_leader() is node


@each_proxy
def test_exactly_the_old_snapshots_have_a_warning(steady, tmp_path, kind):
    leader, lonely = a_follower(steady)
    cut_off(steady, lonely)
    last, address, file = put(leader, b"late"), steady.behind(kind), tmp_path / "file"

    def is_old():
        file.unlink(missing_ok=True)
        warns = "may lack the latest writes" in run(address, "snapshot", "save", file, "--without-quorum").stderr
        assert warns == (json.loads(run(address, "snapshot", "status", file, "--json").stdout)["revision"] < last)
        return warns

    wait_until(is_old, 60, "the member that is cut off sends a snapshot")
    wait_until(lambda: not is_old(), 60, "another member sends one")


def test_old_figures_of_du_have_a_warning(steady):
    leader, lonely = a_follower(steady)
    cut_off(steady, lonely)
    put(leader, b"late")
    steady.founders = [lonely.endpoint, leader.endpoint]
    done = run(steady.behind("nginx-grpc"), "du")
    assert "late" not in done.stdout and "may be behind" in done.stderr


def test_a_timeout_is_explained_by_the_member_that_is_cut_off(steady):
    leader, lonely = a_follower(steady)
    cut_off(steady, lonely)
    steady.founders = [lonely.endpoint, leader.endpoint]
    assert " reports: " in Commands("--endpoints", steady.behind("nginx-grpc"))("get", "a", "--command-timeout=2s", expect=69)


@each_proxy
def test_long_commands_outlive_each_member(steady, single, follower, kind):  # noqa: F811
    address = steady.behind(kind)
    decree = Commands("--endpoints", address)
    lease = decree("lease", "grant", "600").split()[1]
    decree("put", "job/holder", "", "--lease", lease)
    follower.start(address)
    with contextlib.ExitStack() as stack:
        watch, listener, mirror, waiter = (stack.enter_context(decree.start(*line.split())) for line in [
            "watch city/ --prefix --rev 1", "elect --listen city", f"make-mirror --prefix city/ {single.endpoints}",
            "lock --ttl 600 job echo locked"])
        mirror.expect("following the changes")
        wait_until(lambda: steady.nodes[0].client.range(b"job/", b"job0").count == 2, 60, "the waiter stands in line")
        for node in steady.nodes:
            node.kill()
            steady.start(node)
            revision = put(steady.wait_for_leader(), b"city/1", f"after {node.name}".encode())
            watch.expect(f"after {node.name}")
            listener.expect(f"after {node.name}")
        wait_until(lambda: [kv.value for kv in single.nodes[0].client.range(b"city/1").kvs] == [b"after n3"], 60, "it is copied")
        follower.reach(revision)
        Commands("--endpoints", steady.endpoints)("lease", "revoke", lease)
        waiter.expect("locked")
        assert waiter.wait() == 0


@each_proxy
def test_commands_pass_a_dead_member(steady, follower, tmp_path, kind):  # noqa: F811
    leader, dead = a_follower(steady)
    dead.kill()
    address = steady.behind(kind)
    for line in ["get a", "get a", f"snapshot save {tmp_path}/file", "lock job true", f"move-leader {leader.name}"]:
        Commands("--endpoints", address)(*line.split())
    follower.start(address)
    follower.reach(put(leader, b"a"))


@pytest.mark.parametrize("line, output", [("lease keep-alive {}", "keepalived"), ("watch city --rev 1", "Paris")])
def test_long_commands_begin_despite_a_frozen_member(steady, line, output):
    leader, frozen = a_follower(steady)
    put(leader, b"city", b"Paris")
    lease = run(leader.endpoint, "lease", "grant", "600").stdout.split()[1]
    steady.founders = [frozen.endpoint, leader.endpoint]
    frozen.signal(signal.SIGSTOP)
    with Commands("--endpoints", steady.behind("nginx-grpc")).start(*line.format(lease).split()) as command:
        command.expect(output)
    frozen.kill()


def requests(node, method):
    page = urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=30).read().decode()
    return sum(map(int, re.findall(rf'grpc_server_msg_received_total{{.*"{method}".*}} (\d+)', page)))


def renewals(node):
    return requests(node, "LeaseKeepAlive")


def test_a_lock_stays_with_one_member_until_that_is_frozen(steady):
    """The proxy chooses each follower twice in a row."""
    leader = steady.wait_for_leader()
    followers = [node for node in steady.nodes if node is not leader]
    steady.founders = [node.endpoint for node in followers for _ in range(2)]
    with Commands("--endpoints", steady.behind("haproxy-h2")).start("lock", "job", "--ttl=9") as lock:
        lock.expect("job/")
        wait_until(lambda: sum(map(renewals, followers)) >= 3, 60, "the lease is renewed", pause=0.3)
        other, chosen = sorted(followers, key=renewals)
        assert renewals(other) == 0
        chosen.signal(signal.SIGSTOP)
        wait_until(lambda: renewals(other) >= 2 or lock.process.poll() is not None, 60, "the other member renews it", pause=0.3)
        chosen.kill()
        assert lock.process.poll() is None and leader.client.range(b"job/", b"job0").count == 1


@pytest.mark.parametrize("kind", ["haproxy-h2", None])
def test_an_observer_leaves_a_frozen_member(steady, kind):
    """The proxy answers the observer's pings itself."""
    leader = steady.wait_for_leader()
    followers = [node for node in steady.nodes if node is not leader]
    put(leader, b"city/1", b"Paris")
    steady.founders = [node.endpoint for node in (*followers, leader)]
    address = steady.behind(kind) if kind else ",".join(steady.founders)
    with Commands("--endpoints", address).start("elect", "--listen", "city") as listener:
        listener.expect("Paris")
        frozen = max(followers, key=lambda node: requests(node, "Observe"))
        frozen.signal(signal.SIGSTOP)
        put(leader, b"city/1", b"Rome")
        listener.expect("Rome")
    frozen.kill()


def test_a_lock_is_taken_although_every_other_call_meets_a_frozen_member(steady):
    leader, frozen = a_follower(steady)
    steady.founders = [frozen.endpoint, leader.endpoint]
    frozen.signal(signal.SIGSTOP)
    with Commands("--endpoints", steady.behind("haproxy-h2")).start("lock", "job", "--ttl=600", "--command-timeout=2s") as lock:
        lock.expect("job/")
    frozen.kill()


@pytest.mark.parametrize("line", ["replace {dead} {new}", "set {living},{new}"])
def test_a_change_of_members_goes_on_if_its_request_meets_the_dead_member(steady, line):
    wait_until(lambda: all("state=settled" in node.text_of_log() for node in steady.nodes), 60, "the cluster has its identity")
    leader, dead = a_follower(steady)
    living = ",".join(node.name for node in steady.nodes if node is not dead)
    dead.kill()
    steady.founders = [leader.endpoint, dead.endpoint, leader.endpoint]
    words = line.format(dead=dead.name, living=living, new=f"n4=127.0.0.1:{free_ports(1)[0]}").split()
    assert "asking again" in run(steady.behind("haproxy-h2"), "member", *words, "--no-wait").stderr
    assert len(leader.client.member_list().members) == 4


def test_no_other_member_vouches_for_the_snapshot_of_a_fork(make_cluster, follower):  # noqa: F811
    """The follower's third call asks for the snapshot, and reaches another cluster with the same ids."""
    cluster = start_with_twin(make_cluster(1))
    own, fork = cluster.nodes[0], begin_anew(make_cluster(1), cluster).nodes[0]
    last = put(own, b"own")
    assert put(fork, b"fork") == last
    cluster.founders = [node.endpoint for node in (own, own, fork, own, own)]
    follower.start(cluster.behind("haproxy-h2"))
    follower.reach(last)
    assert follower.hash("latest") == own.client.hash_kv(last).hash
    assert "another history" in follower.log.read_text()


def has_unread_bytes(node):
    with open("/proc/net/tcp", encoding="ascii") as table:
        rows = [line.split() for line in table]
    return any(row[1].endswith(f":{node.client_port:04X}") and int(row[4].split(":")[1], 16) > 5000 for row in rows[1:])


@pytest.mark.parametrize("kind", ["nginx-grpc", "haproxy-h2", "traefik"])
def test_a_write_whose_member_dies_has_an_unknown_outcome(single, kind):
    node, decree = single.nodes[0], Commands("--endpoints", single.behind(kind))
    decree("put", "a", "first")
    node.signal(signal.SIGSTOP)
    with decree.start("put", "a", "x" * 5000, "--debug") as writer:
        wait_until(lambda: has_unread_bytes(node), 60, "the write has reached the member")
        node.kill()
        writer.expect("may still have been performed")
        assert writer.wait() == 69 and writer.screen.count("calling") == 1


def test_a_mirror_outlasts_the_1000_requests_of_a_connection_to_nginx(single):
    for i in range(1100):
        single.nodes[0].client.put(b"from/", b"%d" % i)
    line = ["make-mirror", "--prefix=from/", "--dest-prefix=to/", "--rev=2", single.behind("nginx-grpc")]
    with Commands("--endpoints", single.endpoints).start(*line):
        last, = wait_until(lambda: [kv for kv in single.nodes[0].client.range(b"to/").kvs if kv.value == b"1099"], 90, "all came")
    assert last.version == 1100


def test_the_limit_of_nginx_is_named(single):
    decree = Commands("--endpoints", single.behind("nginx-grpc"))
    assert "client_max_body_size" in decree("put", "a", stdin=bytes(1_200_000), expect=1)


def test_traefik_carries_many_watches_on_one_connection(single):
    need_descriptors(1100)
    address = single.behind("traefik")
    with contextlib.ExitStack() as stack:
        for _ in range(1100):
            open_watch(address, stack)
        assert urllib.request.urlopen(f"http://{address}/health", timeout=30).status == 200


@pytest.mark.parametrize("has_tls", [False, True])
@pytest.mark.parametrize("kind", ["send-proxy", "send-proxy-v2"])
def test_the_log_names_the_proxy_protocol(make_cluster, kind, has_tls):
    cluster = (make_cluster(1).with_tls() if has_tls else make_cluster(1)).started()
    Commands("--endpoints", cluster.behind(kind))("get", "a", expect=69)
    wait_until(lambda: "PROXY protocol" in cluster.nodes[0].text_of_log(), 60, "the log names the cause")


def test_the_configuration_of_the_guide_avoids_a_member_that_is_cut_off(steady):
    _, lonely = a_follower(steady)
    cut_off(steady, lonely)
    decree = Commands("--endpoints", steady.behind("guide"))
    wait_until(lambda: f"{lonely.name} is DOWN, reason: Layer7" in steady.proxy.log.read_text(), 60, "the check fails")
    for _ in range(6):
        decree("put", "a", "b")

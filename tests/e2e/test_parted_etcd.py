# SPDX-License-Identifier: MIT
"""test_parted_etcd.py -- both ways of moving compare the members of a real etcd, and the choices that they offer work."""
import re
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from urllib.request import urlopen

import pytest

from etcd_files import program
from nodes import DECREE
from test_from_etcd import call, run
from test_takeover import member  # noqa: F401
from wait import wait_until

pytestmark = pytest.mark.thorough


@pytest.fixture
def three(member):  # noqa: F811
    members = [member(name) for name in "abc"]
    for each in members:
        each.flags = ["--initial-cluster", ",".join(f"{each.name}={each.url}" for each in members),
                      "--strict-reconfig-check=false", "--election-timeout", "1000"]
    return members


@pytest.fixture
def parted(member, three, tmp_path):  # noqa: F811
    """All members have the same revision, but a has another value."""
    origin = member("origin").as_etcd().serves()
    origin.client.put(b"order", b"it is paid")
    assert origin.etcdctl("snapshot", "save", tmp_path / "db").returncode == 0
    origin.kill()
    (tmp_path / "odd").write_bytes((tmp_path / "db").read_bytes().replace(b"it is paid", b"it is open"))
    for each, name in zip(three, ("odd", "db", "db")):
        run(program("etcdutl", "etcdctl"), "snapshot", "restore", tmp_path / name, "--skip-hash-check", "--data-dir", each.data,
            "--name", each.name, "--initial-advertise-peer-urls", each.url, *each.flags[:2])
    return three


@pytest.fixture
def new(member):  # noqa: F811
    return member("new").as_decree().serves()


def migrate(new, old, *words, status=0):
    done = run(DECREE, "migrate", "--endpoints", new.endpoint, "--from", old.endpoint, "--quiet-time", "200ms",
               "--max-pause", "8s", *words, status=status)
    return done.stdout + done.stderr


def start(members):
    return [each.serves() for each in [each.as_etcd() for each in members]]


def order_at(one):
    return one.client.range(b"order").kvs[0].value


def test_a_live_move_stops_until_one_side_is_removed(parted, new):
    a, b, _ = start(parted)
    for i in range(12):  # more than fits into one page
        b.client.put(b"large/%d" % i, bytes(1 << 20))
    odd = re.search(r"obstacle: etcd's members differ: the data of a \(id (\w+)\) are", migrate(new, a, "--check", status=1))[1]
    text = migrate(new, a, "--force", "--cut-over", status=1)
    assert "decree migrate: etcd's members differ" in text and "equal" not in text
    assert "Fix that failure" in run(DECREE, "migrate", "--status", "--endpoints", new.endpoint).stdout
    wait_until(lambda: "not found" in b.etcdctl("member", "remove", odd).stderr, 60, "a is removed")
    assert "warning" not in migrate(new, b, "--cut-over")
    assert order_at(new) == b"it is paid"


def test_a_cut_over_waits_for_an_active_peer_only_while_it_is_a_member(three, new):
    """etcd sometimes goes on calling a removed peer active. Here, the metrics of a always do."""
    class StaleMetrics(BaseHTTPRequestHandler):
        def do_GET(self):
            with urlopen(f"http://{a.endpoint}/metrics", timeout=20) as answer:
                page = answer.read() + f'etcd_network_active_peers{{Remote="{gone}"}} 1\n'.encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(page)))
            self.end_headers()
            self.wfile.write(page)

    a, _, c = start(three)
    gone = f"{c.client.member_list().header.member_id:x}"
    c.stop()
    wait_until(lambda: a.etcdctl("put", "order", "it is paid").returncode == 0, 60, "two members write")
    with ThreadingHTTPServer(("127.0.0.1", 0), StaleMetrics) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        old = SimpleNamespace(endpoint=f"127.0.0.1:{server.server_port},{a.endpoint}")
        assert f"{c.endpoint}: cannot read /metrics" in migrate(new, old, "--cut-over", status=1)
        wait_until(lambda: "not found" in a.etcdctl("member", "remove", gone).stderr, 60, "c is removed")
        migrate(new, old, "--cut-over")
        server.shutdown()
    assert order_at(new) == b"it is paid"


def test_the_way_back_reaches_all_members_if_one_has_restarted_under_the_fence(three, new):
    def auth_revision(one):
        with urlopen(f"http://{one.endpoint}/metrics", timeout=20) as answer:
            return re.search(rb"\netcd_debugging_auth_revision (\d+)", answer.read())[1]

    a, _, _ = start(three)
    a.client.put(b"order", b"it is open")
    migrate(new, a, "--cut-over")
    new.client.put(b"order", b"it is paid")
    a.stop()
    start([a])
    run(DECREE, "migrate", "--endpoints", new.endpoint, "--back", "--to", a.endpoint, "--max-pause", "8s")
    assert [order_at(each) for each in three] == [b"it is paid"] * 3
    assert len({auth_revision(each) for each in three}) == 1


def test_a_takeover_stops_until_one_side_is_chosen(parted):
    a, b, c = parted
    for each in parted:
        each.as_decree()
    for each in parted:
        assert each.ended() == 78 and "add --lost-members a at" in each.text()
    b.as_decree("--lost-members", "a")
    assert order_at(c.as_decree().serves()) == b"it is paid"
    b.kill()
    c.kill()
    assert order_at(a.as_decree("--force-new-cluster").serves()) == b"it is open"


def test_a_learner_does_not_explain_a_silent_voter(member, three, new):  # noqa: F811
    a, b, c = start(three)
    learner = member("d")
    wait_until(lambda: a.etcdctl("member", "add", "d", "--learner", "--peer-urls", learner.url).returncode == 0, 60, "d is added")
    learner.flags = ["--initial-cluster", f"{a.flags[1]},d={learner.url}", "--initial-cluster-state", "existing"]
    learner.as_etcd()
    wait_until(lambda: learner.endpoint in a.etcdctl("member", "list").stdout, 60, "d runs")
    c.stop()
    wait_until(lambda: a.etcdctl("put", "k", "v").returncode == 0, 60, "two members write")
    listed = SimpleNamespace(endpoint=",".join(each.endpoint for each in (a, b, c, learner)))
    warning = re.search(r"not compared.*: c \(id.*", migrate(new, listed, "--force"))[0]
    assert c.endpoint in warning and "learner" not in warning


@pytest.mark.parametrize("compacted", [4, 5])
def test_a_member_that_lags_is_no_difference(three, new, compacted):
    a, b, c = start(three)
    a.client.put(b"order", b"it is open")
    a.client.put(b"gone", b"")
    c.client.delete(b"gone")
    c.stop()
    wait_until(lambda: a.etcdctl("put", "order", "it is paid").returncode == 0, 60, "two members write")
    call(a.client, "KV", "Compact", "Compaction", revision=compacted, physical=True)
    assert order_at(b) == b"it is paid"
    assert re.search(r"equal: .*\nwarning: .* not compared.*: c \(id", migrate(new, a))
    new.stop()
    a.stop()
    b.stop()
    for each in three:
        each.as_decree()
    assert [order_at(each.serves()) for each in three] == [b"it is paid"] * 3
    assert any("not_compared=c " in each.text() for each in three) == (compacted == 5)

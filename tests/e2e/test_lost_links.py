# SPDX-License-Identifier: MIT
"""test_lost_links.py -- members behind proxies that acknowledge bytes and lose them: writes resume, or the health checks fail."""
import subprocess
import urllib.error
import urllib.request

import rpc
from nodes import DECREE
from test_slow_links import make_slow  # noqa: F401, a fixture
from wait import wait_until

FAST = 1 << 40  # bytes a second


def takes(node, value=b"small"):
    try:
        return node.client.put(b"key", value, timeout=1)
    except rpc.Failure:
        return None


def check(node, path):
    """Asks a health check, and returns the status and the body."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://{node.endpoint}{path}", timeout=60) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def endpoint_health(node, program=DECREE):
    """Returns the exit status and the standard error of `endpoint health`."""
    words = [program, "endpoint", "health", "--endpoints", node.endpoint]
    done = subprocess.run(words, capture_output=True, text=True, timeout=60)
    return done.returncode, done.stderr


def test_writes_resume_when_all_connections_are_forgotten(make_slow):  # noqa: F811
    cluster = make_slow("tcp", FAST)
    cluster.lines.forget()
    for node in cluster.nodes:
        wait_until(lambda: takes(node), 60, f"{node.name} takes a write", pause=0.2)


def test_no_member_is_ready_while_a_command_cannot_be_decided(make_slow):  # noqa: F811
    """The links lose only large packets, so heartbeats, reads and probes still pass. No other member can become the leader."""
    cluster = make_slow("tcp", FAST)
    leader = cluster.wait_for_leader()
    wait_until(lambda: takes(leader), 60, "the leader takes a write")
    follower, stopped = (node for node in cluster.nodes if node is not leader)
    stopped.kill()
    cluster.lines.lose_pieces_above(4000)
    assert not takes(leader, bytes(20_000))
    for node in leader, follower:
        for path in "/readyz", "/health":
            wait_until(lambda: check(node, path)[0] == 503, 60, f"{path} of {node.name} fails", pause=0.2)
        assert check(node, "/livez")[0] == check(node, "/health?serializable=true")[0] == 200
        assert endpoint_health(node)[0] != 0
    cluster.lines.lose_pieces_above()
    for node in leader, follower:
        wait_until(lambda: check(node, "/readyz")[0] == 200 and takes(node), 60, f"{node.name} serves again", pause=0.2)

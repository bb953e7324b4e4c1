# SPDX-License-Identifier: MIT
"""test_changing_limit.py -- the limit of memory changes while a member runs."""
from etcd_operator import metric
from registers import Registers
from wait import wait_until


def test_a_running_member_follows_the_limit_of_its_cgroup(make_cluster, sandbox, tmp_path):
    """A member follows a change of memory.max. It runs in its own mount namespace, where a plain folder replaces the cgroups."""
    def set_limit(size):
        (tmp_path / "next").write_text(f"{size}\n")
        (tmp_path / "next").rename(tmp_path / "memory.max")

    def follow(size):
        set_limit(size)
        wait_until(lambda: metric(node, "decree_memory_limit_bytes{.*}") == size, 60, f"the limit is {size}", pause=0.1)
        return metric(node, "decree_memory_state_limit_bytes"), node.text_of_log().count(" restarting ")

    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /sys/fs/cgroup && exec "$@"', tmp_path]
    set_limit(400 << 20)
    cluster.started()
    first = metric(node, "decree_memory_state_limit_bytes")
    node.client.put(b"k", b"v")
    state, restarts = follow(800 << 20)
    assert state > first and restarts == 0
    state, restarts = follow(390 << 20)
    assert state < first and restarts == 0
    reduced, restarts = follow(360 << 20)
    assert reduced < state and restarts == 0
    follow(400 << 20)
    registers, keys = Registers(node), [b"%d" % number for number in range(int(reduced) // 1000000 + 1)]
    for key in keys:
        registers.set(key, bytes(1000000), timeout=60)
    state, restarts = follow(360 << 20)
    assert state > reduced and restarts == 1, "the state fits this limit only with smaller buffers"
    cluster.wait_for_leader()
    for key in keys:
        registers.call("Delete", 60, key=key)
    state, restarts = follow(64 << 20)
    assert state < 32 << 20 and restarts == 2
    cluster.wait_for_leader()
    assert node.client.range(b"k").kvs[0].value == b"v"
    assert node.terminate() == 0

# SPDX-License-Identifier: MIT
"""test_changing_limit.py -- the limit of memory or the CPU quota changes while a member runs."""
import os
import re

import pytest

from etcd_operator import metric
from registers import Registers
from wait import wait_until


def mock_cgroups(node, folder):
    """The member gets a mount namespace of its own, where a plain folder replaces the cgroups."""
    node.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /sys/fs/cgroup && exec "$@"', folder]


def replace(path, value):
    path.with_name("next").write_text(f"{value}\n")
    path.with_name("next").rename(path)


def test_a_running_member_follows_the_limit_of_its_cgroup(make_cluster, sandbox, tmp_path):
    def set_limit(size):
        replace(tmp_path / "memory.max", size)

    def follow(size):
        set_limit(size)
        wait_until(lambda: metric(node, "decree_memory_limit_bytes{.*}") == size, 60, f"the limit is {size}", pause=0.1)
        return metric(node, "decree_memory_state_limit_bytes"), node.text_of_log().count(" restarting ")

    cluster = make_cluster(1)
    node = cluster.nodes[0]
    mock_cgroups(node, tmp_path)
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


@pytest.mark.skipif(len(os.sched_getaffinity(0)) < 2, reason="a member with one core does not poll under any quota")
@pytest.mark.parametrize("flags, changes", [([], ["500", "0"]), (["--spin-us=300"], [])])
def test_polling_follows_the_cpu_quota_unless_a_flag_sets_it(make_cluster, sandbox, tmp_path, flags, changes):
    cluster = make_cluster(1)
    cluster.arguments = flags
    node = cluster.nodes[0]
    mock_cgroups(node, tmp_path)
    replace(tmp_path / "cpu.max", "50000 100000")
    replace(tmp_path / "memory.max", 400 << 20)
    cluster.started()
    for mebibytes, quota in enumerate([200000, "max", 199000], 401):
        replace(tmp_path / "cpu.max", f"{quota} 100000")
        replace(tmp_path / "memory.max", mebibytes << 20)  # Its metric shows that the member has read both files.
        wait_until(lambda: metric(node, "decree_memory_limit_bytes{.*}") == mebibytes << 20, 60, "the member looks", pause=0.1)
    assert node.terminate() == 0
    assert re.findall(r"cpu_limit_changed .*spin_us=(\d+)", node.text_of_log()) == changes
    assert " restarting " not in node.text_of_log()

# SPDX-License-Identifier: MIT
"""limits.py -- the scenes with limits of memory and processor time, which the guest's kernel enforces."""
import contextlib
import subprocess

from disks import file_system
from host import show
from members import SECONDS, check, command, members, metric, put, restart, value_of
from nodes import DECREE
from system import MIB, Group
from wait import wait_until
from watch_crowd import Crowd

LIMIT_BYTES = 64 * MIB  # the least that the manual allows


def check_survival(node, group):
    assert group.counter("memory.events", "oom_kill") == 0 and node.is_running(), "the kernel has killed the member"


def memory_limit():
    keys, group = [b"key/%d" % number for number in range(10 * LIMIT_BYTES // MIB)], Group("limit", MemoryMax=LIMIT_BYTES)
    with file_system("ext4", 2048 * MIB) as disk, members(disk, group=group) as cluster:
        node = cluster.nodes[0]
        assert metric(node, "decree_memory_limit_bytes") == LIMIT_BYTES, "the member has not found its limit"
        try:
            for key in keys:
                put(node, key, MIB)
            show(f"A member with {LIMIT_BYTES // MIB} MiB has taken {len(keys)} MiB.")
            restart(cluster)
            check(node, keys, MIB)
        finally:
            check_survival(node, group)
        reached = group.counter("memory.events", "max")
        show(f"After a kill it has started and returned them all. The group has reached its limit {reached} times.")
        assert reached > 0, "the kernel has not enforced the limit, so the scene shows nothing"


def memory_watches():
    group, sizes = Group("watches", MemoryMax=LIMIT_BYTES), [30_000, 100, 10_000]
    values = [value_of(b"config", size) for size in sizes]
    with file_system("ext4", 1024 * MIB) as disk, members(disk, group=group) as cluster, contextlib.ExitStack() as stack:
        node = cluster.nodes[0]
        assert metric(node, "decree_memory_limit_bytes") == LIMIT_BYTES, "the member has not found its limit"
        leaker, *readers = [stack.enter_context(Crowd(node.client_port)) for _ in range(9)]
        sleeper = stack.enter_context(Crowd(node.client_port, window=1000))
        try:
            for number in range(30):
                put(node, b"key/%d" % number, MIB)
            count, reason = leaker.leak(leaker.watch([b"leak"])[0], 300_000)
            show(f"A client has leaked {count} watches, and was then told: {reason}")
            assert "too many watches" in str(reason), "no watch was refused"
            unread = sleeper.watch([b"config"] * 2000)
            for _ in range(100):  # Nobody reads these sockets, whose buffers count for the group too.
                stack.enter_context(Crowd(node.client_port)).watch([b"config"] * 20)
            streams = [reader.watch([b"config"] * 500) for reader in readers]
            for size in sizes:
                put(node, b"config", size)
            for reader, own in zip(readers, streams):
                reader.expect(dict.fromkeys(own, values))
            sleeper.widen(unread[-1])
            sleeper.expect({unread[-1]: values})
        finally:
            check_survival(node, group)
        show(f"4000 streams have got {sum(sizes)} bytes each, beside 4000 that are not read. "
             f"The member has {group.counter('memory.stat', 'anon') // MIB} MiB of its own, "
             f"and its sockets have {group.counter('memory.stat', 'sock') // MIB} MiB.")


def memory_change():
    keys, group = [b"key/%d" % number for number in range(200)], Group("change", MemoryMax=1024 * MIB)
    with file_system("ext4", 1024 * MIB) as disk, members(disk, group=group) as cluster:
        node = cluster.nodes[0]
        for limit in LIMIT_BYTES, 512 * MIB:
            group.limit(MemoryMax=limit)
            wait_until(lambda: metric(node, "decree_memory_limit_bytes") == limit, 60,
                       f"the member follows the new limit of {limit // MIB} MiB", pause=0.5)
            cluster.wait_for_leader(SECONDS)
            try:
                for key in keys:
                    put(node, key, MIB // 2)
            finally:
                check_survival(node, group)
            show(f"With {limit // MIB} MiB, the state may take {metric(node, 'decree_memory_state_limit_bytes') // MIB:.0f} MiB. "
                 f"The member has taken {len(keys) // 2} MiB of values.")
        check(node, keys, MIB // 2)


def cpu_quota():
    """The guest has one processor, so a single member of three would never get half of it. They share the quota instead,
    with a busy loop that uses up whatever they leave."""
    group = Group("quota", CPUQuota="50%")
    with file_system("ext4", 1024 * MIB) as disk, members(disk, 3, group=group) as cluster:
        # The first configuration ends the first leader's ballot, so an election follows it.
        wait_until(lambda: all("state=settled" in node.text_of_log() for node in cluster.nodes), SECONDS, "the founding ends")
        leader = cluster.wait_for_leader(SECONDS)
        ballots = [node.ballots() for node in cluster.nodes]
        revision, throttled = leader.client.status().header.revision, group.counter("cpu.stat", "nr_throttled")
        with subprocess.Popen([*group.prefix, "timeout", "30", "sh", "-c", "while :; do :; done"]):
            # The load is more than the members can take, so the verdict of `check perf` does not count.
            subprocess.run([DECREE, "check", "perf", "--load=l", "--duration=30s", "--endpoints", cluster.endpoints],
                           capture_output=True)
        command(leader, "compact", "--all")
        writes = leader.client.status().header.revision - revision
        throttled = group.counter("cpu.stat", "nr_throttled") - throttled
        show(f"Three members with half a core have taken {writes} writes of 500 clients, and were throttled {throttled} times.")
        assert writes > 500 and throttled > 30, "the load has not used up the quota, so the scene shows nothing"
        assert [node.ballots() for node in cluster.nodes] == ballots, "the quota has caused an election"

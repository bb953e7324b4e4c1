# SPDX-License-Identifier: MIT
"""test_replica_kills.py -- a replica with --auto-join is killed before each sync and each rename of its first start."""
import itertools
import random
import subprocess

import pytest

from members import needed
from nodes import DECREE
from replicas import SECONDS
from wait import pass_time, wait_until


def start_and_die(replicas, number, call, count):
    """Starts a replica, and kills it when its main thread makes the system call `call` for the count-th time. Returns False
    if the replica has become ready before that."""
    node = replicas.nodes[number]
    node.prefix = [needed("strace", "strace"), "-DD", "-o", "/dev/null", "-e", f"trace={call}",
                   "-e", f"inject={call}:signal=KILL:when={count}"]
    replicas.run(number)
    node.prefix = []
    wait_until(lambda: not node.is_running() or "ready name=" in node.text_of_log(), SECONDS, "it dies, or is ready")
    has_died = not node.is_running()
    node.kill()
    return has_died


@pytest.mark.parametrize("call", ["/sync$", "/^rename"])
@pytest.mark.parametrize("step", ["founding", "restoring", "replacing"])
def test_a_kill_at_each_step(replicas, step, call):
    backup = replicas.folder / "backup"
    replicas.run(0, 1, 2)
    replicas.voters(0, 1, 2)
    replicas.put_city()
    assert replicas.ask(0, "snapshot", "save", backup)
    for count in itertools.count(1):
        replicas.lose(0)
        if step != "replacing":
            replicas.lose(1, 2)
            replicas.run(1, 2)
        if step == "restoring":
            subprocess.run([DECREE, "snapshot", "restore", backup, "--data", replicas.nodes[0].data], check=True)
        has_died = start_and_die(replicas, 0, call, count)
        replicas.run(0)
        replicas.voters(0, 1, 2)
        assert step == "founding" or replicas.has_city(0)
        if not has_died:
            break
    assert count > 2


def test_kills_at_random_times_during_a_replacement_and_a_growth(replicas):
    seed = random.randrange(10000)
    print("seed", seed)
    choices = random.Random(seed)
    replicas.run(0, 1, 2)
    replicas.voters(0, 1, 2)
    replicas.put_city()
    for turn in range(12):
        if turn == 6:
            replicas.count = 5
            replicas.run(3, 4)
        else:
            lost = choices.sample(range(replicas.count), replicas.count // 2)
            replicas.lose(*lost)
            replicas.run(*lost)
        for _ in range(3):
            pass_time(choices.uniform(0, 0.3))
            victim = choices.randrange(replicas.count)
            replicas.nodes[victim].kill()
            replicas.run(victim)
        replicas.voters(*range(replicas.count))
        assert replicas.has_city(*range(replicas.count))

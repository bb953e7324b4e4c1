# SPDX-License-Identifier: MIT
"""test_upgrades.py -- a class changes while its members write and are killed; the versions of a machine."""
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import subprocess
import sys
import threading

import pytest

import decree
from bank import new_account
from bed import NAMES, QUICK, WAIT
from ports import free_ports


class Process:
    def __init__(self, fee, **options):
        self.process = subprocess.Popen([sys.executable, os.path.join(os.path.dirname(__file__), "bank.py"), str(fee),
                                         json.dumps(options, default=str)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(self, line):
        print(line, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def end(self, kills):
        if kills:
            self.process.kill()
        self.process.communicate(timeout=WAIT)


def test_stop_change_start(tmp_path):
    for fee, balance in (0, 10), (1, 19), (2, 27), (0, 37):
        with decree.Replicated(new_account(fee), data_dir=tmp_path) as account:
            assert account.book() == balance


def test_all_members_stop_and_change(tmp_path):
    """All members stop, and restart with a changed class. The last to close has no quorum."""
    cluster = {name: f"127.0.0.1:{port}" for name, port in zip("ab", free_ports(2))}
    for fee, balance in (0, 10), (1, 19):
        with (decree.Replicated(new_account(fee), name="a", cluster=cluster, data_dir=tmp_path / "a", **QUICK),
              decree.Replicated(new_account(fee), name="b", cluster=cluster, data_dir=tmp_path / "b", **QUICK) as b):
            assert b.book() == balance


@pytest.mark.thorough
def test_a_rolling_upgrade_and_back_under_load(on_hub, tmp_path):
    """All members take calls at the same time."""
    def start(name, fee):
        fees[name] = fee
        members[name] = decree.Replicated(new_account(fee), name=name, data_dir=tmp_path / name, value_bytes_max=2000, **on_hub)

    def work(name):
        with decree.Lock(members[name]):
            decree.Dict(members[name]).add("visits")
        return [members[name].book() for _ in range(3)]

    members, fees, total = {}, {}, 0
    for name in NAMES:
        start(name, 0)
    decree.Dict(members["a"], "large").update({"x": "x" * 1500})
    members["a"].book("y" * 1500)
    for rounds, (fee, name) in enumerate(itertools.product([1, 0], NAMES), 1):
        members.pop(name).close()
        other = next(iter(members))
        members[other].book()  # The stopped member misses this call.
        total += 10 - fees[other]
        start(name, fee)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            assert len(set(itertools.chain(*pool.map(work, NAMES)))) == 9
        total += sum(3 * (10 - each) for each in fees.values())
        assert {(each.balance, decree.Dict(each)["visits"]) for each in members.values()} == {(10 + total, 3 * rounds)}


@pytest.mark.thorough
def test_upgrades_under_kills(tmp_path):
    def start(name, fee):
        fees[name], members[name] = fee, Process(fee, name=name, cluster=cluster, data_dir=tmp_path / name, **QUICK)

    def book(name):
        nonlocal balance
        balance += 10 - fees[name]
        assert members[name].ask("book") == str(balance)

    cluster = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(3))}
    members, fees, balance, draw = {}, {}, 0, random.Random(1)
    try:
        for name in NAMES:
            start(name, 0)
        assert [members[name].ask("balance") for name in NAMES] == ["0"] * 3  # The founding needs all three.
        for name, fee in [("a", 1), ("a", 0), ("a", 1), ("b", 1), ("c", 1), ("c", 0), ("b", 0), ("a", 0)]:
            members[name].end(kills=True)
            book(draw.choice([each for each in NAMES if each != name]))
            start(name, fee)
            book(name)
        book("b")
        for name in NAMES:  # No saved state has the last call.
            members[name].end(kills=True)
        for name in NAMES:
            start(name, 1)
        assert [member.ask("balance") for member in members.values()] == [str(balance)] * 3
    finally:
        for member in members.values():
            member.process.kill()
            member.process.wait()


@pytest.mark.thorough
def test_all_members_write_during_kills_and_deploys(tmp_path):
    """Each call is repeated with its id until it is answered. So each must have counted exactly once."""
    def start(name, fee):
        members[name] = Process(fee, name=name, cluster=cluster, data_dir=tmp_path / name, **QUICK)

    def write(name):
        results = []
        while not done.is_set():
            with contextlib.suppress(OSError, ValueError):  # The member is down.
                if not sessions.get(name, "").isdigit():
                    sessions[name] = members[name].ask("session")
                elif (answer := members[name].ask(f"count {sessions[name]} {len(results) + 1}")).isdigit():
                    results.append(int(answer))
                    answered[name].release()
        return results

    sessions = {}
    cluster = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(3))}
    members, done, answered = {}, threading.Event(), {name: threading.Semaphore(0) for name in NAMES}
    for name in NAMES:
        start(name, 0)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        writers = [pool.submit(write, name) for name in NAMES]
        try:
            for fee, name in itertools.product([1, 0], NAMES):
                while answered[name].acquire(False):
                    pass
                assert all(answered[name].acquire(timeout=WAIT) for _ in range(20))
                members[name].process.kill()
                members[name].process.wait()
                start(name, fee)
            done.set()
            results = [writer.result(WAIT) for writer in writers]
            results += [[int(members[name].ask(f"count {sessions[name]} {len(each) + 1}"))] for name, each in zip(NAMES, results)]
        finally:
            done.set()
            for member in members.values():
                member.process.kill()
                member.process.wait()
    assert sorted(itertools.chain(*results)) == list(range(1, sum(map(len, results)) + 1))


class Bank:
    """A state machine with two versions. Version 2 counts cents, and takes a fee."""

    balance = 0

    def apply(self, command):
        self.balance += int(command) if self.version == 1 else 100 * int(command) - 1
        return self.balance

    def convert(self, old, new):
        self.balance *= 100

    def save(self):
        return b"%d %d" % (self.version, self.balance)

    def load(self, state):
        version, self.balance = map(int, state.split())
        assert version == self.version


def test_the_versions_of_a_machine(tmp_path):
    with decree.Node(Bank(), versions=range(1, 3), data_dir=tmp_path, without_digest=True) as node:
        assert (node.propose(b"1"), node.machine_version) == (1, 1)
        node.switch()
        assert (node.propose(b"1"), node.machine_version) == (199, 2)
        node.save()
    with pytest.raises(decree.VersionError):
        decree.Node(Bank(), versions=range(1, 2), data_dir=tmp_path, without_digest=True)
    with decree.Node(Bank(), versions=range(2, 3), data_dir=tmp_path, without_digest=True) as node:
        assert node.propose(b"1") == 298


class Stamps:
    def __init__(self, first):
        self.stamps = [first]

    def stamp(self, value):
        self.stamps.append(value)


def test_the_first_values_are_those_of_one_member(on_hub):
    members = [decree.Replicated(Stamps(name), name=name, **on_hub) for name in NAMES]
    assert len({tuple(each.stamps) for each in members}) == 1


def test_a_large_first_state_and_a_member_that_joins(on_hub, tmp_path):
    a, b, c = (decree.Replicated(Stamps(name * 2_500_000), name=name, data_dir=tmp_path / name, **on_hub) for name in NAMES)
    b.stamp(1)
    added = a.node.change(decree.Change.add("d"))
    d = decree.Replicated(Stamps(0), name="d", data_dir=tmp_path / "d", join_as=added, **on_hub)
    d.stamp(2)
    assert d.stamps == c.stamps and c.stamps[1:] == [1, 2]


def test_a_member_saves_before_a_start_would_be_slow(tmp_path, monkeypatch):
    monkeypatch.setattr("decree._runner.WORK_MAX", 1 << 20)
    with decree.Replicated(Stamps("x" * 100_000), data_dir=tmp_path) as member:
        saves = member.node.metrics()["checkpoints"]
        assert any(member.stamp(0) or member.node.metrics()["checkpoints"] > saves + 2 for _ in range(5000))

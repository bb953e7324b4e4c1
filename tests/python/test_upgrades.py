# SPDX-License-Identifier: MIT
"""test_upgrades.py -- the class of a Replicated changes, or its members differ."""
import concurrent.futures
import enum
import itertools
import json
import logging
import logging.handlers
import os
import queue
import random
import re
import subprocess
import sys

import pytest

import decree
from bank import new_account
from bed import NAMES, QUICK, WAIT
from decree._code import survey_program
from ports import free_ports

SOURCE = '''
import dataclasses, enum, functools
LIMIT = 5
FEES = {"a": 1}
UNUSED = 1

def helper(amount, factor=2):
    return amount * factor

class Kind(enum.Enum):
    PLAIN = 1

    def is_free(self):
        return self in FREE

FREE = {Kind.PLAIN, 'a', 'b'}

@dataclasses.dataclass
class Entry:
    size: int = 0

class Base:
    _rate = 3

    @property
    def rate(self):
        return self._rate + 0

class Account(Base):
    def book(self, amount):
        """Books."""
        return min(helper(amount), LIMIT) + FEES["a"], Kind.PLAIN, f"{amount:>3}"

    @functools.singledispatchmethod
    def add(self, what):
        pass

    @add.register
    def _(self, what: str):
        return "text"

    @add.register
    def _(self, what: int):
        return "number"
'''


def test_only_what_can_change_a_call_counts(tmp_path):
    def code_of(source, later=None):
        path = tmp_path / f"{next(numbers)}.py"
        path.write_text(source)
        names = {"__name__": "__main__"}
        exec(compile(source, str(path), "exec"), names)
        path.write_text(later or source)
        return survey_program(names["Account"], [names["Entry"]]).code

    numbers = itertools.count()
    first = code_of(SOURCE)
    for old, new in [("Books.", "Other\nwords."), ("LIMIT = 5", "\n\n# a comment\nLIMIT = (5)"), ("UNUSED = 1", "UNUSED = 2"),
                     ("book(self, amount)", "book(self,\n amount: int) -> tuple"), ("class Base:", "class Base:\n    'Text.'")]:
        assert old in SOURCE and code_of(SOURCE.replace(old, new)) == first, new
    for old, new in [("min(", "max("), ("LIMIT = 5", "LIMIT = 6"), ('"a": 1', '"a": 2'), ("* factor", "+ factor"), ("=2", "=3"),
                     ("PLAIN = 1", "PLAIN = 2"), ("int = 0", "int = 1"), ("_rate = 3", "_rate = 4"), ("+ 0", "+ 1"), (">3", ">4"),
                     ("'b'}", "'c'}"), ('"text"', '"word"'), ("what: str", "what: bytes")]:
        assert old in SOURCE and code_of(SOURCE.replace(old, new)) != first, new
    assert code_of(SOURCE.replace("min(", "max("), later=SOURCE) != first  # The source file has changed after the import.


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


def test_after_a_kill_other_code_is_refused_with_its_remedies(tmp_path):
    def book_and_die():
        member = Process(0, data_dir=tmp_path)
        assert member.ask("book").isdigit()
        member.end(kills=True)

    book_and_die()
    with pytest.raises(decree.VersionError, match="Start the earlier program") as caught:
        decree.Replicated(new_account(1), data_dir=tmp_path)
    decree.Replicated(new_account(0), data_dir=tmp_path).close()
    with decree.Replicated(new_account(1), data_dir=tmp_path) as account:
        assert account.balance == 10
    with decree.Replicated(new_account(0), data_dir=tmp_path) as account:
        account.book()
        account.node._session.before_close = lambda: None
    code = re.search('code="(.*?)"', str(caught.value))[1]
    # With `code`, the user has claimed that the class is unchanged, which is wrong.
    with pytest.raises(decree.VersionError, match="another state.*compare_states=False"):
        decree.Replicated(new_account(1), data_dir=tmp_path, code=code)
    for compares, balance in (False, 28), (True, 37):
        with decree.Replicated(new_account(1), data_dir=tmp_path, code=code, compare_states=compares) as account:
            assert account.book() == balance


def test_a_state_that_the_new_code_cannot_load_is_refused(tmp_path):
    colour = enum.Enum("Colour", "RED")
    with decree.Replicated(new_account(0), types=[colour], data_dir=tmp_path) as account:
        account.book(colour.RED)
    with pytest.raises(decree.VersionError, match="Colour"):
        decree.Replicated(new_account(0), data_dir=tmp_path)


@pytest.mark.thorough
def test_a_rolling_upgrade_and_back_under_load(on_hub, tmp_path):
    """The state needs several pieces, and all members take calls at the same time."""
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
        assert members[name].node.machine.takes_calls == (name == "c")


@pytest.mark.parametrize("steps", [[("a", 1), ("b", 1), ("c", 1)], [("a", 1), ("a", 0)]], ids=["upgrade", "rollback"])
def test_a_member_warns_only_while_a_peer_has_other_code(on_hub, tmp_path, caplog, steps):
    def start(name, fee):
        return decree.Replicated(new_account(fee), name=name, data_dir=tmp_path / name, logger=logging.getLogger(name), **on_hub)

    members = {name: start(name, 0) for name in NAMES}
    for name, fee in steps:
        for member in members.values():
            member.book()
        members[name].close()
        caplog.clear()
        members[name] = start(name, fee)
        members[name].book()
        has_warned = any(logger == name and "the class has the code" in text for logger, _, text in caplog.record_tuples)
        assert has_warned == ((name, fee) != steps[-1]), name


def test_a_member_that_has_warned_reports_the_end_of_the_upgrade(on_hub, tmp_path):
    def start(name, fee):
        return decree.Replicated(new_account(fee), name=name, data_dir=tmp_path / name, logger=loggers[name], **on_hub)

    loggers, records = {name: logging.Logger(name, logging.WARNING) for name in NAMES}, queue.SimpleQueue()
    members = {name: start(name, 0) for name in NAMES}
    for name in NAMES:
        for member in members.values():
            member.book()
        members[name].close()
        if name == "c":
            loggers["a"].addHandler(logging.handlers.QueueHandler(records))
        members[name] = start(name, 1)
    messages = iter(lambda: records.get(timeout=WAIT).getMessage(), None)
    assert f"the code {members['c'].node.machine.code} is in force, and calls run at full speed again" in messages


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
        # Kill all members, so that no saved state has the last call.
        for fee, answer in (1, "VersionError"), (0, str(balance)):
            for name in NAMES:
                members[name].end(kills=True)
            for name in NAMES:
                start(name, fee if name == "a" else 1)
            assert [member.ask("balance") for member in reversed(members.values())][-1] == answer
        assert [member.ask("balance") for member in members.values()] == [str(balance)] * 3
    finally:
        for member in members.values():
            member.process.kill()
            member.process.wait()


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
    with decree.Node(Bank(), versions=range(1, 3), data_dir=tmp_path) as node:
        assert (node.propose(b"1"), node.machine_version) == (1, 1)
        node.switch()
        assert (node.propose(b"1"), node.machine_version) == (199, 2)
        node.save()
    with pytest.raises(decree.VersionError):
        decree.Node(Bank(), versions=range(1, 2), data_dir=tmp_path)
    with decree.Node(Bank(), versions=range(2, 3), data_dir=tmp_path) as node:
        assert node.propose(b"1") == 298


class Stamps:
    def __init__(self, first):
        self.stamps = [first]

    def stamp(self, value):
        self.stamps.append(value)


def test_other_first_values_are_noticed_and_not_used(on_hub, tmp_path, caplog):
    members = [decree.Replicated(Stamps(name), name=name, **on_hub) for name in NAMES]
    assert len({tuple(each.stamps) for each in members}) == 1 and caplog.text.count("other first values") == 2


def test_states_are_compared_by_default(on_hub):
    a, b, c = (decree.Replicated(Stamps(0), name=name, **on_hub) for name in NAMES)
    assert c.stamps == [0]
    c.node.read(lambda machine: machine.target.stamp("only here"))
    a.stamp(1)
    with pytest.raises(decree.EndedError) as caught:
        c.node.wait_closed(WAIT)
    assert caught.value.fate == decree.Fate.DIVERGED and a.stamps == b.stamps

# SPDX-License-Identifier: MIT
"""test_changes.py -- a saved state keeps its meaning when the program around a Replicated object changes."""
import dataclasses
import decimal
import enum
import fractions
import importlib
import logging
import math
import os
import re
import shutil
import sys

import pytest

import decree
from bed import NAMES, WAIT
from decree import _objects, _witness
from decree._code import survey_program
from decree._values import Codec, Unknown
from e2e.wait import wait_until

FEES = [  # Each case has the head of the module, and the expression for the fee.
    ("import types; C = types.SimpleNamespace(fee=FEE)", "C.fee"),
    ("import configparser; C = configparser.ConfigParser(); C.read_string('[a]\\nfee=FEE')", "C.getint('a', 'fee')"),
    ("import pathlib; C = pathlib.PurePath('/a/FEE')", "C.name"),
    ("import ipaddress; C = ipaddress.ip_network('0.0.0.0/FEE')", "C.prefixlen"),
    ("import decimal; C = decimal.Context(prec=FEE)", "C.prec"),
    ("import space.rules", "space.rules.fee"),
    ("import space.rules", "getattr(space.rules, 'f' + 'ee')"),
    ("from space import rules; C = [rules]", "C[0].fee"),
    ("def fee(): return FEE", "globals()['f' + 'ee']()"),
    ("fee = {'a': FEE}.get", "fee('a')"),
    ("def f(): pass\nf.fee = FEE", "f.fee"),
    ("class Rule: pass\nclass One(Rule): fee = FEE", "Rule.__subclasses__()[0].fee"),
    ("class Text(str): pass\nC = Text('FEE')", "C"),
]


@pytest.mark.parametrize("head, fee", FEES)
def test_the_fingerprint_sees(head, fee, tmp_path, monkeypatch):
    def code_of(folder, number):
        (folder / "space").mkdir(parents=True)
        (folder / "space/rules.py").write_text(f"fee = {number}")
        (folder / "fees.py").write_text(f"{head}\nclass Bank:\n    def fee(self): return {fee}\n".replace("FEE", str(number)))
        monkeypatch.setattr(sys, "path", [str(folder), *path])
        try:
            return survey_program(importlib.import_module("fees").Bank, []).code
        finally:
            for name in "fees", "space", "space.rules":
                sys.modules.pop(name, None)

    path = sys.path
    assert code_of(tmp_path / "a", 1) == code_of(tmp_path / "b", 1) != code_of(tmp_path / "c", 7)


class Plan:
    def __init__(self, fee):
        self.fee = fee


PRO = Plan(1)
PLANS = {"free": Plan(0)}


class Bank:
    def __init__(self):
        self.balance = 0

    def book(self):
        # The fingerprint of the class does not cover a variable of the environment.
        self.balance += 100 - int(os.environ["BANK_FEE"])
        return self.balance

    def choose(self, _plan=None):
        self.plans = [PRO, PLANS["free"], PRO, Plan(1)]

    def chosen(self):
        return [plan is PRO or plan is PLANS["free"] for plan in self.plans]

    def cents(self):
        self.balance = decimal.Decimal("0.125").quantize(decimal.Decimal("0.01"))
        return str(self.balance)


def killed_copy(data_dir, folder):
    """Copies a data directory as a kill would leave it, and returns the copy."""
    return shutil.copytree(data_dir, folder)


def test_an_unseen_change_rewrites_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("BANK_FEE", "1")
    with decree.Replicated(Bank(), data_dir=tmp_path / "a", compare_states=False) as bank:
        assert bank.book() == 99
        copy = killed_copy(tmp_path / "a", tmp_path / "b")
    monkeypatch.setenv("BANK_FEE", "7")
    for _ in range(2):
        with pytest.raises(decree.VersionError, match="start the earlier one"):
            decree.Replicated(Bank(), data_dir=copy)
    monkeypatch.setenv("BANK_FEE", "1")
    decree.Replicated(Bank(), data_dir=copy).close()
    monkeypatch.setenv("BANK_FEE", "7")
    with decree.Replicated(Bank(), data_dir=copy) as bank:
        assert bank.book() == 192


@pytest.mark.parametrize("cause", ["power cut", "load", "unlisted value", None])
def test_a_replay_that_cannot_be_checked_says_so(tmp_path, monkeypatch, caplog, cause):
    monkeypatch.setenv("BANK_FEE", "1")
    with decree.Replicated(Bank(), data_dir=tmp_path / "a", compare_states=False) as bank:
        bank.node._session.before_close = lambda: None
        bank.book()
        if cause == "load":
            monkeypatch.setattr(_witness, "CREDIT_SECONDS", -math.inf)
            monkeypatch.setattr(_witness.Witness, "is_due", False)
        bank.choose() if cause == "unlisted value" else bank.book()
    if cause == "power cut":
        (tmp_path / "a" / _witness.FILE_NAME).write_bytes(b"")
    with decree.Replicated(Bank(), data_dir=tmp_path / "a") as bank:
        bank.node._session.before_close = lambda: None
    count = {"power cut": ["2"], None: []}.get(cause, ["1"])
    assert re.findall(r"run (\d+) old call.* could not check", caplog.text) == count


@pytest.mark.parametrize("data_dir", ["~/deep/a", "link/../a"])
def test_the_note_is_in_the_folder_of_the_node(tmp_path, monkeypatch, data_dir):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "deep/er").mkdir(parents=True)
    (tmp_path / "link").symlink_to("deep/er")
    monkeypatch.setenv("BANK_FEE", "1")
    with decree.Replicated(Bank(), data_dir=data_dir) as bank:
        bank.node._session.before_close = lambda: None
        bank.book()
    monkeypatch.setenv("BANK_FEE", "7")
    with pytest.raises(decree.VersionError, match="another state"):
        decree.Replicated(Bank(), data_dir=data_dir).close()


def test_the_note_catches_up_after_a_load(tmp_path, monkeypatch):
    monkeypatch.setenv("BANK_FEE", "1")
    monkeypatch.setattr(_witness, "CREDIT_SECONDS", -math.inf)
    for compares in True, False:
        with decree.Replicated(Bank(), data_dir=tmp_path / str(compares), compare_states=compares) as bank:
            bank.book()
            wait_until(lambda: _witness.Witness(tmp_path / str(compares)).awaited, WAIT, "the note is written")


class Pool:
    """8 and 0 collide in the set's hash table, so pop() depends on which was added first. A copy of the set has another
    order."""

    def fill(self):
        self.free = set()
        self.free.update([8, 0])

    def take(self):
        return self.free.pop()


def test_the_order_of_a_set_rewrites_nothing(tmp_path):
    with decree.Replicated(Pool(), data_dir=tmp_path / "a") as pool:
        pool.fill()
        pool.node.save()
        assert pool.take() == 8
        pool.node._session.before_close = lambda: None
    with pytest.raises(decree.VersionError, match="not deterministic"):
        decree.Replicated(Pool(), data_dir=tmp_path / "a")


def test_a_wrong_replay_gives_way_to_the_state_of_a_peer(on_hub, tmp_path, monkeypatch):
    monkeypatch.setenv("BANK_FEE", "1")
    a, b, c = (decree.Replicated(Bank(), name=name, data_dir=tmp_path / name, **on_hub) for name in NAMES)
    assert c.book() == a.balance == b.balance == 99
    c.node._session.before_close = lambda: None  # Like a kill, this close does not save.
    c.close()
    monkeypatch.setenv("BANK_FEE", "7")
    c = decree.Replicated(Bank(), name="c", data_dir=tmp_path / "c", **on_hub)
    assert (c.balance, c.book(), a.balance) == (99, 192, 192)


class Odd:
    """The objects whose ids are in ODD_ONES compute another result than the others, also in a replay."""

    def __init__(self):
        self.total = 0

    def add(self):
        self.total += 1 + (str(id(self)) in os.environ["ODD_ONES"].split())


def test_a_member_that_has_diverged_takes_the_state_of_a_peer(on_hub, tmp_path, monkeypatch):
    odd = [Odd(), Odd()]
    monkeypatch.setenv("ODD_ONES", " ".join(str(id(each)) for each in odd))
    a, b, c = (decree.Replicated(each, name=name, data_dir=tmp_path / name, **on_hub)
               for each, name in zip([Odd(), Odd(), odd[0]], NAMES))
    a.add()
    with pytest.raises(decree.EndedError):
        c.node.wait_closed(WAIT)
    c = decree.Replicated(odd[1], name="c", data_dir=tmp_path / "c", **on_hub)
    assert c.total == b.total == 1


def test_a_state_that_cannot_be_compared_is_reported_again_and_again(caplog, monkeypatch):
    monkeypatch.setattr(_objects, "REPORT_SECONDS", 0)
    objects = _objects.Objects(Bank(), Codec(), logging.getLogger("decree"))
    objects.target.choose()
    assert objects.contents() is objects.contents() is None
    assert caplog.text.count("nothing notices if members differ: the class Plan") == 2


def test_to_list_a_class_that_the_code_names_is_no_change():
    assert survey_program(Bank, []).code == survey_program(Bank, [Plan]).code != survey_program(Bank, [Odd]).code


def test_a_member_does_not_skip_a_call_whose_class_only_its_peers_list(on_hub):
    # A decimal context of the program's own makes the members announce their code, which shuts out release 0.3.0.
    with decimal.localcontext(prec=9):
        a, b, c = (decree.Replicated(Bank(), name=name, types=[Plan] * (name != "c"), **on_hub) for name in NAMES)
    while not a.node.read(lambda machine: machine.takes_calls):
        assert c.balance == 0
    a.choose(Plan(2))
    with pytest.raises(decree.MachineError, match="types lacks here"):
        c.node.wait_closed(WAIT)


def test_constants_stay_themselves(tmp_path):
    with decree.Replicated(Bank(), types=[Plan], data_dir=tmp_path) as bank:
        bank.choose()
    with decree.Replicated(Bank(), types=[Plan], data_dir=tmp_path) as bank:
        assert bank.chosen() == [True, True, True, False] and bank.plans[0] is not PRO
    with pytest.raises(decree.VersionError, match="it needs the class Plan, .* earlier release"):
        decree.Replicated(Odd(), data_dir=tmp_path)


def test_a_changed_constant_keeps_its_contents():
    before, after, plan = Codec([Plan]), Codec([Plan]), Plan(1)
    before.name_constants({"PRO": plan})
    after.name_constants({"PRO": Plan(1)})
    plan.fee = 2
    assert after.decode(before.encode(plan, is_state=True)).fee == 2


def test_the_decimal_context_of_the_opening_counts(tmp_path):
    with decimal.localcontext(rounding=decimal.ROUND_HALF_UP), decree.Replicated(Bank(), data_dir=tmp_path / "a") as bank:
        assert bank.cents() == "0.13"
        copy = killed_copy(tmp_path / "a", tmp_path / "b")
    with pytest.raises(decree.VersionError, match="has changed"):
        decree.Replicated(Bank(), data_dir=copy)
    with decimal.localcontext(rounding=decimal.ROUND_HALF_UP), decree.Replicated(Bank(), data_dir=copy) as bank:
        assert str(bank.balance) == "0.13"


def carried(value, kind):
    return Codec([kind]).decode(Codec([type(value)]).encode(value))


def test_enums_keep_their_names():
    for base in enum.Enum, enum.IntEnum, enum.Flag, enum.IntFlag:
        old, new = base("Kind", "OPEN FROZEN"), base("Kind", "NEW OPEN FROZEN")
        assert carried(old.FROZEN, new) is new.FROZEN
        assert Codec([old]).decode(b'["class:Kind",2]') is old.FROZEN  # Release 0.3.0 has written this.
        with pytest.raises(Unknown, match="NEW"):
            carried(new.NEW, old)
    assert carried(old.OPEN | old.FROZEN | 64, new) == new.OPEN | new.FROZEN | 64


def test_new_fields_get_their_defaults():
    for options in {}, {"slots": True}, {"slots": True, "frozen": True}:
        old = dataclasses.make_dataclass("Entry", ["size"], **options)
        new = dataclasses.make_dataclass("Entry", ["size", ("notes", list, dataclasses.field(default_factory=list)),
                                                   ("rank", int, 4)], **options)
        assert carried(old(1), new) == new(1)


def test_only_what_types_takes_is_advised_for_it():
    for value in 1j, fractions.Fraction(1, 3), range(3), type("Text", (str,), {})(), Plan(1):
        with pytest.raises(TypeError) as caught:
            Codec().encode(value)
        assert ("types" in str(caught.value)) == (type(value) is Plan)

# SPDX-License-Identifier: MIT
"""test_changes.py -- a saved state keeps its meaning when the program around a Replicated object changes."""
import dataclasses
import decimal
import enum
import fractions
import os
import subprocess
import sys
import time
import uuid

import pytest

import decree
from bed import NAMES
from decree._values import Codec


class Plan:
    def __init__(self, fee):
        self.fee = fee


PRO = Plan(1)
PLANS = {"free": Plan(0)}


class Bank:
    def __init__(self):
        self.balance = 0

    def book(self):
        self.balance += 100 - int(os.environ["BANK_FEE"])
        return self.balance

    def choose(self, _plan=None):
        self.plans = [PRO, PLANS["free"], PRO, Plan(1)]

    def chosen(self):
        return [plan is PRO or plan is PLANS["free"] for plan in self.plans]

    def raise_fee(self):
        self.plans[1].fee += 1

    def stamp(self):
        self.balance = uuid.uuid4(), time.time(), {str(number) for number in range(9)}.pop()
        return self.balance

    def cents(self):
        self.balance = decimal.Decimal("0.125").quantize(decimal.Decimal("0.01"))
        return str(self.balance)


def test_a_change_after_a_kill_rewrites_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("BANK_FEE", "1")
    program = ("import decree, os, sys, test_changes\n"
               "bank = decree.Replicated(test_changes.Bank(), data_dir=sys.argv[1], code='ignored', compare_states=False)\n"
               "print(bank.book(), bank.book(), flush=True)\n"
               "os.kill(os.getpid(), 9)")
    done = subprocess.run([sys.executable, "-B", "-c", program, tmp_path], stdout=subprocess.PIPE, timeout=120,
                          env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)})
    assert (done.returncode, done.stdout) == (-9, b"99 198\n")
    monkeypatch.setenv("BANK_FEE", "7")
    with decree.Replicated(Bank(), data_dir=tmp_path) as bank:
        assert (bank.balance, bank.book()) == (198, 291)


def test_a_method_need_not_be_deterministic(on_hub):
    members = [decree.Replicated(Bank(), name=name, **on_hub) for name in NAMES]
    for member in members:
        assert [member.stamp()] * 3 == [each.balance for each in members]


def test_constants_stay_themselves(tmp_path, monkeypatch):
    with decree.Replicated(Bank(), types=[Plan], data_dir=tmp_path) as bank:
        bank.choose()
    monkeypatch.setitem(PLANS, "free", Plan(0))
    with decree.Replicated(Bank(), types=[Plan], data_dir=tmp_path) as bank:
        assert bank.chosen() == [True, True, True, False] and bank.plans[0] is not PRO
        bank.raise_fee()
    PLANS["free"] = Plan(0)
    with decree.Replicated(Bank(), types=[Plan], data_dir=tmp_path) as bank:
        assert bank.plans[1].fee == 1
    with pytest.raises(decree.VersionError, match="it needs the class Plan"):
        decree.Replicated(Bank(), data_dir=tmp_path)


def test_the_decimal_context_of_the_opening_counts():
    with decimal.localcontext(rounding=decimal.ROUND_HALF_UP), decree.Replicated(Bank()) as bank:
        assert bank.cents() == "0.13"


def carried(value, kind):
    return Codec([kind]).load(Codec([type(value)]).dump(value))


def test_enums_keep_their_names():
    for base in enum.Enum, enum.IntEnum, enum.Flag, enum.IntFlag:
        old, new = base("Kind", "OPEN FROZEN"), base("Kind", "NEW OPEN FROZEN")
        assert carried(old.FROZEN, new) is new.FROZEN
        with pytest.raises(decree.VersionError, match="NEW"):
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
            Codec().dump(value)
        assert ("types" in str(caught.value)) == (type(value) is Plan)

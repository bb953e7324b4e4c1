# SPDX-License-Identifier: MIT
"""test_changes.py -- a saved state keeps its meaning when the program around a Replicated object changes."""
import dataclasses
import decimal
import enum
import fractions
import importlib
import logging
import os
import pathlib
import re
import shutil
import sys

import pytest

import decree
from bed import NAMES, WAIT
from decree import _objects
from decree._code import survey_program
from decree._values import Codec, Unknown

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


@dataclasses.dataclass
class Annotated:
    size: int = 0
    HOME = pathlib.PurePath("/a/b")

    def plan(self):
        def inner(fee: int) -> Plan:
            return f"{fee:>3}"


def test_the_release_of_python_does_not_count():
    assert survey_program(Annotated, []).code == "c1510ae0a8100db4"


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


def close_unsaved(member):
    member.node._session.before_close = lambda: None
    member.close()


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


def test_a_start_counts_the_calls_that_it_cannot_check(tmp_path, monkeypatch, caplog):
    """A state with a value of an unlisted class has no digest."""
    monkeypatch.setenv("BANK_FEE", "1")
    for methods, counts in (["book"], []), (["book", "choose", "book"], []), ([], ["2"]):
        bank = decree.Replicated(Bank(), data_dir=tmp_path)
        assert re.findall(r"replay_unchecked .*commands=(\d+)", caplog.text) == counts
        for method in methods:
            getattr(bank, method)()
        close_unsaved(bank)


def test_the_first_new_call_does_not_count_as_unchecked(on_hub, tmp_path, monkeypatch, caplog):
    monkeypatch.setenv("BANK_FEE", "1")
    a, b, c = (decree.Replicated(Bank(), name=name, data_dir=tmp_path / name, **on_hub) for name in NAMES)
    c.book()
    close_unsaved(c)
    monkeypatch.setattr("decree._upgrader.Upgrader._run", lambda self: None)  # Its read could come before the call.
    c = decree.Replicated(Bank(), name="c", data_dir=tmp_path / "c", **on_hub)
    c.node.machine.decree_holds_line(b"replay_unchecked commands=1")  # After a kill, only python.witness covers the last call.
    assert c.book() == 198 and "replay_unchecked" not in caplog.text


@pytest.mark.parametrize("loses_note", [False, True], ids=["kill", "power cut"])
def test_to_delete_the_note_accepts_new_results(tmp_path, monkeypatch, loses_note):
    monkeypatch.setenv("BANK_FEE", "1")
    (bank := decree.Replicated(Bank(), data_dir=tmp_path)).book()
    close_unsaved(bank)
    if loses_note:
        (tmp_path / "python.witness").write_bytes(b"")
    monkeypatch.setenv("BANK_FEE", "7")
    with pytest.raises(decree.VersionError, match="another state") as caught:
        decree.Replicated(Bank(), data_dir=tmp_path)
    os.remove(re.search("delete the file (.*?), ", str(caught.value))[1])
    for balance in 186, 279:
        assert (bank := decree.Replicated(Bank(), data_dir=tmp_path)).book() == balance
        close_unsaved(bank)


@pytest.mark.parametrize("ends_in_the_open", [False, True])
def test_a_refused_member_is_replaced(on_hub, tmp_path, monkeypatch, ends_in_the_open):
    def open_until_ended(*arguments, **options):
        (node := decree.Node(*arguments, **options))._session.closed.wait()
        return node

    monkeypatch.setenv("BANK_FEE", "1")
    a, b, c = (decree.Replicated(Bank(), name=name, data_dir=tmp_path / name, **on_hub) for name in NAMES)
    assert c.book() == a.balance == b.balance == 99
    close_unsaved(c)
    monkeypatch.setenv("BANK_FEE", "7")
    with pytest.raises(decree.VersionError, match="replace the member"):
        decree.Replicated(Bank(), name="c", data_dir=tmp_path / "c", **on_hub)
    added = a.node.change(decree.Change.replace("c"))
    options = dict(name="c", data_dir=tmp_path / "new", join_as=added, **on_hub)
    with pytest.raises(decree.EndedError), monkeypatch.context() as patch:
        if ends_in_the_open:
            patch.setattr("decree._replicated.Node", open_until_ended)
        decree.Replicated(Bank(), **options).node.wait_closed(WAIT)
    assert decree.Replicated(Bank(), **options).balance == 99


class Dice(Bank):
    def book(self):
        self.balance += int.from_bytes(os.urandom(8))


def test_members_that_are_all_refused_come_back(on_hub, tmp_path, monkeypatch):
    def start(name, kind, **options):
        return decree.Replicated(kind(), name=name, data_dir=tmp_path / name, **options, **on_hub)

    monkeypatch.setenv("BANK_FEE", "0")
    members = {name: start(name, Dice) for name in NAMES}
    assert [each.balance for each in members.values()] == [0] * 3
    members["a"].book()
    assert len({each.balance for each in members.values()}) == 3
    for each in members.values():
        close_unsaved(each)
    for name in NAMES:
        with pytest.raises(decree.VersionError, match="then differ, start all with compare_states=False"):
            start(name, Dice)
        os.remove(tmp_path / name / "python.witness")
    members = {name: start(name, Dice, compare_states=False) for name in NAMES}
    members["a"].book()
    for name in NAMES:
        members[name].close()
        members[name] = start(name, Bank)
        balance = members[name].book()
    assert {each.balance for each in members.values()} == {balance}


@pytest.mark.parametrize("compares", [True, False])
def test_an_unseen_change_rewrites_nothing_after_a_close(tmp_path, monkeypatch, compares):
    def start(fee):
        monkeypatch.setenv("BANK_FEE", fee)
        return decree.Replicated(Bank(), data_dir=tmp_path, compare_states=compares)

    bank = start("1")
    assert bank.book() == 99
    close_unsaved(bank)
    for _ in range(2):
        with pytest.raises(decree.VersionError, match="another state"):
            start("7")
    start("1").close()
    with start("7") as bank:
        assert bank.book() == 192


def test_the_fingerprint_of_the_earlier_release_is_no_change(tmp_path, monkeypatch):
    class Marked(Bank):
        def __annotate__(self):  # Python 3.14 generates such a function, and release 0.4.0 counts it.
            return {}

    monkeypatch.setenv("BANK_FEE", "0")
    program = survey_program(Marked, [])
    assert program.code != program.earlier_code
    for code, balance in (program.earlier_code, 100), (None, 200):
        bank = decree.Replicated(Marked(), data_dir=tmp_path, code=code)
        assert bank.book() == balance
        close_unsaved(bank)


def test_a_new_attribute_under_the_same_code_contradicts_no_note(tmp_path):
    for bank in Bank(), Bank():
        vars(bank)[f"new{id(bank)}"] = 0
        with decree.Replicated(bank, data_dir=tmp_path) as opened:
            assert opened.cents() == "0.12"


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
    with pytest.raises(decree.VersionError, match="another state"):
        decree.Replicated(Pool(), data_dir=tmp_path / "a")


def test_a_lagging_member_rewrites_nothing(on_hub, tmp_path, monkeypatch):
    def start(name):
        return decree.Replicated(Bank(), name=name, data_dir=tmp_path / name, **on_hub)

    monkeypatch.setenv("BANK_FEE", "1")
    a, b, c = map(start, NAMES)
    c.book()
    c.close()
    assert a.book() == b.balance == 198
    close_unsaved(a), close_unsaved(b)
    monkeypatch.setenv("BANK_FEE", "7")
    with start("c"):
        for name in "ab":
            with pytest.raises(decree.VersionError, match="another state"):
                start(name)
    monkeypatch.setenv("BANK_FEE", "1")
    assert [each.balance for each in list(map(start, NAMES))] == [198] * 3


def test_a_lagging_member_that_differs_from_its_only_peer_serves_nobody(on_hub, tmp_path, monkeypatch):
    def start(name, fee="1"):
        monkeypatch.setenv("BANK_FEE", fee)
        return decree.Replicated(Bank(), name=name, data_dir=tmp_path / name, **on_hub)

    a, b, c = map(start, NAMES)
    c.book()
    c.close()
    assert a.book() == 198
    b.close()
    close_unsaved(a)  # Otherwise a may know the digest of b, and so have a majority.
    a = start("a")
    with start("c", fee="7") as c:
        with pytest.raises(decree.LostError):
            c.balance
        assert a.balance == 198
    assert start("c").balance == 198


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

# SPDX-License-Identifier: MIT
"""test_slips.py -- reads that write, state outside the object, and fields that change their places or names."""
import collections
import dataclasses
import functools
import itertools
import re

import pytest

import decree
from bed import NAMES
from decree._objects import Objects
from decree._values import Codec


def simulate(kind, *call, **options):
    decree.simulate(kind, lambda random, client: call, seeds=1, nodes=3, requests=10, **options)


class Desk:
    def __init__(self):
        self.queues = collections.defaultdict(list)

    @functools.cached_property
    def size(self):
        return len(self.queues)


class Office:
    def __init__(self):
        self.desks, self.visits, self.recent = [], 0, collections.OrderedDict(a=1, b=1)

    def grow(self, count):
        self.desks += [Desk() for _ in range(count)]

    @decree.reads
    def waiting(self, name):
        return self.desks[-1].queues[name], self.desks[-1].size

    @decree.reads
    def push(self):
        self.desks[0].queues["mail"].append(1)

    @decree.reads
    def visit(self):
        self.visits += 1

    @decree.reads
    def use(self):
        self.recent.move_to_end("a")


def test_a_read_leaves_no_default_behind():
    with decree.Replicated(Office(), types=[Desk]) as office:
        for count in 1, 500:
            office.grow(count)
            assert office.waiting("sms") == office.waiting("mail") == ([], 1)
            assert vars(office.desks[-1]) == {"queues": {}}


@pytest.mark.parametrize("method, name", [("push", "desks"), ("visit", "visits"), ("use", "recent")])
def test_a_read_that_writes_is_refused(method, name):
    with decree.Replicated(Office(), types=[Desk]) as office:
        office.grow(1)
        with pytest.raises(decree.MisuseError, match=f"{method} has changed Office.{name},"):
            getattr(office, method)()
        assert (office.desks[0].queues, office.visits, list(office.recent)) == ({}, 0, ["a", "b"])


class Prices:
    def __init__(self):
        self.prices, self._total, self._sorted, self.memo, self.owner = [], None, [], {}, None

    def add(self, price):
        self.prices.append(price)
        self._total, self._sorted, self.memo = None, [], {}

    @property
    def total(self):
        if self._total is None:
            self._total = sum(self.prices)
        return self._total

    @functools.cached_property
    def mean(self):
        return self.total / len(self.prices)

    @property
    def ranking(self):
        if not self._sorted:
            self._sorted += sorted(self.prices)
        return self._sorted

    @decree.reads
    def count(self, price):
        return self.memo.setdefault(price, self.prices.count(price))

    @decree.reads
    def claim(self):
        was_free, self.owner = self.owner is None, "me"
        return was_free

    @decree.reads
    def ticket(self):
        self.prices.append(0)
        return True

    @decree.reads
    def leave(self):
        self.prices.append(0)
        raise SystemExit

    def attributes(self):
        return dict(vars(self))


def test_a_read_may_fill_a_cache_which_is_not_kept(caplog):
    with decree.Replicated(Prices()) as shop:
        for price, expected in (4, (4, 4, [4], 0)), (2, (6, 3, [2, 4], 1)):
            shop.add(price)
            before = shop.attributes()
            assert (shop.total, shop.mean, shop.ranking, shop.count(2)) == expected
            for method in shop.claim, shop.ticket, shop.leave:
                with pytest.raises(decree.MisuseError):
                    method()
            assert shop.attributes() == before
    assert caplog.text.count("total has changed Prices._total") == 1


def test_the_simulator_finds_a_read_that_writes():
    with pytest.raises(decree.SimulationError, match="Office.visits"):
        simulate(Office, "visit")
    with pytest.raises(decree.SimulationError, match="Office.visits"):
        simulate(Office, "grow", 0, query=lambda random, client: Office.visit)


@pytest.mark.parametrize("statement, name", [
    ("Bank.total += 1", "Bank.total"), ("type(self).fresh = 1", "Bank.fresh"), ("self.books['a'].append(1)", "Base.books"),
    ("next(self.ids)", "Bank.ids"), ("global last; last = 1", "last"), ("SEEN.add(1)", "SEEN"), ("Entry()", "Entry.count"),
    ("notes.append(1)", "a default argument of Bank.book")])
def test_a_call_that_changes_what_is_not_saved(statement, name, caplog):
    def new_class():
        names = {"__name__": "__main__", "itertools": itertools, "SEEN": set()}
        exec("class Entry:\n count = 0\n def __init__(self): Entry.count += 1\nclass Base:\n books = {'a': []}\n"
             f"class Bank(Base):\n total, ids = 0, itertools.count()\n def book(self, notes=[]): {statement}", names)
        return names["Bank"]

    words = f"book has changed {name}, which is not saved"
    with decree.Replicated(new_class()()) as bank:
        bank.book()
    assert words in caplog.text
    with pytest.raises(decree.SimulationError, match=words):
        simulate(new_class(), "book")


def test_what_is_saved_or_left_out_on_purpose_may_change(caplog):
    class Shelf:
        count, FIRST = 0, []

        def __init__(self):
            self.items, self.memo = self.FIRST, {}

        def __getstate__(self):
            return {name: value for name, value in vars(self).items() if name != "memo"}

        def add(self):
            self.count += 1
            self.items.append(1)

        @decree.reads
        def size(self):
            return self.memo.setdefault(self.count, len(self.items))

    with decree.Replicated(Shelf()) as shelf:
        shelf.add()
        assert shelf.size() == 1 and "has changed" not in caplog.text


class Box:
    def put(self, value):
        self.value = value


def plain_class(name, fields):
    names = {"__name__": "__main__"}
    exec(f"class {name}:\n def __init__(self, {', '.join(fields)}): " + "; ".join(f"self.{f} = {f}" for f in fields), names)
    return names[name]


@pytest.mark.parametrize("in_dict", [False, True])
@pytest.mark.parametrize("make", [collections.namedtuple, plain_class, dataclasses.make_dataclass,
                                  functools.partial(dataclasses.make_dataclass, frozen=True, slots=True)])
def test_fields_go_by_name(make, in_dict, tmp_path):
    def start(fields):
        return decree.Replicated(Box(), types=[make("Account", fields)], data_dir=tmp_path, code="-".join(fields))

    first = make("Account", ["balance", "limit"])
    with decree.Replicated(Box(), types=[first], data_dir=tmp_path) as box:
        decree.Dict(box).update(k=first(100, 5000)) if in_dict else box.put(first(100, 5000))
    with pytest.raises(decree.VersionError, match="Account.balance"):
        start(["money", "limit"])
    for fields in ["limit", "balance"], ["balance", "limit"]:
        with start(fields) as box:
            decree.Dict(box).add("starts")
            account = decree.Dict(box)["k"] if in_dict else box.value
            assert (account.balance, account.limit) == (100, 5000)


class Euros:
    euros = 0

    def book(self, euros):
        self.euros += euros
        return self.euros


class Renamed:
    def __init__(self):
        self.cents = 0

    def book(self, euros):
        self.cents += 100 * euros
        return self.cents // 100


class Cents(Renamed):
    def __setstate__(self, saved):
        if "euros" in saved:
            saved["cents"] = 100 * saved.pop("euros")
        vars(self).update(saved)


class Both(Renamed):
    def __setstate__(self, saved):
        vars(self).update({"cents": 100 * saved["euros"]} | saved)


class Counted(Euros):
    def __init__(self):
        self.count = 0


def test_an_attribute_that_nobody_takes(tmp_path, caplog):
    with decree.Replicated(Counted(), data_dir=tmp_path) as account:
        account.book(100)
    with pytest.raises(decree.VersionError, match="Renamed.euros.*cents.*__setstate__"):
        decree.Replicated(Renamed(), data_dir=tmp_path)
    with decree.Replicated(Euros(), data_dir=tmp_path) as account:
        assert account.book(0) == 100 and caplog.text.count("Euros.count") == 1
    with decree.Replicated(Cents(), data_dir=tmp_path) as account:
        assert account.book(0) == 100
    with pytest.raises(decree.VersionError, match="Euros.cents"):
        decree.Replicated(Euros(), data_dir=tmp_path)


@pytest.mark.parametrize("kind", [Cents, Both])
def test_a_conversion_waits_for_the_last_member(kind, on_hub, tmp_path):
    def start(name, kind):
        return decree.Replicated(kind(), name=name, data_dir=tmp_path / name, **on_hub)

    members = {name: start(name, Euros) for name in NAMES}
    total = members["c"].book(100)
    for name in NAMES:
        members[name].close()
        members[name] = start(name, kind)
        assert members[name].cents == 100 * total
        if name != "c":
            with pytest.raises(decree.VersionError, match="converts the state"):
                members[name].book(10)
        total += 10
        assert members["c"].book(10) == total
    assert members["a"].book(0) == 130


def test_the_remedy_after_a_memory_error_works(tmp_path):
    def start(error, **options):
        class Greedy(Euros):
            def grow(self):
                raise error

        return decree.Replicated(Greedy(), data_dir=tmp_path, **options)

    with start(MemoryError) as account, pytest.raises(decree.MachineError, match="code=") as first:
        account.book(100)
        account.grow()
    with pytest.raises(decree.VersionError, match="MemoryError"):
        start(ValueError)
    with start(ValueError, code=re.search('code="(.*?)"', str(first.value))[1]) as account:
        assert account.book(0) == 100


def test_a_load_through_setstate_keeps_nothing_of_the_replaced_state():
    objects = Objects(Cents(), Codec(), None)
    saved, objects.target.later = objects.save(), 1
    objects.load(saved)
    assert vars(objects.target) == {"cents": 0}


def test_a_default_for_a_new_attribute_is_no_conversion(on_hub, tmp_path):
    class Noted(Euros):
        def __init__(self):
            self.notes = []

        def __setstate__(self, saved):
            vars(self).update({"notes": []} | saved)

    a, b, c = (decree.Replicated(Euros(), name=name, data_dir=tmp_path / name, **on_hub) for name in NAMES)
    a.book(100)
    c.close()
    c = decree.Replicated(Noted(), name="c", data_dir=tmp_path / "c", **on_hub)
    assert (c.book(1), b.book(1), c.notes) == (101, 102, [])


class Repeating(Euros):
    def __setstate__(self, saved):
        self.euros = 100 * saved["euros"]


class Forgetful(Euros):
    def __init__(self):
        self.euros = self.count = 0

    def __setstate__(self, saved):
        self.count = saved.get("count", 0)


class Misspelt(Renamed):
    def __setstate__(self, saved):
        if "euro" in saved:
            saved["cents"] = 100 * saved.pop("euro")
        vars(self).update(saved)


class MisspeltKey(Renamed):
    def __setstate__(self, saved):
        if "euros" in saved:
            saved["cnets"] = 100 * saved.pop("euros")
        vars(self).update(saved)


class MisspeltAttribute(Renamed):
    def __setstate__(self, saved):
        vars(self).update(saved)
        if "cents" not in saved:
            self.cnets = 100 * saved["euros"]


@pytest.mark.parametrize("kind, words", [(Repeating, "at each load"), (Forgetful, "does not restore euros"),
                                         (Misspelt, "Misspelt.euros"), (MisspeltKey, "sets cnets.*not cents"),
                                         (MisspeltAttribute, "sets cnets.*not cents")])
def test_a_faulty_conversion_is_refused(kind, words, tmp_path, caplog):
    with decree.Replicated(Euros(), data_dir=tmp_path) as account:
        account.book(100)
    with pytest.raises(decree.VersionError, match=words) as caught:
        decree.Replicated(kind(), data_dir=tmp_path)
    assert "enum members" not in str(caught.value)
    with decree.Replicated(Cents(), data_dir=tmp_path) as account:
        assert account.book(0) == 100 and "does not set" not in caplog.text


def test_a_new_field_needs_a_default(tmp_path):
    old, new = (dataclasses.make_dataclass("Entry", fields) for fields in (["size"], ["size", "rank"]))
    with decree.Replicated(Box(), types=[old], data_dir=tmp_path) as box:
        box.put(old(1))
    with pytest.raises(decree.VersionError, match="Entry.rank.*default"):
        decree.Replicated(Box(), types=[new], data_dir=tmp_path, code="new")


class Queues:
    def __init__(self):
        self.clear()

    def clear(self):
        self.queues = collections.defaultdict(list)

    def fill(self, value):
        self.queues.update({number: [value if number == 250 else 0] for number in range(500)})

    @decree.reads
    def at(self, *keys):
        return functools.reduce(lambda value, key: value[key], keys, self.queues)


class Nesting(Queues):
    def nest(self):
        self.fill(collections.defaultdict(int))


def test_a_read_does_not_walk_the_values_of_a_defaultdict(monkeypatch):
    monkeypatch.setattr("decree._effects.reachable", None)
    with decree.Replicated(Queues()) as member:
        member.clear()
        member.fill(0)
        assert member.at("mail") == [] and len(member.queues) == 500


@pytest.mark.parametrize("loads", [False, True])
@pytest.mark.parametrize("kind, call", [(Nesting, ["nest"]), (Queues, ["fill", collections.defaultdict(int)])])
def test_a_defaultdict_deep_in_the_state_is_found_before_any_digest(kind, call, loads):
    def encoded(name, *arguments):
        return Codec().encode(("object", name, arguments, {}, None))

    objects = Objects(kind(), Codec(), None)
    objects.apply(encoded(*call))
    if loads:
        saved, objects = objects.save(), Objects(Queues(), Codec(), None)
        objects.load(saved)
    assert objects.query(encoded("at", 250, 0, "mail")) == 0 and objects.target.queues[250] == [{}]


class Refusal(Exception):
    def __init__(self, rows):
        super().__init__("refused", rows)
        self.rows, self.unlisted = rows, Box()


class Rows:
    def __init__(self):
        self.rows, self.is_odd = [1], False
        self.same = self.rows

    def add(self, number):
        self.rows.append(number)
        raise Refusal(self.rows)

    @decree.reads
    def preview(self, number):
        before = list(self.rows)
        self.rows.append(number)
        after, self.rows = self.rows, before
        return after

    @decree.reads
    def refuse(self):
        raise Refusal(self.rows)

    @decree.reads
    def toggle(self):
        self.is_odd = not self.is_odd
        return 1


def test_an_exception_shares_nothing_with_the_state():
    with decree.Replicated(Rows()) as member:
        for error in member.add_async(2).exception(), member.refuse_async().exception():
            error.rows.clear()
            error.args[1].clear()
            assert member.rows == [1, 2] and type(error.unlisted) is Box


def test_a_read_may_put_back_an_equal_value(caplog):
    with decree.Replicated(Rows()) as member:
        assert member.preview(4) == [1, 4] and "has changed" not in caplog.text
        member.add_async(2).exception()
        assert member.rows == member.same == [1, 2]


def test_a_read_whose_second_run_reverts_the_first_is_refused():
    class Chosen(Rows):
        def __getstate__(self):
            return dict(vars(self))

    with decree.Replicated(Chosen()) as member:
        with pytest.raises(decree.MisuseError, match="is_odd"):
            member.toggle()
        assert member.is_odd is False


def test_a_cache_that_earlier_code_has_saved_is_emptied():
    class Advised(Prices):
        def __getstate__(self):
            return {"prices": self.prices}

    earlier, later = (Objects(kind(), Codec(), None) for kind in (Prices, Advised))
    earlier.target.add(5)
    assert earlier.target.total == 5
    later.load(earlier.save())
    assert (later.target.prices, later.target._total) == ([5], None)

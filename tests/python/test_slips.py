# SPDX-License-Identifier: MIT
"""test_slips.py -- reads that write, state outside the object, and fields that change their places or names."""
import collections
import dataclasses
import functools
import itertools

import pytest

import decree
from bed import NAMES


def simulate(kind, *call, **options):
    decree.simulate(kind, lambda random, client: call, seeds=1, nodes=3, requests=10, **{"types": [Desk], **options})


class Desk:
    def __init__(self):
        self.queues = collections.defaultdict(list)

    @functools.cached_property
    def size(self):
        return len(self.queues)


class Office:
    def __init__(self):
        self.desks, self.visits, self.recent = [], 0, collections.OrderedDict(a=1, b=1)
        self.floors = collections.defaultdict(Desk)

    def grow(self, count):
        self.desks += [Desk() for _ in range(count)]

    @decree.reads
    def waiting(self, name):
        assert self.floors[name].size == len(self.floors[name].queues[name]) == 0
        return self.desks[-1].queues[name], self.desks[-1].size

    @decree.reads
    def push(self):
        self.desks[0].queues["mail"].append(1)

    @decree.reads
    def push_new(self):
        self.floors["new"].queues["mail"].append(1)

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


@pytest.mark.parametrize("method", ["push", "push_new", "visit", "use"])
def test_a_read_that_writes_is_refused(method):
    with decree.Replicated(Office(), types=[Desk]) as office:
        office.grow(1000)
        with pytest.raises(decree.MisuseError, match=f"{method} has changed the state of Office"):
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


def test_a_read_may_not_fill_a_saved_cache():
    with decree.Replicated(Prices()) as shop:
        shop.add(4)
        before = shop.attributes()
        for read in lambda: shop.total, lambda: shop.mean, lambda: shop.ranking, lambda: shop.count(2), shop.claim, shop.ticket:
            with pytest.raises(decree.MisuseError):
                read()
        with pytest.raises(SystemExit):
            shop.leave()
        assert shop.attributes() == before


def test_only_the_guilty_call_of_a_batch_fails():
    class Mixed(Prices):
        def keep(self, price):
            self.prices.append(price if price % 10 else lambda: 0)

        @decree.reads
        def size(self):
            return len(self.prices)

    with decree.Replicated(Mixed()) as shop:
        errors = [future.exception() for future in [shop.keep_async(price) for price in range(50)]]
        assert [type(error) for error in errors] == ([TypeError] + [type(None)] * 9) * 5
        reads = [shop.size_async() if number % 10 else shop.ticket_async() for number in range(50)]
        assert [type(each.exception()) if each.exception() else each.result() for each in reads] == (
            [decree.MisuseError] + [45] * 9) * 5


def test_the_simulator_finds_a_read_that_writes():
    with pytest.raises(decree.SimulationError, match="state of Office"):
        simulate(Office, "visit")
    with pytest.raises(decree.SimulationError, match="state of Office"):
        simulate(Office, "grow", 0, query=lambda random, client: Office.visit)


@pytest.mark.parametrize("statement, name", [
    ("Bank.total += 1", "Bank.total"), ("type(self).fresh = 1", "Bank.fresh"), ("self.books['a'].append(1)", "Base.books"),
    ("next(self.ids)", "Bank.ids"), ("Entry()", "Entry.count")])
def test_a_call_that_changes_its_class_is_taken_back(statement, name):
    names = {"__name__": "__main__", "itertools": itertools}
    exec("class Entry:\n count = 0\n def __init__(self): Entry.count += 1\nclass Base:\n books = {'a': []}\n"
         f"class Bank(Base):\n total, ids = 0, itertools.count()\n def book(self): self.total = 1; {statement}", names)
    words = f"book has changed {name}, which is no part of the state"
    with decree.Replicated(names["Bank"](), types=[names["Entry"]]) as bank:
        with pytest.raises(decree.MisuseError, match=words):
            bank.book()
        assert (bank.total, bank.books, hasattr(bank, "fresh")) == (0, {"a": []}, False)
    with pytest.raises(decree.SimulationError, match=words):
        simulate(names["Bank"], "book", types=[names["Entry"]])


def test_what_is_saved_or_left_out_on_purpose_may_change():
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
        assert shelf.size() == 1


@pytest.mark.parametrize("has_setter", [False, True])
def test_a_total_that_is_left_out_survives_but_a_name_stays_local(has_setter, on_hub):
    class Book:
        def __init__(self, name):
            self.amounts, self._total, self.name = [], 0, name

        def __getstate__(self):
            return {"amounts": self.amounts}

        def book(self, amount):
            self.amounts.append(amount)
            self._total += amount
            return self._total, self.name

    if has_setter:
        Book.__setstate__ = lambda self, saved: vars(self).update(saved)
    a, b, c = (decree.Replicated(Book(name), name=name, **on_hub) for name in NAMES)
    assert [a.book(100), b.book(0), c.book(-100), a.book(1)] == [(100, "a"), (100, "b"), (0, "c"), (1, "a")]


class Box:
    def put(self, value):
        self.value = value


@pytest.mark.parametrize("in_dict", [False, True])
@pytest.mark.parametrize("make", [collections.namedtuple, dataclasses.make_dataclass,
                                  functools.partial(dataclasses.make_dataclass, frozen=True, slots=True)])
def test_fields_go_by_name(make, in_dict, tmp_path):
    def start(fields):
        return decree.Replicated(Box(), types=[make("Account", fields)], data_dir=tmp_path)

    first = make("Account", ["balance", "limit"])
    with decree.Replicated(Box(), types=[first], data_dir=tmp_path) as box:
        decree.Dict(box).update(k=first(100, 5000)) if in_dict else box.put(first(100, 5000))
    with pytest.raises(decree.VersionError, match="Account.balance"):
        with start(["money", "limit"]) as box:
            decree.Dict(box)["k"]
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


def test_an_attribute_that_nobody_takes(tmp_path):
    with decree.Replicated(Counted(), data_dir=tmp_path) as account:
        account.book(100)
    with pytest.raises(decree.VersionError, match="Renamed.euros.*cents.*__setstate__"):
        decree.Replicated(Renamed(), data_dir=tmp_path)
    with decree.Replicated(Euros(), data_dir=tmp_path) as account:
        assert account.book(0) == 100
    with decree.Replicated(Cents(), data_dir=tmp_path) as account:
        assert account.book(0) == 100
    with pytest.raises(decree.VersionError, match="Euros.cents"):
        decree.Replicated(Euros(), data_dir=tmp_path)


@pytest.mark.parametrize("kind", [Cents, Both])
def test_the_old_class_refuses_a_converted_state(kind, on_hub, tmp_path):
    def start(name, kind):
        return decree.Replicated(kind(), name=name, data_dir=tmp_path / name, **on_hub)

    a, b, c = (start(name, Euros) for name in NAMES)
    assert (a.book(100), c.euros) == (100, 100)
    a.close()
    a = start("a", kind)
    assert (a.cents, b.book(10), a.book(10)) == (10_000, 110, 120)
    with pytest.raises(decree.VersionError, match="Euros.cents"):
        b.book(10)
    assert decree.Dict(b).add("visits") == 1
    b.close()
    assert start("b", kind).book(10) == 130


def test_a_list_moves_from_the_class_to_the_object():
    class Shared(Euros):
        items = []

    class Own(Euros):
        def __init__(self):
            self.items = []

    assert decree.rehearse(Shared(), Own(), [("book", 5)]).items == []


def test_a_rehearsal():
    assert decree.rehearse(Euros(), Counted(), [("book", 5)]).euros == 20
    assert decree.rehearse(Euros(), Cents(), [("book", 5)], rollback=False).cents == 1000
    for new, rollback, words in ((Cents, True, "rollback=False.*Euros.cents"), (Renamed, False, "Renamed.euros"),
                                 (Repeating, False, "each load")):
        with pytest.raises(decree.VersionError, match=words):
            decree.rehearse(Euros(), new(), [("book", 5)], rollback=rollback)
    with pytest.raises(decree.VersionError, match="Desk"):
        decree.rehearse(Office(), Euros(), [("grow", 1)], types=[], old_types=[Desk])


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
def test_a_faulty_conversion_is_refused(kind, words, tmp_path):
    with decree.Replicated(Euros(), data_dir=tmp_path) as account:
        account.book(100)
    with pytest.raises(decree.VersionError, match=words) as caught:
        decree.Replicated(kind(), data_dir=tmp_path)
    assert "enum members" not in str(caught.value)
    with decree.Replicated(Cents(), data_dir=tmp_path) as account:
        assert account.book(0) == 100


def test_a_new_field_needs_a_default(tmp_path):
    old, new = (dataclasses.make_dataclass("Entry", fields) for fields in (["size"], ["size", "rank"]))
    with decree.Replicated(Box(), types=[old], data_dir=tmp_path) as box:
        box.put(old(1))
    with pytest.raises(decree.VersionError, match="Entry.rank.*default"):
        decree.Replicated(Box(), types=[new], data_dir=tmp_path)


@pytest.mark.parametrize("statement", [
    "self.alias = vars(self.desks[0])", "self.desks.insert(0, vars(self.desks[0]))", "self.alias = vars(self)",
    "self.alias = vars(self.box)", "self.desks[0].__dict__ = vars(self.box)"])
def test_the_dict_of_an_object_is_no_value(statement):
    class Home:
        def __init__(self):
            self.desks, self.box = [Desk()], Box()

        def run(self, statement):
            exec(statement)
            return self.box, vars(self.box)

    with decree.Replicated(Home(), types=[Desk, Box]) as home:
        with pytest.raises(TypeError, match=r"taken back.*vars\(\) of a"):
            home.run(statement)
        home.run("self.alias = dict(vars(self.desks[0]))")
        assert home.alias == {"queues": {}}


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


def test_a_defaultdict_deep_in_the_state():
    with decree.Replicated(Queues()) as member:
        member.fill(collections.defaultdict(int))
        assert member.at(250, 0, "mail") == 0 and member.queues[250] == [{}]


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
    def refuse(self):
        raise Refusal(self.rows)


def test_an_exception_shares_nothing_with_the_state():
    with decree.Replicated(Rows()) as member:
        for error in member.add_async(2).exception(), member.refuse_async().exception():
            error.rows.clear()
            error.args[1].clear()
            assert member.rows == [1, 2] and type(error.unlisted) is Box

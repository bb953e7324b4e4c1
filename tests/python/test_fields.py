# SPDX-License-Identifier: MIT
"""test_fields.py -- a member meets values with a field that its class lacks, as in a deploy or after a rollback."""
import collections
import copy
import dataclasses
import enum

import pytest

import decree
from bed import NAMES
from decree._unknown import BESIDE

SHAPES = pytest.mark.parametrize("shape", [{}, dict(slots=True), dict(slots=True, frozen=True)], ids=["dict", "slots", "frozen"])


def row_class(*more, forgets=False, **options):
    """Each further field has a default."""
    row = dataclasses.make_dataclass("Row", ["number", *((name, str, "none") for name in more)], **options)
    if forgets:
        row.__setstate__ = lambda self, saved: object.__setattr__(self, "number", saved["number"])
    return row


def book_of(row, size=2):
    class Book:
        def __init__(self):
            self.rows = [row(number) for number in range(size)]

        def put(self, index, value):
            self.rows[index] = value

        def count(self, index):
            object.__setattr__(self.rows[index], "number", self.rows[index].number + 1)

        def replace(self, index):
            self.rows[index] = dataclasses.replace(self.rows[index], number=self.rows[index].number + 1)

        def rebuild(self, index):
            self.rows[index] = row(self.rows[index].number)

        def add(self, value=None):
            self.rows.append(value or row(-2))

        def pop(self, index):
            return self.rows.pop(index)

        def swap(self, expected, value):
            self.rows = [value if each == expected else each for each in self.rows]

    return Book()


def start(on_hub, *rows, size=2):
    return [decree.Replicated(book_of(row, size), types=[row], name=name, **on_hub) for name, row in zip(NAMES, rows)]


@SHAPES
@pytest.mark.parametrize("size", [2, 100])
def test_the_state_keeps_a_new_field(shape, size, on_hub):
    wide = row_class("email", **shape)
    old, twin, new = start(on_hub, row_class(**shape), row_class(**shape), wide, size=size)
    new.put(0, wide(0, "a@b"))
    for each in old, twin, old:
        each.count(0)
        with pytest.raises(decree.VersionError, match="rebuild would lose Row.email.*__setstate__"):
            each.rebuild(0)
        each.replace(0)
        each.put(0, dataclasses.replace(each.rows[0], number=each.rows[0].number + 1))
    futures = [old.count_async(1), old.add_async(), old.pop_async(1), old.rebuild_async(0), old.rebuild_async(-1)]
    assert [type(each.exception()) for each in futures] == [type(None)] * 3 + [decree.VersionError, type(None)]
    old.add(old.pop(0))
    assert new.rows[-2:] == [wide(-2), wide(9, "a@b")]


@SHAPES
def test_a_dict_keeps_a_new_field(shape, on_hub):
    narrow, wide = row_class(**shape), row_class("email", **shape)
    old, twin, new = map(decree.Dict, start(on_hub, narrow, row_class(**shape), wide))
    new.update(k=wide(0, "a@b"), nested={"rows": [wide(0, "c@d"), wide(1, "e@f")]})
    assert (type(old["k"]), old["k"], dataclasses.asdict(old["k"])) == (narrow, narrow(0), {"number": 0})
    for each in old, twin:
        each["k"] = dataclasses.replace(each["k"], number=each["k"].number + 1)
        assert each.compare_and_set("k", each["k"], dataclasses.replace(each["k"]))
    old["moved"] = copy.deepcopy(copy.copy(dataclasses.replace(old.pop("k"), number=5)))
    first, second = old["nested"]["rows"]
    old.set_async("nested", {"rows": [first, dataclasses.replace(second, number=2)]}).result()
    old["nested"] = {"rows": old["nested"]["rows"][1:] + [narrow(3)]}
    assert new.copy() == {"moved": wide(5, "a@b"), "nested": {"rows": [wide(2, "e@f"), wide(3)]}}


@SHAPES
def test_a_dict_refuses_a_write_without_a_new_field(shape, on_hub):
    narrow = row_class(namespace={"__add__": lambda self, number: narrow(self.number + number)}, **shape)
    wide = row_class("email", **shape)
    old, migrating, new = map(decree.Dict, start(on_hub, narrow, row_class(forgets=True, **shape), wide))
    new.update(contents := {"k": wide(0, "a@b"), "nested": [wide(0, "c@d"), wide(1, "e@f")]})
    once = old.with_request_id(old.open_session(), 1)
    for write in (lambda: old.update(fresh=narrow(1), k=narrow(1)), lambda: old.set_async("k", narrow(1)).result(),
                  lambda: old.compare_and_set("k", old["k"], narrow(1)), lambda: old.add("k"),
                  lambda: once.update(k=narrow(1)), lambda: once.update(k=narrow(1)),
                  lambda: old.update(nested=[old["nested"][0], narrow(1)]),
                  lambda: old.update(nested=[old["nested"][0], narrow(1), old["k"]])):
        with pytest.raises(decree.VersionError, match="would lose Row.email.*__setstate__"):
            write()
        assert new.copy() == contents
    old["fresh"] = narrow(1)
    old["fresh"] = narrow(2)
    del old["nested"]
    migrating["k"] = migrating["k"]
    old["k"] = narrow(3)
    assert new.copy() == {"k": wide(3), "fresh": wide(2)}


@SHAPES
def test_a_comparison_sees_a_change_of_a_new_field(shape, on_hub):
    narrow, wide = row_class(**shape), row_class("email", **shape)
    old_book, new_book, _ = start(on_hub, narrow, wide, wide)
    old, new = decree.Dict(old_book), decree.Dict(new_book)
    for writer, first in (new, wide(0, "a@b")), (old, narrow(0)):
        writer["k"] = {"rows": [first]}
        seen, new["k"] = old["k"], {"rows": [wide(0, "c@d")]}
        assert not old.compare_and_set("k", seen, {"rows": [dataclasses.replace(seen["rows"][0], number=1)]})
        assert not old.compare_and_set("k", seen, old.MISSING)
        assert old.compare_and_set("k", old["k"], old.MISSING)
    new["k"] = wide(0, float("nan"))
    assert old.compare_and_set("k", old["k"], old.MISSING)
    new_book.put(0, wide(0, "a@b"))
    seen = old_book.rows[0]
    new_book.put(0, wide(0, "c@d"))
    old_book.swap(seen, dataclasses.replace(seen, number=5))
    assert new_book.rows[0] == wide(0, "c@d")


def shelf_of(row, *steps):
    class Shelf:
        def __init__(self):
            self.table, self.queue = {"a": row(0), "b": row(1)}, [row(2), row(3)]
            self.nested, self.spare = [{"k": row(4)}, {"k": row(5)}], None

        def step(self, index):
            exec(steps[index], dict(vars(self), self=self, Row=row, Sub=row.Sub, copy=copy, replace=dataclasses.replace))

    return Shelf()


def start_shelves(on_hub, *steps, **options):
    rows = row_class("email"), row_class(**options), row_class("email")
    for row in rows:
        row.Sub = dataclasses.make_dataclass("Sub", [], bases=(row,))
    new, old, _ = (decree.Replicated(shelf_of(row, *steps), types=[row, row.Sub], name=name, **on_hub)
                   for name, row in zip(NAMES, rows))
    new.step(0)
    return old, new


ADD_EMAILS = "for each in *table.values(), *queue, *(each['k'] for each in nested): each.email = f'{each.number}@b'"


def test_a_new_object_in_the_place_of_one_with_a_new_field_is_refused(on_hub):
    steps = ["table['a'] = Row(7); table['c'] = replace(table['b'])", "table['a'] = Row(7); self.spare = copy.deepcopy(queue)",
             "table['a'] = Sub(7)", "self.table = table | {'a': Row(7)}", "self.queue = [Row(7)]",
             "nested[1]['k'] = Row(7); del nested[0]", "queue[0] = Row(7); raise KeyError"]
    old, new = start_shelves(on_hub, ADD_EMAILS, *steps)
    before = new.table, new.queue, new.nested
    for index in range(len(steps)):
        with pytest.raises(decree.VersionError, match="step would lose Row.email"):
            old.step(index + 1)
    assert (new.table, new.queue, new.nested) == before


def test_objects_with_a_new_field_may_move_and_go(on_hub):
    steps = ["queue.pop(0); queue.append(Row(7))", "queue.pop(0)", "del table['a']; table['c'] = Row(7)",
             "self.spare, table['b'] = table['b'], Row(7)", "nested.pop(0); nested.append({'k': Row(7)})",
             "nested[0]['k'] = None"]
    old, new = start_shelves(on_hub, ADD_EMAILS, *steps)
    for index in range(len(steps)):
        old.step(index + 1)
    assert new.spare.email == "1@b"


def test_a_later_call_in_the_same_pass_hides_no_loss(on_hub):
    old, new = start_shelves(on_hub, ADD_EMAILS, "queue[0] = Row(7)", "queue.reverse()")
    futures = [old.step_async(index) for index in (1, 2) * 10]
    assert [type(each.exception()) for each in futures] == [decree.VersionError, type(None)] * 10
    assert [each.email for each in new.queue] == ["2@b", "3@b"]


def test_a_getstate_that_lists_the_fields_keeps_a_new_one(on_hub):
    listing = {"__getstate__": lambda self: {"number": self.number}}
    old, new = start_shelves(on_hub, ADD_EMAILS, "self.spare = 1", namespace=listing)
    old.step(1)
    assert [each.email for each in new.queue] == ["2@b", "3@b"]


def test_a_write_that_takes_two_steps_counts_once(on_hub):
    narrow, wide = row_class(), row_class("email")
    old, new, _ = map(decree.Dict, start(on_hub, narrow, wide, wide))
    session = old.open_session()
    new.update(a=wide(0, "a@b"), b=wide(1, "c@d"))
    value = dataclasses.replace(old["a"], number=7)
    for number in 7, 8:
        old.with_request_id(session, 1)["a"] = value
        assert old.with_request_id(session, 2).popitem() == ("b", narrow(1))
        assert new.copy() == {"a": wide(number, "a@b")}
        new["a"] = wide(8, "a@b")


@pytest.mark.parametrize("kinds", [
    [collections.namedtuple("Row", fields) for fields in ("number", "number email")],
    [enum.Enum("Row", names) for names in ("A", "A B")], [row_class(), dataclasses.make_dataclass("Other", ["number", "email"])]])
def test_a_value_that_cannot_be_loaded_stays(kinds, on_hub):
    known, value = ([*kind][-1] if issubclass(kind, enum.Enum) else kind(*range(size)) for size, kind in enumerate(kinds, 1))
    old, new, _ = (decree.Dict(decree.Replicated(types=[kind], name=name, **on_hub)) for name, kind in zip(NAMES, kinds * 2))
    new["k"] = value
    for call in lambda: old["k"], lambda: old.pop("k"), old.popitem, lambda: old.update(k=known):
        with pytest.raises(decree.VersionError, match="Row|Other"):
            call()
        assert new["k"] == value
    assert "k" in old
    del old["k"]
    assert "k" not in new
    with pytest.raises(KeyError):
        del old["k"]


def test_a_named_tuple_becomes_a_dataclass_and_drops_a_field(on_hub):
    first = collections.namedtuple("Row", "number email")
    kinds = first, row_class("email"), row_class(forgets=True)
    old, same, fewer = (decree.Dict(decree.Replicated(types=[kind], name=name, **on_hub)) for name, kind in zip(NAMES, kinds))
    old["k"] = first(1, "a@b")
    assert (vars(same["k"]), vars(fewer["k"])) == ({"number": 1, "email": "a@b"}, {"number": 1})


def test_the_fields_beside_an_object_end_with_it(on_hub):
    wide = row_class("email", slots=True)
    old, new, _ = map(decree.Dict, start(on_hub, row_class(slots=True), wide, wide))
    new["k"] = wide(0, "a@b")
    value = dataclasses.replace(old["k"])
    assert BESIDE[key := id(value)] == {"email": "a@b"}
    del value
    assert key not in BESIDE


@SHAPES
def test_a_rehearsal_of_a_new_field(shape):
    def rehearse(call, **options):
        old, new = row_class(**shape, **options), row_class("email", **shape)
        return decree.rehearse(book_of(old), book_of(new), [call], types=[new], old_types=[old])

    assert len(rehearse(("add",)).rows) == 6
    assert rehearse(("replace", 0)).rows[0].number == 4
    with pytest.raises(decree.VersionError, match="rollback=False.*Row.email"):
        rehearse(("rebuild", 0))
    assert rehearse(("rebuild", 0), forgets=True).rows[0].number == 0

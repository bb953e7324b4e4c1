# SPDX-License-Identifier: MIT
"""Keeps the fields that a value has, but this program's dataclass lacks. Another class has written them, as in a deploy.

An object carries such a field wherever it goes, also into copies and through dataclasses.replace(). A constructor cannot know it,
so _places.py refuses a write that puts a new object in the place of one that has it.
"""
import dataclasses
import functools
from typing import Any

MARK = "?"  # In a list of fields, this precedes a name that the writer has only passed on.
UNKNOWN: dict[type, set[str]] = {}  # the fields that loads have met, by class
BESIDE: dict[int, dict[str, Any]] = {}  # Objects without a __dict__ have their unknown fields here, by id().
SOURCE = "_decree_source"
WITH_SOURCE: dict[str, Any] = vars(dataclasses.make_dataclass("C", [(SOURCE, dataclasses.InitVar, None)]))["__dataclass_fields__"]


def extras_of(value: object) -> dict[str, Any]:
    attributes = getattr(value, "__dict__", None) or BESIDE.get(id(value)) or {}
    return {name: attributes[name] for name in sorted(UNKNOWN.get(type(value), ())) if name in attributes}


def place_of_extras(value: object) -> dict[str, Any]:
    return vars(value) if hasattr(value, "__dict__") else BESIDE.setdefault(id(value), {})


class Fields:
    """Gives an object with unknown fields one more InitVar. fields() ignores that, and replace() passes it to __init__."""

    def __init__(self, own: dict[str, Any]) -> None:
        self._own = own

    def __get__(self, value: object, _kind: type) -> dict[str, Any]:
        return self._own | WITH_SOURCE if extras_of(value) else self._own


def make_with(extras: dict[str, Any], make: Any, *arguments: object) -> Any:
    learn(type(value := make(*arguments)), set(extras))
    place_of_extras(value).update(extras)
    return value


def learn(kind: Any, names: set[str]) -> None:
    """At the first unknown field, this teaches the class to carry it. Its other objects behave as before."""
    @functools.wraps(initialize := kind.__init__)
    def initialize_copy(self: object, /, *arguments: object, **keywords: object) -> None:
        extras = extras_of(keywords.pop(SOURCE, None))
        initialize(self, *arguments, **keywords)
        for name, each in extras.items():
            place_of_extras(self).setdefault(name, each)

    def finalize(self: object, beside: dict[int, Any] = BESIDE, own: Any = getattr(kind, "__del__", id)) -> None:
        beside.pop(id(self), None)
        own(self)

    def reduce(self: object, protocol: int, own: Any = kind.__reduce_ex__) -> Any:
        parts = own(self, protocol)
        return (make_with, (extras, parts[0], *parts[1]), *parts[2:]) if (extras := extras_of(self)) else parts

    def equals(self: object, other: object, own: Any = kind.__eq__) -> Any:
        if (result := own(self, other)) is not True:
            return result
        mine, theirs = extras_of(self), extras_of(other)
        return all(mine[name] is theirs[name] or mine[name] == theirs[name] for name in mine.keys() & theirs.keys())

    if kind not in UNKNOWN:
        if hasattr(kind.__eq__, "__code__") and kind.__eq__.__code__.co_filename == "<string>":  # dataclass() has written it.
            kind.__eq__ = equals
        kind.__init__, kind.__dataclass_fields__ = initialize_copy, Fields(kind.__dataclass_fields__)
        setattr(kind, SOURCE, property(lambda self: self))
        if not kind.__dictoffset__:
            kind.__del__, kind.__reduce_ex__ = finalize, reduce
    UNKNOWN.setdefault(kind, set()).update(names)

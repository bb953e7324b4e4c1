# SPDX-License-Identifier: MIT
"""Turns Python values into bytes, and back. Loading imports nothing, and makes only the usual types and the listed ones.

The bytes are a pickle of protocol 5. A plain pickle names no global. Any other names only decree._values.named, whose
arguments say what it returns:

    "self"                          the replicated object
    "type", NAME                    a class: the name of a usual type, or "class:" and the name of a listed one
    "new", NAME, FIELDS             a function that makes an empty object. FIELDS are the writer's fields of a dataclass, and
                                    the marked ones (_unknown.py) that the object has
    "tuple", NAME, FIELDS           a function that makes a named tuple from its items
    "set"                           the function that gives a state to an object with slots, __getstate__ or __setstate__
    "enum", NAME, VALUE, MEMBER     a member of an enum. MEMBER is its name, if it has one; for a Flag, the names of its bits
                                    with "|" between them, and then the bits that have no name
    "zone", KEY                     a ZoneInfo
    "constant", NAME, PICKLE        the program's constant of that name if it fits, or else the value of the pickle
    "rows", TABLE, NAME, FIELDS, DICTS, KEYS     fills an empty list or dict with the objects that have these attributes

A state with such tables begins with opcodes that make them, and is a tuple of their "rows" and then the value. Rows spare pickle
a call of Python for each object, and nearly half of its time.
"""
import collections
import contextlib
import dataclasses
import datetime
import decimal
import enum
import functools
import gc
import hashlib
import io
import itertools
import operator
import pickle
import sys
import traceback
import types
import uuid
import zoneinfo
from collections.abc import Callable, Iterable, ItemsView, KeysView, ValuesView
from typing import Any

from ._errors import VersionError
from ._unknown import BESIDE, MARK, UNKNOWN, extras_of, learn, place_of_extras

SCALARS = {type(None), bool, int, float, str}
BUILT_IN: dict[str, Any] = {kind.__name__: kind for kind in (
    bool, int, float, str, bytes, bytearray, list, tuple, set, frozenset, dict, collections.OrderedDict, collections.Counter,
    collections.defaultdict, collections.deque, decimal.Decimal, uuid.UUID, datetime.date, datetime.time, datetime.datetime,
    datetime.timedelta, datetime.timezone)}
LEAVES = bytes, decimal.Decimal, uuid.UUID, datetime.date, datetime.timedelta, enum.Enum  # These are in no cycle.
ROWS_MIN = 64
GET_STATE = getattr(object, "__getstate__")


def as_dict(state: Any) -> dict[str, Any]:
    """Returns a copy of a result of __getstate__. For a class with __slots__, that is a pair of dicts."""
    return {**(state[0] or {}), **(state[1] or {})} if isinstance(state, tuple) else {**(state or {})}


def all_attributes(value: object) -> dict[str, Any]:
    return as_dict(GET_STATE(value)) | BESIDE.get(id(value), {})


def has_own(kind: type, method: str) -> bool:
    """Returns True if the program has written this __getstate__ or __setstate__."""
    return getattr(getattr(kind, method, None), "__module__", None) not in (None, "dataclasses")


def state_of(value: Any) -> Any:
    if not has_own(value.__class__, "__getstate__"):
        return all_attributes(value)
    return value.__getstate__() if has_own(value.__class__, "__setstate__") else as_dict(value.__getstate__())


def set_attributes(value: object, attributes: dict[str, Any]) -> None:
    for name, each in attributes.items():
        if isinstance(getattr(type(value), name, None), types.MemberDescriptorType):
            object.__setattr__(value, name, each)
        elif hasattr(value, "__dict__") or name in UNKNOWN.get(type(value), ()):
            place_of_extras(value)[name] = each
        else:
            raise VersionError(f"the state has {type(value).__name__}.{name}, for which the class has no slot")


def set_state(value: Any, state: Any) -> None:
    value.__setstate__(state) if has_own(type(value), "__setstate__") else set_attributes(value, state)


def fields_of(kind: Any) -> tuple[str, ...]:
    if dataclasses.is_dataclass(kind):
        return tuple(each.name for each in dataclasses.fields(kind))
    return tuple(kind.__members__ if issubclass(kind, enum.Enum) else kind._fields if issubclass(kind, tuple) else ())


def digest_of(data: bytes) -> bytes:
    return hashlib.blake2b(data, digest_size=8).hexdigest().encode()


def renamed(kind: type, lost: Iterable[str], gained: Iterable[str]) -> VersionError:
    return VersionError(f"the state has {', '.join(f'{kind.__name__}.{name}' for name in lost)}, which the class lacks, while "
                        f"it has {', '.join(gained) or 'no place for that'}. Keep the old name too, or convert the state in "
                        "__setstate__")


def adopt(value: Any, saved: tuple[str, ...]) -> None:
    """Completes an object that was saved with other fields."""
    kind, present = type(value), all_attributes(value)
    missing = [each for each in dataclasses.fields(value) if each.name not in present and each.name not in saved]
    if missing and (lost := [name for name in saved if name in present and name not in fields_of(kind)]):
        raise renamed(kind, lost, [each.name for each in missing])
    for field in missing:
        if field.default is field.default_factory:
            raise VersionError(f"the state lacks {kind.__name__}.{field.name}. Give that field a default")
        set_attributes(value, {field.name: field.default if field.default_factory is dataclasses.MISSING
                               else field.default_factory()})


def find_cached_properties(kind: type) -> set[str]:
    return {name for base in kind.__mro__ for name, each in vars(base).items() if isinstance(each, functools.cached_property)}


cached_properties: Callable[[type], set[str]] = functools.lru_cache(1024)(find_cached_properties)


def can_be_listed(kind: Any) -> bool:
    return isinstance(kind, type) and (issubclass(kind, enum.Enum) or kind.__new__ is object.__new__
                                       or issubclass(kind, tuple) and hasattr(kind, "_make"))


def names_of(member: enum.Enum) -> list[Any]:
    if not isinstance(member, enum.Flag):
        return [member.name] if type(member).__members__.get(member.name) is member else []
    bits = [each for each in type(member) if each.value & member.value]
    return ["|".join(str(each.name) for each in bits), member.value - sum(each.value for each in bits)]


def named(*parts: object) -> None:
    """Only its name is used. Reader.find_class() supplies the function."""


class Named:
    """Stands for a function that the reader gets from named()."""

    def __init__(self, *parts: Any) -> None:
        self.parts = parts

    def __call__(self) -> None:
        """pickle demands something callable."""

    @functools.cached_property
    def shape(self) -> bytes:
        """Stands for a class with its fields, or an enum with its members."""
        return digest_of(repr(self.parts).encode())


@functools.lru_cache(1024)
def marked(maker: Named, *names: str) -> Named:
    what, name, fields = maker.parts
    return Named(what, name, fields + tuple(MARK + each for each in names)) if names else maker


SET_STATE = Named("set")


class SharedRow(Exception):
    """An object in a table is also somewhere else, so it cannot be written as a row."""


class PlainReader(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        raise pickle.UnpicklingError(f"the bytes name {module}.{name}, which is no value of decree.Replicated")


def dump_plain(value: object) -> bytes:
    """Takes only scalars, bytes, tuples, lists and dicts. Keeps no sharing, which makes it quick."""
    writer = pickle.Pickler(file := io.BytesIO(), 5)
    writer.fast = True
    writer.dump(value)
    return file.getvalue()


def load_plain(data: bytes) -> Any:
    return PlainReader(io.BytesIO(data)).load()


class Codec:
    def __init__(self, classes: Iterable[type] = ()) -> None:
        self.kinds, self.listed = dict(BUILT_IN), tuple(classes)
        for kind in self.listed:
            if not can_be_listed(kind):
                raise TypeError(f"types takes plain classes, dataclasses, named tuples and enums, not {kind!r}")
            if self.kinds.setdefault(f"class:{kind.__name__}", kind) is not kind:
                raise TypeError(f"types has two classes named {kind.__name__}")
        self.names = {kind: name for name, kind in self.kinds.items()}
        self.makers = {kind: Named("tuple" if issubclass(kind, tuple) else "new", self.names[kind], fields_of(kind))
                       for kind in self.listed}
        self.shapes = [each.shape for each in self.makers.values()]
        # The classes whose objects are no more than their __dict__, and those of them that need no further look.
        self.with_dict = {kind for kind in self.listed if not issubclass(kind, (enum.Enum, tuple))
                          and not any(vars(base).get("__slots__") for base in kind.__mro__) and kind.__dictoffset__
                          and not has_own(kind, "__getstate__") and not has_own(kind, "__setstate__")}
        self.simple = {kind: self.makers[kind] for kind in self.with_dict
                       if not cached_properties(kind) and getattr(kind, "__hash__") in (None, object.__hash__)}
        self.leaves = SCALARS | {kind for kind in self.names if issubclass(kind, LEAVES)}
        self.constants: dict[str, tuple[object, bytes]] = {}  # each constant and its bytes at the start, by name
        self.constant_names: dict[int, str] = {}

    def name_constant(self, name: str, value: object) -> None:
        if data := self.try_dump(value):
            self.constants[name], self.constant_names[id(value)] = (value, data), name
            self.simple.pop(type(value), None)

    def constant_for(self, name: str, copy: object) -> object:
        """The saved contents win, unless the name is in upper case and objects of the class are compared by identity."""
        constant, first = self.constants.get(name, (None, b""))
        if type(constant) is not type(copy) or self.try_dump(constant) != first:
            return copy
        is_symbol = type(copy).__eq__ is object.__eq__ and name.partition("[")[0].rpartition(".")[2].isupper()
        return constant if is_symbol or constant == copy or self.try_dump(copy) == first else copy

    def dump(self, value: object) -> bytes:
        """Raises TypeError or ValueError."""
        return Writer(self).write(value)

    def try_dump(self, value: object, owner: object = None) -> bytes | None:
        with contextlib.suppress(TypeError, ValueError):
            return Writer(self, owner).write(value)
        return None

    def load(self, data: bytes, owner: object = None) -> Any:
        """Raises VersionError if the bytes need other classes."""
        reader = Reader(self, data, owner)
        return reader.finish(reader.load())

    def copy(self, value: Any) -> Any:
        return value if type(value) in SCALARS else self.load(self.dump(value))


class Writer(pickle.Pickler):
    """Writes one value. If that is a state, `owner` is its object."""

    def __init__(self, codec: Codec, owner: object = None) -> None:
        self._file = io.BytesIO()
        super().__init__(self._file, 5)
        self._codec, self._owner = codec, owner
        self.makers: set[Named] = set()  # of the classes in the value
        self._simple = {kind: maker for kind, maker in codec.simple.items() if kind is not type(owner) and kind not in UNKNOWN}
        self._exposed: list[object] = []  # the objects whose __dict__ has a further reference
        self._may_not_load = False
        self._rows: set[int] = set()
        self.growing: list[Any] = []  # the values that a mere lookup can add to: a defaultdict, or by a cached_property

    def write(self, value: object) -> bytes:
        try:
            self.dump(value)
        except (RecursionError, pickle.PicklingError) as error:
            raise ValueError(f"a value cannot be replicated: {error}. Link long chains of objects by keys") from None
        if self._exposed and self._owner is not None:
            self._check_dicts()
        try:
            if self._may_not_load:
                self._check_keys(self._codec.load(self._file.getvalue(), self._owner))
        except Exception as error:
            if any(frame.f_code.co_name == "__hash__" for frame, _ in traceback.walk_tb(error.__traceback__)):
                raise ValueError("a value cannot be replicated, because an object that is hashed by its attributes is in a set "
                                 f"or dict to which they lead back. Link such objects by keys. A load raises {error!r}") from None
            raise ValueError(f"a value cannot be replicated, because its copy fails: {error!r}") from None
        return self._file.getvalue()

    def attributes_of(self, value: Any) -> Any:
        """Works as state_of(). It returns the __dict__ itself only if nothing else refers to that."""
        if hasattr(value, "__dict__") and sys.getrefcount(value.__dict__) > 2 and not has_own(type(value), "__getstate__"):
            self._exposed.append(value)
        elif type(value) in self._codec.with_dict and value is not self._owner:
            return value.__dict__
        return state_of(value)

    def _check_dicts(self) -> None:
        """A load gives each object a new __dict__, so only this member would share one."""
        seen = set(getattr(self.memo, "copy")())
        for each in self._exposed:
            if id(vars(each)) in seen:
                raise TypeError(f"vars() of a {type(each).__name__} cannot be replicated as a value; keep the object, or a copy")
            seen.add(id(vars(each)))

    def write_with_rows(self, value: object, candidates: Iterable[Any]) -> bytes:
        """Raises SharedRow."""
        rows: list[Named] = []
        memo: dict[int, tuple[int, object]] = {}
        for table in {id(each): each for each in candidates if type(each) in (dict, list) and len(each) >= ROWS_MIN}.values():
            items, keys = (table.values(), list(table)) if type(table) is dict else (table, None)
            kind = type(next(iter(items)))
            if kind in self._codec.simple and {kind}.issuperset(map(type, items)):
                expected = len(self._rows) + len(items)
                self._rows.update(map(id, items))
                if len(self._rows) != expected or id(self._owner) in self._rows:
                    raise SharedRow
                self._simple.pop(kind, None)
                self._file.write((pickle.EMPTY_LIST if keys is None else pickle.EMPTY_DICT) + pickle.MEMOIZE + pickle.POP)
                memo[id(table)] = len(memo), table
                names = [name for name in sorted(UNKNOWN.get(kind, ())) if any(name in vars(each) for each in items)]
                maker = marked(self._codec.makers[kind], *names)
                rows.append(Named("rows", table, *maker.parts[1:], list(map(vars, items)), keys))
        self.memo = memo
        return self.write((*rows, value) if rows else value)

    def _check_keys(self, copy: object) -> None:
        waiting, seen = [copy], {id(self._owner)}
        for each in waiting:
            if type(each) in self._codec.names and id(each) not in seen:
                seen.add(id(each))
                waiting += gc.get_referents(each)
                if isinstance(each, (set, frozenset, dict)) and not all(key in each for key in each):
                    raise ValueError("a set or dict would not find its keys, because their hash changes")

    def reducer_override(self, value: Any) -> Any:
        if (maker := self._simple.get(kind := type(value))) is not None and sys.getrefcount(value.__dict__) <= 2:
            return maker, (), value.__dict__
        if value is self._owner:
            return named, ("self",)
        if kind in self._codec.makers:
            return self._reduce_listed(value, kind)
        if kind is collections.defaultdict:
            self.growing.append(value)
        if kind is collections.Counter:  # Its own way fails for a cycle.
            return kind, (), vars(value) or None, None, iter(value.items())
        if kind in self._codec.names or value is named:
            return NotImplemented
        if kind is Named:
            if value is not SET_STATE:
                self.makers.add(value)
            return named, value.parts
        if isinstance(value, type) and value in self._codec.names:
            self.makers.update([self._codec.makers[value]] if value in self._codec.makers else [])
            return named, ("type", self._codec.names[value])
        if kind is zoneinfo.ZoneInfo and value.key is not None:
            return named, ("zone", value.key)
        if self._owner is None and isinstance(value, (KeysView, ValuesView, ItemsView)):
            return list, (list(value),)
        kind = value if isinstance(value, type) else kind
        advice = ", or list it in the option types" if can_be_listed(kind) else " in its place, such as a tuple, list or str"
        raise TypeError(f"the class {kind.__name__} cannot be replicated; use plain values{advice}")

    def _reduce_listed(self, value: Any, kind: Any) -> Any:
        codec, maker = self._codec, self._codec.makers[kind]
        if id(value) in self._rows:
            raise SharedRow
        if isinstance(value, enum.Enum):
            self.makers.add(maker)
            return named, ("enum", codec.names[kind], value.value, *names_of(value))
        if isinstance(value, tuple):
            if getattr(value, "__dict__", None):
                raise TypeError(f"a {kind.__name__} with attributes of its own cannot be replicated; use a plain class")
            return maker, tuple(value)
        if self._owner is not None and (name := codec.constant_names.get(id(value))):
            if (data := codec.dump(value)) == codec.constants[name][1]:
                return named, ("constant", name, data)
        if cached_properties(kind):
            self.growing.append(value)
        state = self.attributes_of(value)
        if kind in UNKNOWN and (extras := extras_of(value)):
            maker = marked(maker, *extras)
            if type(state) is dict and not extras.keys() <= state.keys():  # __getstate__ cannot know them.
                state = state | extras
        # An object can be in a set that it refers to. Its hash is then needed before it has its attributes.
        if kind.__hash__ not in (None, object.__hash__) and not self._may_not_load:
            self._may_not_load = type(state) is not dict or not codec.leaves.issuperset(map(type, state.values()))
        return (maker, (), state) + (() if kind in codec.with_dict else (None, None, SET_STATE))


class Reader(PlainReader):
    def __init__(self, codec: Codec, data: bytes, owner: object) -> None:
        super().__init__(io.BytesIO(data))
        self.codec, self._owner, self._has_rows = codec, owner, False
        self._changed: list[tuple[object, tuple[str, ...]]] = []

    def find_class(self, module: str, name: str) -> Any:
        return self.named if (module, name) == ("decree._values", "named") else super().find_class(module, name)

    def named(self, what: str, *parts: Any) -> Any:
        match what:
            case "self": return self._owner
            case "type": return self.kind(*parts)
            case "new": return self.maker(*parts)
            case "tuple": return self.tuple_maker(*parts)
            case "set": return set_state
            case "enum": return self.member(*parts)
            case "rows": return self.fill(*parts)
            case "zone": return zoneinfo.ZoneInfo(*parts)
            case "constant": return self.codec.constant_for(parts[0], self.codec.load(parts[1]))
        raise VersionError("the value is of a later release of decree")

    def kind(self, name: str) -> Any:
        if name not in self.codec.kinds:
            raise VersionError(f"it needs the class {name.removeprefix('class:')}, which the option types lacks here")
        return self.codec.kinds[name]

    def member(self, kind_name: str, value: object, name: str | None = None, unnamed_bits: int = 0) -> Any:
        kind = self.kind(kind_name)
        if name is None:
            return kind(value)
        names = [each for each in name.split("|") if each] if issubclass(kind, enum.Flag) else [name]
        if missing := [each for each in names if each not in kind.__members__]:
            raise VersionError(f"it needs the enum member {kind.__name__}.{missing[0]}")
        if issubclass(kind, enum.Flag):
            return kind(functools.reduce(operator.or_, (kind[each].value for each in names), unnamed_bits))
        return kind[name]

    def tuple_maker(self, name: str, saved: tuple[str, ...]) -> Callable[..., Any]:
        def by_name(*items: object) -> Any:
            if not issubclass(kind, tuple):
                set_state(value := self.maker(name, saved)(), dict(zip(saved, items)))
                return value
            if lost := [each for each in saved if each not in fields]:
                raise VersionError(f"the state has {kind.__name__}.{lost[0]}, which the named tuple lacks. Add that field, or "
                                   "make the class a dataclass, which keeps it")
            values = kind._field_defaults | dict(zip(saved, items))
            if missing := [each for each in fields if each not in values]:
                raise VersionError(f"the state lacks {kind.__name__}.{missing[0]}. Give that field a default")
            return kind._make(values[each] for each in fields)

        fields = fields_of(kind := self.kind(name))
        if saved != fields or not issubclass(kind, tuple):
            return by_name
        return lambda *items: tuple.__new__(kind, items)

    def maker(self, name: str, saved: tuple[str, ...]) -> Callable[..., Any]:
        def changed() -> Any:
            self._changed.append((value := object.__new__(kind), saved))
            return value

        fields = fields_of(kind := self.kind(name))
        if dataclasses.is_dataclass(kind) and (names := {each.removeprefix(MARK) for each in saved}.difference(fields)):
            learn(kind, names)
        if not set(fields).issubset(saved):
            return changed
        return functools.partial(object.__new__, kind)

    def fill(self, table: Any, name: str, saved: tuple[str, ...], dicts: list[Any], keys: list[Any] | None) -> object:
        items = list(itertools.starmap(self.maker(name, saved), itertools.repeat((), len(dicts))))
        is_plain = self.kind(name) in self.codec.with_dict
        any(map(object.__setattr__, items, itertools.repeat("__dict__"), dicts) if is_plain else map(set_state, items, dicts))
        table.extend(items) if keys is None else table.update(zip(keys, items))
        self._has_rows = True
        return table

    def finish(self, result: Any) -> Any:
        for value, saved in self._changed:
            adopt(value, saved)
        return result[-1] if self._has_rows else result

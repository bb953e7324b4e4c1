# SPDX-License-Identifier: MIT
"""Encodes Python values as bytes, and decodes them. Decoding imports nothing, and calls no code that the bytes could name.

The bytes are JSON in UTF-8. null, booleans, numbers and strings stand for themselves. Any other value is an array of the
name of its type and its parts: ["list", 1, 2], ["dict", key, value, ...]. The classes that the program has listed have the
names "class:NAME". Mutable values get numbers as they begin, from 0, and ["ref", N] repeats one. So two names for one
list are still that after a load, as they are at a member that has never loaded.

The parts of the other types: the text in TEXTS; maxlen and then the items of a deque; the name of the factory or null, and
then the keys and values of a defaultdict; the bytes of a bytearray; the value of an enum; the items of a named tuple; the
dict of attributes of another class, or what its __getstate__ returns if it has __setstate__. Commit 6e11e43a is the first
that writes these bytes.

Further parts, which release 0.3.0 ignores, keep a meaning when the program changes. After the value of an enum comes its name;
for a Flag, the names of its bits with "|" between them, and the bits that have no name. In a state, the attributes of a
constant of the program are followed by its name. Commit 5d60385f is the first that writes these parts.

Values that those forms would change have the forms of _exact.py.
"""
import base64
import collections
import contextlib
import dataclasses
import datetime
import decimal
import enum
import functools
import hashlib
import itertools
import json
import operator
import re
import types
import uuid
from collections.abc import Callable, Iterable, Iterator, ItemsView, KeysView, ValuesView
from typing import Any

from . import _exact
from ._errors import Unknown
from ._fields import Changes, fields_of, mentions

DEPTH_MAX = 100
DECODER = json.JSONDecoder()
ENCODER = json.JSONEncoder(ensure_ascii=False, check_circular=False, separators=(",", ":"))
PLAIN_CALL = re.compile(rb'\["tuple","(\w+)","(\w+)",(\["tuple"[^\[\]{\x80-\xff]*+\]),\["dict"\],null\]')
SCALARS = {type(None), bool, int, float, str}
TEXTS: dict[type, tuple[Callable[[Any], str], Callable[[str], Any]]] = {
    # Integers beyond 64 bits are written in hex, because each interpreter has its own limit for decimal digits.
    int: (hex, lambda text: int(text, 16)),
    bytes: (lambda value: base64.b64encode(value).decode(), base64.b64decode),
    # The exponent always gets a capital E, whatever the decimal context says.
    decimal.Decimal: (lambda value: str(value).replace("e", "E"), decimal.Decimal),
    uuid.UUID: (str, uuid.UUID),
    datetime.date: (str, datetime.date.fromisoformat),
    datetime.time: (str, datetime.time.fromisoformat),
    datetime.datetime: (str, datetime.datetime.fromisoformat),
    datetime.timedelta: (lambda value: str(value // value.resolution), lambda text: datetime.timedelta(microseconds=int(text))),
}
UNNUMBERED = (tuple, frozenset, enum.Enum)
MAPPINGS = (dict, collections.OrderedDict, collections.Counter, collections.defaultdict)
BUILT_IN = {kind.__name__: kind
            for kind in (*TEXTS, *MAPPINGS, float, str, list, tuple, set, frozenset, bytearray, collections.deque)}


def as_dict(state: Any) -> dict[str, Any]:
    """Returns a copy of a result of __getstate__. For a class with __slots__, that is a pair of dicts."""
    return {**(state[0] or {}), **(state[1] or {})} if isinstance(state, tuple) else {**(state or {})}


def all_attributes(value: object) -> dict[str, Any]:
    return as_dict(getattr(object, "__getstate__")(value))


def attributes_of(value: Any) -> Any:
    """Returns what is saved of an object."""
    return value.__getstate__() if hasattr(value, "__setstate__") else as_dict(value.__getstate__())


def has_nan(key: Any) -> bool:
    if isinstance(key, (tuple, frozenset)):
        return any(map(has_nan, key))
    return key != key if type(key) is float else type(key) is decimal.Decimal and key.is_nan()


def is_named_tuple(kind: type) -> bool:
    return issubclass(kind, tuple) and hasattr(kind, "_make")


def can_be_listed(kind: Any) -> bool:
    return isinstance(kind, type) and (issubclass(kind, enum.Enum) or is_named_tuple(kind) or kind.__new__ is object.__new__)


def names_of(member: enum.Enum) -> list[Any]:
    if not isinstance(member, enum.Flag):
        return [member.name] if type(member).__members__.get(member.name) is member else []
    bits = [each for each in type(member) if each.value & member.value]
    return ["|".join(str(each.name) for each in bits), member.value - sum(each.value for each in bits)]


def member_of(kind: Any, value: object, name: str | None = None, unnamed_bits: int = 0) -> Any:
    if name is None:
        return build(kind, kind, value)
    names = [each for each in name.split("|") if each] if issubclass(kind, enum.Flag) else [name]
    for each in names:
        if each not in kind.__members__:
            raise Unknown(f"another member has another version of the class {kind.__name__}, with {each}; upgrade this program",
                          f"the enum member {kind.__name__}.{each}")
    if issubclass(kind, enum.Flag):
        return build(kind, kind, functools.reduce(operator.or_, (kind[each].value for each in names), unnamed_bits))
    return kind[name]


def add_new_fields(value: Any) -> None:
    """Sets the fields that the dataclass has gained since the value was encoded to their defaults."""
    for field in dataclasses.fields(value):
        if field.default_factory is not dataclasses.MISSING and not hasattr(value, field.name):
            object.__setattr__(value, field.name, field.default_factory())
        elif field.default is not dataclasses.MISSING and not hasattr(value, field.name):
            object.__setattr__(value, field.name, field.default)


def are_plain(values: Iterable[Any]) -> bool:
    """Returns True if each value stands for itself in JSON."""
    for each in values:
        if type(each) not in SCALARS or (each.bit_length() > 64 if type(each) is int else each != each):
            return False
    return True


def dump(tree: Any) -> bytes:
    return ENCODER.encode(tree).encode(errors="surrogatepass")


def replace_attributes(value: object, attributes: dict[str, Any], old: Iterable[str] | None = None) -> None:
    for name in all_attributes(value) if old is None else old:  # All are deleted, so that they come back in the given order.
        with contextlib.suppress(AttributeError):
            object.__delattr__(value, name)
    for name, each in attributes.items():
        if isinstance(getattr(type(value), name, None), types.MemberDescriptorType):
            object.__setattr__(value, name, each)
        else:
            vars(value)[name] = each


class Codec:
    def __init__(self, classes: Iterable[type] = ()) -> None:
        self.kinds: dict[str, Any] = dict(BUILT_IN)
        for kind in classes:
            if not can_be_listed(kind):
                raise TypeError(f"types takes plain classes, dataclasses, named tuples and enums, not {kind!r}")
            if self.kinds.setdefault(f"class:{kind.__name__}", kind) is not kind:
                raise TypeError(f"types has two classes named {kind.__name__}")
        self.names = {kind: name for name, kind in self.kinds.items()}
        self._constants: dict[str, tuple[object, bytes]] = {}  # each constant and its encoding at the start, by name
        self._constant_names: dict[int, str] = {}  # the name of each constant, by its id()

    def _plain_bytes(self, value: object) -> bytes:
        with contextlib.suppress(TypeError, ValueError):
            return dump(Writer(self.names, (), takes_views=False).write(value, 0))
        return b""

    def name_constants(self, constants: dict[str, object]) -> None:
        """Registers the program's constants by name.

        A state that refers to one of them still refers to that very object after a load, unless a method has changed it.
        """
        self._constants = {name: (value, self._plain_bytes(value)) for name, value in constants.items()}
        self._constant_names = {id(value): name for name, value in constants.items()}

    def _name_of(self, value: object) -> str | None:
        name = self._constant_names.get(id(value))
        return name if name is not None and self._plain_bytes(value) == self._constants[name][1] else None

    def constant_for(self, name: str, copy: object) -> object:
        """Returns the program's constant with this name, to replace a decoded copy of it. Returns the copy if the constant
        does not fit.

        If objects of the class are compared by their contents, the saved contents win over those that the constant has now.
        """
        constant, first = self._constants.get(name, (None, b""))
        if type(constant) is not type(copy) or self._plain_bytes(constant) != first:
            return copy
        return constant if type(copy).__eq__ is object.__eq__ or self._plain_bytes(copy) == first else copy

    def encode(self, value: object, *known: object, is_state: bool = False) -> bytes:
        """Returns the value as bytes. `known` are objects that the reader has already. Raises TypeError or ValueError.

        The view of a dict becomes a list, except in a state, where it would have to follow its dict.
        """
        writer = Writer(self.names, known, takes_views=not is_state)
        writer.name_of = self._name_of if is_state and self._constants else None
        data = dump(writer.write(value, 0))
        # Check that the bytes can be decoded. The program's classes may fail to read them, which would stop all members for
        # ever.
        if b'["class:' in data:
            try:
                self.decode(data, *known, checks_keys=True)
            except (Unknown, ValueError) as error:
                raise ValueError(f"a value cannot be replicated, because its copy fails: {error.__cause__!r}") from None
        return data

    def copy(self, value: Any) -> Any:
        return value if type(value) in SCALARS else self.decode(self.encode(value))

    def encode_call(self, target: str, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any], fence: object) -> bytes:
        if not keywords and fence is None and are_plain(arguments):  # the same bytes, sooner
            return dump(["tuple", target, name, ["tuple", *arguments], ["dict"], None])
        return self.encode((target, name, arguments, keywords, fence))

    def decode_call(self, call: bytes) -> Any:
        if plain := PLAIN_CALL.fullmatch(call):  # the same value, sooner
            target, name, arguments = plain.groups()
            return target.decode(), name.decode(), tuple(DECODER.decode(arguments.decode())[1:]), {}, None
        return self.decode(call)

    def canonical(self, value: object, *known: object) -> bytes | None:
        """Returns bytes that are equal for equal states in all processes, or None if this state has no such bytes."""
        writer = Digester(self.names, known, takes_views=False)
        data = dump(writer.write(value, 0))
        return None if writer.has_twins else data

    def outline(self, state: Any, owner: object) -> bytes | None:
        with contextlib.suppress(Exception):  # The state may refer to objects that are not complete yet.
            return self.canonical(Digester.attributes(state), owner)
        return None

    def set_state(self, value: Any, state: Any, changes: Changes | None, old: Iterable[str] = ()) -> None:
        """Gives an object its saved state, in place of the attributes `old`."""
        kind, setter = type(value), getattr(value, "__setstate__", None)
        if setter is None:
            if changes is not None:
                changes.check(kind, state)
            replace_attributes(value, state, old)
        elif state is None and kind.__getstate__ is getattr(object, "__getstate__"):  # The object has no attribute.
            return
        elif changes is None or (setter.__module__ == "dataclasses" and kind not in changes.fields):
            setter(state)
        elif setter.__module__ == "dataclasses":
            replace_attributes(value, changes.by_name(kind, state) if type(state) is list else state)
        else:
            self._run_setstate(value, state, changes)

    def _run_setstate(self, value: Any, state: Any, changes: Changes) -> None:
        """Calls the program's __setstate__, and checks what it has made of the saved attributes."""
        kind, setter = type(value), value.__setstate__
        saved = dict(state) if type(state) is dict else {}
        earlier, before = all_attributes(value), self.outline(state, value)
        first = {name: self.outline(each, value) for name, each in earlier.items() if name not in saved}
        setter(state)
        # A new attribute with its value from __init__ is no conversion, unless it takes the place of an old one.
        replaces = any(mentions(setter, name) for name in changes.lost(kind, saved))
        if type(after := attributes_of(value)) is dict and not replaces:
            after = {name: each for name, each in after.items() if name not in first or self.outline(each, value) != first[name]}
        is_converted = self.outline(after, value) != before
        now = all_attributes(value)
        for name in saved if is_converted and type(after) is dict else ():
            is_untouched = now.get(name, self) is earlier.get(name, self) and not mentions(setter, name)
            if is_untouched and self.outline(after.get(name, self), value) != self.outline(saved[name], value):
                if name in state and name in fields_of(kind):
                    raise Unknown(f"{kind.__name__}.__setstate__ does not restore {name}; set it there, or remove it "
                                  "from the saved dict")
        changes.check(kind, now, [name for name in now if is_converted and mentions(setter, name)])
        if is_converted:
            changes.converted.add(kind.__name__)
            changes.check_spelling(kind, [name for name in now if name not in saved and now[name] is not earlier.get(name, self)])
            # An attribute that the class lacks may be a misspelt one, or the old one of a conversion that was left out.
            present = changes.fields[kind][1] if kind in changes.fields else [*now, *saved]
            changes.unused.update(f"{kind.__name__}.{name}" for name in (*now, *saved)
                                  if name not in present and (name in now or not mentions(setter, name)))

    def decode(self, data: bytes, *known: object, checks_keys: bool = False, changes: Changes | None = None) -> Any:
        """Returns the value that encode() has written. Raises Unknown, or ValueError for malformed bytes."""
        try:
            reader = Reader(self, known, changes)
            value = reader.read(DECODER.decode(data.decode(errors="surrogatepass")), 0)
            if checks_keys:
                reader.check_keys()
            return value
        except (Unknown, MemoryError):
            raise
        except Exception as error:
            raise ValueError(f"the bytes are no value of decree.Replicated: {error}") from error


class Writer:
    # Sort keys go only as deep as they must to differ, because they would follow each path through a graph.
    key_depths: tuple[int, ...] = (2, 4, DEPTH_MAX)

    def __init__(self, names: dict[type, str], known: Iterable[object], takes_views: bool) -> None:
        self.names, self.takes_views = names, takes_views
        self.name_of: Callable[[object], str | None] | None = None  # gives the name of a constant
        self.has_twins = False  # True if a set has two items that differ only in their identity.
        # The number of each mutable object written so far, by id(). The entry keeps the object alive, so no id is used twice.
        self.seen = {id(each): (number, each) for number, each in enumerate(known)}
        self.owned: set[int] = set()  # the id() of the __dict__ of each object written so far
        self.sorting: list[int] = []  # the id() of each object whose sort key is being computed now
        self.key_depth = 0
        for each in known:
            self.own_attributes(each)

    def own_attributes(self, value: object) -> None:
        """Records an object's __dict__. Refuses it if something else also refers to it, because decoding would lose that
        sharing."""
        if hasattr(value, "__dict__") and not hasattr(value, "__setstate__"):
            if id(vars(value)) in self.owned or id(vars(value)) in self.seen:
                raise ValueError(f"the __dict__ of a {type(value).__name__} is shared, so it cannot be replicated")
            self.owned.add(id(vars(value)))

    def write(self, value: Any, depth: int) -> Any:
        kind = type(value)
        if kind in SCALARS and (value.bit_length() <= 64 if kind is int else value == value):
            return value
        if id(value) in self.seen:
            return ["ref", self.seen[id(value)][0]]
        if depth > DEPTH_MAX:
            raise ValueError(f"a value is nested more than {DEPTH_MAX} deep")
        if kind is tuple:
            return ["tuple", *self.write_all(value, depth + 1)]
        if id(value) in self.owned:
            raise ValueError("the __dict__ of an object cannot be replicated beside that object; use a copy of it")
        if kind is list or (kind is dict and are_plain(value)):  # the most common values, without the checks below
            self.seen[id(value)] = len(self.seen), value
            parts = value if kind is list else itertools.chain.from_iterable(value.items())
            return [kind.__name__, *self.write_all(parts, depth + 1)]
        if (exact := _exact.parts_of(value)) is not None:
            return [exact[0], *self.write_all(exact[1:], depth + 1)]
        if kind is float:
            return value
        if kind not in self.names and self.takes_views and isinstance(value, (KeysView, ValuesView, ItemsView)):
            return self.write(list(value), depth)
        if kind not in self.names:
            advice = ", or list it in the option types" if can_be_listed(kind) else " in its place, such as a tuple, list or str"
            raise TypeError(f"the class {kind.__name__} cannot be replicated; use plain values{advice}")
        if kind in TEXTS:
            return [self.names[kind], TEXTS[kind][0](value)]
        if not isinstance(value, UNNUMBERED):
            self.seen[id(value)] = len(self.seen), value
        tree = [self.names[kind], *self.write_all(self.parts(value, depth), depth + 1)]
        if isinstance(value, enum.Enum):
            tree += self.write_all(names_of(value), depth + 1)
        elif self.name_of is not None and (name := self.name_of(value)) is not None:
            tree.append(name)
        return tree

    def write_all(self, values: Iterable[Any], depth: int) -> list[Any]:
        return [each if type(each) is str or (type(each) is int and each.bit_length() <= 64) else self.write(each, depth)
                for each in values]

    @staticmethod
    def attributes(state: Any) -> Any:
        return state

    def sort_key(self, value: Any, depth: int) -> str:
        """Describes an item of a set by its contents. repr() would not do, because it may show an address or a set."""
        if id(value) in self.seen:
            return f"#{self.seen[id(value)][0]}"
        if id(value) in self.sorting or depth > DEPTH_MAX:
            return "#"
        if type(value) not in self.names or type(value) in (*TEXTS, float, str):
            return hex(value) if type(value) is int and value.bit_length() > 64 else repr(value)
        if len(self.sorting) >= self.key_depth:
            return "#"
        self.sorting.append(id(value))
        parts = [self.sort_key(part, depth + 1) for part in self.parts(value, depth)]
        self.sorting.pop()
        return f"{type(value).__name__}({', '.join(parts)})"

    def sorted_items(self, items: Iterable[object], depth: int) -> list[object]:
        for self.key_depth in [self.key_depth] if self.sorting else self.key_depths:
            pairs = sorted(((self.sort_key(item, depth + 1), item) for item in items), key=lambda pair: pair[0])
            if self.sorting or len({key for key, _ in pairs}) == len(pairs):
                break
        else:
            self.has_twins = True
        return [item for _, item in pairs]

    def parts(self, value: Any, depth: int) -> Iterable[object]:
        if isinstance(value, enum.Enum):
            return [value.value]
        if isinstance(value, (tuple, dict)) and getattr(value, "__dict__", None):
            raise TypeError(f"a {type(value).__name__} with attributes of its own cannot be replicated; use a plain class")
        if isinstance(value, (set, frozenset, dict)) and any(has_nan(key) for key in value if type(key) is not str):
            raise ValueError("NaN cannot be replicated as a key or in a set, because it does not equal its copy")
        if isinstance(value, (list, tuple)):
            return value
        if isinstance(value, (set, frozenset)):
            return self.sorted_items(value, depth)
        if isinstance(value, collections.deque):
            return [value.maxlen, *value]
        if isinstance(value, bytearray):
            return [bytes(value)]
        if not isinstance(value, dict):
            if not self.sorting:
                self.own_attributes(value)
            return [self.attributes(attributes_of(value))]
        factory = getattr(value, "default_factory", None)
        if factory is not None and factory not in self.names:
            raise TypeError("the factory of a replicated defaultdict must be a class, such as list or int")
        head = [factory and self.names[factory]] if isinstance(value, collections.defaultdict) else []
        return head + [part for item in value.items() for part in item]


class Digester(Writer):
    """Replaces each mutable value by the hash of its contents, and a cycle by its length.

    So it does not count whether two equal values are one object, or in which order attributes were set. A load can change both.
    """

    def __init__(self, names: dict[type, str], known: Iterable[object], takes_views: bool) -> None:
        super().__init__(names, known, takes_views)
        self._hashes: dict[int, int | str] = {}  # by id(); the depth of a value until it is complete

    @staticmethod
    def attributes(state: Any) -> Any:
        return {name: state[name] for name in sorted(state, key=ascii)} if type(state) is dict else state

    def write(self, value: Any, depth: int) -> Any:
        if type(value) in SCALARS or type(value) is tuple:
            return Writer.write(self, value, depth)
        if (known := self._hashes.get(id(value))) is not None:
            return [depth - known if isinstance(known, int) else known]
        if not isinstance(value, UNNUMBERED):
            self._hashes[id(value)] = depth
        tree = Writer.write(self, value, depth)
        if isinstance(value, (set, frozenset)):
            tree.sort(key=ascii)
        if id(value) not in self.seen:
            self._hashes.pop(id(value), None)
            return tree
        text = ascii(tree)
        self._hashes[id(value)] = text if len(text) < 32 else hashlib.blake2b(text.encode(), digest_size=16).hexdigest()
        return [self._hashes[id(value)]]


def build(kind: type, function: Callable[..., Any], *arguments: object) -> Any:
    """Calls a function that rebuilds a value of the class `kind`, and turns its exception into Unknown.

    The member that wrote the bytes has checked that it can decode them. So a failure here means that it has another version
    of the class. Skipping its call as malformed would be wrong.
    """
    try:
        return function(*arguments)
    except (MemoryError, Unknown):
        raise
    except Exception as error:
        raise Unknown(f"another member has another version of the class {kind.__name__}; upgrade this program",
                      f"another version of the class {kind.__name__}") from error


class Reader:
    def __init__(self, codec: Codec, known: Iterable[object], changes: Changes | None) -> None:
        self.codec, self.kinds, self.changes = codec, codec.kinds, changes
        self.seen = list(known)
        self.keyed: list[tuple[Any, int]] = []  # each set and dict, with the number of keys that it was given

    def check_keys(self) -> None:
        """Checks that each decoded set and dict finds its keys.

        The hash of an object can change after it has become a key, for example if it refers to its own set.
        """
        if any(len(each) != count or not all(key in each for key in each) for each, count in self.keyed):
            raise ValueError("a set or dict would not find its keys, because their hash changes")

    def kind(self, name: str) -> Any:
        if name not in self.kinds and name.startswith("class:"):
            name = name.removeprefix("class:")
            needed = f"the class {name}, which the option types lacks here"
            raise Unknown(f"another member uses {needed}", needed, unlisted=name)
        return self.kinds[name]

    def read(self, tree: Any, depth: int) -> Any:
        if type(tree) in SCALARS:
            return tree
        if type(tree) is not list or depth > DEPTH_MAX + 1:
            raise ValueError("a part is malformed")
        if tree[0] == "ref":
            return self.seen[tree[1]]
        if tree[0] == "tuple":
            return tuple([part if type(part) in SCALARS else self.read(part, depth + 1) for part in tree[1:]])
        parts = (self.read(part, depth + 1) for part in tree[1:])
        if tree[0] in ("dict", "list"):
            value: Any = self.kinds[tree[0]]()
            self.seen.append(value)
            return self.fill(value, parts, tree) if len(tree) > 1 else value
        if tree[0] in _exact.READERS:
            try:
                return _exact.READERS[tree[0]](*parts)
            except _exact.MissingZone as error:
                raise Unknown(str(error)) from error
        kind = self.kind(tree[0])
        if kind in TEXTS:
            return TEXTS[kind][1](tree[1])
        if issubclass(kind, enum.Enum):
            return member_of(kind, *parts)
        if is_named_tuple(kind):
            if self.changes is not None and kind in self.changes.fields:
                named = kind._field_defaults | self.changes.by_name(kind, list(parts))
                return build(kind, kind._make, (named[name] for name in kind._fields))
            return build(kind, kind._make, list(parts))
        if kind is frozenset:
            self.keyed.append((frozenset(parts), len(tree) - 1))
            return self.keyed[-1][0]
        if kind is collections.deque:
            value = kind(maxlen=next(parts))
        elif kind is collections.defaultdict:
            value = kind(tree[1] and self.kind(tree[1]))
            next(parts)
        else:
            value = kind() if kind.__name__ == tree[0] else object.__new__(kind)
        number = len(self.seen)
        self.seen.append(value)
        if kind.__name__ == tree[0]:
            return self.fill(value, parts, tree)
        state = next(parts) if hasattr(value, "__setstate__") else dict(next(parts).items())
        build(kind, self.codec.set_state, value, state, self.changes)
        if dataclasses.is_dataclass(kind):
            build(kind, add_new_fields, value)
        if len(tree) > 2:
            value = self.seen[number] = self.codec.constant_for(tree[2], value)
        return value

    def fill(self, value: Any, parts: Iterator[Any], tree: list[Any]) -> Any:
        if isinstance(value, dict):
            for key in parts:
                value[key] = next(parts)
            self.keyed.append((value, (len(tree) - 1) // 2))
        elif type(value) is set:
            value.update(parts)
            self.keyed.append((value, len(tree) - 1))
        else:
            value.extend(bytes.__bytes__(next(parts)) if type(value) is bytearray else parts)
        return value

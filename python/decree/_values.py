# SPDX-License-Identifier: MIT
"""Values as bytes. Reading them imports nothing and calls no code that the bytes could name.

The bytes are JSON in UTF-8. null, booleans, numbers and strings stand for themselves. Any other value is an array of the
name of its type and its parts: ["list", 1, 2], ["dict", key, value, ...]. The classes that the program has listed have the
names "class:NAME". Mutable values get numbers as they begin, from 0, and ["ref", N] repeats one. So two names for one
list are still that after a load, as they are at a member that has never loaded.

The parts of the other types: the text in TEXTS; maxlen and then the items of a deque; the name of the factory or null, and
then the keys and values of a defaultdict; the bytes of a bytearray; the value of an enum; the items of a named tuple; the
dict of attributes of another class, or what its __getstate__ returns if it has __setstate__. Commit 6e11e43a is the first
that writes these bytes.
"""
import base64
import collections
import datetime
import decimal
import enum
import json
import types
import uuid
from collections.abc import Callable, Iterable, ItemsView, KeysView, ValuesView
from typing import Any

DEPTH_MAX = 100
SCALARS = {type(None), bool, int, float, str}
TEXTS: dict[type, tuple[Callable[[Any], str], Callable[[str], Any]]] = {
    int: (hex, lambda text: int(text, 16)),  # beyond 64 bits, since each interpreter has its own limit for decimal digits
    bytes: (lambda value: base64.b64encode(value).decode(), base64.b64decode),
    decimal.Decimal: (str, decimal.Decimal),
    uuid.UUID: (str, uuid.UUID),
    datetime.date: (str, datetime.date.fromisoformat),
    datetime.time: (str, datetime.time.fromisoformat),
    datetime.datetime: (str, datetime.datetime.fromisoformat),
    datetime.timedelta: (lambda value: str(value // value.resolution), lambda text: datetime.timedelta(microseconds=int(text))),
}
MAPPINGS = (dict, collections.OrderedDict, collections.Counter, collections.defaultdict)
BUILT_IN = {kind.__name__: kind
            for kind in (*TEXTS, *MAPPINGS, float, str, list, tuple, set, frozenset, bytearray, collections.deque)}


class Unknown(Exception):
    """The bytes are well-formed, but need a class, method or field that this program lacks."""


def attributes_of(value: Any) -> Any:
    state = value.__getstate__()
    if hasattr(value, "__setstate__"):
        return state
    parts = state if isinstance(state, tuple) else (state,)  # The second part has the slots.
    return {name: each for part in parts for name, each in (part or {}).items()}


def set_attributes(value: Any, state: Any) -> None:
    if hasattr(value, "__setstate__"):
        value.__setstate__(state)
        return
    for name, each in state.items():
        if isinstance(getattr(type(value), name, None), types.MemberDescriptorType):
            object.__setattr__(value, name, each)
        else:
            vars(value)[name] = each


class Codec:
    def __init__(self, classes: Iterable[type] = ()) -> None:
        self.kinds: dict[str, Any] = dict(BUILT_IN)
        for kind in classes:
            if not isinstance(kind, type) or not (issubclass(kind, enum.Enum) or hasattr(kind, "_make")
                                                  or kind.__new__ is object.__new__):
                raise TypeError(f"types takes plain classes, dataclasses, named tuples and enums, not {kind!r}")
            if self.kinds.setdefault(f"class:{kind.__name__}", kind) is not kind:
                raise TypeError(f"types has two classes named {kind.__name__}")
        self.names = {kind: name for name, kind in self.kinds.items()}

    def encode(self, value: object, *known: object) -> bytes:
        """known are objects that the reader has already. Raises TypeError or ValueError."""
        tree = Writer(self.names, known).write(value, 0)
        data = json.dumps(tree, ensure_ascii=False, check_circular=False, separators=(",", ":")).encode(errors="surrogatepass")
        if b'["class:' in data:  # The program's classes may fail to read it, and such bytes would stop all members for ever.
            try:
                self.decode(data, *known)
            except (Unknown, ValueError) as error:
                raise ValueError(f"a value cannot be replicated, because its copy fails: {error.__cause__!r}") from None
        return data

    def decode(self, data: bytes, *known: object) -> Any:
        """Raises Unknown, or ValueError for malformed bytes."""
        try:
            return Reader(self.kinds, known).read(json.loads(data.decode(errors="surrogatepass")), 0)
        except (Unknown, MemoryError):
            raise
        except Exception as error:
            raise ValueError(f"the bytes are no value of decree.Replicated: {error}") from error


class Writer:
    def __init__(self, names: dict[type, str], known: Iterable[object]) -> None:
        self.names = names
        self.seen = {id(each): (number, each) for number, each in enumerate(known)}  # It keeps them alive, so no id comes twice.

    def write(self, value: Any, depth: int) -> Any:
        kind = type(value)
        if kind in SCALARS and (kind is not int or value.bit_length() <= 64):
            return value
        if id(value) in self.seen:
            return ["ref", self.seen[id(value)][0]]
        if depth > DEPTH_MAX:
            raise ValueError(f"a value is nested more than {DEPTH_MAX} deep")
        if kind not in self.names and isinstance(value, (KeysView, ValuesView, ItemsView)):
            return self.write(list(value), depth)
        if kind not in self.names:
            raise TypeError(f"the class {kind.__name__} cannot be replicated; use plain values, or list it in the option types")
        if kind in TEXTS:
            return [self.names[kind], TEXTS[kind][0](value)]
        if not isinstance(value, (tuple, frozenset, enum.Enum)):
            self.seen[id(value)] = len(self.seen), value
        return [self.names[kind], *[self.write(part, depth + 1) for part in self.parts(value)]]

    def parts(self, value: Any) -> Iterable[object]:
        if isinstance(value, enum.Enum):
            return [value.value]
        if isinstance(value, (list, tuple)):
            return value
        if isinstance(value, (set, frozenset)):
            return sorted(value, key=repr)
        if isinstance(value, collections.deque):
            return [value.maxlen, *value]
        if isinstance(value, bytearray):
            return [bytes(value)]
        if not isinstance(value, dict):
            return [attributes_of(value)]
        factory = getattr(value, "default_factory", None)
        if factory is not None and factory not in self.names:
            raise TypeError("the factory of a replicated defaultdict must be a class, such as list or int")
        head = [factory and self.names[factory]] if isinstance(value, collections.defaultdict) else []
        return head + [part for item in value.items() for part in item]


def build(kind: type, function: Callable[..., Any], *arguments: object) -> Any:
    """The writer has read its own bytes. So it has another version of the class, and to skip its call would be wrong."""
    try:
        return function(*arguments)
    except MemoryError:
        raise
    except Exception as error:
        raise Unknown(f"another member has another version of the class {kind.__name__}; upgrade this program") from error


class Reader:
    def __init__(self, kinds: dict[str, Any], known: Iterable[object]) -> None:
        self.kinds = kinds
        self.seen = list(known)

    def kind(self, name: str) -> Any:
        if name not in self.kinds and name.startswith("class:"):
            raise Unknown(f"another member uses the class {name.removeprefix('class:')}, which the option types lacks here")
        return self.kinds[name]

    def read(self, tree: Any, depth: int) -> Any:
        if type(tree) in SCALARS:
            return tree
        if type(tree) is not list or depth > DEPTH_MAX + 1:
            raise ValueError("a part is malformed")
        if tree[0] == "ref":
            return self.seen[tree[1]]
        kind = self.kind(tree[0])
        parts = (self.read(part, depth + 1) for part in tree[1:])
        if kind in TEXTS:
            return TEXTS[kind][1](tree[1])
        if issubclass(kind, enum.Enum):
            return build(kind, kind, next(parts))
        if hasattr(kind, "_make"):
            return build(kind, kind._make, list(parts))
        if kind in (tuple, frozenset):
            return kind(parts)
        if kind is collections.deque:
            value = kind(maxlen=next(parts))
        elif kind is collections.defaultdict:
            value = kind(tree[1] and self.kind(tree[1]))
            next(parts)
        else:
            value = kind() if kind.__name__ == tree[0] else object.__new__(kind)
        self.seen.append(value)
        if kind in MAPPINGS:
            for key in parts:
                value[key] = next(parts)
        elif kind is set:
            value.update(parts)
        elif kind.__name__ == tree[0]:
            value.extend(bytes.__bytes__(next(parts)) if kind is bytearray else parts)
        else:
            state = next(parts)
            build(kind, set_attributes, value, state if hasattr(value, "__setstate__") else dict(state.items()))
        return value

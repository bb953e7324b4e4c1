# SPDX-License-Identifier: MIT
"""Notices effects that would stay at one member: those of a read on the state, and those of a call outside the state.

This runs around each read and call, so it looks at a bounded number of values. Of a larger container it sees only the length.
"""
import collections
import functools
import gc
import itertools
import operator
import random
from collections.abc import Callable, Container
from typing import Any

from ._values import BUILT_IN, MAPPINGS, all_attributes, attributes_of, replace_attributes

VALUES_MAX = 200
CONTAINERS = (*MAPPINGS, list, set, collections.deque, bytearray, tuple, frozenset)
GENERATORS = (itertools.count, random.Random)


def parts_of(value: Any) -> list[Any]:
    if isinstance(value, GENERATORS):
        return [hash(value.getstate()) if type(value) is random.Random else repr(value)]
    value = value if isinstance(value, CONTAINERS) else all_attributes(value)
    return [*value, *value.values()] if isinstance(value, dict) else list(value)


def is_same(one: list[Any], other: list[Any]) -> bool:
    """Compares without calling any __eq__ of the program."""
    return len(one) == len(other) and (all(map(operator.is_, one, other)) or all(
        a is b or (type(a) is type(b) and type(a) in (int, float, str) and a == b) for a, b in zip(one, other)))


class Snapshot:
    """Shallow copies of named variables, and of the containers and the objects of `classes` that they reach."""

    def __init__(self, variables: Callable[[], dict[str, Any]], classes: set[type], limit: int, skipped: Container[int]) -> None:
        self._variables, self._values = variables, variables()
        self.copies: list[tuple[str, Any, list[Any] | int]] = []
        waiting, seen, kinds = list(self._values.items()), set(), {*classes, *CONTAINERS, *GENERATORS}
        for name, value in waiting:
            if type(value) not in kinds or id(value) in seen or id(value) in skipped:
                continue
            seen.add(id(value))
            if isinstance(value, CONTAINERS) and len(value) > limit:
                self.copies.append((name, value, len(value)))
            elif not has_own_state(value):
                self.copies.append((name, value, parts := parts_of(value)))
                waiting += [(name, part) for part in parts] if len(waiting) < len(self._values) + limit else []

    def changed(self, undoes: bool = False) -> list[str]:
        """Returns the names of the variables that have changed, or whose contents have. It can undo the latter."""
        old, new = self._values, self._variables()
        names = [] if is_same(parts_of(old), parts_of(new)) else [
            name for name in old | new if not is_same([old.get(name, self)], [new.get(name, self)])]
        for name, value, parts in self.copies:
            if len(value) != parts if isinstance(parts, int) else not is_same(parts, parts_of(value)):
                names.append(name)
                if undoes:
                    restore(value, parts)
        return sorted(set(names))


def has_own_state(value: Any) -> bool:
    """Returns True if the program's __getstate__ may leave attributes out, such as a cache."""
    return getattr(type(value).__getstate__, "__module__", None) not in (None, "dataclasses", "random")


def restore(value: Any, parts: list[Any] | int) -> None:
    if isinstance(parts, int):
        while isinstance(value, dict) and len(value) > parts:
            value.popitem()
    elif type(value) in BUILT_IN.values():
        fill = value.update if hasattr(value, "update") else value.extend
        value.clear()
        fill(dict(zip(parts, parts[len(parts) // 2:])) if isinstance(value, dict) else parts)
    elif not isinstance(value, CONTAINERS + GENERATORS):
        replace_attributes(value, dict(zip(parts, parts[len(parts) // 2:])))


def reachable(root: object, kinds: set[type]) -> dict[int, Any]:
    """Returns the values of these types that root reaches, by id()."""
    found: dict[int, Any] = {}
    level = {id(root): root}
    while level:
        found |= level
        level = {id(each): each for each in gc.get_referents(*level.values()) if type(each) in kinds and id(each) not in found}
    return found


@functools.lru_cache(1024)
def cached_properties(kind: type) -> set[str]:
    return {name for base in kind.__mro__ for name, each in vars(base).items() if isinstance(each, functools.cached_property)}


class ReadGuard:
    """Takes back what reads do to a state. It is valid until the next call or load."""

    def __init__(self, target: object, classes: set[type], limit: int, nests_defaultdicts: bool) -> None:
        self._target, self._attributes = target, all_attributes(target)
        saved = attributes_of(target)
        self._saved = (saved if isinstance(saved, dict) else ()) if has_own_state(target) else None
        self._snapshot = Snapshot(self._saved_attributes, classes, limit, [id(target)])
        # A mere lookup adds to a defaultdict, or stores a cached_property. These are found in a state of any size.
        caching = {kind: names for kind in (*classes, type(target)) if (names := cached_properties(kind))}
        is_needed = nests_defaultdicts or classes & caching.keys()
        near = [target, *(value for _, value, _ in self._snapshot.copies)]
        values = reachable(target, {*CONTAINERS, *classes}).values() if is_needed else near
        self._owners = [each for each in values if type(each) is collections.defaultdict or type(each) in caching]
        self._tables = [each if isinstance(each, dict) else vars(each) for each in self._owners]
        self._sizes = list(map(len, self._tables))

    def _saved_attributes(self) -> dict[str, Any]:
        return {name: each for name, each in all_attributes(self._target).items() if self._saved is None or name in self._saved}

    def changed(self) -> list[str]:
        """Takes back what lookups have added, and returns the attributes that were changed otherwise."""
        for index in itertools.compress(itertools.count(), map(operator.ne, map(len, self._tables), self._sizes)):
            owner, table = self._owners[index], self._tables[index]
            for key in list(itertools.islice(reversed(table), max(0, len(table) - self._sizes[index]))):
                is_default = owner is table and (type(table[key]) not in BUILT_IN.values() or not table[key])
                if is_default or key in cached_properties(owner.__class__):
                    del table[key]
        return self._snapshot.changed()

    def undo(self) -> bool:
        """Returns False if a change remains, because its container was too large for a copy."""
        self._snapshot.changed(undoes=True)
        replace_attributes(self._target, self._attributes)
        return not self._snapshot.changed()

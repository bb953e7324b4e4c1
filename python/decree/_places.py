# SPDX-License-Identifier: MIT
"""Compares two values place by place, for their unknown fields (_unknown.py). A place is an attribute, a key or an index."""
import collections
import dataclasses
import functools
from collections.abc import Callable, Iterator
from typing import Any

from ._errors import VersionError
from ._unknown import UNKNOWN, extras_of
from ._values import Codec, all_attributes, state_of


class Places:
    """Remembers which object is at each place of a value now. If that is a state, `root` is its object."""

    def __init__(self, codec: Codec, root: object) -> None:
        self.root, self.objects = root, {id(root): root}
        self.parts: dict[int, dict[Any, Any]] = {}  # by the id() of an object: its places, without those of plain leaves
        waiting, leaves = [root], codec.leaves
        for each in waiting:
            if type(each) in codec.with_dict and leaves.issuperset(map(type, each.__dict__.values())):
                continue  # This is the most frequent case.
            if parts := {place: part for place, part in self._items_of(codec, each) if type(part) not in leaves}:
                self.parts[id(each)] = parts
                for part in parts.values():
                    if id(part) not in self.objects:
                        self.objects[id(part)] = part
                        waiting.append(part)

    def _items_of(self, codec: Codec, value: Any) -> Any:
        if isinstance(value, (list, tuple, collections.deque)):
            return enumerate(value)
        if isinstance(value, (set, frozenset)):
            return zip(value, value)
        if isinstance(value, dict):
            return [*value.items(), *(((Places, key), key) for key in value if type(key) not in codec.leaves)]
        if value is not self.root and type(value) not in codec.makers:
            return ()
        return state.items() if type(state := state_of(value)) is dict else enumerate([state])

    def replaced_in(self, later: "Places") -> Iterator[tuple[Any, Any]]:
        """Yields each object that is gone, with the new object that has its place. Their parts are compared too."""
        pairs = [(self.root, later.root), *((self.objects[key],) * 2 for key in self.parts.keys() & later.parts.keys())]
        seen = set()
        for old, new in pairs:
            if (ids := (id(old), id(new))) not in seen:
                seen.add(ids)
                if old is not new:
                    yield old, new
                parts = later.parts.get(id(new), {})
                pairs += [(part, parts[place]) for place, part in self.parts.get(id(old), {}).items()
                          if id(part) not in later.objects and place in parts and id(parts[place]) not in self.objects]


def has_unknown(codec: Codec) -> bool:
    return not UNKNOWN.keys().isdisjoint(codec.listed)


def have_same_unknown(codec: Codec, one: object, other: object) -> bool:
    """Takes two equal copies. Returns True if their objects also have the same unknown fields."""
    return not has_unknown(codec) or all(extras_of(old) == extras_of(new)
                                         for old, new in Places(codec, one).replaced_in(Places(codec, other)))


def check_kept(what: str, before: Places, after: Places, identity: Callable[[Any], object] = id) -> None:
    """Refuses a write that removes an object with an unknown field, and puts a new dataclass object without that in its place."""
    @functools.cache
    def known_to(places: Places) -> set[object]:
        return {identity(each) for each in places.objects.values() if dataclasses.is_dataclass(type(each))}

    for old, new in before.replaced_in(after):
        if (dataclasses.is_dataclass(type(new)) and (lost := extras_of(old).keys() - all_attributes(new).keys())
                and identity(old) not in known_to(after) and identity(new) not in known_to(before)):
            kind = type(old).__name__
            raise VersionError(f"{what} would lose {kind}.{min(lost)}, which this class lacks, so nothing has changed. Copy the "
                               "object with dataclasses.replace(), or remove it first, or use a member whose class has that "
                               f"field. If the field is gone for good, drop it in {kind}.__setstate__")

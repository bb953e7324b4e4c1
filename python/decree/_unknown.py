# SPDX-License-Identifier: MIT
"""Keeps the fields that the state has, but this program's dataclasses lack. Another class has written them, as in a deploy."""
import collections
from typing import Any

from ._errors import VersionError

MARK = "?"  # In a list of fields, this precedes a name that the writer has only passed on.
Written = dict[type, list[Any]]  # the objects of a state, for each class that lacks a field


class Unknown:
    """An object keeps such a field in its __dict__. One without a __dict__ has it in `beside`."""

    def __init__(self) -> None:
        self.names: dict[type, set[str]] = collections.defaultdict(set)
        self.beside: dict[int, tuple[object, dict[str, Any]]] = {}  # by id()
        self.written: Written = {}  # at the last write of the state

    def values_beside(self, value: object) -> dict[str, Any]:
        return self.beside[id(value)][1] if id(value) in self.beside else {}

    def _has(self, value: object, name: str) -> bool:
        return name in getattr(value, "__dict__", ()) or name in self.values_beside(value)

    def forget_unused(self) -> None:
        self.names = {kind: used for kind, names in self.names.items()
                      if (used := {name for name in names if any(self._has(each, name) for each in self.written[kind])})}

    def check(self, method: str, before: Written) -> None:
        """Refuses a call that has removed an object with such a field and added one without, as dataclasses.replace() does."""
        for kind, names in self.names.items():
            old, new = (dict(zip(map(id, each[kind]), each[kind])) for each in (before, self.written))
            gone, made = [old[key] for key in old.keys() - new.keys()], [new[key] for key in new.keys() - old.keys()]
            for name in sorted(names):
                if any(self._has(each, name) for each in gone) and not all(self._has(each, name) for each in made):
                    raise VersionError(f"{method} is taken back, because it would lose {kind.__name__}.{name}, which this class "
                                       "lacks. Call it at a member whose class has that field, or if the field is gone for good, "
                                       f"drop it in {kind.__name__}.__setstate__")

# SPDX-License-Identifier: MIT
"""Matches the fields of a saved state with those that its classes have now, by name.

A field that a class has lost stays in its object, and is reported. If the class has also gained one, the two may be one field
with a new name, so the state is refused unless __setstate__ converts it.
"""
import dataclasses
import dis
import inspect
from collections.abc import Container
from typing import Any

from ._errors import Unknown


def declared_fields(kind: Any) -> list[str]:
    if dataclasses.is_dataclass(kind):
        return [each.name for each in dataclasses.fields(kind)]
    return list(kind._fields) if issubclass(kind, tuple) else []


def fields_of(kind: type) -> list[str]:
    """Returns the declared fields of a class in their order, and then the other attributes that its methods assign."""
    assigned = {step.argval for base in kind.__mro__ for each in vars(base).values()
                if inspect.isfunction(method := each.fset if isinstance(each, property) else each)
                for step in dis.get_instructions(getattr(inspect.unwrap(method), "__code__", method))
                if step.opname == "STORE_ATTR" and not isinstance(getattr(kind, step.argval, None), property)}
    return declared_fields(kind) + sorted(assigned.difference(declared_fields(kind)))


def is_positional(kind: Any) -> bool:
    """Returns True for a named tuple, and for a frozen dataclass with slots."""
    return issubclass(kind, tuple) or getattr(kind.__getstate__, "__module__", None) == "dataclasses"


def mentions(method: object, name: str) -> bool:
    code = getattr(method, "__code__", None)
    return code is not None and repr(name) in repr((code.co_names, code.co_consts))


@dataclasses.dataclass
class Changes:
    """What one load finds."""

    fields: dict[type, tuple[list[str], list[str]]]  # the saved and the present fields of each class in which they differ
    unused: set[str] = dataclasses.field(default_factory=set)  # the saved attributes that no class has now
    converted: set[str] = dataclasses.field(default_factory=set)  # the classes whose new form earlier code cannot take
    unnamed: list[str] = dataclasses.field(default_factory=list)  # positional classes that were saved without their fields

    def lost(self, kind: type, attributes: Container[str]) -> list[str]:
        saved, present = self.fields.get(kind, ([], []))
        return [name for name in saved if name in attributes and name not in present]

    def check(self, kind: Any, attributes: dict[str, Any], converted: Container[str] = ()) -> None:
        saved, present = self.fields.get(kind, ([], []))
        lost = [f"{kind.__name__}.{name}" for name in self.lost(kind, attributes) if name not in converted]
        gained = [name for name in present if name not in saved
                  and (hasattr(kind, name) or name in declared_fields(kind) or mentions(kind.__init__, name))]
        is_fixed = kind.__dictoffset__ == 0 or issubclass(kind, tuple)
        self.unused.update(lost)
        if gained and is_fixed:
            self.converted.add(kind.__name__)
        if lost and (gained or is_fixed):
            instead = f", while it has gained {', '.join(gained)}" if gained else ""
            raise Unknown(f"the state has {', '.join(lost)}, which the class has lost{instead}. Keep the old name too, or "
                          f"convert the state in {'a method' if issubclass(kind, tuple) else '__setstate__'}")
        for field in dataclasses.fields(kind) if gained and dataclasses.is_dataclass(kind) else ():
            if field.name in gained and field.name not in attributes and field.default is field.default_factory:
                raise Unknown(f"the state lacks {kind.__name__}.{field.name}. Give that field a default")

    def check_spelling(self, kind: type, assigned: list[str]) -> None:
        """Refuses a conversion that replaces a lost field by a name that nothing uses, and leaves a new field unset."""
        saved, present = self.fields.get(kind, ([], []))
        methods = [getattr(each, "fget", each) for base in kind.__mro__ for name, each in vars(base).items()
                   if name != "__setstate__"]
        methods = [inspect.unwrap(each) for each in methods if inspect.isfunction(each)]
        unset = [name for name in present if name not in saved and name not in assigned]
        for name in assigned if unset and set(saved).difference(present) else ():
            if name not in saved and not hasattr(kind, name) and not any(mentions(each, name) for each in methods):
                raise Unknown(f"{kind.__name__}.__setstate__ sets {name}, which no other method uses, but not "
                              f"{', '.join(unset)}. Correct the name, or set it in __init__ too")

    def by_name(self, kind: type, values: list[Any]) -> dict[str, Any]:
        """Names the values of a class that is stored by position."""
        attributes = dict(zip(self.fields[kind][0], values))
        self.check(kind, attributes)
        return attributes

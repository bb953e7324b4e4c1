# SPDX-License-Identifier: MIT
"""The fingerprint of a replicated class: a short text that changes when the class may behave differently.

It covers the class, its bases and the classes of its values. From their functions it follows the global names, closures and
defaults, to the program's other functions, classes and constants. Python's library and installed packages count only by name.

A function counts by its syntax tree, without docstrings and annotations, so comments, line numbers and the release of Python
do not count. If its source is missing, or is no longer what the interpreter runs, its bytecode counts instead.

Members compare these texts and keep them on disk. So a change of this file that alters them counts as a change of all classes.
"""
import ast
import collections
import contextlib
import dataclasses
import dis
import enum
import functools
import hashlib
import linecache
import os
import re
import sys
import sysconfig
import types
import warnings
from collections.abc import Iterable, Iterator
from types import FunctionType, ModuleType
from typing import Any

from ._values import DEPTH_MAX, TEXTS

IGNORED_FIELDS = {"annotation", "returns", "type_comment", "type_params", "kind", "ctx"}
DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
WRAPPED = ("__wrapped__", "__func__", "func", "args", "keywords", "fget", "fset", "fdel")
LIBRARY_FOLDER = sysconfig.get_path("stdlib") + os.sep


def codes_in(code: types.CodeType) -> Iterator[types.CodeType]:
    yield code
    for each in code.co_consts:
        if isinstance(each, types.CodeType):
            yield from codes_in(each)


def is_text(node: object) -> bool:
    return isinstance(node, ast.Constant) and isinstance(node.value, str)


def outline(node: Any) -> Any:
    """Works as ast.dump(), but leaves out what differs between the releases of Python, or has no effect."""
    if isinstance(node, list):
        return [outline(each) for each in node if not (isinstance(each, ast.Expr) and is_text(each.value))]
    if isinstance(node, ast.JoinedStr):
        parts: list[Any] = node.values
        return "f", "".join(each.value if is_text(each) else ascii(outline(each)) for each in parts)
    if isinstance(node, ast.AnnAssign) and node.value is not None:
        return outline(ast.Assign([node.target], node.value))
    if not isinstance(node, ast.AST):
        return hex(node) if type(node) is int else node
    return type(node).__name__, [(name, outline(value)) for name, value in sorted(ast.iter_fields(node))
                                 if name not in IGNORED_FIELDS and value is not None and value != []]


@functools.lru_cache(16)
def parse(source: str) -> tuple[set[types.CodeType], dict[int, list[ast.AST]]]:
    """Returns all code of a file, and its definitions by their first line."""
    definitions = collections.defaultdict(list)
    try:
        with warnings.catch_warnings(action="ignore"):
            tree = ast.parse(source)
            codes = set(codes_in(compile(tree, "", "exec", dont_inherit=True)))
    except (SyntaxError, ValueError):
        return set(), {}
    for node in ast.walk(tree):
        if isinstance(node, DEFINITIONS):
            definitions[min(each.lineno for each in (node, *getattr(node, "decorator_list", ())))].append(node)
    return codes, dict(definitions)


class Survey:
    """Turns all that a class can reach into nested lists of plain values."""

    def __init__(self, classes: Iterable[type]) -> None:
        self._packages = {kind.__module__.partition(".")[0] for kind in classes} - {"decree", *sys.stdlib_module_names}
        self._seen: dict[int, tuple[int, object]] = {}
        self._waiting: collections.deque[Any] = collections.deque()  # functions and classes

    def run(self, classes: Iterable[type]) -> list[Any]:
        found = [self._value(kind, 0) for kind in classes]
        while self._waiting:
            each = self._waiting.popleft()
            found.append(self._class(each) if isinstance(each, type) else self._function(each))
        return found

    def _is_own(self, module: object) -> bool:
        package = str(module).partition(".")[0]
        if package in self._packages or package == "__main__":
            return True
        path = getattr(sys.modules.get(str(module)), "__file__", None)
        return (path is not None and package != "decree" and not path.startswith(LIBRARY_FOLDER)
                and not {"site-packages", "dist-packages"} & set(path.split(os.sep)))

    def _is_own_function(self, value: object) -> bool:
        """The methods that dataclasses generates differ between the releases of Python."""
        return (type(value) is FunctionType and self._is_own(value.__globals__.get("__name__"))
                and not value.__code__.co_qualname.startswith("__create_fn__"))

    def _body(self, function: FunctionType) -> Any:
        code = function.__code__
        linecache.checkcache(code.co_filename)
        codes, definitions = parse("".join(linecache.getlines(code.co_filename, function.__globals__)))
        if code in codes and code.co_firstlineno in definitions:
            return outline(definitions[code.co_firstlineno])
        return [(each.co_varnames, each.co_argcount, each.co_kwonlyargcount, each.co_exceptiontable,
                 [(step.opname, self._operand(step)) for step in dis.get_instructions(each)]) for each in codes_in(code)]

    def _operand(self, step: dis.Instruction) -> Any:
        return step.argval.co_name if isinstance(step.argval, types.CodeType) else self._value(step.argval, 0)

    def _function(self, function: FunctionType) -> Any:
        steps = [step for code in codes_in(function.__code__) for step in dis.get_instructions(code)]
        names = sorted({step.argval for step in steps if step.opname in ("LOAD_GLOBAL", "LOAD_NAME")})
        attributes = sorted({step.argval for step in steps if step.opname in ("LOAD_ATTR", "LOAD_METHOD")})
        reached = {name: function.__globals__[name] for name in names if name in function.__globals__ and not is_special(name)}
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
            with contextlib.suppress(ValueError):  # The cell may be empty.
                reached[name] = cell.cell_contents
        return (self._body(function), self._value((function.__defaults__, function.__kwdefaults__), 0),
                [(name, self._through_modules(value, attributes, ())) for name, value in reached.items()],
                self._wrapped(function, 0), hasattr(function, "decree_reads"))

    def _through_modules(self, value: Any, attributes: list[str], way: tuple[object, ...]) -> Any:
        """Of a module of the program, only those names count that the function mentions."""
        if type(value) is not ModuleType or not self._is_own(value.__name__) or value in way:
            return self._value(value, 0)
        return [(name, self._through_modules(vars(value)[name], attributes, (*way, value)))
                for name in attributes if name in vars(value) and not is_special(name)]

    def _class(self, kind: Any) -> Any:
        entries = {name: value for name, value in vars(kind).items()
                   if not is_special(name) or self._is_own_function(unwrap(value))}
        if issubclass(kind, enum.Enum):
            entries = {name: value for name, value in entries.items() if self._is_own_function(unwrap(value))}
            entries |= {name: member.value for name, member in kind.__members__.items()}
        if dataclasses.is_dataclass(kind):
            options = getattr(kind, "__dataclass_params__")
            entries["dataclass"] = options.eq, options.order, options.frozen, options.unsafe_hash, [
                (each.name, each.default, each.default_factory, each.init, each.compare, each.hash, each.kw_only)
                for each in dataclasses.fields(kind)]
        return kind.__name__, self._value(kind.__bases__, 0), [(name, self._value(entries[name], 0)) for name in sorted(entries)]

    def _wrapped(self, value: Any, depth: int) -> Any:
        """Returns what a decorator, property or partial function passes its calls to."""
        if isinstance(value, functools.singledispatchmethod):
            value = value.dispatcher
        if type(value) is FunctionType:
            return self._value([vars(value).get("__wrapped__"), dict(vars(value).get("registry", {}))], depth)
        if type(value).__module__ not in ("builtins", "functools"):
            return None
        return self._value([getattr(value, name) for name in WRAPPED if hasattr(value, name)], depth)

    def _value(self, value: Any, depth: int) -> Any:
        kind = type(value)
        if value is None or kind in (bool, float, complex, str, range, slice):
            return value
        if kind in TEXTS:
            return kind.__name__, TEXTS[kind][0](value)
        if kind is re.Pattern:
            return value.pattern, value.flags
        if issubclass(kind, (set, frozenset)) and depth < DEPTH_MAX:
            return "set", [self._value(each, depth + 1) for each in sorted(value, key=sort_key)]
        if issubclass(kind, tuple) and depth < DEPTH_MAX:
            return self._value(kind, depth), [self._value(each, depth + 1) for each in value]
        if issubclass(kind, type) and not self._is_own(value.__module__):
            return value.__name__
        if id(value) in self._seen or depth >= DEPTH_MAX:
            return "seen", self._seen.get(id(value), (0,))[0]
        self._seen[id(value)] = len(self._seen), value
        if issubclass(kind, type) or self._is_own_function(value):
            self._waiting.append(value)
            return "own"
        return self._object(value, depth + 1)

    def _object(self, value: Any, depth: int) -> Any:
        kind: Any = type(value)
        if issubclass(kind, enum.Enum):
            return self._value((kind, value.value), depth)
        if issubclass(kind, (dict, types.MappingProxyType)):
            return "dict", self._value(tuple(value.items()), depth)
        if issubclass(kind, (list, bytearray, collections.deque)):
            return "list", self._value(tuple(value), depth)
        if self._is_own(kind.__module__):
            return self._value((kind, getattr(object, "__getstate__")(value) if kind.__new__ is object.__new__ else None), depth)
        if kind.__module__ in ("fractions", "zoneinfo", "datetime"):
            return str(value)
        has_name = kind in (FunctionType, types.BuiltinFunctionType, ModuleType)
        return (value if has_name else kind).__name__, None if kind is ModuleType else self._wrapped(value, depth)


def sort_key(value: Any) -> str:
    """Orders the items of a set alike in all processes."""
    if isinstance(value, frozenset):
        return ascii(sorted(map(sort_key, value)))
    return ascii(list(map(sort_key, value))) if isinstance(value, tuple) else re.sub(" at 0x[0-9a-f]+", "", ascii(value))


def is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__")


def unwrap(value: Any) -> Any:
    """Returns the function behind a property or a decorator."""
    for name in ("fget", "__func__", "__wrapped__"):
        if type(value).__module__ in ("builtins", "functools"):
            value = getattr(value, name, value)
    return value


def fingerprint(kind: type, value_classes: Iterable[type]) -> str:
    classes = [kind, *sorted(value_classes, key=lambda each: each.__name__)]
    return hashlib.blake2b(ascii(Survey(classes).run(classes)).encode(), digest_size=8).hexdigest()

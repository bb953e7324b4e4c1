# SPDX-License-Identifier: MIT
"""Computes the fingerprint of a replicated class: a short text that changes when the class may behave differently.

It covers the class, its bases and the classes of its values. From their functions it follows the global names, closures and
defaults, to the program's other functions, classes and constants. The code of Python's library and of installed packages counts
only by name. An object of Python's library counts by what pickle would store. The check of replays catches the rest.

A function counts by its syntax tree, without docstrings and annotations, so comments, line numbers and the release of Python
do not count. If its source is missing, or is no longer what the interpreter runs, its bytecode counts instead.

Members compare these texts and keep them on disk. So a change of this file that alters them counts as a change of all classes.
"""
import ast
import collections
import contextlib
import dataclasses
import decimal
import dis
import enum
import functools
import gc
import hashlib
import linecache
import os
import pathlib
import re
import sys
import sysconfig
import types
import warnings
from collections.abc import Callable, Iterable, Iterator
from types import FunctionType, ModuleType
from typing import Any

from ._values import DEPTH_MAX, TEXTS, is_named_tuple

IGNORED_FIELDS = {"annotation", "returns", "type_comment", "type_params", "kind", "ctx"}
DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)
WRAPPED = ("__wrapped__", "__func__", "func", "args", "keywords", "fget", "fset", "fdel", "__self__")
ATTRIBUTE_LOADS = ("LOAD_ATTR", "LOAD_METHOD")
# The objects of these modules differ between processes or releases of Python, so the fingerprint ignores their contents.
OPAQUE_MODULES = {"asyncio", "builtins", "concurrent", "contextvars", "dataclasses", "functools", "io", "itertools", "logging",
                  "multiprocessing", "os", "queue", "random", "socket", "subprocess", "tempfile", "threading", "typing",
                  "weakref"}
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
    """Returns the code objects of a source file, and the syntax trees of its functions by their first line."""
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


def settings_of(context: decimal.Context) -> tuple[Any, ...]:
    return (context.prec, context.rounding, context.Emin, context.Emax, context.capitals, context.clamp,
            sorted(trap.__name__ for trap, is_set in context.traps.items() if is_set))


class Survey:
    """Describes a class, and all code and constants that it can reach, as nested lists of plain values."""

    def __init__(self, classes: Iterable[type], is_portable: bool = True) -> None:
        self._is_portable = is_portable  # False describes paths and annotations as 0.4.0 does, by the release of Python.
        self._packages = {kind.__module__.partition(".")[0] for kind in classes} - {"decree", *sys.stdlib_module_names}
        self._seen: dict[int, tuple[int, object]] = {}
        self._waiting: collections.deque[Any] = collections.deque()  # functions and classes that are still to be visited
        self._needs_subclasses = False
        self.defaultdict_users: list[Any] = []  # the functions and classes that name defaultdict
        self.caches: list[Any] = []  # the functions that have a cache of functools
        self.classes: list[type] = []  # the program's own classes that were visited so far
        # The global variables and class attributes that were visited, as pairs of name and value.
        self.named: list[tuple[str, object]] = []
        self.variables: dict[str, Callable[[], object]] = {}  # reads each variable that a function can change, by name

    def run(self, classes: Iterable[type]) -> list[Any]:
        """Returns a description of these classes and of all that they reach.

        A class that was already reached from an earlier one adds nothing, so listing it in the option `types` does not change
        the fingerprint.
        """
        found = []
        for kind in classes:
            if kind not in self.classes:
                found.append(self._value(kind, 0))
            while self._waiting:
                each = self._waiting.popleft()
                found.append(self._class(each) if isinstance(each, type) else self._function(each))
                if "defaultdict" in ascii(found[-1]):
                    self.defaultdict_users.append(each)
                if self._needs_subclasses and not self._waiting:
                    found.append([self._value(tuple(type.__subclasses__(base)), 0) for base in self.classes])
        return found

    def _is_own(self, module: object) -> bool:
        package = str(module).partition(".")[0]
        if package in self._packages or package == "__main__":
            return True
        names = getattr(sys.modules.get(str(module)), "__dict__", {})
        path = names.get("__file__") or next(iter(names.get("__path__", ())), None)  # A namespace package has no file.
        return (path is not None and package != "decree" and not path.startswith(LIBRARY_FOLDER)
                and not {"site-packages", "dist-packages"} & set(path.split(os.sep)))

    def _is_own_function(self, value: object) -> bool:
        """Returns True for a function of the program itself.

        The functions that Python generates for dataclasses and annotations are left out, because its releases differ in them.
        """
        return (type(value) is FunctionType and self._is_own(value.__globals__.get("__name__"))
                and not value.__code__.co_qualname.startswith("__create_fn__")
                and not (self._is_portable and value.__code__.co_name == "__annotate__"))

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
        steps = [step for code in codes_in(function.__code__) for step in dis.get_instructions(code)
                 if step.opname != "EXTENDED_ARG"]
        names = sorted({step.argval for step in steps if step.opname in ("LOAD_GLOBAL", "LOAD_NAME")})
        attributes = sorted({step.argval for step in steps if step.opname in ATTRIBUTE_LOADS})
        passed = {step.argval for step, after in zip(steps, steps[1:]) if type(step.argval) is str
                  and step.opname != "LOAD_CONST" and (after.opname not in ATTRIBUTE_LOADS or after.argval == "__dict__")}
        self._needs_subclasses = self._needs_subclasses or "__subclasses__" in attributes
        if {"globals", "eval"} & set(names):
            # This function can reach any global, so all constants, classes and functions of its module count. Other global
            # variables do not count, because they may differ at each start, as the member's name does.
            names = sorted({*names, *(name for name, value in function.__globals__.items()
                                      if name.isupper() or isinstance(value, (type, FunctionType)))})
        reached = {name: function.__globals__[name] for name in names if name in function.__globals__ and not is_special(name)}
        for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
            with contextlib.suppress(ValueError):  # The cell may be empty.
                reached[name] = cell.cell_contents
                self.variables[f"{name} in {function.__qualname__}"] = functools.partial(contents_of, cell)
        for name in {*reached, *(step.argval for step in steps if step.opname == "STORE_GLOBAL")}:
            self._add_global(function.__globals__, name)
        for name, words in ("__defaults__", "a default argument"), ("__kwdefaults__", "a default keyword argument"):
            if getattr(function, name):
                self.variables[f"{words} of {function.__qualname__}"] = functools.partial(getattr, function, name)
        for module in reached.values():
            if type(module) is ModuleType and self._is_own(module.__name__):
                for name in vars(module).keys() & function.__code__.co_names:
                    self._add_global(vars(module), name)
        return (self._body(function), self._value((function.__defaults__, function.__kwdefaults__), 0),
                [(name, self._through_modules(name, value, attributes, passed, ())) for name, value in reached.items()],
                self._wrapped(function, 0), self._variables(function, 0))

    def _add_global(self, names: dict[str, Any], name: str) -> None:
        if not issubclass(type(names.get(name)), (type, FunctionType, ModuleType)):
            self.variables[f"{names['__name__']}.{name}".removeprefix("__main__.")] = functools.partial(names.get, name)

    def _through_modules(self, name: str, value: Any, attributes: list[str], passed: set[str], way: tuple[object, ...]) -> Any:
        """Describes a value that a function uses by name.

        If it is a module of the program, only the attributes that the function mentions count. The whole module counts if the
        function passes it on.
        """
        if type(value) is not ModuleType or not self._is_own(value.__name__) or value in way or name in passed:
            self.named.append((name, value))
            return self._value(value, 0)
        return [(each, self._through_modules(each, vars(value)[each], attributes, passed, (*way, value)))
                for each in attributes if each in vars(value) and not is_special(each)]

    def _variables(self, owner: object, depth: int) -> Any:
        variables = [(name, vars(owner)[name]) for name in sorted(vars(owner)) if not is_special(name)]
        self.named += variables
        return [(name, self._value(value, depth)) for name, value in variables]

    def _reduced(self, value: Any, depth: int) -> Any:
        """Returns what pickle would store, or None if it would refuse."""
        try:
            with warnings.catch_warnings(action="ignore"):
                is_path = self._is_portable and isinstance(value, pathlib.PurePath)
                parts = (None, value.parts) if is_path else value.__reduce_ex__(4)
            if not isinstance(parts, str):
                parts = (*parts[1:3], *(list(items or ()) for items in parts[3:5]))
        except Exception:
            return None
        return self._value(parts, depth)

    def _class(self, kind: Any) -> Any:
        self.classes.append(kind)
        entries = {name: value for name, value in vars(kind).items()
                   if not is_special(name) or self._is_own_function(unwrap(value))}
        if issubclass(kind, enum.Enum):
            entries = {name: value for name, value in entries.items() if self._is_own_function(unwrap(value))}
            entries |= {name: member.value for name, member in kind.__members__.items()}
        self.named += [(f"{kind.__name__}.{name}", value) for name, value in entries.items()]
        if dataclasses.is_dataclass(kind):
            options = getattr(kind, "__dataclass_params__")
            entries["dataclass"] = options.eq, options.order, options.frozen, options.unsafe_hash, [
                (each.name, each.default, each.default_factory, each.init, each.compare, each.hash, each.kw_only)
                for each in dataclasses.fields(kind)]
        return kind.__name__, self._value(kind.__bases__, 0), [(name, self._value(entries[name], 0)) for name in sorted(entries)]

    def _wrapped(self, value: Any, depth: int) -> Any:
        """Describes the functions that a decorator, a property or a partial function wraps."""
        if isinstance(value, functools.singledispatchmethod):
            value = value.dispatcher
        if type(value) is FunctionType:
            return self._value([vars(value).get("__wrapped__"), dict(vars(value).get("registry", {}))], depth)
        if type(value).__module__ not in ("builtins", "functools"):
            return None
        if hasattr(value, "cache_clear"):
            self.caches.append(value)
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
            if kind.__new__ is not object.__new__:
                return self._value(kind, depth), self._reduced(value, depth)
            return self._value((kind, getattr(object, "__getstate__")(value)), depth)
        if kind.__module__ in ("fractions", "zoneinfo", "datetime"):
            return str(value)
        if kind is decimal.Context:
            return settings_of(value)
        if kind is ModuleType and self._is_own(value.__name__):
            return self._variables(value, depth)
        package = str(kind.__module__).partition(".")[0]
        if package in sys.stdlib_module_names and package.lstrip("_") not in OPAQUE_MODULES:
            return kind.__name__, self._reduced(value, depth)
        has_name = kind in (FunctionType, types.BuiltinFunctionType, ModuleType)
        return (value if has_name else kind).__name__, None if kind is ModuleType else self._wrapped(value, depth)


def sort_key(value: Any) -> str:
    """Returns a key that sorts the items of a set in the same order in all processes."""
    if isinstance(value, frozenset):
        return ascii(sorted(map(sort_key, value)))
    return ascii(list(map(sort_key, value))) if isinstance(value, tuple) else re.sub(" at 0x[0-9a-f]+", "", ascii(value))


def contents_of(cell: types.CellType) -> object:
    return next(iter(gc.get_referents(cell)), None)  # The cell may be empty.


def is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__")


def unwrap(value: Any) -> Any:
    """Returns the function behind a property or a decorator."""
    for name in ("fget", "__func__", "__wrapped__"):
        if type(value).__module__ in ("builtins", "functools"):
            value = getattr(value, name, value)
    return value


def constants_in(named: Iterable[tuple[str, Any]], kinds: set[type]) -> dict[str, object]:
    """Returns the program's constants whose class is in `kinds`, by name.

    A constant is a value in `named`, or an item of such a value that is a dict, list or tuple.
    """
    found: dict[str, dict[int, object]] = {}
    for name, value in named:
        items = value.items() if type(value) is dict else enumerate(value) if type(value) in (list, tuple) else ()
        for path, each in [(name, value), *((f"{name}[{sort_key(key)}]", item) for key, item in items if type(item) in kinds)]:
            if type(each) in kinds:
                found.setdefault(path, {})[id(each)] = each
    # Sort plain names after those with [...]. The last name of an object wins, so the saved state prefers a plain one.
    return {path: each for path in sorted(found, key=lambda path: ("[" not in path, path)) if len(found[path]) == 1
            for each in found[path].values()}


@dataclasses.dataclass(frozen=True)
class Program:
    """What the package knows of the program around a replicated class."""

    code: str  # the fingerprint of the class
    earlier_code: str  # the one that release 0.4.0 computes
    context: decimal.Context  # the decimal context in which the methods run
    classes: list[Any]  # all classes that the fingerprint covers, even if the option `types` lacks them
    constants: dict[str, object]  # the program's constants whose class is in the option `types`, by name
    variables: dict[str, Callable[[], object]]
    caches: list[Any]
    nests_defaultdicts: bool  # True if a call may make a defaultdict that is no attribute of the replicated object

    def unsaved(self) -> dict[str, object]:
        """Returns the present values of the class attributes, and of the other variables that the methods can change."""
        return {f"{kind.__name__}.{name}": value for kind in self.classes if not issubclass(kind, (enum.Enum, tuple))
                for name, value in vars(kind).copy().items() if type(value) is not FunctionType and name[-2:] != "__"
                } | {name: read() for name, read in self.variables.items()}


def may_nest_defaultdict(user: Any, owners: set[str]) -> bool:
    """Returns False for a read, and for code of the classes `owners` that only does `self.name = defaultdict(factory)`."""
    owner, _, name = user.__qualname__.rpartition(".")
    if isinstance(user, type) or owner not in owners or hasattr(user, "decree_reads"):
        return not hasattr(user, "decree_reads")
    words = " ".join(f"={step.argval}" if step.opname == "STORE_ATTR" else step.argval for code in codes_in(user.__code__)
                     for step in dis.get_instructions(code) if type(step.argval) is str)
    # A lambda in the body of a class is the default_factory of a field.
    rest, count = re.subn(r"defaultdict \w+$" if name == "<lambda>" else r"defaultdict \w+ self =", "", words)
    return count == 0 or "defaultdict" in rest


def survey_program(kind: type, value_classes: Iterable[type]) -> Program:
    def fingerprint(survey: Survey) -> str:
        return hashlib.blake2b(ascii((survey.run([kind, *listed]), settings_of(context))).encode(), digest_size=8).hexdigest()

    listed, context = sorted(value_classes, key=lambda each: each.__name__), decimal.getcontext().copy()
    survey = Survey([kind, *listed])
    earlier_code, code = fingerprint(Survey([kind, *listed], is_portable=False)), fingerprint(survey)
    owners = {base.__qualname__ for base in kind.__mro__ if not any(base in each.__mro__ for each in listed)}
    plain = {each for each in listed if not issubclass(each, enum.Enum) and not is_named_tuple(each)}
    return Program(code, earlier_code, context, survey.classes, constants_in(survey.named, plain), survey.variables,
                   survey.caches, any(may_nest_defaultdict(each, owners) for each in survey.defaultdict_users))

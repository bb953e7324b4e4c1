# SPDX-License-Identifier: MIT
"""The machine behind Replicated: the program's object, its dicts and its locks.

A call is the value (target, method, arguments, keywords, fence) of _values.py. target is "object", "dicts" or "locks".
fence is None, or the name and token of a lock that must still be held. The saved state is the value (1, attributes of the
object, names of its first attributes, (last token or renewal, {name of a lock: (owner, token, renewal, ttl)})), a line feed,
and the JSON {name of a dict: {encoded key: encoded value}}. The object itself is the value with the number 0. Commit 6e11e43a
is the first that writes both.

The names of the first attributes are followed by one text for each class, which earlier releases ignore: "class:NAME", or
"class:" for the object, and then its fields (_fields.py), with spaces between them. Commit 110d6cb7 first writes them.
"""
import collections
import contextlib
import dis
import enum
import functools
import gc
import inspect
import itertools
import json
import logging
import re
import time
import types
from collections.abc import Callable, Collection
from copy import deepcopy
from typing import Any, TypeVar

from ._code import Program, survey_program
from ._effects import CONTAINERS, VALUES_MAX, ReadGuard, Snapshot, cached_properties, has_own_state, reachable
from ._errors import LockLostError, MisuseError, Rejected, Unknown
from ._fields import Changes, fields_of, is_positional
from ._machine import NotSaved
from ._values import BUILT_IN, Codec, Digester, all_attributes, attributes_of, replace_attributes
from ._waiting import Budget

F = TypeVar("F", bound=Callable[..., Any])

STATE_VERSION = 1
TABLES = json.JSONEncoder(ensure_ascii=False)
DEFAULTDICT = b'["defaultdict"'
REPORT_SECONDS = 10.0  # While the state cannot be saved or compared, an error is logged at this interval.
CONTAINER_METHODS = ("__bool__", "__contains__", "__delitem__", "__getitem__", "__iter__", "__len__", "__setitem__")


def reads(method: F) -> F:
    """Marks a method that changes nothing. Only the caller's member runs it, linearizably and without a write to disk."""
    setattr(method, "decree_reads", True)
    return method


def is_public(name: str) -> bool:
    return not str.startswith(name, "_") or name in CONTAINER_METHODS


def method_of(target: object, name: str) -> Callable[..., Any] | None:
    """Returns the bound method with this name.

    Returns None for an attribute or property, and for a cached function that is no read, whose calls would not all run.
    """
    def call(*arguments: object, **keywords: object) -> Any:
        return getattr(target, name)(*arguments, **keywords)

    found = inspect.getattr_static(type(target), name)
    if isinstance(found, (type(reads), staticmethod, classmethod)):
        method: Callable[..., Any] = getattr(target, name)
        return method
    is_decorated = callable(found) and inspect.ismethoddescriptor(found) and (
        hasattr(found, "decree_reads") or not hasattr(found, "cache_info"))
    if not is_decorated and not isinstance(found, (functools.singledispatchmethod, functools.partialmethod)):
        return None
    inner = getattr(found, "func", getattr(found, "__wrapped__", found))
    check_plain(name, inner)
    return reads(call) if hasattr(found, "decree_reads") or hasattr(inner, "decree_reads") else call


def check_plain(name: str, method: object) -> None:
    yields = inspect.isgeneratorfunction(method) and name != "__iter__"
    if yields or inspect.iscoroutinefunction(method) or inspect.isasyncgenfunction(method):
        raise TypeError(f"{name} must be a plain method, without async or yield; callers can await {name}_async()")


def methods_of(target: object) -> dict[str, Callable[..., Any]]:
    """Returns the public methods of the class, bound. No call can name any other code."""
    methods = {name: method for name in dir(type(target)) if is_public(name) and (method := method_of(target, name))}
    for name, method in methods.items():
        check_plain(name, method)
    return methods


def returns_value(method: object) -> bool:
    """Returns False for a function that can return only None. It is called for its effect."""
    return not inspect.isfunction(method) or any(
        step.opname.startswith(("RETURN_", "YIELD_")) and ((step.argrepr or before.argrepr) != "None"
                                                           or step.is_jump_target and not step.argrepr)
        for before, step in itertools.pairwise(dis.get_instructions(method)))


def text_of(data: bytes) -> str:
    return data.decode(errors="surrogatepass")


def words_of(state: bytes) -> list[bytes]:
    """Ignores the order in a state, because __getstate__ may list the items of a set."""
    return sorted(re.findall(rb'[^\[\],]+', re.sub(rb'"ref",\d+', b"", state)))


def without_cached(owner: Any, attributes: dict[str, Any]) -> dict[str, Any]:
    """Leaves out each cached_property. If __init__ has filled one, its value fits only the first state."""
    return {name: value for name, value in attributes.items() if name not in cached_properties(owner.__class__)}


def has_types(parts: Any, *kinds: type) -> bool:
    return type(parts) is tuple and tuple(map(type, parts)) == kinds


def is_table(table: Any, is_value: Callable[[Any], bool] = lambda value: True) -> bool:
    return type(table) is dict and (not table or all(type(key) is str and is_value(value) for key, value in table.items()))


class Dicts:
    """The replicated state of all Dicts. Keys and values stay encoded, which makes a save quick. None means a missing key."""

    def __init__(self, codec: Codec) -> None:
        self._codec = codec
        self.tables: dict[str, dict[str, str]] = {}

    def _value(self, text: str | None) -> tuple[Any, ...]:
        return () if text is None else (self._codec.decode(text.encode(errors="surrogatepass")),)

    @reads
    def get(self, name: str, key: str) -> str | None:
        return self.tables.get(name, {}).get(key)

    @reads
    def items(self, name: str, with_values: bool) -> list[Any]:
        table = self.tables.get(name, {})
        return list(table.items() if with_values else table)

    @reads
    def count(self, name: str) -> int:
        return len(self.tables.get(name, {}))

    def swap(self, name: str, key: str, value: str | None) -> str | None:
        before = self.get(name, key)
        if value is not None:
            self.tables.setdefault(str(name), {})[str(key)] = str(value)
        elif before is not None:
            del self.tables[name][key]
            if not self.tables[name]:
                del self.tables[name]
        return before

    def update(self, name: str, items: list[tuple[str, str]]) -> None:
        for key, value in items:
            self.swap(name, key, value)

    def compare_and_set(self, name: str, key: str, expected: str | None, value: str | None) -> bool:
        present = self.get(name, key)
        if present != expected and self._value(present) != self._value(expected):
            return False
        self.swap(name, key, value)
        return True

    def setdefault(self, name: str, key: str, value: str) -> str | None:
        self.compare_and_set(name, key, None, value)
        return self.get(name, key)

    def add(self, name: str, key: str, amount: Any) -> Any:
        total = (self._value(self.get(name, key)) or (0,))[0] + amount
        self.swap(name, key, text_of(self._codec.encode(total)))
        return total

    def popitem(self, name: str) -> tuple[str, str | None]:
        if name not in self.tables:
            raise KeyError("the dict is empty")
        key = next(reversed(self.tables[name]))
        return key, self.swap(name, key, None)

    def clear(self, name: str) -> None:
        self.tables.pop(name, None)


class Locks:
    """The replicated state of all Locks.

    No command's result depends on a clock. Each member measures for itself how long a holder has been silent, from the time at
    which it has applied the last renewal. The holder counts from the earlier time at which it has sent that renewal, so it
    regards the lock as expired before anybody else does.
    """

    def __init__(self) -> None:
        self.last = 0  # the last number that was given to a token or a renewal
        self.holders: dict[str, tuple[str, int, int, float]] = {}  # by the lock's name: owner, token, renewal, ttl
        self.heard: dict[str, float] = {}  # when this member applied each lock's last renewal; not replicated

    def _hold(self, name: str, owner: str, token: int | None, ttl: float) -> int:
        self.holders[str(name)] = str(owner), token or self.last + 1, self.last + 1, float(ttl)
        self.last += 1
        self.heard[name] = time.monotonic()
        return token or self.last

    @reads
    def watch(self, name: str) -> tuple[int, float]:
        """Returns the number of the lock's last renewal, and the seconds until another owner may take over."""
        if name not in self.holders:
            return 0, 0
        _, _, renewal, ttl = self.holders[name]
        return renewal, self.heard.setdefault(name, time.monotonic()) + ttl - time.monotonic()

    def take(self, name: str, owner: str, ttl: float, expired: int) -> int | None:
        return None if name in self.holders and self.holders[name][2] != expired else self._hold(name, owner, None, ttl)

    def renew(self, name: str, owner: str) -> bool:
        holder = self.holders.get(name)
        return holder is not None and holder[0] == owner and self._hold(name, owner, holder[1], holder[3]) > 0

    def release(self, name: str, owner: str) -> bool:
        if name not in self.holders or self.holders[name][0] != owner:
            return False
        del self.holders[name]
        self.heard.pop(name, None)
        return True


class Objects:
    values_max = VALUES_MAX
    time_share = 0.005  # for the search for changes outside the state

    def __init__(self, target: object, codec: Codec, logger: logging.Logger, program: Program | None = None) -> None:
        if isinstance(target, type):
            raise TypeError(f"the target must be an object, not a class; write {target.__name__}()")
        if isinstance(target, tuple(BUILT_IN.values())) and not hasattr(target, "__setstate__"):
            raise TypeError(f"only attributes are saved, so the contents of a {type(target).__name__} would be lost; "
                            "keep them in an attribute of a plain class, or use decree.Dict")
        self.target, self.codec, self._logger = target, codec, logger
        self._dicts, self._locks = Dicts(codec), Locks()
        self.methods = {"object": methods_of(target), "dicts": methods_of(self._dicts), "locks": methods_of(self._locks)}
        self._first = codec.encode(attributes_of(target), target, is_state=True)
        self._first_names = list(first) if is_table(first := attributes_of(target)) else []
        self._program = program or survey_program(type(target), [])
        listed = {name: kind for name, kind in codec.kinds.items() if name not in BUILT_IN and not issubclass(kind, enum.Enum)}
        self._listed, self._classes = set(listed.values()), {**listed, "class:": type(target)}
        self._fields = {name: fields_of(kind) for name, kind in self._classes.items()}
        if not hasattr(target, "__setstate__"):
            self._fields["class:"] += [name for name in self._first_names if name not in self._fields["class:"]]
        self.changes = Changes({})  # what the last load has found
        self._nests_defaultdicts = self._program.nests_defaultdicts
        self._count_defaultdicts(self._first)
        self._guard: ReadGuard | None = None
        self._first_values = reachable(target, {*CONTAINERS, *self._listed})
        self._first_attributes = self._copies(without_cached(target, all_attributes(target)))
        self._is_fresh = True  # No method has run, and no state was loaded.
        self._budget = Budget(self.time_share)
        self._reported: set[str] = set()
        self._reports_at = 0.0

    def _count_defaultdicts(self, state: bytes) -> None:
        attributes = {id(each) for each in all_attributes(self.target).values() if type(each) is collections.defaultdict}
        self._nests_defaultdicts |= state.count(DEFAULTDICT) > len(attributes)

    def _report(self, text: str) -> None:
        if time.monotonic() >= self._reports_at:
            self._reports_at = time.monotonic() + REPORT_SECONDS
            self._logger.error("%s", text)

    def _report_unsaved(self, error: Exception) -> None:
        self._report("the state cannot be saved, so the journal grows, the class cannot change, and nothing notices if members "
                     f"differ: {error}")

    def report_once(self, text: str) -> None:
        if text not in self._reported:
            self._reported.add(text)
            self._logger.warning("%s", text)

    def _snapshot(self) -> Snapshot:
        """Copies what the methods can reach outside the state. A first value that came from there is a part of the state."""
        classes = {kind for kind in self._program.classes if not issubclass(kind, enum.Enum) and not cached_properties(kind)}
        return Snapshot(self._program.unsaved, classes, self.values_max, self._first_values)

    def _copies(self, attributes: dict[str, Any]) -> dict[str, Any]:
        """Copies collections and the program's objects deeply. Other values, such as locks and constants, stay themselves."""
        kinds = {*CONTAINERS, *self._program.classes}
        kept = [each for each in gc.get_referents(*reachable(attributes, kinds).values())
                if type(each) not in kinds and not isinstance(each, (Collection, types.SimpleNamespace))]
        kept += [each for each in self._program.unsaved().values() if type(each) not in CONTAINERS]
        copies, memo = dict(attributes), {id(each): each for each in (self.target, *kept)}
        for name, value in attributes.items():
            with contextlib.suppress(Exception):
                copies[name] = deepcopy(value, memo)
        return copies

    def _watched(self, method: str, function: Callable[..., Any], *arguments: object) -> Any:
        """Runs code of the program, and reports what it changes outside the state. That may be harmless, as metrics are."""
        self._is_fresh = False
        if not self._budget.has_room():
            return function(*arguments)
        before, outcome = self._budget.spend(self._snapshot), function(*arguments)
        for name in self._budget.spend(before.changed):
            self.report_once(f"{method} has changed {name}, which is not saved, so a restart loses that change; keep the value "
                             "in an attribute of self, and set it in __init__")
        return outcome

    def _parse(self, call: bytes) -> tuple[str, str, tuple[Any, ...], dict[str, Any]]:
        try:
            target, name, arguments, keywords, fence = self.codec.decode_call(call)
            if target not in self.methods or not is_public(name) or type(arguments) is not tuple or not is_table(keywords):
                raise ValueError("it names no public method")
            if fence is not None and not (has_types(fence, str, int) and fence[1].bit_length() <= 64):
                raise ValueError("its lock is malformed")
        except (ValueError, TypeError) as error:
            raise Rejected(f"the command is no call of a replicated object: {error}") from None
        if fence is not None and self._locks.holders.get(fence[0], (0, 0))[1] != fence[1]:
            raise LockLostError(f"token {fence[1]} no longer holds the lock {fence[0]!r}, so the call has changed nothing")
        return target, name, arguments, keywords

    def _run(self, target: str, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any]) -> Any:
        result = self.methods[target][name](*arguments, **keywords)
        # Copy an iterator into a list, because it would otherwise show the effects of later commands.
        return list(result) if name == "__iter__" else result

    def apply(self, call: bytes) -> tuple[Any, Exception | None]:
        """Runs a call, and returns its result and its exception.

        Raises Unknown if this program lacks the method, because skipping the call would let the members' states differ.
        """
        try:
            target, name, arguments, keywords = self._parse(call)
        except LockLostError as error:
            return None, error
        if name not in self.methods[target]:
            raise Unknown(f"another member has called the method {name}, which this program lacks; upgrade it")
        if target != "object":
            return self._outcome(target, name, arguments, keywords)
        self._guard = None
        self._nests_defaultdicts |= DEFAULTDICT in call
        outcome: tuple[Any, Any] = self._watched(name, self._outcome, target, name, arguments, keywords)
        return outcome

    def _outcome(self, target: str, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any]) -> tuple[Any, Any]:
        try:
            return self._run(target, name, arguments, keywords), None
        except MemoryError as error:
            raise MemoryError(f"in {name}. Each start runs this call again, so provide more memory; or let the method refuse it "
                              f'with another exception, and pass code="{self._program.code}" to Replicated') from error
        except Unknown:
            raise
        except Exception as error:
            # A TypeError may mean that the caller has another version of the method, with other parameters. In that case
            # bind() raises, and the error does not become the call's result.
            if isinstance(error, TypeError):
                inspect.signature(self.methods[target][name]).bind(*arguments, **keywords)
            return None, error

    def _new_guard(self) -> ReadGuard:
        return ReadGuard(self.target, self._listed, self.values_max, self._nests_defaultdicts)

    def _saved_form(self, names: list[str]) -> bytes | None:
        if not isinstance(saved := attributes_of(self.target), dict):
            return None
        return self.codec.outline({name: saved[name] for name in names if name in saved}, self.target)

    def read(self, name: str, function: Callable[[], Any]) -> Any:
        """Runs code of the program that must leave the state as it is, and takes back its changes.

        The code has only filled a cache if a second run has the same outcome, and changes nothing more.
        """
        def outcome() -> tuple[Any, BaseException | None]:
            try:
                return function(), None
            except BaseException as error:
                return None, error

        guard = self._guard = self._guard or self._new_guard()
        result, raised = self._watched(name, outcome)
        if changed := guard.changed():
            self._guard, filled, after = None, self._new_guard(), self._saved_form(changed)
            try:
                copy = self.codec.encode(result)  # The result may be the cache itself.
                again, raised_again = outcome()
                is_cache = not filled.changed() and self.codec.encode(again) == copy and type(raised_again) is type(raised)
            except (TypeError, ValueError):
                copy, is_cache = b"", False
            text = (f"{name} has changed {type(self.target).__name__}.{changed[0]}, but a read runs at only one member; make it "
                    "a method without @decree.reads, or leave a cache out in __getstate__")
            is_undone = guard.undo()
            is_equal = is_undone and after is not None and after == self._saved_form(changed)
            if is_equal and has_own_state(self.target):  # __getstate__ saves a blank in place of a cache, which may stay.
                return function()
            if not (is_equal and copy):
                if not (is_undone and is_cache and returns_value(inspect.getattr_static(self.target, name, None))):
                    raise MisuseError(text) from raised
                self.report_once(f"{text}. Until then, each such change is taken back")
            result = self.codec.decode(copy)
        if raised is not None:
            raise raised
        return result

    def query(self, call: bytes) -> Any:
        def run() -> Any:
            if name in self.methods[target]:
                return self._run(target, name, arguments, keywords)
            if callable(value := getattr(self.target, name)) and type(value) not in self.codec.names:
                raise TypeError(f"{name} has not run, because a {type(value).__name__} cannot be replicated; "
                                "call it from a plain method")
            return value

        target, name, arguments, keywords = self._parse(call)
        return run() if target != "object" or name in getattr(self.target, "__dict__", ()) else self.read(name, run)

    def _tables(self) -> bytes:
        return TABLES.encode(self._dicts.tables).encode(errors="surrogatepass") if self._dicts.tables else b"{}"

    def contents(self) -> bytes | None:
        """Returns bytes that are equal for equal states, or None if this state has no such bytes."""
        try:
            state = Digester.attributes(attributes_of(self.target)), self._locks.last, self._locks.holders
            head = self.codec.canonical(state, self.target)
        except (TypeError, ValueError) as error:
            self._report_unsaved(error)
            return None
        if head is None:
            self._report("nothing notices if members differ, because a set has objects with equal attributes; use a list")
        return head and head + self._tables()

    def save(self) -> bytes:
        names = self._first_names + [" ".join([name, *fields]) for name, fields in sorted(self._fields.items())]
        try:
            state = STATE_VERSION, attributes_of(self.target), names, (self._locks.last, self._locks.holders)
            head = self.codec.encode(state, self.target, is_state=True)
        except (TypeError, ValueError) as error:
            self._report_unsaved(error)
            raise NotSaved from None
        return head + b"\n" + self._tables()

    def _parse_state(self, state: bytes) -> tuple[Any, ...]:
        head, _, rest = state.partition(b"\n")
        try:
            names = [each for part in json.loads(text_of(head))[3:4] for each in part[1:] if type(each) is str]
            fields = {name: rest for name, *rest in (each.split(" ") for each in names if each.startswith("class:"))}
            saved = {"class:": names} | fields  # Earlier releases name only the first attributes.
            self.changes = Changes({kind: (saved[name], self._fields[name]) for name, kind in self._classes.items()
                                    if saved.get(name, self._fields[name]) != self._fields[name] and saved[name]})
            version, *parts = self.codec.decode(head, self.target, changes=self.changes)
            if type(version) is int and version > STATE_VERSION:
                raise Unknown("the saved state is of a later release of decree")
            attributes, known, (last, holders) = parts
            tables = json.loads(text_of(rest))
            if not (has_types((version, known, last), int, list, int) and version == STATE_VERSION
                    and (hasattr(self.target, "__setstate__") or is_table(attributes))
                    and is_table(holders, lambda holder: has_types(holder, str, int, int, float))
                    and is_table(tables, lambda table: is_table(table, lambda text: type(text) is str))):
                raise ValueError("a part is malformed")
        except (ValueError, TypeError, KeyError, RecursionError) as error:
            raise ValueError(f"the saved state is not that of a decree.Replicated: {error}") from None
        self.changes.unnamed = [kind.__name__ for name, kind in self._classes.items()
                                if name not in saved and is_positional(kind) and name.encode() in state]
        # The values of a Dict stay encoded, so they can have classes that this program does not list.
        self._fields |= {name: each for name, each in fields.items() if name not in self._classes}
        if marks := [f'["{self.codec.names[kind]}",' for kind in self.changes.fields if kind in self._listed]:
            for table in tables.values():
                for key, text in table.items():
                    if any(mark in text for mark in marks):
                        value = self.codec.decode(text.encode(errors="surrogatepass"), changes=self.changes)
                        table[key] = text_of(self.codec.encode(value))
        return attributes, known, last, holders, tables

    def load(self, state: bytes) -> None:
        """Replaces the state with a saved one. An attribute that the saving program did not know yet gets its initial value."""
        has_caches, changes = self._load(state), self.changes
        if (changes.converted or has_caches) and self.contents() is not None:
            self._load(converted := self.save())
            if self.changes.converted and words_of(self.save()) != words_of(converted):
                raise Unknown(f"{min(self.changes.converted)}.__setstate__ would change the state again at each load. Give a "
                              "converted attribute a new name, and convert only a state that has the old name")
        self.changes = changes
        for name in sorted(changes.unused):
            self.report_once(f"the saved state has {name}, which this program does not set; check that its value is converted "
                             "or no longer needed")

    def _caches(self) -> list[Any]:
        return self._program.caches

    def _load(self, state: bytes) -> bool:
        """Returns True if the state has attributes that this program does not save."""
        locks, earlier = self._locks, self._locks.holders
        attributes, known, locks.last, locks.holders, self._dicts.tables = self._parse_state(state)
        locks.heard = {name: locks.heard[name] if earlier.get(name) == holder else time.monotonic()
                       for name, holder in locks.holders.items()}
        if not self._is_fresh or all_attributes(self.target).keys() != self._first_attributes.keys():
            replace_attributes(self.target, self._copies(self._first_attributes))
        for each in (*self._caches(), *self._first_attributes.values()):
            if hasattr(type(each), "cache_clear"):
                each.cache_clear()
        self._guard, self._is_fresh, has_setter = None, False, hasattr(self.target, "__setstate__")
        if has_setter:
            self._set_by_setter(attributes, known)
        else:
            first, old = without_cached(self.target, self.codec.decode(self._first, self.target)), attributes_of(self.target)
            attributes |= {name: value for name, value in first.items() if name not in known and name not in attributes}
            self.codec.set_state(self.target, attributes, self.changes, old)
        self._count_defaultdicts(state)
        return not has_setter and not attributes.keys() <= attributes_of(self.target).keys()

    def _set_by_setter(self, state: Any, known: list[str]) -> None:
        """Calls __setstate__. An attribute that a method has deleted stays away, and a new one keeps its first value."""
        fresh, saved_fields = all_attributes(self.target), self.changes.fields.get(type(self.target), (self._first_names,))[0]
        absent = [name for name in self._first_names if name in fresh and type(state) is dict and name not in state]
        self.codec.set_state(self.target, state, self.changes)
        now = all_attributes(self.target)
        new = {name: fresh[name] for name in absent if name not in now and name not in known and name not in saved_fields}
        replace_attributes(self.target, new, [name for name in absent if name in known and now.get(name, self) is fresh[name]])

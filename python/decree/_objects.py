# SPDX-License-Identifier: MIT
"""Runs the methods of the program's object, and turns the object into an image and back.

An image is the pickle (_values.py) of (names, defaults, state, carried). names are the saved attributes of a new object of the
writer, and defaults are the lower-case attributes of its class.
state is the dict of attributes, or what __getstate__ returns. carried has those that __getstate__ leaves out although a call
has changed them, because nothing else would bring their values back.
"""
import collections
import contextlib
import copy
import enum
import functools
import gc
import inspect
import itertools
import pickletools
import sys
import types
from collections.abc import Callable, Collection, Iterable, Iterator
from typing import Any, TypeVar

from ._errors import MisuseError, VersionError
from ._places import Places, check_kept, has_unknown
from ._values import (BUILT_IN, SCALARS, Codec, SharedRow, Writer, all_attributes, cached_properties, has_own, renamed,
                      set_attributes, state_of)

F = TypeVar("F", bound=Callable[..., Any])
T = TypeVar("T")

CONTAINER_METHODS = ("__bool__", "__contains__", "__delitem__", "__getitem__", "__iter__", "__len__", "__setitem__")
CONTAINERS = (dict, list, set, collections.deque, bytearray)


def reads(method: F) -> F:
    """Marks a method that changes nothing. It is linearizable, and needs no write to disk."""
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


def variables_of(owner: object) -> dict[str, Any]:
    """Returns the data in a class or a module."""
    return {name: each for name, each in vars(owner).copy().items()
            if name[-2:] != "__" and name != "_abc_impl" and not callable(each) and not hasattr(type(each), "__get__")}


def table_of(owner: object) -> dict[Any, Any]:
    return owner if isinstance(owner, dict) else vars(owner)


def literals_in(image: bytes) -> set[str]:
    """Ignores order and sharing, which a load may change."""
    return {repr(value) for code, value, _ in pickletools.genops(image) if "GET" not in code.name and code.name != "FRAME"}


class Noting(dict[str, Any]):
    """The saved attributes for __setstate__. It notes those that are asked for by name."""

    def __init__(self, attributes: dict[str, Any]) -> None:
        super().__init__(attributes)
        self.asked: set[object] = set()

    def __getitem__(self, name: str) -> Any:
        self.asked.add(name)
        return super().__getitem__(name)

    def get(self, name: str, default: Any = None) -> Any:
        return self[name] if name in self else default


class Objects:
    """Only one thread uses it at a time."""

    def __init__(self, target: object, codec: Codec) -> None:
        if isinstance(target, type):
            raise TypeError(f"the target must be an object, not a class; write {target.__name__}()")
        if isinstance(target, tuple(BUILT_IN.values())) and not hasattr(target, "__setstate__"):
            raise TypeError(f"only attributes are saved, so the contents of a {type(target).__name__} would be lost; "
                            "keep them in an attribute of a plain class, or use decree.Dict")
        self.target, self.codec, self.methods = target, codec, methods_of(target)
        kind = type(target)
        self._classes = [base for base in dict.fromkeys(base for each in (kind, *codec.listed) for base in each.__mro__)
                         if base.__module__.partition(".")[0] not in sys.stdlib_module_names and not issubclass(base, enum.Enum)]
        self._modules = {base.__module__: sys.modules[base.__module__] for base in self._classes
                         if base.__module__ in sys.modules}
        self._name_constants()
        self._caches = [each for owner in (*self._classes, *self._modules.values()) for value in list(vars(owner).values())
                        for each in [value.fget if type(value) is property else value.__func__
                                     if type(value) in (staticmethod, classmethod) else value]
                        if hasattr(type(each), "cache_clear") and each.__module__ in self._modules]
        self._first = self._copies({name: each for name, each in all_attributes(target).items()
                                    if name not in cached_properties(kind)})
        self._first_bytes = {name: codec.try_dump(each, target) for name, each in self._first.items()}
        self._defaults = [name for base in kind.__mro__ if base in self._classes for name in variables_of(base) if name.islower()]
        first = state_of(target)
        self._names = [name for name in first if name in self._first] if type(first) is dict else []
        self._may_convert = any(has_own(each, "__setstate__") for each in (kind, *codec.listed))
        self._tries_rows = not any(has_own(each, "__setstate__") for each in codec.listed)  # That could see an empty table.
        self.reserved: set[str] = set()  # the names that Replicated answers itself
        self._carried: list[str] = []
        self._places: Places | None = None  # after the last call, unless other code has run since
        self._growing: list[tuple[Any, int]] = []
        self._present: bytes | None = None  # the object's own bytes without what is carried, if they are known
        self._image: bytes | None = None  # the image that the object equals, if any
        self.first_image = self.image()
        self._image = None  # A load must come first, because __init__ may share values with the class.

    def reset(self) -> None:
        self.open(self.first_image)
        self._image = self._present = None

    def _name_constants(self) -> None:
        """Finds the objects of listed classes in the classes and their modules, so that `is` still holds after a load."""
        found = [(f"{owner.__name__}.{name}" if isinstance(owner, type) else name, value)
                 for owner in (*self._classes, *self._modules.values()) for name, value in variables_of(owner).items()]
        items = [(f"{name}[{key!a}]", each) for name, value in found if type(value) in (dict, list, tuple)
                 for key, each in list(value.items() if type(value) is dict else enumerate(value))
                 if type(each) in self.codec.makers]
        for name, value in items + found:
            if type(value) in self.codec.makers and not isinstance(value, (enum.Enum, tuple)):
                self.codec.name_constant(name, value)

    def _copies(self, attributes: dict[str, Any]) -> dict[str, Any]:
        """Copies collections and the program's objects deeply. Other values, such as locks and constants, stay themselves."""
        kept = {id(each): each for module in self._modules.values() if attributes for each in variables_of(module).values()
                if not issubclass(type(each), CONTAINERS)} | {id(self.target): self.target}
        waiting, seen = list(attributes.values()), set()
        for each in waiting:
            if type(each) not in SCALARS and id(each) not in kept and id(each) not in seen:
                seen.add(id(each))
                if type(each) in (*CONTAINERS, tuple) or (type(each).__module__ in self._modules and not callable(each)):
                    waiting += gc.get_referents(each)
                elif not isinstance(each, (Collection, types.SimpleNamespace)):
                    kept[id(each)] = each
        copies = dict(attributes)
        for name, value in attributes.items():
            with contextlib.suppress(Exception):
                copies[name] = copy.deepcopy(value, kept)
        return copies

    # ---- images ----

    def _write(self, carried: dict[str, Any]) -> bytes:
        writer = Writer(self.codec, self.target)
        state = writer.attributes_of(self.target)
        try:
            image = writer.write_with_rows((self._names, self._defaults, state, carried),
                                           state.values() if self._tries_rows and type(state) is dict else ())
        except SharedRow:
            self._tries_rows = False
            return self._write(carried)
        if not carried:
            owners = [*writer.growing, *[self.target] * bool(cached_properties(type(self.target)))]
            self._growing = [(each, len(table_of(each))) for each in owners]
        self._present = None if carried else image
        return image

    def image(self) -> bytes:
        attributes = all_attributes(self.target)
        self._image = self._write({name: attributes[name] for name in self._carried})
        return self._image

    def open(self, image: bytes) -> None:
        """Gives the object this state, unless it has it. Raises VersionError if the class does not fit."""
        if image == self._image:
            return
        try:
            self._load(image)
            if self._may_convert and (once := self.image()) != image:
                self._load(once)
                if (twice := self.image()) != once:
                    if literals_in(twice) != literals_in(once):
                        raise VersionError("__setstate__ would change the state again at each load. Give a converted attribute "
                                           "a new name, and convert only a state that has the old name")
                    self._may_convert = False  # The comparison is slow, and has found the class sound.
        except Exception as error:
            self._image = None
            raise unfit(error) from error
        self._image = image

    def _load(self, image: bytes) -> None:
        self.restore(*self.codec.load(image, self.target))

    def restore(self, names: list[str], defaults: list[str] | None, state: Any, carried: dict[str, Any]) -> None:
        """Replaces the state. An attribute that a method has deleted stays away, and a new one gets its first value."""
        target, saved = self.target, dict(state) if type(state) is dict else {}
        has_setter = has_own(type(target), "__setstate__")
        self._image = self._present = self._places = None
        fresh = self._copies({name: each for name, each in self._first.items() if has_setter or name not in saved})
        self._delete(all_attributes(target))
        for each in (*self._caches, *fresh.values()):
            if hasattr(type(each), "cache_clear"):
                each.cache_clear()
        theirs, own = names + (self._defaults if defaults is None else defaults), self._names + self._defaults
        lost = [name for name in theirs if name in saved and name not in own and name not in self._first]
        gained = [name for name in own if name not in theirs]
        if has_setter:
            set_attributes(target, fresh)
            lost = self._convert(state, fresh, lost, gained)
        else:
            set_attributes(target, state | fresh)
        if lost and gained:
            raise renamed(type(target), lost, gained)
        now = all_attributes(target)
        absent = [name for name in fresh if name not in saved and now.get(name, fresh[name]) is fresh[name]]
        set_attributes(target, {name: fresh[name] for name in absent})
        self._delete(name for name in absent if name in names and name in self._names and type(state) is dict)
        self._carried = [name for name in carried if not has_setter or name not in now or name in absent
                         and self.codec.try_dump(now[name], target) == self._first_bytes[name]]
        set_attributes(target, {name: carried[name] for name in self._carried})

    def _delete(self, names: Iterable[str]) -> None:
        for name in names:
            object.__delattr__(self.target, name)

    def _convert(self, state: Any, fresh: dict[str, Any], lost: list[str], gained: list[str]) -> list[str]:
        """Calls __setstate__. Returns the lost attributes that it has ignored."""
        target: Any = self.target
        target.__setstate__(given := Noting(state) if type(state) is dict else state)
        if given is state:
            return []
        now, kind = all_attributes(target), type(target).__name__
        taken = given.asked | (state.keys() - given.keys())
        unset = [name for name in fresh if now.get(name) is fresh[name] and name in self._names]
        for name in unset:
            if name in state and name not in taken and self.codec.try_dump(state[name], target) != self._first_bytes[name]:
                raise VersionError(f"{kind}.__setstate__ does not restore {name}; set it there, or remove it from the saved dict")
        forgotten = [name for name in gained if name in unset and name not in given]
        for name in now if lost and forgotten else ():
            if name not in state and name not in fresh and name not in self._defaults:
                raise VersionError(f"{kind}.__setstate__ sets {name}, but not {', '.join(forgotten)}. Correct the name, or set "
                                   "it in __init__ too")
        is_moved = any(now.get(name) is not fresh.get(name) for name in gained)
        return [name for name in lost if name not in taken and (name in now or not is_moved)]

    # ---- calls ----

    def run(self, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any]) -> Any:
        if name in self.methods:
            result = self.methods[name](*arguments, **keywords)
            return list(result) if name == "__iter__" else result
        if callable(value := getattr(self.target, name)) and type(value) not in self.codec.names:
            raise TypeError(f"{name} has not run, because a {type(value).__name__} cannot be replicated; "
                            "call it from a plain method")
        return value

    def _contents(self, value: object) -> object:
        if type(value) in SCALARS:
            return None
        if type(value) is itertools.count:
            return repr(value)
        return self.codec.try_dump(value) or (len(value) if isinstance(value, CONTAINERS) else None)

    @contextlib.contextmanager
    def _same_classes(self, name: str) -> Iterator[None]:
        """Refuses a change of a class attribute, and takes it back."""
        before = [(kind, {key: (each, self._contents(each)) for key, each in variables_of(kind).items()})
                  for kind in self._classes if not issubclass(kind, tuple)]
        changed = []
        try:
            yield
        finally:
            for kind, earlier in before:
                for key in (now := variables_of(kind)).keys() - earlier.keys():
                    changed.append(f"{kind.__name__}.{key}")
                    delattr(kind, key)
                for key, (value, data) in earlier.items():
                    if (is_spoilt := self._contents(value) != data) or now.get(key, self) is not value:
                        changed.append(f"{kind.__name__}.{key}")
                        setattr(kind, key, self.codec.load(data) if is_spoilt and isinstance(data, bytes) else value)
        if changed:
            raise MisuseError(f"{name} has changed {changed[0]}, which is no part of the state, so the call is taken back; keep "
                              "the value in an attribute of self, and set it in __init__")

    def _left_out(self) -> dict[str, bytes | None]:
        """Returns the bytes of each attribute that __getstate__ leaves out, or replaces by a blank."""
        kind = type(self.target)
        if not has_own(kind, "__getstate__") or type(state := state_of(self.target)) is not dict:
            return {}
        return {name: self.codec.try_dump(each, self.target) for name, each in all_attributes(self.target).items()
                if name not in cached_properties(kind)
                and (name not in state or (state[name] is not each and not has_own(kind, "__setstate__")))}

    def _keeping_unknown(self, name: str, call: Callable[[], T]) -> T:
        if not has_unknown(self.codec):
            return call()
        before = self._places or Places(self.codec, self.target)
        result = call()
        self._places = Places(self.codec, self.target)
        check_kept(name, before, self._places)
        return result

    def write(self, image: bytes, name: str, *calls: Callable[[], T]) -> tuple[list[T], bytes]:
        """Runs calls on a state, and returns the next state too. Raises an exception if their effect cannot be replicated."""
        self.open(image)
        before, free, self._image = self._left_out(), self.reserved.difference(all_attributes(self.target)), None
        with self._same_classes(name):
            results = [self._keeping_unknown(name, call) for call in calls]
        if hidden := free.intersection(all_attributes(self.target)):
            raise MisuseError(f"{name} is taken back, because Replicated would hide the new attribute {min(hidden)}; set that "
                              "in __init__ too")
        self._carried = [key for key, data in self._left_out().items() if data not in (None, self._first_bytes.get(key))
                         and (key in self._carried or data != before.get(key))]
        try:
            return results, self.image()
        except (TypeError, ValueError) as error:
            raise type(error)(f"{name} is taken back, because the state cannot be saved after it: {error}") from None

    def read(self, image: bytes, name: str, queries: Callable[[], T]) -> T:
        """Runs queries on a state. Raises MisuseError if they change it."""
        self.open(image)
        before, self._image, self._places = self._present or self._write({}), None, None
        with self._same_classes(name):
            result = queries()
        for owner, size in self._growing:
            table = table_of(owner)
            for key in list(itertools.islice(reversed(table), max(0, len(table) - size))):
                make = getattr(owner, "default_factory") if owner is table else None
                if self._is_blank(table[key], make(), make()) if make else key in cached_properties(owner.__class__):
                    del table[key]
        with contextlib.suppress(TypeError, ValueError):
            if self._write({}) == before:
                self._image = image
                return result
        raise MisuseError(f"{name} has changed the state of {type(self.target).__name__}, but is a read, so it is taken back; "
                          "make it a method without @decree.reads, or leave a cache out in __getstate__")

    def _is_blank(self, value: Any, new: Any, twin: Any) -> bool:
        """Returns True if lookups alone can have made this of a new value. A part in which its twin differs is free."""
        if type(value) is type(new) is collections.defaultdict and (make := value.default_factory) and not new:
            return all(self._is_blank(each, make(), make()) for each in value.values())
        if type(value) is type(new) and type(new) in self.codec.with_dict:
            return all(name in cached_properties(value.__class__) or name in vars(new)
                       and self._is_blank(each, vars(new)[name], vars(twin).get(name)) for name, each in vars(value).items())
        return (data := self.codec.try_dump(new)) == self.codec.try_dump(value) or data != self.codec.try_dump(twin)


def unfit(error: Exception) -> VersionError:
    reason = str(error) if isinstance(error, VersionError) else repr(error)
    return VersionError(f"this program cannot load the state, which other code has saved: {reason}. Nothing is lost")

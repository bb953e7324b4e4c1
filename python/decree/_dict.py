# SPDX-License-Identifier: MIT
"""A replicated dict."""
import decimal
import functools
from collections.abc import Generator, Iterable, Iterator, Mapping, MutableMapping
from typing import Any, TypeVar, cast, overload

from ._convert import wrong_type
from ._errors import VersionError
from ._places import Places, check_kept, have_same_unknown
from ._replicated import Replicated, View
from ._runner import Call
from ._state import MISSING, from_stored, is_foreign, shapes_in, to_stored
from ._values import SCALARS, digest_of
from ._waiting import Deadline, Future, settle

K = TypeVar("K")
V = TypeVar("V")
T = TypeVar("T")
Steps = Generator[Call, Any, T]  # yields calls, receives their results, and returns the result of a method

NO_DEFAULT: Any = object()


def check_key(key: object) -> None:
    """Refuses a key that is not a str, bytes, an int or a tuple of these.

    Other keys could be equal at one member, and differ at another that has other code.
    """
    if type(key) is tuple:
        for part in key:
            check_key(part)
    elif type(key) not in (str, bytes, int):
        raise wrong_type("a key", "a str, bytes, an int or a tuple of them", key)


class Dict(View, MutableMapping[K, V]):
    """The dict with this name in the cluster of a Replicated. It is empty at first.

    Each method is one atomic, linearizable step. Values are copies, so `d[k].append(x)` changes nothing, and `d[k] += 1`
    is two steps: use add(), compare_and_set() or a Lock. keys(), values() and items() return lists. copy() returns the
    whole dict of one moment, while dict(d) reads each key on its own.
    """

    MISSING: Any = object()  # In compare_and_set(), this means that the key has no value.

    def __init__(self, cluster: Replicated[Any], name: str = "") -> None:
        if not isinstance(cluster, Replicated) or type(name) is not str:
            raise TypeError("a Dict takes a decree.Replicated, and a name as str")
        self._route, self._topic = cluster._route, ("dict", name)

    def _stored(self, value: object) -> Any:
        return MISSING if value is self.MISSING else to_stored(self._route.caller.codec, value)

    def _value(self, stored: Any) -> Any:
        return self.MISSING if stored == MISSING else from_stored(self._route.caller.codec, stored)

    def _call(self, verb: str, *arguments: object, subject: str = "", continues: bool = False) -> Call:
        name = self._topic[1]
        is_read = verb in ("get", "copy", "count")
        return self._route.call("state", verb, (name, *arguments), is_read, f"{subject or verb} {name}", continues)

    def _perform(self, steps: Steps[T]) -> T:
        result, deadline = None, Deadline(self._route.timeout)
        while True:
            try:
                call = steps.send(result)
            except StopIteration as end:
                return cast(T, end.value)
            result = self._route.caller.perform(call, deadline)

    def _submit(self, steps: Steps[T]) -> Future[T]:
        def go_on(done: Any) -> None:
            try:
                caller.submit(steps.send(done.result()), deadline).add_done_callback(go_on)
            except StopIteration as end:
                settle(future, end.value, None)
            except Exception as error:
                settle(future, None, error)

        future: Future[T] = Future()
        caller, deadline = self._route.caller, Deadline(self._route.timeout)
        caller.submit(next(steps), deadline).add_done_callback(go_on)
        return future

    def _lookup(self, verb: str, key: object, default: object, *more: object) -> Steps[Any]:
        check_key(key)
        if (stored := (yield self._call(verb, key, *more))) == MISSING and default is NO_DEFAULT:
            raise KeyError(key)
        return default if stored == MISSING else self._value(stored)

    def _pop(self, key: object, default: object) -> Steps[tuple[Any, Any]]:
        """A value that other classes have written is removed only after it has loaded here. None is the last key."""
        shapes = self._route.caller.codec.shapes
        counts, found, stored = yield self._call("pop", key, shapes)
        while not counts:
            self._value(stored)
            counts, found, stored = yield self._call("pop", key, [*shapes, digest_of(stored)], continues=True)
        if stored == MISSING and default is NO_DEFAULT:
            raise KeyError("the dict is empty" if key is None else key)
        return found, default if stored == MISSING else self._value(stored)

    def _pop_value(self, key: object, default: object) -> Steps[Any]:
        check_key(key)
        return (yield from self._pop(key, default))[1]

    def _check_overwrite(self, key: object, old: Any, new: Any) -> None:
        codec = self._route.caller.codec
        if shapes_in(new) and is_foreign(old, codec.shapes):
            try:
                before, after = Places(codec, self._value(old)), Places(codec, self._value(new))
            except VersionError as error:
                raise VersionError(f"the value of {key!r} stays, because {error}. To discard it, use del") from None
            check_kept(f"the write of {key!r}", before, after, identity=codec.dump)

    def _equals(self, stored: Any, expected: object) -> bool:
        codec, value = self._route.caller.codec, self._value(stored)
        return (value == expected and have_same_unknown(codec, value, expected)
                or self._stored(value) == self._stored(expected))  # as for a NaN that another class has written

    def _put(self, items: dict[Any, Any]) -> Steps[None]:
        known = list(self._route.caller.codec.shapes)
        counts, foreign = yield self._call("put", items, known, subject="update")
        while not counts:
            for key, stored in foreign.items():
                self._check_overwrite(key, stored, items[key])
                known.append(digest_of(stored))
            counts, foreign = yield self._call("put", items, known, subject="update", continues=True)

    def _replace(self, key: object, old: Any, new: Any, subject: str, continues: bool = True) -> Call:
        self._check_overwrite(key, old, new)
        return self._call("replace", key, old, new, subject=subject, continues=continues)

    def _update(self, items: dict[Any, Any], waits: bool = True) -> Any:
        if not {str, int, bytes}.issuperset(map(type, items)):
            check_key(tuple(items))
        if not SCALARS.issuperset(map(type, items.values())):
            items = dict(zip(items, map(functools.partial(to_stored, self._route.caller.codec), items.values())))
            if self._route.caller.codec.listed and any(map(shapes_in, items.values())):
                return self._perform(self._put(items)) if waits else self._submit(self._put(items))
        return self._route.send(self._call("update", items), waits)

    def _add(self, key: object, amount: Any) -> Steps[Any]:
        """The cluster adds numbers. Other sums are made here, and count if the value is still the same."""
        check_key(key)
        context = self._route.caller.context
        counts, stored = yield self._call("add", key, self._stored(amount), context.prec, context.rounding)
        while not counts:
            with decimal.localcontext(context):
                total = (0 if stored == MISSING else self._value(stored)) + amount
            counts, stored = yield self._replace(key, stored, self._stored(total), "add")
        return self._value(stored)

    def _compare_and_set(self, key: object, expected: object, value: object) -> Steps[bool]:
        """Equal values can have different bytes. Then this tries again with the bytes that the key has."""
        check_key(key)
        stored, new = self._stored(expected), self._stored(value)
        expected = self._value(stored)
        counts, stored = yield self._replace(key, stored, new, "replace", continues=False)
        while not counts and self._equals(stored, expected):
            counts, stored = yield self._replace(key, stored, new, "replace")
        return bool(counts)

    def __getitem__(self, key: K) -> V:
        return cast(V, self._perform(self._lookup("get", key, NO_DEFAULT)))

    def __setitem__(self, key: K, value: V) -> None:
        self._update({key: value})

    def __delitem__(self, key: K) -> None:
        check_key(key)
        if self._route.send(self._call("pop", key))[2] == MISSING:
            raise KeyError(key)

    def __contains__(self, key: object) -> bool:
        check_key(key)
        return bool(self._route.send(self._call("get", key)) != MISSING)

    def __iter__(self) -> Iterator[K]:
        return iter(self._route.send(self._call("copy"))[0])

    def __len__(self) -> int:
        return int(self._route.send(self._call("count")))

    def __repr__(self) -> str:
        return f"<decree.Dict {self._topic[1]!r}>"

    def keys(self) -> list[K]:  # type: ignore[override]
        return list(iter(self))

    def items(self) -> list[tuple[K, V]]:  # type: ignore[override]
        return list(self.copy().items())

    def values(self) -> list[V]:  # type: ignore[override]
        return list(self.copy().values())

    def copy(self) -> dict[K, V]:
        table, is_encoded = self._route.send(self._call("copy"))
        return dict(zip(table, map(self._value, table.values()))) if is_encoded else cast(dict[K, V], table)

    @overload
    def pop(self, key: K, /) -> V:
        ...

    @overload
    def pop(self, key: K, default: V | T, /) -> V | T:
        ...

    def pop(self, key: K, default: Any = NO_DEFAULT) -> Any:
        return self._perform(self._pop_value(key, default))

    def popitem(self) -> tuple[K, V]:
        return self._perform(self._pop(None, NO_DEFAULT))

    def setdefault(self, key: K, default: V = cast(Any, None)) -> V:
        return cast(V, self._perform(self._lookup("setdefault", key, NO_DEFAULT, self._stored(default))))

    def update(self, other: Mapping[K, V] | Iterable[tuple[K, V]] = (), /, **more: V) -> None:  # type: ignore[override]
        self._update(dict(cast(Any, other), **more))

    def clear(self) -> None:
        self._route.send(self._call("clear"))

    def add(self, key: K, amount: V | int = 1) -> V:
        """Adds to the value, which is 0 if it is missing, and returns the sum."""
        return cast(V, self._perform(self._add(key, amount)))

    def compare_and_set(self, key: K, expected: V, value: V) -> bool:
        """Sets the value only if the present one equals `expected`. As either argument, Dict.MISSING means no value."""
        return self._perform(self._compare_and_set(key, expected, value))

    def get_async(self, key: K, default: V | None = None) -> Future[V | None]:
        return self._submit(self._lookup("get", key, default))

    def set_async(self, key: K, value: V) -> Future[None]:
        return cast(Future[None], self._update({key: value}, False))

    def pop_async(self, key: K, default: V = NO_DEFAULT) -> Future[V]:
        return self._submit(self._pop_value(key, default))

    def add_async(self, key: K, amount: V | int = 1) -> Future[V]:
        return self._submit(self._add(key, amount))

    def compare_and_set_async(self, key: K, expected: V, value: V) -> Future[bool]:
        return self._submit(self._compare_and_set(key, expected, value))

# SPDX-License-Identifier: MIT
"""A replicated dict."""
import dataclasses
from collections.abc import Callable, Iterator, MutableMapping
from typing import Any

from ._convert import wrong_type
from ._objects import text_of
from ._replicated import Replicated
from ._waiting import Future

NO_DEFAULT: Any = object()


def check_key(key: object) -> None:
    """Refuses a key that is not a str, bytes, an int or a tuple of these.

    Keys are compared by their encoded bytes, and equal values such as 1, 1.0 and True have different bytes.
    """
    if type(key) is tuple:
        for part in key:
            check_key(part)
    elif type(key) not in (str, bytes, int):
        raise wrong_type("a key", "a str, bytes, an int or a tuple of them", key)


class Dict(MutableMapping[Any, Any]):
    """The dict with this name in the cluster of a Replicated. It is empty at first.

    Each method is one atomic, linearizable step. Values are copies, so `d[k].append(x)` changes nothing, and `d[k] += 1`
    is two steps: use add(), compare_and_set() or a Lock. keys(), values() and items() return lists. copy() returns the
    whole dict of one moment, while dict(d) reads each key on its own.
    """

    MISSING: Any = object()  # In compare_and_set(), this means that the key has no value.

    def __init__(self, cluster: Replicated, name: str = "") -> None:
        if not isinstance(cluster, Replicated) or type(name) is not str:
            raise TypeError("a Dict takes a decree.Replicated, and a name as str")
        self._route, self._name = cluster._route, name

    def _view(self, **changes: Any) -> "Dict":
        view = object.__new__(Dict)
        view._route, view._name = dataclasses.replace(self._route, **changes), self._name
        return view

    def _text(self, value: object) -> str | None:
        return None if value is self.MISSING else text_of(self._route.caller.codec.encode(value))

    def _key(self, key: object) -> str | None:
        check_key(key)
        return self._text(key)

    def _value(self, text: str) -> Any:
        return self._route.caller.codec.decode(text.encode(errors="surrogatepass"))

    def _or(self, key: object, default: object) -> Callable[[str | None], Any]:
        def convert(text: str | None) -> Any:
            if text is None and default is NO_DEFAULT:
                raise KeyError(key)
            return default if text is None else self._value(text)

        return convert

    def _perform(self, method: str, *arguments: object) -> Any:
        return self._route.perform("dicts", method, self._name, *arguments)

    def _submit(self, method: str, *arguments: object, convert: Callable[[Any], Any] = lambda result: result) -> Future[Any]:
        return self._route.submit("dicts", method, self._name, *arguments, convert=convert)

    def __getitem__(self, key: Any) -> Any:
        return self._or(key, NO_DEFAULT)(self._perform("get", self._key(key)))

    def __setitem__(self, key: Any, value: Any) -> None:
        self.update([(key, value)])

    def __delitem__(self, key: Any) -> None:
        self.pop(key)

    def __iter__(self) -> Iterator[Any]:
        return map(self._value, self._perform("items", False))

    def __len__(self) -> int:
        return int(self._perform("count"))

    def __repr__(self) -> str:
        return f"<decree.Dict {self._name!r}>"

    def keys(self) -> Any:
        return list(iter(self))

    def items(self) -> Any:
        return [(self._value(key), self._value(value)) for key, value in self._perform("items", True)]

    def values(self) -> Any:
        return [value for _, value in self.items()]

    def copy(self) -> dict[Any, Any]:
        return dict(self.items())

    def pop(self, key: Any, default: Any = NO_DEFAULT) -> Any:
        return self._or(key, default)(self._perform("swap", self._key(key), None))

    def popitem(self) -> tuple[Any, Any]:
        key, value = self._perform("popitem")
        return self._value(key), self._value(value)

    def setdefault(self, key: Any, default: Any = None) -> Any:
        return self._value(self._perform("setdefault", self._key(key), self._text(default)))

    def update(self, other: Any = (), /, **more: Any) -> None:
        self._perform("update", [(self._key(key), self._text(value)) for key, value in dict(other, **more).items()])

    def clear(self) -> None:
        self._perform("clear")

    def add(self, key: Any, amount: Any = 1) -> Any:
        """Adds to the value, which is 0 if it is missing, and returns the sum."""
        return self._perform("add", self._key(key), amount)

    def compare_and_set(self, key: Any, expected: Any, value: Any) -> bool:
        """Sets the value only if the present one equals `expected`. As either argument, Dict.MISSING means no value."""
        return bool(self._perform("compare_and_set", self._key(key), self._text(expected), self._text(value)))

    def get_async(self, key: Any, default: Any = None) -> Future[Any]:
        return self._submit("get", self._key(key), convert=self._or(key, default))

    def set_async(self, key: Any, value: Any) -> Future[None]:
        return self._submit("update", [(self._key(key), self._text(value))])

    def pop_async(self, key: Any, default: Any = NO_DEFAULT) -> Future[Any]:
        return self._submit("swap", self._key(key), None, convert=self._or(key, default))

    def add_async(self, key: Any, amount: Any = 1) -> Future[Any]:
        return self._submit("add", self._key(key), amount)

    def compare_and_set_async(self, key: Any, expected: Any, value: Any) -> Future[bool]:
        return self._submit("compare_and_set", self._key(key), self._text(expected), self._text(value))

# SPDX-License-Identifier: MIT
"""ordinary.py -- classes as people write them. Each has the call put(key, number) and the read get(key).

As a program, with the arguments NAME RELEASE FOLDER CLUSTERS, it is a member of one cluster for each class that must work.
Each line of its input is an expression of `x`, and the answer has its value for each class.
"""
import bisect
import collections
import concurrent.futures
import contextlib
import dataclasses
import datetime
import decimal
import enum
import functools
import heapq
import itertools
import json
import logging
import random
import re
import sys
import threading
import time
import types
import typing
import uuid

import decree

SOUND = []  # These behave like a plain object.
REFUSED = {}  # A call of these raises an exception with the given words.

PLANS = {0: {"quota": 1, "tags": ["free"]}, 1: {"quota": 100, "tags": []}}
SQUARES = {}
UNSET = object()


def sound(kind):
    SOUND.append(kind)
    return kind


def fails(words):
    def enter(kind):
        REFUSED[kind] = words
        return kind
    return enter


class Level(enum.Enum):
    LOW = 0
    HIGH = 1


class Point(typing.NamedTuple):
    x: int
    y: int


@dataclasses.dataclass(frozen=True, slots=True, order=True)
class Task:
    rank: int
    name: str


@dataclasses.dataclass
class Cart:
    items: list = dataclasses.field(default_factory=list)

    @functools.cached_property
    def total(self):
        return sum(self.items)


class Person:
    def __init__(self, name, home=None):
        self.name, self.home, self.friends = name, home, set()


NOBODY = Person("nobody")
TYPES = [Level, Point, Task, Cart, Person]


@sound
class Ledger:
    def __init__(self):
        self.rows = []

    def put(self, key, number):
        self.rows.append((key, number))
        self._changed()
        return len(self.rows)

    def _changed(self):
        pass

    def _sum(self, key):
        return sum(number for each, number in self.rows if each == key)

    @decree.reads
    def get(self, key):
        return self._sum(key)


class Table:
    def __init__(self):
        self.table = {}

    @decree.reads
    def get(self, key):
        return self.table.get(key)


class SavesRows(Ledger):
    def __getstate__(self):
        return {"rows": self.rows}


# ---- caches and lazy attributes ----

@sound
class Memo(SavesRows):
    def __init__(self):
        super().__init__()
        self._memo = {}

    def _changed(self):
        self._memo.clear()

    @decree.reads
    def get(self, key):
        if key not in self._memo:
            self._memo[key] = self._sum(key)
        return self._memo[key]


@sound
class BlankedMemo(Memo):
    def __getstate__(self):
        return vars(self) | {"_memo": {}}


@sound
class MemoWithSetstate(Memo):
    def __setstate__(self, saved):
        vars(self).update(saved)


@sound
class SpentBonus(MemoWithSetstate):
    def __init__(self):
        super().__init__()
        self.bonus = 100

    def __getstate__(self):
        return {name: value for name, value in vars(self).items() if name != "_memo"}

    def put(self, key, number):
        return super().put(key, number + vars(self).pop("bonus", 0))


@sound
class MemoOfALibrary(Memo):
    def __init__(self):
        self.rows, self._memo = [], collections.UserDict()


class LockedCache:
    def __init__(self):
        self.lock, self.values = threading.Lock(), {}


@sound
class CacheObject(SavesRows):
    def __init__(self):
        self.rows, self._cache, self._log = [], LockedCache(), logging.getLogger("app")

    def _changed(self):
        self._log.debug("changed")
        self._cache.values.clear()

    @decree.reads
    def get(self, key):
        with self._cache.lock:
            return self._cache.values.setdefault(key, self._sum(key))


@sound
class Sentinel(SavesRows):
    def __init__(self):
        self.rows, self._last = [], types.SimpleNamespace(count=UNSET)

    def _changed(self):
        self._last.count = UNSET

    @decree.reads
    def get(self, key):
        if self._last.count is UNSET:
            self._last.count = len(self.rows)
        return self._last.count


@sound
class LazyAttribute(SavesRows):
    def _changed(self):
        vars(self).pop("_latest", None)

    @decree.reads
    def get(self, key):
        if not hasattr(self, "_latest"):
            self._latest = dict(self.rows)
        return self._latest.get(key)


@sound
class CachedProperty(Ledger):
    @functools.cached_property
    def latest(self):
        return dict(self.rows)

    def _changed(self):
        vars(self).pop("latest", None)

    @decree.reads
    def get(self, key):
        return self.latest.get(key)


@sound
class LruMethod(Ledger):
    @functools.lru_cache(100)
    def _sum(self, key):
        return super()._sum(key)

    def _changed(self):
        self._sum.cache_clear()


@sound
class CachedRead(Ledger):
    @decree.reads
    @functools.cache
    def get(self, key):
        return self._sum(key)

    def _changed(self):
        self.get.cache_clear()


@sound
class LruOfTheObject(SavesRows):
    def __init__(self):
        self.rows, self._sum = [], functools.cache(self._sum)

    def _changed(self):
        self._sum.cache_clear()


class ReadsAtOnce:
    def __init__(self):
        super().__init__()
        assert not any(self.get(key) for key in "xyz")


@sound
class WarmLru(ReadsAtOnce, LruMethod):
    pass


@sound
class WarmLruOfTheObject(ReadsAtOnce, LruOfTheObject):
    pass


@sound
class WarmProperty(ReadsAtOnce, CachedProperty, SavesRows):
    pass


@functools.cache
def digits(number):
    return list(str(number))


@sound
class PureCache(Table):
    def put(self, key, number):
        self.table[key] = digits(number % 2)


class Indexed(SavesRows):
    def __init__(self):
        self.rows, self._index = [], {}

    def _changed(self):
        self._index.update(self.rows[-1:])

    @decree.reads
    def get(self, key):
        return self._index.get(key)


@sound
class RebuiltIndex(Indexed):
    def __setstate__(self, saved):
        self.rows, self._index = saved["rows"], dict(saved["rows"])


@sound
class AttributesInAnyOrder:
    def put(self, key, number):
        setattr(self, key, number)

    def __setstate__(self, saved):
        vars(self).update(sorted(saved.items(), reverse=True))

    @decree.reads
    def get(self, key):
        return getattr(self, key, None)


# ---- constants and shared values ----

@sound
class ConstantTable(Table):
    def put(self, key, number):
        self.table.setdefault(key, []).append(PLANS[number % 2])


@sound
class CopiedConstant(Table):
    DEFAULTS = {"tags": ["new"], "number": 0}

    def put(self, key, number):
        self.table[key] = {**self.DEFAULTS, "number": number}


@sound
class ConstantObject(Table):
    def put(self, key, number):
        self.table[key] = Person(key) if number % 2 else NOBODY

    @decree.reads
    def get(self, key):
        return self.table.get(key) is NOBODY


@sound
class TwoIndexes(Table):
    def put(self, key, number):
        self.table.setdefault(number % 2, self.table.setdefault(key, [])).append(number)


@sound
class Friends(Table):
    def put(self, key, number):
        one, other = (self.table.setdefault(name, Person(name, self)) for name in (key, str(number % 3)))
        one.friends.add(other)
        other.friends.add(one)

    @decree.reads
    def get(self, key):
        return sorted(each.name for each in self.table.get(key, NOBODY).friends)


# ---- other values ----

@sound
class DefaultInTheClass:
    count = 0

    def put(self, key, number):
        self.count += number

    @decree.reads
    def get(self, key):
        return self.count


@sound
@dataclasses.dataclass(slots=True)
class Shop:
    carts: dict = dataclasses.field(default_factory=lambda: collections.defaultdict(Cart))

    def put(self, key, number):
        self.carts[key] = Cart([*self.carts[key].items, number])

    @decree.reads
    def get(self, key):
        return self.carts[key].total


@sound
class Heap(Table):
    def put(self, key, number):
        heapq.heappush(tasks := self.table.setdefault(key, []), Task(number, key))
        return heapq.heappop(tasks) if len(tasks) > 2 else None


@sound
class Ranking(Table):
    def put(self, key, number):
        bisect.insort(self.table.setdefault(key, []), Point(number, -number))


@sound
class Window(Table):
    def put(self, key, number):
        self.table.setdefault(key, collections.deque(maxlen=2)).append(Level(number % 2))


@sound
class Money(Table):
    def put(self, key, number):
        self.table[key] = self.table.get(key, 0) + decimal.Decimal(number) / 3
        if number % 4 == 3:
            raise ValueError("booked, but too late")


@sound
class Dice(Table):
    def put(self, key, number):
        self.table[key] = datetime.date(2020, 1, random.Random(number).randint(1, 28)), uuid.uuid5(uuid.NAMESPACE_DNS, key)


@sound
class Tags(Table):
    def put(self, key, number):
        self.table.setdefault(key, set()).add(f"tag {number}")

    @decree.reads
    def get(self, key):
        return sorted(self.table.get(key, ()))


# ---- slips ----

@fails("has changed LazyPattern.pattern")
class LazyPattern(Table):
    pattern = None

    def put(self, key, number):
        LazyPattern.pattern = LazyPattern.pattern or re.compile(r"\d")
        self.table[key] = self.pattern.findall(str(number))


@fails("has changed Metrics.calls")
class Metrics(Ledger):
    calls = 0

    def _changed(self):
        Metrics.calls += 1


@sound
class GlobalMemo(Table):
    def put(self, key, number):
        self.table[key] = SQUARES.setdefault(number, number * number)


@fails("get has changed the state of SavedMemo")
class SavedMemo(Memo):
    __getstate__ = object.__getstate__


@sound
class LostIndex(Indexed):
    pass


@fails("get has changed CacheInTheClass.sums")
class CacheInTheClass(Ledger):
    sums = {}

    def _sum(self, key):
        return self.sums.setdefault(key, super()._sum(key))


@fails("put has changed IdsInTheClass.ids")
class IdsInTheClass(Table):
    ids = itertools.count()

    def put(self, key, number):
        self.table[key] = next(self.ids)


@sound
class Clock(Table):
    def put(self, key, number):
        self.table[key] = time.time_ns(), uuid.uuid4(), random.random(), {key, str(number)}.pop(), number

    @decree.reads
    def get(self, key):
        return self.table.get(key, [None])[-1]


@fails("get has changed the state of TakingRead")
class TakingRead(Ledger):
    @decree.reads
    def get(self, key):
        return self.rows and self.rows.pop()


@fails("the class function cannot be replicated")
class KeptFunction(Table):
    def put(self, key, number):
        self.table[key] = lambda: number


def outcome(expression, x):
    try:
        return repr(eval(expression, {"x": x}))
    except Exception as error:
        return repr(error)


def serve(name, release, folder, clusters):
    """The name "plain" serves objects that are not replicated."""
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(len(SOUND)) as pool:
        members = {kind.__name__: type(kind.__name__, (kind,), {"RELEASE": release})() for kind in SOUND}
        for kind, cluster in json.loads(clusters).items() if name != "plain" else ():
            members[kind] = stack.enter_context(decree.Replicated(
                members[kind], types=TYPES, name=name, cluster=cluster, data_dir=f"{folder}/{kind}-{name}", timeout=120,
                journal_bytes=1 << 20, heartbeat=0.5, election_timeout=3))
        for line in sys.stdin:
            print(json.dumps(dict(zip(members, pool.map(functools.partial(outcome, line), members.values())))), flush=True)


if __name__ == "__main__":
    serve(*sys.argv[1:])

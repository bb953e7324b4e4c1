# SPDX-License-Identifier: MIT
"""The ordered log."""
import contextlib
import ctypes
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, field
from typing import ClassVar

from . import _abi
from ._convert import U32_MAX, U64_MAX, Bytes, to_bytes, to_integer, to_optional, to_pointer
from ._errors import ClosedError, CompactedError, ConflictError, InvalidError
from ._library import check, library
from ._options import options_struct
from ._replica import Replica
from ._session import Request, Session
from ._waiting import Deadline, Future, Outcome, check_may_block

BATCH_ITEMS = 256  # follow() reads this many items at a time.
WATCH_MS = 50  # Nothing interrupts decree_log_wait(), so a waiting follow() delays close() by up to this time.

Follower = Outcome[None] | Future[None]


@dataclass(frozen=True)
class Item:
    """An entry of the log. Indexes begin with 1 and have no gaps; origin is the id of the member that appended it."""

    index: int
    origin: int
    request_id: int | None
    values: tuple[bytes, ...]

    @property
    def value(self) -> bytes:
        """The value of an item that has only one."""
        if len(self.values) != 1:
            raise InvalidError(f"item {self.index} has {len(self.values)} values; use .values")
        return self.values[0]


def item_of(item: _abi.decree_log_item) -> Item:
    values = tuple(ctypes.string_at(value.data, value.size) for value in item.values[:item.value_count])
    return Item(item.index, item.origin, item.request_id or None, values)


def finish_with_index(code: int, index: int) -> int:
    if code == ConflictError.code:
        error = ConflictError(f"item {index} has the same request id and other values")
        error.index = index
        raise error
    check(code)
    return index


class Followers:
    """Wakes the threads and tasks in follow() when their next item exists, or when the log closes.

    Only the session's keeper thread (_session.py) waits in the C library, on behalf of all of them.
    """

    def __init__(self, session: Session) -> None:
        self._session = session
        self._indexes: dict[Follower, int] = {}
        session.cleanups.callback(self._wake, U64_MAX)

    def _wake(self, last: int) -> None:
        for follower, index in self._indexes.copy().items():
            if index <= last:
                self._wake_one(follower)

    def _wake_one(self, follower: Follower) -> None:
        if self._indexes.pop(follower, None) is not None:
            follower.set_result(None)

    def watch(self) -> None:
        """Waits for new items while anybody follows the log. It runs on the keeper thread, so the C handle stays valid."""
        session = self._session
        while self._indexes and not session.is_stopping:
            while not session.bell.empty():
                session.bell.get()
            last = library().decree_log_last(session.handle)
            self._wake(last)
            if self._indexes:
                library().decree_log_wait(session.handle, last + 1, WATCH_MS)

    @contextlib.contextmanager
    def expecting(self, follower: Follower, index: int) -> Iterator[None]:
        try:
            self._indexes[follower] = index
            if index <= self._session.call(library().decree_log_last, self._session.handle):
                self._wake_one(follower)
            else:
                self._session.bell.put(None)
            yield
        finally:
            self._indexes.pop(follower, None)


@dataclass(frozen=True, kw_only=True, eq=False, repr=False)
class Log(Replica):
    """A member of a log to which all members append, and which all have in memory. Replica lists the common options.

    With keep_items or keep_bytes, all members drop the oldest items; give all the same limits. None leaves the limit of
    an existing log as it is, and Log.KEEP_ALL removes it.
    """

    KEEP_ALL: ClassVar[int] = _abi.DECREE_LOG_KEEP_ALL

    keep_items: int | None = None
    keep_bytes: int | None = None
    _followers: Followers = field(init=False)

    def __post_init__(self) -> None:
        session = self._new_session("log")
        object.__setattr__(self, "_followers", Followers(session))
        options = _abi.decree_log_options(options_struct(self, session), to_optional("keep_items", self.keep_items),
                                          to_optional("keep_bytes", self.keep_bytes))
        self._open(options, self._followers.watch)

    def _append(self, values: tuple[Bytes, ...], request_id: int | None) -> Request[int]:
        array = (_abi.decree_log_value * to_integer("the number of values", len(values), 1, _abi.DECREE_LOG_VALUES_MAX))()
        for entry, value in zip(array, values):
            data = to_bytes("value", value)
            entry.data, entry.size = to_pointer(data), len(data)
        arguments = self._session.handle, to_optional("request_id", request_id), array, len(values)
        return Request(library().decree_log_multi_propose, arguments, finish_with_index)

    def append(self, *values: Bytes, request_id: int | None = None, timeout: float | None = None) -> int:
        """Appends one item with one or more values, and returns its index.

        A request_id makes it safe to repeat the call at this member: within 2**20 items, the same id returns the existing
        index, or raises ConflictError if the values differ.
        """
        return self._session.perform(self._append(values, request_id), timeout)

    def append_async(self, *values: Bytes, request_id: int | None = None) -> Future[int]:
        """Works as append(), without blocking. Items that are under way together may be entered in any order."""
        return self._session.submit(self._append(values, request_id))

    def _sync(self) -> Request[int]:
        return Request(library().decree_log_read, (self._session.handle,), finish_with_index)

    def sync(self, *, timeout: float | None = None) -> int:
        """Waits until this member has every item that any member had before this call, and returns the last index."""
        return self._session.perform(self._sync(), timeout)

    def sync_async(self) -> Future[int]:
        """Works as sync(), without blocking."""
        return self._session.submit(self._sync())

    @property
    def first(self) -> int:
        """The index of the first item that is not dropped."""
        return int(self._session.call(library().decree_log_first, self._session.handle))

    @property
    def last(self) -> int:
        """The index of the last item that this member has, or 0."""
        return int(self._session.call(library().decree_log_last, self._session.handle))

    def find(self, request_id: int) -> int | None:
        """Returns the index of the item that this member has appended with request_id, or None."""
        request_id = to_integer("request_id", request_id, 1)
        return int(self._session.call(library().decree_log_find, self._session.handle, request_id)) or None

    def _batch(self, start: int | None, count: int) -> list[Item]:
        batch = ctypes.POINTER(_abi.decree_log_batch)()
        try:
            while (code := self._session.call(library().decree_log_get, self._session.handle, start or self.first,
                                              min(count, U32_MAX), ctypes.byref(batch))) == CompactedError.code:
                if start is not None:
                    raise CompactedError(f"item {start} was dropped; the log begins with item {self.first}")
            check(code)
            return [item_of(item) for item in batch.contents.items[:batch.contents.item_count]]
        finally:
            library().decree_log_batch_free(batch)

    def read(self, start: int | None = None, count: int | None = None) -> list[Item]:
        """Returns up to count items from the index start on; by default all. Raises CompactedError for dropped items.

        This member may be behind the others; call sync() first for a linearizable read.
        """
        count = U64_MAX if count is None else to_integer("count", count)
        last = self.last
        items = self._batch(to_optional("start", start) or None, count)
        while items and len(items) < count and items[-1].index < last:
            items += self._batch(items[-1].index + 1, count - len(items))
        return items

    def follow(self, start: int | None = None, *, timeout: float | None = None) -> Iterator[Item]:
        """Yields the existing and future items from start on, until the log is closed.

        Raises TimedOutError if no item comes for timeout seconds, and CompactedError if the next item is dropped.
        """
        items = self.read(start, BATCH_ITEMS)
        try:
            while True:
                yield from items
                start = items[-1].index + 1 if items else start
                check_may_block()
                arrival: Outcome[None] = Outcome()
                with self._followers.expecting(arrival, start or self.first):
                    arrival.wait(Deadline(timeout), "the log has no further item")
                items = self.read(start, BATCH_ITEMS)
        except ClosedError:
            if self._has_closed_by_itself():
                raise

    async def follow_async(self, start: int | None = None) -> AsyncIterator[Item]:
        """Works as follow(), for `async for`."""
        items = self.read(start, BATCH_ITEMS)
        try:
            while True:
                for item in items:
                    yield item
                start = items[-1].index + 1 if items else start
                arrival: Future[None] = Future()
                with self._followers.expecting(arrival, start or self.first):
                    await arrival
                items = self.read(start, BATCH_ITEMS)
        except ClosedError:
            if self._has_closed_by_itself():
                raise

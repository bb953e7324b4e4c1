# SPDX-License-Identifier: MIT
"""Leaderless registers."""
import ctypes
import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, TypeVar

from . import _abi
from ._convert import U32_MAX, U64_MAX, Bytes, to_bytes, to_integer, to_optional, to_pointer
from ._errors import ConflictError, NotFoundError, TooLargeError
from ._library import check, error_of, library
from ._session import Request, Session, check_expiry
from ._waiting import Deadline, Future

T = TypeVar("T")

VERSION_MAX = _abi.DECREE_REGISTER_VERSION_MAX


@dataclass(frozen=True)
class Version:
    """A value of a key. Versions count from 1, and never change."""

    version: int
    value: bytes


def versions_of(answer: _abi.decree_register_answer) -> list[Version]:
    """Returns the versions of an answer, or raises its error."""
    versions = [Version(each.version, ctypes.string_at(each.value[0].data, each.value[0].size) if each.value else b"")
                for each in answer.versions[:answer.version_count]]
    if answer.error == ConflictError.code:
        version, value = (versions[0].version, versions[0].value) if versions else (answer.latest, None)
        error = ConflictError(f"{error_of(answer.error)}: version {version}" if version else "the key has no version")
        error.version, error.value = version, value
        raise error
    if answer.error != NotFoundError.code:
        check(answer.error)
    return versions


def request_struct(operation: int, key: Bytes, version: int | None) -> _abi.decree_register_request:
    data = to_bytes("key", key)
    size = to_integer("the length of key", len(data), 1, _abi.DECREE_REGISTER_KEY_BYTES_MAX)
    return _abi.decree_register_request(operation, _abi.decree_register_key(to_pointer(data), size),
                                        to_optional("version", version, VERSION_MAX))


class Registers:
    """For each key a history of versions; the attribute registers of a Node, Log or Broadcast.

    Each call asks a quorum and needs no leader. The registers are apart from the machine and the log.
    """

    def __init__(self, session: Session, owner: object) -> None:
        self._session = session
        self._owner = owner  # This reference keeps the node open while its registers are in use.

    def _request(self, struct: _abi.decree_register_request, timeout: float | None,
                 pick: Callable[[list[Version]], T]) -> Request[T]:
        def finish(answer: Any) -> T:
            check_expiry(answer.contents.error, deadline)
            return pick(versions_of(answer.contents))

        deadline = Deadline(timeout)
        if deadline.at * 1e9 < U64_MAX // 2:
            struct.deadline_ns = math.ceil(deadline.at * 1e9)
        return Request(library().decree_node_register, (self._session.node, struct), finish)

    def _get(self, key: Bytes, version: int | None, timeout: float | None) -> Request[Version | None]:
        return self._request(request_struct(_abi.DECREE_REGISTER_GET, key, version), timeout,
                             lambda versions: versions[0] if versions else None)

    def get(self, key: Bytes, *, version: int | None = None, timeout: float | None = None) -> Version | None:
        """Returns the latest or the given version, or None if it does not exist. Raises CompactedError if it was dropped."""
        return self._session.perform(self._get(key, version, timeout), timeout)

    def get_async(self, key: Bytes, *, version: int | None = None, timeout: float | None = None) -> Future[Version | None]:
        """Works as get(), without blocking."""
        return self._session.submit(self._get(key, version, timeout))

    def _set(self, key: Bytes, value: Bytes, expected: int | None, version: int | None, timeout: float | None) -> Request[int]:
        struct, data = request_struct(_abi.DECREE_REGISTER_SET, key, version), to_bytes("value", value)
        if len(data) > U32_MAX:
            raise error_of(TooLargeError.code)
        struct.value = ctypes.pointer(_abi.decree_value(1, len(data), to_pointer(data)))
        if expected is not None:
            if version is not None:
                raise TypeError("set takes expected or version, not both")
            struct.operation, struct.expected = _abi.DECREE_REGISTER_CAS, to_integer("expected", expected, 0, VERSION_MAX)
        return self._request(struct, timeout, lambda versions: versions[0].version)

    def set(self, key: Bytes, value: Bytes, *, expected: int | None = None, version: int | None = None,
            timeout: float | None = None) -> int:
        """Writes the next version of key, and returns its number.

        With expected, this is a compare-and-set: it raises ConflictError unless that version is the latest, or for 0
        unless the key is new. With version, it writes that version, or raises ConflictError if that has another value.
        """
        return self._session.perform(self._set(key, value, expected, version, timeout), timeout)

    def set_async(self, key: Bytes, value: Bytes, *, expected: int | None = None, version: int | None = None,
                  timeout: float | None = None) -> Future[int]:
        """Works as set(), without blocking."""
        return self._session.submit(self._set(key, value, expected, version, timeout))

    def _history(self, key: Bytes, start: int | None, count: int | None, timeout: float | None) -> Request[list[Version]]:
        struct = request_struct(_abi.DECREE_REGISTER_HISTORY, key, None)
        struct.version, struct.limit = to_optional("start", start, VERSION_MAX), to_optional("count", count, U32_MAX)
        return self._request(struct, timeout, lambda versions: versions)

    def history(self, key: Bytes, start: int | None = None, count: int | None = None, *,
                timeout: float | None = None) -> list[Version]:
        """Returns up to count versions from start on, oldest first. One call returns at most 1024, and about 1 MiB."""
        return self._session.perform(self._history(key, start, count, timeout), timeout)

    def history_async(self, key: Bytes, start: int | None = None, count: int | None = None, *,
                      timeout: float | None = None) -> Future[list[Version]]:
        """Works as history(), without blocking."""
        return self._session.submit(self._history(key, start, count, timeout))

    def _forget(self, key: Bytes, below: int, timeout: float | None) -> Request[None]:
        struct = request_struct(_abi.DECREE_REGISTER_FORGET, key, to_integer("below", below, 1, VERSION_MAX))
        return self._request(struct, timeout, lambda versions: None)

    def forget(self, key: Bytes, below: int, *, timeout: float | None = None) -> None:
        """Drops the versions below the given one, but never the latest."""
        self._session.perform(self._forget(key, below, timeout), timeout)

    def forget_async(self, key: Bytes, below: int, *, timeout: float | None = None) -> Future[None]:
        """Works as forget(), without blocking."""
        return self._session.submit(self._forget(key, below, timeout))

    def _delete(self, key: Bytes, timeout: float | None) -> Request[bool]:
        return self._request(request_struct(_abi.DECREE_REGISTER_DELETE, key, None), timeout, bool)

    def delete(self, key: Bytes, *, timeout: float | None = None) -> bool:
        """Drops all versions of key, and returns False if it has none. Later sets continue with higher numbers."""
        return self._session.perform(self._delete(key, timeout), timeout)

    def delete_async(self, key: Bytes, *, timeout: float | None = None) -> Future[bool]:
        """Works as delete(), without blocking."""
        return self._session.submit(self._delete(key, timeout))

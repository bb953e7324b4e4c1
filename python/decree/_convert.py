# SPDX-License-Identifier: MIT
"""Checks and converts arguments for C. ctypes alone would silently truncate integers and strings."""
import ctypes
import math
import operator
import os
from collections.abc import Iterable, Mapping

from ._errors import InvalidError

Bytes = bytes | bytearray | memoryview
Path = str | bytes | os.PathLike[str] | os.PathLike[bytes]
Cluster = str | Mapping[str, str] | Iterable[str]

U32_MAX = 2**32 - 1
U64_MAX = 2**64 - 1


def wrong_type(name: str, wanted: str, value: object) -> TypeError:
    return TypeError(f"{name} must be {wanted}, not {type(value).__name__}")


def to_bytes(name: str, value: Bytes) -> bytes:
    """Returns bytes that no other thread can change, and whose length no subclass can misreport."""
    if type(value) is bytes:
        return value
    if isinstance(value, str):
        raise TypeError(f"{name} must be bytes, not str; use .encode()")
    try:
        return memoryview(value).tobytes()
    except TypeError:
        raise wrong_type(name, "bytes", value) from None


def to_pointer(value: bytes) -> ctypes.c_void_p:
    """Returns a pointer that keeps value alive, also as the field of a struct."""
    return ctypes.cast(ctypes.c_char_p(value), ctypes.c_void_p)


def to_integer(name: str, value: int, lowest: int = 0, highest: int = U64_MAX) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise wrong_type(name, "an int", value)
    number = operator.index(value)
    if not lowest <= number <= highest:
        raise InvalidError(f"{name} must be from {lowest} to {highest}, not {number}")
    return number


def to_optional(name: str, value: int | None, highest: int = U64_MAX) -> int:
    """Returns a positive number, or for None the 0 that means the default in C."""
    return 0 if value is None else to_integer(name, value, 1, highest)


def to_flag(name: str, value: bool) -> bool:
    """Returns the value if it is a bool. Other types are refused, because a setting such as "false" would count as true."""
    if not isinstance(value, bool):
        raise wrong_type(name, "True or False", value)
    return value


def to_seconds(name: str, value: float) -> float:
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise wrong_type(name, "a number of seconds", value)
    if math.isnan(value):
        raise InvalidError(f"{name} must be a number of seconds, not {value}")
    return float(value)


def to_milliseconds(name: str, value: float) -> int:
    seconds = to_seconds(name, value)
    if not 0.001 <= seconds <= U32_MAX // 1000:
        raise InvalidError(f"{name} must be from 0.001 to {U32_MAX // 1000} seconds, not {value}")
    return round(seconds * 1000)


def without_nul(name: str, value: bytes) -> bytes:
    if b"\0" in value:
        raise InvalidError(f"{name} must not contain a NUL character")
    return value


def to_text(name: str, value: str) -> bytes:
    if not isinstance(value, str):
        raise wrong_type(name, "a str", value)
    return without_nul(name, value.encode(errors="surrogateescape"))


def to_path(name: str, value: Path) -> bytes:
    """Returns an absolute path. The node opens files later too, when the program may have changed its working directory."""
    if not isinstance(value, (str, bytes, os.PathLike)):
        raise wrong_type(name, "a path", value)
    path = without_nul(name, os.fsencode(value))
    if not path:
        raise InvalidError(f"{name} must not be empty")
    path = os.path.expanduser(path)
    return path if os.path.isabs(path) else os.path.join(os.getcwdb(), path)


def to_list(name: str, value: str | Iterable[str]) -> bytes:
    """Returns a str as bytes, or a list of str joined by commas."""
    if isinstance(value, str):
        return to_text(name, value)
    if isinstance(value, bytes) or not isinstance(value, Iterable):
        raise wrong_type(name, "a str or a list of str", value)
    entries = [to_text(f"an entry of {name}", entry) for entry in value]
    if any(b"," in entry for entry in entries):
        raise InvalidError(f"an entry of {name} must not contain a comma")
    return b",".join(entries)


def to_cluster(name: str, value: Cluster) -> bytes:
    # Refuse a set: its order differs between processes, and the members get their ids from the order.
    if isinstance(value, (set, frozenset)):
        raise wrong_type(name, "ordered, as a list or dict is", value)
    if isinstance(value, Mapping):
        for address in value.values():
            to_text(f'an address ("host:port") of {name}', address)
        value = [f"{member}={address}" for member, address in value.items()]
    return to_list(name, value)

# SPDX-License-Identifier: MIT
"""Encodes the values of which the plain forms of _values.py would lose a detail. Each form is a name, followed by values.

    class:decree.time       a date and time, or a time, without a zone; its zone or null; its fold
    class:decree.offset     the timedelta of a datetime.timezone, and its name if it was given one
    class:decree.zone       the key of a ZoneInfo
    class:decree.nan        the 8 bytes of a NaN that has a sign or a payload, big-endian
    class:decree.uuid       the number of a UUID, and the value of its is_safe

Commit 042badbe is the first that writes them.
"""
import datetime
import math
import struct
import uuid
import zoneinfo
from collections.abc import Callable
from typing import Any

DOUBLE = struct.Struct(">d")
PLAIN_NAN = bytes.fromhex("7ff8000000000000")


class MissingZone(Exception):
    """This computer lacks a time zone that another member has used."""


def read_zone(key: str) -> zoneinfo.ZoneInfo:
    try:
        return zoneinfo.ZoneInfo(key)
    except (zoneinfo.ZoneInfoNotFoundError, OSError):
        raise MissingZone(f"another member uses the time zone {key}, which this machine lacks; install tzdata") from None


READERS: dict[str, Callable[..., Any]] = {
    "class:decree.time": lambda naive, zone, fold: naive.replace(tzinfo=zone, fold=fold),
    "class:decree.offset": datetime.timezone,
    "class:decree.zone": read_zone,
    "class:decree.nan": lambda data: DOUBLE.unpack(data)[0],
    "class:decree.uuid": lambda number, is_safe: uuid.UUID(int=number, is_safe=uuid.SafeUUID(is_safe)),
}


def fits_in_text(zone: Any) -> bool:
    return zone is None or (type(zone) is datetime.timezone and len(zone.__getinitargs__()) == 1  # type: ignore[attr-defined]
                            and zone.utcoffset(None).microseconds == 0)


def parts_of(value: Any) -> tuple[Any, ...] | None:
    """Returns the name and the parts of the value's exact form, or None if it has a plain form or cannot be encoded at all."""
    kind = type(value)
    if kind in (datetime.datetime, datetime.time) and (value.fold or not fits_in_text(value.tzinfo)):
        if value.tzinfo is not None and type(value.tzinfo) not in (datetime.timezone, zoneinfo.ZoneInfo):
            raise TypeError(f"a time zone of the class {type(value.tzinfo).__name__} cannot be replicated; "
                            "use zoneinfo.ZoneInfo or datetime.timezone")
        return "class:decree.time", value.replace(tzinfo=None, fold=0), value.tzinfo, value.fold
    if kind is datetime.timezone:
        return "class:decree.offset", *value.__getinitargs__()
    if kind is zoneinfo.ZoneInfo:
        if value.key is None or not is_shared(value):
            raise TypeError("only a time zone from ZoneInfo(key) can be replicated, not one from from_file() or no_cache()")
        return "class:decree.zone", value.key
    if kind is float and math.isnan(value) and DOUBLE.pack(value) != PLAIN_NAN:
        return "class:decree.nan", DOUBLE.pack(value)
    if kind is uuid.UUID and value.is_safe is not uuid.SafeUUID.unknown:
        return "class:decree.uuid", value.int, value.is_safe.value
    return None


def is_shared(zone: zoneinfo.ZoneInfo) -> bool:
    """Returns True if loading this zone by its key gives the very same object.

    That matters because Python subtracts two times differently if their zones are equal, but not the same object.
    """
    try:
        return read_zone(zone.key) is zone
    except MissingZone:
        return False

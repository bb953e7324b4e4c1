# SPDX-License-Identifier: MIT
"""Checks the last replay of _earlier.py against the note that release 0.6.0 has left in the file python.witness.

The file has a kind (4 bytes), a slot (8), the CRC-32 of its command (4), the digest of the state after it (16), and the CRC-32 of
all that (4), little-endian. Under load that release skipped notes, so calls may follow the noted one.
"""
import base64
import collections
import datetime
import decimal
import enum
import hashlib
import json
import os
import pathlib
import struct
import uuid
import zlib
import zoneinfo
from collections.abc import Callable
from itertools import chain
from typing import Any

from ._convert import Path
from ._errors import VersionError
from ._values import LEAVES, SCALARS, Codec, as_dict, names_of

NOTE = struct.Struct("<IQI16sI")
KINDS = 0x70790003, 0x70790004  # Earlier kinds have other digests.
PLAIN_NAN = bytes.fromhex("7ff8000000000000")
UNHASHED = *LEAVES, int, float, tuple, frozenset, datetime.time, datetime.tzinfo


def attributes_of(value: Any) -> Any:
    state = value.__getstate__() if hasattr(value, "__setstate__") else as_dict(value.__getstate__())
    return {name: state[name] for name in sorted(state, key=ascii)} if type(state) is dict else state


def form_of(codec: Codec, value: Any) -> list[Any]:
    """Returns the name and the parts of a value, as _earlier.py describes them."""
    name = codec.names.get(type(value))
    match value:
        case enum.Enum(): return [name, value.value, *names_of(value)]
        case int(): return [name, hex(value)]
        case float(): return ["class:decree.nan", struct.pack(">d", value)]
        case bytes(): return [name, base64.b64encode(value).decode()]
        case bytearray(): return [name, bytes(value)]
        case datetime.timedelta(): return [name, str(value // value.resolution)]
        case datetime.timezone(): return ["class:decree.offset", *getattr(value, "__getinitargs__")()]
        case zoneinfo.ZoneInfo(): return ["class:decree.zone", value.key]
        case datetime.datetime(tzinfo=zone) | datetime.time(tzinfo=zone) if value.fold or zone and not (
                len(parts := form_of(codec, zone)) == 2 and getattr(parts[1], "microseconds", 1) == 0):
            return ["class:decree.time", value.replace(tzinfo=None, fold=0), zone, value.fold]
        case uuid.UUID() if value.is_safe.value is not None: return ["class:decree.uuid", value.int, value.is_safe.value]
        case datetime.date() | datetime.time() | uuid.UUID() | decimal.Decimal(): return [name, str(value)]
        case collections.deque(): return [name, value.maxlen, *value]
        case collections.defaultdict(): return [name, codec.names.get(value.default_factory), *chain(*value.items())]
        case dict(): return [name, *chain(*value.items())]
        case list() | tuple() | set() | frozenset(): return [name, *value]
    return [name, attributes_of(value)]


def text_of(codec: Codec, root: object, owner: object = None) -> str:
    """Encodes a value. In the state of `owner`, a hash stands for each mutable value, and a cycle's length for the cycle."""
    def tree_of(value: Any, depth: int) -> Any:
        if type(value) in SCALARS and (value.bit_length() <= 64 if type(value) is int else value == value
                                       or struct.pack(">d", value) == PLAIN_NAN):
            return value
        if known := seen.get(id(value)):
            return [depth - known[0] if type(known[0]) is int else known[0]]
        if is_hashed := owner is not None and not isinstance(value, UNHASHED):
            seen[id(value)] = depth, value
        tree = ["ref", 0] if value is owner else [tree_of(each, depth + 1) for each in form_of(codec, value)]
        if owner is not None and isinstance(value, (set, frozenset)):
            tree.sort(key=ascii)
        if not is_hashed:
            return tree
        text = ascii(tree)
        seen[id(value)] = text if len(text) < 32 else hashlib.blake2b(text.encode(), digest_size=16).hexdigest(), value
        return [seen[id(value)][0]]

    seen: dict[int, tuple[Any, object]] = {}
    return json.dumps(tree_of(root, 0), ensure_ascii=False, separators=(",", ":"))


class Witness:
    """Raises VersionError if the replay contradicts the note, or ends with calls of a method that the note has not confirmed."""

    def __init__(self, folder: Path | None) -> None:
        self._path = os.path.join(os.fsdecode(folder or ""), "python.witness")
        self._is_on = folder is not None and os.path.exists(self._path)
        data = pathlib.Path(self._path).read_bytes() if self._is_on else b""
        kind, slot, crc, self._digest, seal = NOTE.unpack_from(data.ljust(NOTE.size))
        self._noted = (slot, crc) if seal == zlib.crc32(data[:-4]) else None
        self._is_on &= self._noted is None or kind in KINDS
        self._confirmed: set[str] = set()

    def after_call(self, slot: int, call: bytes, methods: set[str], contents: Callable[[], str]) -> None:
        """`methods` are those that the replay has run so far."""
        if self._is_on and methods and self._noted == (slot, zlib.crc32(call)):
            if hashlib.blake2b(contents().encode(errors="surrogatepass"), digest_size=16).digest() != self._digest:
                raise self._refusal("give another state than they did under decree 0.6.0, so the program has changed")
            self._confirmed = set(methods)

    def at_end(self, methods: set[str]) -> None:
        if self._is_on and (unknown := methods - self._confirmed):
            raise self._refusal(f"include {min(unknown)}, and decree 0.6.0 was killed before it had noted the result of that")

    def _refusal(self, what: str) -> VersionError:
        return VersionError(f"the calls in the journal {what}. Run the earlier program with the earlier "
                            "package once more, and stop it cleanly after a read. Or, if the class and all that it uses are the "
                            f"same as then, delete {self._path} to accept the calls' new results")

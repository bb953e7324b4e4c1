# SPDX-License-Identifier: MIT
"""The file python.witness marks a member that has diverged. Release 0.4.0 also noted digests there, as the library does now.

The file has the version of the digest (4 bytes), a slot (8), the CRC-32 of its command (4), the digest of the state after it
(16), and the CRC-32 of all that (4), little-endian. A digest of zeros says that the state differed from that of a majority.
Commit 5d60385f is the first that writes it.
"""
import contextlib
import hashlib
import math
import os
import struct
import zlib
from collections.abc import Iterable
from typing import Any

from ._convert import to_path
from ._errors import EndedError, Fate, VersionError
from ._objects import Objects
from ._values import BUILT_IN, TEXTS, Writer

NOTE = struct.Struct("<IQI16sI")
VERSION = 0x70790001


class NotedWriter(Writer):
    """The digest of 0.4.0 ignores the order and the empty values of a defaultdict."""

    def parts(self, value: Any, depth: int) -> Iterable[object]:
        if not isinstance(value, dict) or (factory := getattr(value, "default_factory", type)) not in BUILT_IN.values():
            return super().parts(value, depth)
        keys = self.sorted_items([key for key, each in value.items() if type(each) is not factory or each], depth)
        return [self.names[factory], *(part for key in keys for part in (key, value[key]))]


class PlainWriter(NotedWriter):
    """Until the first change of the class, it also ignores the details that _exact.py keeps."""

    def write(self, value: Any, depth: int) -> Any:
        if type(value) in TEXTS and type(value) is not int:
            return [self.names[type(value)], TEXTS[type(value)][0](value)]
        return math.nan if type(value) is float and value != value else super().write(value, depth)


class Witness:
    def __init__(self, data_dir: Any) -> None:
        self.slot = 0  # that of the note, until the replay has reached it
        self._last = 0, 0  # the slot and the CRC of the last command
        with contextlib.suppress(OSError, TypeError, ValueError, struct.error):
            self._path = os.path.join(os.fsdecode(to_path("data_dir", data_dir)), "python.witness")
            with open(self._path, "rb") as file:
                version, slot, self._crc, self._digest, seal = NOTE.unpack(data := file.read(NOTE.size))
            if version == VERSION and seal == zlib.crc32(data[:-4]):
                self.slot = slot

    def is_wrong(self, slot: int, command: bytes, replayed: Objects | None) -> bool:
        """Returns True if the member had diverged after this command. Raises VersionError if the state contradicts a digest."""
        self._last = slot, zlib.crc32(command)
        noted, self.slot = self.slot, self.slot if slot < self.slot else 0
        if replayed is None or slot != noted or self._last[1] != self._crc:
            return False
        forms = (replayed.contents(writer) or b"" for writer in (PlainWriter, NotedWriter))
        if any(self._digest) and all(hashlib.blake2b(form, digest_size=16).digest() != self._digest for form in forms):
            raise VersionError(f"the calls up to slot {slot} have given another state than before. Start the earlier program, "
                               f"and stop it cleanly; nothing is lost. To accept the new results, delete the file {self._path}")
        return not any(self._digest)

    def note_end(self, error: EndedError) -> None:
        """The repair of a diverged member runs the calls again, with the same wrong result. The mark makes it ask for a state."""
        if error.fate == Fate.DIVERGED:
            note = NOTE.pack(VERSION, *self._last, b"", 0)[:-4]
            with contextlib.suppress(OSError), open(self._path, "wb") as file:
                file.write(note + zlib.crc32(note).to_bytes(4, "little"))

# SPDX-License-Identifier: MIT
"""Notes the digest of a member's state in the file python.witness, before a caller gets its result.

The next start checks its replay against that note. The library has such notes in its journal, but writes them after the result.
The file is not synced, and under load it skips calls. To delete it accepts whatever the replay gives.

The file has a kind (4 bytes), a slot (8), the CRC-32 of its command (4), the digest of the state after it (16), and the CRC-32 of
all that (4), little-endian. A digest of zeros says that the state differed from that of a majority. Commit 5d60385f is the first
that writes it, and commit db5d7de6 the first that writes the digests of KIND and KIND_UNCOMPARED. Other digests are ignored.
"""
import contextlib
import hashlib
import os
import struct
import zlib
from typing import Any

from ._convert import to_path
from ._errors import VersionError
from ._objects import Objects
from ._waiting import Budget

FILE_NAME = "python.witness"
NOTE = struct.Struct("<IQI16sI")
KIND_DIVERGED, KIND, KIND_UNCOMPARED = 0x70790001, 0x70790003, 0x70790004
TIME_SHARE = 0.05


def digest_of(contents: bytes) -> bytes:
    return hashlib.blake2b(contents, digest_size=16).digest()


class Witness:
    def __init__(self, data_dir: Any, compares: bool) -> None:
        self.path = "" if data_dir is None else os.path.join(os.fsdecode(to_path("data_dir", data_dir)), FILE_NAME)
        self.remedy = (f"delete the file {self.path}, " + "or pass compare_states=False once, " * compares
                       + "start again, and make a call")
        self.slot = 0  # that of the note, until the replay has reached it
        self.unchecked = 0  # the number of calls that have run since then
        self.has_served = False  # Until then nothing is noted, because a wrong program would lock the right one out.
        self._own_kind, self._budget = KIND if compares else KIND_UNCOMPARED, Budget(TIME_SHARE)
        self._last = 0, b""  # the last slot and command
        self.contents: bytes | None = None  # those of the state after that command, if it has a note
        self._descriptor: int | None = None
        with contextlib.suppress(OSError, struct.error), open(self.path, "rb") as file:
            kind, slot, self._crc, self._digest, seal = NOTE.unpack(data := file.read(NOTE.size))
            is_known = kind in (KIND_UNCOMPARED, self._own_kind) or not any(self._digest)
            if is_known and seal == zlib.crc32(data[:-4]):
                self.slot = slot

    def is_wrong(self, slot: int, command: bytes, replayed: Objects | None) -> bool:
        """Returns True if the member had diverged after this command. Raises VersionError if the state contradicts a digest."""
        self._last, self.contents = (slot, command), None
        noted, self.slot = self.slot, self.slot if slot < self.slot else 0
        if replayed is None or slot != noted or zlib.crc32(command) != self._crc:
            return False
        if any(self._digest) and (contents := replayed.contents()):
            if self._digest != digest_of(contents):
                raise VersionError(f"the calls up to slot {slot} have given another state than before. If the program has "
                                   "changed, start the earlier one, and stop it cleanly; nothing is lost. If a method is not "
                                   "deterministic, replace the member, and restart the new one if it ends as diverged. "
                                   f"To accept the new results, {self.remedy}. If the members then differ, start all with "
                                   "compare_states=False, and fix the method at one member after the other")
            self.unchecked = 0
        return not any(self._digest)

    def create(self) -> None:
        """Creates the file if it is missing. The node is already running, so a note that it has written must stay."""
        with contextlib.suppress(OSError):
            os.close(os.open(self.path, os.O_WRONLY | os.O_CREAT, 0o600))

    def mark_diverged(self) -> None:
        """Makes the next start ask a peer for the state. Running the calls again would give the same wrong result."""
        self.write(KIND_DIVERGED, b"")
        self.close()

    def write(self, kind: int, digest: bytes) -> None:
        note = NOTE.pack(kind, self._last[0], zlib.crc32(self._last[1]), digest, 0)[:-4]
        # A failed write is harmless, because the earlier note is still true.
        with contextlib.suppress(OSError):
            if self._descriptor is None:
                self._descriptor = os.open(self.path, os.O_WRONLY | os.O_CREAT, 0o600)
            os.pwrite(self._descriptor, note + zlib.crc32(note).to_bytes(4, "little"), 0)

    def close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None

    def note(self, objects: Objects) -> None:
        def write_digest() -> None:
            self.contents = objects.contents()
            if self.contents:
                self.write(self._own_kind, digest_of(self.contents))

        if self.path and self.has_served and self._budget.has_room():
            self._budget.spend(write_digest)

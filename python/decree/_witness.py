# SPDX-License-Identifier: MIT
"""Keeps a digest of a member's latest state in a file, the note. The next start checks its replay against that note.

A replay can reach another state than the one that callers saw: the fingerprint may have missed a change of the program, or a
method may read a clock. The note detects that, whatever the cause. It is written before the caller gets its result. If
digests would take more than a twentieth of the time, it is written later, after a pause. It is not synced, so a power cut may
leave an older note, or none. A start warns if it has run calls that its note does not cover.

The file has the version of the digest (4 bytes), a slot (8), the CRC-32 of its command (4), the digest of the state after it
(16), and the CRC-32 of all that (4), little-endian. A digest of zeros says that the state differed from that of a majority.
Commit 5d60385f is the first that writes it.
"""
import contextlib
import hashlib
import os
import struct
import time
import zlib
from collections.abc import Callable

from ._convert import to_path

FILE_NAME = "python.witness"
# The version of this package's digest. Only digests of equal versions are compared, and a program's own digest has another
# version.
DIGEST_VERSION = 0x70790001
REST_FACTOR = 20  # After a digest, the member pauses for this many times its duration before it computes the next.
CREDIT_SECONDS = 1.0  # A burst of calls gets digests without any pause, until the skipped pauses add up to this time.
NOTE = struct.Struct("<IQI16s")
WRONG = bytes(16)


def digest_of(contents: bytes) -> bytes:
    return hashlib.blake2b(contents, digest_size=len(WRONG)).digest()


def sealed(note: bytes) -> bytes:
    return note + zlib.crc32(note).to_bytes(4, "little")


class Witness:
    def __init__(self, data_dir: object = None) -> None:
        self.path = ""
        if isinstance(data_dir, (str, bytes, os.PathLike)):
            self.path = os.path.join(os.fsdecode(to_path("data_dir", data_dir)), FILE_NAME)
        self.awaited: tuple[int, int, bytes] | None = None  # the last run's note (slot, CRC, digest), until the replay reaches it
        self.is_behind = False  # True if the file does not have the latest state, because a note was skipped.
        self._last = 0, 0  # the slot and the CRC of the last command
        self._rests_until = 0.0
        with contextlib.suppress(OSError, ValueError, struct.error), open(self.path, "rb") as file:
            data = file.read(NOTE.size + 4)
            version, slot, crc, digest = NOTE.unpack_from(data)
            if data == sealed(data[:NOTE.size]) and version == DIGEST_VERSION:
                self.awaited = slot, crc, digest

    def reach(self, slot: int, command: bytes) -> bytes | None:
        """Records an applied command. Returns the digest that the last run had after this command, if it has noted one."""
        self._last = slot, zlib.crc32(command)
        if self.awaited is None or slot < self.awaited[0]:
            return None
        awaited, self.awaited = self.awaited, None
        return awaited[2] if awaited[:2] == self._last else None

    def _write(self, slot: int, crc: int, digest: bytes) -> None:
        with contextlib.suppress(OSError):  # A failed write is harmless, because the earlier note is still true.
            descriptor = os.open(self.path, os.O_WRONLY | os.O_CREAT, 0o600)
            try:
                os.write(descriptor, sealed(NOTE.pack(DIGEST_VERSION, slot, crc, digest)))
            finally:
                os.close(descriptor)

    def note(self, contents: bytes | None) -> None:
        self.is_behind = False
        if self.path and contents and self.awaited is None:
            self._write(*self._last, digest_of(contents))

    def note_now(self, contents: Callable[[], bytes | None]) -> None:
        now, began = time.monotonic(), time.thread_time()
        self.note(contents())
        self._rests_until = max(now, self._rests_until) + REST_FACTOR * (time.thread_time() - began)

    def note_if_cheap(self, contents: Callable[[], bytes | None]) -> None:
        if self.path and self.awaited is None:
            self.is_behind = time.monotonic() + CREDIT_SECONDS < self._rests_until
            if not self.is_behind:
                self.note_now(contents)

    @property
    def is_due(self) -> bool:
        return self.is_behind and time.monotonic() >= self._rests_until

    def note_wrong(self) -> None:
        if self.path:
            self._write(*(self.awaited or self._last)[:2], WRONG)

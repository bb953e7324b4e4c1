# SPDX-License-Identifier: MIT
"""Sessions and requests of decree/node.h, and the bytes in which the node keeps a result for repetitions.

These bytes are a size of 4 bytes, little-endian, and an outcome (_results.py). The size is 0 if the result could not be kept.
"""
import contextlib
import ctypes
import mmap
from collections.abc import Callable
from typing import Any

from . import _abi
from ._convert import to_integer, wrong_type
from ._errors import ConflictError, ExpiredError, RefusedError
from ._library import check, library
from ._results import dump_outcome, load_outcome
from ._session import Request
from ._values import Codec

RequestId = tuple[int, int]
SIZE_BYTES = 4


def to_request_id(request_id: object) -> RequestId:
    if not isinstance(request_id, tuple) or len(request_id) != 2:
        raise wrong_type("request_id", "a pair of a session and a number", request_id)
    return to_integer("the session", request_id[0], 1), to_integer("the request's number", request_id[1], 1)


def check_request(code: int) -> None:
    if code == RefusedError.code:
        raise RefusedError("sessions need release 0.7.0 at all members; upgrade or remove the one that the log names")
    if code == ConflictError.code:
        raise ConflictError("this request id was used for another call; give each call its own number")
    check(code)


def session_request(node: ctypes.c_void_p) -> Request[int]:
    def finish(code: int, _slot: int, session: int) -> int:
        check_request(code)
        return ctypes.c_uint64.from_address(session).value

    return Request(library().decree_node_open_session, (node,), finish)


def proposal(node: ctypes.c_void_p, command: bytes, request_id: RequestId | None, finish: Callable[..., Any]) -> Request[Any]:
    if request_id is None:
        return Request(library().decree_node_propose, (node, command, len(command)), finish)
    return Request(library().decree_node_propose_once, (node, _abi.decree_request_id(*request_id), command, len(command)), finish)


class KeptResults:
    """apply always returns `address`. The bytes are written only when the node asks for their size, before it copies them."""

    def __init__(self) -> None:
        self._codec = Codec(())
        self._room = mmap.mmap(-1, _abi.DECREE_RESULT_BYTES_MAX, flags=mmap.MAP_PRIVATE)
        self.address = ctypes.addressof(ctypes.c_char.from_buffer(self._room))

    def write(self, result: object, error: BaseException | None) -> int:
        data = b""
        with contextlib.suppress(Exception):
            data = dump_outcome(self._codec, result, error)
        data = data if SIZE_BYTES + len(data) <= len(self._room) else b""
        self._room[:SIZE_BYTES + len(data)] = len(data).to_bytes(SIZE_BYTES, "little") + data
        return SIZE_BYTES + len(data)

    def read(self, copy: int | None) -> tuple[Any, Exception | None]:
        if copy is None or (size := int.from_bytes(ctypes.string_at(copy, SIZE_BYTES), "little")) == 0:
            raise ExpiredError("the request was applied before, but its result was too large to keep, or of an unusual type")
        return load_outcome(self._codec, ctypes.string_at(copy + SIZE_BYTES, size))

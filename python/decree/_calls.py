# SPDX-License-Identifier: MIT
"""Carries encoded calls to the node of a Replicated, from the node's own process and from its forked children.

    child:  send --> Wire ==== socket pair ==== Wire --> the parent's node

A child makes its socket pair at its first call, and passes one end to the parent through `door`, a socket that it has
inherited. No other process can reach that socket. Each frame is the number of a call, a flag and a size, then the call or
its outcome. The flag marks a call that only reads, or an outcome that is an exception.
"""
import _queue
import _socket
import array
import collections
import contextlib
import itertools
import os
import struct
import sys
import time
import weakref
from collections.abc import Callable
from typing import Any, TypeVar

from ._errors import ClosedError, Error, FullError, LostError, TimedOutError, TooLargeError
from ._library import error_of
from ._node import Node
from ._session import RETRY_SECONDS, UNANSWERED, Request
from ._threads import real, start_thread
from ._upgrader import Job, Upgrader
from ._upgrades import Upgrades
from ._values import Codec
from ._waiting import Alarms, Deadline, Future, Outcome, check_may_block, settle

T = TypeVar("T")

COMMAND_BYTES_DEFAULT = 2 << 20
HEAD = struct.Struct("=Q?Q")
NO_SIGNAL = getattr(_socket, "MSG_NOSIGNAL", 0)
GONE = "the process that has opened the node has closed it, or has ended"

# A forked child closes these sockets. Otherwise its copies would keep a connection open after one side has ended.
private_sockets: set[Any] = set()


def after_fork() -> None:
    while private_sockets:
        private_sockets.pop().close()


os.register_at_fork(after_in_child=after_fork)


def close_private(end: Any) -> None:
    private_sockets.discard(end)
    end.close()


def hang_up(end: Any) -> None:
    with contextlib.suppress(OSError):
        end.shutdown(_socket.SHUT_RDWR)


def encode_error(codec: Codec, error: BaseException) -> bytes:
    kinds = [(kind.__module__, kind.__qualname__) for kind in type(error).__mro__]
    try:
        return codec.encode((kinds, error.args, vars(error)))
    except (TypeError, ValueError):
        return codec.encode((kinds, (str(error),), {}))


def decode_error(codec: Codec, data: bytes) -> Exception:
    """Rebuilds an exception from encode_error(). If this process has not loaded its class, the nearest base class is used."""
    kinds, arguments, attributes = codec.decode(data)
    for module, name in kinds:
        kind: Any = sys.modules.get(module)
        for part in name.split("."):
            kind = getattr(kind, part, None)
        if isinstance(kind, type) and issubclass(kind, Exception):
            error = kind.__new__(kind, *arguments)
            error.args = arguments
            vars(error).update(attributes)
            return error
    return Error(*arguments)


class Wire:
    """One end of a connection between a parent and a child process.

    Two system threads read and write its frames, so no caller and no node waits for the other process.
    """

    def __init__(self, end: Any, on_frame: Callable[["Wire", int, bool, bytes], None], on_end: Callable[["Wire"], None]) -> None:
        self.end, self.is_open = end, True
        self._outbox: Any = _queue.SimpleQueue()
        end.setblocking(True)
        private_sockets.add(end)
        try:
            start_thread("decree-writer", self._write)
            start_thread("decree-reader", self._read, on_frame, on_end)
        except RuntimeError:
            close_private(end)
            self._outbox.put(None)
            raise

    def send(self, number: int, flag: bool, data: bytes) -> None:
        self._outbox.put(HEAD.pack(number, flag, len(data)) + data)

    def _write(self) -> None:
        while (frame := self._outbox.get()) is not None:
            # A failed write needs no handling here, because the reading thread also notices the end of the connection.
            with contextlib.suppress(OSError):
                self.end.sendall(frame, NO_SIGNAL)
        close_private(self.end)

    def _receive(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (more := self.end.recv(size - len(data), _socket.MSG_WAITALL)):
                raise ConnectionResetError
            data += more
        return data

    def _read(self, on_frame: Callable[["Wire", int, bool, bytes], None], on_end: Callable[["Wire"], None]) -> None:
        try:
            with contextlib.suppress(OSError):
                while True:
                    number, flag, size = HEAD.unpack(self._receive(HEAD.size))
                    on_frame(self, number, flag, self._receive(size))
        finally:
            self.is_open = False
            self._outbox.put(None)
            on_end(self)


class Parent:
    """Passes calls to the node, in the process that has opened it.

    It keeps no reference to the Node, so the Node closes when the program drops its own references.
    """

    def __init__(self, node: Node[Upgrades]) -> None:
        self.session, self._codec = node._session, node.machine.codec
        self._command_bytes_max = node.value_bytes_max or COMMAND_BYTES_DEFAULT
        self.upgrader = Upgrader(self.session, node._adapter, self._command_bytes_max)
        self._wires: set[Wire] = set()
        self.door, inside = _socket.socketpair()
        for end in (self.door, inside):
            end.setblocking(True)
        private_sockets.add(inside)
        weakref.finalize(self, self.door.close).atexit = False
        self.session.cleanups.callback(hang_up, inside)
        start_thread("decree-door", self._admit, inside)

    def request(self, is_read: bool, call: bytes, convert: Callable[[Any], T], deadline: Deadline) -> Request[T]:
        if not is_read and len(call) > self._command_bytes_max:
            raise TooLargeError(f"{error_of(TooLargeError.code)}; the option value_bytes_max sets that")
        return self.upgrader.request(Job(is_read, call, convert, deadline))

    def _admit(self, inside: Any) -> None:
        with contextlib.suppress(OSError):
            while (message := inside.recvmsg(1, _socket.CMSG_SPACE(array.array("i").itemsize)))[0]:
                for _, _, data in message[1]:
                    for descriptor in array.array("i", data):
                        os.set_inheritable(descriptor, False)
                        try:
                            self._wires.add(Wire(_socket.socket(fileno=descriptor), self._serve, self._wires.discard))
                        except RuntimeError as error:  # The child connects again for its next call.
                            self.session.logger.warning("a call of a forked child fails: %s", error)
        close_private(inside)
        for wire in self._wires.copy():
            hang_up(wire.end)

    def _serve(self, wire: Wire, number: int, is_read: bool, call: bytes) -> None:
        def answer(future: Any) -> None:
            error = future.exception()
            wire.send(number, error is not None, future.result() if error is None else encode_error(codec, error))

        codec = self._codec
        try:
            self.session.submit(self.request(is_read, call, codec.encode, Deadline(None))).add_done_callback(answer)
        except Error as error:
            wire.send(number, True, encode_error(codec, error))


class Child:
    def __init__(self, door: Any, codec: Codec) -> None:
        self._codec = codec
        self._numbers = itertools.count()
        self.pending: dict[int, tuple[Callable[[Any], Any], Outcome[Any] | Future[Any]]] = {}
        own, other = _socket.socketpair()
        try:
            door.sendmsg([b"."], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, array.array("i", [other.fileno()]))], NO_SIGNAL)
        except OSError:
            own.close()
            raise ClosedError(GONE) from None
        finally:
            other.close()
        self.wire = Wire(own, self._complete, self._lose)

    def send(self, is_read: bool, call: bytes, convert: Callable[[Any], T], waiter: Outcome[T] | Future[T]) -> int:
        number = next(self._numbers)
        self.pending[number] = convert, waiter
        if not self.wire.is_open and self.pending.pop(number, None) is not None:
            raise ClosedError(GONE)
        self.wire.send(number, is_read, call)
        return number

    def _complete(self, _wire: Wire, number: int, is_error: bool, data: bytes) -> None:
        if (pending := self.pending.pop(number, None)) is None:
            return
        convert, waiter = pending
        try:
            if is_error:
                raise decode_error(self._codec, data)
            result = convert(self._codec.decode(data))
        except Exception as error:
            settle(waiter, None, error)
        else:
            settle(waiter, result, None)

    def _lose(self, wire: Wire) -> None:
        for number in self.pending.copy():
            self._complete(wire, number, True, encode_error(self._codec, LostError(f"{GONE}; the call may have taken effect")))


class Caller:
    """Sends calls to the node of a Replicated: directly in the node's process, and through a socket in a forked child."""

    def __init__(self, node: Node[Upgrades]) -> None:
        self.node, self.codec = node, node.machine.codec
        self._parent = Parent(node)
        self.upgrader = self._parent.upgrader
        self._children: dict[int, Child] = {}  # The keys of these dicts are process ids.
        self._locks: dict[int, Any] = {}
        self._alarms: dict[int, Alarms] = collections.defaultdict(lambda: Alarms(UNANSWERED))

    def _child(self) -> Child | None:
        if (pid := os.getpid()) == self._parent.session.pid:
            return None
        with self._locks.setdefault(pid, real.allocate_lock()):
            if pid not in self._children or not self._children[pid].wire.is_open:
                self._children = {pid: Child(self._parent.door, self.codec)}
            return self._children[pid]

    def submit(self, is_read: bool, call: bytes, convert: Callable[[Any], T], deadline: Deadline) -> Future[T]:
        if (child := self._child()) is None:
            future = self._parent.session.submit(self._parent.request(is_read, call, convert, deadline))
        else:
            future = Future()
            child.send(is_read, call, convert, future)
        self._alarms[os.getpid()].add(future, deadline)
        return future

    def perform(self, is_read: bool, call: bytes, convert: Callable[[Any], T], deadline: Deadline) -> T:
        if (child := self._child()) is None:
            try:
                return self._parent.session.perform(self._parent.request(is_read, call, convert, deadline), deadline)
            except TimedOutError as error:
                if (obstacle := self.upgrader.obstacle()) is None:
                    raise
                raise TimedOutError(f"{error}. Also, {obstacle}") from None
        check_may_block()
        while True:
            outcome: Outcome[T] = Outcome()
            number = child.send(is_read, call, convert, outcome)
            try:
                return outcome.wait(deadline, UNANSWERED)
            except FullError:
                deadline.check("too many requests are under way, and this one was not sent")
                time.sleep(RETRY_SECONDS)
            finally:
                child.pending.pop(number, None)

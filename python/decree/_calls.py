# SPDX-License-Identifier: MIT
"""Carries encoded calls to the node of a Replicated, from the node's own process and from its forked children.

    child:  send --> Wire ==== socket pair ==== Wire --> the parent's node

A child makes its socket pair at its first call, and passes one end to the parent through `door`, a socket that it has
inherited. No other process can reach that socket. Each frame is the number of a call and a size, then the call with its
timeout, or its outcome.
"""
import _queue
import _socket
import array
import collections
import contextlib
import decimal
import itertools
import os
import struct
import time
import weakref
from collections.abc import Callable
from typing import Any

from ._errors import ClosedError, Error, FullError, LostError
from ._node import Node
from ._objects import Objects
from ._results import dump_outcome, load_outcome
from ._runner import UNCHANGED, Call, Job, Runner
from ._session import RETRY_SECONDS, UNANSWERED
from ._state import State
from ._threads import real, start_thread
from ._values import Codec, dump_plain, load_plain
from ._waiting import Alarms, Deadline, Future, Outcome, check_may_block, settle

DRAIN_SECONDS = 1.0
HEAD = struct.Struct("=QQ")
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


class Wire:
    """One end of a connection between a parent and a child process.

    Two system threads read and write its frames, so no caller and no node waits for the other process.
    """

    def __init__(self, end: Any, on_frame: Callable[["Wire", int, bytes], None], on_end: Callable[["Wire"], None]) -> None:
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

    def send(self, number: int, data: bytes) -> None:
        self._outbox.put(HEAD.pack(number, len(data)) + data)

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

    def _read(self, on_frame: Callable[["Wire", int, bytes], None], on_end: Callable[["Wire"], None]) -> None:
        try:
            with contextlib.suppress(OSError):
                while True:
                    number, size = HEAD.unpack(self._receive(HEAD.size))
                    on_frame(self, number, self._receive(size))
        finally:
            self.is_open = False
            self._outbox.put(None)
            on_end(self)


class Parent:
    """Passes calls to the node, in the process that has opened it.

    It keeps no reference to the Node, so the Node closes when the program drops its own references.
    """

    def __init__(self, node: Node[State], objects: Objects) -> None:
        self.session, self._codec = node._session, objects.codec
        self.runner = Runner(node, objects)
        self._wires: set[Wire] = set()
        self.door, inside = _socket.socketpair()
        for end in (self.door, inside):
            end.setblocking(True)
        private_sockets.add(inside)
        weakref.finalize(self, self.door.close).atexit = False
        self.session.cleanups.callback(hang_up, inside)
        start_thread("decree-door", self._admit, inside)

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

    def _serve(self, wire: Wire, number: int, data: bytes) -> None:
        def answer(future: Any) -> None:
            error = future.exception()
            wire.send(number, dump_outcome(self._codec, future.result() if error is None else None, error))

        future: Future[Any] = Future()
        future.add_done_callback(answer)
        call, timeout = load_plain(data)
        try:
            self.runner.accept(Job(Call(*call), Deadline(timeout), future))
        except Error as error:
            future.set_exception(error)


class Child:
    def __init__(self, door: Any, codec: Codec) -> None:
        self._codec = codec
        self._numbers = itertools.count()
        self._pending: dict[int, Any] = {}  # the waiter of each call
        own, other = _socket.socketpair()
        try:
            door.sendmsg([b"."], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, array.array("i", [other.fileno()]))], NO_SIGNAL)
        except OSError:
            own.close()
            raise ClosedError(GONE) from None
        finally:
            other.close()
        self.wire = Wire(own, self._complete, self._lose)

    def accept(self, job: Job) -> None:
        number = next(self._numbers)
        self._pending[number] = job.waiter
        if not self.wire.is_open and self._pending.pop(number, None) is not None:
            raise ClosedError(GONE)
        self.wire.send(number, dump_plain((tuple(job.call), job.deadline.left())))

    def _complete(self, _wire: Wire, number: int, data: bytes) -> None:
        if (waiter := self._pending.pop(number, None)) is not None:
            try:
                outcome = load_outcome(self._codec, data)
            except Exception as error:
                outcome = None, error
            settle(waiter, *outcome)

    def _lose(self, wire: Wire) -> None:
        for number in self._pending.copy():
            self._complete(wire, number, dump_outcome(self._codec, None, LostError(f"{GONE}; the call may have taken effect")))


class Caller:
    """Sends calls to the node of a Replicated: directly in the node's process, and through a socket in a forked child."""

    def __init__(self, node: Node[State], objects: Objects, call_bytes_max: int) -> None:
        self.node, self.codec, self.methods, self.call_bytes_max = node, objects.codec, objects.methods, call_bytes_max
        self.context, self.reserved = decimal.getcontext().copy(), objects.reserved
        self._parent = Parent(node, objects)
        self.runner = self._parent.runner
        self._children: dict[int, Child] = {}  # The keys of these dicts are process ids.
        self._locks: dict[int, Any] = {}
        self._alarms: dict[int, Alarms] = collections.defaultdict(Alarms)

    def _taker(self) -> Runner | Child:
        if (pid := os.getpid()) == self._parent.session.pid:
            return self.runner
        with self._locks.setdefault(pid, real.allocate_lock()):
            if pid not in self._children or not self._children[pid].wire.is_open:
                self._children = {pid: Child(self._parent.door, self.codec)}
            return self._children[pid]

    def close(self) -> None:
        """Gives the calls that are under way a moment to finish."""
        if not self.node.closed:
            check_may_block()
            deadline = Deadline(DRAIN_SECONDS)
            while self.runner.is_busy and deadline.left() > 0:
                time.sleep(RETRY_SECONDS)
        self.node.close()

    def submit(self, call: Call, deadline: Deadline) -> Future[Any]:
        future: Future[Any] = Future()
        self._taker().accept(Job(call, deadline, future))
        self._alarms[os.getpid()].add(future, deadline, UNCHANGED if call.target == "wait" else UNANSWERED)
        return future

    def perform(self, call: Call, deadline: Deadline) -> Any:
        check_may_block()
        while True:
            outcome: Outcome[Any] = Outcome()
            try:
                self._taker().accept(Job(call, deadline, outcome))
                return outcome.wait(deadline, UNCHANGED if call.target == "wait" else UNANSWERED)
            except FullError:
                deadline.check("too many requests are under way, and this one was not sent")
                time.sleep(RETRY_SECONDS)

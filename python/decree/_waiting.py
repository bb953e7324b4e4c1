# SPDX-License-Identifier: MIT
"""The ways to wait for an outcome: a blocked thread, or a future."""
import _socket
import concurrent.futures
import contextlib
import math
import os
import socket
import threading
import time
from collections.abc import Generator
from typing import Any, Generic, TypeVar

from ._convert import U32_MAX, to_seconds
from ._errors import MisuseError, TimedOutError
from ._threads import is_patched, pause, real, start_thread

T = TypeVar("T")

# A waiting thread wakes at this interval, so that Python can run signal handlers. A signal that reaches another thread does not
# wake the main thread.
SIGNAL_CHECK_SECONDS = 0.2
ALARM_SECONDS = 0.02  # A future times out at most this much too late.

# The kernel's ids of the threads that run callbacks.
callback_threads: set[int] = set()
os.register_at_fork(after_in_child=callback_threads.clear)


def check_may_block() -> None:
    if threading.get_native_id() in callback_threads:
        raise MisuseError("a callback must not wait for a node or close one, since the node waits for the callback; "
                          "use a method that ends in _async, or another thread")


def check_process(pid: int) -> None:
    if pid != os.getpid():
        raise MisuseError("a node or hub cannot be used after fork(), since its threads stay in the parent; "
                          "open it in the process that uses it. Forked workers can share a Replicated, but not its .node")


class Deadline:
    """The end of a timeout, on the clock that the library uses too."""

    def __init__(self, timeout: float | None) -> None:
        self.timeout = math.inf if timeout is None else max(0.0, to_seconds("timeout", timeout))
        self.at = time.monotonic() + self.timeout

    def left(self) -> float:
        return max(0.0, self.at - time.monotonic())

    def milliseconds(self) -> int:
        return math.ceil(min(self.timeout * 1000 + 1, U32_MAX))

    def check(self, state: str) -> None:
        if self.left() == 0:
            raise self.error(state)

    def error(self, state: str) -> TimedOutError:
        return TimedOutError(f"timed out after {self.timeout:g} s: {state}")


class Latch:
    """An event that is set once. Unlike with threading.Event, an interrupted waiter cannot block the thread that sets it."""

    def __init__(self) -> None:
        self.is_set = False
        self._lock = real.allocate_lock()
        self._lock.acquire()
        # A socket for each waiting green thread, which wakes it. The thread that removes a socket from here closes it.
        self._bells: dict[int, Any] = {}

    def set(self) -> None:
        self.is_set = True
        self._lock.release()
        for number in self._bells.copy():
            self._ring(number)

    def _ring(self, number: int) -> None:
        if (bell := self._bells.pop(number, None)) is not None:
            with contextlib.suppress(OSError):
                bell.shutdown(socket.SHUT_WR)
            bell.close()

    def _wait_green(self, deadline: Deadline, state: str) -> None:
        """Waits in a green thread of gevent or eventlet. It waits on a patched socket, so the other green threads run."""
        bell, ear = _socket.socketpair()
        self._bells[id(bell)] = bell
        with socket.socket(fileno=ear.detach()) as patched:
            try:
                while not self.is_set:
                    deadline.check(state)
                    patched.settimeout(min(deadline.left(), SIGNAL_CHECK_SECONDS) + 0.001)
                    with contextlib.suppress(socket.timeout):
                        patched.recv(1)
            finally:
                self._ring(id(bell))

    def wait(self, deadline: Deadline = Deadline(None), state: str = "") -> None:
        if not self.is_set and is_patched():
            self._wait_green(deadline, state)
        while not self.is_set:
            if (left := deadline.left()) == 0:
                raise deadline.error(state)
            if self._lock.acquire(True, min(left, SIGNAL_CHECK_SECONDS)):
                self._lock.release()


class Outcome(Generic[T]):
    """The result or exception for one blocked thread."""

    def __init__(self) -> None:
        self._done = Latch()
        self._errors: list[BaseException] = []

    def set_result(self, result: T) -> None:
        self._result = result
        self._done.set()

    def set_exception(self, error: BaseException) -> None:
        self._errors.append(error)
        self._done.set()

    def wait(self, deadline: Deadline = Deadline(None), state: str = "") -> T:
        self._done.wait(deadline, state)
        if self._errors:
            # Remove the exception from the list, because keeping it would make a reference cycle through its traceback.
            raise self._errors.pop()
        return self._result


class Future(concurrent.futures.Future[T]):
    """The outcome of a request: a concurrent.futures.Future that asyncio can also await.

    A request cannot be taken back, so cancel() returns False; cancelling a task only ends its wait.
    Functions given to add_done_callback() run on a thread of the node and must not block.
    """

    def __init__(self) -> None:
        super().__init__()
        if is_patched():
            self._condition = threading.Condition(real.RLock())
        self._pid = os.getpid()
        self.set_running_or_notify_cancel()

    def _begin_wait(self, timeout: float | None) -> None:
        check_process(self._pid)
        if self.done():
            return
        check_may_block()
        if is_patched():
            done = Latch()
            self.add_done_callback(lambda _: done.set())
            done.wait(Deadline(timeout), "the request is not complete")

    def result(self, timeout: float | None = None) -> T:
        """Waits for the outcome, and returns or raises it."""
        self._begin_wait(timeout)
        return super().result(timeout)

    def exception(self, timeout: float | None = None) -> BaseException | None:
        """Waits for the outcome, and returns its exception or None."""
        self._begin_wait(timeout)
        return super().exception(timeout)

    def __await__(self) -> Generator[Any, None, T]:
        import asyncio  # asyncio is imported only here, because its import takes longer than that of this whole package.

        check_process(self._pid)
        return asyncio.wrap_future(self).__await__()


class Alarms:
    """Ends futures at their deadlines. Its thread runs only while a future waits."""

    def __init__(self) -> None:
        self._running = real.allocate_lock()
        self._deadlines: dict[Future[Any], tuple[Deadline, str]] = {}

    def add(self, future: Future[Any], deadline: Deadline, state: str) -> None:
        self._deadlines[future] = deadline, state
        if self._running.acquire(False):
            try:
                start_thread("decree-alarms", self._run)
            except RuntimeError:  # The request is sent, so its caller gets no error. The next one tries again.
                self._running.release()

    def _run(self) -> None:
        while True:
            pause(ALARM_SECONDS)
            for future, (deadline, state) in self._deadlines.copy().items():
                if future.done():
                    del self._deadlines[future]
                elif deadline.left() == 0:
                    settle(future, None, deadline.error(state))
            self._running.release()
            if not self._deadlines or not self._running.acquire(False):
                return


def settle(waiter: Outcome[Any] | Future[Any], result: object, error: BaseException | None) -> None:
    try:
        waiter.set_result(result) if error is None else waiter.set_exception(error)
    except concurrent.futures.InvalidStateError:  # The timeout and the answer have both come.
        pass

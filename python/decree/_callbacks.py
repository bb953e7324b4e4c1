# SPDX-License-Identifier: MIT
"""Wraps Python functions as callbacks for C, and catches their exceptions.

ctypes alone would print such an exception, and return an undefined value to C.
"""
import ctypes
import os
import sys
import threading
from collections.abc import Callable
from typing import Any

from ._threads import real
from ._waiting import callback_threads


def describe(error: BaseException) -> str:
    try:
        return repr(error)
    except Exception:
        return type(error).__name__


class Callbacks:
    """Makes callbacks for C and keeps them alive. The attribute `failure` has the first exception that any of them raised."""

    def __init__(self, on_failure: Callable[[BaseException], None]) -> None:
        self.failure: BaseException | None = None
        self._on_failure = on_failure
        self._pid = os.getpid()
        self._alive: list[object] = []
        self._threads: set[int] = set()
        self._kept: int | None = None  # the loop thread; 0 after leave_thread()

    def mark_thread(self) -> None:
        """Marks this thread as one that runs callbacks, which forbids blocking calls on it. The mark stays until release(),
        because finalizers can run on the thread just before or after a callback."""
        thread = threading.get_native_id()
        self._threads.add(thread)
        callback_threads.add(thread)

    def leave_thread(self) -> None:
        """Lets Python free the state of the loop thread after the present callback. No other thread can do that."""
        if self._kept == real.get_ident():
            self._kept = 0
            ctypes.pythonapi.PyGILState_Release(0)

    def fail(self, error: BaseException) -> None:
        if self.failure is None and self._pid == os.getpid():
            self.failure = error
            self._on_failure(error)

    def wrap(self, prototype: Any, function: Callable[..., object], on_error: object = None) -> Any:
        """Returns a C function pointer that calls `function`. If that raises an exception, C receives `on_error`."""
        def guarded(*arguments: object) -> object:
            try:
                if self._kept != real.get_ident():
                    self.mark_thread()
                    # Python would make and free a thread state around each callback, which costs more than a command.
                    if self._kept is None and sys._getframe().f_back is None:
                        self._kept = real.get_ident()
                        ctypes.pythonapi.PyGILState_Ensure()
                return function(*arguments)
            except BaseException as error:
                self.fail(error)
                return on_error
            finally:
                # The callback has forked, and this is the child. It exits, because returning to C would run the node a second
                # time.
                if self._pid != os.getpid():
                    os._exit(1)

        pointer = prototype(guarded)
        self._alive.append(pointer)
        return pointer

    def attach(self, struct: ctypes.Structure, field: str, function: Callable[..., object], on_error: object = None) -> None:
        setattr(struct, field, self.wrap(type(getattr(struct, field)), function, on_error))

    def release(self) -> None:
        """Frees the callbacks, and lets their threads block again. Call it when C makes no further callback."""
        callback_threads.difference_update(self._threads)
        self._alive.clear()

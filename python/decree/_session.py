# SPDX-License-Identifier: MIT
"""Opens and closes a node of the C library, and tracks the requests that are under way.

    any thread                   keeper thread                     loop thread, in C
    open():  start, wait   --->  decree_*_open               --->  replays the journal
    call(), requests             sleeps                            apply, completions
    stop():  ring the bell --->  waits for the running calls
    close(): stop, wait    <---  decree_*_close              --->  ends

Each session has a thread of its own, the keeper, which alone opens and closes the node. So Ctrl-C can interrupt the waits
in open() and close(), and finalizers and callbacks can stop a node.
No lock is held around a call, since a signal handler or finalizer may enter the package again at any point.
"""
import _queue
import atexit
import contextlib
import copy
import ctypes
import itertools
import logging
import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from . import _abi
from ._callbacks import Callbacks, describe
from ._errors import ClosedError, EndedError, Error, FullError, LostError, MachineError, MisuseError, TooLargeError
from ._library import call_explained, check, error_of, library
from ._logging import skip_full_streams
from ._members import Members, members_of
from ._threads import pause, real, start_thread
from ._waiting import Deadline, Future, Latch, Outcome, check_may_block, check_process, settle

T = TypeVar("T")

# The interval at which a thread tries again: while the node has no room for a request, or while running calls delay the
# close.
RETRY_SECONDS = 0.002
UNANSWERED = "no quorum has answered, and the request may still take effect; check that most members run"
COMPLETIONS = (_abi.decree_done, _abi.decree_register_done, _abi.decree_change_done, _abi.decree_log_done, _abi.decree_delivered,
               _abi.decree_machine_done)

sessions: set["Session"] = set()
exiting = threading.Event()


@dataclass
class Request(Generic[T]):
    """A pending call of a C function whose last two parameters are a completion and that completion's argument."""

    function: Any
    arguments: tuple[object, ...]
    finish: Callable[..., T]  # takes the other arguments of the completion, and returns or raises the outcome


class Diverted(Exception):
    """Request.finish raises this to hand the request to other code. The argument is a function that takes over the request's
    waiter."""


class Session:
    """An open decree_node, decree_log or decree_broadcast. It has no reference to the object that the program holds."""

    def __init__(self, kind: str, logger: logging.Logger) -> None:
        self.kind = kind
        self.logger = logger
        skip_full_streams(logger)
        self.pid = os.getpid()
        self.id = 0
        self.handle = ctypes.c_void_p()  # Use handle and node only through call().
        self.node = ctypes.c_void_p()
        self.callbacks = Callbacks(self._on_failure)
        # The keeper thread holds this context from open to close. It reserves the user's machine for this node.
        self.claim: contextlib.AbstractContextManager[None] = contextlib.nullcontext()
        self.cleanups = contextlib.ExitStack()  # These run after the node has closed.
        self.failure: BaseException | None = None
        self.ended: EndedError | None = None
        self.is_stopping = False
        self.closed = Latch()
        # This queue wakes the keeper thread. Its put() is safe in finalizers and signal handlers.
        self.bell: Any = _queue.SimpleQueue()
        self._is_failure_raised = False
        self._tokens = itertools.count(1)
        self._calls: dict[int, int] = {}  # the thread of each running call
        self._pending: dict[int, tuple[Callable[..., Any], Outcome[Any] | Future[Any]]] = {}
        self._completions = {prototype: self.callbacks.wrap(prototype, self._complete) for prototype in COMPLETIONS}

    # ---- the keeper ----

    def _keep(self, options: ctypes.Structure, on_bell: Callable[[], None], opened: Outcome[None]) -> None:
        self.callbacks.mark_thread()
        sessions.add(self)
        try:
            self._open_handle(options)
        except BaseException as error:
            self._close_handle()
            opened.set_exception(error)
            return
        opened.set_result(None)
        try:
            while not self.is_stopping:
                self.bell.get()
                on_bell()
        finally:
            self._close_handle()

    def _open_handle(self, options: ctypes.Structure) -> None:
        if exiting.is_set():
            raise ClosedError("a node cannot be opened while the interpreter exits")
        self.cleanups.enter_context(self.claim)
        call_explained(getattr(library(), f"decree_{self.kind}_open"), ctypes.byref(self.handle), options)
        is_node = self.kind == "node"
        self.node.value = self.handle.value if is_node else getattr(library(), f"decree_{self.kind}_node")(self.handle)
        self.id = library().decree_node_self(self.node)
        self._add_errno()

    def _add_errno(self) -> None:
        if self.ended is not None and self.node.value:
            library().decree_node_fate(self.node, ctypes.byref(number := ctypes.c_int()), None)
            self.ended.errno = number.value or None

    def end(self, error: EndedError) -> None:
        """Records that the node has ended by itself, and stops it."""
        self.ended = error
        self._add_errno()
        self.stop()

    def _close_handle(self) -> None:
        self.is_stopping = True
        while self._calls:
            pause(RETRY_SECONDS)
        try:
            getattr(library(), f"decree_{self.kind}_close")(self.handle)
            self.cleanups.close()
        finally:
            self.closed.set()
            self.callbacks.release()
            sessions.discard(self)

    # ---- opening and closing ----

    def open(self, options: ctypes.Structure, on_bell: Callable[[], None]) -> None:
        """Opens the node. The keeper thread calls on_bell whenever something is put into self.bell."""
        if not getattr(sys.modules.get("uwsgi"), "has_threads", True):
            raise MisuseError("a node needs threads, and this uWSGI lets none run; start it with --enable-threads")
        opened: Outcome[None] = Outcome()
        try:
            start_thread("decree-keeper", self._keep, options, on_bell, opened)
            opened.wait()
        except BaseException:
            self.stop()
            if self.failure is None:
                raise
        if self.failure is not None or self.ended is not None:
            self.closed.wait()
            raise self.refusal()

    def stop(self) -> None:
        """Begins to close, without waiting. This is safe anywhere."""
        self.is_stopping = True
        self.bell.put(None)

    def close(self) -> None:
        if self.pid != os.getpid():
            return
        if not self.closed.is_set:
            check_may_block()
            self.stop()
            if real.get_ident() in self._calls.copy().values():
                # Do not wait: this is a signal handler or finalizer that has interrupted a call on this thread. The keeper
                # thread waits for that call, so waiting here would deadlock.
                return
            self.closed.wait()
        if self.failure is not None and not self._is_failure_raised:
            raise self.refusal()

    def _on_failure(self, error: BaseException) -> None:
        if self.is_stopping and isinstance(error, ClosedError):
            # The callback failed only because the node is closing, so no failure is recorded. The machine is still not used
            # or saved again.
            return
        self.failure = error
        self.stop()
        # Ignore an error in logging: the failure may have come from a logging handler, which would now fail again. Later
        # calls raise the failure anyway.
        with contextlib.suppress(BaseException):
            self.logger.error("the node stops, because its machine or a callback has raised an exception", exc_info=error)

    def _machine_error(self, failure: BaseException) -> MachineError:
        error = MachineError(f"the node has stopped, because its machine or a callback raised {describe(failure)}")
        error.__cause__ = failure
        return error

    def refusal(self) -> Error:
        """Returns the reason why the node takes no calls, for the caller to raise."""
        if self.failure is not None:
            self._is_failure_raised = True
            return self._machine_error(self.failure)
        return copy.copy(self.ended) or ClosedError("the node is closed" if self.is_stopping else "the node is not open yet")

    # ---- calls ----

    def call(self, function: Any, *arguments: object) -> Any:
        """Calls a C function that takes self.handle or self.node. The keeper thread does not free these meanwhile."""
        check_process(self.pid)
        token, thread = next(self._tokens), real.get_ident()
        try:
            self._calls[token] = thread
            if self.is_stopping or self.id == 0:
                raise self.refusal()
            return function(*arguments)
        finally:
            del self._calls[token]

    def members(self) -> Members:
        self.call(library().decree_node_members, self.node, found := _abi.decree_member_list())
        return members_of(found)

    def _send(self, token: int, request: Request[T]) -> bool:
        """Passes a request to the library. Returns False if the node has no room for it."""
        code = self.call(request.function, *request.arguments, self._completions[request.function.argtypes[-2]], token)
        if code == TooLargeError.code:
            raise TooLargeError(f"{error_of(code)}; the option value_bytes_max sets that")
        if code not in (0, FullError.code):
            raise error_of(code)
        return bool(code == 0)

    def submit(self, request: Request[T]) -> Future[T]:
        """Sends a request without blocking."""
        future: Future[T] = Future()
        if not self.resubmit(request, future):
            raise FullError("too many requests are under way; wait for earlier ones, then send this one again")
        return future

    def resubmit(self, request: Request[T], waiter: Outcome[T] | Future[T]) -> bool:
        """Sends a request for an existing waiter. Returns False if the node has no room."""
        token, is_sent = next(self._tokens), False
        try:
            self._pending[token] = request.finish, waiter
            is_sent = self._send(token, request)
        finally:
            if not is_sent:
                self._pending.pop(token, None)
        return is_sent

    @property
    def has_requests(self) -> bool:
        return bool(self._pending)

    def perform(self, request: Request[T], timeout: Deadline | float | None) -> T:
        """Waits for room, sends a request, and waits for its outcome."""
        check_may_block()
        outcome: Outcome[T] = Outcome()
        deadline, token = timeout if isinstance(timeout, Deadline) else Deadline(timeout), next(self._tokens)
        try:
            self._pending[token] = request.finish, outcome
            while not self._send(token, request):
                deadline.check("too many requests are under way, and this one was not sent")
                time.sleep(RETRY_SECONDS)
            return outcome.wait(deadline, UNANSWERED)
        except MachineError:
            self._is_failure_raised = self.failure is not None
            raise
        finally:
            self._pending.pop(token, None)

    def _complete(self, token: int, *arguments: object) -> None:
        pending = self._pending.pop(token, None)
        if pending is None:  # The caller has stopped waiting.
            return
        finish, waiter = pending
        try:
            if self.failure is not None:
                raise self._machine_error(self.failure)
            if self.callbacks.failure is not None:
                raise error_of(LostError.code)
            result = finish(*arguments)
        except Diverted as diverted:
            diverted.args[0](waiter)
        except BaseException as error:
            settle(waiter, None, error)
        else:
            settle(waiter, result, None)


def timed_request(function: Any, *arguments: object, timeout: float | None) -> Request[Any]:
    """Makes a request that the library itself ends after the timeout. Its result is the id of a member, or None."""
    def finish(code: int, *rest: Any) -> Any:
        check_expiry(code, deadline)
        check(code, rest[-1])
        return rest[0] or None

    deadline = Deadline(timeout)
    return Request(function, arguments, finish)


def check_expiry(code: int, deadline: Deadline) -> None:
    """Raises TimedOutError if the library returned LOST after the deadline. The library has no separate code for its own
    timeouts."""
    if code == LostError.code:
        deadline.check(UNANSWERED)


def close_all() -> None:
    """Closes all nodes when the program exits, because a callback into an interpreter that has ended would crash."""
    try:
        exiting.set()
        # Close only this process's sessions. After a fork by C code, which runs no hook of Python, `sessions` still has the
        # parent's.
        remaining = [session for session in sessions.copy() if session.pid == os.getpid()]
        for session in remaining:
            session.stop()
        for session in remaining:
            session.closed.wait()
    # A signal has interrupted the wait for a callback. Exiting at once is safe, because the journal survives a crash.
    except BaseException:
        os._exit(128 + signal.SIGINT)


class LastHandler:
    """Closes all nodes after every other atexit handler has run, whatever the order of their registration.

    The work is done in __del__, because atexit frees its handlers only when it has run all of them.
    """

    has_run = False

    def __call__(self) -> None:
        self.has_run = True

    def __del__(self) -> None:
        if self.has_run:
            close_all()


atexit.register(LastHandler())
os.register_at_fork(after_in_child=sessions.clear)

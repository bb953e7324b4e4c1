# SPDX-License-Identifier: MIT
"""State machines in Python, behind the callbacks of struct decree_machine."""
import contextlib
import ctypes
import hashlib
import inspect
import io
import itertools
import weakref
from collections.abc import Callable, Iterator
from typing import Any, Protocol, TypeVar

from . import _abi
from ._callbacks import Callbacks
from ._convert import to_bytes, wrong_type
from ._errors import InvalidError, MisuseError, Rejected
from ._library import check
from ._requests import KeptResults, check_request

R_co = TypeVar("R_co", covariant=True)
T = TypeVar("T")

FAILED = InvalidError.code  # A failed callback returns this. It is not CORRUPT, because the data directory needs no repair.

# The machines that are or were in use, by id(), so that no second node takes them. While a node uses a machine, the value is
# its Adapter. If the node has changed the machine, the entry stays after the close. Its value is then a weak reference, which
# removes the entry when the machine is freed.
claims: dict[int, object] = {}


class NotSaved(Exception):
    """The state cannot be saved now, but is sound, so the node continues and tries again later.

    Only the code behind Replicated raises this. Any other exception from a machine's save() stops the node.
    """


class NotLoaded(Exception):
    """The code behind Replicated refuses a state with this, and explains that itself."""


class Machine(Protocol[R_co]):
    """A deterministic state machine. Any object with apply is one; it need not inherit from this class.

    With the two further methods save(self) -> bytes and load(self, state: bytes) -> None, the node replaces old commands
    with the saved state. load replaces the whole state. All methods run on the node's loop thread, one at a time, and
    delay everything else there. An exception other than Rejected from apply stops the node.
    """

    def apply(self, command: bytes, /) -> R_co:
        """Performs a decided command. The proposer receives the result, which may be any object."""


class Receiver(Protocol):
    """The state that broadcast messages build. It may have save and load, and follows the rules of a Machine."""

    def deliver(self, origin: int, message: bytes, /) -> object:
        """Takes the next message, which the member with the id origin has sent."""


def check_function(name: str, function: object, argument_count: int) -> None:
    """Checks that a user's callback is a plain function that takes this many arguments.

    Otherwise the mistake would stop the node much later, or the function's body would never run.
    """
    if not callable(function):
        raise wrong_type(name, "callable", function)
    if inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError(f"{name} must be a plain function, without async or yield")
    try:
        inspect.signature(function, follow_wrapped=False).bind(*range(argument_count))
    except ValueError:  # Many built-in functions have no signature.
        pass
    except TypeError as error:
        raise TypeError(f"{name} is called with {argument_count} argument(s): {error}") from None


def digest_number(value: object) -> int:
    return int.from_bytes(hashlib.blake2b(ascii(value).encode(), digest_size=8).digest(), "little")


class Adapter:
    """Implements the C callbacks for one Python machine. After a failure, the machine is neither called nor saved again."""

    def __init__(self, machine: Any, callbacks: Callbacks) -> None:
        if isinstance(machine, type):
            raise TypeError(f"the machine must be an object, not a class; write {machine.__name__}()")
        self.machine = machine
        self._callbacks = callbacks
        self._is_changed = False
        self._coming_version: int | None = None  # the machine version of the state that is being loaded
        self._result: object = None
        self._rejection: Exception | None = None
        self._kept: KeptResults | None = None
        self._streams: dict[int, io.BytesIO] = {}  # the states that C is saving or loading, by token
        self._tokens = itertools.count(1)

    @contextlib.contextmanager
    def claim(self) -> Iterator[None]:
        """Reserves the machine for this node. A machine that another node has used is refused: it would apply commands twice."""
        # For a Replicated, reserve the user's object instead of the machine, because each Replicated makes a new machine
        # around it.
        owner = getattr(self.machine, "decree_target", self.machine)
        if claims.setdefault(id(owner), self) is not self:
            raise MisuseError("another node has used this machine; a node needs a new one, to which it applies all commands")
        yield
        key, forget = id(owner), claims.pop
        del claims[key]
        if self._is_changed:
            with contextlib.suppress(TypeError):  # An object with __slots__ may not allow weak references.
                claims[key] = weakref.ref(owner, lambda _: forget(key, None))

    # ---- commands ----

    def attach_apply(self, struct: ctypes.Structure) -> None:
        if not hasattr(self.machine, "apply"):
            raise wrong_type("the machine", "an object with the method apply(command)", self.machine)
        check_function("apply", self.machine.apply, 1)
        self._callbacks.attach(struct, "apply", self._apply)
        self._attach_state(struct)

    def attach_results(self, struct: ctypes.Structure) -> None:
        kept = self._kept = KeptResults()
        self._callbacks.attach(struct, "result_size", lambda _context, _result: kept.write(self._result, self._rejection), 0)

    def attach_deliver(self, struct: ctypes.Structure) -> None:
        def on_message(_context: int, origin: int, message: int, size: int) -> None:
            if self._callbacks.failure is None:
                self._is_changed = True
                deliver(origin, ctypes.string_at(message, size))

        deliver = getattr(self.machine, "deliver", self.machine)
        check_function("deliver", deliver, 2)
        self._callbacks.attach(struct, "deliver", on_message)
        self._attach_state(struct)

    def _apply(self, _context: int, slot: int, command: int, size: int) -> int | None:
        self._result = self._rejection = None
        if hasattr(self.machine, "decree_slot"):
            self.machine.decree_slot = slot
        if self._callbacks.failure is None:
            self._is_changed, data = True, ctypes.string_at(command, size)
            try:
                self._result = self.machine.apply(data)
            except Rejected as rejection:
                self._rejection = rejection
        return None if self._kept is None or self._callbacks.failure is not None else self._kept.address

    def finish_proposal(self, code: int, _slot: int, result: int | None) -> Any:
        """Returns the result of the last apply, or raises its Rejected. That is the proposal's own result, because the C
        library completes a proposal directly after it has applied it. A repetition gets the node's copy instead."""
        check_request(code)
        if self._kept is not None and result != self._kept.address:
            self._result, self._rejection = self._kept.read(result)
        try:
            if self._rejection is not None:
                raise self._rejection
            return self._result
        finally:
            self._result = self._rejection = None

    def finish_read(self, query: Callable[[Any], T]) -> Callable[..., T]:
        def finish(code: int, _slot: int, _result: int) -> T:
            check(code)
            try:
                return query(self.machine)
            # A future of asyncio refuses StopIteration as its exception, and would never complete.
            except StopIteration as error:
                raise RuntimeError("the query raised StopIteration") from error

        if not callable(query) or inspect.iscoroutinefunction(query):
            raise wrong_type("query", "a plain function that takes the machine", query)
        return finish

    # ---- versions ----

    def versions_struct(self, versions: range, switches_by_itself: bool) -> _abi.decree_machine_versions:
        def enter(_context: int, version: int) -> None:
            self.machine.version = version

        def convert(_context: int, old: int, new: int, _position: int) -> int:
            if self._callbacks.failure is not None:
                return FAILED
            self._is_changed = True
            self.machine.convert(old, new)
            return 0

        def loading(_context: int, version: int) -> None:
            self._coming_version = version

        if type(versions) is not range:
            raise wrong_type("versions", "a range, such as range(1, 3) for the versions 1 and 2", versions)
        if not versions or versions.step != 1 or versions[0] < 1 or versions[-1] > _abi.DECREE_MACHINE_VERSION_MAX:
            raise InvalidError(f"versions must be consecutive, from 1 to {_abi.DECREE_MACHINE_VERSION_MAX}, not {versions}")
        struct = _abi.decree_machine_versions(oldest=versions[0], newest=versions[-1], switches_by_itself=switches_by_itself)
        self._callbacks.attach(struct, "enter", enter)
        self._callbacks.attach(struct, "loading", loading)
        if hasattr(self.machine, "convert"):
            check_function("convert", self.machine.convert, 2)
            self._callbacks.attach(struct, "convert", convert, FAILED)
        return struct

    # ---- the state ----

    def _attach_state(self, struct: ctypes.Structure) -> None:
        save, load = getattr(self.machine, "save", None), getattr(self.machine, "load", None)
        if save is None and load is None:
            return
        if save is None or load is None:
            raise TypeError("a machine must have both save and load, or neither")
        check_function("save", save, 0)
        check_function("load", load, 1)
        self._callbacks.attach(struct, "save_begin", self._save_begin)
        self._callbacks.attach(struct, "save_next", self._save_next, FAILED)
        self._callbacks.attach(struct, "save_end", self._save_end)
        self._callbacks.attach(struct, "load_begin", self._load_begin)
        self._callbacks.attach(struct, "load_next", self._load_next, FAILED)
        self._callbacks.attach(struct, "load_end", self._load_end, FAILED)

    def save(self) -> bytes:
        return to_bytes("the result of save", self.machine.save())

    def load(self, state: bytes) -> int:
        self._is_changed = True
        if self._coming_version is not None:
            self.machine.version = self._coming_version
        loaded = self.machine.load(state)
        if loaded is not self.machine and isinstance(loaded, type(self.machine)):
            raise TypeError("load must replace the state of its own machine, not return another machine")
        return 0

    def wrap_digest(self, prototype: Any, digest: Callable[[Any], object]) -> Any:
        def on_digest(_context: int) -> int:
            return 0 if self._callbacks.failure is not None else digest_number(digest(self.machine)) | 1

        check_function("digest", digest, 1)
        return self._callbacks.wrap(prototype, on_digest, 0)

    def _new_stream(self, state: bytes) -> int:
        token = next(self._tokens)
        self._streams[token] = io.BytesIO(state)
        return token

    def _save_begin(self, _context: int) -> int | None:
        if self._callbacks.failure is not None:
            return None
        try:
            return self._new_stream(self.save())
        except NotSaved:
            return None

    def _save_next(self, _context: int, token: int, data: int, size: int, ret_size: Any) -> int:
        piece = self._streams[token].read(size)
        ctypes.memmove(data, piece, len(piece))
        ret_size[0] = len(piece)
        return int(len(piece) == size)

    def _save_end(self, _context: int, token: int) -> None:
        del self._streams[token]

    def _load_begin(self, _context: int) -> int:
        return self._new_stream(b"")

    def _load_next(self, _context: int, token: int, data: int, size: int) -> int:
        self._streams[token].write(ctypes.string_at(data, size))
        return 0

    def _load_end(self, _context: int, token: int, accept: bool) -> int:
        stream = self._streams.pop(token)
        if self._callbacks.failure is not None:
            return FAILED
        try:
            return self.load(stream.getvalue()) if accept else 0
        except NotLoaded:
            return FAILED

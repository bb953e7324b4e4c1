# SPDX-License-Identifier: MIT
"""A lock for a whole cluster, which survives the death of its holder. _state.py says why it is safe."""
import contextlib
import math
import os
import threading
import time
from typing import Any, TypeVar

from ._convert import to_seconds
from ._errors import ClosedError, Error, InvalidError, LockLostError, MachineError, MisuseError, TimedOutError
from ._replicated import Replicated, View
from ._runner import Call
from ._waiting import Deadline, Latch

V = TypeVar("V", bound=View)

LEAVE_SECONDS = 1.0  # An exception that leaves a `with` waits this long for the release.
RENEWALS_PER_TTL = 3


class Held:
    """An acquired Lock. A thread renews it until release().

    token is larger than that of each earlier holder. A holder can be paused at any moment, and lose the lock without
    knowing it. So write through guard(), or give the token to the other system, which refuses smaller ones.
    """

    def __init__(self, lock: "Lock", owner: str, token: int, sent_at: float) -> None:
        self.token = token
        self._lock, self._owner, self._pid = lock, owner, os.getpid()
        self._user = self._pid, threading.get_ident()
        self._valid_until = sent_at + lock.ttl
        self._released = Latch()
        threading.Thread(target=self._renew, name="decree-lock", daemon=True).start()

    def _renew(self) -> None:
        while True:
            with contextlib.suppress(TimedOutError):
                self._released.wait(Deadline(self._lock.ttl / RENEWALS_PER_TTL))
            # Check the pid too: a green thread continues in a forked child, which must not renew the lock.
            if self._released.is_set or self._pid != os.getpid():
                return
            sent_at = time.monotonic()
            try:
                if not self._lock._send("renew", self._owner, timeout=self._lock.ttl):
                    return
                self._valid_until = sent_at + self._lock.ttl
            except (ClosedError, MachineError):
                return
            except Error:  # Try again later. A failed renewal loses the lock only if another holder takes it over.
                continue

    @property
    def is_valid(self) -> bool:
        """True if no other holder can exist at this moment, as long as all clocks run at the same speed."""
        return not self._released.is_set and time.monotonic() < self._valid_until

    def guard(self, target: V) -> V:
        """Returns a view of a Replicated or Dict of the same cluster. Its calls raise LockLostError when the lock is gone."""
        if target._route.caller is not self._lock._route.caller:
            raise MisuseError("a lock can guard only the Replicated that it was made with, and its dicts")
        return target._view(fence=(self._lock.name, self.token))

    def _begin_release(self) -> bool:
        if self._released.is_set or self._pid != os.getpid():
            return False
        self._released.set()
        if self._lock._acquired.get(self._user) is self:
            self._lock._acquired.pop(self._user, None)
        return True

    def _check_release(self, was_held: bool) -> None:
        if not was_held:
            raise LockLostError(f"another holder has taken the lock {self._lock.name!r} over")

    def release(self) -> None:
        """Frees the lock. Raises LockLostError if it was lost before. After any other error, it expires by its ttl."""
        if self._begin_release():
            self._check_release(self._lock._send("release", self._owner))

    async def release_async(self) -> None:
        """Works as release(), for asyncio."""
        if self._begin_release():
            self._check_release(await self._lock._send("release", self._owner, waits=False))


class Lock:
    """The lock with this name in the cluster of a Replicated: `with lock as held:`, or `async with`.

    If its holder is silent for ttl seconds, because it has died or is cut off, a waiter takes the lock over. Threads and
    processes may share one Lock. It is not reentrant, and waiters get it in no particular order.
    """

    def __init__(self, cluster: Replicated[Any], name: str = "", *, ttl: float = 10) -> None:
        if not isinstance(cluster, Replicated) or type(name) is not str:
            raise TypeError("a Lock takes a decree.Replicated, and a name as str")
        self._route, self.name, self.ttl = cluster._route, name, to_seconds("ttl", ttl)
        if not 0 < self.ttl < math.inf:
            raise InvalidError(f"ttl must be a positive number of seconds, not {ttl}")
        self._entered: dict[object, Held] = {}  # the Held of each `with` or `async with`, by thread or task
        self._acquired: dict[object, Held] = {}  # the Held of each acquire(), by thread

    def _send(self, verb: str, *arguments: object, waits: bool = True, timeout: float | None = None) -> Any:
        call, caller = Call("state", verb, (self.name, *arguments), verb == "watch", fence=self._route.fence), self._route.caller
        if verb == "lock":
            call = call._replace(target="wait", is_read=True, is_stale=True)
        return (caller.perform if waits else caller.submit)(call, Deadline(self._route.timeout if timeout is None else timeout))

    def _give_up(self, owner: str) -> None:
        """Releases the lock after an attempt to take it whose outcome is unknown. If this fails too, the lock expires."""
        with contextlib.suppress(Error):
            self._send("release", owner, waits=False)

    def acquire(self, timeout: float | None = None) -> Held | None:
        """Waits for the lock. Returns None if another holder has it for timeout seconds; 0 tries once.

        Without a quorum it raises TimedOutError, after the timeout of the Replicated.
        """
        deadline, owner = Deadline(timeout), os.urandom(16).hex()
        while True:
            renewal, left = self._send("watch")
            sent_at = time.monotonic()
            try:
                if left <= 0 and (token := self._send("take", owner, self.ttl, renewal)):
                    held = self._acquired[os.getpid(), threading.get_ident()] = Held(self, owner, token, sent_at)
                    return held
            except BaseException:
                self._give_up(owner)
                raise
            if deadline.left() == 0:
                return None
            with contextlib.suppress(TimedOutError):
                self._send("lock", renewal, timeout=min(left, deadline.left()))

    def release(self) -> None:
        """Works as Held.release(), for what this thread has acquired."""
        if (held := self._acquired.get((os.getpid(), threading.get_ident()))) is None:
            raise MisuseError(f"this thread does not hold the lock {self.name!r}")
        held.release()

    def locked(self) -> bool:
        """True if any thread of any member holds the lock, and its ttl is not over."""
        return bool(self._send("watch")[1] > 0)

    async def acquire_async(self) -> Held:
        """Waits for the lock in asyncio. Limit the wait with asyncio.timeout()."""
        owner = os.urandom(16).hex()
        while True:
            renewal, left = await self._send("watch", waits=False)
            sent_at = time.monotonic()
            try:
                if left <= 0 and (token := await self._send("take", owner, self.ttl, renewal, waits=False)):
                    return Held(self, owner, token, sent_at)
            except BaseException:
                self._give_up(owner)
                raise
            with contextlib.suppress(TimedOutError):
                await self._send("lock", renewal, waits=False, timeout=left)

    def _newcomer(self, user: object) -> object:
        if (os.getpid(), user) in self._entered:
            raise MisuseError(f"the lock {self.name!r} is not reentrant, and this thread or task holds it")
        return os.getpid(), user

    def __enter__(self) -> Held:
        user = self._newcomer(threading.get_ident())
        held = self.acquire()
        assert held is not None
        return self._entered.setdefault(user, held)

    def __exit__(self, kind: object, *exception: object) -> None:
        """An exception that is under way wins over one of the release. The lock then expires by its ttl."""
        held = self._entered.pop((os.getpid(), threading.get_ident()), None)
        if held is not None and kind is None:
            held.release()
        elif held is not None and held._begin_release():
            with contextlib.suppress(Error):
                self._send("release", held._owner, timeout=LEAVE_SECONDS)

    async def __aenter__(self) -> Held:
        import asyncio  # asyncio is imported only here, because its import takes longer than that of this whole package.

        return self._entered.setdefault(self._newcomer(asyncio.current_task()), await self.acquire_async())

    async def __aexit__(self, kind: object, *exception: object) -> None:
        import asyncio

        held = self._entered.pop((os.getpid(), asyncio.current_task()))
        if kind is None:
            await held.release_async()
        elif held._begin_release():
            with contextlib.suppress(Error):
                await self._send("release", held._owner, waits=False, timeout=LEAVE_SECONDS)

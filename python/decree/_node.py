# SPDX-License-Identifier: MIT
"""A replicated state machine."""
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from ._convert import U32_MAX, Bytes, to_bytes, to_integer
from ._library import library
from ._machine import Adapter, Machine
from ._options import options_struct
from ._replica import Replica
from ._session import Request
from ._waiting import Future

M_co = TypeVar("M_co", bound=Machine[Any], covariant=True)
T = TypeVar("T")


@dataclass(frozen=True, eq=False, repr=False)
class Node(Replica, Generic[M_co]):
    """A member whose machine applies the same commands in the same order as all others. Replica lists the options.

    The machine must be new: the constructor replays the data directory into it. From then on the node's thread changes
    the machine, so look at it through read().
    """

    machine: M_co
    _adapter: Adapter = field(init=False)

    def __post_init__(self) -> None:
        session = self._new_session("node")
        object.__setattr__(self, "_adapter", Adapter(self.machine, session.callbacks))
        options = options_struct(self, session)
        self._adapter.attach_apply(options.machine)
        session.claim = self._adapter.claim()
        self._open(options)

    def compare_states(self, digest: Callable[[M_co], object], *, version: int = 0) -> None:
        """Has the members compare their states, beside their commands. One that differs from a majority ends as DIVERGED.

        digest(machine) returns a value whose repr() is equal for equal states. It runs on the node's thread several times
        a second, so it should be quick. Only members with equal versions compare.
        """
        function: Any = library().decree_node_compare_states
        number = to_integer("version", version, highest=U32_MAX)
        self._session.call(function, self._session.node, self._adapter.wrap_digest(function.argtypes[1], digest), number)

    def _propose(self, command: Bytes) -> Request[Any]:
        data = to_bytes("command", command)
        return Request(library().decree_node_propose, (self._session.node, data, len(data)), self._adapter.finish_proposal)

    def propose(self: "Node[Machine[T]]", command: Bytes, *, timeout: float | None = None) -> T:
        """Has all members apply the command once, and returns the result of this member's apply, or raises its Rejected.

        After TimedOutError, LostError or KeyboardInterrupt, the command may still be applied.
        """
        request: Request[T] = self._propose(command)
        return self._session.perform(request, timeout)

    def propose_async(self: "Node[Machine[T]]", command: Bytes) -> Future[T]:
        """Works as propose(), without blocking. Commands that are under way together may be applied in any order."""
        return self._session.submit(self._propose(command))

    def _read(self, query: Callable[[M_co], T]) -> Request[T]:
        return Request(library().decree_node_read, (self._session.node,), self._adapter.finish_read(query))

    def read(self, query: Callable[[M_co], T], *, timeout: float | None = None) -> T:
        """Returns query(machine) when the machine has every command that was decided before this call.

        query runs on the node's thread, between two commands. It must not change the machine, and should return copies of
        mutable parts. The caller receives its exceptions.
        """
        return self._session.perform(self._read(query), timeout)

    def read_async(self, query: Callable[[M_co], T]) -> Future[T]:
        """Works as read(), without blocking."""
        return self._session.submit(self._read(query))

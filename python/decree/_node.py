# SPDX-License-Identifier: MIT
"""A replicated state machine."""
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from ._convert import U32_MAX, Bytes, to_bytes, to_flag, to_integer, to_optional
from ._errors import InvalidError
from ._library import library
from ._machine import Adapter, Machine
from ._options import options_struct
from ._replica import Replica
from ._requests import RequestId, proposal, session_request, to_request_id
from ._session import Request, timed_request
from ._waiting import Deadline, Future

M_co = TypeVar("M_co", bound=Machine[Any], covariant=True)
T = TypeVar("T")


@dataclass(frozen=True, eq=False, repr=False)
class Node(Replica, Generic[M_co]):
    """A member whose machine applies the same commands in the same order as all others. Replica lists the options.

    The machine must be new: the constructor replays the data directory into it. From then on the node's thread changes
    the machine, so look at it through read().

    A start applies old commands again, so a program must never change what apply does. It adds a version instead:

    versions            the range of versions that the machine can run; a new cluster begins with the first. The node keeps
                        the one in force in machine.version. At a switch it calls machine.convert(old, new), if that exists
    switches_by_itself  as soon as all members can run a later version; by default the cluster waits for switch()
    digest              digest(machine) returns a value whose repr() is equal for equal states. It runs on the node's thread, and
                        less often if it is slow. The constructor raises VersionError if a replay gives another digest, and
                        a member that differs from a majority ends as DIVERGED
    without_digest      nothing notices a changed apply, or members that differ. With a data_dir, give this or digest
    digest_version      only digests of equal versions are compared
    sessions_max        beyond this many sessions, a new one ends the least recently used one; default: 16384
    """

    machine: M_co
    versions: range | None = field(default=None, kw_only=True)
    switches_by_itself: bool = field(default=False, kw_only=True)
    digest: Callable[[Any], object] | None = field(default=None, kw_only=True)
    without_digest: bool = field(default=False, kw_only=True)
    digest_version: int = field(default=0, kw_only=True)
    sessions_max: int | None = field(default=None, kw_only=True)
    _adapter: Adapter = field(init=False)

    def __post_init__(self) -> None:
        session = self._new_session("node")
        object.__setattr__(self, "_adapter", Adapter(self.machine, session.callbacks))
        options = options_struct(self, session)
        self._adapter.attach_apply(options.machine)
        self._adapter.attach_results(options.machine)
        options.sessions_max = to_optional("sessions_max", self.sessions_max, U32_MAX)
        if self.versions is not None:
            by_itself = to_flag("switches_by_itself", self.switches_by_itself)
            options.machine.versions = self._adapter.versions_struct(self.versions, by_itself)
        options.machine.without_digest = to_flag("without_digest", self.without_digest)
        if self.data_dir is not None and self.digest is None and not self.without_digest:
            raise InvalidError("a Node with a data_dir needs a digest, or a changed apply could replay its commands differently "
                               "without notice; pass digest, such as the machine's method save, or else without_digest=True")
        if self.digest is not None:
            options.machine.digest = self._adapter.wrap_digest(type(options.machine.digest), self.digest)
            options.machine.digest_version = to_integer("digest_version", self.digest_version, highest=U32_MAX)
        session.claim = self._adapter.claim()
        self._open(options)

    @property
    def machine_version(self) -> int:
        """The version in force at the last command that this member has applied."""
        return int(self._session.call(library().decree_node_machine_version, self._session.node))

    def _order(self, function: Any, *arguments: object, timeout: float | None) -> None:
        request = timed_request(function, self._session.node, *arguments, Deadline(timeout).milliseconds(), timeout=timeout)
        self._session.perform(request, None)

    def switch(self, version: int | None = None, *, timeout: float | None = 30) -> None:
        """Puts a version in force at all members; by default this program's newest one. There is no way back.

        Raises RefusedError if a member is silent or cannot run it.
        """
        self._order(library().decree_node_switch, to_optional("version", version, U32_MAX), timeout=timeout)

    def save(self, *, timeout: float | None = 30) -> None:
        """Saves this member's state now, so no start applies the earlier commands again."""
        self._order(library().decree_node_save, timeout=timeout)

    def open_session(self, *, timeout: float | None = None) -> int:
        """Returns a new session for request ids. It is valid at all members, and needs no close."""
        return self._session.perform(session_request(self._session.node), timeout)

    def open_session_async(self) -> Future[int]:
        """Works as open_session(), without blocking."""
        return self._session.submit(session_request(self._session.node))

    def _propose(self, command: Bytes, request_id: RequestId | None) -> Request[Any]:
        request_id = None if request_id is None else to_request_id(request_id)
        return proposal(self._session.node, to_bytes("command", command), request_id, self._adapter.finish_proposal)

    def propose(self: "Node[Machine[T]]", command: Bytes, *, request_id: RequestId | None = None,
                timeout: float | None = None) -> T:
        """Has all members apply the command once, and returns the result of this member's apply, or raises its Rejected.

        After TimedOutError, LostError or KeyboardInterrupt, the command may still be applied. With request_id=(session, number),
        repeat it at any member: it is applied once, and a repetition gets the first result, if that has only the usual types.
        A session counts from 1, and remembers its last 8 numbers. Raises ExpiredError for a request that it has forgotten.
        """
        request: Request[T] = self._propose(command, request_id)
        return self._session.perform(request, timeout)

    def propose_async(self: "Node[Machine[T]]", command: Bytes, *, request_id: RequestId | None = None) -> Future[T]:
        """Works as propose(), without blocking. Commands that are under way together may be applied in any order."""
        return self._session.submit(self._propose(command, request_id))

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

# SPDX-License-Identifier: MIT
"""The common part of Node, Log and Broadcast."""
import ctypes
import logging
import os
import warnings
import weakref
from collections.abc import Callable
from typing import NoReturn, TypeVar

from . import _abi
from ._convert import U32_MAX, Path, to_integer, to_optional, to_path, wrong_type
from ._errors import MisuseError
from ._library import call_explained, check, library
from ._members import Change, Members, Status, change_struct, status_of
from ._options import Options
from ._registers import Registers
from ._session import Request, Session, timed_request
from ._waiting import Deadline, Future, check_may_block, check_process

S = TypeVar("S", bound="Replica")

SPIN_US_MAX = 10000


def close_forgotten(session: Session, description: str) -> None:
    if not session.is_stopping and session.pid == os.getpid():
        session.stop()
        warnings.warn(f"unclosed {description}", ResourceWarning)


class Replica(Options):
    """A running member of a cluster: the base of Node, Log and Broadcast, which take these keyword options.

    name                this member's name in cluster; default: the first
    cluster             the founders, the same at all members: "n1=host:port,...", a list, or a dict; default: this member alone
    data_dir            created if missing; optional on a hub or alone, but then the member cannot come back
    cluster_token       members with another token are refused
    network             "tcp", "http" or "grpc"
    hub                 a Hub, instead of sockets
    tls                 a TLS
    join                a change has added this member; cluster lists it and at least one running member
    join_as             the same on a hub: the id that change() returned; cluster lists the founders
    on_members          a callback that receives the Members at the start and after each change
    on_leader           a callback that receives the leader's id or None, and whether this member leads, at each change
    lead                "first": this member leads whenever it is well; "last": only while no other can; or "normal"
    listen              "host:port" to listen on, such as "0.0.0.0:7101"; default: this member's address in cluster
    found_from          a file of export(), with which a new cluster begins; the same at all founders; later starts ignore it
    metrics_listen      "host:port" at which the member answers GET /metrics for Prometheus
    without_admin       no socket in data_dir for `decree status --data DIR` and the other commands
    ids_by_name         a new cluster orders its founders by name, so their lists may differ in order; default: in Replicated
    prepare_quorum, vote_quorum     default: majorities
    heartbeat, election_timeout     in seconds
    value_bytes_max     of one command; at most 40 MiB in Python, although C allows 63 MiB; default: 2 MiB
    journal_bytes       a saved state replaces a larger journal; at least 1 MiB; default: 64 to 512 MiB
    without_registers   turns the registers off
    register_versions   kept of each key; default: all
    logger              default: logging.getLogger("decree")

    Any thread may call any method. Timeouts are in seconds, and None waits for ever. A method that ends in _async
    returns a Future at once; it raises FullError where the blocking form would wait for room.
    """

    _session: Session

    def __init__(self, **options: object) -> None:
        raise TypeError("Replica is a base class; open a Node, Log or Broadcast")

    def _new_session(self, kind: str) -> Session:
        check_may_block()
        library()
        if self.logger is not None and not isinstance(self.logger, (logging.Logger, logging.LoggerAdapter)):
            raise wrong_type("logger", "a logging.Logger", self.logger)
        object.__setattr__(self, "_session", Session(kind, self.logger or logging.getLogger("decree")))
        return self._session

    def _open(self, options: ctypes.Structure, on_bell: Callable[[], None] = lambda: None) -> None:
        weakref.finalize(self, close_forgotten, self._session, Replica.__repr__(self)).atexit = False
        self._session.open(options, on_bell)
        if self.hub is not None:
            self.hub._adopt(self._session, options if isinstance(options, _abi.decree_node_options) else options.node)

    @property
    def id(self) -> int:
        """This member's id. That of a founder is its place in cluster, from 1, but see ids_by_name."""
        return self._session.id

    @property
    def closed(self) -> bool:
        """True if the node takes no further calls."""
        return self._session.is_stopping or self._session.pid != os.getpid()

    @property
    def registers(self) -> Registers:
        """The cluster's registers."""
        if self.without_registers:
            raise MisuseError("the node was opened with without_registers=True")
        return Registers(self._session, self)

    def status(self) -> Status:
        """Returns the leader and the progress, as this node knows them."""
        status = _abi.decree_status()
        self._session.call(library().decree_node_status, self._session.node, status)
        return status_of(status)

    def metrics(self) -> dict[str, int]:
        """Returns counts since the node was opened, and some present values; decree/node.h explains each."""
        metrics = _abi.decree_metrics()
        self._session.call(library().decree_node_metrics, self._session.node, metrics)
        return {field[0]: getattr(metrics, field[0]) for field in metrics._fields_}

    def export(self, path: Path, *, timeout: float | None = 60) -> None:
        """Writes a backup for the option found_from, with all that was acknowledged before. That needs a quorum.

        The file appears whole or not at all. Raises RefusedError if it exists, unless it is an export of this cluster.
        """
        name, deadline, node = to_path("path", path), Deadline(timeout), self._session.node
        # Wait for the quorum here, because neither Ctrl-C nor close() can interrupt the call in C.
        self._session.perform(Request(library().decree_node_read, (node,), lambda error, *_: check(error)), timeout)
        self._session.call(call_explained, library().decree_node_export_wait, node, name, deadline.milliseconds())

    def _hand_over(self, to: int | None, timeout: float | None) -> Request[int | None]:
        return timed_request(library().decree_node_hand_over, self._session.node, to_optional("to", to, U32_MAX),
                             Deadline(timeout).milliseconds(), timeout=timeout)

    def hand_over(self, to: int | None = None, *, timeout: float | None = 30) -> int | None:
        """Makes the voter whose id is `to` the leader, and returns the new leader. Call it at the leader or at that voter.

        Without `to`, this member only gives up the lead if it has it, as before a planned stop. Raises RefusedError.
        """
        return self._session.perform(self._hand_over(to, timeout), timeout)

    def hand_over_async(self, to: int | None = None, *, timeout: float | None = 30) -> Future[int | None]:
        """Works as hand_over(), without blocking."""
        return self._session.submit(self._hand_over(to, timeout))

    def spin(self, microseconds: int) -> None:
        """Lets a busy node poll for this long before it sleeps, which trades CPU time for latency. The default is 0."""
        limit = to_integer("microseconds", microseconds, highest=SPIN_US_MAX)
        check(self._session.call(library().decree_node_spin, self._session.node, limit))

    def members(self) -> Members:
        """Returns the members, as this node knows them."""
        return self._session.members()

    def _change(self, change: Change, force: bool, timeout: float | None) -> Request[int | None]:
        struct = change_struct(change, self.members(), force)
        struct.timeout_ms = Deadline(timeout).milliseconds()
        return timed_request(library().decree_node_change, self._session.node, struct, timeout=timeout)

    def change(self, change: Change, *, force: bool = False, timeout: float | None = 30) -> int | None:
        """Changes the members, and returns the new member's id for add and replace. Start that member next.

        Raises RefusedError if the change is impossible, or without force if it leaves too few running voters.
        """
        return self._session.perform(self._change(change, force, timeout), timeout)

    def change_async(self, change: Change, *, force: bool = False, timeout: float | None = 30) -> Future[int | None]:
        """Works as change(), without blocking."""
        return self._session.submit(self._change(change, force, timeout))

    def wait_closed(self, timeout: float | None = None) -> None:
        """Blocks until the node is closed. Raises MachineError or EndedError if the node has closed by itself."""
        check_process(self._session.pid)
        check_may_block()
        self._session.closed.wait(Deadline(timeout), "the node still runs")
        if self._has_closed_by_itself():
            raise self._session.refusal()

    def _has_closed_by_itself(self) -> bool:
        return self._session.failure is not None or self._session.ended is not None

    def close(self) -> None:
        """Stops the node and waits for it. Open requests end with LostError. Closing again does nothing.

        Raises MachineError if the machine has failed and no method has raised that yet.
        """
        self._session.close()

    def __enter__(self: S) -> S:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<{type(self).__name__} name={self.name!r} data_dir={self.data_dir!r}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("a node cannot be copied or pickled; open it in the process that uses it")

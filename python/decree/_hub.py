# SPDX-License-Identifier: MIT
"""A network in memory."""
import contextlib
import ctypes
import os
import weakref
from typing import NoReturn

from . import _abi
from ._errors import ClosedError, IdentityError
from ._library import check, library
from ._session import Session
from ._waiting import check_may_block, check_process


def free_hub(handle: ctypes.c_void_p, pid: int) -> None:
    if pid == os.getpid():  # In a forked child, the hub still lists the nodes of the parent.
        library().decree_hub_free(handle)


def founders_of(options: _abi.decree_node_options) -> list[bytes]:
    return [entry.partition(b"=")[0].strip() for entry in (options.cluster or b"n1").split(b",")]


def cluster_of(session: Session, options: _abi.decree_node_options) -> object:
    return session.kind, founders_of(options), options.cluster_token, options.prepare_quorum, options.vote_quorum


def member_of(options: _abi.decree_node_options) -> object:
    return options.members.join_as or options.name or founders_of(options)[0]


class Hub:
    """A network in memory for the nodes of one cluster: give each the option hub. Members need no addresses."""

    def __init__(self) -> None:
        self._handle = ctypes.c_void_p()
        self._pid = os.getpid()
        self._is_closed = False
        self._cluster: object = None
        self._is_durable: dict[object, bool] = {}  # for each member that has run: whether it had a data directory
        # The open sessions. Failed ones stay here too, because close() may have to raise their exception.
        self._sessions: set[Session] = set()
        check(library().decree_hub_new(ctypes.byref(self._handle)))
        # This frees the C hub when the Hub is collected. Each open node refers to the Hub, so that happens only after all
        # have closed.
        weakref.finalize(self, free_hub, self._handle, self._pid).atexit = False

    def _attach(self, session: Session, options: _abi.decree_node_options) -> None:
        """Checks that a node fits this hub, before it opens. The C hub itself does not refuse a member of another cluster."""
        check_process(self._pid)
        if self._is_closed:
            raise ClosedError("the hub is closed")
        if self._cluster not in (None, cluster_of(session, options)):
            raise IdentityError("the hub carries another cluster; its nodes must be of one class, "
                                "with the same cluster, cluster_token and quorums")
        was_durable = self._is_durable.get(member_of(options))
        if was_durable is not None and not (was_durable and options.data_dir):
            raise IdentityError("this member has run on the hub before; it needs a data_dir in all of its runs to remember "
                                "its votes, or else replace it with Change.replace()")
        session.cleanups.callback(self._detach, session)
        options.hub = self._handle

    def _adopt(self, session: Session, options: _abi.decree_node_options) -> None:
        """Registers a node that has opened, so that close() closes it."""
        self._cluster = cluster_of(session, options)
        self._is_durable[member_of(options)] = options.data_dir is not None
        self._sessions.add(session)
        if self._is_closed:
            session.close()

    def _detach(self, session: Session) -> None:
        if session.failure is None:
            self._sessions.discard(session)

    def close(self) -> None:
        """Closes all nodes on the hub, as their own close() does, and refuses new ones."""
        check_may_block()
        self._is_closed = True
        with contextlib.ExitStack() as stack:
            for session in self._sessions.copy():
                session.stop()
                stack.callback(session.close)

    def __enter__(self) -> "Hub":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __reduce__(self) -> NoReturn:
        raise TypeError("a hub cannot be copied or pickled")

# SPDX-License-Identifier: MIT
"""Paxos for Python programs: a replicated state machine, an ordered log, registers and broadcast.

    class Counter:
        value = 0

        def add(self, amount):
            self.value += amount
            return self.value

    cluster = "n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003"
    with decree.Replicated(Counter(), name="n1", cluster=cluster, data_dir="n1.data") as counter:
        print(counter.add(5))

Begin with Replicated, Dict and Lock. Node, Log and Broadcast work on bytes, and Replica describes the options of all.
The package uses the C library libdecree.so.1, or the file that the environment variable DECREE_LIBRARY names.
"""
from ._broadcast import Broadcast
from ._dict import Dict
from ._errors import (ClosedError, CompactedError, ConflictError, CorruptError, EndedError, Error, ExpiredError, Fate,
                      FullError, IdentityError, InputOutputError, InvalidError, LibraryError, LockedError, LockLostError,
                      LostError, MachineError, MisuseError, NoMemoryError, NotFoundError, QuorumError, RefusedError, Rejected,
                      SimulationError, TimedOutError, TooLargeError, VersionError)
from ._hub import Hub
from ._lock import Held, Lock
from ._log import Item, Log
from ._machine import Machine, Receiver
from ._members import Ballot, Change, Member, Members, Progress, Recovery, Role, Status, recover
from ._node import Node
from ._objects import reads
from ._options import TLS
from ._registers import Registers, Version
from ._rehearse import rehearse
from ._replica import Replica
from ._replicated import Replicated
from ._simulate import Completion, Faults, Simulation, Trace, simulate
from ._waiting import Future

__version__ = "0.7.0"

__all__ = [
    "Replicated", "reads", "Dict", "Lock", "Held", "LockLostError",
    "Node", "Machine", "Log", "Item", "Broadcast", "Receiver", "Registers", "Version", "Replica", "Future", "Hub", "TLS",
    "Ballot", "Change", "Fate", "Member", "Members", "Progress", "Recovery", "Role", "Status", "recover",
    "simulate", "rehearse", "Completion", "Faults", "Simulation", "SimulationError", "Trace",
    "ClosedError", "CompactedError", "ConflictError", "CorruptError", "EndedError", "Error", "ExpiredError", "FullError",
    "IdentityError", "InputOutputError", "InvalidError", "LibraryError", "LockedError", "LostError", "MachineError",
    "MisuseError", "NoMemoryError", "NotFoundError", "QuorumError", "RefusedError", "Rejected", "TimedOutError",
    "TooLargeError", "VersionError",
]

# Give the exceptions the package as their module. Tracebacks then show the names that programs catch, such as decree.Error.
for _kind in (Error, EndedError, *Error.__subclasses__()):
    _kind.__module__ = __name__

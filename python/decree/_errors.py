# SPDX-License-Identifier: MIT
"""The exceptions of the package."""
import enum


class Error(Exception):
    """The base of decree's exceptions. code is the number in decree/error.h, or 0."""

    code = 0


class LibraryError(Error):
    """libdecree is missing or too old."""


class Rejected(Error):
    """Raise this in apply to refuse a command: the proposer receives the exception, and the node goes on.

    Like any result, the refusal must depend only on the state and the command.
    """


class MachineError(Error):
    """The machine raised the exception in __cause__, so its state may be wrong, and the node has stopped."""


class SimulationError(Error, AssertionError):
    """The run of simulate() with this seed has failed. __cause__ is the exception of your code, if it has raised one."""

    seed = 0


class TimedOutError(Error, TimeoutError):
    """The timeout has passed. A request that changes something may still take effect."""


class LockLostError(Error):
    """Another holder has taken the lock over, because this one was silent for its ttl."""


class FullError(Error):
    """Too many requests are under way, and this one was not sent. Wait for earlier ones, then send it again."""

    code = -1


class MisuseError(Error, RuntimeError):
    """The call is not allowed here, such as a blocking call in a callback."""

    code = -2


class NoMemoryError(Error, MemoryError):
    """The library is out of memory."""

    code = -3


class CorruptError(Error):
    """The data directory is damaged."""

    code = -4


class QuorumError(Error, ValueError):
    """The sizes of the quorums are unsafe."""

    code = -5


class InvalidError(Error, ValueError):
    """An argument is malformed or out of range."""

    code = -6


class TooLargeError(Error, ValueError):
    """The value exceeds the option value_bytes_max."""

    code = -7


class ClosedError(Error):
    """The node is closed, and the request was not sent."""

    code = -8


class LockedError(Error):
    """Another node uses the data directory."""

    code = -9


class IdentityError(Error):
    """The data directory belongs to another cluster, member or kind of program."""

    code = -10


class InputOutputError(Error, OSError):
    """A file or a socket cannot be used."""

    code = -11


class VersionError(Error):
    """The data have a format that this node cannot read, or a state that its class cannot load or keep."""

    code = -12


class LostError(Error):
    """The outcome of the request is unknown: it may have taken effect, or may still do so."""

    code = -13


class NotFoundError(Error, LookupError):
    """The data do not exist."""

    code = -14


class CompactedError(Error, LookupError):
    """The item or version was dropped."""

    code = -15


class ConflictError(Error):
    """Another value is stored already. From a log, `index` says where; from a register, `version` and perhaps `value`."""

    code = -16
    index = 0
    version = 0
    value: bytes | None = None


class RefusedError(Error):
    """The change of members is impossible or unsafe. Nothing has changed."""

    code = -17


class ExpiredError(Error):
    """The cluster has forgotten this request. It is not applied and never will be, but an earlier attempt may have been."""

    code = -18


class Fate(enum.Enum):
    """The reason why a node takes no further part in its cluster."""

    REMOVED = 1
    EMPTIED = 2
    FOREIGN = 3
    SUPERSEDED = 4
    OUTDATED = 5
    FAILED = 6
    DIVERGED = 7
    UNFIT = 8


class EndedError(ClosedError):
    """The node has closed because it can take no further part. fate is the reason.

    With Fate.FAILED the disk has failed a sync, or memory has run out, and errno is the number of that error.
    """

    fate: Fate
    errno: int | None = None


BY_CODE = {kind.code: kind for kind in Error.__subclasses__() if kind.code != 0}

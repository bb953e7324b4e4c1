# SPDX-License-Identifier: MIT
"""What the table is made of. A scene is a prepared system of some size, and a row is one piece of work in it."""
import enum
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from harness.bench import Bench
from table.clients import GRPC, JSON, Work
from table.sites import Site

COMMAND, SERVE, HTTPS, LINES, LIBRARY = "command", "serve", "HTTPS", "lines", "library"
Prepare = Callable[[Site], Work]


class Measure(enum.Enum):
    SERVER_CPU = "servers' CPU"
    COMMAND_CPU = "command's CPU"
    ALL_CPU = "all CPU"
    WALL = "wall time"
    # The work runs a load program, and returns that program's figure in seconds.
    CPU_PER_CALL = "CPU per call"
    WALL_PER_CALL = "wall time per call"


@dataclass(frozen=True)
class Row:
    name: str
    prepare: Prepare  # runs untimed before each turn, and returns the work
    interface: str = GRPC
    measure: Measure = Measure.SERVER_CPU
    once: bool = False  # The work uses up what was prepared, so a turn does it only once.
    writes: bool = False  # The work leaves history, and causes work in the background.
    grows: bool = False  # decree also does it at two sizes that are a factor of ten apart.
    is_sized: bool = True  # If not, the size makes no difference, and only the small one runs.
    floor: Callable[[Bench], float] | None = None  # measures the seconds of the cryptography or the syncs alone


@dataclass(frozen=True)
class Scene:
    unit: str  # what the size counts
    small: int
    large: int
    set_up: Callable[[Site], None]
    rows: Sequence[Row]
    grown: int = 0  # the larger size of the rows that grow
    is_exact: bool = False  # The seed does not vary the sizes.
    peer: str = "etcd"


def also_json(*rows: Row) -> list[Row]:
    """Returns these rows of gRPC, and the same through the JSON gateway."""
    return [*rows, *(replace(row, interface=JSON) for row in rows)]


def in_order(*works: Work) -> Work:
    return lambda: [work() for work in works]

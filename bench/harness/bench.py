# SPDX-License-Identifier: MIT
"""The object that each case works with: it has the options and a workspace, and records the figures.

A turn is one measurement of one system. The systems take turns for several rounds.
"""
import os
import shutil
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Protocol

from harness.results import PROBLEM, Result
from harness.workspace import Failure, Workspace


@dataclass(frozen=True)
class Options:
    build: str
    dir: str
    seconds: float
    rounds: int
    keys: int
    max_keys: int
    file_bytes: int = 10 ** 9
    lasting_seconds: float = 20
    distinct_keys: int = 100000
    store_gb: Sequence[float] = (1,)
    etcd_gb: float = 4
    has_etcd: bool = True
    move_members: int = 3
    earlier: str = ""
    rows: str = ""
    seed: int = 1


class Figure(NamedTuple):
    measure: str
    value: float
    unit: str


Turn = Callable[[], list[Figure]]


class Listener(Protocol):
    def results(self, results: list[Result]) -> None: ...

    def step(self, text: str) -> None: ...


def counted(number: int, noun: str) -> str:
    plural = "es" if noun.endswith("ch") else "s"
    return f"{number:,} {noun}{plural if number != 1 else ''}".replace(",", "," if number >= 10000 else "")


class Bench:
    def __init__(self, options: Options, group: str, workspace: Workspace, listener: Listener) -> None:
        self.options, self.group, self.workspace, self.listener = options, group, workspace, listener

    def built(self, name: str) -> str:
        """The path of a program of the build, such as bench/load."""
        path = os.path.join(self.options.build, name)
        if not os.path.exists(path):
            raise Failure(f"{path} is missing: make bench installs the packages that it needs, and builds it")
        return path

    def installed(self, name: str) -> str:
        path = shutil.which(name) or shutil.which(name, path="/usr/sbin:/sbin")
        if path is None:
            raise Failure(f"{name} is missing: scripts/install-deps bench installs it")
        return path

    def record(self, title: str, system: str, figures: list[Figure], curve: str = "", x: int | None = None) -> None:
        """Records the figures of one turn. If `curve` and `x` are given, the first figure also becomes a point of a plot."""
        self.listener.results([Result(f"{title}: {measure}", system, float(value), unit, self.group,
                                      f"{curve}: {measure}" if curve and i == 0 else "", x)
                               for i, (measure, value, unit) in enumerate(figures)])

    def compare(self, title: str, turns: Mapping[str, Turn], rounds: int = 0, curve: str = "", x: int | None = None) -> None:
        """Measures each system in each round.

        The systems alternate, so a change in the machine's speed affects all of them. A system that fails is left out from
        then on, and the others continue.
        """
        left = dict(turns)
        for _ in range(rounds or self.options.rounds):
            for system, turn in list(left.items()):
                try:
                    self.record(title, system, turn(), curve, x)
                except Failure as failure:
                    self.listener.results([Result(f"{self.group} failed", group=PROBLEM, note=f"{title}, {system}: {failure}")])
                    del left[system]

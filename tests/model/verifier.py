# SPDX-License-Identifier: MIT
"""Runs search.pml within given bounds, and reads spin's report."""
import os
import re
import resource
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

import spin

CHANGE = 3  # the command of the first change, as in search.pml


def set_of(nodes: str) -> int:
    return sum(1 << int(node) - 1 for node in nodes)


@dataclass(frozen=True)
class Members:
    voters: str  # such as "13" for n1 and n3; the other nodes are learners
    prepare_quorum: int = 0  # 0: a majority
    vote_quorum: int = 0
    epoch: int = 1  # used if this is a change of members

    def quorums(self) -> tuple[int, int]:
        majority = len(self.voters) // 2 + 1
        return self.prepare_quorum or majority, self.vote_quorum or majority

    def __str__(self) -> str:
        return "voters {}, quorums {} and {}".format(" ".join(f"n{node}" for node in self.voters), *self.quorums())


@dataclass(frozen=True)
class Bounds:
    owners: str  # the node of each ballot, from the lowest one; ? is any node
    slots: int
    first: Members = Members("123")
    changes: tuple[Members, ...] = ()  # any leader may propose them in any slot, also twice
    crashes: str = ""  # the nodes that may crash, any number of times
    snapshots: str = ""  # the nodes that may load snapshots
    slow_disk: bool = False  # a sync is a step of its own, so a crash may lose promises and votes
    slow_p1b: bool = False  # a p1b may come late, and in pages

    def __post_init__(self) -> None:
        if len(self.owners) > 4 or self.slots > 3 or len(self.changes) > 2:
            raise ValueError("search.pml offers steps for at most four ballots, three slots and two changes")

    def __str__(self) -> str:
        return "\n".join([f"epoch 0: {self.first}", *(f"command {command} is a change to epoch {change.epoch}: {change}"
                                                      for command, change in enumerate(self.changes, CHANGE))])

    def settings(self) -> dict[str, list[int]]:
        members = [self.first, *self.changes]
        return {
            "ballots": [len(self.owners)],
            "owners": [0 if owner == "?" else int(owner) for owner in self.owners],
            "slots": [self.slots],
            "epochs": [0, *(change.epoch for change in self.changes)],
            "voters": [set_of(each.voters) for each in members],
            "prepare_quorums": [each.quorums()[0] for each in members],
            "vote_quorums": [each.quorums()[1] for each in members],
            "crashes": [set_of(self.crashes)],
            "snapshots": [set_of(self.snapshots)],
            "slow_disk": [int(self.slow_disk)],
            "slow_p1b": [int(self.slow_p1b)]}


@dataclass
class Outcome:
    states: int = 0
    seconds: float = 0  # processor time
    megabytes: float = 0
    reached: set[str] = field(default_factory=set)
    story: list[str] = field(default_factory=list)  # the steps to a violation, and the invariant; empty if there is none


def children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Incomplete(Exception):
    """The search has ended before it had seen all states."""


class Verifier:
    def __init__(self, folder: Path, ballots: int, slots: int, flags: list[str], megabytes: int):
        self.program = spin.build("search.pml", folder, {"BALLOTS": ballots, "SLOTS": slots},
                                  [*flags, f"-DMEMLIM={megabytes}"])
        self.rules = spin.names_of(self.program)

    def search(self, bounds: Bounds, without: str = "", depth: int = 20_000, table_bits: int = 20) -> Outcome:
        settings = {**bounds.settings(), "without": [self.rules[without] if without else 0]}
        environment = {**os.environ, **{f"MODEL_{name}_{index}": str(value)
                                        for name, values in settings.items() for index, value in enumerate(values)}}
        begun = children_seconds()
        report = self.run([f"-m{depth}", f"-w{table_bits}", "-n"], environment)
        outcome = Outcome(seconds=children_seconds() - begun, reached=set(re.findall(r"^reached (\w+)", report, re.MULTILINE)))
        figures = re.search(r"errors: (\d+)\s+(\S+) states, stored.*?(\S+)\s+total actual memory", report, re.DOTALL)
        if figures is not None:
            outcome.states, outcome.megabytes = int(float(figures[2])), float(figures[3])
        if "assertion violated" in report:
            steps = re.findall(r"^(?:n\d|violated).*", self.run([f"-m{depth}", "-w10", "-S"], environment), re.MULTILINE)
            ends = [index for index, step in enumerate(steps) if step.startswith("violated")]
            if not ends:
                raise Incomplete(f"spin reports an error that is no invariant:\n{report}")
            outcome.story = steps[:ends[0] + 1]
        elif "max search depth too small" in report:
            raise Incomplete(f"the search is cut at a depth of {depth} steps")
        elif "MEMLIM" in report or "out of memory" in report:
            raise Incomplete("the search is cut by the limit of memory; see --memory")
        elif figures is None or figures[1] != "0" or "Search not completed" in report or "Full statespace search" not in report:
            raise Incomplete(f"spin has not completed the search:\n{report}")
        return outcome

    def run(self, options: list[str], environment: dict[str, str]) -> str:
        lines = []
        with subprocess.Popen(["stdbuf", "-oL", self.program, *options], cwd=self.program.parent, env=environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            for line in process.stdout or []:
                lines.append(line)
                progress = re.match(r"Depth=.*States=\s*(\S+).*Memory=\s*(\S+)", line)
                if progress is not None:
                    print(f"    {float(progress[1]) / 1e6:.0f} million states, {float(progress[2]):.0f} MB", file=sys.stderr,
                          end="\r" if sys.stderr.isatty() else "\n", flush=True)
        return "".join(lines)

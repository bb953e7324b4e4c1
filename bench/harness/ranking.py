# SPDX-License-Identifier: MIT
"""Ranks the rows of the case `table`, the worst first, and counts those that reach their aim. All its figures are times."""
import statistics
from typing import NamedTuple

from harness.results import OURS, Result, show
from harness.tables import Table, disagree, turns_of

GROUP, FLOOR, TENTH = "table", "floor", "a tenth"
RATIO_AIM, FLOOR_AIM, GROWTH_MAX = 2, 1.2, 15


class Ranked(NamedTuple):
    name: str
    ours: float
    other: float  # the peer's time, or decree's at a tenth of the size
    floor: float | None
    is_steady: bool

    @property
    def ratio(self) -> float:
        return self.other / self.ours

    @property
    def is_at_floor(self) -> bool:
        return self.floor is not None and self.ours <= FLOOR_AIM * self.floor


def factor(value: float) -> str:
    return f"{value:.2f}" if value < 3 else f"{value:.1f}"


def share(count: int, total: int) -> str:
    return f"{count} of {total} ({100 * count // total} %)"


def peer_line(row: Ranked) -> list[str]:
    return [row.name, show(row.ours, "us"), show(row.other, "us"), factor(row.ratio) + ", unsteady" * (not row.is_steady),
            factor(row.ours / row.floor) if row.floor else ""]


def beside_peer(rows: list[Ranked]) -> Table:
    return [["beside the peer", OURS, "peer", "ratio", f"{OURS} / {FLOOR}"], *map(peer_line, rows)]


def by_growth(rows: list[Ranked]) -> Table:
    return [["ten times the size", OURS, TENTH, "growth"],
            *([row.name, show(row.ours, "us"), show(row.other, "us"), factor(1 / row.ratio)] for row in rows)]


def shares(beside: list[Ranked], growing: list[Ranked]) -> Table:
    verdicts = {f"at least {RATIO_AIM} times as fast as the peer": [row.ratio >= RATIO_AIM for row in beside],
                f"less, but within {FLOOR_AIM} times the floor": [row.ratio < RATIO_AIM and row.is_at_floor for row in beside],
                "the peer is ahead": [row.ratio < 1 for row in beside],
                f"ten times the size takes at most {GROWTH_MAX} times as long": [row.ours <= GROWTH_MAX * row.other
                                                                                 for row in growing]}
    return [["rows", "share"], *([name, share(sum(each), len(each))] for name, each in verdicts.items() if each)]


def ranking_of(results: list[Result]) -> list[Table]:
    beside, growing, alone = list[Ranked](), list[Ranked](), [["without a peer", OURS]]
    for (name, _), turns in turns_of(result for result in results if result.group == GROUP).items():
        medians = {system: statistics.median(values) for system, values in turns.items()}
        other = next((system for system in turns if system not in (OURS, FLOOR)), None)
        if OURS in turns and other is not None:
            is_steady = not disagree([theirs / ours for ours, theirs in zip(turns[OURS], turns[other])])
            row = Ranked(name, medians[OURS], medians[other], medians.get(FLOOR), is_steady)
            (growing if other == TENTH else beside).append(row)
        elif OURS in turns:
            alone.append([name, show(medians[OURS], "us")])
    for rows in (beside, growing):
        rows.sort(key=lambda row: row.ratio)
    return [table for table in (beside_peer(beside), by_growth(growing), alone, shares(beside, growing)) if len(table) > 1]

# SPDX-License-Identifier: MIT
"""Turns results into tables, one for each case: Markdown for the documentation, and aligned text for the terminal."""
import statistics
from collections import defaultdict
from collections.abc import Iterable

from harness.results import BOUNDS, MACHINE, OURS, PROBLEM, Result, show

AGREEMENT = 1.5
LEGEND = ("Figures are medians of the turns. A ratio says how many times better decree is than its peer. In a column such as\n"
          "\"decree / floor\", 1x means that decree has reached the bound. Brackets have the lowest and highest of the turns.\n"
          f"Where the middle half of the turns spans more than a factor of {AGREEMENT}, a range takes the place of the median,\n"
          "and a ratio is marked as unsteady.")
Table = list[list[str]]


def turns_of(results: Iterable[Result]) -> dict[tuple[str, str], dict[str, list[float]]]:
    """Groups the values by row and unit, and then by system, in the order of the run."""
    values: dict[tuple[str, str], dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for result in results:
        if result.value is not None:
            values[result.case, result.unit][result.system].append(result.value)
    return values


def rounded(value: float) -> str:
    """Formats a ratio coarsely. Runs differ by a tenth or more, so further digits would mislead."""
    return f"{value:.2g}" if value < 3 else f"{value:.0f}" if value < 20 else f"{round(value / 5) * 5:,}"


def disagree(turns: list[float]) -> bool:
    """Whether the median of these turns is unlikely to repeat. The lowest and the highest quarter cannot move it far."""
    middle = sorted(turns)[len(turns) // 4:len(turns) - len(turns) // 4]
    return middle[-1] > AGREEMENT * middle[0]


def figure(turns: list[float], unit: str) -> str:
    return f"{show(min(turns), unit)} to {show(max(turns), unit)}" if disagree(turns) else show(statistics.median(turns), unit)


def ratio(ours: list[float], theirs: list[float], system: str, unit: str) -> str:
    """Returns the ratio of two systems' medians as text, with the range of the ratios of single turns.

    For that range, the turns are paired in order. If one system has more turns, every possible pair counts.
    """
    if not ours or not theirs or min(ours + theirs) <= 0:
        return ""
    above, below = (ours, theirs) if unit.endswith("/s") or system in BOUNDS else (theirs, ours)
    middle = statistics.median(above) / statistics.median(below)
    each = [a / b for a, b in zip(above, below)] if len(above) == len(below) else [a / b for a in above for b in below]
    low, high = rounded(min(each)), rounded(max(each))
    if disagree(each):
        return f"unsteady: {low} to {high}"
    return f"{rounded(middle)}x" + (f" ({low} to {high})" if low != high else "")


def table_of(group: str, results: list[Result]) -> Table:
    rows = turns_of(result for result in results if result.group == group)
    others = sorted(dict.fromkeys(system for row in rows.values() for system in row if system != OURS), key=BOUNDS.__contains__)
    table = [[group, OURS]]
    for system in others:
        table[0] += [system, f"{OURS} / {system}" if system in BOUNDS else "ratio"]
    for (case, unit), row in rows.items():
        cells = {system: figure(turns, unit) for system, turns in row.items()}
        table.append([case, cells.get(OURS, "")])
        for system in others:
            table[-1] += [cells.get(system, ""), ratio(row.get(OURS, []), row.get(system, []), system, unit)]
    return table


def tables_of(results: list[Result]) -> list[Table]:
    """Returns all tables: first the facts of the run, then one for each case, and last the problems."""
    def notes(group: str, *head: str) -> list[Table]:
        rows = [[result.case, " ".join(result.note.split())] for result in results if result.group == group]
        return [[list(head), *rows]] if rows else []
    groups = dict.fromkeys(result.group for result in results if result.value is not None)
    return notes(MACHINE, "run", "") + [table_of(group, results) for group in groups] + notes(PROBLEM, "problem", "reason")


def as_markdown(table: Table) -> str:
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in table]
    return "\n".join([lines[0], "|---" * len(table[0]) + "|", *lines[1:]])


def as_text(table: Table) -> str:
    widths = [max(map(len, column)) for column in zip(*table)]
    align = str.rjust if table[0][1] == OURS else str.ljust
    lines = ["  ".join([row[0].ljust(widths[0]), *map(align, row[1:], widths[1:])]).rstrip() for row in table]
    return "\n".join([lines[0], "-" * min(max(map(len, lines)), 130), *lines[1:]])

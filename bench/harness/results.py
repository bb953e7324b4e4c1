# SPDX-License-Identifier: MIT
"""The CSV file of a run: one line for each figure of each turn, written as soon as it is measured.

    case, system, value   the row of the table, the system that was measured, and the figure
    unit                  us, /s, bytes, bytes/s, round trips, %, or nothing for a number; more is better only per second
    group                 the case of bench/run that measured it
    curve, x              for a point of a plot: the title of the panel, and the position
    note                  in place of a value: a fact about the run (group "machine"), or a problem (group "problem")
"""
import csv
from dataclasses import astuple, dataclass, fields
from typing import TextIO

OURS = "decree"
# A row of a table compares decree with another system, with one of these measured bounds, or with both.
BOUNDS = ("floor", "floor asleep", "floor with work", "data", "cold read", "without TLS", "quiet")
MACHINE, PROBLEM = "machine", "problem"


@dataclass(frozen=True)
class Result:
    case: str
    system: str = ""
    value: float | None = None
    unit: str = ""
    group: str = ""
    curve: str = ""
    x: int | None = None
    note: str = ""


COLUMNS = [field.name for field in fields(Result)]


class ResultFile:
    def __init__(self, file: TextIO) -> None:
        self.file = file
        self.writer = csv.writer(file, lineterminator="\n")
        self.writer.writerow(COLUMNS)

    def add(self, result: Result) -> None:
        self.writer.writerow(f"{cell:.6g}" if isinstance(cell, float) else cell for cell in astuple(result))
        self.file.flush()


def read_results(path: str) -> list[Result]:
    """Reads a CSV file of bench/run. Raises ValueError, with the place, if it is malformed."""
    with open(path, newline="", encoding="utf-8") as file:
        reader = csv.reader(file)
        try:
            if next(reader, None) != COLUMNS:
                raise ValueError(f"the columns must be {','.join(COLUMNS)}, as bench/run writes them")
            return [Result(case, system, float(value) if value else None, unit, group, curve, int(x) if x else None, note)
                    for case, system, value, unit, group, curve, x, note in reader]
        except (ValueError, csv.Error) as error:
            raise ValueError(f"{path}:{reader.line_num}: {error}") from None


def three_digits(value: float) -> str:
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if abs(rounded) >= 100 else f"{rounded:g}"


SCALES = {"us": ((1e6, " s"), (1e3, " ms"), (1, " µs")), "/s": ((1e6, " million/s"), (1, "/s")),
          "bytes": ((1e9, " GB"), (1e6, " MB"), (1e3, " kB"), (1, " bytes")),
          "bytes/s": ((1e9, " GB/s"), (1e6, " MB/s"), (1e3, " kB/s"))}


def scale_of(value: float, unit: str) -> tuple[float, str]:
    """Returns the divisor and the suffix with which a value is easiest to read."""
    scales = SCALES.get(unit, ((1, f" {unit}".rstrip()),))
    return next((scale for scale in scales if value >= scale[0]), scales[-1])


def show(value: float, unit: str) -> str:
    divisor, suffix = scale_of(value, unit)
    return three_digits(value / divisor) + suffix

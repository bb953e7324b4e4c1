# SPDX-License-Identifier: MIT
"""affected.py -- reads the paths of changed files, one a line, and prints "TEST MUTANT" for each mutant that they affect.

A mutant is affected if a file that it breaks has changed, or its table, or the programs that run all mutants.
"""
import sys
from pathlib import Path
from typing import Iterator

from mutant_table import parse

FOLDER = "tests/mutants"
RUNNERS = {f"{FOLDER}/{name}" for name in ("mutant_table.py", "run.py", "run_test.py")}


def affected(tables: Path, changed: set[str]) -> Iterator[tuple[str, str]]:
    for table in sorted(tables.glob("*.txt")):
        for mutant in parse(table):
            if changed & {*RUNNERS, f"{FOLDER}/{table.name}", *(change.file for change in mutant.changes)}:
                yield f"mutants-{table.stem}", mutant.name


if __name__ == "__main__":
    for test, name in affected(Path(__file__).resolve().parent, set(sys.stdin.read().splitlines())):
        print(test, name)

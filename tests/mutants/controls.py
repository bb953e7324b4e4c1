# SPDX-License-Identifier: MIT
"""controls.py SIMULATOR TABLE [OPTION...] -- the unchanged code must pass the runs that find the mutants of a table.

A run that fails anyway says nothing about its mutant. These runs also reach rare paths, which no other test may reach.
Each mutant has one run: its seed `first`, or else the lowest of its seeds. The options come before the mutant's own.
"""
import shlex
import sys
from dataclasses import replace

from mutant_table import Mutant, parse
from run import judge


def lowest_seed(mutant: Mutant) -> str:
    options = mutant.options
    return options[options.index("--seeds") + 1].partition("..")[0] if "--seeds" in options else "1"


def main() -> int:
    program, table, *mode = sys.argv[1:]
    mutants = parse(table)
    for mutant in mutants:
        seed = mutant.first or lowest_seed(mutant)
        options = [*mode, *mutant.options, "--seed", seed] if mode or mutant.options else []
        if finding := judge(program, replace(mutant, options=options, first=""), f"{seed}..{seed}"):
            print(f"The run for {mutant.name} fails without the mutant: {finding}\n{shlex.join(options)}")
            return 1
    print(f"The unchanged code passes the runs for {len(mutants)} mutants.")
    return 0 if mutants else 1


if __name__ == "__main__":
    sys.exit(main())

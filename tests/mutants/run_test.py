# SPDX-License-Identifier: MIT
"""run_test.py BUILD ROOT TABLE TEST [NAME...] -- as run.py, for what a test of its own has to find, and not the simulator.

TEST is one argument: the path of a test program in BUILD, and the program's arguments. Exit status 0: the test passes as it is,
and fails with each mutant.
"""
import os
import resource
import subprocess
import sys
import tempfile

from mutant_table import parse
from run import TIMEOUT_S, build_mutant, compile_commands, link_command

FIRST_FAILURE_ENDS = dict(os.environ, CMOCKA_TEST_ABORT="1")


def main():
    os.nice(10)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    build, root, table, test, names = *sys.argv[1:5], sys.argv[5:]
    mutants = [mutant for mutant in parse(table) if not names or mutant.name in names]
    target, *arguments = test.split()
    commands, link, missed = compile_commands(build), link_command(build, target), 0
    subprocess.run([os.path.join(build, target), *arguments], check=True, capture_output=True, timeout=TIMEOUT_S)
    for mutant in mutants:
        with tempfile.TemporaryDirectory(prefix="decree-mutant-") as folder:
            try:
                program = build_mutant(build, root, mutant, commands, link, folder)
                found = subprocess.run([program, *arguments], capture_output=True, timeout=TIMEOUT_S,
                                       env=FIRST_FAILURE_ENDS).returncode != 0
            except subprocess.TimeoutExpired:
                found = True
            except (LookupError, RuntimeError) as error:
                found, mutant.why = False, str(error)
        missed += not found
        print(f"{'found ' if found else 'MISSED'} {mutant.name:46} {'' if found else mutant.why}", flush=True)
    print(f"{len(mutants) - missed} of {len(mutants)} mutants found by {test}")
    return 1 if missed or not mutants else 0


if __name__ == "__main__":
    sys.exit(main())

# SPDX-License-Identifier: MIT
"""branches.py BUILD PART... -- lists the branches of the core that no test takes, and fails if there is one.

Each condition must have been both true and false, also each operand of && and ||. Each function and each case of a switch must
have been entered. Three things do not count: the conditions within an assert, cases that only assert(false), and the way past
a switch that has no default.

Only the measured sources are compiled again, with clang's counters. They are linked into copies of the build's test programs.
These tests use no thread, no clock and no seed of the simulator, so the result changes only if they or the sources do.
"""
import argparse
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from run import compile_commands, link_command

ROOT = Path(__file__).resolve().parents[2]


class Part(NamedTuple):
    sources: list[str]  # patterns in src/
    tests: dict[str, str]  # for each program, a regular expression for the names of the tests that count


PARTS = {"paxos": Part(["paxos/*.[ch]"], {"tests/suite/paxos": ".*", "tests/suite/paxos_no_memory": ".*",
                                          "tests/suite/paper": ".*", "tests/golden/golden": ".*"}),
         "journal": Part(["journal/checkpoint_policy.[ch]", "journal/journal_schedule*.[ch]", "journal/record.[ch]",
                          "journal/store_error.[ch]"],
                         {"tests/suite/journal": "burst|format|salvage|schedule.*",
                          "tests/suite/schedule_no_memory": ".*"})}
EXEMPT = re.compile(r"(?:case \w+:\s*)+assert\(false\);|\bassert\([^;]*;|\bswitch \([^{]*")


class Branch(NamedTuple):
    path: Path
    region: tuple[int, ...]  # the line and column of its beginning, and those of its end
    outcome: str


def output_of(command: list[str], folder: Path) -> str:
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, errors="replace", check=True).stdout


def compile_unit(build: Path, command: str, target: Path) -> str:
    words = shlex.split(command)
    options = [word for word in words if word.startswith(("-I", "-D", "-U", "-std"))]
    output_of(["clang-22", *options, "-w", "-fprofile-instr-generate", "-fcoverage-mapping", "-o", str(target),
               "-c", words[words.index("-c") + 1]], build)
    return str(target)


def run_tests(build: Path, program: str, names: str, objects: list[str], folder: Path) -> str:
    """Links a copy of the program with the objects, runs its tests, and returns its path. Each program has a file of counts
    of its own. Two linkers give build ids of different lengths, and their programs would damage a common file."""
    copy = str(folder / Path(program).name)
    words = link_command(str(build), program)
    output_of(["clang-22", "-fprofile-instr-generate", "-o", copy, *objects, *words[words.index("-o") + 2:]], build)
    for test in json.loads((build / "meson-info/intro-tests.json").read_text(encoding="utf-8")):
        if Path(test["cmd"][0]).resolve() == build / program and re.fullmatch(names, test["name"]):
            output_of(["env", f"LLVM_PROFILE_FILE={copy}-%m.profraw", copy, *test["cmd"][1:]], build)
    return copy


def read_counts(program: str, folder: Path) -> Counter[Branch]:
    """An inline function or a macro has several copies. Their counts are added."""
    output_of(["llvm-profdata-22", "merge", "-o", "counts", *map(str, folder.glob("*.profraw"))], folder)
    report = json.loads(output_of(["llvm-cov-22", "export", "-instr-profile=counts", program], folder))
    counts: Counter[Branch] = Counter()
    for function in report["data"][0]["functions"]:
        paths = [Path(name).resolve() for name in function["filenames"]]
        counts[Branch(paths[0], tuple(function["regions"][0][:4]), "entered")] += function["count"]
        for branch in function["branches"]:
            counts[Branch(paths[branch[6]], tuple(branch[:4]), "true")] += branch[4]
            counts[Branch(paths[branch[6]], tuple(branch[:4]), "false")] += branch[5]
    return counts


def texts_of(path: Path, branches: list[Branch]) -> dict[Branch, str]:
    """Returns the source text of each branch of this file that counts."""
    source = path.read_text(encoding="latin-1")  # Columns count bytes.
    lines = [0, *(match.end() for match in re.finditer("\n", source))]
    exempt = [range(*match.span()) for match in EXEMPT.finditer(source)]
    texts = {}
    for branch in (branch for branch in branches if branch.path == path):
        begin, end = (lines[branch.region[at] - 1] + branch.region[at + 1] - 1 for at in (0, 2))
        text = " ".join(source[begin:end].split())
        is_other_case = branch.outcome == "false" and text.startswith(("case ", "default:"))
        if not is_other_case and text not in ("0", "1", "true", "false") and not any(begin in span for span in exempt):
            texts[branch] = text
    return texts


def measure(build: Path, name: str) -> bool:
    """Prints the result for one part, and returns true if all its branches are taken."""
    part = PARTS[name]
    paths = sorted(path for pattern in part.sources for path in (ROOT / "src").glob(pattern))
    commands = compile_commands(str(build))
    units = sorted({commands[str(path)][0] for path in paths if path.suffix == ".c"})
    with tempfile.TemporaryDirectory() as temporary, ThreadPoolExecutor(os.cpu_count()) as pool:
        folder = Path(temporary)
        objects = list(pool.map(lambda unit: compile_unit(build, unit, folder / f"{units.index(unit)}.o"), units))
        copies = list(pool.map(lambda program: run_tests(build, program, part.tests[program], objects, folder), part.tests))
        counts = read_counts(copies[0], folder)  # Each copy has all the objects.
    texts = {branch: text for path in paths for branch, text in texts_of(path, sorted(counts)).items()}
    missed = [branch for branch in texts if counts[branch] == 0]
    for branch in missed:
        print(f"{branch.path.relative_to(ROOT)}:{branch.region[0]}: never {branch.outcome}: {texts[branch][:90]}")
    print(f"{name}: the tests take {len(texts) - len(missed)} of {len(texts)} branches")
    return bool(texts) and not missed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="a build folder whose test programs are up to date")
    parser.add_argument("parts", nargs="+", choices=list(PARTS))
    arguments = parser.parse_args()
    try:
        return 0 if all([measure(arguments.build.resolve(), name) for name in arguments.parts]) else 1
    except subprocess.CalledProcessError as error:
        print(f"{shlex.join(error.cmd)} has failed:\n{error.stdout}{error.stderr}", file=sys.stderr)
    except FileNotFoundError as error:
        print(f"{error}; `scripts/install-deps ci` installs clang and llvm", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())

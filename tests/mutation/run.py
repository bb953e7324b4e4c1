# SPDX-License-Identifier: MIT
"""Measures the tests with bugs that nobody chose: it makes random small changes, and runs the tests that enter each changed line.

The first run builds a copy of the sources, and runs all tests once to learn their lines. Later runs reuse that until a source
changes. Read each survivor: it needs a test or a checker, shows dead code, or changes no behaviour.
"""
import argparse
import random
import sys
from pathlib import Path

from changes import Change, find_changes
from workshop import SOURCE, Workshop

KERNEL_AND_FEATURES = ["src/" + name for name in "base paxos register member journal machines calls etcd features".split()]


def draw(paths: list[str], seed: int) -> list[tuple[str, Change]]:
    """Returns all possible changes in the order that the seed gives them."""
    files = sorted({file for path in paths for file in [SOURCE / path, *(SOURCE / path).rglob("*")] if file.suffix == ".c"})
    changes = [(str(file.relative_to(SOURCE)), change) for file in files for change in find_changes(file.read_text())]
    random.Random(seed).shuffle(changes)
    return changes


def judge(workshop: Workshop, source: str, change: Change) -> tuple[bool, str]:
    text = (SOURCE / source).read_text()
    # gcov counts a statement of several lines at only some of them.
    line = change.line(text)
    first = text.count("\n", 0, max(text.rfind(end, 0, change.start) for end in (";\n", "{\n", "}\n")) + 2) + 1
    tests = [test for test, lines in workshop.tests_of(source) if lines & set(range(min(first, line), line + 1))]
    failed = workshop.first_to_fail(source, change.apply(text), tests)
    if failed is not None:
        return True, f"found by {failed}"
    reason = f"{len(tests)} tests pass, first {tests[0].name}" if tests else "no test enters the line"
    return False, f"SURVIVED: {reason}\n{change.describe(text)}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("paths", nargs="*", metavar="PATH", help="sources or folders to change (default: kernel and features)")
    parser.add_argument("--seed", type=int, default=random.randrange(1, 10**6), help="default: a new one")
    parser.add_argument("--count", type=int, default=300, help="the number of changes (default: 300)")
    parser.add_argument("--only", type=int, nargs="+", metavar="N", help="repeat these changes of the seed")
    parser.add_argument("--suite", action="append", default=[], help="use only the tests of this suite")
    parser.add_argument("--tests-of", metavar="SOURCE", help="change nothing, but list the tests that enter this source")
    parser.add_argument("--folder", type=Path, default=SOURCE / "build-mutation", help="for the copy and its build")
    options = parser.parse_args()
    for path in [*options.paths, *filter(None, [options.tests_of])]:
        if not path.startswith("src/") or not (SOURCE / path).exists():
            parser.error(f"{path} is no source or folder below src/")

    workshop = Workshop(options.folder.resolve(), set(options.suite))
    workshop.count_lines()
    if options.tests_of:
        for test, lines in workshop.tests_of(options.tests_of):
            print(f"{test.name:40} {len(lines):5} lines {workshop.seconds(test):7.1f} s")
        return

    changes = draw(options.paths or KERNEL_AND_FEATURES, options.seed)
    print(f"Seed {options.seed} draws from {len(changes)} possible changes.", flush=True)
    results: list[bool] = []
    for number, (source, change) in enumerate(changes, 1):
        if len(results) == options.count or (options.only and number not in options.only):
            continue
        try:
            is_found, outcome = judge(workshop, source, change)
            results.append(is_found)
        except SyntaxError:
            outcome = "does not build, and does not count"
        print(f"{number:4} {source}:{change.line((SOURCE / source).read_text())}: {outcome}", flush=True)
    if not results:
        sys.exit("mutation: there was nothing to change")
    print(f"The tests found {sum(results)} of {len(results)} changes ({100 * sum(results) // len(results)} %).",
          f"--seed {options.seed} --only N repeats one, while the sources stay the same.")


if __name__ == "__main__":
    main()

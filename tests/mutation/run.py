# SPDX-License-Identifier: MIT
"""Measures the tests with bugs that nobody chose: it makes random small changes, and runs the tests that meet them.

One build has all changes, each behind a switch. Each test first runs with all switches off, to show which changes it meets.
Read each survivor: it needs a test or a checker, shows dead code, or changes no behaviour.

A broken program can delete the wrong files, so run this as a user who has nothing to lose.
"""
import argparse
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Callable, TypeVar

from changes import Change, find_changes
from planting import clashes, overlaps, plant
from search import Outcome, Search
from trial import BOARD_BYTES, Test, run_test
from workshop import SOURCE, Workshop

KERNEL_AND_FEATURES = ["src/" + name for name in "base paxos register member journal machines calls etcd features".split()]

Result = TypeVar("Result")


@dataclass(frozen=True)
class Bug:
    source: str
    text: str  # of the unchanged source
    change: Change

    def place(self) -> str:
        return f"{self.source}:{self.change.line(self.text)}"


def draw(paths: list[str], seed: int) -> list[Bug]:
    """Returns all possible changes in the order that the seed gives them. A feature's subfolder sim/ is a test itself."""
    files = sorted({file for path in paths for file in [SOURCE / path, *(SOURCE / path).rglob("*")] if file.suffix == ".c"})
    texts = {str(file.relative_to(SOURCE)): file.read_text() for file in files if not file.match("features/*/sim/*")}
    bugs = [Bug(source, text, change) for source, text in texts.items() for change in find_changes(text)]
    random.Random(seed).shuffle(bugs)
    return bugs


def plant_first(workshop: Workshop, drawn: list[Bug], count: int) -> dict[int, Bug]:
    """Plants the first changes that can have a switch, and returns them by number. A constant expression can have none."""
    bugs: dict[int, Bug] = {}
    planted = {}
    workshop.make_headers({bug.source for bug in drawn})
    for number, bug in enumerate(drawn[:BOARD_BYTES - 1], 1):
        if len(bugs) == count:
            break
        beside = {earlier: other.change for earlier, other in bugs.items() if other.source == bug.source}
        text = plant(bug.text, {**beside, number: bug.change})
        if not any(clashes(bug.text, bug.change, other) for other in beside.values()) and workshop.compiles(bug.source, text):
            bugs[number], planted[bug.source] = bug, text
    workshop.copy_sources(planted)
    return bugs


def keep_apart(bugs: dict[int, Bug]) -> list[set[int]]:
    """Divides the changes into groups that may be on together. Two that cancel each other would both look like survivors."""
    groups: list[set[int]] = []
    for number, bug in bugs.items():
        near = {other for other in bugs
                if bugs[other].source == bug.source and overlaps(bug.text, bug.change, bugs[other].change)}
        if not any(map(near.isdisjoint, groups)):
            groups.append(set())
        next(filter(near.isdisjoint, groups)).add(number)
    return groups


def for_each(tests: list[Test], jobs: int, work: Callable[[Test], Result]) -> list[Result]:
    results = []
    with ThreadPoolExecutor(jobs) as pool:
        for result in pool.map(work, tests):
            results.append(result)
            if len(results) % 25 == 0:
                print(f"  {len(results)} of {len(tests)} tests", file=sys.stderr, flush=True)
    return results


def run_unchanged(workshop: Workshop, tests: list[Test], jobs: int) -> dict[str, Outcome]:
    """Returns the outcomes of the tests that pass with all switches off."""
    print(f"Building and running {len(tests)} tests, to learn which changes each one meets.", flush=True)
    workshop.make(sorted({target for test in tests for target in test.targets}))
    outcomes = for_each(tests, jobs, lambda test: run_test(test, test.seconds_max, set()))
    if left_out := [test.name for test, outcome in zip(tests, outcomes) if not outcome.has_passed]:
        print(f"Left out, because they fail or are skipped without a change: {' '.join(left_out)}", flush=True)
    return {test.name: outcome for test, outcome in zip(tests, outcomes) if outcome.has_passed}


def measure(bugs: dict[int, Bug], tests: list[Test], unchanged: dict[str, Outcome], jobs: int) -> None:
    search = Search(lambda number, name: print(f"{number:4} {bugs[number].place()}: found by {name}", flush=True))
    groups = keep_apart(bugs)

    def run(test: Test, numbers: set[int]) -> Outcome:
        """A change can make a test hang. Runs with and without one change decide about it, so they have more time."""
        return run_test(test, (10 if len(numbers) <= 1 else 1) + 4 * unchanged[test.name].seconds, numbers)

    def examine(test: Test) -> None:
        for group in groups:
            search.examine(test.name, partial(run, test), unchanged[test.name].met & group)

    for_each(tests, jobs, examine)
    for number, bug in bugs.items():
        if number not in search.found:
            names = [test.name for test in tests if number in unchanged[test.name].met]
            reason = f"{len(names)} tests meet it, first {' '.join(names[:3])}" if names else "no test meets it"
            print(f"{number:4} {bug.place()}: SURVIVED: {reason}\n{bug.change.describe(bug.text)}")
    print(f"The tests found {len(search.found)} of {len(bugs)} changes ({100 * len(search.found) // len(bugs)} %).",
          "With the same options, --only N repeats one, while the sources stay the same.")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("paths", nargs="*", metavar="PATH", help="sources or folders to change (default: kernel and features)")
    parser.add_argument("--seed", type=int, default=random.randrange(1, 10**6), help="default: a new one")
    parser.add_argument("--count", type=int, default=300, help="the number of changes (default: 300)")
    parser.add_argument("--only", type=int, nargs="+", metavar="N", help="repeat these changes of the seed")
    parser.add_argument("--suite", action="append", default=[], help="use the tests of this suite (default: all)")
    parser.add_argument("--test", action="append", default=[], help="use this test; SUITE/TEST if two have the name")
    parser.add_argument("--no-suite", action="append", default=[], metavar="SUITE", help="leave out the tests of this suite")
    parser.add_argument("--tests-of", metavar="SOURCE", help="change nothing, but list the tests that enter this source")
    parser.add_argument("--jobs", type=int, default=(os.cpu_count() or 1) + 6,
                        help="tests at a time (default: six more than processors, because most of them wait)")
    parser.add_argument("--folder", type=Path, default=SOURCE / "build-mutation", help="for the copy and its build")
    options = parser.parse_args()
    options.paths = [options.tests_of] if options.tests_of else options.paths or KERNEL_AND_FEATURES
    if options.jobs < 1 or options.count < 1:
        parser.error("--jobs and --count must be at least 1")
    for path in options.paths:
        if not path.startswith("src/") or not (SOURCE / path).exists():
            parser.error(f"{path} is no source or folder below src/")
    return options


def main() -> None:
    options = parse_options()
    workshop = Workshop(options.folder.resolve(), options.jobs)
    tests = workshop.tests(set(options.suite), set(options.test), set(options.no_suite))
    if not tests or set(options.test) - {test.name for test in tests}:
        sys.exit(f"mutation: there is no such test or suite; meson test -C {workshop.build} --list names them")
    drawn = draw(options.paths, options.seed)
    print(f"--seed {options.seed} draws from {len(drawn)} possible changes.", flush=True)
    bugs = {number: bug for number, bug in plant_first(workshop, drawn, options.count).items()
            if not options.only or number in options.only}
    if not bugs:
        sys.exit("mutation: there is nothing to change")
    unchanged = run_unchanged(workshop, tests, options.jobs)
    tests = sorted((test for test in tests if test.name in unchanged and unchanged[test.name].met & bugs.keys()),
                   key=lambda test: unchanged[test.name].seconds)
    if not options.tests_of:
        measure(bugs, tests, unchanged, options.jobs)
        return
    for test in tests:
        print(f"{test.name:40} {len(unchanged[test.name].met):4} of {len(bugs)} places {unchanged[test.name].seconds:7.1f} s")


if __name__ == "__main__":
    main()

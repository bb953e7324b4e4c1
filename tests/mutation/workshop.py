# SPDX-License-Identifier: MIT
"""A copy of the sources with a build that counts lines. It knows which tests enter a line, and runs them on a changed copy."""
import contextlib
import filecmp
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]

# These suites check the tree, other builds or the tests themselves, or they take minutes.
OTHER_SUITES = {"bench", "link", "mutants", "scripts", "slow", "tidy", "ui"}
OPTIONS = ["-Doptimization=0", "-Ddebug=false", "-Dtests=enabled", "-Dc_args=--coverage", "-Dc_link_args=--coverage"]


@dataclass(frozen=True)
class Test:
    name: str
    command: list[str]
    variables: dict[str, str]
    targets: list[str]
    seconds_max: float


class Workshop:
    def __init__(self, folder: Path, suites: set[str]) -> None:
        self.tree, self.build, self.counts = folder / "tree", folder / "build", folder / "counts"
        self.copy_sources()
        if not (self.build / "build.ninja").exists():
            subprocess.run(["meson", "setup", self.build, self.tree, *OPTIONS], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["ninja", "-C", self.build, "build.ninja"], check=True, stdout=subprocess.DEVNULL)
        self.tests = self.read_tests(suites)

    def copy_sources(self) -> None:
        """Updates the copy of the sources. The counts of lines belong to one state of the sources, so they are dropped
        when a file differs."""
        listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=SOURCE)
        for copy in list(self.tree.glob("src/**/*.[ch]")):
            if not (SOURCE / copy.relative_to(self.tree)).exists():
                copy.unlink()  # the source has moved, and this old copy could hide a header in its new place
        for name in filter(None, os.fsdecode(listing).split("\0")):
            original, copy = SOURCE / name, self.tree / name
            if original.is_file() and not (copy.exists() and filecmp.cmp(original, copy, shallow=False)):
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(original, copy)
                if name.startswith(("src/", "include/")):
                    shutil.rmtree(self.counts, ignore_errors=True)

    def read_tests(self, suites: set[str]) -> list[Test]:
        info = self.build / "meson-info"
        targets, entries = (json.loads((info / f"intro-{name}.json").read_text()) for name in ("targets", "tests"))
        files = {target["id"]: [os.path.relpath(name, self.build) for name in target["filename"]] for target in targets}
        tests = []
        for entry in entries:
            its_suites = {suite.partition(":")[2] for suite in entry["suite"]}
            if not its_suites & OTHER_SUITES and (not suites or its_suites & suites):
                needs = [name for target in entry["depends"] for name in files[target]]
                tests.append(Test(entry["name"], entry["cmd"], entry["env"], needs, 4 * entry["timeout"]))
        return tests

    def make(self, targets: list[str]) -> bool:
        return not targets or subprocess.run(["ninja", "-C", self.build, *targets], capture_output=True).returncode == 0

    def passes(self, test: Test, seconds_max: float, counts: Path) -> bool:
        variables = {**os.environ, **test.variables, "GCOV_PREFIX": str(counts), "CMOCKA_TEST_ABORT": "1", "PYTEST_ADDOPTS": "-x"}
        with subprocess.Popen(test.command, cwd=self.build, env=variables, start_new_session=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                return process.wait(seconds_max) == 0
            except subprocess.TimeoutExpired:
                return False
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)

    def count_one(self, test: Test) -> None:
        folder, begun = self.counts / test.name, time.monotonic()
        shutil.rmtree(folder, ignore_errors=True)
        has_passed = self.passes(test, test.seconds_max, folder)
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "seconds").write_text(str(time.monotonic() - begun) if has_passed else "")

    def count_lines(self) -> None:
        """Runs each test once on the unchanged sources, unless an earlier run has done so."""
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        missing = [test for test in self.tests if not (self.counts / test.name / "seconds").exists()]
        if missing:
            print(f"Building and running {len(missing)} tests, to learn which lines each one enters.", flush=True)
        if not self.make(sorted({target for test in missing for target in test.targets})):
            sys.exit(f"mutation: the unchanged sources do not build; see ninja -C {self.build}")
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            for done, _ in enumerate(pool.map(self.count_one, missing), 1):
                if done % 50 == 0:
                    print(f"  {done} of {len(missing)}", flush=True)
        if left_out := [test.name for test in self.tests if self.seconds(test) is None]:
            print(f"Left out, because they fail or are skipped without a change: {' '.join(left_out)}")

    def seconds(self, test: Test) -> float | None:
        text = (self.counts / test.name / "seconds").read_text()
        return float(text) if text else None

    def lines_entered(self, test: Test, source: str, notes: list[Path]) -> set[int]:
        """Returns the lines of a source that a test has run. gcov needs the test's counts (.gcda) beside the compiler's
        notes (.gcno)."""
        lines: set[int] = set()
        for note in notes:
            counts = self.counts / test.name / note.with_suffix(".gcda").relative_to("/")
            if counts.exists():
                shutil.copy(note, counts.with_suffix(".gcno"))
                report = json.loads(subprocess.run(["gcov", "--json-format", "--stdout", counts], capture_output=True).stdout)
                lines |= {line["line_number"] for file in report["files"] if file["file"].endswith(source)
                          for line in file["lines"] if line["count"] > 0}
        return lines

    def tests_of(self, source: str) -> list[tuple[Test, set[int]]]:
        """Returns the tests that enter the source, with their lines. The quickest comes first."""
        objects = [entry["output"] for entry in json.loads((self.build / "compile_commands.json").read_text())
                   if entry["file"].endswith(source)]
        self.make(objects)  # rebuild them, because their .gcno files may be from a changed source
        notes = [(self.build / name).with_suffix(".gcno") for name in objects]
        passing = sorted((test for test in self.tests if self.seconds(test)), key=lambda test: self.seconds(test) or 0)
        return [(test, lines) for test in passing if (lines := self.lines_entered(test, source, notes))]

    def first_to_fail(self, source: str, changed: str, tests: list[Test]) -> str | None:
        """Runs the tests with the changed text in place of the source, and returns the name of the first that fails.
        Raises SyntaxError if the text does not build."""
        (self.tree / source).write_text(changed)
        try:
            for test in tests:
                if not self.make(test.targets):
                    raise SyntaxError(source)
                with tempfile.TemporaryDirectory(prefix="decree-mutation-") as counts:
                    # A change can make a test hang. The limit leaves room for a busy machine.
                    if not self.passes(test, 20 + 5 * (self.seconds(test) or 0), Path(counts)):
                        return test.name
            return None
        finally:
            (self.tree / source).write_bytes((SOURCE / source).read_bytes())

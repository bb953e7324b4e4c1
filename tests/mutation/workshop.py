# SPDX-License-Identifier: MIT
"""Keeps a copy of the sources in which changes are planted, and builds its tests."""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import Any

from trial import Test

SOURCE = Path(__file__).resolve().parents[2]

# These suites check the tree, other builds or the tests themselves, or they take minutes.
OTHER_SUITES = {"bench", "link", "model", "mutants", "scripts", "slow", "tidy", "ui"}

# If a variable had no value without its assignment, the optimiser could ignore the switch that drops the assignment.
OPTIONS = ["-Ddebug=false", "-Dtests=enabled", "-Dunits=false", "-Dc_args=-w -ftrivial-auto-var-init=pattern"]


class Workshop:
    def __init__(self, folder: Path, jobs: int) -> None:
        self.tree, self.build = folder / "tree", folder / "build"
        self.jobs = min(jobs, os.cpu_count() or 1)
        self.copy_sources(None)
        shutil.copy2(self.tree / "tests/mutation/switches.h", self.tree / "include")  # every layer searches that folder
        if not (self.build / "build.ninja").exists():
            subprocess.run(["meson", "setup", self.build, self.tree, *OPTIONS], check=True, stdout=subprocess.DEVNULL)
        self.make(["build.ninja"])
        self.files = {target["id"]: [os.path.relpath(name, self.build) for name in target["filename"]]
                      for target in self.read("meson-info/intro-targets.json")}
        entries = {os.path.relpath(self.build / entry["file"], self.tree): entry for entry in self.read("compile_commands.json")}
        self.compilers = {source: entry["command"].partition(" -MD ")[0] for source, entry in entries.items()}
        self.objects = {source: entry["output"] for source, entry in entries.items()}

    def read(self, name: str) -> Any:
        return json.loads((self.build / name).read_text())

    def make(self, targets: list[str]) -> None:
        if targets and subprocess.run(["ninja", f"-j{self.jobs}", "-C", self.build, *targets], capture_output=True).returncode:
            sys.exit(f"mutation: the copy of the sources does not build; see ninja -C {self.build}")

    def make_headers(self, sources: set[str]) -> None:
        """Generates the headers that these sources may include. Ninja marks them with ||."""
        if objects := [self.objects[source] for source in sources if source in self.objects]:
            inputs = subprocess.check_output(["ninja", "-C", self.build, "-t", "query", *objects], text=True)
            self.make(sorted(set(re.findall(r"^ +\|\| (.+)", inputs, re.M))))

    def copy_sources(self, planted: dict[str, str] | None) -> None:
        """Updates the copy, with the planted texts in the place of their sources. With None, the C sources of an earlier run
        stay, so that the same changes need no new build."""
        listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=SOURCE)
        for copy in list(self.tree.glob("src/**/*.[ch]")):
            if not (SOURCE / copy.relative_to(self.tree)).exists():
                copy.unlink()  # the source has moved, and this old copy could hide a header in its new place
        for name in filter(None, os.fsdecode(listing).split("\0")):
            original, copy = SOURCE / name, self.tree / name
            if not original.is_file() or (planted is None and name.endswith(".c") and copy.exists()):
                continue
            contents = planted[name].encode() if planted and name in planted else original.read_bytes()
            if not copy.exists() or copy.read_bytes() != contents:
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(contents)
                shutil.copymode(original, copy)

    def compiles(self, source: str, text: str) -> bool:
        """Returns true if the text is valid C in the place of the source."""
        words = ["-fsyntax-only", "-iquote", str((self.tree / source).parent), "-xc", "-"]
        return source in self.compilers and subprocess.run([*shlex.split(self.compilers[source]), *words], cwd=self.build,
                                                           input=text.encode(), capture_output=True).returncode == 0

    def tests(self, suites: set[str], names: set[str], left_out: set[str]) -> list[Test]:
        """Returns the tests that have one of the suites or names, or all if both are empty."""
        tests, entries = [], self.read("meson-info/intro-tests.json")
        uses = Counter(entry["name"] for entry in entries)
        for entry in entries:
            # Two suites may each have a test of this name.
            name = entry["name"] if uses[entry["name"]] == 1 else f"{entry['suite'][0].partition(':')[2]}/{entry['name']}"
            its_suites = {suite.partition(":")[2] for suite in entry["suite"]}
            is_chosen = its_suites & suites or not (suites or names)
            if name in names or (is_chosen and not its_suites & (OTHER_SUITES | left_out)):
                needs = [file for target in entry["depends"] for file in self.files[target]]
                tests.append(Test(name, entry["cmd"], Path(entry["workdir"] or self.build), entry["env"], needs,
                                  4 * entry["timeout"]))
        return tests

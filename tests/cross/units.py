# SPDX-License-Identifier: MIT
"""Which tests of a build `make cross` runs, and why it leaves out the others."""
import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any


@dataclass
class Test:
    name: str
    suites: list[str]
    files: list[str]  # what Ninja has to build for it
    raw: dict[str, Any]


def reason_against(test: dict[str, Any], suites: list[str], build: Path) -> str | None:
    program = Path(test["cmd"][0])
    if not program.is_relative_to(build / "tests"):
        return "scripts, which start programs without an emulator or only read the sources"
    if "slow" in suites:
        return "tests of `make slow`"
    if program.name.startswith("simulate"):
        return "ranges of the simulator's seeds; the digests stand for them"
    if "lab" in suites:
        return "tests of the lab, which runs only as WebAssembly"
    return None


def split(build: Path, wanted_suites: list[str]) -> tuple[list[Test], dict[str, list[str]]]:
    """Returns the tests to run, and the names of the others by their reason."""
    def read(kind: str) -> Any:
        return json.loads((build / f"meson-info/intro-{kind}.json").read_text())

    files = {target["id"]: target["filename"] for target in read("targets")}
    taken: list[Test] = []
    left: dict[str, list[str]] = {}
    for test in read("tests"):
        suites = [suite.split(":")[-1] for suite in test["suite"]]
        reason = reason_against(test, suites, build)
        if reason is None and wanted_suites and not set(suites) & set(wanted_suites):
            reason = "not named by --suite"
        if reason is None:
            needs = [str(Path(file).relative_to(build)) for target in test["depends"] for file in files[target]]
            taken.append(Test(test["name"], suites, needs, test))
        else:
            left.setdefault(reason, []).append(test["name"])
    return taken, left

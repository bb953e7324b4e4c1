# SPDX-License-Identifier: MIT
"""The Python package beside PySyncObj, and beside the package of the tree in which the program of --earlier was built."""
import importlib.util
import pathlib
import sys
from functools import partial

from harness.bench import Bench, Figure
from harness.generator import values_of

BENCH = pathlib.Path(__file__).resolve().parent.parent


def turn(bench: Bench, system: str, source: pathlib.Path, build: pathlib.Path, load: str, size: int) -> list[Figure]:
    text = bench.workspace.output("env", f"DECREE_LIBRARY={build / 'libdecree.so'}", sys.executable, "-B",
                                  BENCH / "python_load.py", source / "python", system, load, size, bench.workspace.new_folder(),
                                  timeout_s=600)
    return [Figure(f"CPU time of {name.replace('_', ' ')}", value, "us") for name, value in values_of(text).items()]


def python(bench: Bench) -> None:
    systems = {"decree": ("decree", BENCH.parent, pathlib.Path(bench.built("libdecree.so")).parent)}
    if bench.options.earlier:
        build = pathlib.Path(bench.options.earlier).absolute().parent
        systems["earlier"] = "decree", build.parent, build
    if importlib.util.find_spec("pysyncobj"):
        systems["PySyncObj"] = "pysyncobj", *systems["decree"][1:]
    else:
        bench.listener.step("PySyncObj is left out; scripts/install-deps bench installs it")
    for load, size in ("records", 10), ("records", 5000), ("table", 1000), ("table", bench.options.keys):
        bench.compare(f"Python, {load} of {size:,}",
                      {name: partial(turn, bench, *system, load, size) for name, system in systems.items()})

#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks decree on other machines. `make cross` and `make cross-quick` start this.

aarch64, armhf, s390x, musl   builds all, runs the unit tests, compares the digests of seeds with those of this
                              machine, and passes a data folder there and back
powerpc                       only the digests, with 32 bits and big-endian

A second run continues in the folders of the first. It uses all processors that `taskset` leaves it.
The exit status is 69 if nothing has failed but something could not run. The last line then says why.
"""
import argparse
import json
import re
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True

import toolchains
import units
from debian import Archive, Unavailable, output
from folders import pass_folder
from toolchains import JOBS, ROOT, quietly

WHOLE = ["aarch64", "armhf", "s390x", "musl"]
DIGESTS = "tests/cross/digests"


class Failure(Exception):
    pass


class Native:
    """The build for this machine. The other builds are compared with it, and take each file's compiler flags from it."""

    def __init__(self, folder: Path, *targets: str) -> None:
        self.folder = folder
        quietly("ninja", "-C", folder, *targets)
        self.commands = {entry["output"]: entry for entry in json.loads((folder / "compile_commands.json").read_text())}

    def compile(self, cc: list[str], objects: list[str], last_words) -> None:
        """Compiles the sources of these objects with another compiler. last_words(object) ends each command."""
        def compile_one(name: str) -> str:
            entry = self.commands[name]
            flags = [word for word in shlex.split(entry["command"])
                     if re.match(r"-(I|isystem|D|std=|w$|W(?!error))", word) and "/usr/" not in word]
            result = subprocess.run([*cc, *flags, entry["file"], *last_words(name)], cwd=self.folder, capture_output=True,
                                    text=True)
            return result.stderr or f"{name} has failed\n" if result.returncode != 0 else ""

        with ThreadPoolExecutor(int(JOBS)) as pool:
            errors = [text for text in pool.map(compile_one, objects) if text]
        if errors:
            print("".join(errors))
            raise Failure(f"{len(errors)} files do not compile")

    def objects_of(self, target: str) -> list[str]:
        """Returns the object files of a target, with all those in its libraries."""
        return [name for name in output("ninja", "-C", self.folder, "-t", "inputs", target).split() if name in self.commands]

    def linked_objects(self, program: str) -> list[str]:
        """Returns the object files that the linker takes for a program: those that main() needs, directly or not."""
        owners: dict[str, str] = {}
        needs: dict[str, list[str]] = {name: [] for name in self.objects_of(program)}
        symbols = output("nm", "-Ag", *needs, cwd=self.folder)
        for name, kind, symbol in re.findall(r"^(\S+):[0-9a-f]*\s+(\w) (\S+)$", symbols, re.MULTILINE):
            if kind == "U":
                needs[name].append(symbol)
            else:
                owners[symbol] = name
        taken = [owners["main"]]
        for name in taken:  # the loop appends to this list
            taken += sorted({owners[symbol] for symbol in needs[name] if symbol in owners} - set(taken))
        return taken


def portable_headers(cache: Path) -> Path:
    """Returns a folder with the headers of the other libraries, but not those of this machine's C library."""
    folder = cache / "include"
    (folder / "openssl").mkdir(parents=True, exist_ok=True)
    names = "xxhash.h protobuf-c nghttp2 jansson.h jansson_config.h llhttp.h http_parser.h uv.h uv openssl/*"
    for place in (Path("/usr/include"), Path("/usr/include", output("gcc", "-print-multiarch").strip())):
        for header in (path for name in names.split() for path in place.glob(name)):
            if not (folder / header.relative_to(place)).exists():
                (folder / header.relative_to(place)).symlink_to(header)
    return folder


def compare_digests(native: Native, command: list[object], seeds: int) -> None:
    expected = output(native.folder / DIGESTS, seeds).splitlines()
    found = subprocess.run([str(word) for word in (*command, seeds)], stdout=subprocess.PIPE, text=True).stdout.splitlines()
    for here, there in zip(expected, found):
        if here != there:
            print(f"here:  decree sim {here}\nthere: decree sim {there}")
    if found != expected:
        raise Failure("seeds give other runs" if len(found) == len(expected) else f"{expected[len(found)].split(':')[0]} crashes")
    print(f"{len(found)} runs have equal digests")


def check_powerpc(options: argparse.Namespace) -> None:
    toolchain = toolchains.foreign(options.cache, "powerpc")
    native, folder = Native(options.build, DIGESTS), options.cache / "powerpc"
    objects = {name: str(folder / name.replace("/", "_")) for name in native.linked_objects(DIGESTS)}
    native.compile([*toolchain.cc, "-isystem", str(portable_headers(options.cache))], list(objects),
                   lambda name: ["-c", "-MD", "-o", objects[name]])
    protobuf = Archive(options.cache, "source").source("protobuf-c") / "protobuf-c/protobuf-c.c"
    quietly(*toolchain.cc, "-static", "-DWORDS_BIGENDIAN", "-o", folder / "digests", *objects.values(), protobuf, "-latomic")
    compare_digests(native, [*toolchain.runner, folder / "digests"], options.seeds)


def run_unit_tests(options: argparse.Namespace, build: Path) -> None:
    tests, left_out = units.split(build, options.suite)
    for reason, names in left_out.items():
        print(f"left out: {len(names)} {reason}")
    (build / "left-out.txt").write_text("".join(f"{name}: {reason}\n" for reason, names in left_out.items() for name in names))
    print(f"their names are in {build}/left-out.txt")
    if not tests:
        raise Failure("no unit test is in such a suite")
    if subprocess.run(["ninja", "-C", build, "-j", JOBS, "-k0", *{file for test in tests for file in test.files}]).returncode:
        raise Failure("the unit tests do not build")
    # An emulated test works more than it waits, so more tests than processors would only miss their deadlines.
    result = subprocess.run(["meson", "test", "-C", build, "--no-rebuild", "--print-errorlogs", "--num-processes", JOBS,
                             "--timeout-multiplier", "20", *(f"--suite={suite}" for suite in options.suite),
                             *(test.name for test in tests)])
    subprocess.run([ROOT / "scripts/test-results", build])
    if result.returncode != 0:
        raise Failure(f"unit tests have failed; see {build}/meson-logs/")


def check_whole(options: argparse.Namespace, name: str) -> None:
    if name == "musl":
        toolchain = toolchains.musl(options.cache)
    else:
        toolchain = toolchains.foreign(options.cache, "arm64" if name == "aarch64" else name)
    build = (options.cache / name / "build").resolve()
    if not (build / "build.ninja").exists():
        shutil.rmtree(build, ignore_errors=True)
        quietly("meson", "setup", build, ROOT, "-Dtests=enabled", "-Ddebug=false", f"-Doptimization={options.optimization}",
                *toolchain.options)
    subprocess.run(["ninja", "-C", build, "-j", JOBS, "-k0", "installed", DIGESTS], check=True)
    native = Native(options.build, DIGESTS, "decree")
    compare_digests(native, [*toolchain.runner, build / DIGESTS], options.seeds)
    pass_folder([str(native.folder / "decree")], [*toolchain.runner, str(build / "decree")])
    print("a data folder and a snapshot have gone there and back")
    run_unit_tests(options, build)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("checks", nargs="+", choices=[*WHOLE, "powerpc"], metavar="CHECK")
    parser.add_argument("--build", default="build", help="this machine's build, with tests (default: build)")
    parser.add_argument("--cache", help="for compilers and builds (default: BUILD-cross)")
    parser.add_argument("--seeds", type=int, default=20, help="of each kind of run (default: 20)")
    parser.add_argument("--suite", action="append", default=[], help="only the unit tests of this suite")
    parser.add_argument("--optimization", default="2", help="of a new build (default: 2; the emulators need more time for less)")
    options = parser.parse_args()
    options.cache = Path(options.cache or options.build + "-cross").resolve()
    options.build = Path(options.build).resolve()

    failed, not_run = [], []
    for name in options.checks:
        print(f"== {name}", flush=True)
        try:
            if name in WHOLE:
                check_whole(options, name)
            else:
                check_powerpc(options)
        except Unavailable as reason:
            not_run.append(f"{name}: {reason}")
        except (Failure, AssertionError, subprocess.SubprocessError) as reason:
            failed.append(f"{name}: {str(reason)[:300]}")
    for line in failed:
        print("cross: FAILED:", line)
    if not_run:
        print("cross:", "; ".join(not_run))
    return 1 if failed else 69 if not_run else 0


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(main())

#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""run.py -- plays scenes with decree's package under Debian's kernel, in a guest. `make guest` calls it.

The guest plays the scenes of its plan in their order. Its lines are printed, except for these, which inside/host.py writes:

| line | meaning |
|---|---|
| @passed, @failed CAUSE | the scene has ended. After a failure the guest ends too, so that the next scene gets a clean one |
| @note TEXT | the scene wants to get this text after a power cut |
| @cut | the power is to be cut. The next boot plays the same scene again, with its notes |

If the guest is a node of Kubernetes, outside/play.py plays the scenes and writes the lines.

The exit status is 0 only if all chosen scenes have passed.
"""
import argparse
import fnmatch
import itertools
import os
import pathlib
import queue
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from director import Director
from machine import SOURCES, Machine
from scenes import SCENES

SCENE_SECONDS_MAX = 1800


class Run:
    def __init__(self, names):
        self.waiting = list(names)
        self.planned = []  # the scenes of this boot
        self.failures = {}
        self.notes = None  # a list in the boot after a power cut
        self.began = time.monotonic()

    def end_scene(self, failure=None):
        name = self.waiting.pop(0)
        print(f"{'FAILED' if failure else 'ok'}: {name} ({time.monotonic() - self.began:.0f} s)", flush=True)
        if failure:
            self.failures[name] = failure
        self.notes, self.began = None, time.monotonic()

    def follow(self, machine):
        """Follows one boot to its end. Returns False if the guest has not come as far as a scene."""
        notes, is_cut, has_begun = [], False, False
        while (line := machine.read_line(self.began + SCENE_SECONDS_MAX - time.monotonic())) is not None:
            word, _, text = line.partition(" ")
            has_begun = has_begun or word == "=="
            if word == "@note":
                notes.append(text)
            elif word == "@cut":
                machine.cut_power()
                is_cut = True
            elif word == "@passed":
                self.end_scene()
            elif word == "@failed":
                self.end_scene(text)
                return True
            else:
                print(line, flush=True)
        if is_cut:
            self.notes = notes
        elif self.planned[-1] in self.waiting:
            print(machine.console.read_text(errors="replace")[-3000:])
            if has_begun:
                self.end_scene("the guest has ended in the middle of the scene")
        return has_begun

    def boot(self, system, scratch, package):
        """One boot plays the next scenes of the same kind."""
        is_outside, names = next(itertools.groupby(self.waiting, lambda name: SCENES[name].is_outside))
        self.planned = list(names)
        if is_outside:
            print("Preparing a node of Kubernetes. That takes some minutes, and fetches about 1 GB the first time.", flush=True)
            return Director(system, scratch, package, self.planned)
        return Machine(system, scratch, package, {"scenes": self.planned, "notes": self.notes})

    def play(self, system, package):
        with tempfile.TemporaryDirectory(dir=system) as scratch:
            can_go_on = True
            while self.waiting and can_go_on:
                machine = self.boot(system, pathlib.Path(scratch), package)
                try:
                    can_go_on = self.follow(machine)
                except queue.Empty:
                    self.end_scene(f"it has not ended in {SCENE_SECONDS_MAX} s")
                finally:
                    machine.cut_power()


def choose(parser, patterns):
    for pattern in patterns:
        if not fnmatch.filter(SCENES, pattern):
            parser.error(f"no scene is named {pattern}; there are: {' '.join(SCENES)}")
    return list(dict.fromkeys(name for pattern in patterns for name in fnmatch.filter(SCENES, pattern)))


def warn_of_missing_kubernetes(names, folder):
    """`make guest` lists its scenes first, so the user reads this before the long build."""
    can_have = os.environ.get("DECREE_TEST_KUBERNETES") or (folder / "kubernetes").exists() or shutil.which("micromamba")
    if not can_have and any(SCENES[name].is_outside for name in names):
        print("\nThe scenes kubelet-* will not run. Install micromamba, or name a folder with Kubernetes in "
              "DECREE_TEST_KUBERNETES.", file=sys.stderr)


def main():
    parser = argparse.ArgumentParser(description="Plays scenes with decree's package under Debian's kernel, in a guest.")
    parser.add_argument("scenes", nargs="*", default=["*"], help="names, or patterns such as '*-btrfs'; the default is all")
    parser.add_argument("--list", action="store_true", help="only list the scenes")
    parser.add_argument("--packages", type=pathlib.Path, default=SOURCES, help="the folder with the packages of `make deb`")
    parser.add_argument("--folder", type=pathlib.Path, default=SOURCES / "build-guest", help="keeps the guest's system")
    options = parser.parse_args()
    names = choose(parser, options.scenes)
    if options.list:
        print("\n".join(f"{name:18} {SCENES[name].claim}" for name in names))
        warn_of_missing_kubernetes(names, options.folder)
        return 0
    packages = list(options.packages.glob("decree_*.deb"))
    if len(packages) != 1:
        parser.error(f"{options.packages} has {len(packages)} files decree_*.deb instead of one; `make deb` builds it")
    has_system = subprocess.run([SOURCES / "tests/guest/make-system", options.folder, packages[0]]).returncode == 0
    run = Run(names)
    cause = f"the guest {'has not started' if has_system else 'cannot be made'}; the cause is above"
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if has_system:
            run.play(options.folder.resolve(), packages[0])
    except KeyboardInterrupt:
        cause = "the run was interrupted"
    print(f"\n{len(names) - len(run.failures) - len(run.waiting)} of {len(names)} scenes have passed.")
    for name, failure in run.failures.items():
        print(f"FAILED: {name}: {failure}")
    for name in run.waiting:
        print(f"NOT RUN: {name}: {cause}")
    return 1 if run.failures or run.waiting else 0


if __name__ == "__main__":
    sys.exit(main())

# SPDX-License-Identifier: MIT
"""test_without_apt.py SOURCES -- what `make demo` says and does on a system that has neither apt nor bash."""
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCES = Path(sys.argv.pop(1))
COMMANDS = {"dnf": "dnf install gcc", "pacman": "pacman -S --needed gcc", "apk": "apk add gcc"}


def make_demo(*programs):
    """The named programs are stand-ins, which say that they were called."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for program in "make", "dirname", "cat", "sed", "grep":
            (folder / program).symlink_to(shutil.which(program))
        for program in "decree", "sudo", *programs:
            (folder / program).write_text(f"#!/bin/sh\necho called {program}\n")
            (folder / program).chmod(0o755)
        return subprocess.run(["make", "-s", "demo", f"BUILD={folder}"], cwd=SOURCES, env={"PATH": name}, text=True,
                              capture_output=True)


class WithoutApt(unittest.TestCase):
    def test_it_names_the_packages_installs_nothing_and_goes_on(self):
        for manager in COMMANDS:
            done = make_demo(manager, "dpkg-query", "meson", "ninja")
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assertEqual([name for name, command in COMMANDS.items() if command in done.stdout], [manager])
            self.assertEqual(done.stdout.split("called ")[1:], ["meson\n", "ninja\n", "decree\n"])

    def test_a_failed_setup_ends_with_the_command_to_type(self):
        done = make_demo("pacman")
        self.assertNotEqual(done.returncode, 0)
        self.assertEqual(done.stdout.count(COMMANDS["pacman"]), 2)

    def test_an_unknown_system_gets_all_lists(self):
        for command in COMMANDS.values():
            self.assertIn(command, make_demo("meson", "ninja").stdout)


if __name__ == "__main__":
    unittest.main()

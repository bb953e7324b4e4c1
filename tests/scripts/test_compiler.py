# SPDX-License-Identifier: MIT
"""test_compiler.py SOURCES -- each way to build refuses an older compiler at once, and names the ways on."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCES = Path(sys.argv.pop(1))
GCC = "-U__clang__ -U__GNUC__ -D__GNUC__="
CLANG = "-U__clang__ -U__clang_major__ -D__clang__ -D__clang_major__="


class CompilerTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.folder)

    def run_with(self, macros, *command):
        """The compiler is the real one, with another's macros where it only preprocesses."""
        compiler = self.folder / "compiler"
        compiler.write_text(f'#!/bin/sh\n[ "$1 $2" != "-E -P" ] || set -- "$@" {macros}\nexec {shutil.which("cc")} "$@"\n')
        compiler.chmod(0o755)
        done = subprocess.run(command, cwd=SOURCES, env={**os.environ, "CC": str(compiler), "PYTHONPATH": "python"}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, " ".join(done.stdout.split())

    def test_the_least_releases(self):
        for macros, status in (GCC + "15", 1), (GCC + "16", 0), (GCC + "17", 0), (CLANG + "21", 1), (CLANG + "22", 0):
            self.assertEqual(self.run_with(macros, "sh", "-c", "scripts/check-compiler $CC")[0], status, macros)

    def test_a_missing_compiler(self):
        status, said = self.run_with("", "scripts/check-compiler", "no-such-compiler")
        self.assertEqual(status, 1)
        self.assertIn("'no-such-compiler' is missing", said)

    def test_each_way_to_build(self):
        for command in (["make", "demo", f"BUILD={self.folder}/make"], ["meson", "setup", self.folder / "meson"],
                        ["cmake", "-B", self.folder / "cmake"],
                        [sys.executable, "-B", "-c", f"import pip_with_library as pip; pip.build_wheel('{self.folder}')"]):
            status, said = self.run_with(GCC + "12", *command)
            self.assertNotEqual(status, 0, said)
            self.assertRegex(said, "needs GCC 16 or clang 22, but '[^']*' is GCC 12.*static program and its wheel")


if __name__ == "__main__":
    unittest.main()

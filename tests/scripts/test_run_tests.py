# SPDX-License-Identifier: MIT
"""test_run_tests.py SCRIPT -- the exit status of scripts/run-tests, on a small project of Meson."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = os.path.abspath(sys.argv.pop(1))
# Each step fails if a file with its name exists. A test that fails once deletes that file.
PROJECT = """
project('decree')
sh = find_program('sh')
built = custom_target(output: 'built', command: [sh, '-c', '! test -e broken'], build_always_stale: true)
test('unit', sh, args: ['-c', '! rm unit'], suite: 'kv', depends: built)
test('kill', sh, args: ['-c', '! rm once && ! test -e always'], suite: ['e2e', 'processes'])
"""


class RunTestsTest(unittest.TestCase):
    def test_only_a_process_that_passes_alone_is_forgiven(self):
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "meson.build").write_text(PROJECT)
            build = Path(folder, "build")
            subprocess.run(["meson", "setup", build, folder], check=True, capture_output=True)
            for failing, passes, report in [
                ([], True, ["2 passed, 0 failed"]),
                (["broken"], False, ["failed: build: no test ran", "0 passed, 1 failed"]),
                (["once"], True, ["flaky: build: kill: failed among others, passed alone", "2 passed, 0 failed"]),
                (["always"], False, ["failed: build: kill: FAIL", "1 passed, 1 failed"]),
                (["once", "unit"], False, ["failed: build: unit: FAIL", "1 passed, 1 failed"]),
            ]:
                for name in failing:
                    (build / name).touch()
                done = subprocess.run([SCRIPT, "build"], cwd=folder, capture_output=True, text=True)
                self.assertEqual((done.returncode == 0, done.stdout.splitlines()[-len(report):]), (passes, report), done.stdout)
                for name in failing:
                    (build / name).unlink(missing_ok=True)


if __name__ == "__main__":
    unittest.main()

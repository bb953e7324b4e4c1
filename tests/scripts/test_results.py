# SPDX-License-Identifier: MIT
"""test_results.py SCRIPT -- scripts/test-results reads the logs of a test run, which this test writes."""
import json
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = os.path.abspath(sys.argv.pop(1))


def log(*tests):
    return "".join(json.dumps({"name": f"decree:{suites} / {name}", "result": result, "starttime": at, "stdout": printed}) + "\n"
                   for suites, name, result, at, printed in tests)


class ResultsTest(unittest.TestCase):
    def run_script(self, *options, known=None, **logs):
        with tempfile.TemporaryDirectory() as folder:
            os.makedirs(os.path.join(folder, "build", "meson-info"))
            with open(os.path.join(folder, "build", "meson-info", "intro-tests.json"), "w", encoding="utf-8") as file:
                json.dump([{"name": name, "suite": [f"decree:{suite}" for suite in suites]}
                           for name, suites in (known or {}).items()], file)
            os.makedirs(os.path.join(folder, "build", "meson-logs"))
            for name, text in logs.items():
                with open(os.path.join(folder, "build", "meson-logs", name + ".json"), "w", encoding="utf-8") as file:
                    file.write(text)
            done = subprocess.run([SCRIPT, *options, "build"], cwd=folder, capture_output=True, text=True)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            listed = Path(folder, "build", "left-out.txt")
            self.left_out = listed.read_text(encoding="utf-8").splitlines() if listed.exists() else None
            return done.stdout.splitlines()

    def test_a_process_that_passes_alone_is_flaky(self):
        first = log(("e2e+processes", "kill", "FAIL", 1, ""), ("e2e+processes", "stop", "TIMEOUT", 2, ""),
                    ("kv", "index", "FAIL", 3, ""), ("kv", "hash", "OK", 4, ""))
        again = log(("e2e+processes", "kill", "OK", 5, ""), ("e2e+processes", "stop", "FAIL", 6, ""))
        self.assertEqual(self.run_script("--again", testlog=first), ["kill", "stop"])
        self.assertEqual(self.run_script(testlog=first)[-1], "1 passed, 3 failed")
        self.assertEqual(self.run_script(testlog=first, again=again),
                         ["flaky: build: kill: failed among others, passed alone", "failed: build: stop: TIMEOUT",
                          "failed: build: index: FAIL", "2 passed, 2 failed"])

    def test_the_names_of_a_later_meson(self):
        tests = log(("e2e+processes", "kill", "FAIL", 1, "")).replace("decree:e2e+processes / ", "e2e+processes - decree:")
        self.assertEqual(self.run_script("--again", testlog=tests), ["kill"])

    def test_the_second_run_of_an_earlier_run_does_not_count(self):
        again = log(("e2e+processes", "kill", "OK", 5, ""))
        self.assertEqual(self.run_script(testlog=log(("e2e+processes", "kill", "FAIL", 7, "")), again=again),
                         ["failed: build: kill: FAIL", "0 passed, 1 failed"])

    def test_tests_that_did_not_run_are_named_with_their_command(self):
        known = {"kill": ["e2e"], "memory": ["e2e", "thorough"], "kv": ["go", "thorough"], "chart": ["slow"]}
        lines = self.run_script("--left-out", known=known, testlog=log(("e2e", "kill", "OK", 1, ""), ("go", "kv", "OK", 2, "")))
        self.assertRegex("\n".join(lines), r"^2 further tests .* build/left-out.txt.$")
        self.assertEqual(self.left_out, ["make test-all: memory", "make slow: chart"])

    def test_skipped_tests_have_a_reason(self):
        printed = "PASSED a.py::b\nSKIPPED [2] ../a.py:7: fish is not installed (fish)\n"
        tests = log(("go", "kv", "SKIP", 1, "SKIPPED: no Go\n"), ("e2e", "a", "OK", 2, printed))
        self.assertEqual(self.run_script(testlog=tests),
                         ["skipped: build: kv: no Go", "skipped: build: a (in part): fish is not installed (fish)",
                          "1 passed, 0 failed"])

    def test_a_failure_names_the_finding_of_a_sanitizer(self):
        finding = "ThreadSanitizer: data race purse.c:84 in store"
        test = {**json.loads(log(("api", "replays", "FAIL", 1, "ok"))), "stderr": f"WARNING: a race\nSUMMARY: {finding}\n"}
        self.assertEqual(self.run_script(testlog=json.dumps(test))[0], f"failed: build: replays: FAIL ({finding})")

    def test_no_log_is_a_failure(self):
        self.assertEqual(self.run_script(), ["failed: build: no test ran", "0 passed, 1 failed"])


if __name__ == "__main__":
    unittest.main()

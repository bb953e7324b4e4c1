# SPDX-License-Identifier: MIT
"""test_steps.py SCRIPT -- the exit status and the last line of a run of .ci/steps.sh."""
import subprocess
import sys
import unittest

SCRIPT = sys.argv.pop(1)
RUN = """
set -euo pipefail
. "$0"
passes() { counted echo "2 passed, 0 failed"; }
has_failed_test() { counted sh -c 'echo "failed: build: a: FAIL"; echo "1 passed, 1 failed"; exit 1'; }
stops_at_once() { false; counted echo "5 passed, 0 failed"; }
prepare_builds() { true; }
builds() { prepared builds; }
prepare_does_not_build() { false; true; }
does_not_build() { prepared does_not_build; }
choose_steps "passes has_failed_test stops_at_once builds does_not_build" "$@"
run_steps
"""


class StepsTest(unittest.TestCase):
    def test_a_run_passes_only_if_each_step_does(self):
        for steps, status, last in [
            ("passes builds", 0, "2 passed, 0 failed"),
            ("has_failed_test passes", 1, "3 passed, 1 failed"),
            ("stops_at_once passes", 1, "2 passed, 1 failed"),
            ("does_not_build", 1, "0 passed, 1 failed"),
        ]:
            done = subprocess.run(["bash", "-c", RUN, SCRIPT, *steps.split()], capture_output=True, text=True)
            self.assertEqual((done.returncode, done.stdout.splitlines()[-1]), (status, last), done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()

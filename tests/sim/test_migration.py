# SPDX-License-Identifier: MIT
"""test_migration.py SIMULATE -- the seeds of `decree sim --migration` lose each side in each phase, and can be repeated."""
import json
import re
import subprocess
import sys
import unittest

SIMULATE = sys.argv.pop(1)
PHASES = "copying following fenced serving returning closed opening passing lifting recalling".split()


def simulate(*words, status=0):
    result = subprocess.run([SIMULATE, "--migration", *words], capture_output=True, text=True)
    assert result.returncode == status, result.stdout[-2000:] + result.stderr
    return result.stdout + result.stderr


class Migration(unittest.TestCase):
    def test_each_side_is_lost_in_each_phase(self):
        losses = re.findall(r" ms  (\w+) +(\w+) is lost$", simulate("--seeds", "1..320", "--trace"), re.MULTILINE)
        self.assertEqual(set(losses), {(phase, side) for phase in PHASES for side in ("etcd", "decree")})

    def test_a_seed_gives_the_same_run_alone_and_in_a_range(self):
        def events(*words):
            return simulate("--trace=all", *words).splitlines()[:-1]

        self.assertEqual(events("--seeds", "24..25"), events("--seed", "24") + events("--seed", "25"))
        self.assertNotEqual(events("--seed", "24"), events("--seed", "104"))

    def test_the_summary_can_be_json(self):
        summary = json.loads(simulate("--seeds", "1..2", "--json"))
        self.assertTrue(summary["ok"] and summary["runs"] == 2 and summary["acknowledged"] > 0)

    def test_options_of_other_runs_are_refused(self):
        for words in ("--etcd", "--registers", "--calm", "--nodes 5", "--scenario chained", "--svg run.svg", "--count 1"):
            self.assertIn("--migration combines only with", simulate(*words.split(), status=64))


unittest.main()

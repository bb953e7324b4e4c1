# SPDX-License-Identifier: MIT
"""test_profile.py SCRIPT -- when scripts/profile-build makes a profile, and how it fails. Stand-ins replace all programs."""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(sys.argv.pop(1))
MEMBER = f"""#!{sys.executable}
import os, signal, sys
assert not [name for name in os.environ if name.startswith(("ETCD_", "DECREE_"))]
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with open(sys.argv[0] + ".pids", "a") as file:
    print(os.getpid(), file=file)
print("ready", flush=True)
signal.sigwait([signal.SIGTERM])
open(sys.argv[0] + ".gcda", "w").close()
"""


class ProfileTest(unittest.TestCase):
    def setUp(self):
        self.tree = Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.tree)
        self.calls, self.build = self.tree / "calls", self.tree / "build"
        self.write("scripts/profile-build", SCRIPT.read_text())
        self.write("src/base/bytes.c", "int one;")
        self.write("build/decree", MEMBER)
        self.write("build/meson-info/intro-targets.json",
                   json.dumps([{"name": "decree", "type": "executable", "target_sources": [{"compiler": ["cc"]}]}]))
        self.stand_in("bin/cc", "echo 'gcc version 16.1.0 (Debian)' >&2")
        self.stand_in("bin/meson", f'echo "${{3#-Db_pgo=}}" >>{self.calls}')
        self.stand_in("bin/ninja", "")
        self.stand_in("build/bench/kube_load", "")

    def write(self, name, text):
        (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / name).write_text(text)
        (self.tree / name).chmod(0o755)

    def stand_in(self, name, work):
        self.write(name, f"#!/bin/sh\n{work}\n")

    def run_script(self, status=0, **variables):
        """Runs the script, and returns the values that it has given to Meson's option b_pgo, and its output. No member and
        no data may remain."""
        self.calls.write_text("")
        done = subprocess.run([sys.executable, self.tree / "scripts/profile-build", self.build], text=True,
                              env={"PATH": f"{self.tree}/bin:{os.environ['PATH']}", "ETCD_NAME": "mine", **variables},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertEqual(list(self.build.glob("profile-data-*")), [])
        for path in self.build.glob("*.pids"):
            self.assertEqual([pid for pid in path.read_text().split() if Path(f"/proc/{pid}").exists()], [])
            path.unlink()
        return self.calls.read_text().split(), done.stdout

    def test_a_profile_lasts_until_sources_or_compiler_change(self):
        self.assertEqual(self.run_script()[0], ["generate", "use"])
        self.assertTrue((self.build / "decree.gcda").exists())
        self.assertEqual(self.run_script(), (["use"], ""))
        self.assertEqual(self.run_script(PGO="no"), (["off"], ""))
        self.write("build/old.gcda", "")
        self.write("src/base/bytes.c", "int two;")
        self.assertEqual(self.run_script()[0], ["generate", "use"])
        self.assertFalse((self.build / "old.gcda").exists())
        self.stand_in("bin/cc", "echo 'gcc version 16.2.0 (Debian)' >&2")
        self.assertEqual(self.run_script()[0], ["generate", "use"])

    def test_each_failure_gives_an_ordinary_build_and_its_reason(self):
        failures = [("build/bench/kube_load", "exit 1", "the load has failed; see /"),
                    ("build/decree", "exit 1", "a member did not start; see /"),
                    ("bin/ninja", "exit 1", "the build that counts has failed"),
                    ("bin/cc", "echo 'Debian clang version 22.1.8' >&2", "that needs gcc")]
        for name, work, reason in failures:
            self.stand_in(name, work)
            modes, output = self.run_script()
            self.assertEqual(modes[-1], "off")
            self.assertIn("without a profile, because " + reason, output)

    def test_a_member_that_does_not_stop_in_good_order_has_no_counts(self):
        self.stand_in("build/decree", "echo ready; exit 1")
        modes, output = self.run_script()
        self.assertEqual(modes, ["generate", "off"])
        self.assertIn("a member has failed", output)

    def test_a_program_for_another_machine_and_a_build_without_one(self):
        self.write("build/decree", "no program")
        self.assertIn("because the cluster could not run", self.run_script()[1])
        self.write("build/meson-info/intro-targets.json", json.dumps([{"name": "decree", "type": "shared library"}]))
        self.assertEqual(self.run_script()[0], ["off"])

    def test_an_interrupt_does_not_leave_the_build_that_counts(self):
        self.stand_in("build/bench/kube_load", "kill -INT $PPID")
        self.assertEqual(self.run_script(status=130)[0], ["generate", "off"])

    def test_a_wrong_variable_is_refused(self):
        self.assertEqual(self.run_script(status=64, PGO="off"), ([], "profile-build: PGO is yes or no, not 'off'\n"))

    def test_a_folder_that_meson_has_not_set_up_is_refused(self):
        self.build = self.tree / "src"
        modes, said = self.run_script(status=64)
        self.assertEqual(modes, [])
        self.assertIn("is no build folder", said)


if __name__ == "__main__":
    unittest.main()

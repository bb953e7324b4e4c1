# SPDX-License-Identifier: MIT
"""test_install.py SOURCES -- what `make install` and `make deb` do about pages and profile, with stand-ins for the tools."""
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SOURCES = Path(sys.argv.pop(1))
REAL = ["Makefile", "scripts/build-pages", "scripts/make-deb", "web/ui/install-modules", "web/ui/package-lock.json"]
# Each stand-in logs its call, does its work, and then fails if the call begins with $FAILS.
STAND_INS = {
    "scripts/install-deps": "",
    "scripts/installed": "",
    "scripts/profile-build": "",
    "web/ui/build": 'mkdir -p "$1/lab"',
    "bin/node": "echo v26.0.0",
    "bin/npm": "mkdir -p node_modules/half",
    "bin/ninja": "",
    "bin/meson": '[ "$1" != setup ] || { mkdir -p "$2"; touch "$2/build.ninja"; }',
    "bin/dpkg-buildpackage": 'echo "pages $DECREE_PAGES" >>"$CALLS"\n'
                             "for name in decree libdecree1 libdecree-dev python3-decree; do touch ../${name}_1.deb; done",
    "build/decree": "",
    "build/build.ninja": "",
}
OWNER = 12345


class InstallTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(tempfile.mkdtemp()).resolve()
        self.addCleanup(shutil.rmtree, self.folder)
        self.tree = self.folder / "tree"
        for name in [*REAL, *STAND_INS, "debian/control"]:
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / "debian/control").touch()
        for name in REAL:
            shutil.copy(SOURCES / name, self.tree / name)
        for name, work in STAND_INS.items():
            (self.tree / name).write_text(f'#!/bin/sh\ncall="{Path(name).name} $*"\necho "$call" >>"$CALLS"\n{work}\n'
                                          'case $call in "$FAILS"*) exit 1 ;; esac\n')
            (self.tree / name).chmod(0o755)
        # make-deb puts /usr/bin first in PATH, which would hide the stand-ins.
        script = self.tree / "scripts/make-deb"
        self.assertIn('PATH="/usr/bin:$PATH"', script.read_text())
        script.write_text(script.read_text().replace('PATH="/usr/bin:$PATH"', ""))
        if os.getuid() == 0:
            subprocess.run(["chown", "-R", str(OWNER), self.tree], check=True)

    def make(self, *words, fails="nothing", succeeds=True):
        """Runs make. Returns the calls of the tools, and the last lines of the output."""
        calls = self.folder / "calls"
        calls.write_text("")
        environment = {"PATH": f"{self.tree}/bin:{os.environ['PATH']}", "CALLS": str(calls), "FAILS": fails}
        done = subprocess.run(["make", *words, f"PREFIX={self.folder}/prefix"], cwd=self.tree, env=environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode == 0, succeeds, done.stdout)
        owner = self.tree.stat().st_uid
        self.assertEqual([path for path in self.tree.rglob("*") if path.lstat().st_uid != owner], [])
        return calls.read_text(), "\n".join(done.stdout.splitlines()[-3:])

    def test_the_pages_are_included(self):
        options = {"install": f"-Dpages={self.tree}/build-install/web/ui", "deb": f"pages {self.tree}/build-deb/ui"}
        for target, given in options.items():
            self.make(target, fails="npm")
            calls, end = self.make(target)
            self.assertIn(given + "\n", calls)
            self.assertNotIn("left out", end)

    def test_a_failure_leaves_them_out_and_says_why(self):
        reasons = {"npm": "Node.js 26 is missing, or npm", "install-deps lab": "clang", "build": "their build"}
        for tool, reason in reasons.items():
            calls, end = self.make("install", fails=tool)
            self.assertRegex(calls, "(?s)-Dpages=none\n.*meson install")
            self.assertIn("left out, because " + reason, end)
        calls, end = self.make("deb", fails="npm")
        self.assertIn("pages none\n", calls)
        self.assertNotIn("install-deps lab", calls)
        self.assertIn("left out, because Node.js 26 is missing, or npm", end)

    def test_an_old_node_is_named_before_anything_is_fetched(self):
        (self.tree / "bin/node").write_text("#!/bin/sh\necho v24.9.0\n")
        calls, end = self.make("lab", succeeds=False)
        self.assertNotIn("npm", calls)
        self.assertRegex(end, "Node.js 26 or later with npm, but PATH has Node.js v24.9.0.*static program")

    def test_pages_yes_insists(self):
        for target in ("install", "deb"):
            calls, end = self.make(target, "PAGES=yes", fails="npm", succeeds=False)
            self.assertNotRegex(calls, "meson install|dpkg-buildpackage")
            self.assertIn("PAGES=no goes on", end)
        self.assertIn("auto, yes or no", self.make("install", "PAGES=off", succeeds=False)[1])

    def test_nothing_is_fetched_unless_the_pages_are_wanted(self):
        for words in (["install", "PAGES=no"], ["deb", "PAGES=no"], ["install", "MESON_OPTIONS=-Dprogram=disabled"], ["demo"]):
            self.assertNotRegex(self.make(*words)[0], "npm|install-deps.* (node|lab)|-Dpages=[^n]")

    def test_an_installation_needs_no_profile_and_no_optimising_link(self):
        calls = self.make("install")[0]
        self.assertIn("ninja -C build-install installed\n", calls)
        self.assertNotRegex(calls, "profile-build|b_lto")

    def test_a_failed_build_leaves_no_files_of_root(self):
        self.make("install", fails="ninja -C build-install installed", succeeds=False)


if __name__ == "__main__":
    unittest.main()

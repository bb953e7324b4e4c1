# SPDX-License-Identifier: MIT
"""director.py -- starts outside/play.py, which boots the guest as a node of Kubernetes and plays scenes with it."""
import os
import subprocess
import tempfile

from machine import OWN_PROCESSES, SOURCES, Boot

TESTS = SOURCES / "tests"
PYTHON = "/usr/bin/python3"  # It has the modules of Debian's packages.


class Director(Boot):
    def __init__(self, system, scratch, package, names):
        """If a preparation fails, it prints the cause, and play.py then names what is missing."""
        subprocess.run([TESTS / "clients/kubernetes_fetch", system / "kubernetes"], stdout=subprocess.DEVNULL)
        subprocess.run([TESTS / "guest/make-images", system, package])
        folder = tempfile.mkdtemp(dir=scratch)
        subprocess.run(["dpkg-deb", "--extract", package, f"{folder}/package"], check=True)
        variables = {"DECREE": f"{folder}/package/usr/bin/decree", "DECREE_SOURCE": SOURCES, "PYTHONDONTWRITEBYTECODE": "1",
                     "DECREE_TEST_KUBERNETES": os.environ.get("DECREE_TEST_KUBERNETES") or system / "kubernetes/bin",
                     "PYTHONPATH": f"{TESTS}/guest:{TESTS}/clients:{TESTS}/e2e", "PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
        self.console = system / "outside.log"
        from_scenes, to_host = os.pipe()
        with open(self.console, "wb") as console:
            process = subprocess.Popen([*OWN_PROCESSES, "--mount-proc", PYTHON, TESTS / "e2e/sandbox.py", "-u",
                                        TESTS / "guest/outside/play.py", system, folder, package, *names],
                                       env=variables, stdin=subprocess.DEVNULL, stdout=to_host, stderr=console)
        os.close(to_host)
        super().__init__(process, from_scenes)

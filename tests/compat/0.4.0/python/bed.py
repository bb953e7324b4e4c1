# SPDX-License-Identifier: MIT
"""bed.py -- a machine for the tests, and programs in processes of their own."""
import os
import subprocess
import sys
import textwrap

import decree

SOURCE = os.environ["DECREE_SOURCE"]
NAMES = ["a", "b", "c"]
QUICK = dict(heartbeat=0.02, election_timeout=0.2)
WAIT = 60
LARGE_ONE = b"1".ljust(300_000)
# Since version 3.12, Python warns of a fork in a process with threads. This hides that warning; others still fail a test.
FORKS_WITH_THREADS = dict(PYTHONWARNINGS="ignore:This process:DeprecationWarning")


class Counter:
    """A state machine that adds up its commands. Its saved state is so large that the library fetches it in several pieces."""

    def __init__(self):
        self.value = self.loads = 0

    def apply(self, command):
        if command == b"no":
            raise decree.Rejected("no")
        self.value += int(command)
        return self.value

    def deliver(self, origin, message):
        self.apply(message)

    def save(self):
        return b"%1500000d" % self.value

    def load(self, state):
        assert len(state) == 1_500_000
        self.value = int(state)
        self.loads += 1


def value_of(node):
    return node.read(lambda counter: counter.value, timeout=WAIT)


def fill_until_saved(send, *folders):
    """Sends large commands until each folder has a checkpoint. Returns the number of commands."""
    for count in range(1, 1000):
        send(LARGE_ONE, timeout=WAIT)
        if all(any(folder.glob("*.checkpoint")) for folder in folders):
            return count
    raise AssertionError("no state was saved")


def run_python(program, **environment):
    """Runs a program, and returns what it prints. It must succeed, and print nothing to standard error."""
    done = subprocess.run([sys.executable, "-S", "-c", textwrap.dedent(program)], capture_output=True, text=True, timeout=WAIT,
                          env={**os.environ, "PYTHONMALLOC": "debug", **environment})
    assert (done.returncode, done.stderr) == (0, ""), done
    return done.stdout

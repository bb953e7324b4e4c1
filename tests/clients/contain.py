# SPDX-License-Identifier: MIT
"""contain.py ARGUMENT... -- runs Python with these arguments in a space of processes of its own.

Patroni and PostgreSQL leave their parents, so that a test which is killed could not end them. When the first process of
such a space ends, or the program that made it, the kernel kills all that is left in it.
"""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from needs import unshare_or_skip

INSIDE = "DECREE_TEST_CONTAINED"
SPACE = ["--pid", "--mount", "--fork", "--kill-child", "--mount-proc"]


def first_process(arguments):
    """Waits for all whose parents are gone, as the first process has to, until its own child ends."""
    child = subprocess.Popen([sys.executable, *arguments])
    while True:
        pid, status = os.wait()
        if pid == child.pid:
            return os.waitstatus_to_exitcode(status)


if __name__ == "__main__":
    if INSIDE not in os.environ:
        command = unshare_or_skip(SPACE, "--map-current-user")  # PostgreSQL refuses to be root.
        os.execvpe(command[0], [*command, sys.executable, *sys.argv], dict(os.environ, **{INSIDE: "1"}))
    sys.exit(first_process(sys.argv[1:]))

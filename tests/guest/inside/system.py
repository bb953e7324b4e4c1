# SPDX-License-Identifier: MIT
"""system.py -- commands and control groups of the guest."""
import pathlib
import subprocess

MIB = 1 << 20


def run(*words):
    """Returns the output of a command that must succeed."""
    words = [str(word) for word in words]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert done.returncode == 0, f"`{' '.join(words)}` has ended with {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


class Group:
    """A slice of systemd with these limits. A command runs in it if it begins with `prefix`."""

    def __init__(self, name, **limits):
        self.unit = f"{name}.slice"
        self.folder = pathlib.Path("/sys/fs/cgroup", self.unit)
        self.prefix = ["systemd-run", "--quiet", "--scope", "--slice", self.unit]
        run("systemctl", "start", self.unit)
        self.limit(MemoryAccounting="yes", **limits)

    def limit(self, **limits):
        run("systemctl", "set-property", "--runtime", self.unit, *(f"{name}={value}" for name, value in limits.items()))

    def counter(self, file, name):
        return int(dict(line.split() for line in (self.folder / file).read_text().splitlines())[name])

    def drop_cache(self):
        """Unlike the kernel's drop_caches, this also drops the pages that a process has mapped."""
        try:
            (self.folder / "memory.reclaim").write_text("2G")
        except BlockingIOError:  # The group has less to give than was asked.
            pass

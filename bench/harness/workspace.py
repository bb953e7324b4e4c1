# SPDX-License-Identifier: MIT
"""A folder and a group of processes that end together, however the benchmark ends.

Every process starts in one process group. A keeper, in a session of its own, reads a pipe from the benchmark. When the pipe
closes, which it also does after SIGKILL, the keeper kills the group and deletes the folder.
"""
import os
import subprocess
import tempfile
from typing import Any

# This script kills the process group and deletes the folder. It tries the deletion several times, because a process that was
# just killed may still create a file.
KEEPER = """trap '' HUP INT TERM; read -r _; kill -KILL "-$1"
for _ in 1 2 3 4 5; do rm -rf -- "$2" && exit; sleep 1; done; exit 1"""
TIMEOUT_S = 300


class Failure(Exception):
    """A case cannot be measured. The text names the reason."""


class Unsupported(Exception):
    """This machine does not permit a case. The text names the reason."""


class Workspace:
    def __init__(self, parent: str) -> None:
        self.folder = tempfile.mkdtemp(prefix="decree-bench-", dir=parent)
        # This idle process keeps the process group alive until the keeper script kills it, so the group's id is not reused.
        self.anchor = subprocess.Popen(["sleep", "86400"], process_group=0, text=True)
        self.keeper = subprocess.Popen(["sh", "-c", KEEPER, "keeper", str(self.anchor.pid), self.folder],
                                       stdin=subprocess.PIPE, start_new_session=True)
        self.processes: list[subprocess.Popen[str]] = []
        # The servers get a cleaned environment. Both would read some variables as flags, and etcd would send the traffic
        # between its members to a proxy.
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith("ETCD_") and not name.lower().endswith("_proxy")}

    def new_folder(self) -> str:
        return tempfile.mkdtemp(dir=self.folder)

    def spawn(self, *command: object, **streams: Any) -> "subprocess.Popen[str]":
        streams.setdefault("stdin", subprocess.DEVNULL)
        process = subprocess.Popen([str(word) for word in command], process_group=self.anchor.pid, env=self.environment,
                                   text=True, **streams)
        self.processes.append(process)
        return process

    def talk_to(self, *command: object) -> "subprocess.Popen[str]":
        return self.spawn(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def output(self, *command: object, timeout_s: float = TIMEOUT_S) -> str:
        return finish(self.talk_to(*command), timeout_s)

    def close(self) -> None:
        self.keeper.communicate()
        for process in (self.anchor, *self.processes):
            process.kill()  # in case somebody has killed the keeper
            process.wait()


def finish(process: "subprocess.Popen[str]", timeout_s: float = TIMEOUT_S) -> str:
    """Closes the input of a process from talk_to(), and returns the rest of its output. Fails unless it exits with 0."""
    assert isinstance(process.args, list)
    command = " ".join(process.args)
    try:
        out, errors = process.communicate(timeout=timeout_s)
    except subprocess.TimeoutExpired:
        raise Failure(f"{command} has not ended after {timeout_s:.0f} s") from None
    if process.returncode != 0:
        raise Failure(f"{command} exited with {process.returncode}: {(errors or out).strip()[-500:]}")
    return out


def wait_ready(process: "subprocess.Popen[str]") -> None:
    """Waits until a process from talk_to() has printed "ready 1"."""
    assert process.stdout is not None
    if process.stdout.readline() != "ready 1\n":
        finish(process)
        raise Failure(f"{process.args!r} ended before it was ready")

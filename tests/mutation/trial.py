# SPDX-License-Identifier: MIT
"""Runs one test with some changes switched on, and removes all that the broken program leaves behind."""
import contextlib
import os
import signal
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from search import Outcome

# switches.h has these numbers too.
ON, MET, BOARD_BYTES = 1, 2, 65536

# A change can make a program allocate or write without end. No test needs 8 GiB of either.
LIMITS = ["prlimit", "--core=0", f"--data={8 << 30}:", f"--fsize={8 << 30}:"]


@dataclass(frozen=True)
class Test:
    name: str
    command: list[str]
    folder: Path
    variables: dict[str, str]
    targets: list[str]
    seconds_max: float


def end_processes(group: int, board: Path) -> None:
    """Kills the processes of a test. Some servers have left its group, but their environment still names its board."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, signal.SIGKILL)
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if b"MUTATION_BOARD=" + bytes(board) in Path("/proc", name, "environ").read_bytes().split(b"\0"):
                os.kill(int(name), signal.SIGKILL)


def run_test(test: Test, seconds_max: float, numbers: set[int]) -> Outcome:
    # The name is short, because the tests' sockets lie below it. Some tests run programs as another user.
    with tempfile.TemporaryDirectory(prefix="m", ignore_cleanup_errors=True) as folder:
        board = Path(folder, "board")
        switches = bytes(ON * (number in numbers) for number in range(max(numbers, default=0) + 1))
        board.write_bytes(switches.ljust(BOARD_BYTES, b"\0"))
        board.chmod(0o666)
        board.parent.chmod(0o1777)
        variables = {**os.environ, "TMPDIR": folder, "MALLOC_PERTURB_": "165", **test.variables,
                     "MUTATION_BOARD": str(board), "CMOCKA_TEST_ABORT": "1", "PYTEST_ADDOPTS": "-x"}
        begun = time.monotonic()
        with subprocess.Popen([*LIMITS, *test.command], cwd=test.folder, env=variables, start_new_session=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(seconds_max)
                is_late = process.returncode is None
            finally:
                end_processes(process.pid, board)
        met = {number for number, byte in enumerate(board.read_bytes().rstrip(b"\0")) if byte & MET}
        return Outcome(process.returncode == 0, met, time.monotonic() - begun, is_late)

# SPDX-License-Identifier: MIT
"""units.py -- the scenes with the units of the package: after which ends does systemd start a member again?"""
import contextlib
import fcntl
import os
import pathlib
import signal
import socket

from host import show
from members import SECONDS
from nodes import DECREE
from system import run
from wait import wait_until

SWITCH = "/usr/share/decree/etcd-unit"


def state_of(unit):
    lines = run("systemctl", "show", "--property=SubState,ExecMainStatus,MainPID,NRestarts", unit).splitlines()
    return dict(line.split("=") for line in lines)


def wait_for(unit, what, **wanted):
    wait_until(lambda: wanted.items() <= state_of(unit).items(), SECONDS, f"{unit}.service {what}", pause=0.2)


def data_file(unit, name):
    return next(pathlib.Path("/var/lib", unit).rglob(name))


@contextlib.contextmanager
def replaced(path, contents):
    before = path.read_bytes()
    path.write_bytes(contents)
    yield
    path.write_bytes(before)


@contextlib.contextmanager
def stand_in(unit):
    """No scene can bring about status 71 reliably, because a member first refuses writes. So a script ends with it."""
    program = pathlib.Path(DECREE)
    program.rename("/usr/bin/decree.real")
    program.write_text("#!/bin/sh\nexit 71\n")
    program.chmod(0o755)
    yield
    os.rename("/usr/bin/decree.real", program)


def busy_port(unit):
    return socket.create_server(("127.0.0.1", 2379))


@contextlib.contextmanager
def locked_directory(unit):
    with open(data_file(unit, "lock"), "r+b") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        fcntl.lockf(file, fcntl.LOCK_EX)
        yield


def wrong_option(unit):
    return replaced(pathlib.Path("/etc/default", unit), b"DAEMON_ARGS=--no-such-option\n")


def damaged_identity(unit):
    return replaced(data_file(unit, "identity"), b"damaged")


def check_return(unit, after):
    wait_for(unit, f"starts again after {after}", SubState="running")
    assert run(DECREE, "get", "city", "--print-value-only", f"--timeout={SECONDS}s") == "Paris", f"{after} has lost the data"
    show(f"After {after}, systemd starts the member again.")


def stop(unit):
    run("systemctl", "stop", unit)
    run("systemctl", "reset-failed")


def check_ends(unit):
    run(DECREE, "put", "city", "Paris", f"--timeout={SECONDS}s")
    os.kill(int(state_of(unit)["MainPID"]), signal.SIGKILL)
    wait_for(unit, "starts again after SIGKILL", NRestarts="1")
    check_return(unit, "SIGKILL")
    for status, cause in (71, stand_in), (74, busy_port), (75, locked_directory):
        stop(unit)
        with cause(unit):
            run("systemctl", "start", "--no-block", unit)
            wait_for(unit, f"ends with {status}, and waits for its restart", SubState="auto-restart", ExecMainStatus=str(status))
        check_return(unit, f"status {status} ({cause.__name__.replace('_', ' ')})")
    for status, cause in (64, wrong_option), (78, damaged_identity):
        stop(unit)
        with cause(unit):
            run("systemctl", "start", "--no-block", unit)
            wait_for(unit, f"ends with {status}", SubState="failed", ExecMainStatus=str(status))
            assert state_of(unit)["NRestarts"] == "0", f"systemd has retried after status {status}"
        show(f"After status {status} ({cause.__name__.replace('_', ' ')}), it does not.")
    run("systemctl", "start", unit)
    os.kill(int(state_of(unit)["MainPID"]), signal.SIGTERM)
    wait_for(unit, "stays stopped after status 0", SubState="dead", ExecMainStatus="0")
    show("After status 0 (SIGTERM), it does not.")


def restarts(unit):
    try:
        if unit == "etcd":
            run(SWITCH, "on")
        else:
            run("systemctl", "start", unit)
        check_ends(unit)
    except Exception:
        show(run("journalctl", "--no-pager", "--output=cat", "--lines=25", "--unit", unit))
        raise

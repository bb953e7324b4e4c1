# SPDX-License-Identifier: MIT
"""needs.py -- what a test needs of the machine. needs.h is the same for C.

A case that calls need_...() is skipped at once if the machine lacks the thing, and scripts/test-results lists the reason.
"""
import os
import resource
import socket
import subprocess
import sys
import unittest

IN_SANDBOX = "DECREE_TEST_SANDBOX"
EXIT_SKIPPED = 77


def has_ipv6():
    """Returns True if ::1 can be used. A kernel may have IPv6 and still give the loopback interface no address."""
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


def need_ipv6():
    if not has_ipv6():
        raise unittest.SkipTest("this machine has no IPv6 address ::1")


def need_descriptors(count):
    """Lets this process open so many more files. A user's shell usually allows only 1,024 until a program asks for more."""
    allowed, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = count + 256
    if most < wanted:
        raise unittest.SkipTest(f"this test needs {wanted} open files, and `ulimit -Hn` is {most}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(allowed, wanted), most))


def need_sandbox():
    """Skips the test unless it runs under sandbox.py. Elsewhere a fixed port may belong to a real cluster, and a mount
    would change the machine."""
    if IN_SANDBOX not in os.environ:
        raise unittest.SkipTest("this test needs ports and mounts of its own; run it under tests/e2e/sandbox.py")


def need_preload(variable):
    """Returns the library that this variable names, as a value for LD_PRELOAD. The static program would ignore it."""
    if b"INTERP" not in subprocess.check_output(["readelf", "--program-headers", os.environ["DECREE"]]):
        raise unittest.SkipTest("this test injects its fault with LD_PRELOAD, and the program is static")
    return os.environ[variable]


def unshare_or_skip(flags, user_flag):
    """Returns the command that makes these namespaces, or else ends the whole test as skipped.

    Without the right to make them, it tries again inside a new user namespace, which `user_flag` asks for.
    """
    for command in (["unshare", *flags], ["unshare", user_flag, *flags]):
        trial = subprocess.run([*command, "true"], capture_output=True, text=True, check=False)
        if trial.returncode == 0:
            return command
    print(f"SKIPPED: this system permits no namespaces: {trial.stderr.strip()}")
    sys.exit(EXIT_SKIPPED)


def forget_other_servers():
    """Removes the user's variables that would lead the clients of a test to a proxy or to a real cluster."""
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("ETCD_", "ETCDCTL_")) or name == "DECREE_ENDPOINTS":
            del os.environ[name]

# SPDX-License-Identifier: MIT
"""sandbox.py ARGUMENT... -- runs Python with these arguments where it may mount file systems and has all ports to itself.

That is a mount and a network namespace of its own; for a user who is not root, in a user namespace too. Where the
system permits none of this, the test is reported as skipped, with the reason.

Names have the same meaning on every machine: /etc/hosts has only localhost, and the name server is at 127.0.0.1, where a test
may start one.
"""
import fcntl
import os
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from needs import IN_SANDBOX, unshare_or_skip

SIOCSIFFLAGS, IFF_UP = 0x8914, 1
ETC = {"hosts": "127.0.0.1 localhost\n", "resolv.conf": "nameserver 127.0.0.1\n", "nsswitch.conf": "hosts: files dns\n"}


def enter(arguments):
    command = unshare_or_skip(["--mount", "--net"], "--map-root-user")
    if os.geteuid() != 0:  # Inside, the user counts as root, and must not use the real root's temporary folders.
        os.environ["TMPDIR"] = os.path.join(tempfile.gettempdir(), f"decree-test-{os.geteuid()}")
        os.makedirs(os.environ["TMPDIR"], 0o700, exist_ok=True)
    os.execvpe(command[0], [*command, sys.executable, __file__, *arguments], dict(os.environ, **{IN_SANDBOX: "1"}))


def raise_loopback():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as handle:
        fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sh14x", b"lo", IFF_UP))


def mount(*words):
    subprocess.run(["mount", *words], check=True)


def replace_etc(folder):
    """The folder takes the place of /etc, with links for all that it lacks."""
    (folder / ".machine").mkdir()
    mount("--rbind", "/etc", folder / ".machine")
    for path in Path("/etc").iterdir():
        if not os.path.lexists(folder / path.name):
            (folder / path.name).symlink_to(path.readlink() if path.is_symlink() else f".machine/{path.name}")
    mount("--rbind", folder, "/etc")


def set_names():
    """The files are in a file system of their own, which lasts as long as the namespace and leaves nothing behind."""
    folder = Path(tempfile.mkdtemp())
    mount("-t", "tmpfs", "-o", "mode=755", "tmpfs", folder)
    for name, text in ETC.items():
        (folder / name).write_text(text)
    if all(Path("/etc", name).exists() for name in ETC):  # Only a file that exists can be covered.
        for name in ETC:
            mount("--bind", folder / name, Path("/etc", name))
    else:
        replace_etc(folder)
    subprocess.run(["umount", "--lazy", folder], check=True)
    folder.rmdir()


if __name__ == "__main__":
    if IN_SANDBOX not in os.environ:
        enter(sys.argv[1:])
    raise_loopback()
    set_names()
    os.execv(sys.executable, [sys.executable, *sys.argv[1:]])

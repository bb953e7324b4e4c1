# SPDX-License-Identifier: MIT
"""missing_clients.py -- a test whose client is not installed is skipped, and the reason names the Debian package."""
import errno
import os
import re
import shutil

PACKAGES = {"curl": "curl", "etcd": "etcd-server", "etcd3gw": "python3-etcd3gw", "etcdctl": "etcd-client", "fish": "fish",
            "promtool": "prometheus", "rclone": "rclone", "rsync": "rsync", "zsh": "zsh"}


def skip_without_client(item, call, report):
    """Turns the report of a test that failed because it could not start or import one of these clients into a skip."""
    error = call.excinfo and call.excinfo.value
    name = {FileNotFoundError: "filename", ModuleNotFoundError: "name"}.get(type(error))
    client = name and getattr(error, name)
    if client in PACKAGES:
        report.outcome = "skipped"
        report.longrepr = (str(item.path), item.location[1], f"{client} is not installed ({PACKAGES[client]})")


def require_clients_of(script):
    """Fails, as the start of the program would, if a shell script needs a client that is not installed."""
    for name in PACKAGES:
        if re.search(rf"^{name} ", script, re.MULTILINE) and not shutil.which(name):
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), name)

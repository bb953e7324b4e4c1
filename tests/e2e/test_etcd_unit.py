# SPDX-License-Identifier: MIT
"""test_etcd_unit.py -- etcd-unit keeps the data from a purge of etcd's package. Runs in sandbox.py.

The system's folders are covered by empty ones, and systemctl is a stand-in. tests/packages/use has a booted system.
"""
import contextlib
import os
import shutil
import subprocess
from pathlib import Path

import pytest

pytestmark = pytest.mark.usefixtures("sandbox")

HOME, SHELTER = Path("/var/lib/etcd"), Path("/var/lib/decree-etcd")
DROP_IN = Path("/etc/systemd/system/etcd.service.d/decree.conf")
SYSTEMCTL = """#!/bin/sh
case "$*" in
*LoadState*) echo loaded ;;
*MainPID*) cat /run/pid ;;
start*) echo 7 >/run/pid ;;
stop*) echo 0 >/run/pid ;;
esac
"""


@contextlib.contextmanager
def covered(folder):
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", folder], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)


@pytest.fixture
def switch(sandbox, tmp_path):
    packaging = Path(os.environ["DECREE_SOURCE"], "packaging")
    shutil.copy(packaging / "etcd-unit", tmp_path)
    shutil.copy(packaging / "etcd-drop-in.conf.in", tmp_path / "etcd-drop-in.conf")
    for name, text in ("systemctl", SYSTEMCTL), ("dpkg-query", "#!/bin/sh\n"):
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    with covered("/var/lib"), covered("/etc/systemd"), covered("/run"):
        os.makedirs("/run/systemd/system")
        Path("/run/pid").write_text("0\n")
        HOME.mkdir()
        yield lambda word: subprocess.run([tmp_path / "etcd-unit", word], capture_output=True, text=True, timeout=60, check=False,
                                          env=dict(os.environ, PATH=f"{tmp_path}:{os.environ['PATH']}"))


def purge():
    subprocess.run(["rm", "-rf", HOME], check=True)


@pytest.mark.parametrize("was_on", [False, True])
def test_a_purge_deletes_only_a_link(switch, was_on):
    (HOME / "data").write_text("Paris")
    if was_on:
        DROP_IN.parent.mkdir(parents=True)
        DROP_IN.touch()
        Path("/run/pid").write_text("7\n")
    for word in "on", "on", "off", "on":
        assert switch(word).returncode == 0 and (HOME / "data").read_text() == "Paris"
        assert (Path("/run/pid").read_text() == "7\n") == (word == "on")
    assert f"AssertPathIsSymbolicLink={HOME}\n" in DROP_IN.read_text()
    purge()
    assert (SHELTER / "data").read_text() == "Paris"
    HOME.mkdir()
    refused = switch("on")
    assert refused.returncode == 1 and f"ln -s {SHELTER} {HOME}" in refused.stderr
    HOME.rmdir()
    HOME.symlink_to(SHELTER)
    assert switch("on").returncode == 0 and (HOME / "data").read_text() == "Paris"


def test_a_disk_must_be_mounted_elsewhere(switch):
    with covered(HOME):
        refused = switch("on")
    assert refused.returncode == 1 and not DROP_IN.exists()
    subprocess.run(refused.stderr.splitlines()[1].split("run: ")[1], shell=True, check=True)
    with covered(SHELTER):
        (HOME / "data").write_text("Paris")
        assert switch("on").returncode == 0
        purge()
        assert (SHELTER / "data").read_text() == "Paris"

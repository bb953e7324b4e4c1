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


@pytest.mark.parametrize("pid", ["5\n", "0\n"])
@pytest.mark.parametrize("has_disk", [False, True])
def test_an_upgrade_of_the_package_protects_the_data(switch, tmp_path, pid, has_disk):
    script = Path(os.environ["DECREE_SOURCE"], "debian/decree.postinst").read_text()
    script = script.replace("/usr/share/decree", str(tmp_path)).replace("/usr/sbin", str(tmp_path))
    (tmp_path / "deb-systemd-invoke").write_text("#!/bin/sh\necho $1 >>/run/invoked\n")
    (tmp_path / "deb-systemd-invoke").chmod(0o755)

    def upgrade():
        """Returns whether it asks for a restart of its own."""
        Path("/run/invoked").write_text("")
        subprocess.run(["sh", "-c", script, "postinst", "configure", "0.6.0"], timeout=60, check=True,
                       env=dict(os.environ, PATH=f"{tmp_path}:{os.environ['PATH']}"))
        return Path("/run/invoked").read_text() == "try-restart\n"

    Path("/run/pid").write_text(pid)
    assert not upgrade() and not HOME.is_symlink() and not DROP_IN.exists(), "etcd itself is left alone"
    DROP_IN.parent.mkdir(parents=True)
    DROP_IN.touch()
    if has_disk:
        with covered(HOME):
            assert upgrade() and Path("/run/pid").read_text() == pid
        return
    (HOME / "data").write_text("Paris")
    assert upgrade() == (pid == "0\n")
    assert Path("/run/pid").read_text() == ("0\n" if pid == "0\n" else "7\n")
    assert upgrade()
    purge()
    assert (SHELTER / "data").read_text() == "Paris"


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

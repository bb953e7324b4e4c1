# SPDX-License-Identifier: MIT
"""test_earlier.py -- members with the package of release 0.6.0 share a cluster with members that have this one."""
import json
import os
import subprocess
import sys
import zoneinfo

import pytest

from bed import NAMES, QUICK, SOURCE, WAIT
from ports import free_ports

RELEASE = "a994284b"


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    """Unpacks the package of release 0.6.0 from git, and returns its folder."""
    archive = subprocess.run(["git", "-C", SOURCE, "archive", RELEASE, "python/decree"], capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"commit {RELEASE} is missing; fetch the whole history: git fetch --unshallow")
    if "Europe/Berlin" not in zoneinfo.available_timezones():
        pytest.skip("the time zones are missing; install tzdata")
    folder = tmp_path_factory.mktemp("released")
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
    return folder / "python"


class Members:
    def __init__(self, released, folder):
        self.released, self.folder, self.processes = released, folder, {}
        self.cluster = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(3))}

    def start(self, names, is_released=False, **environment):
        for name in names:
            self.kill(name)
            options = dict(name=name, cluster=self.cluster, data_dir=str(self.folder / name), timeout=WAIT, journal_bytes=1 << 20)
            package = self.released if is_released else os.path.join(SOURCE, "python")
            with open(self.folder / f"{name}.log", "a") as log:
                self.processes[name] = subprocess.Popen(
                    [sys.executable, os.path.join(os.path.dirname(__file__), "diary.py"), json.dumps(options | QUICK)],
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                    env={**os.environ, "PYTHONPATH": str(package), **environment})

    def kill(self, name):
        if process := self.processes.pop(name, None):
            process.kill()
            process.communicate(timeout=WAIT)

    def ask(self, name, expression):
        print(expression, file=self.processes[name].stdin, flush=True)
        return self.processes[name].stdout.readline().strip()

    def do(self, name, expression):
        assert self.ask(name, expression) == "None"

    def expect(self, expression, answer):
        assert {name: self.ask(name, expression) for name in self.processes} == dict.fromkeys(self.processes, answer)

    def log(self, name):
        return (self.folder / f"{name}.log").read_text()


@pytest.fixture
def members(released, tmp_path):
    opened = Members(released, tmp_path)
    yield opened
    for name in NAMES:
        opened.kill(name)


def test_an_upgrade_of_the_package_and_the_way_back(members):
    members.start(NAMES, is_released=True)
    members.do("a", "diary.note(VALUES)")
    for is_released in False, True:
        for name in NAMES:
            members.start(name, is_released)
            members.do(name, "diary.book() or diary.node.save()")
            members.expect("repr(diary.entries[0]) == repr(VALUES)", "True")
    members.expect("diary.entries[1:]", str([10] * 6))
    assert not any("first values" in members.log(name) for name in NAMES)


def test_the_class_changes_together_with_the_package(members):
    members.start(NAMES, is_released=True)
    members.do("a", "diary.note(VALUES)")
    members.start("a", DIARY_FEE="1")
    for name in "aba":
        members.do(name, "diary.book()")
    members.expect("diary.entries[1:]", "[9, 10, 9]")


def test_the_notes_of_the_release_are_checked(members):
    members.cluster = {"a": members.cluster["a"]}
    members.start("a", is_released=True)
    members.do("a", "diary.note([VALUES, VALUES]) or diary.book() or close_unsaved()")
    members.start("a", DIARY_UNSEEN_FEE="1")
    assert members.processes["a"].wait(WAIT) == 1 and "another state" in members.log("a")
    members.start("a")
    members.expect("diary.entries[1:]", "[10]")
    assert "unchecked" not in members.log("a")

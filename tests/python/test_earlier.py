# SPDX-License-Identifier: MIT
"""test_earlier.py -- a cluster with the package of release 0.6.0 is upgraded to this one."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import zoneinfo

import pytest

from bed import NAMES, QUICK, SOURCE, WAIT
from ports import free_ports

RELEASE = "a994284b"


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    """Builds the wheel of release 0.6.0 from git, once for each build folder, and returns the folder with its files."""
    archive = subprocess.run(["git", "-C", SOURCE, "archive", RELEASE], capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"commit {RELEASE} is missing; fetch the whole history: git fetch --unshallow")
    if "Europe/Berlin" not in zoneinfo.available_timezones():
        pytest.skip("the time zones are missing; install tzdata")
    folder, source = pathlib.Path(os.environ["DECREE_BUILD"], f"python-{RELEASE}"), tmp_path_factory.mktemp("released")
    if not folder.exists():
        subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
        subprocess.run([sys.executable, "-c", "import pip_with_library; pip_with_library.build_wheel('.')"], cwd=source,
                       env={**os.environ, "PYTHONPATH": "python", "CFLAGS": "-O0"}, check=True)
        shutil.unpack_archive(*source.glob("*.whl"), source / "unpacked", "zip")
        shutil.move(source / "unpacked", folder)
    return folder


class Members:
    def __init__(self, released, folder):
        self.released, self.folder, self.processes = released, folder, {}
        self.cluster = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(3))}

    def start(self, names, is_released=False, program="diary.py", **environment):
        for name in names:
            self.kill(name)
            options = dict(name=name, cluster=self.cluster, data_dir=str(self.folder / name), timeout=WAIT, journal_bytes=1 << 20)
            package = self.released if is_released else os.path.join(SOURCE, "python")
            library = "" if is_released else os.environ["DECREE_LIBRARY"]  # The wheel has its own.
            with open(self.folder / f"{name}.log", "a") as log:
                self.processes[name] = subprocess.Popen(
                    [sys.executable, os.path.join(os.path.dirname(__file__), program), json.dumps(options | QUICK)],
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                    env={**os.environ, "PYTHONPATH": str(package), "DECREE_LIBRARY": library, **environment})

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


def test_calls_are_replayed_one_last_time(members):
    members.start(NAMES, is_released=True)
    members.do("a", "diary.note(VALUES) or diary.node.save()")
    members.do("b", "diary.book() or use_dict()")
    table = members.ask("c", "decree.Dict(diary).copy(), len(decree.Dict(diary, 'other'))")
    assert table == "({'a': 4, (1, b'k'): [Place(row=1, column=2), 3], 'b': 5}, 0)"
    for fee, entries in ("0", [10, 10]), ("1", [10, 10, 9]):
        for name in NAMES:
            members.kill(name)
        members.start(NAMES, DIARY_FEE=fee)
        members.do("c", "diary.book()")
        members.expect("repr(diary.entries[0]) == repr(VALUES), diary.entries[1:]", str((True, entries)))
        members.expect("decree.Dict(diary).copy(), len(decree.Dict(diary, 'other'))", table)
    members.start("a", is_released=True)
    assert members.processes["a"].wait(WAIT) == 1 and "VersionError" in members.log("a")


def test_a_session_waits_for_the_last_upgrade_and_ends_the_way_back(members):
    members.start(NAMES, is_released=True, program="adder.py")
    assert members.ask("a", "node.propose(b'1')") == "1"
    members.start("abc", program="adder.py")
    assert members.ask("c", "node.propose(b'1')") == "2"
    members.start("c", is_released=True, program="adder.py")  # No session was opened, so this works.
    assert members.ask("c", "node.propose(b'1')") == "3"
    assert members.ask("a", "node.open_session()") == members.ask("b", "node.open_session()") == "RefusedError"
    assert "upgrade_needed" in members.log("a") and "peer=c" in members.log("a")
    assert members.ask("a", "node.propose(b'1')") == "4"
    members.start("c", program="adder.py")
    session = int(members.ask("c", "node.open_session()"))
    members.expect(f"node.propose(b'1', request_id=({session}, 1))", "5")
    members.do("c", "node.close()")  # The others are a quorum, so c may not have stored the session yet.
    members.start("c", is_released=True, program="adder.py")
    assert members.processes["c"].wait(WAIT) == 1 and "VersionError" in members.log("c")


def test_a_journal_with_a_change_of_the_class(members):
    members.start(NAMES, is_released=True)
    members.do("a", "diary.book()")
    for name in NAMES:
        members.start(name, is_released=True, DIARY_FEE="1")
        members.do(name, "diary.book()")
        members.do("c", "diary.book()")
    members.start(NAMES, DIARY_FEE="1")
    members.expect("diary.entries", "[10, 9, 10, 9, 10, 9, 9]")


def test_a_class_that_changes_with_the_package_rewrites_no_call(members):
    members.cluster = {"a": members.cluster["a"]}
    members.start("a", is_released=True)
    members.do("a", "diary.note(VALUES) or diary.note(rare_values()) or use_dict() or diary.book()")
    members.start("a", DIARY_FEE="1")
    assert members.processes["a"].wait(WAIT) == 1 and "give another state than they did" in members.log("a")
    shutil.copytree(members.folder / "a", members.folder / "copy")
    members.start("a", is_released=True)
    members.do("a", "diary.entries.clear() or diary.close()")
    members.start("a", DIARY_FEE="1")
    members.expect("diary.book() or diary.entries[2:]", "[10, 9]")
    members.kill("a")
    shutil.rmtree(members.folder / "a")
    (members.folder / "copy").rename(members.folder / "a")
    members.start("a")
    members.expect("diary.entries[2:]", "[10]")


@pytest.mark.parametrize("last_call, is_refused", [("note(10)", False), ("book()", True)])
def test_calls_after_the_last_note(members, last_call, is_refused):
    members.cluster = {"a": members.cluster["a"]}
    members.start("a", is_released=True)
    members.do("a", f"diary.note(1) or setattr(decree._waiting.Budget, 'has_room', lambda _: False) or diary.{last_call}")
    members.start("a")
    if is_refused:
        assert members.processes["a"].wait(WAIT) == 1 and "include book" in members.log("a")
        (members.folder / "a/python.witness").unlink()
        members.start("a")
    members.expect("diary.entries", "[1, 10]")


def test_no_member_of_three_rewrites_a_call(members):
    members.start(NAMES, is_released=True)
    for name in NAMES * 2:
        members.do(name, "diary.book()")
    for name in NAMES:
        members.kill(name)
    members.start(NAMES, DIARY_FEE="1")
    assert "give another state than they did" in members.ask("a", "diary.entries")
    members.start(NAMES)
    members.expect("diary.entries", str([10] * 6))


def test_a_mix_is_refused_until_the_last_member_is_upgraded(members):
    members.start(NAMES, is_released=True)
    for name in NAMES:
        members.do(name, "diary.book()")
    members.start("a")
    assert "VersionError: the call has changed nothing, because the cluster still has" in members.ask("a", "diary.book()")
    members.do("b", "diary.book()")
    members.start("bc")
    members.expect("diary.entries", str([10] * 4))

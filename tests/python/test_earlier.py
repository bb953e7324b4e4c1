# SPDX-License-Identifier: MIT
"""test_earlier.py -- members with the package of release 0.3.0 share a cluster with members that have this one."""
import json
import os
import random
import subprocess
import sys
import zoneinfo

import pytest

from bed import NAMES, QUICK, SOURCE, WAIT
from decree._earlier import NoPlainForm, plain_value
from e2e.wait import wait_until
from ports import free_ports
from test_values import CODEC, new_key

RELEASE = "29becf36"
WITH_OFFSET, WITH_ZONE = "2026-10-27 12:00:00+02:00", "2026-10-27 12:00:00+01:00"  # a week after the diary's noon


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    """Unpacks the package of release 0.3.0 from git, and returns its folder."""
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
        self.released, self.folder, self.processes, self.environment = released, folder, {}, {}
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
                    env={**os.environ, "PYTHONPATH": str(package), **self.environment, **environment})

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


def test_plain_forms_are_those_of_the_release(released):
    program = "import sys; from decree._values import Codec\nfor line in sys.stdin.buffer: Codec().decode(line)"
    lines = []
    for seed in range(600):
        try:
            lines.append(plain_value(CODEC.encode([new_key(random.Random(seed), 0), -float("nan")])))
        except NoPlainForm as error:
            assert str(error) in ("timezone", "ZoneInfo")
    subprocess.run([sys.executable, "-c", program], input=b"\n".join(line for line in lines if b"class:Rights" not in line),
                   env={**os.environ, "PYTHONPATH": str(released)}, check=True)


@pytest.mark.parametrize("has_run_before", [True, False])
def test_zones_count_when_all_members_are_upgraded(members, has_run_before):
    def a_week_after_noon(name):
        members.do(name, "diary.note(NOON)")
        members.do(name, "table.update(when=[NOON], text='[\"class:decree.zone\",\"UTC\"]')")
        answer = members.ask(name, "diary.a_week_later()")
        members.expect("diary.a_week_later()", answer)
        members.expect("table['when'][0] + datetime.timedelta(days=7)", answer)
        members.expect("table['text']", '["class:decree.zone","UTC"]')
        return answer

    members.start(NAMES if has_run_before else "bc", is_released=True)
    assert not has_run_before or a_week_after_noon("a") == WITH_OFFSET
    members.start("a")
    assert a_week_after_noon("a") == WITH_OFFSET and "keeps only its offset" in members.log("a")
    assert "cannot read a ZoneInfo" in members.ask("a", "diary.note(BERLIN)")
    members.kill("c")  # c is down while b is upgraded, and comes back with the old release.
    members.start("b")
    assert a_week_after_noon("b") == WITH_OFFSET
    members.start("c", is_released=True)
    assert a_week_after_noon("b") == WITH_OFFSET
    members.start("c")
    wait_until(lambda: members.ask("a", "diary.node.machine.earlier_member()") == "None", WAIT, "a has heard c")
    members.kill("c")
    assert a_week_after_noon("a") == a_week_after_noon("b") == WITH_ZONE


def test_the_decimal_context_counts_when_all_members_are_upgraded(members):
    members.environment = {"DIARY_ROUNDING": "ROUND_HALF_UP"}
    members.start(NAMES, is_released=True)
    members.do("a", "diary.cents()")
    for name in "ab":
        members.start(name)
        members.do(name, "diary.cents()")
        members.expect("diary.last()", "0.12")
    members.start("c")
    wait_until(lambda: members.ask("c", "diary.cents() or diary.last()") == "0.13", WAIT, "the context counts")
    members.expect("diary.entries[:3] + diary.entries[-1:]", "['0.12', '0.12', '0.12', '0.13']")


def test_a_member_that_needs_a_state_waits_for_the_last_upgrade(members):
    members.start(NAMES, is_released=True)
    members.do("a", "diary.book()")
    members.start("a")
    members.do("a", "diary.book()")
    members.start("b", DIARY_FEE="1")
    wait_until(lambda: "c runs decree 0.3.0" in members.ask("b", "diary.with_timeout(0.2).last()"), WAIT, "b says why it waits")
    members.do("c", "diary.book()")
    members.start("c")
    members.do("b", "diary.book()")
    members.expect("diary.entries", "[10, 10, 10, 9]")


def test_a_member_that_is_behind_gets_no_state_that_it_cannot_read(members):
    members.start(NAMES, is_released=True)
    members.do("c", "diary.book()")
    members.kill("c")
    members.start("ab")
    members.do("a", "diary.note_in_berlin(NOON)")
    for _ in range(40):
        members.do("a", "diary.fill('x' * 300_000)")
    members.start("c", is_released=True)
    members.expect("diary.a_week_later()", WITH_ZONE)
    members.start("c")
    members.do("a", "diary.node.save()")


def test_zones_that_a_save_of_the_release_has_lost_are_no_difference(members):
    members.start(NAMES, is_released=True)
    members.do("a", "diary.note_in_berlin(NOON)")
    members.start("bc")  # b and c replay the call. They save no state while a still runs the old release.
    while not any((members.folder / "a").glob("*.checkpoint")):
        members.do("a", "diary.fill('x' * 300_000)")
    members.start("a")
    assert [members.ask(name, "diary.a_week_later()") for name in "ab"] == [WITH_OFFSET, WITH_ZONE]
    members.do("a", "diary.book()")
    assert len({members.ask(name, "diary.node.read(lambda machine: machine.contents())") for name in NAMES}) == 1


def test_the_way_back_stays_open(members):
    members.start(NAMES)
    members.do("a", "diary.book()")
    members.expect("diary.last() and diary.node.save()", "None")
    members.start("c", is_released=True)
    wait_until(lambda: "c runs" in members.ask("a", "diary.node.machine.earlier_member()"), WAIT, "a has heard c")
    members.do("a", "diary.note(NOON)")
    members.start("ab", is_released=True)
    members.expect("diary.entries[0], diary.a_week_later()", f"(10, '{WITH_OFFSET}')")

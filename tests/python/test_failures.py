# SPDX-License-Identifier: MIT
"""test_failures.py -- exceptions and forbidden calls in callbacks, and a disk that fails."""
import os
import threading

import pytest

import decree
from bed import NAMES, WAIT, Counter, fill_until_saved, run_python, value_of


class Fragile(Counter):
    def apply(self, command):
        if command == b"13":
            self.value = -1000
            raise SystemExit("half done")
        return super().apply(command)


class Unloadable(Counter):
    def load(self, state):
        raise KeyError("load")


def test_a_failed_member_stops_and_the_others_go_on(on_hub, caplog):
    a, b, c = (decree.Node(Fragile() if name == "c" else Counter(), name=name, **on_hub) for name in NAMES)
    assert (a.propose(b"13"), b.propose(b"1")) == (13, 14)
    for call in (lambda: value_of(c), c.wait_closed, c.status):
        with pytest.raises(decree.MachineError, match="half done") as caught:
            call()
        assert isinstance(caught.value.__cause__, SystemExit)
    assert "SystemExit: half done" in caplog.text


def test_a_failed_machine_is_left_alone_and_can_be_mended(tmp_path):
    """The commands come from the node's thread, so that they are decided together and fill the journal."""
    node = decree.Node(Fragile(), data_dir=tmp_path, without_digest=True, journal_bytes=1 << 20)
    futures = node.read(lambda _: [node.propose_async(command) for command in (b"13", b"1".ljust(1_500_000))])
    assert [type(future.exception(WAIT)) for future in futures] == [decree.MachineError] * 2
    with pytest.raises(decree.MachineError):
        node.close()
    node.close()
    assert node.machine.value == -1000
    assert node._adapter._save_begin(0) is None
    with (pytest.raises(decree.MachineError, match="half done"),
          decree.Node(Fragile(), data_dir=tmp_path, without_digest=True) as node):
        value_of(node)
    with decree.Node(Counter(), data_dir=tmp_path, without_digest=True) as node:
        assert value_of(node) == 14


@pytest.mark.parametrize("save, words", [(lambda: 1 / 0, "ZeroDivisionError"), (lambda: "1", "result of save must be bytes")])
def test_save_fails(save, words, tmp_path):
    machine = Counter()
    machine.save = save
    with (decree.Node(machine, data_dir=tmp_path, without_digest=True, journal_bytes=1 << 20) as node,
          pytest.raises(decree.MachineError, match=words)):
        fill_until_saved(node.propose, tmp_path)
    assert not any(tmp_path.glob("*.checkpoint"))


def test_load_fails_at_the_start_and_in_a_transfer(on_hub, tmp_path):
    class Factory(Counter):
        @classmethod
        def load(cls, state):
            return cls()

    def start(machine, name, **more):
        return decree.Node(machine, name=name, data_dir=tmp_path / name, without_digest=True, journal_bytes=1 << 20, **on_hub,
                           **more)

    on_hub["cluster"] = "a"
    with start(Counter(), "a") as a:
        count = fill_until_saved(a.propose, tmp_path / "a")
    for machine, words in [(Unloadable(), "KeyError"), (Factory(), "its own machine")]:
        with pytest.raises(decree.MachineError, match=words):
            start(machine, "a")
    a = start(Counter(), "a")
    added = a.change(decree.Change.add("b", role=decree.Role.LEARNER))
    with pytest.raises(decree.MachineError, match="KeyError"):
        start(Unloadable(), "b", join_as=added).wait_closed(WAIT)
    b = start(Counter(), "b", join_as=added)
    assert value_of(b) == count and b.machine.loads > 0


def test_other_callbacks_fail():
    with pytest.raises(decree.MachineError, match="half done"), decree.Hub() as hub:
        broadcast = decree.Broadcast(Fragile(), hub=hub)
        broadcast.send_async(b"13").exception(WAIT)
    with pytest.raises(decree.MachineError, match="ZeroDivisionError"):
        decree.Log(on_members=lambda members: 1 / 0)


def test_a_callback_cannot_block(node):
    with decree.Hub() as hub, decree.Log(hub=hub) as other:
        for call in (node.close, node.wait_closed, lambda: node.propose(b"1"), lambda: node.propose_async(b"0").result(),
                     lambda: node.registers.get(b"k"), other.sync, lambda: next(other.follow()), hub.close, decree.Log):
            with pytest.raises(decree.MisuseError, match="a callback must not"):
                node.read(lambda _: call(), timeout=WAIT)
    assert node.read(lambda _: node.propose_async(b"1")).result(WAIT) == 1


def test_a_callback_that_the_close_cuts_short_is_no_failure():
    def deliver(origin, message):
        entered.set()
        while True:
            broadcast.status()

    entered = threading.Event()
    with decree.Broadcast(deliver) as broadcast:
        future = broadcast.send_async(b"")
        assert entered.wait(WAIT)
    assert isinstance(future.exception(0), decree.LostError)


def test_a_completion_calls_the_node_that_closes(on_hub):
    def again(future):
        with pytest.raises(decree.ClosedError):
            node.propose_async(b"1")
        refused.set()

    refused = threading.Event()
    with decree.Node(Counter(), **on_hub) as node:
        future = node.propose_async(b"1")
        future.add_done_callback(again)
    assert refused.is_set() and isinstance(future.exception(0), decree.LostError)


@pytest.mark.parametrize("opening, call", [
    ("Node(Machine(), without_digest=True, **options)", "propose"), ("Log(**options)", "append"),
    ("Broadcast(Machine(), **options)", "send")])
def test_a_failed_sync_ends_the_node_and_not_the_interpreter(opening, call, tmp_path):
    printed = run_python(f"""
        import decree, errno, logging, os, pathlib

        class Machine:
            def apply(self, command): pass
            def deliver(self, origin, message): pass

        logging.disable()
        options = dict(data_dir="{tmp_path}/data")
        with decree.{opening} as node:
            node.{call}(b"a")
            pathlib.Path(os.environ["DISK_TRIGGER"]).write_text(str(errno.ENODATA))
            try:
                node.{call}(b"b")
                print("acknowledged")
            except (decree.LostError, decree.EndedError):
                pass
            try:
                node.wait_closed()
            except decree.EndedError as error:
                print(error.fate.name, errno.errorcode[error.errno], os.strerror(error.errno) in str(error))
        """, LD_PRELOAD=os.environ["FAILING_DISK"], DISK_TRIGGER=str(tmp_path / "fail"))
    assert printed == "FAILED ENODATA True\n"

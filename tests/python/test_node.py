# SPDX-License-Identifier: MIT
"""test_node.py -- machines, broadcast, registers and members, on a hub."""
import asyncio
import concurrent.futures
import functools
import logging
import queue

import pytest

import decree
from bed import NAMES, WAIT, Counter, fill_until_saved, value_of
from decree import Change, Role, Version


def test_three_nodes(on_hub, caplog):
    caplog.set_level(logging.INFO)
    nodes = [decree.Node(Counter(), name=name, **on_hub) for name in NAMES]
    nodes[0].spin(250)
    with pytest.raises(decree.InvalidError, match="from 0 to 10000"):
        nodes[0].spin(10001)
    futures = [node.propose_async(b"1") for node in nodes * 50]
    assert sorted(future.result() for future in concurrent.futures.as_completed(futures, WAIT)) == list(range(1, 151))
    with pytest.raises(decree.Rejected, match="no"):
        nodes[1].propose(b"no")
    with pytest.raises(ZeroDivisionError):
        nodes[1].read(lambda counter: 1 / 0)
    assert [(node.id, value_of(node)) for node in nodes] == [(1, 150), (2, 150), (3, 150)]
    nodes[0].close()
    assert nodes[1].propose(b"1", timeout=WAIT) == 151
    assert nodes[1].status().decided >= 151
    assert ("decree", logging.INFO, "stopping node=a") in caplog.record_tuples


def test_a_repeated_request_gets_the_first_outcome(on_hub, tmp_path):
    def start():
        return [decree.Node(Counter(), name=name, data_dir=tmp_path / name, without_digest=True, sessions_max=1, **on_hub)
                for name in NAMES]

    nodes = start()
    session = nodes[0].open_session()
    for _ in range(2):
        assert [node.propose(b"5", request_id=(session, 1)) for node in nodes] == [5] * 3
        for node in nodes:
            with pytest.raises(decree.Rejected, match="no"):
                node.propose(b"no", request_id=(session, 2))
        for node in nodes:
            node.close()
        nodes = start()
    with pytest.raises(decree.ConflictError, match="its own number"):
        nodes[0].propose(b"6", request_id=(session, 1))
    with pytest.raises(TypeError, match="a pair"):
        nodes[0].propose(b"6", request_id=session)
    assert nodes[1].propose_async(b"1", request_id=(nodes[2].open_session_async().result(), 1)).result() == 6
    with pytest.raises(decree.ExpiredError):
        nodes[0].propose(b"5", request_id=(session, 1))
    assert [value_of(node) for node in nodes] == [6] * 3


@pytest.mark.parametrize("result", [object(), bytes(1 << 20)], ids=["unknown class", "too large"])
def test_a_result_that_cannot_be_kept_is_not_made_again(result):
    class Odd:
        calls = 0

        def apply(self, command):
            self.calls += 1
            return result

    with decree.Node(Odd()) as node:
        request_id = node.open_session(), 1
        assert node.propose(b"", request_id=request_id) is result
        with pytest.raises(decree.ExpiredError, match="was applied before"):
            node.propose(b"", request_id=request_id)
        assert node.read(lambda odd: odd.calls) == 1


@pytest.mark.parametrize("kind, method", [(functools.partial(decree.Node, digest=Counter.save), "propose"),
                                          (decree.Broadcast, "send")])
def test_a_restart_loads_the_saved_state(kind, method, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with kind(Counter(), data_dir="data", journal_bytes=1 << 20) as node:
        monkeypatch.chdir("data")
        count = fill_until_saved(getattr(node, method), tmp_path / "data")
    with kind(Counter(), data_dir=".") as node:
        assert node.read(vars) == {"value": count, "loads": 1}

    class Forgetful:
        apply = deliver = print

    with pytest.raises(decree.Error, match="functions to save and load"):
        kind(Forgetful(), data_dir=".")


def test_a_node_with_another_state_ends_and_its_next_open_repairs_it(on_hub, tmp_path):
    def open_node(name):
        return decree.Node(Counter(), name=name, data_dir=tmp_path / name, digest=lambda counter: counter.value, **on_hub)

    nodes = [open_node(name) for name in NAMES]
    nodes[0].propose(b"1", timeout=WAIT)
    nodes[2].read(lambda counter: setattr(counter, "value", 7), timeout=WAIT)
    with pytest.raises(decree.EndedError, match=r"at slot \d+, c has another state than") as ended:
        nodes[2].wait_closed(WAIT)
    assert ended.value.fate == decree.Fate.DIVERGED
    assert value_of(open_node("c")) == 1


def test_broadcast_keeps_the_order_of_each_origin(on_hub):
    class Inbox(list):
        def deliver(self, origin, message):
            self.append((origin, message[0]))

    members = [decree.Broadcast(Inbox(), name=name, **on_hub) for name in NAMES]
    concurrent.futures.wait([member.send_async(bytes([number])) for number in range(20) for member in members], WAIT)
    a, b, c = (member.read(list) for member in members)
    assert a == b == c
    assert sorted(a, key=lambda entry: entry[0]) == [(origin, number) for origin in (1, 2, 3) for number in range(20)]


def test_registers(on_hub):
    a, b, c = (decree.Log(name=name, **on_hub).registers for name in NAMES)
    assert (a.get(b"k\0"), a.history(b"k\0")) == (None, [])
    assert [a.set(b"k\0", b"\0", expected=0), b.set(b"k\0", b""), c.set_async(b"k\0", b"3", expected=2).result()] == [1, 2, 3]
    for condition, found in [(dict(expected=1), (3, b"3")), (dict(version=2), (2, b""))]:
        with pytest.raises(decree.ConflictError) as caught:
            a.set(b"k\0", b"x", **condition)
        assert (caught.value.version, caught.value.value) == found
    assert b.history_async(b"k\0", 1, 2).result() == [Version(1, b"\0"), Version(2, b"")]
    b.forget(b"k\0", 3)
    with pytest.raises(decree.CompactedError):
        b.get(b"k\0", version=1)
    assert (c.get(b"k\0"), c.get(b"k"), b.history(b"k\0")) == (Version(3, b"3"), None, [Version(3, b"3")])
    assert (b.delete(b"k\0"), c.get(b"k\0"), c.delete_async(b"k\0").result()) == (True, None, False)


def test_members_come_and_go(on_hub):
    def wait_for_voters(names):
        while (now := lists.get(timeout=WAIT)).changing or sorted(each.name for each in now if each.role is Role.VOTER) != names:
            pass

    lists = queue.SimpleQueue()
    a, b, c = (decree.Node(Counter(), name=name, on_members=lists.put if name == "a" else None, **on_hub) for name in NAMES)
    assert [node.propose(b"1") for node in (a, b, c)] == [1, 2, 3]
    d = decree.Node(Counter(), name="d", join_as=a.change(Change.add("d"), force=True), **on_hub)
    wait_for_voters(["a", "b", "c", "d"])
    assert a.change_async(Change.remove("b"), force=True).result() is None
    with pytest.raises(decree.EndedError) as caught:
        b.wait_closed(WAIT)
    assert caught.value.fate is decree.Fate.REMOVED and b.closed
    wait_for_voters(["a", "c", "d"])
    assert {member.id for member in a.members()} == {1, 3, d.id} and value_of(d) == 3


def test_recover(on_hub, tmp_path):
    def start(name):
        return decree.Node(Counter(), name=name, data_dir=tmp_path / name, without_digest=True, **on_hub)

    with start("a") as a, start("b"), start("c"):
        a.propose(b"7")
    assert not decree.recover(tmp_path / "a").damaged
    with start("a") as a:
        assert a.propose(b"1", timeout=WAIT) == 8


def test_timeouts_and_cancelled_tasks_leave_requests_under_way(on_hub):
    async def give_up():
        await asyncio.wait_for(future, 0.01)

    a = decree.Node(Counter(), **on_hub)
    future = a.propose_async(b"1")
    assert a.status().leader is None and not future.cancel()
    for call in (lambda: asyncio.run(give_up()), lambda: a.read(vars, timeout=0), lambda: a.propose(b"0", timeout=0.01),
                 lambda: a.wait_closed(-1), a.registers.get_async(b"k", timeout=0.01).result,
                 a.change_async(Change.remove("c"), timeout=0.01).result):
        with pytest.raises(TimeoutError):
            call()
    with decree.Node(Counter(), name="b", **on_hub), decree.Node(Counter(), name="c", **on_hub):
        assert future.result(WAIT) == 1


def test_asyncio(node):
    async def main():
        assert sorted(await asyncio.gather(*(node.propose_async(b"1") for _ in range(3)))) == [1, 2, 3]
        with pytest.raises(decree.Rejected):
            await node.propose_async(b"no")
        with pytest.raises(RuntimeError, match="StopIteration"):
            await node.read_async(lambda counter: next(iter([])))

    asyncio.run(asyncio.wait_for(main(), WAIT))


def test_a_blocking_call_waits_for_room(on_hub):
    a = decree.Broadcast(Counter(), **on_hub)
    with pytest.raises(decree.FullError):
        for sent in range(100_000):
            a.send_async(b"1")
    with pytest.raises(decree.TimedOutError, match="was not sent"):
        a.send(b"1", timeout=0.01)
    with decree.Broadcast(Counter(), name="b", **on_hub), decree.Broadcast(Counter(), name="c", **on_hub):
        a.send(b"1", timeout=WAIT)
        assert value_of(a) == sent + 1

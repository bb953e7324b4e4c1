# SPDX-License-Identifier: MIT
"""test_service.py -- what a service needs: fair turns, stale reads, waiting for changes, request ids, and types."""
import asyncio
import concurrent.futures
import contextlib
import dataclasses
import decimal
import os
import re
import subprocess
import threading

import pytest

import decree
from bed import FORKS_WITH_THREADS, NAMES, SOURCE, WAIT, run_python
from decree._options import Options


class Tickets:
    def __init__(self):
        self.count = 0

    def take(self, work=0):
        for _ in range(work):
            pass
        self.count += 1
        return self.count

    def spoil(self):
        self.count += 1
        raise KeyError(self.count)


@pytest.fixture
def members(on_hub, tmp_path):
    opened = [decree.Replicated(Tickets(), name=name, data_dir=tmp_path / name, timeout=WAIT, **on_hub) for name in NAMES]
    assert [each.count for each in opened] == [0] * 3
    return opened


def test_members_that_write_at_once(members):
    futures = [each.take_async() for _ in range(300) for each in members]
    assert sorted(future.result() for future in futures) == list(range(1, 901))


def test_a_slow_call_gets_its_turn(members):
    def flood(member):
        while not done.is_set():
            member.take()

    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        floods = [pool.submit(flood, each) for each in members[:2]]
        try:
            assert len({members[2].take(2_000_000) for _ in range(3)}) == 3
        finally:
            done.set()
    assert [each.result() for each in floods] == [None, None]


def test_stale_reads_need_no_quorum_and_see_no_draft(members):
    a, b, c = members
    table = decree.Dict(a)
    table["k"] = a.take()
    b.close(), c.close()
    for call in a.with_timeout(0.05).take, lambda: a.with_timeout(0.05).count:
        with pytest.raises(decree.TimedOutError):
            call()
    assert (a.with_stale_reads().count, table.with_stale_reads().copy()) == (1, {"k": 1})


def test_waiting_for_a_change(members):
    a, b, _ = members
    table = decree.Dict(a, "jobs")
    seen = a.wait_for_change(), table.wait_for_change()
    futures = a.wait_for_change_async(seen[0]), table.wait_for_change_async(seen[1])
    decree.Dict(b, "other")["k"] = 1
    with pytest.raises(decree.TimedOutError, match="no change"):
        table.with_timeout(0.05).wait_for_change(seen[1])
    decree.Dict(b, "jobs")["k"] = 1
    assert futures[1].result() == table.wait_for_change(seen[1]) != seen[1] and not futures[0].done()
    b.take()
    last = a.wait_for_change_async(futures[0].result())
    a.close()
    assert isinstance(last.exception(), (decree.ClosedError, decree.LostError))


def test_a_waiter_of_a_lock_does_not_poll(members, monkeypatch):
    looks, watch = [], decree._state.State.watch
    with decree.Lock(members[0], ttl=3600):
        monkeypatch.setattr(decree._state.State, "watch", lambda *arguments: looks.append(1) or watch(*arguments))
        assert decree.Lock(members[1]).acquire(0.2) is None and len(looks) == 2
        waiter = concurrent.futures.ThreadPoolExecutor(1).submit(decree.Lock(members[1], ttl=3600).acquire)
    assert waiter.result(WAIT).is_valid


def test_a_repeated_call_takes_effect_once(members, on_hub, tmp_path):
    a, b, c = members
    session = a.open_session()
    futures = [each.with_request_id(session, 1).take_async() for each in members * 3]
    assert [future.result() for future in futures] == [1] * 9
    for each in members:
        with pytest.raises(KeyError, match="2"):
            each.with_request_id(session, 2).spoil()
        assert decree.Dict(each).with_request_id(session, 3).add("n", 5) == 5
        decree.Dict(each, "lists").setdefault("k", [])
        assert decree.Dict(each, "lists").with_request_id(session, 4).add("k", [1]) == [1]
    b.close(), c.close()
    with pytest.raises(decree.TimedOutError):
        a.with_timeout(0.05).with_request_id(session, 5).take()
    b = decree.Replicated(Tickets(), name="b", data_dir=tmp_path / "b", **on_hub)
    assert [each.with_request_id(session, number).take() for each in (b, a) for number in (5, 1)] == [3, 1, 3, 1]


def test_a_request_id_is_refused_for_another_call():
    with decree.Replicated(Tickets()) as member:
        session = member.open_session_async().result()
        table, once = decree.Dict(member).with_request_id(session, 1), member.with_request_id(session, 2)
        assert [table.add("alice", -10), table.add("alice", -10), once.take(1), once.take(1)] == [-10, -10, 1, 1]
        for call in lambda: table.add("bob", 10), lambda: once.with_timeout(WAIT).take(2):
            with pytest.raises(decree.MisuseError, match="its own number"):
                call()
        with pytest.raises(decree.ConflictError, match="its own number"):
            member.with_request_id(session, 1).take()
        assert table.with_request_id(session, 3).add("bob", 10) == 10


def test_a_forgotten_request_is_never_applied_again(monkeypatch):
    monkeypatch.setattr("decree._state.RESULTS_MAX", 2)
    with decree.Replicated(Tickets(), sessions_max=1) as member:
        session, table = member.open_session(), decree.Dict(member)
        assert table.with_request_id(session, 1).add("n", 1) == 1
        assert [member.with_request_id(session, number).take() for number in (2, 3, 2, 4)] == [1, 2, 1, 3]
        for call in member.with_request_id(session, 2).take, lambda: table.with_request_id(session, 1).add("n", 1):
            with pytest.raises(decree.ExpiredError):
                call()
        other = member.open_session()
        with pytest.raises(decree.ExpiredError):
            member.with_request_id(session, 4).take()
        assert (member.with_request_id(other, 1).take(), table["n"]) == (4, 1)


def test_sums_in_a_dict(members):
    tables = [decree.Dict(each) for each in members]
    tables[0]["list"] = []
    for key, amount, total in ("n", 0.5, 4.5), ("d", decimal.Decimal("0.10"), decimal.Decimal("0.90")), ("list", [1], [1] * 9):
        concurrent.futures.wait([table.add_async(key, amount) for table in tables * 3])
        assert repr(tables[0][key]) == repr(total)
    with pytest.raises(TypeError):
        tables[0].add("n", "text")


@pytest.mark.parametrize("is_async", [False, True])
def test_an_exception_wins_over_the_release_of_a_lock(members, is_async, monkeypatch):
    def stop():
        members[1].close(), members[2].close()
        raise ZeroDivisionError

    async def work():
        async with lock:
            stop()

    monkeypatch.setattr("decree._lock.LEAVE_SECONDS", 0.05)
    lock = decree.Lock(members[0], ttl=3600)
    with pytest.raises(ZeroDivisionError), contextlib.nullcontext() if is_async else lock:
        asyncio.run(work()) if is_async else stop()


def test_a_forked_child_has_all_of_it():
    assert run_python("""
        import os, decree
        class Tickets:
            count = 0
            def take(self):
                self.count += 1
                return [self.count]
        with decree.Replicated(Tickets()) as tickets:
            seen = tickets.wait_for_change()
            if os.fork() == 0:
                change, once = tickets.wait_for_change_async(seen), tickets.with_request_id(tickets.open_session(), 1)
                print(once.take(), once.call_async(Tickets.take).result(), change.result() != seen,
                      tickets.with_stale_reads().typed.count, flush=True)
                os._exit(0)
            os.wait()
    """, **FORKS_WITH_THREADS) == "[1] [1] True 1\n"


TYPED = '''
import decree
class Account:
    balance = 0
    def book(self, amount: int) -> int:
        return amount
async def use() -> int:
    with decree.Replicated(Account(), OPTIONS) as account, decree.Replicated(OPTIONS) as cluster:
        table: decree.Dict[str, int] = decree.Dict(cluster)
        account.typed.bok(1)  # wrong
        account.bok(1)  # wrong
        account.typed.book()  # wrong
        account.with_timeout(2).typed.book("1")  # wrong
        await account.typed.book(1)  # wrong
        await account.call_async(Account.bok, 1)  # wrong
        await account.call_async(Account.book, "1")  # wrong
        decree.Replicated(Account(), data_dri="a")  # wrong
        decree.Replicated(Account(), timeout="1")  # wrong
        decree.Replicated(Account(), lead="frist")  # wrong
        decree.Log(lead="frist")  # wrong
        table["a"] = "1"  # wrong
        await table.add_async(1)  # wrong
        async with decree.Lock(account) as held:
            held.guard(table)["a"] = held.guard(account).typed.book(account.typed.balance)
        return await account.call_async(Account.book, amount=table["a"])
'''


@pytest.mark.thorough
def test_mypy_finds_planted_mistakes(tmp_path):
    program = TYPED.replace("OPTIONS", ", ".join(f"{each.name}={each.default!r}" for each in dataclasses.fields(Options)))
    (tmp_path / "use.py").write_text(program)
    done = subprocess.run([os.environ.get("MYPY", "mypy"), "--strict", "--follow-imports=silent", "use.py"],
                          cwd=tmp_path, capture_output=True, text=True,
                          env={**os.environ, "MYPYPATH": os.path.join(SOURCE, "python"), "PYTHONPATH": ""})
    found = {(name, int(line)) for name, line in re.findall(r"(\S+):(\d+): error", done.stdout)}
    assert found == {("use.py", at) for at, line in enumerate(program.split("\n"), 1) if "# wrong" in line}, done.stdout

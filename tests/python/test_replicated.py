# SPDX-License-Identifier: MIT
"""test_replicated.py -- ordinary objects, dicts and locks; forked workers, green threads, and the order of founders."""
import asyncio
import collections
import dataclasses
import datetime
import enum
import os
import pickle
import subprocess
import sys

import pytest

import decree
from bed import NAMES, QUICK, WAIT, run_python
from decree._values import Codec
from ports import free_ports

Colour = enum.Enum("Colour", "RED GREEN")


@dataclasses.dataclass(frozen=True, slots=True)
class Order:
    item: str
    colour: Colour


class Shop:
    def __init__(self):
        self.orders = self.same_orders = []

    def place(self, order, *, padding=""):
        if order is None:
            raise ValueError("no order")
        self.orders.append(order)
        return self.orders

    @decree.reads
    def count(self):
        return len(self.same_orders)


def test_values_come_back_equal():
    codec = Codec([Order, Colour])
    value = [None, True, -2**70, 1.5, "\ud83d\ude00", b"\xff", bytearray(b"x"), (1, {2}), {(1, 2): frozenset("ab")},
             collections.deque([1], 2), collections.defaultdict(list, a=[1]), collections.Counter("aab"),
             datetime.datetime(2020, 1, 2), datetime.timedelta(1), Order("tea", Colour.RED)]
    assert repr(codec.decode(codec.encode(value))[9:]) == repr(value[9:]) and codec.decode(codec.encode(value)) == value
    with pytest.raises(TypeError, match="option types"):
        Codec().encode(value)


def test_an_object_on_three_members(on_hub, tmp_path):
    def open_shop(name):
        return decree.Replicated(Shop(), types=[Order, Colour], name=name, data_dir=tmp_path / name, journal_bytes=1 << 20,
                                 on_leader=lambda *news: leaders.append(news), **on_hub)

    async def use(shop):
        async with decree.Lock(shop):
            return await shop.count_async(), await decree.Dict(shop).get_async("k")

    leaders, tea = [], Order("tea", Colour.RED)
    a, b, c = map(open_shop, NAMES)
    a.place(tea).clear()  # a copy
    with pytest.raises(ValueError, match="no order"):
        b.place(None)
    with pytest.raises(TypeError):
        b.place()
    assert c.orders == [tea] and c.node.hand_over(3) == 3 and (3, True) in leaders
    table = decree.Dict(a)
    table.update(k={"x": 1, "y": 2})
    assert not table.compare_and_set("k", table.MISSING, 0) and table.compare_and_set("k", {"y": 2, "x": 1}, 5)
    assert (table.add("k", 2), table.setdefault(1, b""), table.pop(1), dict(table)) == (7, b"", b"", {"k": 7})
    while a.node.metrics()["checkpoints"] == 0:
        a.place(1, padding=" " * 300_000)
    a.close()
    a = open_shop("a")
    assert asyncio.run(use(a)) == (len(b.orders), 7)
    assert len(a.place(2)) == a.count()  # both names still mean one list


def test_no_command_names_other_code(tmp_path):
    class Trap:
        def __reduce__(self):
            return os.mkdir, (str(tmp_path / "run"),)

    shop = decree.Replicated(Shop())
    for command in (pickle.dumps(Trap()), b"[" * 100_000, Codec().encode(("object", "__init__", (), {}, None)), b'["eval","1"]'):
        with pytest.raises(decree.Rejected):
            shop.node.propose(command)
    assert shop.count() == 0 and not (tmp_path / "run").exists()
    with pytest.raises(decree.MachineError, match="upgrade"):
        shop.node.propose(Codec().encode(("object", "newer", (), {}, None)))
    shop.close()


def test_a_silent_holder_is_fenced_off(monkeypatch):
    with decree.Replicated() as cluster:
        lock, table = decree.Lock(cluster, ttl=0.2), decree.Dict(cluster)
        with decree.Lock(cluster, ttl=3600):
            assert lock.acquire(0.05) is None
        monkeypatch.setattr(decree._lock, "RENEWALS_PER_TTL", 0.001)
        first = lock.acquire()
        with lock as second:
            assert second.token > first.token and not first.is_valid
            second.guard(table)["k"] = 2
            for late in (lambda: first.guard(table).add("k"), first.release):
                with pytest.raises(decree.LockLostError):
                    late()
        assert table["k"] == 2


PREFORKING = """
    import atexit, os, sys, threading
    atexit.register(lambda: os.getpid() == parent and print(table["n"]))
    import decree

    def work():
        for _ in range(5):
            with lock:
                table["n"] = table.get_async("n", 0).result() + 1

    def open_pair():
        return [decree.Replicated(name=name, cluster=CLUSTER, data_dir=FOLDER + name, **QUICK) for name in "ab"]

    parent, pair, (ear, bell) = os.getpid(), open_pair(), os.pipe()
    table, lock = decree.Dict(pair[0]), decree.Lock(pair[0], ttl=30)
    table["n"] = 0
    for _ in range(2):
        if os.fork() == 0:
            threads = [threading.Thread(target=work) for _ in range(2)]
            [thread.start() for thread in threads], [thread.join() for thread in threads]
            try:
                table.add("n", "text")
            except TypeError:
                sys.exit(7)
    print(*(os.waitstatus_to_exitcode(os.wait()[1]) for _ in range(2)), flush=True)
    if os.fork() == 0:  # An idle child keeps no port, lock or connection.
        sys.exit(len(os.read(ear, 1)))
    [each.close() for each in pair]
    pair = open_pair()
    table = decree.Dict(pair[1])
    os.write(bell, b".")
    print(os.waitstatus_to_exitcode(os.wait()[1]))
"""


@pytest.mark.parametrize("patch", ["", "gevent"])
def test_a_preforking_server(patch, tmp_path):
    cluster = {name: f"localhost:{port}" for name, port in zip("ab", free_ports(2))}
    head = "from gevent import monkey; monkey.patch_all(os=False, subprocess=False)\n" if patch else ""
    program = f"{head}CLUSTER, FOLDER, QUICK = {cluster}, '{tmp_path}/', {QUICK}\nif True:{PREFORKING}"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=WAIT)
    assert (done.returncode, done.stdout) == (0, "7 7\n1\n20\n"), done.stderr


@pytest.mark.parametrize("form, ids", [(dict, [2, 1]), (lambda items: [f"{name}={at}" for name, at in items], [1, 2])])
def test_founders_in_any_order(form, ids, tmp_path):
    items = [(name, f"127.0.0.1:{port}") for name, port in zip("ba", free_ports(2))]
    for count in (1, 2):  # The second time, each finds the order in its folder.
        with (decree.Log(name="b", cluster=form(items), data_dir=tmp_path / "b", **QUICK) as b,
              decree.Log(name="a", cluster=form(items[::-1]), data_dir=tmp_path / "a", **QUICK) as a):
            assert a.append(b"", timeout=WAIT) == count and [b.id, a.id] == ids


def test_a_lone_node_names_the_silent_member(tmp_path):
    own, other = free_ports(2)
    assert f"no answer from b at 127.0.0.1:{other};" in run_python(f"""
        import decree, logging, queue

        lines = queue.SimpleQueue()
        logging.getLogger("decree").addFilter(lambda record: lines.put(record.getMessage()))
        with decree.Log(cluster="a=127.0.0.2:1,b=127.0.0.1:{other}", listen="127.0.0.1:{own}", data_dir="{tmp_path}"):
            print(next(line for line in iter(lines.get, None) if line.startswith("no_leader")))
    """)

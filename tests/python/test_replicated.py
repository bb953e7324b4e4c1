# SPDX-License-Identifier: MIT
"""test_replicated.py -- ordinary objects, dicts and locks; forked workers, green threads, and the order of founders."""
import asyncio
import collections
import concurrent.futures
import dataclasses
import datetime
import enum
import os
import pickle
import subprocess
import sys
import threading

import pytest

import decree
from bed import FORKS_WITH_THREADS, NAMES, QUICK, WAIT, run_python
from decree._values import Codec, dump_plain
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
    assert repr(codec.copy(value)[9:]) == repr(value[9:]) and codec.copy(value) == value
    with pytest.raises(TypeError, match="option types"):
        Codec().dump(value)


def test_an_object_on_three_members(on_hub, tmp_path):
    def open_shop(name):
        return decree.Replicated(Shop(), types=[Order, Colour], name=name, data_dir=tmp_path / name, journal_bytes=1 << 20,
                                 on_leader=lambda *news: leaders.append(news), **on_hub)

    async def use(shop):
        async with decree.Lock(shop):
            return await shop.count_async(), await decree.Dict(shop).get_async("k")

    leaders, tea = [], Order("tea", Colour.RED)
    a, b, c = map(open_shop, NAMES)
    a.place(tea).clear()  # clears only a copy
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
        table["padding"] = " " * 300_000
    a.close()
    a = open_shop("a")
    assert asyncio.run(use(a)) == (len(b.orders), 7)
    assert len(a.place(2)) == a.count()  # after the restart, orders and same_orders are still one list


def test_a_future_times_out_and_its_late_answer_is_dropped(on_hub, tmp_path):
    def start(name):
        return decree.Replicated(Shop(), name=name, data_dir=tmp_path / name, timeout=None, **on_hub)

    a, b, c = map(start, NAMES)
    a.place(1)
    b.close(), c.close()
    hasty, patient = a.with_timeout(0.01), a.place_async(2)
    for future in hasty.place_async(3), hasty.count_async(), decree.Dict(hasty).set_async("k", 1):
        assert isinstance(future.exception(WAIT), decree.TimedOutError)
    with start("b"):
        assert 2 in patient.result(WAIT) and 4 in a.place(4)


def test_the_methods_of_a_container(tmp_path):
    class Shelf:
        def __init__(self):
            self.things = {}

        @decree.reads
        def __len__(self):
            return len(self.things)

        def __iter__(self):
            yield from self.things

        def __getitem__(self, key):
            return self.things[key]

        def __setitem__(self, key, value):
            self.things[key] = value

        def __delitem__(self, key):
            del self.things[key]

    with decree.Replicated(Shelf(), data_dir=tmp_path) as shelf:
        assert not shelf
        shelf["a"] = shelf["b"] = shelf.with_timeout(WAIT)["c"] = 1
        del shelf["a"]
        with pytest.raises(decree.LockedError, match="--preload"):
            decree.Replicated(Shelf(), data_dir=tmp_path)
    with decree.Replicated(Shelf(), data_dir=tmp_path) as shelf, decree.Replicated(Shop()) as shop:
        assert (len(shelf), list(shelf), shelf["b"], "c" in shelf) == (2, ["b", "c"], 1, True)
        assert shop and not hasattr(shop, "__len__")


def test_the_habits_of_dict_and_threading():
    with decree.Replicated() as cluster:
        table, lock = decree.Dict(cluster), decree.Lock(cluster)
        table["a"] = 1
        assert type(table.copy()) is dict and table.copy() == {"a": 1}
        with pytest.raises(decree.TooLargeError, match="value_bytes_max"):
            table["a"] = "x" * (3 << 20)
        assert not lock.locked() and lock.acquire() and lock.locked()
        with concurrent.futures.ThreadPoolExecutor(1) as pool, pytest.raises(decree.MisuseError):
            pool.submit(lock.release).result()
        lock.release()
        assert not lock.locked()
        with pytest.raises(decree.MisuseError):
            lock.release()


def test_a_server_that_forks_in_c():
    """Imitates uWSGI, which forks without the hooks of os.register_at_fork(), and by default lets no thread of Python run."""
    assert run_python("""
        import os, signal, sys, types, decree

        sys.modules["uwsgi"] = types.SimpleNamespace(has_threads=0)
        try:
            decree.Replicated()
        except decree.MisuseError as error:
            print("--enable-threads" in str(error), flush=True)
        sys.modules["uwsgi"].has_threads = 1
        with decree.Replicated() as cluster:
            inherited = decree._session.sessions.copy()
            if os.fork() == 0:
                decree._session.sessions.update(inherited)  # undoes the hook
                signal.alarm(50)
                sys.exit(decree.Dict(cluster).add("n", 7))
            print(os.waitstatus_to_exitcode(os.wait()[1]))
    """, **FORKS_WITH_THREADS) == "True\n7\n"


def test_no_command_names_other_code(tmp_path):
    class Trap:
        def __reduce__(self):
            return os.mkdir, (str(tmp_path / "run"),)

    shop = decree.Replicated(Shop())
    assert shop.count() == 0
    for command in (pickle.dumps(Trap()), b"[" * 100_000, dump_plain(("__init__", (), [], None)),
                    dump_plain(("update", 1, 2, None)),
                    dump_plain(("change", (1, 1, 1, [("a", "b")], {}), [], None))):
        with pytest.raises(decree.Rejected):
            shop.node.propose(command)
    assert shop.place(1) == [1]
    assert shop.node.propose(dump_plain(("update", ("", {"k": pickle.dumps(Trap())}), [], None))) is None
    with pytest.raises(pickle.UnpicklingError):
        decree.Dict(shop)["k"]
    assert shop.node.propose(dump_plain(("change", (1, 1, 2, [pickle.dumps(Trap())], {}), [], None)))
    with pytest.raises(decree.VersionError, match="mkdir"):
        shop.count()
    assert not (tmp_path / "run").exists()
    shop.close()


def test_what_a_load_would_lose_is_refused():
    class Stack(list):
        pass

    class Town:
        def __init__(self):
            self.name = "a"
            self.near = {self}

        def __hash__(self):
            return hash(self.name)

    with pytest.raises(TypeError, match="contents of a Stack"):
        decree.Replicated(Stack())
    with pytest.raises(ValueError, match="hashed by its attributes"):
        Codec([Town]).dump(Town())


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
                decree.Dict(pair[0], "other").popitem()
            except KeyError as error:
                sys.exit(7 if error.args == ("the dict is empty",) else 1)
    print(*(os.waitstatus_to_exitcode(os.wait()[1]) for _ in range(2)), flush=True)
    if os.fork() == 0:  # An idle child keeps no port, lock or connection.
        sys.exit(len(os.read(ear, 1)))
    [each.close() for each in pair]
    pair = open_pair()
    table = decree.Dict(pair[1])
    os.write(bell, b".")
    print(os.waitstatus_to_exitcode(os.wait()[1]))
"""


@pytest.mark.thorough
@pytest.mark.parametrize("patch", ["", "gevent"])
def test_a_preforking_server(patch, tmp_path):
    """The members look up 127.1 like any name, and the system knows it even without /etc/hosts."""
    cluster = {name: f"127.1:{port}" for name, port in zip("ab", free_ports(2))}
    head = "from gevent import monkey; monkey.patch_all(os=False, subprocess=False)\n" if patch else ""
    program = f"{head}CLUSTER, FOLDER, QUICK = {cluster}, '{tmp_path}/', {QUICK}\nif True:{PREFORKING}"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=WAIT)
    assert (done.returncode, done.stdout) == (0, "7 7\n1\n20\n"), done.stderr


@pytest.mark.parametrize("options, ids", [({"ids_by_name": True}, [2, 1]), ({}, [1, 2])])
def test_founders_in_any_order(options, ids, tmp_path):
    """Founders list each other in different orders. Without ids_by_name, the ids follow the first founder's list, as in
    earlier releases."""
    items = [(name, f"127.0.0.1:{port}") for name, port in zip("ba", free_ports(2))]
    for count in (1, 2):  # The second time, each member finds the order in its folder.
        with (decree.Log(name="b", cluster=dict(items), data_dir=tmp_path / "b", **options, **QUICK) as b,
              decree.Log(name="a", cluster=dict(items[::-1]), data_dir=tmp_path / "a", **options, **QUICK) as a):
            assert a.append(b"", timeout=WAIT) == count and [b.id, a.id] == ids


def test_the_preferred_member_takes_the_lead(on_hub, tmp_path):
    with pytest.raises(decree.InvalidError, match="first, normal or last"):
        decree.Log(lead="always")
    leads = threading.Event()
    with decree.Log(name="a", **on_hub) as a, decree.Log(name="b", **on_hub):
        on_hub.update(name="c", data_dir=tmp_path)
        with decree.Log(lead="last", **on_hub):
            a.append(b"", timeout=WAIT)
        with decree.Log(lead="first", on_leader=lambda _, is_self: is_self and leads.set(), **on_hub):
            assert leads.wait(WAIT)


def test_a_lone_node_names_the_silent_member(tmp_path):
    own, other = free_ports(2)
    assert f"no answer from b at 127.0.0.1:{other};" in run_python(f"""
        import decree, logging, queue

        lines = queue.SimpleQueue()
        logging.getLogger("decree").addFilter(lambda record: lines.put(record.getMessage()))
        with decree.Log(cluster="a=127.0.0.2:1,b=127.0.0.1:{other}", listen="127.0.0.1:{own}", data_dir="{tmp_path}"):
            print(next(line for line in iter(lines.get, None) if line.startswith("no_leader")))
    """)


@pytest.mark.parametrize("name", [name for name in dir(decree.Replicated) if name[0] != "_"] + ["put_async"])
def test_no_name_of_the_object_is_hidden(name):
    def put(self, value):
        vars(self)[name] = value

    def make(**body):
        return type("Tree", (), {"put": put} | body)()

    for target, value in ((make(__init__=lambda self: self.put(1)), 2), (make(**{name: 1}), 2),
                          (make(**{name: property(lambda self: 3)}), 3)):
        with decree.Replicated(target) as tree:
            decree.Replicated.call_async(tree, put, 2).result(WAIT)
            assert getattr(tree, name) == getattr(decree.Replicated.with_timeout(tree, WAIT), name) == value
            assert isinstance(super(type(tree), tree).node if name == "node" else tree.node, decree.Node)
    with decree.Replicated(make()) as tree, pytest.raises(decree.MisuseError, match=f"would hide the new attribute {name}"):
        tree.put(2)

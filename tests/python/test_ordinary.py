# SPDX-License-Identifier: MIT
"""test_ordinary.py -- the classes of ordinary.py are simulated; those that must work are also killed, loaded and upgraded."""
import itertools
import json
import subprocess
import sys

import pytest

import decree
import ordinary
from bed import NAMES
from decree._objects import Objects
from decree._values import Codec
from ordinary import SOUND, SUSPECT, TYPES, UNSOUND
from ports import free_ports


def simulate(kind):
    def command(random, client):
        return random.choice([("put", random.choice("xy"), random.randrange(9)), ("get", random.choice("xy"))])

    decree.simulate(kind, command, types=TYPES, seeds=1, nodes=3, requests=30)


@pytest.mark.thorough
@pytest.mark.parametrize("kind", SOUND)
def test_the_simulator_passes(kind):
    simulate(kind)


@pytest.mark.parametrize("kind", SUSPECT | UNSOUND)
def test_the_simulator_names_the_cause(kind):
    with pytest.raises(decree.SimulationError, match=(SUSPECT | UNSOUND)[kind]):
        simulate(kind)


@pytest.mark.parametrize("kind", SOUND)
def test_a_load_cannot_be_told_from_a_replay(kind):
    def call(name, *arguments):
        return codec.encode(("object", name, arguments, {}, None))

    codec = Codec(TYPES)
    codec.name_constants({"NOBODY": ordinary.NOBODY})
    replayed, loaded = (Objects(kind(), codec, None) for _ in range(2))
    for number, key in enumerate("xyzxxzy"):
        replayed.apply(call("put", key, number))
        loaded.query(call("get", key))
        loaded.apply(call("put", key, number)) if number % 3 == 2 else loaded.load(replayed.save())
        assert loaded.query(call("get", key)) == replayed.query(call("get", key))
        assert loaded.contents() == replayed.contents() is not None
    (restarted := Objects(kind(), codec, None)).load(replayed.save())
    assert restarted.query(call("get", "x")) == replayed.query(call("get", "x"))


def test_a_new_attribute_outlasts_a_setstate_that_replaces_all():
    class Later(ordinary.Ledger):
        def __init__(self):
            super().__init__()
            self.fee = 3

        def __setstate__(self, saved):
            self.__dict__ = saved

    earlier, later = (Objects(kind(), Codec(), None) for kind in (ordinary.Ledger, Later))
    earlier.target.put("x", 1)
    later.load(earlier.save())
    assert vars(later.target) == {"rows": [("x", 1)], "fee": 3}


def test_a_new_cached_property_is_computed_from_the_saved_state():
    class Later(ordinary.ReadsAtOnce, ordinary.CachedProperty):
        pass

    earlier, later = (Objects(kind(), Codec(), None) for kind in (ordinary.Ledger, Later))
    earlier.target.put("x", 5)
    later.load(earlier.save())
    assert later.target.get("x") == 5


@pytest.mark.thorough
def test_kills_loads_and_an_upgrade(tmp_path):
    def start(name, release="1"):
        processes[name] = subprocess.Popen([sys.executable, ordinary.__file__, name, release, tmp_path, json.dumps(clusters)],
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def stop(name, kills=True):
        if kills:
            processes[name].kill()
        processes.pop(name).communicate()

    def agree(names, expression):
        for name in names:
            print(expression, file=processes[name].stdin, flush=True)
        first, *others = (json.loads(processes[name].stdout.readline()) for name in names)
        for other in others:
            assert other == first
        return first.values()

    def work(is_settled=True):
        for name in sorted(processes.keys() - {"plain"}):
            agree(processes, "[x.get(key) for key in 'xyz']")
            agree(["plain", name], f"x.put({next(keys)!r}, {next(numbers)})")
        agree(processes, "[x.get(key) for key in 'xyz']")
        if is_settled:
            digests = agree(processes.keys() - {"plain"}, "x.node.read(lambda machine: machine.digest())")
            assert [digest for digest in digests if not digest.startswith("b")] == []

    ports = iter(free_ports(len(NAMES) * (len(SOUND) + len(SUSPECT))))
    clusters = {kind.__name__: {name: f"127.0.0.1:{next(ports)}" for name in NAMES} for kind in (*SOUND, *SUSPECT)}
    processes, keys, numbers = {}, itertools.cycle("xyzx"), itertools.count()
    try:
        for name in "plain", *NAMES:
            start(name)
        work()
        assert set(agree("a", "x.node.save()")) == {"None"}
        stop("b", kills=False)
        work()
        start("b")
        work()
        for step in stop, start:
            for name in NAMES:
                step(name)
        work()
        for name in NAMES:
            stop(name)
            start(name, release="2")
            work(is_settled=name == "c")
    finally:
        for name in list(processes):
            stop(name)

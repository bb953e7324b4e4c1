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
from ordinary import REFUSED, SOUND, TYPES
from ports import free_ports


def simulate(kind):
    def command(random, client):
        return random.choice([("put", random.choice("xy"), random.randrange(9)), ("get", random.choice("xy"))])

    decree.simulate(kind, command, types=TYPES, seeds=1, nodes=3, requests=30)


@pytest.mark.thorough
@pytest.mark.parametrize("kind", SOUND)
def test_the_simulator_passes(kind):
    simulate(kind)


@pytest.mark.parametrize("kind", REFUSED)
def test_the_simulator_names_the_cause(kind):
    with pytest.raises(decree.SimulationError, match=REFUSED[kind]):
        simulate(kind)


@pytest.mark.parametrize("kind", SOUND)
def test_members_that_take_turns_behave_like_a_plain_object(kind):
    plain, members = kind(), [Objects(kind(), Codec(TYPES)) for _ in range(2)]
    image = members[0].first_image
    for number, key in enumerate("xyzxxzyxy"):
        member = members[number % 3 == 2]
        [outcome], image = member.write(image, "put", lambda: ordinary.outcome(f"x.put({key!r}, {number})", member.target))
        assert outcome == ordinary.outcome(f"x.put({key!r}, {number})", plain)
        for each in (*members, Objects(kind(), Codec(TYPES))):
            assert each.read(image, "get", lambda: repr(each.target.get(key))) == repr(plain.get(key))


def test_a_new_attribute_outlasts_a_setstate_that_replaces_all():
    class Later(ordinary.Ledger):
        def __init__(self):
            super().__init__()
            self.fee = 3

        def __setstate__(self, saved):
            self.__dict__ = saved

    later = decree.rehearse(ordinary.Ledger(), Later(), [("put", "x", 1)], rollback=False)
    assert vars(later) == {"rows": [("x", 1)] * 2, "fee": 3}


def test_a_new_cached_property_is_computed_from_the_saved_state():
    class Later(ordinary.ReadsAtOnce, ordinary.CachedProperty):
        pass

    earlier, later = (Objects(kind(), Codec()) for kind in (ordinary.Ledger, Later))
    earlier.target.put("x", 5)
    later.open(earlier.image())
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

    def work():
        for name in sorted(processes.keys() - {"plain"}):
            agree(processes, "[x.get(key) for key in 'xyz']")
            agree(["plain", name], f"x.put({next(keys)!r}, {next(numbers)})")
        agree(processes, "[x.get(key) for key in 'xyz']")

    ports = iter(free_ports(len(NAMES) * len(SOUND)))
    clusters = {kind.__name__: {name: f"127.0.0.1:{next(ports)}" for name in NAMES} for kind in SOUND}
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
            work()
    finally:
        for name in list(processes):
            stop(name)

# SPDX-License-Identifier: MIT
"""test_simulate.py -- machines in Python under the simulator."""
import itertools
import signal
import threading

import pytest

import decree
from bed import WAIT

SMALL = dict(nodes=3, clients=3, requests=40)


class Sum:
    value = 0

    def apply(self, command):
        if command == b"0":
            raise decree.Rejected
        self.value += int(command)
        return command, self.value

    def save(self):
        return b"%d" % self.value

    def load(self, state):
        self.value = int(state)


class Forgetful(Sum):
    def load(self, state):
        pass


class Shared(Sum):
    clock = itertools.count()

    def apply(self, command):
        self.value += next(self.clock)


def command(random, client):
    return b"%d" % random.randrange(5)


def test_a_sound_machine_passes_and_a_seed_repeats():
    runs, ends = [], []
    options = dict(begin=lambda seed: runs.append([]), done=lambda each: runs[-1].append(each), end=ends.append,
                   query=lambda random, client: lambda machine: (None, machine.value), **SMALL)
    report = decree.simulate(Sum, command, seeds=2, **options)
    assert report.seeds == 2 and min(report.commands, report.queries, report.comparisons) > 0
    decree.simulate(Sum, command, seed=2, **options)
    assert repr(runs[0]) != repr(runs[1]) == repr(runs[2])
    assert {each.command for run in runs for each in run if isinstance(each.error, decree.Rejected)} == {b"0"}
    for run, end in zip(runs, ends, strict=True):
        assert all(each.result[0] == each.command and each.result[1] <= end.value for each in run if each.error is None)


@pytest.mark.parametrize("machine, digest", [(Forgetful, None), (Shared, None), (Shared, vars)])
def test_a_faulty_machine_fails(machine, digest):
    with pytest.raises(decree.SimulationError, match="DECREE_SIM_SEED") as caught:
        decree.simulate(machine, command, digest=digest, **SMALL)
    assert caught.value.seed > 0 and caught.value.__cause__ is None


@pytest.mark.parametrize("place", "apply save load machine command digest check query done begin end".split())
def test_an_exception_fails_the_run(place):
    def fail(*arguments):
        raise KeyError("%s%n")

    options = {"machine": type("Failing", (Sum,), {place: fail})} if hasattr(Sum, place) else {place: fail}
    with pytest.raises(decree.SimulationError, match="KeyError.'%s%n'") as caught:
        decree.simulate(**{"machine": Sum, "command": command, **SMALL, **options})
    assert isinstance(caught.value.__cause__, KeyError)


def test_mistakes():
    for options, words in [(dict(nodes=99), "nodes"), (dict(command=lambda *_: bytes(5000)), "command_bytes_max is 4096"),
                           (dict(check=lambda machine: False), "returned False"),
                           (dict(machine=lambda one=Sum(): one), "a new machine"),
                           (dict(machine=type("Bare", (), {"apply": len})), "cannot be compared")]:
        with pytest.raises(decree.Error, match=words):
            decree.simulate(**{"machine": Sum, "command": command, **SMALL, **options})


def test_ctrl_c_ends_the_simulation():
    def begin(seed):
        if seed == 2:
            threads.append(threading.current_thread())
            signal.pthread_kill(threading.main_thread().ident, signal.SIGALRM)

    threads = []
    former = signal.signal(signal.SIGALRM, signal.default_int_handler)
    with pytest.raises(KeyboardInterrupt):
        decree.simulate(Sum, command, begin=begin, seeds=10**9, **SMALL)
    signal.signal(signal.SIGALRM, former)
    threads[0].join(WAIT)
    assert not threads[0].is_alive()


class Account:
    def __init__(self):
        self.balance = 0

    def book(self, amount):
        if self.balance + amount < 0:
            raise ValueError("not enough money")
        self.balance += amount
        return self.balance

    def stamp(self):
        self.time = next(Shared.clock)

    def keep(self):
        self.numbers = range(3)


@pytest.mark.thorough
def test_the_class_of_a_replicated():
    done, ends = [], []
    decree.simulate(Account, lambda random, client: ("book", random.randrange(-9, 9)), check=lambda account: account.balance >= 0,
                    query=lambda random, client: lambda account: account.balance, done=done.append, end=ends.append,
                    seeds=2, **SMALL)
    assert {type(each.error) for each in done if each.command} >= {type(None), ValueError} and type(ends[0]) is Account
    assert all(each.result >= 0 and (each.command or ["book"])[0] == "book" for each in done if each.error is None)
    decree.simulate(Account, lambda random, client: ("stamp",), seeds=1, **SMALL)  # A method need not be deterministic.
    for call, words in [(("keep",), "range cannot be replicated"),
                        (b"book", "must return a tuple"), (("book", "text"), "every call has raised.*TypeError")]:
        with pytest.raises(decree.SimulationError, match=words):
            decree.simulate(Account, lambda random, client: call, seeds=1, **SMALL)

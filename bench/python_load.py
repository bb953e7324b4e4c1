# SPDX-License-Identifier: MIT
"""python_load.py PACKAGE SYSTEM LOAD SIZE FOLDER -- prints names, and the CPU time of the whole process in microseconds.

SYSTEM is decree, which is taken from the folder PACKAGE, or pysyncobj. The load "records" has dataclasses in an object, and
"table" has numbers in a replicated dict. The cluster has one member; only decree's deploy has two, in one process.
"""
import concurrent.futures
import dataclasses
import functools
import importlib
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

IN_FLIGHT, FILL_STEP, PAUSE_SECONDS = 100, 10_000, 2


@dataclasses.dataclass
class Booking:
    seat: str
    user: str
    until: float
    sales: int = 0


class Seats:
    def __init__(self) -> None:
        self.bookings: dict[int, Booking] = {}

    def fill(self, count: int) -> None:
        self.bookings = {i: Booking(f"s{i}", f"u{i}", float(i)) for i in range(count)}

    def buy(self, seat: int) -> None:
        self.bookings[seat].sales += 1


class NextSeats(Seats):
    def buy(self, seat: int) -> None:
        self.bookings[seat].sales += 2


def measure(name: str, work: Callable[[int], object], repeats: int, calls: int = 1, pause: float = 0) -> None:
    costs = []
    for number in range(repeats):
        time.sleep(pause)
        began = time.process_time()
        work(number)
        costs.append(time.process_time() - began)
    print(name, statistics.median(costs) / calls * 1e6)


def measure_calls(call: Callable[[int], object], submit: Callable[[int], Any], size: int) -> None:
    measure("a_call", lambda number: call(number * 37 % size), 60)
    measure("a_call_of_100_in_flight", lambda _: [each.result() for each in [submit(i % size) for i in range(IN_FLIGHT)]],
            20, IN_FLIGHT)
    measure("a_call_after_a_pause", lambda number: call(number % size), 3, pause=PAUSE_SECONDS)


def measure_bulk(update: Callable[[dict[str, int]], object], items: Callable[[], Any], size: int) -> None:
    parts = [{f"key{i}": i for i in range(at, min(size, at + FILL_STEP))} for at in range(0, size, FILL_STEP)]
    measure("the_fill", lambda _: [update(part) for part in parts], 1)
    measure("items()", lambda _: list(items()), 3)


def with_decree(load: str, size: int, folder: str) -> None:
    decree = importlib.import_module("decree")
    with decree.Replicated(Seats(), types=[Booking], data_dir=folder, timeout=None) as seats:
        if load == "table":
            table = decree.Dict(seats)
            measure_bulk(table.update, table.items, size)
            return measure_calls(lambda i: table.update({f"key{i}": 0}), lambda i: table.set_async(f"key{i}", 1), size)
        seats.fill(size)
        measure_calls(seats.buy, seats.buy_async, size)
    with decree.Hub() as hub:
        old, new = (decree.Replicated(kind(), types=[Booking], name=name, cluster=["a", "b"], hub=hub, timeout=None)
                    for name, kind in (("a", Seats), ("b", NextSeats)))
        old.fill(size)
        measure("a_call_in_a_deploy", lambda number: new.buy(number % size), 15)
        measure("a_call_if_members_take_turns", lambda number: (old, new)[number % 2].buy(number % size), 15)


def with_pysyncobj(load: str, size: int, folder: str) -> None:
    def submit(method: Any, *arguments: object) -> Any:
        future: concurrent.futures.Future[object] = concurrent.futures.Future()
        method(*arguments, callback=lambda result, _error: future.set_result(result))
        return future

    peer, table = importlib.import_module("pysyncobj"), importlib.import_module("pysyncobj.batteries").ReplDict()

    class PeerSeats(peer.SyncObjConsumer):  # type: ignore[misc,name-defined]
        fill = peer.replicated(Seats.fill)
        buy = peer.replicated(Seats.buy)

    seats = PeerSeats()
    # Its journal stays in memory, because release 0.3.11 fails to write a large command to the file.
    settings = peer.SyncObjConf(fullDumpFile=f"{folder}/dump", bindAddress="127.0.0.1:0")
    node = peer.SyncObj("127.0.0.1:1", [], settings, consumers=[seats, table])
    seats.fill(size if load == "records" else 0, sync=True)
    if load == "table":
        measure_bulk(functools.partial(table.update, sync=True), table.items, size)
        measure_calls(lambda i: table.set(f"key{i}", 0, sync=True), lambda i: submit(table.set, f"key{i}", 1), size)
    else:
        measure_calls(functools.partial(seats.buy, sync=True), functools.partial(submit, seats.buy), size)
    node.destroy()


if __name__ == "__main__":
    sys.path.insert(0, sys.argv[1])
    {"decree": with_decree, "pysyncobj": with_pysyncobj}[sys.argv[2]](sys.argv[3], int(sys.argv[4]), sys.argv[5])

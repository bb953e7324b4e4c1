# SPDX-License-Identifier: MIT
"""shelf.py FOLDER [exact] -- a Replicated class, for the scene of that name. Each line of the input gets one line as its answer.

    add NAME      puts the samples on the shelf and into a dict, and takes a lock, all under this name
    check -       compares all of that with the samples, and prints the names
    lock NAME     takes a lock, and prints its token
    fill BYTES    makes a call that only fills the journal
    warnings -    prints the warnings that the package has logged

With "exact", the samples include values that only release 0.4.0 and later ones keep exactly.

The releases' data have these classes, methods and samples, so none of them may change.
"""
import collections
import dataclasses
import datetime
import decimal
import enum
import logging.handlers
import sys
import uuid

import decree

FOR_LONG = 10 ** 6  # seconds


class Color(enum.Enum):
    RED = "red"


@dataclasses.dataclass
class Book:
    title: str
    color: Color


Place = collections.namedtuple("Place", "row column")

SAMPLES = [None, True, -7, 1 << 100, 0.1, float("inf"), "Zürich\0", b"\0\xff", bytearray(b"ab"), (1, [2]), {3}, frozenset({4}),
           {(1, 2): "pair"}, collections.OrderedDict(b=1, a=2), collections.Counter("aab"), collections.defaultdict(list, a=[1]),
           collections.deque([1, 2], 5), decimal.Decimal("1.50"), uuid.UUID(int=4711), datetime.date(2001, 2, 3),
           datetime.time(4, 5, 6), datetime.datetime(2001, 2, 3, tzinfo=datetime.timezone.utc), datetime.timedelta(1, 2, 3),
           Book("Paxos", Color.RED), Place(1, 2)]
EXACT_SAMPLES = [datetime.time(2, 30, fold=1), -float("nan"), uuid.UUID(int=4712, is_safe=uuid.SafeUUID.safe),
                 datetime.datetime(2001, 2, 3, tzinfo=datetime.timezone(datetime.timedelta(hours=1), "CET"))]
LOGGED = logging.handlers.BufferingHandler(1000)


class Shelf:
    def __init__(self):
        self.names = []
        self.same_names = self.names  # two names for one list, which must still be one list after a load
        self.boxes = {}

    def put(self, name, *, samples):
        self.names.append(name)
        self.boxes[name] = samples

    def fill(self, filling):
        return len(filling)


def add(shelf, name):
    shelf.put(name, samples=SAMPLES)
    decree.Dict(shelf, "boxes")[name] = SAMPLES
    return lock(shelf, name)


def check(shelf, _):
    names = shelf.names
    assert shelf.same_names == names
    for boxes in shelf.boxes, decree.Dict(shelf, "boxes").copy():
        assert repr(boxes) == repr(dict.fromkeys(names, SAMPLES)), boxes  # repr() compares the types too
    assert all(decree.Lock(shelf, name).locked() for name in names)
    return " ".join(names)


def lock(shelf, name):
    return decree.Lock(shelf, name, ttl=FOR_LONG).acquire().token


def fill(shelf, count):
    decree.Dict(shelf, "filling")[0] = "x" * int(count)
    return shelf.fill("")


def warnings(*_):
    return [record.getMessage() for record in LOGGED.buffer]


def main(folder, exact=None):
    if exact:
        SAMPLES.extend(EXACT_SAMPLES)
    logging.basicConfig(handlers=[logging.StreamHandler(), LOGGED])
    with decree.Replicated(Shelf(), types=[Book, Color, Place], data_dir=folder, journal_bytes=1 << 20) as shelf:
        for line in sys.stdin:
            verb, word = line.split()
            print({"add": add, "check": check, "lock": lock, "fill": fill, "warnings": warnings}[verb](shelf, word), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])

# SPDX-License-Identifier: MIT
"""diary.py OPTIONS -- a member for this package and that of release 0.6.0. Each line of the input is an expression."""
import collections
import contextlib
import dataclasses
import datetime
import decimal
import enum
import json
import os
import sys
import uuid
import zoneinfo

import decree

FEE = int(os.environ.get("DIARY_FEE", 0))
BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")
NOON = datetime.datetime(2026, 10, 20, 12, tzinfo=BERLIN)
Place = collections.namedtuple("Place", "row column")
VALUES = [NOON, Place(1, 2), collections.defaultdict(int, c=1, b=0, a=2), -float("nan")]
Color = enum.Enum("Color", "RED")
Mode = enum.IntFlag("Mode", "READ WRITE")


@dataclasses.dataclass(eq=False)
class Link:
    to: object
    label: str = "é"


@dataclasses.dataclass(frozen=True, slots=True)
class Point:
    x: int


def rare_values():
    ring = Link(None)
    ring.to = [Link(ring), ring]
    zones = datetime.UTC, datetime.timezone(datetime.timedelta(hours=1), "CET"), None
    return [ring, ring, {Point(2), Point(1), "x", 3}, frozenset("abc"), Color.RED, Mode(3), 1 << 70, b"b", bytearray(b"a"), (),
            float("nan"), 1e300, True, None, decimal.Decimal("1e9"), uuid.UUID(int=5), NOON.date(), NOON.time().replace(fold=1),
            *(NOON.replace(tzinfo=zone) for zone in zones), NOON - NOON, collections.deque([1], 3), collections.Counter("aab"),
            collections.OrderedDict(z=[], y={}), uuid.UUID(int=6, is_safe=uuid.SafeUUID.safe)]


class Diary:
    def __init__(self):
        self.entries = []

    def note(self, value):
        self.entries.append(value)

    def book(self):
        self.entries.append(10 - FEE)


def use_dict():
    table = decree.Dict(diary)
    table.update({"a": 1, (1, b"k"): [Place(1, 2)], "gone": 0, "last": 0})
    table.popitem(), table.pop("gone"), table.add("a", 2), table.add((1, b"k"), [3]), table.setdefault("a", 9)
    table.setdefault("b", {"x": 1, "y": 2}), table.compare_and_set("b", {"y": 2, "x": 1}, 5), table.compare_and_set("a", 0, 7)
    decree.Dict(diary, "other").update(a=1), decree.Dict(diary, "other").clear()
    with decree.Lock(diary) as held:
        held.guard(table).add("a")
    with contextlib.suppress(decree.LockLostError):
        held.guard(table).add("a")


if __name__ == "__main__":
    with decree.Replicated(Diary(), types=[Place, Color, Mode, Link, Point], **json.loads(sys.argv[1])) as diary:
        for line in sys.stdin:
            try:
                print(eval(line), flush=True)
            except decree.Error as error:
                print(f"{type(error).__name__}: {error}", flush=True)

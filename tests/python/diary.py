# SPDX-License-Identifier: MIT
"""diary.py OPTIONS -- a member for this package and that of release 0.6.0. Each line of the input is an expression."""
import collections
import contextlib
import datetime
import json
import os
import sys
import zoneinfo

import decree

FEE = int(os.environ.get("DIARY_FEE", 0))
BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")
NOON = datetime.datetime(2026, 10, 20, 12, tzinfo=BERLIN)
Place = collections.namedtuple("Place", "row column")
VALUES = [NOON, Place(1, 2), collections.defaultdict(int, c=1, b=0, a=2), -float("nan")]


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
    with decree.Replicated(Diary(), types=[Place], **json.loads(sys.argv[1])) as diary:
        for line in sys.stdin:
            try:
                print(eval(line), flush=True)
            except decree.Error as error:
                print(f"{type(error).__name__}: {error}", flush=True)

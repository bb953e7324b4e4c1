# SPDX-License-Identifier: MIT
"""diary.py OPTIONS -- a member for this package and that of release 0.6.0. Each line of the input is an expression."""
import collections
import datetime
import json
import os
import pathlib
import sys
import zoneinfo

import decree

FEE = int(os.environ.get("DIARY_FEE", 0))
BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")
NOON = datetime.datetime(2026, 10, 20, 12, tzinfo=BERLIN)
Place = collections.namedtuple("Place", "row column")
VALUES = [NOON, Place(1, 2), collections.defaultdict(int, c=1, b=0, a=2), -float("nan")]


class Diary:
    HOME: object = pathlib.PurePath("/a/b")

    def __init__(self):
        self.entries = []

    def note(self, value):
        self.entries.append(value)

    def book(self):
        self.entries.append(10 - FEE - int(os.environ.get("DIARY_UNSEEN_FEE", 0)))


def close_unsaved():
    diary.node._session.before_close = lambda: None
    diary.close()


if __name__ == "__main__":
    with decree.Replicated(Diary(), types=[Place], **json.loads(sys.argv[1])) as diary:
        for line in sys.stdin:
            try:
                print(eval(line), flush=True)
            except decree.Error as error:
                print(f"{type(error).__name__}: {error}", flush=True)

# SPDX-License-Identifier: MIT
"""diary.py OPTIONS -- a member for this package and that of release 0.3.0. Each line of the input is an expression."""
import datetime
import decimal
import json
import os
import sys
import zoneinfo

import decree

FEE = int(os.environ.get("DIARY_FEE", 0))
BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")
NOON = datetime.datetime(2026, 10, 20, 12, tzinfo=BERLIN)


class Diary:
    def __init__(self):
        self.entries = []

    def note(self, value):
        self.entries.append(value)

    def note_in_berlin(self, moment):
        self.entries.append(moment.astimezone(zoneinfo.ZoneInfo("Europe/Berlin")))

    def book(self):
        self.entries.append(10 - FEE)

    def cents(self):
        self.entries.append(str(decimal.Decimal("0.125").quantize(decimal.Decimal("0.01"))))

    def fill(self, _padding):
        pass

    @decree.reads
    def last(self):
        return str(self.entries[-1])

    @decree.reads
    def a_week_later(self):
        return str(self.entries[-1] + datetime.timedelta(days=7))


if __name__ == "__main__":
    decimal.getcontext().rounding = os.environ.get("DIARY_ROUNDING", decimal.ROUND_HALF_EVEN)
    with decree.Replicated(Diary(), **json.loads(sys.argv[1])) as diary:
        table = decree.Dict(diary)
        for line in sys.stdin:
            try:
                print(eval(line), flush=True)
            except decree.Error as error:
                print(f"{type(error).__name__}: {error}", flush=True)

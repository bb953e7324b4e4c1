# SPDX-License-Identifier: MIT
"""Finds out which changes a test notices, in few runs of the test.

Most changes that one test has missed are missed by the next one too. So a test runs with many changes at once, and only a failure
is traced to its cause. A change counts as found when the test fails with it alone. One change can hide another, which may give a
survivor too many, but never one too few. A busy machine makes tests late too, so a late test has found a change only if it then
passes in time without it.
"""
from collections import Counter
from dataclasses import dataclass
from itertools import accumulate
from typing import Callable


@dataclass(frozen=True)
class Outcome:
    has_passed: bool
    met: set[int]  # the changes whose code has run, whether they were on or off
    seconds: float
    is_late: bool = False  # the test was stopped at its limit of time


class Search:
    def __init__(self, on_found: Callable[[int, str], None]) -> None:
        self.found: dict[int, str] = {}  # the name of the test that has found each change
        self.survived: Counter[int] = Counter()  # how many runs each change has passed
        self.on_found = on_found

    def likelier_half(self, suspects: set[int]) -> set[int]:
        """Returns some of the suspects, which together are about as likely to be the cause as the rest."""
        order = sorted(suspects, key=lambda number: (self.survived[number], number))
        sums = list(accumulate(1 / (1 + self.survived[number]) ** 2 for number in order))
        return set(order[:max(1, sum(part <= sums[-1] / 2 for part in sums))])

    def examine(self, name: str, run: Callable[[set[int]], Outcome], numbers: set[int], has_failed: bool = False) -> None:
        """Tries the changes on the test that `run` starts. has_failed says that it has just failed with them."""
        while numbers := numbers - set(self.found):
            outcome = run(numbers)
            suspects = numbers & outcome.met
            if outcome.has_passed:
                self.survived.update(suspects)
                return
            if not suspects:
                return
            # A test can fail by chance, so one failure is not enough.
            if len(numbers) == 1 and has_failed:
                if outcome.is_late and not run(set()).has_passed:
                    return
                if self.found.setdefault(min(numbers), name) == name:
                    self.on_found(min(numbers), name)
                return
            half = self.likelier_half(suspects)
            self.examine(name, run, half, True)
            numbers -= half
            has_failed = half.isdisjoint(set(self.found))

# SPDX-License-Identifier: MIT
"""Prints each result and the time that is left, and adds the result to the CSV file."""
import time

from harness.results import PROBLEM, Result, ResultFile, show


def minutes(seconds: float) -> str:
    return f"{round(seconds) // 60}:{round(seconds) % 60:02}"


class Progress:
    def __init__(self, file: ResultFile, estimates_s: list[float]) -> None:
        self.file, self.estimates_s = file, estimates_s
        self.began = self.case_began = time.monotonic()
        self.index = -1
        self.has_failures = False

    def left_s(self) -> float:
        """Returns the estimated time of the remaining cases, scaled by how the finished cases compared with their estimates."""
        steady_s = 60  # added to both sides of the ratio, so that one short case cannot distort it
        pace = (self.case_began - self.began + steady_s) / (sum(self.estimates_s[:self.index]) + steady_s)
        current_s = max(self.estimates_s[self.index] * pace - (time.monotonic() - self.case_began), 1)
        return current_s + sum(self.estimates_s[self.index + 1:]) * pace

    def begin_case(self, name: str, summary: str) -> None:
        self.index += 1
        self.case_began = time.monotonic()
        print(f"\n[{self.index + 1}/{len(self.estimates_s)}] {name}: {summary}", flush=True)

    def end_case(self) -> None:
        self.step(f"took {minutes(time.monotonic() - self.case_began)}")

    def step(self, text: str) -> None:
        print(f"{minutes(self.left_s()):>6} left  {text}", flush=True)

    def results(self, results: list[Result]) -> None:
        """Stores and prints the figures of one turn, or one problem."""
        for result in results:
            self.file.add(result)
        first = results[0]
        if first.group == PROBLEM:
            self.has_failures |= first.case.endswith("failed")
            self.step(f"{first.case.upper()}: {first.note}")
            return
        figures = (f"{result.case.rpartition(': ')[2]} {show(result.value or 0, result.unit)}" for result in results)
        self.step(f"{first.case.rpartition(': ')[0]:44} {first.system:9} {', '.join(figures)}")

# SPDX-License-Identifier: MIT
"""Tests that a switch has the effect of its change, and that a failure is traced to the right change."""
import subprocess
import tempfile
import unittest
from pathlib import Path

from changes import find_changes
from planting import clashes, plant
from run import Bug, keep_apart
from search import Outcome, Search
from trial import Test, run_test

FUNCTION = """static int mix(int a, int b, int c)
{
    struct { unsigned low : 2; } bits = {a};
    int sum = a < b + 1 ? 3 : ',' - 1;

    if (bits.low >= b && b != c && (a & 1) == 0) /* ( */
        sum += c > a;
    else
        sum = 2 * sum + (int[]){5, 7}[&a != &b];
    return sum * 2 + (a == 1 || b <= c ||
                      (c == 0 && a > 2));
}
"""
MAIN = '#include <stdio.h>\nint main(void) { for (int i = 0; i < 64; i++) printf("%d ", mix(i % 4, i / 4 % 4, i / 16)); }\n'


class Switches(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def build(self, name, function):
        subprocess.run(["cc", "-w", "-I", Path(__file__).parent, "-xc", "-", "-o", self.folder / name],
                       input=(function + MAIN).encode(), check=True)

    def shell(self, command, numbers):
        return run_test(Test("shell", ["sh", "-c", command], self.folder, {}, [], 0), 60, numbers)

    def test_each_switch_gives_the_results_of_its_change(self):
        left = dict(enumerate(find_changes(FUNCTION)))
        self.assertGreater(len(left), 15)
        self.build("original", FUNCTION)
        while left:
            together = {}
            for number, change in list(left.items()):
                if not any(clashes(FUNCTION, change, other) for other in together.values()):
                    together[number] = left.pop(number)
            self.build("planted", plant(FUNCTION, together))
            outcome = self.shell('[ "$(./planted)" = "$(./original)" ]', set())
            self.assertEqual((outcome.has_passed, outcome.met), (True, set(together)))
            for number, change in together.items():
                self.build("changed", change.apply(FUNCTION))
                self.assertTrue(self.shell('[ "$(./planted)" = "$(./changed)" ]', {number}).has_passed, change.describe(FUNCTION))

    def test_a_bound_is_met_only_by_a_value_on_it(self):
        function = "static int mix(int a, int b, int c)\n{\n    return (a < 3) + (b < 4);\n}\n"
        self.build("planted", plant(function, dict(enumerate(find_changes(function)))))
        self.assertEqual(self.shell("./planted", set()).met, {0})

    def test_only_a_test_that_is_stopped_is_late(self):
        self.assertTrue(run_test(Test("endless", ["tail", "-f", "/dev/null"], self.folder, {}, [], 0), 0, set()).is_late)
        self.assertFalse(self.shell("kill -KILL $$", set()).is_late)

    def test_changes_that_may_cancel_each_other_are_kept_apart(self):
        function = "int same(int a, int b)\n{\n    if (a == b)\n        return 1;\n    return a < 0;\n}\n"
        equal, less, condition = find_changes(function)
        bugs = [Bug("a.c", function, change) for change in (equal, less, condition)] + [Bug("b.c", function, condition)]
        self.assertEqual(keep_apart(dict(enumerate(bugs))), [{0, 1, 3}, {2}])


class Tracing(unittest.TestCase):
    def setUp(self):
        self.search, self.runs = Search(lambda number, name: None), 0

    def examine(self, fails, numbers, is_late=False):
        def run(on):
            self.runs += 1
            return Outcome(not fails(on), set(numbers), 1, is_late and bool(fails(on)))

        self.search.examine("test", run, set(numbers))
        return set(self.search.found)

    def test_exactly_the_noticed_changes_are_found(self):
        self.assertEqual(self.examine(lambda on: on & {0, 17, 18, 39}, range(40)), {0, 17, 18, 39})

    def test_changes_that_fail_only_together_survive(self):
        self.assertEqual(self.examine(lambda on: on >= {2, 3}, range(8)), set())

    def test_one_failure_by_chance_finds_nothing(self):
        self.assertEqual(self.examine(lambda on: self.runs == 1, [5]), set())

    def test_a_change_that_makes_the_test_late_is_found(self):
        self.assertEqual(self.examine(lambda on: 2 in on, range(4), is_late=True), {2})

    def test_a_test_that_is_late_without_a_change_finds_nothing(self):
        self.assertEqual(self.examine(lambda on: True, range(4), is_late=True), set())

    def test_a_new_change_is_suspected_before_old_survivors(self):
        for _ in range(10):
            self.examine(lambda on: False, range(40))
        self.assertEqual(self.examine(lambda on: 40 in on, range(41)), {40})
        self.assertEqual(self.runs, 10 + 3)


if __name__ == "__main__":
    unittest.main()

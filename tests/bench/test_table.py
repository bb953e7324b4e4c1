# SPDX-License-Identifier: MIT
"""Tests the case `table`: its ranking with given figures, and its rows with the real decree at their smallest."""
import csv
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BENCH = Path(__file__).resolve().parent.parent.parent / "bench"
SAMPLE = """case,system,value,unit,group,curve,x,note
fast,decree,10,us,table,,,
fast,etcd,20,us,table,,,
login,decree,110,us,table,,,
login,etcd,130,us,table,,,
login,floor,100,us,table,,,
slow,decree,400,us,table,,,
slow,etcd,100,us,table,,,
slow,floor,100,us,table,,,
near,decree,100,us,table,,,
near,libraft,199,us,table,,,
linear,decree,150,us,table,,,
linear,a tenth,10,us,table,,,
square,decree,1000,us,table,,,
square,a tenth,10,us,table,,,
"""
# The rows of the library, of many clients and of many watches need programs that only `make bench` builds.
WITHOUT_LOAD_PROGRAMS = "^(?!library|.*clients at|.*all watch).*(small|waiters, growth)$"


class Table(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.csv = self.folder / "run.csv"

    def script(self, status, name, *arguments):
        done = subprocess.run([sys.executable, "-B", BENCH / name, *arguments], capture_output=True, encoding="utf-8")
        self.assertEqual(done.returncode, status, done.stdout[-8000:] + done.stderr)
        return done.stdout + done.stderr

    def run_rows(self, status, pattern, *more):
        return self.script(status, "run", "--build", os.environ["DECREE_BUILD"], "--dir", self.folder, "--csv", self.csv,
                           "--only", "table", "--no-etcd", "--rounds", "1", "--seconds", "0.01", "--distinct-keys", "1",
                           "--rows", pattern, *more)

    def rows(self):
        return [row["case"] for row in csv.DictReader(self.csv.read_text(encoding="utf-8").splitlines()) if row["value"]]

    def test_the_worst_rows_come_first_and_the_shares_are_counted(self):
        self.csv.write_text(SAMPLE)
        self.script(0, "report", self.csv)
        lines = (self.folder / "run-report" / "tables.md").read_text(encoding="utf-8").splitlines()
        self.assertEqual([line for line in lines if line.startswith("| ")], [
            "| beside the peer | decree | peer | ratio | decree / floor |",
            "| slow | 400 µs | 100 µs | 0.25 | 4.0 |",
            "| login | 110 µs | 130 µs | 1.18 | 1.10 |",
            "| near | 100 µs | 199 µs | 1.99 |  |",
            "| fast | 10 µs | 20 µs | 2.00 |  |",
            "| ten times the size | decree | a tenth | growth |",
            "| square | 1 ms | 10 µs | 100.0 |",
            "| linear | 150 µs | 10 µs | 15.0 |",
            "| rows | share |",
            "| at least 2 times as fast as the peer | 1 of 4 (25 %) |",
            "| less, but within 1.2 times the floor | 1 of 4 (25 %) |",
            "| the peer is ahead | 1 of 4 (25 %) |",
            "| ten times the size takes at most 15 times as long | 1 of 2 (50 %) |"])

    def test_the_rows_run(self):
        out = self.run_rows(0, WITHOUT_LOAD_PROGRAMS, "--seed", "7")
        self.assertEqual({row.partition(",")[0] for row in self.rows()}, {"gRPC", "JSON", "command", "serve", "HTTPS", "lines"})
        self.assertIn("ten times the size takes", out)

    def test_the_printed_seed_repeats_the_sizes_and_another_changes_them(self):
        def sizes(*seed):
            out = self.run_rows(0, "gRPC, count, keys, small", *seed)
            return out.partition("seed of the table: ")[2].split()[0], self.rows()
        seed, rows = sizes()
        self.assertEqual(len(rows), 1)
        self.assertEqual(sizes("--seed", seed), (seed, rows))
        self.assertNotEqual(sizes("--seed", "1")[1], sizes("--seed", "2")[1])

    def test_a_pattern_without_rows_is_an_error(self):
        self.assertIn("no row matches --rows 'nothing'", self.run_rows(1, "nothing"))
        self.assertIn("is no regular expression", self.run_rows(2, "("))


if __name__ == "__main__":
    unittest.main()

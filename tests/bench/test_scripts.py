# SPDX-License-Identifier: MIT
"""Tests bench/run and bench/report. Shell scripts replace the programs that are measured."""
import csv
import os
import select
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "e2e"))
from wait import wait_until

BENCH = Path(__file__).resolve().parent.parent.parent / "bench"
SAMPLE = """case,system,value,unit,group,curve,x,note
etcd,,,,machine,,,3.4.23
"put, 1 client: mean latency",decree,300,us,puts,,,
"put, 1 client: mean latency",decree,9000,us,puts,,,
"put, 1 client: mean latency",decree,400,us,puts,,,
"put, 1 client: mean latency",decree,390,us,puts,,,
"put, 1 client: mean latency",decree,410,us,puts,,,
"put, 1 client: mean latency",floor,320,us,puts,,,
"put, 1 client: mean latency",etcd,1000,us,puts,,,
"put, 1000 clients: rate",decree,1500000,/s,puts,,,
"put, 1000 clients: rate",etcd,20000,/s,puts,,,
"10,000 keys: memory",decree,1.2e+07,bytes,keys,keys: a member's memory,10000,
"10,000 keys: memory",etcd,6e+07,bytes,keys,keys: a member's memory,10000,
"1,000,000 keys: memory",decree,1.7e+08,bytes,keys,keys: a member's memory,1000000,
tls failed,,,,problem,,,"no leader | after
60 s"
"""


def figures(mean_us):
    return f"printf 'mean_us {mean_us}\\nper_second {1000000 // mean_us}\\ncpu_us 50\\n'"


class Scripts(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.data, self.csv = self.folder / "data", self.folder / "run.csv"
        self.data.mkdir()
        (self.folder / "bench").mkdir()

    def program(self, name, text):
        path = self.folder / "bench" / name
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)

    def start(self, script, *arguments):
        return subprocess.Popen([sys.executable, "-B", BENCH / script, *arguments], stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, encoding="utf-8")

    def start_run(self, cases):
        return self.start("run", "--build", self.folder, "--dir", self.data, "--csv", self.csv, "--rounds", "1", "--only", cases)

    def finish(self, process, status):
        out = process.communicate(timeout=60)[0]
        self.assertEqual(process.returncode, status, out)
        return out

    def rows(self):
        return list(csv.DictReader(self.csv.read_text(encoding="utf-8").splitlines()))

    def tables(self):
        return (self.folder / "run-report" / "tables.md").read_text(encoding="utf-8").splitlines()

    def test_report_has_medians_ratios_problems_and_plots(self):
        self.csv.write_text(SAMPLE)
        out = self.finish(self.start("report", self.csv), 0)
        for line in ("| etcd | 3.4.23 |", "| puts | decree | etcd | ratio | floor | decree / floor |",
                     "| put, 1 client: mean latency | 400 µs | 1 ms | 2.5x (0.11 to 3) | 320 µs | 1.2x (0.94 to 30) |",
                     "| put, 1000 clients: rate | 1.5 million/s | 20,000/s | 75x |  |  |",
                     "| 1,000,000 keys: memory | 170 MB |  |  |", "| tls failed | no leader \\| after 60 s |"):
            self.assertIn(line, self.tables())
        plot = self.folder / "run-report" / "performance_keys.svg"
        self.assertIn(str(plot), out)
        texts = {text.strip() for text in ElementTree.parse(plot).getroot().itertext()}
        self.assertLessEqual({"a member's memory", "decree", "etcd", "keys", "10k", "1M", "100 MB"}, texts)

    def test_a_figure_that_a_second_run_does_not_repeat_is_no_single_number(self):
        second = self.folder / "second.csv"
        self.csv.write_text(SAMPLE)
        second.write_text(SAMPLE.replace("1500000", "800000").replace("1.7e+08", "3e+08").replace("1.2e+07", "1.4e+07"))
        self.finish(self.start("report", self.csv, second), 0)
        for line in ("| put, 1000 clients: rate | 800,000/s to 1.5 million/s | 20,000/s | unsteady: 40 to 75 |  |  |",
                     "| 1,000,000 keys: memory | 170 MB to 300 MB |  |  |",
                     "| 10,000 keys: memory | 13 MB | 60 MB | 5x (4 to 5) |"):
            self.assertIn(line, self.tables())

    def test_report_names_the_line_that_it_cannot_read(self):
        self.csv.write_text(SAMPLE.replace("9000", "slow"))
        self.assertIn(f"{self.csv}:4: ", self.finish(self.start("report", self.csv), 1))

    def test_the_list_shows_the_chosen_cases(self):
        self.assertIn("keepalive", self.finish(self.start("run", "--list"), 0))
        lines = self.finish(self.start("run", "--list", "--only", "turns,txns"), 0).splitlines()
        self.assertEqual([line.split()[0] for line in lines[1:]], ["txns", "turns"])

    def test_a_run_without_problems_exits_with_0(self):
        for name, mean_us in (("node_bench", 250), ("node_bench_polling", 220), ("raft_bench", 500), ("floor", 200)):
            self.program(name, f"{figures(mean_us)}; echo asleep_us 240")
        self.finish(self.start_run("library"), 0)
        self.assertIn("| library, 1 outstanding: mean latency | 250 µs | 500 µs | 2x | 200 µs | 1.2x | 240 µs | 1x |",
                      self.tables())
        self.assertEqual(os.listdir(self.data), [])

    def test_failures_are_reported_and_the_run_continues(self):
        self.program("node_bench", figures(250))
        self.program("floor", "echo the disk is full >&2; exit 3")
        out = self.finish(self.start_run("txns,library"), 1)
        for words in ("decree is missing", "raft_bench is missing", "exited with 3: the disk is full"):
            self.assertIn(words, out)
            self.assertIn(words, "".join(self.tables()))
        self.assertIn("library, 1000 outstanding: rate", [row["case"] for row in self.rows()])
        self.assertEqual(os.listdir(self.data), [])

    def stop_with(self, number, status):
        """Checks that this signal to bench/run ends the measured program and its child, although they ignore INT, TERM and
        HUP. Both hold a pipe open, so the pipe closes only when both have ended."""
        os.mkfifo(self.folder / "alive")
        alive = os.open(self.folder / "alive", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, alive)

        def next_bytes():
            self.assertTrue(select.select([alive], [], [], 60)[0], "the pipe is silent")
            return os.read(alive, 100)

        self.program("node_bench", figures(250))
        self.program("raft_bench", f"trap '' INT TERM HUP; exec >'{self.folder}/alive'; touch \"$3/file\"\n"
                                   "sleep 100 & echo running; wait")
        run = self.start_run("library")
        self.assertEqual(next_bytes(), b"running\n")
        self.assertIn("250", [row["value"] for row in self.rows()])
        self.assertNotEqual(os.listdir(self.data), [])
        run.send_signal(number)
        self.assertEqual(next_bytes(), b"")
        self.finish(run, status)
        wait_until(lambda: not os.listdir(self.data), 60, "the folder of the run is deleted")

    def test_ctrl_c_leaves_nothing_but_the_results(self):
        self.stop_with(signal.SIGINT, 130)
        self.assertIn("| interrupted | a signal stopped the run in the case library |", self.tables())

    def test_sigterm_leaves_nothing(self):
        self.stop_with(signal.SIGTERM, 143)

    def test_sigkill_leaves_nothing(self):
        self.stop_with(signal.SIGKILL, -signal.SIGKILL)

    def test_a_wrong_option_leaves_the_earlier_results(self):
        self.csv.write_text("earlier")
        for words, expected in [(["--build", self.data], "has no benchmarks"), (["--seconds", "1e308"], "is no number above 0")]:
            self.assertIn(expected, self.finish(self.start("run", "--csv", self.csv, "--dir", self.data, *words), 2))
        self.assertEqual(self.csv.read_text(), "earlier")

    def test_an_unknown_case_is_refused(self):
        self.assertIn("there is no case 'putz'; the cases are headline, ", self.finish(self.start_run("putz"), 2))


if __name__ == "__main__":
    unittest.main()

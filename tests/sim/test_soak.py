# SPDX-License-Identifier: MIT
"""test_soak.py SIMULATE_BROKEN -- a long simulation (a soak) covers the seeds that it names, and keeps its failures so
that they can be replayed."""
import json
import os
import pty
import re
import resource
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from wait import pass_time, wait_until

PROGRAM = os.path.abspath(sys.argv.pop(1))
SHORT = "--calm --seconds 100ms --election 100ms --operations 5".split()
HOPELESS = [*SHORT, "--delay", "60s"]
ASSERTION, CRASH, HANG = 1001, 1003, 1005  # the seeds that broken_runs.c breaks


def state_of(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    except OSError:
        return ["Z", "0"]


def workers_of(process, count):
    def find():
        found = [int(name) for name in os.listdir("/proc") if name.isdigit() and state_of(name)[1] == str(process.pid)]
        return found if len(found) == count else None
    return wait_until(find, 60, "the workers start")


class Soak(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)

    def start(self, *words, **more):
        more = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **more}
        process = subprocess.Popen([PROGRAM, *map(str, words)], cwd=self.folder, text=True, start_new_session=True, **more)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, status):
        out, errors = process.communicate(timeout=480)
        self.assertEqual(process.returncode, status, (out[-2000:], errors))
        return out, errors

    def sim(self, status, *words, **more):
        return self.finish(self.start(*words, **more), status)

    def soak(self, status, *words):
        return [json.loads(line) for line in self.sim(status, "--json", *words)[0].splitlines()]

    def files(self):
        return sorted((self.folder / "findings").glob("*"))

    def test_all_kinds_run_and_the_summary_names_their_seeds(self):
        out, _ = self.sim(0, "--forever", "--seeds", "16..18", "--jobs", 2)
        self.assertEqual(out.splitlines()[1:], [
            "  log        3 runs, seeds 16..18", "  registers  3 runs, seeds 16..18",
            "  etcd       3 runs, seeds 16..18",
            "  wires      1 run, seeds 17..17 in steps of 17", "  scenarios  1 run, seeds 17..17 in steps of 17",
            "To continue, give --seed 19"])
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_each_kind_makes_its_own_runs(self):
        def options(*words):
            return [finding["options"] for finding in self.soak(1, "--seed", 17, "--jobs", 1, *HOPELESS, *words)[:-1]]
        log, registers, etcd, wire = options("--count", 1)
        self.assertEqual("--etcd " + log, etcd)
        self.assertEqual(options("--count", 1, "--etcd"), [etcd])
        self.assertEqual("--registers " + log, registers)
        self.assertRegex(wire, "--seed 17 .*--wire [12]")
        self.assertEqual(options("--count", 1, "--registers"), [registers])
        self.assertEqual({re.search(r"--wire (\d)", line)[1] for line in options("--count", 6, "--kind", "wires")}, {"1", "2"})
        self.assertRegex(options("--count", 1, "--scenario", "chained")[0], "--scenario chained")
        scenarios = {re.search(r"--scenario (\w+)", line)[1] for line in options("--count", 8, "--scenario", "all")}
        self.assertGreater(len(scenarios), 1)

    def test_runs_use_the_storage_of_a_server_and_replay(self):
        *findings, _ = self.soak(1, "--seed", 1, "--count", 6, "--kind", "log", "--spare-bytes", "1k", *HOPELESS[1:])
        self.assertEqual({re.search(r"--spare-bytes (\d+)", finding["options"])[1] for finding in findings}, {"1024"})
        stored = [finding for finding in findings if re.search("--exchange ", finding["options"])]
        self.assertTrue(0 < len(stored) < len(findings), findings)
        self.assertIn("This is the failure", self.sim(1, "--replay", stored[0]["file"])[1])

    def test_all_is_a_name_for_the_five_kinds(self):
        self.assertEqual(len(self.soak(0, "--seed", 1, "--count", 1, "--kind", "all", *SHORT)[-1]["kinds"]), 5)

    def test_the_first_seed_is_random(self):
        self.assertNotEqual(*(self.soak(0, "--count", 1, *SHORT)[-1]["first_seed"] for _ in range(2)))

    def test_seeds_that_contradict_a_knob_are_counted(self):
        summary, = self.soak(0, "--seed", 1, "--count", 12, "--kind", "log", "--vote-quorum", 4, *SHORT[1:])
        counts = summary["kinds"]["log"]
        self.assertTrue(counts["runs"] > 0 and counts["skipped"] > 0 and counts["runs"] + counts["skipped"] == 12, counts)

    def test_a_failure_is_kept_and_replayed(self):
        finding, summary = self.soak(1, "--seed", 3, "--count", 1, "--kind", "log", *HOPELESS)
        self.assertEqual((summary["ok"], summary["findings"], summary["kept"]), (False, 1, 1))
        self.assertEqual(self.files(), [self.folder / finding["file"]])
        out, errors = self.sim(1, "--replay", finding["file"], "--trace", "--svg", "run.svg")
        direct, _ = self.sim(1, *finding["options"].split(), "--trace")
        self.assertEqual(*(re.sub(r"in [\d.]+ s", "", text) for text in (out, direct)))
        self.assertIn(finding["text"], out)
        self.assertIn("This is the failure", errors)
        self.assertIn("</svg>", (self.folder / "run.svg").read_text())

    def test_assertions_crashes_and_hangs_are_findings(self):
        *findings, summary = self.soak(1, "--forever", "--seeds", "1000..1006", "--kind", "log", "--cpu-limit", "500ms", *SHORT)
        found = {finding["seed"]: finding for finding in findings}
        self.assertEqual((summary["runs"], summary["next_seed"], len(found)), (7, 1007, 3))
        self.assertRegex(found[ASSERTION]["text"], r"^\S*broken_runs.c:\d+: .*seed != ")
        for seed, checker, status in [(ASSERTION, "assertion", -signal.SIGABRT), (CRASH, "crash", -signal.SIGSEGV),
                                      (HANG, "hang", 1)]:
            self.assertEqual(found[seed]["checker"], checker)
            out, _ = self.sim(status, "--replay", found[seed]["file"], "--cpu-limit", "500ms", "--svg", f"{seed}.svg")
            self.assertIn(f"checker:  {checker}\n", out)
            self.assertIn("</svg>", (self.folder / f"{seed}.svg").read_text())
            failure, = self.soak(status, "--replay", found[seed]["file"], "--cpu-limit", "500ms")
            self.assertEqual(failure, {"ok": False, "seed": seed, "checker": checker})

    def test_the_replay_of_a_slow_run_names_the_limit(self):
        finding, _ = self.soak(1, "--seed", 3, "--count", 1, "--kind", "log", *HOPELESS)
        path = self.folder / finding["file"]
        path.write_text(re.sub("checker: .*", "checker: hang", re.sub(r"--delay \S+", "", path.read_text())))
        self.assertIn("a lower --cpu-limit", self.sim(0, "--replay", path)[1])

    def test_errors_name_the_remedy(self):
        for words, expected in [("--scenario killed_in_turn", "only with --registers"), ("--replay a b", "takes one file"),
                                ("--registers --scenario chained", "only without --registers"), (f"--seed {2**64}", "too large")]:
            self.assertIn(expected, self.sim(64, *words.split())[1])

    def test_the_files_are_bounded_and_leave_room_for_other_failures(self):
        summary = self.soak(1, "--seed", 1, "--count", 23, "--kind", "log", *HOPELESS)[-1]
        self.assertEqual((summary["findings"], summary["kept"], len(self.files())), (23, 20, 20))
        self.assertEqual(self.soak(1, "--seed", CRASH, "--count", 1, "--kind", "log", *SHORT)[-1]["kept"], 1)
        for number in range(1000 - 21):
            (self.folder / "findings" / str(number)).touch()
        out, _ = self.sim(1, "--seed", ASSERTION, "--count", 1, "--kind", "log", *SHORT)
        self.assertIn("not kept: the folder has too many files", out)

    def test_edited_and_damaged_files(self):
        self.soak(1, "--seed", 3, "--count", 1, "--kind", "log", *HOPELESS)
        text = self.files()[0].read_text()
        windows = "\ufeff" + text.replace("\n", " \r\n")
        for data, status, expected in [
                (windows, 1, "This is the failure"), (windows.encode("utf-16-le"), 65, "UTF-16"),
                (text + "note: of a later version", 1, "This is the failure"),
                (re.sub("version: .*", "version: 0.0.1", text), 1, "from decree 0.0.1"),
                (text.replace("because: ", "because: not "), 1, "differs"),
                (re.sub(r"--delay \S+", "", text), 0, "passes now"),
                (text.replace("finding: 1", "finding: 2"), 65, "unknown format 2"),
                (text.replace("--delay", "--tides"), 65, "option --tides is unknown"),
                (text.replace("--seed 3", ""), 65, "--seed is missing"),
                (text.replace("--calm", "--nodes 99"), 65, "nodes must be"),
                (text.replace("--calm", "--calm " * 300), 65, "too many"),
                (text.replace("--calm", "x" * 5000), 65, "line 4: the line is too long"),
                (text[:text.index("--delay")], 65, "no field 'checker'"), (text + text, 65, "occurs twice"),
                ("", 65, "not a finding"), ("hello\n", 65, "line 1"), (bytes(range(256)), 65, "edited.txt")]:
            (self.folder / "edited.txt").write_bytes(data if isinstance(data, bytes) else data.encode())
            self.assertIn(expected, self.sim(status, "--replay", "edited.txt")[1])
        self.assertIn("cannot read", self.sim(66, "--replay", "missing.txt")[1])

    def test_wrong_options(self):
        for words in ["--for 0", "--for 8", "--count 0", "--forever --jobs 0", "--jobs 2", "--forever --kind log,",
                      "--forever --kind log --registers", "--count 2 --seeds 1..2", "--forever --nodes 99", "--replay a --seed 1",
                      "--forever --trace", "--replay a --loss 1%", "--forever --scenario none", f"--count 2 --seed {2**63 - 2}"]:
            self.sim(64, *words.split())
        (self.folder / "findings").touch()
        self.assertIn("cannot keep findings", self.sim(73, "--forever")[1])

    def test_a_worker_that_cannot_start_is_an_error(self):
        out, errors = self.sim(71, "--forever", "--jobs", 20, *SHORT,
                               preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (10, 10)))
        self.assertIn("cannot start a worker", errors)
        self.assertTrue(out.startswith("FAILED"), out)

    def test_the_time_ends_a_soak(self):
        summary, = self.soak(0, "--for", "50ms", "--kind", "log", "--findings", self.folder / "a/b/c", *SHORT)
        self.assertEqual(os.listdir(self.folder), [])
        self.assertEqual((summary["ended_by"], summary["runs"]), ("time", summary["next_seed"] - summary["first_seed"]))
        self.assertGreaterEqual(summary["seconds"], 0.05)

    def test_ctrl_c_on_a_terminal_is_no_finding(self):
        terminal, line = pty.openpty()
        self.addCleanup(os.close, terminal)
        process = self.start("--forever", "--jobs", 2, "--json", *SHORT, stderr=line, env={**os.environ, "TERM": "xterm"},
                             preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        os.close(line)
        shown = b""
        while not re.search(rb"\r0:\d\d:\d\d, 0 found, \d+ runs/s, log [1-9]\d*, registers \d+, etcd \d+, wires \d+\x1b\[K",
                            shown):
            shown += os.read(terminal, 4096)
        os.killpg(process.pid, signal.SIGINT)
        self.assertEqual(json.loads(self.finish(process, 0)[0])["ended_by"], "signal")

    def test_json_names_the_largest_seed(self):
        self.assertEqual(self.soak(1, "--seed", 2**64 - 1, *HOPELESS)[0]["seed"], 2**64 - 1)

    def test_a_run_whose_worker_is_killed_is_repeated_once(self):
        process = self.start("--seed", HANG, "--count", 1, "--jobs", 1, "--kind", "log", "--json", "--findings", "a//b/", *SHORT)
        first, = workers_of(process, 1)
        os.kill(first, signal.SIGKILL)
        wait_until(lambda: workers_of(process, 1) != [first], 60, "another worker starts")
        os.kill(workers_of(process, 1)[0], signal.SIGKILL)
        finding, summary = map(json.loads, self.finish(process, 1)[0].splitlines())
        self.assertEqual((finding["seed"], finding["checker"], summary["runs"]), (HANG, "crash", 1))
        self.assertEqual(len(list((self.folder / "a/b").iterdir())), 1)

    def test_a_stopped_worker_is_no_hang_and_its_seed_is_not_covered(self):
        process = self.start("--forever", "--seeds", "2000..9999999", "--jobs", 1, "--kind", "log", "--cpu-limit", "500ms",
                             *SHORT, preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
        worker, = workers_of(process, 1)
        wait_until(lambda: int(state_of(worker)[11]) > 0, 60, "the worker runs")
        os.kill(worker, signal.SIGSTOP)
        process.send_signal(signal.SIGHUP)
        pass_time(1)
        os.kill(worker, signal.SIGCONT)
        used = int(state_of(worker)[11])
        wait_until(lambda: int(state_of(worker)[11]) > used + 5, 60, "the worker goes on")
        os.kill(worker, signal.SIGSTOP)
        process.terminate()
        out, errors = self.finish(process, 0)
        runs = int(re.match(r"ok: (\d+) runs", out)[1])
        self.assertIn(f"seeds 2000..{1999 + runs}\nTo continue, give --seeds {2000 + runs}..9999999\n", out)
        self.assertRegex(errors, r" left, 0 found, \d+ runs/s, log \d+; next seed \d+\n")

    def test_no_worker_outlives_a_killed_soak(self):
        process = self.start("--forever", "--seed", HANG, "--jobs", 1, *SHORT)
        worker, = workers_of(process, 1)
        wait_until(lambda: int(state_of(worker)[11]) > 5, 60, "the worker hangs")
        process.kill()
        wait_until(lambda: state_of(worker)[0] == "Z", 30, "the worker ends")


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    unittest.main()

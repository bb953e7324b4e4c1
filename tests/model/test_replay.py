# SPDX-License-Identifier: MIT
"""test_replay.py BUILD ROOT [--all] -- the model allows runs of the shipped core, and refuses those of broken cores.

With --all it builds each mutant that the model can see, and not only the first two.
"""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import replay

BUILD, ROOT = (Path(argument).resolve() for argument in sys.argv[1:3])
sys.path.insert(0, str(ROOT / "tests/mutants"))
import run as mutants
from mutant_table import parse

TRACE = BUILD / "tests/model/trace"
WHOLE = ["--wipe", "0", "--damage", "0", "--old-copy", "0"]
CHANGES = ["--members", "50ms", "--crash", "200ms", "--leader-loss", "50%", "--operations", "100", "--register-clients", "0"]

# Maps mutants of tests/mutants/ to a part of the text with which the model refuses them. The other mutants break things that
# the model does not cover, such as reads.
MUTANTS = {
    "proposals_after_the_change": "change_is_last",
    "skip_sync_before_p2b": "vote_is_durable",
    "ballot_goes_on": "keeps its ballot",
    "scout_of_an_earlier_configuration": "stale_scout_gives_up",
    "epoch_not_compared": "epoch",
    "learner_votes": "needs_vote_quorum",
    "learner_promises": "needs_prepare_quorum",
    "skip_sync_before_p1b": "promise_is_durable",
    "reuse_ballot_after_crash": "promise_is_durable",
    "count_vote_twice": "needs_vote_quorum",
    "vote_quorum_one_short": "needs_vote_quorum",
    "prepare_quorum_one_short": "needs_prepare_quorum",
    "adopt_lowest_ballot": "leader_inherits",
    "ignore_accepted": "leader_inherits",
    "apply_across_gap": "only where it has voted",
    "decide_without_ballot": "watermark_is_per_ballot",
    "forget_promise": "vote_keeps_promise",
    "forget_promise_at_restart": "A1",
    "p1b_without_values": "reports all votes",
    "learn_keeps_old": "the command of its vote",
    "journal_without_sync": "A[13]|watermark",
}


def build_mutant(name, folder):
    """Builds a mutant as tests/mutants/run.py does, but with the program `trace`."""
    mutant = next(each for table in ("mutants.txt", "members.txt") for each in parse(ROOT / "tests/mutants" / table)
                  if each.name == name)
    link = mutants.link_command(BUILD, "tests/model/trace")
    return Path(mutants.build_mutant(BUILD, ROOT, mutant, mutants.compile_commands(BUILD), link, folder))


class Replay(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="decree-model-")))
        cls.replayer = replay.Replayer(cls.folder / "replay")

    def record(self, *options, program=TRACE):
        return replay.record(program, list(options), self.folder / "trace.txt")[0]

    def refusal(self, lines):
        return "\n".join(self.replayer.check("\n".join(lines)).refusal)

    def test_runs_with_faults_and_changes_are_allowed(self):
        missing = {"change_inherited", "decided_by_disjoint_voters", "stale_change_decided", "ballot_kept", "crash_loses_vote",
                   "decided_by_catch_up", "decided_by_watermark"}
        for seed in range(1, 50):
            for options in (WHOLE, [*CHANGES, "--nodes", "3"],
                            [*CHANGES, "--nodes", "5", "--checkpoint-bytes", "16k", "--tail-bytes", "0"]):
                reached = replay.check_seeds(self.replayer, TRACE, range(seed, seed + 1), options)
                self.assertIsNotNone(reached)
                missing -= set(reached)
            if seed >= 3 and not missing:
                return
        self.fail(f"no run has reached {missing}")

    def test_the_trace_does_not_change_the_run(self):
        digests = [re.search(r"digest \w+", subprocess.check_output([*command, "--seed", "2"], text=True))[0]
                   for command in ([TRACE, self.folder / "trace.txt"], [BUILD / "tests/sim/simulate"])]
        self.assertEqual(digests[0], digests[1])

    def test_a_damaged_disk_cuts_the_run(self):
        verdict = self.replayer.check(self.record("--scenario", "damaged_records"))
        self.assertEqual(verdict.refusal, [])
        self.assertRegex(verdict.cut, "member . starts with a damaged")

    def test_a_trace_with_missing_steps_is_refused(self):
        lines = self.record("--calm", "--seconds", "300ms", "--operations", "10").splitlines()
        self.assertEqual(self.refusal(lines), "")
        for name, words in {"sync_promise": "promise_is_durable", "sync_vote": "vote_is_durable", "send_p1b": "p1b that was sent",
                            "take_p1b": "needs_prepare_quorum", "send_p2b": "needs_vote_quorum", "propose": "answers a p2a",
                            "announce": "has announced"}.items():
            with self.subTest(name):
                self.assertIn(words, self.refusal(line for line in lines if line.split()[0] != name))

    def test_a_refusal_names_the_event_and_the_rule(self):
        self.assertEqual(self.refusal(["first v1,2,3 2 2", "promise n2 b7.1", "promise n2 b6.3"]),
                         "event:    line 3: n2 promises ballot 6.n3\n"
                         "breaks:   A1: a promise is higher than the one before (rule promise_grows)")

    def test_what_cannot_be_checked_is_not_allowed(self):
        self.assertIn("empty", self.refusal([]))
        self.assertIn("too large", self.refusal(["first v1 1 1", "propose n1 b1.1 99999 c0.0.0"]))

    def first_refusal(self, program):
        for seed in range(1, 200):
            refusal = self.refusal(self.record("--seed", str(seed), *CHANGES, program=program).splitlines())
            if refusal:
                return f"seed {seed}\n{refusal}"
        return "no refusal"

    def test_mutants_of_the_core_are_refused(self):
        for name, words in list(MUTANTS.items())[:None if "--all" in sys.argv else 2]:
            with self.subTest(name), tempfile.TemporaryDirectory(prefix="decree-mutant-") as folder:
                refusal = self.first_refusal(build_mutant(name, folder))
                print(f"mutant {name}: {refusal}", flush=True)
                self.assertRegex(refusal, f"breaks: .*({words})")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], warnings="ignore")

# SPDX-License-Identifier: MIT
"""test_bank.py BANK1 BANK2 -- three processes are killed, upgraded, rolled back and switched, and no cent is wrong.

BANK1 may be linked with the library of the last release.
"""
import os
import random
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), os.pardir))
from ports import free_ports

OLD, NEW = map(os.path.abspath, sys.argv[1:3])
REFUSALS = "has switched to version 2|has agreed to switch to version 2|from a later release"
MEMBERS = range(3)


class BankTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.cluster = ",".join(f"n{i + 1}=127.0.0.1:{port}" for i, port in enumerate(free_ports(3)))
        self.processes = {}
        self.addCleanup(lambda: [self.kill(at) for at in MEMBERS])
        self.random = random.Random(1)
        self.balances, self.unit = [0, 0, 0, 0], "euros"
        for at in MEMBERS:
            self.start(at, OLD)
        for account in range(4):
            self.assertEqual(self.ask(0, f"deposit {account} 100"), "ok")
            self.balances[account] += 100
        self.expect_balances()

    def kill(self, at):
        if process := self.processes.pop(at, None):
            process.kill()
            process.communicate()

    def start(self, at, program):
        self.kill(at)
        with open(self.folder / f"errors{at}", "w", encoding="utf-8") as errors:
            self.processes[at] = subprocess.Popen([program, f"n{at + 1}", self.cluster], cwd=self.folder, stdin=subprocess.PIPE,
                                                  stdout=subprocess.PIPE, stderr=errors, bufsize=0)

    def send(self, at, line):
        try:
            self.processes[at].stdin.write(line.encode() + b"\n")
        except BrokenPipeError:  # the program has refused to start, and its answer is empty
            pass

    def answer(self, at):
        return self.processes[at].stdout.readline().decode().strip()

    def ask(self, at, line):
        self.send(at, line)
        return self.answer(at)

    def transfer(self, at, meanwhile=lambda: None):
        source, target, euros = self.random.randrange(4), self.random.randrange(4), self.random.randrange(80)
        amount, fee = (euros, 0) if self.unit == "euros" else (100 * euros, 50)
        is_covered = self.balances[source] >= amount + fee
        self.send(at, f"transfer {source} {target} {euros}")
        meanwhile()
        self.assertEqual(self.answer(at), "ok" if is_covered else "not enough money")
        if is_covered:
            self.balances[source] -= amount + fee
            self.balances[0] += fee
            self.balances[target] += amount

    def replace(self, at, program):
        """Kills a member and starts it with this program, while another member has a transfer of money under way."""
        self.transfer((at + 1) % 3, lambda: self.start(at, program))
        self.transfer(at)

    def switch(self, at):
        while (answer := self.ask(at, "switch")) != "ok":
            self.assertRegex(answer, "switch|cannot run")
        self.balances, self.unit = [100 * balance for balance in self.balances], "cents"

    def expect_balances(self):
        for at in MEMBERS:
            self.assertEqual(self.ask(at, "show"), " ".join(map(str, [*self.balances, self.unit])))

    def expect_refusal(self, at):
        self.assertEqual(self.processes[at].wait(), 1)
        self.assertRegex((self.folder / f"errors{at}").read_text(encoding="utf-8"), REFUSALS)

    def files_of(self, at):
        return {path: path.read_bytes() for path in (self.folder / f"bank-n{at + 1}").rglob("*") if path.is_file()}

    def test_an_upgrade_the_way_back_and_the_switch(self):
        self.replace(0, NEW)
        self.replace(1, NEW)
        while "n3 cannot run version 2" not in (answer := self.ask(0, "switch")):
            self.assertIn("does not answer", answer)
        self.replace(2, NEW)
        self.assertEqual(self.ask(2, "save"), "ok")
        self.expect_balances()
        for at in MEMBERS:
            self.replace(at, OLD)
        self.expect_balances()
        for at in MEMBERS:
            self.replace(at, NEW)
        self.switch(1)
        for at in MEMBERS:
            self.replace(at, NEW)
        self.kill(0)
        before = self.files_of(0)
        self.start(0, OLD)
        self.expect_refusal(0)
        self.assertEqual(self.files_of(0), before)
        self.transfer(1)
        for at in MEMBERS:
            self.start(at, NEW)
        self.expect_balances()

    def test_a_rollback_during_the_switch_is_refused_or_prevents_it(self):
        for at in MEMBERS:
            self.replace(at, NEW)
        self.send(0, "switch")
        self.start(2, OLD)
        first, shown = self.answer(0), self.ask(2, "show")
        if shown == "":
            self.expect_refusal(2)
        else:
            self.assertNotEqual(first, "ok")
            self.expect_balances()
        self.start(2, NEW)
        self.switch(0)
        self.transfer(2)
        self.expect_balances()


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])

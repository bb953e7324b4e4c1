# SPDX-License-Identifier: MIT
"""test_faulty_bank.py BANK1 FAULTY -- a member that applies version 1 differently is refused, and the old program goes on."""
import sys
import unittest

import test_bank

PATIENCE_SECONDS = 120


class FaultyBankTest(test_bank.BankTest):
    def test_a_faulty_upgrade_is_noticed(self):
        self.start(0, test_bank.NEW)
        self.assertEqual(self.processes[0].wait(PATIENCE_SECONDS), 1)
        self.assertIn("has another state than it had before", (self.folder / "errors0").read_text(encoding="utf-8"))
        self.start(0, test_bank.OLD)
        self.expect_balances()


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "FaultyBankTest.test_a_faulty_upgrade_is_noticed"])

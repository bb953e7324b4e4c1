# SPDX-License-Identifier: MIT
"""test_faulty_bank.py BANK1 FAULTY -- a member that applies version 1 differently ends, and the old program repairs it."""
import sys
import time
import unittest

import test_bank

PATIENCE_SECONDS = 120


class FaultyBankTest(test_bank.BankTest):
    def test_a_faulty_upgrade_is_noticed(self):
        deadline = time.monotonic() + PATIENCE_SECONDS
        self.start(0, test_bank.NEW)
        while "has another state" not in self.ask(0, "deposit 1 0"):
            self.assertLess(time.monotonic(), deadline)
        self.start(0, test_bank.OLD)
        self.expect_balances()


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "FaultyBankTest.test_a_faulty_upgrade_is_noticed"])

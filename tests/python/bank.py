# SPDX-License-Identifier: MIT
"""bank.py FEE OPTIONS -- a member whose class depends on the fee. Each line of the input is a method or an attribute."""
import json
import sys

import decree


def new_account(fee):
    class Account:
        def __init__(self):
            self.balance = self.calls = 0

        def count(self):
            self.calls += 1
            return self.calls

        def book(self, padding=""):
            self.balance += 10 - fee
            self.padding = padding
            return self.balance

    return Account()


if __name__ == "__main__":
    with decree.Replicated(new_account(int(sys.argv[1])), **json.loads(sys.argv[2])) as account:
        for line in sys.stdin:
            try:
                if line.startswith("count"):  # The request's session and number follow.
                    print(account.with_request_id(*map(int, line.split()[1:])).count(), flush=True)
                elif line == "session\n":
                    print(account.open_session(), flush=True)
                else:
                    print(account.book() if line == "book\n" else account.balance, flush=True)
            except decree.Error as error:
                print(type(error).__name__, flush=True)

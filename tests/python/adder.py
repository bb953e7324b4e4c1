# SPDX-License-Identifier: MIT
"""adder.py OPTIONS -- a Node that also runs with release 0.6.0. It answers each line with the value of that expression."""
import json
import sys

import decree


class Adder:
    total = 0

    def apply(self, command):
        self.total += int(command)
        return self.total


if __name__ == "__main__":
    options = json.loads(sys.argv[1])
    del options["timeout"]
    with decree.Node(Adder(), digest=vars, **options) as node:
        for line in sys.stdin:
            try:
                print(eval(line), flush=True)
            except decree.Error as error:
                print(type(error).__name__, flush=True)

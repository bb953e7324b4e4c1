# SPDX-License-Identifier: MIT
"""counter.py NAME CLUSTER -- a replicated counter in Python. Run it in three terminals, as n1, n2 and n3:

    python3 counter.py n1 n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003

A line with a number adds it, and an empty line reads the counter. The member's data are in NAME.data.
"""
import sys

import decree

TIMEOUT_SECONDS = 30


class Counter:
    def __init__(self) -> None:
        self.value = 0

    def apply(self, command: bytes) -> int:
        try:
            self.value += int(command)
        except ValueError:
            raise decree.Rejected(f"{command!r} is not a number") from None
        return self.value

    def save(self) -> bytes:
        return b"%x" % self.value

    def load(self, state: bytes) -> None:
        self.value = int(state, 16)


def answer(node: decree.Node[Counter], line: bytes) -> int:
    if line:
        return node.propose(line, timeout=TIMEOUT_SECONDS)
    return node.read(lambda counter: counter.value, timeout=TIMEOUT_SECONDS)


def main(name: str, cluster: str) -> None:
    with decree.Node(Counter(), name=name, cluster=cluster, data_dir=f"{name}.data", digest=Counter.save) as node:
        for line in sys.stdin.buffer:
            try:
                print(answer(node, line.strip()), flush=True)
            except (decree.Rejected, decree.TimedOutError, decree.LostError) as error:
                print(error, flush=True)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        main(*sys.argv[1:])
    except decree.Error as error:
        sys.exit(f"counter.py: {error}")
    except KeyboardInterrupt:
        sys.exit(130)

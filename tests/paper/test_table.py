# SPDX-License-Identifier: MIT
"""test_table.py ROOT -- the table at the head of src/paxos/paxos.c names a place in the code for each part of the paper,
and each such place exists."""
import os
import re
import sys

# What "Paxos Made Moderately Complex" defines: messages, state, functions and invariants, by process, and its practical parts.
PAPER = {
    "Acceptor": "p1a p2a p1b p2b ballot_num accepted",
    "Scout": "spawn p1a p1b adopted preempted waitfor pvalues",
    "Commander": "spawn p2a p2b decision preempted waitfor",
    "Leader": "propose adopted preempted pmax update ballot_num active proposals",
    "Replica": "request propose decision perform state response slot_in slot_out requests proposals decisions WINDOW "
               "reconfiguration",
    "Invariants": "A1 A2 A3 A4 A5 C1 C2 R1 R2 R3 R4 R5",
    "Practice": "liveness timeouts lost disk reduction garbage colocation read",
}


def read(root, path):
    with open(os.path.join(root, path), encoding="utf-8") as file:
        return file.read()


def rows(head):
    """Yields (process, part, place) for each line of the table."""
    process = None
    for line in head.split("\n"):
        if re.match(r" \*   [A-Z]\w+( \(|$)", line):
            process = line.split()[1]
        row = re.match(r" \*     (\S.*?)  +(\S.*)", line)
        if process and row:
            yield process, row.group(1), row.group(2)


def places(text):
    """Yields (file, name) for each name in a text such as "file.c: name, name" or "file.c: name; file.h: name"."""
    for path, names in re.findall(r"([\w/]+\.[ch]): (\w+(?:, \w+)*)", text):
        for name in names.split(", "):
            yield "src/" + path if "/" in path else "src/paxos/" + path, name


def is_there(root, path, name):
    """Returns whether the .c file defines this function, or the .h file declares this field."""
    code = re.sub(r"/\*.*?\*/", " ", read(root, path), flags=re.DOTALL)
    if path.endswith(".h"):
        return re.search(r"^    [^(]*\b" + name + r"\b[^(]*;", code, re.MULTILINE) is not None
    return re.search(r"^\w[^;{}]*\b" + name + r"\([^;{}]*\)\n\{", code, re.MULTILINE) is not None


def main(root):
    table = list(rows(read(root, "src/paxos/paxos.c").split("*/\n#include")[0]))
    faults = []
    for process, parts in PAPER.items():
        words = " ".join(part for owner, part, _ in table if owner == process)
        faults += [f"{process}: {part} is missing" for part in parts.split() if part not in re.findall(r"\w+", words)]
    for process, part, text in table:
        found = list(places(text))
        if not found:
            faults.append(f"{process}, {part}: names no place: {text}")
        faults += [f"{process}, {part}: {name} is not in {path}" for path, name in found if not is_there(root, path, name)]
    print("\n".join(faults) or f"{len(table)} rows, all in place")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))

# SPDX-License-Identifier: MIT
"""test_symbols.py LIBRARY -- the shared library has each symbol of a release, with the version that it had there.

A program that was linked with a release asks for both. The programs of this folder are linked anew, so they would not notice a
symbol that has moved to another version.
"""
import glob
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))


def main(library):
    listing = subprocess.run(["nm", "-D", "--defined-only", library], capture_output=True, text=True, check=True).stdout
    present = {line.split()[-1] for line in listing.splitlines() if " T " in line}
    released = set()
    for path in glob.glob(os.path.join(HERE, "[0-9]*", "symbols.txt")):
        with open(path, encoding="utf-8") as file:
            released.update(file.read().split())
    closed = {symbol.split("@")[-1] for symbol in released}
    failures = [f"{symbol} is missing" for symbol in sorted(released - present)]
    failures += [f"{symbol} is new, but has the version of a release; see decree.map"
                 for symbol in sorted(present - released) if symbol.split("@")[-1] in closed]
    print("\n".join(failures) or f"{len(released)} symbols have their versions")
    return 1 if failures or not released else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

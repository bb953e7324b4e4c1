# SPDX-License-Identifier: MIT
"""hardened.py FILE... -- reads from programs and shared libraries that they have what scripts/hardening asks for."""
import os
import re
import subprocess
import sys

# Each protection has a pattern that readelf's output must match.
SIGNS = {
    "addresses that can be random": r"Type:\s+DYN",
    "read-only relocations": r"GNU_RELRO",
    "binding at the start": r"BIND_NOW",
    "a stack that cannot be executed": r"GNU_STACK.* RW ",
    "a stack protector": r"__stack_chk_fail",
    "fortified calls": r"__(?!stack)\w+_chk\b",
}
# The marks of branch targets, as bytes of machine code: endbr64, and bti c.
BRANCH_TARGETS = {"X86-64": "f30f1efa", "AArch64": "5f2403d5"}
# The C library's start files have a few marks of their own.
BRANCH_TARGETS_MIN = 100


def lacks(path, optimised=True):
    """Returns the protections that the file lacks. Only glibc has fortified functions, and only for optimised code."""
    text = subprocess.check_output(["readelf", "-W", "-h", "-l", "-d", "--dyn-syms", path], text=True,
                                   env={**os.environ, "LC_ALL": "C"})
    missing = [name for name, sign in SIGNS.items() if not re.search(sign, text)]
    if not optimised or "GLIBC_" not in text:
        missing = [name for name in missing if name != "fortified calls"]
    for machine, mark in BRANCH_TARGETS.items():
        with open(path, "rb") as file:
            if re.search("Machine:.*" + machine, text) and file.read().count(bytes.fromhex(mark)) < BRANCH_TARGETS_MIN:
                missing.append("marked branch targets")
    return missing


if __name__ == "__main__":
    paths = [word for word in sys.argv[1:] if word != "--unoptimised"]
    faults = [f"{path} lacks {name}" for path in paths for name in lacks(path, "--unoptimised" not in sys.argv)]
    sys.exit("\n".join(faults) or (0 if paths else __doc__))

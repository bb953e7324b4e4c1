# SPDX-License-Identifier: MIT
"""test_declarations.py RELEASE HEADERS COMPILER... -- compares the public headers with those of a release.

A program that was compiled for the release keeps working only if each of its functions, structs, enums and constants is
still the same. Structs in GROWN may have new members at their end: open_released.c converts them,
or the caller passes their size. So may all structs that begin with struct_size.
Unions in WIDER may have more members, because others are larger.
"""
import os
import re
import subprocess
import sys

GROWN = {"struct decree_machine", "struct decree_node_options", "struct decree_log_options", "struct decree_broadcast_options",
         "struct decree_sim_options", "struct decree_sim_result"}
WIDER = {"struct decree_event"}
HERE = os.path.dirname(os.path.abspath(__file__))


def preprocess(headers, compiler):
    """The code and the macros of decree's own headers, expanded."""
    names = sorted(name for name in os.listdir(os.path.join(headers, "decree")) if name.endswith(".h"))
    source = "".join(f"#include <decree/{name}>\n" for name in names)
    done = subprocess.run([*compiler, "-std=c11", "-E", "-dD", "-I", headers, "-"], input=source, capture_output=True, text=True,
                          check=True)
    own, lines = False, []
    for line in done.stdout.splitlines():
        marker = re.match(r'# \d+ "(.*?)"', line)
        if marker:
            own = marker.group(1).startswith(headers)
        elif own:
            lines.append(line)
    return lines


def declarations(headers, compiler):
    """{name: text} of all functions, types and constants."""
    lines = preprocess(headers, compiler)
    found, depth, text = {}, 0, ""
    for line in lines:
        constant = re.match(r"#define (DECREE_\w+) (.+)", line)
        if constant and not constant.group(1).endswith("_TABLE") and not constant.group(1).startswith("DECREE_VERSION_"):
            found[constant.group(1)] = constant.group(2)
    for part in re.split(r"([{};])", " ".join(line for line in lines if not line.startswith("#"))):
        depth += {"{": 1, "}": -1}.get(part, 0)
        text += part
        if depth == 0 and (part == ";" or (part == "}" and text.lstrip().startswith("static "))):
            text = " ".join(re.sub(r'__asm__\s*\("\w+"\)', "", text).replace(" ;", ";").split()).replace(" ;", ";")
            name = re.match(r"(struct|enum) \w+(?= \{)", text) or re.search(r"\w+(?=\()|\w+(?=;$)", text)
            found[name.group()] = text
            text = ""
    return found


def values(enum):
    found = re.search(r"\{(.*)\}", enum).group(1).split(",")
    return [value.strip() for value in found if value.strip() and "_TYPES" not in value]


def has_same_meaning(name, old, new):
    if name in GROWN or old.startswith(name + " { size_t struct_size;"):
        return new.startswith(old.removesuffix("};").rstrip())
    if name in WIDER:
        return new.startswith(old.removesuffix("} u; };").rstrip())
    if name.startswith("enum "):
        return values(new)[:len(values(old))] == values(old)
    return old == new


def main(release, headers, *compiler):
    old, new = declarations(os.path.join(release, "include"), compiler), declarations(headers, compiler)
    functions = [name for name, text in old.items() if name.startswith("decree_") and not text.startswith(("typedef", "struct"))
                 or re.match(r"struct \w+ \*\w+\(", text)]
    programs = "".join(open(os.path.join(HERE, name), encoding="utf-8").read()
                       for name in os.listdir(HERE) if name.startswith("use_"))
    failures = [f"{name} has changed:\n  release: {text}\n  now:     {new.get(name)}"
                for name, text in old.items() if not has_same_meaning(name, text, new.get(name, ""))]
    failures += [f"no program in tests/compat uses {name}()" for name in functions if f"{name}(" not in programs]
    print("\n".join(failures) or f"{len(old)} declarations, {len(functions)} of them functions, mean the same")
    return 1 if failures or len(functions) < 50 else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

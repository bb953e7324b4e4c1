# SPDX-License-Identifier: MIT
"""pack_mutants.py OUT SHIPPED [mutants/NAME.wasm...] -- a step of web/lab/build-wasm: adds the mutants to the shipped module.

Each mutant becomes two custom sections, which web/ui/lab/run/modules.ts reads:

    patch:NAME     steps that make its module: SIZE, so many new bytes, then OFFSET and SIZE of bytes to copy from the
                   shipped module. Numbers are unsigned LEB128.
    source:NAME    its changed lines of C, as JSON: the list of SourceChange in web/ui/lab/run/recording.ts
"""
import difflib
import json
import sys
from pathlib import Path

MATCH_BYTES_MIN = 12
SHIFT_BYTES_MAX = 2048  # the greatest distance between the offsets of the same code in the two modules
CONTEXT_LINES = 3


def leb128(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7f | 0x80]) + leb128(number >> 7)


def sized(content: bytes) -> bytes:
    return leb128(len(content)) + content


def match_size(old: bytes, start: int, new: bytes, at: int) -> int:
    size, size_max = 0, min(len(old) - start, len(new) - at)
    for step in (4096, 64, 1):
        while size + step <= size_max and old.startswith(new[at + size:at + size + step], start + size):
            size += step
    return size


def patch(old: bytes, new: bytes) -> bytes:
    steps = bytearray()
    at = written = shift = 0
    while at < len(new):
        wanted, start = new[at:at + MATCH_BYTES_MIN], at + shift
        if not old.startswith(wanted, start):
            start = old.find(wanted, max(0, at - SHIFT_BYTES_MAX), at + SHIFT_BYTES_MAX)
        if start < 0:
            at += 1
            continue
        size, shift = match_size(old, start, new, at), start - at
        steps += sized(new[written:at]) + leb128(start) + leb128(size)
        at = written = at + size
    return bytes(steps) + sized(new[written:]) + leb128(0) + leb128(0)


def source_changes(folder: Path) -> bytes:
    changes = []
    for path in sorted(folder.rglob("*.c")):
        file = path.relative_to(folder)
        old, new = (source.read_text(encoding="utf-8").splitlines() for source in ("top" / file, path))
        for group in difflib.SequenceMatcher(None, old, new).get_grouped_opcodes(CONTEXT_LINES):
            lines = []
            for kind, old_first, old_end, new_first, new_end in group:
                lines += [(" " if kind == "equal" else "-") + line for line in old[old_first:old_end]]
                lines += ["+" + line for line in new[new_first:new_end] if kind != "equal" and line.strip()]
            changes.append({"file": str(file), "line": group[0][1] + 1, "lines": lines})
    return json.dumps(changes, separators=(",", ":")).encode()


def custom_section(name: str, content: bytes) -> bytes:
    return b"\0" + sized(sized(name.encode()) + content)


def main(out: Path, shipped: Path, *mutants: Path) -> None:
    parts = [shipped.read_bytes()]
    for mutant in mutants:
        parts.append(custom_section(f"patch:{mutant.stem}", patch(parts[0], mutant.read_bytes())))
        parts.append(custom_section(f"source:{mutant.stem}", source_changes(mutant.with_suffix(""))))
    out.write_bytes(b"".join(parts))


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))

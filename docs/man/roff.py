# SPDX-License-Identifier: MIT
"""roff.py -- turns plain text, as helps and header comments have it, into the lines of a manual page."""
import itertools
import os
import re
import shutil
import textwrap
import time
from collections.abc import Iterable
from pathlib import Path

# These escapes keep the characters ASCII. Otherwise roff prints typographic signs, which a shell or a compiler refuses.
SIGNS = str.maketrans({"\\": r"\e", "-": r"\-", "'": r"\(aq", '"': r"\(dq", "`": r"\(ga", "^": r"\(ha", "~": r"\(ti"})
# These requests turn off hyphenation and justified lines, so options and names stay whole. They work in groff before and
# after 1.23.
RAGGED = [".nh", ".nr HY 0", ".ad l", ".ds AD l"]


def escape(text: str) -> str:
    escaped = re.sub(r"[^\x00-\x7f]", lambda found: rf"\[u{ord(found[0]):04X}]", text.translate(SIGNS))
    return rf"\&{escaped}" if escaped.startswith(".") else escaped


def bold(text: str) -> str:
    return rf"\fB{escape(text)}\fR"


def prose(text: str) -> str:
    """Returns text as one line for roff, which wraps it. Quoted commands, options and functions become bold."""
    pieces = re.split(r"(`[^`]+`|(?<![\w-])--[a-z][\w-]*|\bdecree_\w+(?=\(\)))", " ".join(text.split()))
    return "".join(bold(piece.strip("`")) if at % 2 else escape(piece) for at, piece in enumerate(pieces))


def verbatim(text: str) -> list[str]:
    return [".PP", ".EX", *(escape(line) or r"\&" for line in textwrap.dedent(text).splitlines()), ".EE"]


def paragraphs(text: str) -> list[str]:
    """Converts text to paragraphs. Indented lines keep their layout, and roff wraps the others."""
    result = []
    for block in re.split(r"\n\s*\n", text.strip("\n")):
        for is_indented, lines in itertools.groupby(block.splitlines(), lambda line: line.startswith(" ")):
            run = "\n".join(lines)
            result += [".RS 2", *verbatim(run), ".RE"] if is_indented else [".PP", prose(run)]
    return result


def section(title: str, lines: list[str], macro: str = ".SH") -> list[str]:
    """Returns the lines of a section, or none if the section is empty."""
    return [f"{macro} {escape(title)}", *(lines[1:] if lines[0] == ".PP" else lines)] if lines else []


def reference(name: str, number: int) -> str:
    return f"{bold(name)}({number})"


def see_also(pages: Iterable[tuple[str, int]]) -> list[str]:
    return section("SEE ALSO", [", ".join(reference(*page) for page in dict.fromkeys(pages))])


class Manual:
    """The folder of one section of the manual. It is emptied, so that no page of an earlier build is installed."""

    def __init__(self, folder: Path, number: int, version: str) -> None:
        self.folder, self.number, self.version = folder, number, version
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()

    def write(self, name: str, summary: str, body: list[str], aliases: Iterable[str] = ()) -> None:
        names = list(dict.fromkeys([name, *aliases]))
        date = time.strftime("%Y-%m-%d", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH") or time.time())))
        head = [f'.TH {escape(name.upper())} {self.number} {date} "decree {self.version}" "decree manual"', *RAGGED,
                ".SH NAME", rf"{escape(', '.join(names))} \- {escape(summary)}"]
        (self.folder / f"{name}.{self.number}").write_text("\n".join(head + body) + "\n", encoding="ascii")
        for alias in names[1:]:
            (self.folder / f"{alias}.{self.number}").write_text(f".so man{self.number}/{name}.{self.number}\n", encoding="ascii")

# SPDX-License-Identifier: MIT
"""header_pages.py VERSION FOLDER HEADER... -- makes section 3 of the manual from the public headers.

decree/node.h becomes decree_node(3), which also answers to the name of each of its functions. A comment at the left margin
describes the declarations that follow it, up to the next empty line there.
"""
import re
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

import roff

COMMENT = re.compile(r"/\*(.*?)\*/", re.DOTALL)
FUNCTION = re.compile(r"^(?!typedef)\w[\w *]*?\b(decree_\w+)\([^;{]*?\)(?=;|\n\{)", re.MULTILINE)
FOR_THE_COMPILER = re.compile(r'^#ifdef __cplusplus\n(?:extern "C" \{|\}.*)\n#endif.*\n|^#(?:ifndef|define) DECREE_\w+_H\n'
                              r'|^#include .*\n|^#endif.*\n\Z', re.MULTILINE)
LINKING = "Compile and link with the output of `pkg-config --cflags --libs decree`, from C or C++."
CODE_COLUMNS = 72  # with the left margin of a manual page, a line then has 79 columns


def comment_text(inside: str) -> str:
    return re.sub(r"^ \* ?", "", inside, flags=re.MULTILINE).strip()


def entries(text: str) -> Iterator[tuple[str, str]]:
    """Yields each comment with its declarations; either may be empty."""
    for block in re.split(r"\n\n+(?=\S)|\n(?=/\*)", text.strip("\n")):
        comment = COMMENT.match(block)
        yield (comment_text(comment[1]), block[comment.end():].strip("\n")) if comment else ("", block)


def fit_comment(indent: str, inside: str) -> str:
    text = " ".join(re.sub(r"\n *\*", " ", inside).split())
    return textwrap.fill(text, CODE_COLUMNS - 3, initial_indent=indent + "/* ", subsequent_indent=indent + " * ",
                         break_on_hyphens=False) + " */"


def fit_line(line: str) -> str:
    """Breaks a long line behind commas. A comment at its end moves above it."""
    indent = line[:len(line) - len(line.lstrip())]
    code, has_comment, comment = line.partition("/*")
    if len(line) <= CODE_COLUMNS or '"' in code or line.endswith("\\"):
        return line
    lines = [indent]
    for piece in re.split(r"(?<=, )|(?<=[\w)]\()", code.strip()):
        if len(lines[-1] + piece.rstrip()) > CODE_COLUMNS and lines[-1].strip():
            lines.append(indent + " " * 8)
        lines[-1] += piece
    above = [fit_comment(indent, comment.removesuffix("*/"))] if has_comment else []
    return "\n".join(each.rstrip() for each in above + lines if each.strip())


def fit(code: str) -> list[str]:
    """Rewraps C code for a terminal, which has 80 columns where a header has 100. The lines of each comment and each list of
    parameters are first joined, and then broken again."""
    code = COMMENT.sub(lambda found: re.sub(r"\n *\*? +", " ", found[0]), code)
    code = re.sub(r"\([^()]*\)", lambda found: re.sub(r",\n +", ", ", found[0]), code)
    return roff.verbatim("\n".join(map(fit_line, code.splitlines())))


def title_of(code: str) -> str:
    code = COMMENT.sub("", code)
    names = [f"{name}()" for name in FUNCTION.findall(code)]
    names = names or re.findall(r"^(?:struct|enum|union) \w+", code, re.MULTILINE)
    names = names or re.findall(r"^typedef .*?(decree_\w+)[(;]", code, re.MULTILINE)
    return ", ".join(names or re.findall(r"^#define (\w+)", code, re.MULTILINE))


def page_write(manual: roff.Manual, header: Path) -> str:
    """Writes the manual page of a header, and returns the header's summary."""
    text = FOR_THE_COMPILER.sub("", header.read_text(encoding="utf-8"))
    _licence, (head, first_code), *declarations = entries(text)
    head = head.split(" -- ", 1)[1]
    summary = re.split(r"\.(?:\s|$)", " ".join(head.split("\n\n")[0].split()))[0]
    synopsis = [f"#include <decree/{header.name}>", "", *(found[0] + ";" for found in FUNCTION.finditer(COMMENT.sub("", text)))]
    reference = []
    for comment, code in [("", first_code), *declarations]:
        lines = [*(fit(code) if code else []), *roff.paragraphs(comment)]
        reference += roff.section(title_of(code), lines, ".SS") if title_of(code) else lines
    manual.write(f"decree_{header.stem}", summary, [
        *roff.section("SYNOPSIS", [*fit("\n".join(synopsis)), *roff.paragraphs(LINKING)]),
        *roff.section("DESCRIPTION", roff.paragraphs(head[0].upper() + head[1:])),
        *roff.section("REFERENCE", reference),
        *roff.see_also([("libdecree", 3), ("decree", 1)])], FUNCTION.findall(text))
    return summary


def main(version: str, folder: str, *headers: str) -> None:
    manual = roff.Manual(Path(folder), 3, version)
    listing = []
    for header in map(Path, headers):
        listing += [".TP", roff.reference(f"decree_{header.stem}", 3), roff.prose(page_write(manual, header))]
    manual.write("libdecree", "Paxos for C: a replicated log to embed", [
        *roff.section("DESCRIPTION", roff.paragraphs(
            f"libdecree runs a member of a cluster inside your program. Begin with `decree_node`(3).\n\n{LINKING}")),
        *roff.section("HEADERS", listing),
        *roff.see_also([("decree", 1)])])


if __name__ == "__main__":
    main(*sys.argv[1:])

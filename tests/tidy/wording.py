# SPDX-License-Identifier: MIT
"""wording.py -- finds phrases that a reader has to read twice, and names a plain alternative.

It reads what users read: the Markdown pages, the manual page, the comments of the public headers, and the strings of the
sources, which hold the helps, error texts and log messages. The texts of the pages are in the tables of web/ui/words/en/.
"""
import re
from typing import Callable, Iterator, NamedTuple, Optional

# A blank in a pattern stands for any white space, so a phrase may go over the end of a line.
START = r"(?:\A\W*|(?<=[.:;]\s))"  # the start of a sentence
REST = r"(?:[^?.:;]|[.:](?=\S))*"  # the rest of a sentence, before its final punctuation
PHRASES = [(re.compile(pattern.replace(" ", r"\s+")), plain) for pattern, plain in (
    (r"\b(?:[Ff]or|[Oo]f|[Tt]o|[Bb]y|[Ww]ith|[Ff]rom|[Tt]han) who(?:ever)?\b",
     "use a noun: 'for metrics readers', not 'for who reads metrics'"),
    (START + r"Who(?:ever)?\b" + REST + r"(?:[.:;]|\Z)", "begin with a noun: 'A node that ...', not 'Who ...'"),
    (START + r"What\b" + REST + r"[.:;](?=\s|\Z)", "begin with a noun: 'Input is untrusted', not 'What is read may be anything'"),
    (r"\b(?:[Hh]e|[Hh]is|[Hh]im|[Hh]imself)\b", "a program, node or client is 'it'"),
    (r"\b(?:[Tt]old|[Ss]aid)\b(?! apart)|\b[Tt]ells?\b(?![^.;:]{0,60}\b(?:from|apart)\b)",
     "use report, notify, show, log or return"),
    (r"\b(?:is|are|was|were|be) (?:not )?there\b(?! (?:a|an|any|no|more|other|is|are)\b)",
     "use exists, is stored, is supported or is available"),
    (r"(?<![Tt]here\s)\b(?:is|are) none\b|\bbe had\b", "use unknown, unsupported or does not exist"),
    (START + r"(?:[Tt]rue|[Ff]alse): (?:there|it|nobody|nothing)\b",
     "put the result first: 'Returns false if no such alarm is set.'"),
    (r"\b[Nn]o longer\b|\bany ?more\b|\btaught us\b|(?<![\w-])seed \d+\b", "describe the present, not the history"),
    (r"\b[Aa] moment\b|\b[Pp]atien(?:ce|t)\b", "use interval, timeout, briefly or shortly after"),
    (r"\ba look\b|\blook(?:s|ed)? on\b", "use check or observe"),
    (r"\bgoes(?: on\b|(?=[.,;:]| (?:and|when|while)\b))", "use continues, stops or is deleted"),
    (r"\bstands?(?: (?:in|at|on|there|here|behind|before|still)\b|(?=[.,;:]))", "use is, is stored or is written"),
)]
TOKENS = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.DOTALL)


class Phrase(NamedTuple):
    line: int
    words: str
    plain: str


def blank(match: "re.Match[str]") -> str:
    return re.sub(r"[^\n]", " ", match.group())


def parts(text: str, separator: str) -> Iterator[tuple[int, str]]:
    """Splits a text, and yields each part with the number of its first line."""
    start = 0
    for match in [*re.finditer(separator, text, re.MULTILINE), None]:
        yield text.count("\n", 0, start) + 1, text[start:match.start() if match else len(text)]
        start = match.end() if match else start


def read_markdown(text: str) -> Iterator[tuple[int, str]]:
    """Yields the paragraphs, list items and cells of a page. Code blocks are left out, and inline code becomes the word
    "x"."""
    text = re.sub(r"^```.*?^```$|\]\([^)\n]*\)", blank, text, flags=re.MULTILINE | re.DOTALL)
    return parts(re.sub(r"`[^`]+`", lambda match: re.sub(r"[^\n]+", "x", match.group()), text), r"^\s*$|^\s*(?:[-*#]+|\d+\.) |\|")


def read_manual(text: str) -> Iterator[tuple[int, str]]:
    text = re.sub(r"^\.nf$.*?^\.fi$", blank, text, flags=re.MULTILINE | re.DOTALL)
    return parts(re.sub(r"^\.[BIR]+ |\\f[A-Z]", "", text, flags=re.MULTILINE), r"^\..*$")


def read_comments(text: str) -> Iterator[tuple[int, str]]:
    """Yields the paragraphs of C comments. Lines that are indented by five blanks are examples, and are left out."""
    for match in TOKENS.finditer(text):
        if match.group().startswith("/"):
            comment = re.sub(r"^\s*\*(?: {5}.*)?$|^\s*\*(?!/)|^/\*|\*/$", "", match.group(), flags=re.MULTILINE)
            line = text.count("\n", 0, match.start())
            yield from ((line + number, part) for number, part in parts(comment, r"^\s*$"))


def read_strings(text: str) -> Iterator[tuple[int, str]]:
    """Yields the string literals that contain a blank. Literals that the compiler joins count as one."""
    code = TOKENS.sub(lambda match: match.group() if match.group().startswith('"') else blank(match), text)
    for match in re.finditer(r'"(?:\\.|[^"\\\n])*"(?:\s*"(?:\\.|[^"\\\n])*")*', code):
        if " " in match.group():
            literal = re.sub(r'"(\s*)"', r"\1", match.group()[1:-1])
            yield text.count("\n", 0, match.start()) + 1, re.sub(r"\\[nv]", "  ", literal)


def read_table(text: str) -> Iterator[tuple[int, str]]:
    """Yields the values of a flat JSON object. A placeholder or a piece of code becomes the word "x"."""
    for match in re.finditer(r'":\s*"((?:\\.|[^"\\])*)"', text):
        yield text.count("\n", 0, match.start()) + 1, re.sub(r"\{\w+\}|`[^`]+`", "x", match[1]).replace("\\n", " ")


def reader_of(path: str) -> Optional[Callable[[str], Iterator[tuple[int, str]]]]:
    if path.endswith(".md"):
        return read_markdown
    if path.startswith("web/ui/words/en/"):
        return read_table
    if path.endswith(".1.in"):
        return read_manual
    if not path.endswith((".c", ".h")) or path.startswith(("tests/", "bench/", "examples/")):
        return None
    return read_comments if path.startswith("include/") else read_strings


def phrases(path: str, text: str) -> Iterator[Phrase]:
    """Yields the hard phrases of a file, in the order of its lines."""
    reader = reader_of(path)
    found = [Phrase(line + part.count("\n", 0, match.start()), " ".join(match.group().split()), plain)
             for line, part in (reader(text) if reader else ()) for pattern, plain in PHRASES for match in pattern.finditer(part)]
    return iter(sorted(found))

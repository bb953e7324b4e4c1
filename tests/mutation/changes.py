# SPDX-License-Identifier: MIT
"""Finds the small changes that can be made to a C source: a flipped condition, a bound off by one, a dropped statement."""
import re
from dataclasses import dataclass
from typing import Iterator

COMMENT_OR_TEXT = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|^#(?:.*?[^\\])?$""", re.S | re.M)
BODY = re.compile(r"^\{\n.*?^\}", re.S | re.M)
ASSERT = re.compile(r"\b(?:static_)?assert\([^;]*;")

# clang-format puts spaces around each binary operator, which tells < from << and ->.
OPERATOR = re.compile(r"(?<= )(?:[=!<>]=|[<>]|&&|\|\||[+-] 1\b(?!\.))(?=[\s,;)\]])")
REPLACEMENTS = {"==": "!=", "!=": "==", "&&": "||", "||": "&&", "<": "<=", "<=": "<", ">": ">=", ">=": ">", "+ 1": "", "- 1": ""}
CONDITION = re.compile(r"\bif (?=\()")

# A call, an assignment or an increment that begins a line. A declaration begins with two words, and so does not match.
STATEMENT = re.compile(r"(?:[;{}):]|\belse)\n+ +(\*?\w+(?:(?:->|\.)\w+|\[[^];]*\])*(?:\(| [-+|&^]?=\s|\+\+|--)[^;{]*;)")

# Calls that free something are never dropped. Only a sanitizer would notice the leak, and the build for mutations has none.
FREES = re.compile(r"(?:\w+_)?(?:free|unref|release)\(")


@dataclass(frozen=True)
class Change:
    start: int
    end: int
    text: str

    def apply(self, source: str) -> str:
        return source[:self.start] + self.text + source[self.end:]

    def line(self, source: str) -> int:
        return source.count("\n", 0, self.start) + 1

    def describe(self, source: str) -> str:
        """Returns the lines before and after the change, in the form of a diff."""
        first, rest = source.rfind("\n", 0, self.start) + 1, len(source) - source.index("\n", self.end)
        before, after = (text[first:len(text) - rest].split("\n") for text in (source, self.apply(source)))
        return "\n".join([*(f"-{line}" for line in before), *(f"+{line}" for line in after)])


def blank(match: re.Match[str]) -> str:
    return re.sub(r"[^\n]", " ", match[0])


def closing(code: str, start: int) -> int:
    """Returns the offset behind the parenthesis that closes the one at start."""
    depth = 0
    for match in re.compile(r"[()]").finditer(code, start):
        depth += 1 if match[0] == "(" else -1
        if depth == 0:
            return match.end()
    raise ValueError(f"the parenthesis at offset {start} is not closed")


def find_changes(source: str) -> Iterator[Change]:
    """Yields all possible changes of a source. It skips comments, strings and asserts, and all that is outside of
    functions."""
    code = ASSERT.sub(lambda match: blank(match)[:-1] + ";", COMMENT_OR_TEXT.sub(blank, source))
    code = re.sub(r" +$", lambda match: "\n" * len(match[0]), code, flags=re.M)
    for body in BODY.finditer(code):
        for match in OPERATOR.finditer(code, *body.span()):
            yield Change(*match.span(), REPLACEMENTS[match[0]])
        for match in CONDITION.finditer(code, *body.span()):
            end = closing(code, match.end())
            yield Change(match.end(), end, f"(!{source[match.end():end]})")
        at = body.start()
        while (statement := STATEMENT.search(code, at, body.end())) is not None:
            at = statement.end() - 1
            if FREES.match(statement[1]) is None and statement[1].count("(") == statement[1].count(")"):
                yield Change(*statement.span(1), ";")

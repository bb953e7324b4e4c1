# SPDX-License-Identifier: MIT
"""Writes changes into a C source so that each has a switch; see switches.h."""
import re
from functools import cache
from typing import Iterable

from changes import COMMENT_OR_TEXT, Change, blank

HEAD = '#include "switches.h"\n#line 1\n'

# A binary operator has white space around it, so the & of an address is no token here.
TOKEN = re.compile(r"[][(){},;]|\breturn\b|(?<=\s)[-+*/%&|^<>=!?:]+(?=\s)")

# An operand of the operator ends at these tokens. They bind less tightly than the operator, or than its replacement.
LOOSE = {",", ";", "return", "?", ":", "||", *(operator + "=" for operator in ["", *"+-*/%&|^", "<<", ">>"])}
COMPARISON_ENDS = LOOSE | {"&&", "|", "^", "&", "==", "!="}
BOUNDS = ("<", "<=", ">", ">=")
ENDS = {"&&": LOOSE, "||": LOOSE, **{operator: COMPARISON_ENDS for operator in ("==", "!=", *BOUNDS)}}


def operand_end(tokens: Iterable[re.Match[str]], ends: set[str], opening: str, closing: str) -> re.Match[str]:
    """Returns the first of the tokens that does not belong to the operand."""
    depth = 0
    for token in tokens:
        depth += (token[0] in opening) - (token[0] in closing)
        if depth < 0 or (depth == 0 and token[0] in ends):
            return token
    raise ValueError("an operand has no end")


@cache
def edits_of(source: str, change: Change, number: int) -> list[Change]:
    """Returns the edits that put the change behind a switch. The first and the last enclose all that it affects."""
    code = COMMENT_OR_TEXT.sub(blank, source)
    start, end, before, switch = change.start, change.end, code[change.start:change.end], f"mutation_meet({number})"
    if before in ENDS:
        first = operand_end(reversed(list(TOKEN.finditer(code, 0, start))), ENDS[before], ")]}", "([{").end()
        last = operand_end(TOKEN.finditer(code, end), ENDS[before], "([{", ")]}").start()
        return [Change(first, first, f" MUTATED_{'BOUND' if before in BOUNDS else 'OPERATOR'}({number}, ("),
                Change(start, end, f"), {before}, {change.text}, ("), Change(last, last, "))")]
    if change.text == "":
        return [Change(end - 1, end - 1, f"(!{switch} * "), Change(end, end, ")")]
    if change.text == ";":
        return [Change(start, start, f"{{ if (!{switch}) "), Change(end, end, " }")]
    return [Change(start, start, f"({switch} != !!"), Change(end, end, ")")]


def plant(source: str, changes: dict[int, Change]) -> str:
    """Returns the source with these changes, whose keys are the numbers of their switches. All lines keep their numbers."""
    edits = []
    for number, change in changes.items():
        first, *middle, last = edits_of(source, change, number)
        width = last.end - first.start
        # At one offset, a change closes before an operator is replaced, and an outer change opens before an inner one.
        edits += [((0, width), last), *(((1, 0), edit) for edit in middle), ((2, -width), first)]
    for _, edit in sorted(edits, key=lambda ranked: (ranked[1].start, ranked[0]), reverse=True):
        source = edit.apply(source)
    return HEAD + source


def reach(source: str, change: Change) -> tuple[int, int]:
    """Returns the offsets of the expression or statement that the change affects."""
    edits = edits_of(source, change, 0)
    return edits[0].start, edits[-1].end


def clashes(source: str, one: Change, other: Change) -> bool:
    """Returns true if the changes cannot be planted together, because both are in one chain of && or of ||."""
    (begin, end), (other_begin, other_end) = sorted([reach(source, one), reach(source, other)])
    return (begin, end) == (other_begin, other_end) or begin < other_begin < end < other_end


def overlaps(source: str, one: Change, other: Change) -> bool:
    """Returns true if one change lies within the other, so that it may undo it, as in !(a != b)."""
    (_, end), (other_begin, _) = sorted([reach(source, one), reach(source, other)])
    return other_begin < end

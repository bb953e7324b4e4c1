# SPDX-License-Identifier: MIT
"""Reads a table of mutants and applies its changes, for the tests and for web/lab/build-wasm. mutants.txt defines the form."""
import re
import shlex
import sys
from dataclasses import dataclass, field
from pathlib import Path


@dataclass
class Change:
    file: str
    old: list[str] = field(default_factory=list)
    new: list[str] = field(default_factory=list)


@dataclass
class Mutant:
    name: str
    why: str = ""
    first: str = ""
    lab: str = ""
    options: list[str] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)


def parse(table: str | Path) -> list[Mutant]:
    mutants: list[Mutant] = []
    file = last = ""
    for number, line in enumerate(Path(table).read_text(encoding="utf-8").split("\n"), 1):
        word, _, rest = line.partition(" ")
        if line.startswith("#") or not line:
            continue
        if word == "mutant":
            mutants.append(Mutant(rest))
            file = ""
        elif word in ("why", "first", "lab"):
            setattr(mutants[-1], word, rest)
        elif word == "options":
            mutants[-1].options = shlex.split(rest)
        elif word == "file":
            file = rest
        elif word == "<":
            if last != "<":
                mutants[-1].changes.append(Change(file))
            mutants[-1].changes[-1].old.append(rest)
        elif word == ">":
            mutants[-1].changes[-1].new.append(rest)
        else:
            sys.exit(f"{table}:{number}: unknown word '{word}'; the head of mutants.txt lists the words")
        last = word
    return mutants


def mutate(root: str | Path, mutant: Mutant) -> dict[str, str]:
    """Returns the text of each changed file by its path. Each place must exist exactly once. The layout of the source does
    not matter: a space in the table matches any white space."""
    texts: dict[str, str] = {}
    for change in mutant.changes:
        text = texts.get(change.file) or Path(root, change.file).read_text(encoding="utf-8")
        before, after = "\n".join(change.old), "\n".join(change.new)
        parts = re.split(r"\s+".join(re.escape(word) for word in before.split()), text)
        if len(parts) != 2:
            raise LookupError(f"{mutant.name}: not exactly once in {change.file}:\n{before}")
        texts[change.file] = after.lstrip(" ").join(parts)
    return texts

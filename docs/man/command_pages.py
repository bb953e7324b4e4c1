# SPDX-License-Identifier: MIT
"""command_pages.py PROGRAM VERSION FOLDER [EMULATOR...] -- makes section 1 of the manual from the helps of the program.

Each command has a page, and so has each part with a help of its own, such as `decree member add`. A file PAGE.1.in beside
this one adds sections that are too long for a help.
"""
import os
import re
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

import roff

# With these margins, argp prints each option with its description on one line.
DESCRIPTION_COLUMN = 100
HELP_FORMAT = f"opt-doc-col={DESCRIPTION_COLUMN},rmargin=5000,no-dup-args-note"
OPTION = re.compile(r"(?:  -[^\s-]|      --)")


@dataclass
class Help:
    usages: list[str] = field(default_factory=list)
    description: str = ""
    options: list[str] = field(default_factory=list)
    rest: str = ""


def ask(program: str, *words: str) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("DECREE_", "ETCD"))}
    command = [*sys.argv[4:], program, *words]
    return subprocess.run(command, env=dict(environment, ARGP_HELP_FMT=HELP_FORMAT, LC_ALL="C"), check=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, encoding="utf-8", timeout=60).stdout


def is_option_block(block: str) -> bool:
    """Returns whether a block of the help has options, or a title for options. argp indents such a title by one column."""
    return bool(OPTION.match(block) or re.match(r" \S", block))


def help_parse(text: str) -> Help:
    result = Help()
    while usage := re.match(r"(?:Usage:|  or: ) (.*(?:\n {8}.*)*)\n", text):
        result.usages.append(" ".join(usage[1].split()))
        text = text[usage.end():]
    for block in re.split(r"\n\n+", text.strip("\n")):
        if is_option_block(block):
            result.options += block.splitlines()
        elif result.options or result.rest or block.startswith(("Example", "Exit status")):
            result.rest += block + "\n\n"
        else:
            result.description += block + "\n\n"
    return result


def syntax(text: str) -> str:
    """Formats the syntax of a command: words to type are bold, and placeholders in capitals are in italics."""
    return "".join(roff.escape(piece) if at % 2 == 0 else rf"\fI{roff.escape(piece)}\fR" if piece[0].isupper() and piece.isupper()
                   else roff.bold(piece) for at, piece in enumerate(re.split(r"([\w?-]+)", text)))


def option_lines(lines: list[str]) -> list[str]:
    result = []
    for line in lines:
        if OPTION.match(line):
            names, _, meaning = line.strip().partition("  ")
            result += [".TP", syntax(names), roff.prose(meaning)]
        elif re.fullmatch(r" \S.*:", line):
            title, _, more = line.strip(" :").partition(". ")
            result += [f".SS {roff.escape(title)}", roff.prose(more and more + ".")]
        else:
            result += [*([] if line.startswith("  ") else [".PP"]), roff.prose(line)]
    return [line for line in result if line]


def closing_sections(text: str) -> list[str]:
    status = re.search(r"Exit status: (.*?)\n\n", text, re.DOTALL)
    text = text.replace(status[0], "\n\n") if status else text
    notes, *examples = re.split(r"^Examples?:\n", text, maxsplit=1, flags=re.MULTILINE)
    statuses = []
    for clause in re.split(r";\s(?=\d+\s)", status[1].rstrip(".")) if status else []:
        number, meaning = clause.split(maxsplit=1)
        statuses += [".TP", roff.bold(number), roff.prose(meaning)] if number.isdigit() else [".PP", roff.prose(clause)]
    return [*roff.section("USAGE", roff.paragraphs(notes)), *roff.section("EXAMPLES", roff.paragraphs("".join(examples))),
            *roff.section("EXIT STATUS", statuses)]


def written_by_hand(name: str) -> list[str]:
    path = Path(__file__).with_name(f"{name}.1.in")
    return path.read_text(encoding="ascii").splitlines() if path.exists() else []


def page_write(manual: roff.Manual, name: str, summary: str, text: str, related: list[str]) -> None:
    parsed = help_parse(text)
    if "decree help connection" in text:
        related = [*related, "decree-connection"]
    sentence = re.split(r"[.:;](?:\s|$)", " ".join(parsed.description.split()))[0].replace("`", "")
    manual.write(name, summary or sentence[0].lower() + sentence[1:], [
        *roff.section("SYNOPSIS", [line for usage in parsed.usages for line in (".br", syntax(usage))][1:]),
        *roff.section("DESCRIPTION", roff.paragraphs(parsed.description)),
        *roff.section("OPTIONS", option_lines(parsed.options)),
        *written_by_hand(name),
        *closing_sections(parsed.rest),
        *roff.see_also((page, 1) for page in ["decree", *related])])


def part_helps(program: str, command: str, text: str) -> dict[str, str]:
    """Returns the helps of a command's subcommands, by page name. It finds the subcommands in the usage lines, and where the
    text refers to their --help."""
    named = re.findall(rf"^(?:Usage:|  or: ) decree {command} ([a-z|-]+)", text, re.MULTILINE)
    named += re.findall(rf"`decree {command} ([a-z-]+) --help`", text)
    helps = {part: ask(program, command, part, "--help") for choice in named for part in choice.split("|") if part[0] != "-"}
    return {f"decree-{command}-{part}": said for part, said in helps.items() if said != text}


def main(program: str, version: str, folder: str) -> None:
    program = os.path.abspath(program)
    manual = roff.Manual(Path(folder), 1, version)
    commands = dict(re.findall(r"^  ([a-z-]+) +(.*)", ask(program, "help").split("To begin:")[0], re.MULTILINE))
    del commands["help"]
    commands.setdefault("version", "print the version")
    for command, summary in commands.items():
        text = ask(program, "help", command)
        if "--help-all" in text:
            text = ask(program, command, "--help-all")
        parts = part_helps(program, command, text)
        page_write(manual, f"decree-{command}", summary, text, list(parts))
        for name, said in parts.items():
            page_write(manual, name, "", said, [f"decree-{command}"])
    page_write(manual, "decree-connection", "options of all commands that ask a server", ask(program, "help", "connection"), [])
    listing = "\n".join(f".TP\n{roff.reference('decree-' + name, 1)}\n{roff.prose(text)}" for name, text in commands.items())
    manual.write("decree", "a replicated key-value store with the etcd v3 API, based on Paxos",
                 [listing if line == "@COMMANDS@" else line for line in written_by_hand("decree")])


if __name__ == "__main__":
    main(*sys.argv[1:4])

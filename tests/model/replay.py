# SPDX-License-Identifier: MIT
"""replay.py BUILD [--seeds A..B] [OPTION...] -- checks runs of the simulator against the model; see docs/internals/model.md.

The program `trace` writes what the cores do, and spin takes each event as a step of rules.pml. This file has none of the
rules. It only numbers the members, ballots, commands and messages of a trace, and puts spin's answer into words.
"""
import argparse
import collections
import re
import shlex
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

import spin

BOUNDS = {"NODES": 30, "BALLOTS": 5000, "SLOTS": 20000, "CELLS": 1_000_000, "COMMANDS": 30000, "P1BS": 40}
FIELDS = 9
NOOP, FIRST = 1, 2  # the numbers of these two commands in rules.pml

# For each event, the sentence that describes it in a report. {0}, {1} and so on are its fields in the trace.
EVENTS = {
    "first": "the first voters are {0}, with quorums of {1} promises and {2} votes",
    "change": "{0} is a change to epoch {1}: voters {2}, with quorums of {3} promises and {4} votes",
    "promise": "{0} promises {1}",
    "send_p1b": "{0} sends a p1b for {1}: epoch {5}, decided up to {6}, {8} votes in slots {3} to {4}, the last vote in {7}",
    "reports": "{0} reports its vote of {1} in slot {2}, for {3}",
    "vote": "{0} votes in {1} for {3} in slot {2}",
    "send_p2b": "{0} sends a p2b for {1} and slot {2}",
    "scout": "{0} scouts in {1}",
    "take_p1b": "{0} takes a p1b of {1}",
    "adopt": "{0} leads in {1}",
    "propose": "{0} proposes {3} for slot {2} in {1}",
    "announce": "{0} announces that {1} has decided up to slot {2}",
    "keep_ballot": "{0} keeps {1} in the next epoch",
    "count": "{0} decides {3} in slot {2}, by the votes of {1}",
    "follow": "{0} decides {3} in slot {2}, by the watermark of {1}",
    "learn": "{0} decides {3} in slot {2}, by catch-up from {1}",
    "sync_promise": "{0} has its promise of {1} on disk",
    "sync_vote": "{0} has its vote of {1} in slot {2} on disk",
    "sync_decided": "{0} has its decisions up to slot {1} on disk",
    "load": "{0} loads a snapshot up to slot {2}, whose members were chosen in {1}",
    "restart": "{0} starts, with votes up to slot {1}",
    "has_state": "{0} has promised {1}, has decided up to slot {2}, and is in epoch {3}",
    "has_vote": "{0} has a vote of {1} in slot {2}, for {3}",
}


def describe(event: list[str]) -> str:
    def in_words(word: str) -> str:
        if word in ("b0.0", "c0.0.0"):
            return "no ballot" if word == "b0.0" else "a no-op"
        return {"b": "ballot " + word[1:].replace(".", ".n"), "c": "command " + word[1:], "v": word[1:]}.get(word[0], word)

    return EVENTS[event[0]].format(*map(in_words, event[1:]))


def ballot_of(word: str) -> tuple[int, int]:
    round_number, member = word[1:].split(".")
    return int(round_number), int(member)


class TooLarge(Exception):
    pass


class Numbering:
    """Turns the words of a trace into the model's small numbers. A ballot's number is its rank among the trace's ballots.
    Each p1b message occupies a numbered buffer from its first event to its last one. Buffer 0 stays empty."""

    def __init__(self, events: list[list[str]]):
        self.last_use = {word: line for line, event in enumerate(events) for word in event[1:]}
        ballots = sorted({"b0.0", *(word for word in self.last_use if word[0] == "b")}, key=ballot_of)
        self.numbers = {"c0.0.0": NOOP, **{word: rank for rank, word in enumerate(ballots)}}
        self.ballots = ballots[1:]
        self.members: dict[int, int] = {}
        self.buffers: dict[str, int] = {}
        self.commands = FIRST
        self.slots = 1 + max((int(event[3]) for event in events if event[0] == "propose"), default=0)

    def member(self, member: int) -> int:
        return self.members.setdefault(member, len(self.members))

    def buffer(self, word: str, line: int, is_sent: bool) -> int:
        if is_sent and word not in self.buffers:
            used = set(self.buffers.values())
            self.buffers[word] = next(number for number in range(1, len(used) + 2) if number not in used)
            if self.buffers[word] >= BOUNDS["P1BS"]:
                raise TooLarge(f"more than {BOUNDS['P1BS']} p1b messages under way")
        return self.buffers.pop(word, 0) if self.last_use[word] == line else self.buffers.get(word, 0)

    def number(self, word: str, line: int, name: str) -> int:
        if word[0] == "m":
            return self.buffer(word, line, name == "send_p1b")
        if word not in self.numbers:
            if word[0] == "n":
                self.numbers[word] = self.member(int(word[1:]))
            elif word[0] == "v":
                self.numbers[word] = sum(1 << self.member(int(member)) for member in word[1:].split(","))
            elif word[0] == "c":
                self.numbers[word] = self.commands = self.commands + 1
            else:
                self.numbers[word] = int(word)
        return self.numbers[word]


def translate(events: list[list[str]], names: dict[str, int]) -> str:
    """Returns the input of replay.pml. Its lines have the numbers of the trace's lines."""
    numbering = Numbering(events)
    rows = [(line + 1, event[0], [numbering.number(word, line, event[0]) for word in event[1:]])
            for line, event in enumerate(events)]
    owners = [(0, "owns", [numbering.member(ballot_of(word)[1]), numbering.numbers[word]]) for word in numbering.ballots]
    sizes = {"NODES": len(numbering.members), "BALLOTS": len(owners), "SLOTS": numbering.slots, "COMMANDS": numbering.commands,
             "CELLS": (len(owners) + 1) * (numbering.slots + 1)}
    for name, size in sizes.items():
        if size > BOUNDS[name]:
            raise TooLarge(f"{size} {name.lower()}, and replay.py allows {BOUNDS[name]}")
    bounds = (0, "bounds", [sizes["NODES"], sizes["BALLOTS"], sizes["SLOTS"]])
    return "".join(f"{line} {names['is_' + name]} {' '.join(map(str, fields))}{' 0' * (FIELDS - len(fields))}\n"
                   for line, name, fields in [bounds, *owners, *rows])


@dataclass
class Verdict:
    events: int = 0  # the number of events that the model has allowed
    cut: str = ""  # the reason why the model does not cover the rest of the run
    refusal: list[str] = field(default_factory=list)  # the lines of the report; empty if the model allows the trace
    reached: set[str] = field(default_factory=set)


class Replayer:
    def __init__(self, folder: Path):
        self.program = spin.build("replay.pml", folder, BOUNDS, ["-O0"])
        self.names = spin.names_of(self.program)

    def check(self, trace: str) -> Verdict:
        events = [line.split() for line in trace.splitlines()]
        verdict = Verdict(cut=" ".join(events.pop()[1:]) if events and events[-1][0] == "cut" else "")
        if not events:
            return Verdict(refusal=["the trace is empty: link-time optimisation hides the core's calls from `trace`"])
        try:
            text = translate(events, self.names)
        except TooLarge as error:
            return Verdict(refusal=[f"the run is too large to be checked: it has {error}"])
        report = subprocess.run([self.program, "-n", "-w10", "-m10"], cwd=self.program.parent, input=text, text=True,
                                capture_output=True).stdout
        verdict.reached = set(re.findall(r"^reached (\w+)", report, re.MULTILINE))
        refused = re.search(r"^refused (\d+) (.*?): (.*)", report, re.MULTILINE)
        if refused is not None:
            verdict.events = int(refused[1]) - 1
            event = events[verdict.events]
            verdict.refusal = [f"event:    line {refused[1]}: {describe(event)}",
                               f"breaks:   {refused[3]} ({refused[2]})"]
        elif f"accepted {len(events)}\n" in report and "errors: 0" in report:
            verdict.events = len(events)
        else:
            verdict.refusal = ["spin has not come to the end of the trace:", *report.splitlines()[:10]]
        return verdict


def record(program: Path, options: list[str], file: Path) -> tuple[str, str]:
    """Returns the trace of one run, and the simulator's report if the run has failed."""
    result = subprocess.run([program, file, *options], capture_output=True, text=True)
    if result.returncode == 64:
        sys.exit(result.stderr.strip())
    return file.read_text(encoding="utf-8"), result.stdout + result.stderr if result.returncode != 0 else ""


def check_seeds(replayer: Replayer, program: Path, seeds: range, options: list[str]) -> collections.Counter[str] | None:
    """Returns in how many runs each situation occurs, or None after a failure."""
    totals: collections.Counter[str] = collections.Counter()
    events = cuts = 0
    for seed in seeds:
        run = ["--seed", str(seed), *options]
        trace, failure = record(program, run, replayer.program.with_name("trace.txt"))
        verdict = replayer.check(trace)
        if verdict.refusal or failure:
            print(f"{'REFUSED' if verdict.refusal else 'FAILED in the simulator:'} seed {seed}",
                  *(f"  {line}" for line in verdict.refusal or failure.splitlines()),
                  f"  trace:    {program} trace.txt {shlex.join(run)}", sep="\n")
            return None
        if verdict.cut:
            print(f"seed {seed}: checked only up to event {verdict.events}, where {verdict.cut}", flush=True)
        if sys.stderr.isatty():
            print(f"seed {seed} of {seeds[-1]}", end="\r", file=sys.stderr)
        events, cuts = events + verdict.events, cuts + bool(verdict.cut)
        totals.update(verdict.reached)
    print(f"ok: the model allows {events} events of {len(seeds)} runs; {cuts} of the runs are cut")
    return totals


def parse_seeds(text: str) -> range:
    match = re.fullmatch(r"(\d+)(?:\.\.(\d+))?", text)
    if match is None or int(match[2] or match[1]) < int(match[1]):
        raise argparse.ArgumentTypeError(f"'{text}' is not a seed such as 7, or a range such as 1..100")
    return range(int(match[1]), int(match[2] or match[1]) + 1)


def main() -> int:
    parser = argparse.ArgumentParser(
        description="Checks runs of the simulator against the model. All other options are those of `decree sim`.",
        epilog="example: replay.py build-apart --seeds 1..100 --nodes 5 --members 50ms", allow_abbrev=False)
    parser.add_argument("build", type=Path, help="the build folder, with the program tests/model/trace")
    parser.add_argument("--seeds", "--seed", type=parse_seeds, default=range(1, 21), metavar="A..B", help="default: 1..20")
    arguments, options = parser.parse_known_args()
    program = arguments.build / "tests/model/trace"
    if not program.exists():
        parser.error(f"{program} does not exist; `make model` builds it, in build-apart")
    if any(re.fullmatch(r"(--scenario=)?all|--(for|count|replay).*", option) for option in options):
        parser.error("each seed must be one run: name one scenario at most, and no soak")
    with tempfile.TemporaryDirectory(prefix="decree-model-") as folder:
        totals = check_seeds(Replayer(Path(folder, "replay")), program, arguments.seeds, options)
    for name, count in sorted((totals or {}).items()):
        print(f"{count:8} runs with {name}")
    return 1 if totals is None else 0


if __name__ == "__main__":
    sys.exit(main())

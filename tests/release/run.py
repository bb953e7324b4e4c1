# SPDX-License-Identifier: MIT
"""Runs the long checks of a release that have not yet passed for the present version.

The exit status is 0 only if all named parts have passed. See docs/internals/tests.md.
"""
import argparse
import fcntl
import json
import os
import random
import re
import shlex
import signal
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from judge import BATCH_SEEDS, PERCENT_FOUND, Record, verdict

SOURCE = Path(__file__).resolve().parents[2]
PYTHON = "/usr/bin/python3"  # It has the modules of Debian's packages, which the first one in PATH may lack.
MUTATE = "exec make mutation MUTATION_OPTIONS='--seed {seed} --count {amount} "
CORE_TESTS = "burst format salvage schedule schedule_checkpoints schedule_no_memory schedule_world schedule_writes".split()
CORE_OF_JOURNAL = [f"src/journal/{file.name}" for name in ("checkpoint_policy", "journal_schedule*", "record", "store_error")
                   for file in sorted(SOURCE.glob(f"src/journal/{name}.c"))]


@dataclass(frozen=True)
class Part:
    amount: int
    unit: str
    command: str
    lane: str = "waits"  # The lanes run side by side, and "computes" has the lowest priority.


PARTS = {
    "endurance": Part(3600, "seconds", "exec {python} -B tests/release/endurance.py {build} --seconds {amount} --seed {seed} "
                                       "--folder {folder}"),
    "slow": Part(1, "runs", "exec make slow", "slow"),
    "guest": Part(1, "runs", "exec make guest SCENES= PACKAGES=", "guest"),
    "debian_12": Part(1, "runs", "exec make test-all STEPS=debian_12", "guest"),  # Its build would starve the guest's kubelet.
    "fuzz": Part(60, "seconds", "exec make fuzz FUZZER={name} TIME={amount}s", "computes"),
    "seeds": Part(25_000, "seeds", "exec {build}/decree sim --etcd --seed {seed} --count {amount} --json "
                                   "--findings {folder}/findings", "computes"),
    "core": Part(300, "changes", MUTATE + "--suite paxos --suite paper --suite golden --no-suite lab "
                 + " ".join([*(f"--test={name}" for name in CORE_TESTS), "src/paxos", *CORE_OF_JOURNAL]) + "'", "computes"),
    "mutation": Part(200, "changes", MUTATE + "src/paxos src/register src/journal src/member src/machines/kv'", "computes"),
    "packages": Part(1, "runs", "exec make test-all STEPS=packages", "computes"),
    "cross": Part(1, "runs", "exec make test-all STEPS=cross", "computes"),
}


def part_of(piece: str) -> Part:
    return PARTS[piece.partition("-")[0]]


def git(*words: str) -> str:
    return subprocess.run(["git", *words], cwd=SOURCE, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def changed_since(commit: str) -> list[str]:
    """Returns the folders of the shipped sources that differ from that commit."""
    files = git("diff", "--name-only", commit, "--", "src", "include").splitlines()
    return sorted({"/".join(Path(file).parent.parts[:2]) for file in files})


def read_output(record: Record, output: str) -> Record:
    """Status 0 says too little: a soak has it after a signal, mutations with any survivors, and `make slow` after skips."""
    if record.piece == "seeds":
        match = re.search(r'^{"event":"summary".*', output, re.MULTILINE)
        record.amount = json.loads(match[0])["next_seed"] - record.seed if match else 0
        record.findings = json.loads(match[0])["findings"] if match else 0
    elif record.piece in PERCENT_FOUND:
        match = re.search(r"The tests found (\d+) of (\d+) changes", output)
        record.survivors = [f"{record.seed}:{number}" for number in re.findall(r"^ *(\d+) \S+ SURVIVED", output, re.MULTILINE)]
        record.amount = int(match[2]) if match and int(match[1]) + len(record.survivors) == int(match[2]) else 0
    elif "test-all" in part_of(record.piece).command:  # These steps judge their skipped tests themselves.
        record.amount = int(record.has_passed and not re.search(r"^not run: ", output, re.MULTILINE))
    elif not record.has_passed or re.search(r"^skipped: (?!.*Helm 3 always patches)", output, re.MULTILINE):
        record.amount = 0
    record.has_passed &= record.amount > 0
    return record


class Checks:
    """The results of one version, and the commands that add to them."""

    def __init__(self, folder: Path, build: Path) -> None:
        self.folder, self.build = folder, build
        self.records = [Record(**json.loads(line)) for line in (folder / "records").read_text().splitlines()]
        self.equivalent = set(re.findall(r"^\d+:\d+", (folder / "equivalent").read_text(), re.MULTILINE))
        self.children: list[subprocess.Popen[bytes]] = []
        self.is_interrupted = False
        self.lock = threading.Lock()

    def interrupt(self, number: int, _: object) -> None:
        """Ctrl-C reaches the commands by itself."""
        self.is_interrupted = True
        if number == signal.SIGTERM:
            for child in self.children:
                child.terminate()

    def keep(self, records: list[Record]) -> None:
        self.records = records
        with (self.folder / "records.new").open("w") as file:
            file.writelines(json.dumps(vars(record)) + "\n" for record in records)
            file.flush()
            os.fsync(file)
        os.replace(file.name, self.folder / "records")

    def run_piece(self, piece: str, amount: int) -> Record:
        seed, part, began = random.randrange(10**6, 10**12), part_of(piece), time.monotonic()
        if piece == "seeds":
            seed = max((record.seed + record.amount for record in self.records if record.piece == piece), default=seed)
            amount = min(amount, BATCH_SEEDS)
        log, commit = self.folder / f"{piece}-{seed}.log", git("rev-parse", "--short", "HEAD")
        print(f"{piece}: running; the output goes to {log}\n", end="", flush=True)
        command = part.command.format(build=shlex.quote(str(self.build)), folder=shlex.quote(str(self.folder)), python=PYTHON,
                                      name=piece.partition("-")[2], seed=seed, amount=amount)
        words = ["nice", "-n", "19" if part.lane == "computes" else "0", "sh", "-c", command]
        with log.open("w") as output, subprocess.Popen(words, cwd=SOURCE, stdout=output, stderr=output) as child:
            self.children.append(child)
        record = Record(piece, commit, amount, child.returncode == 0, seed, seconds=round(time.monotonic() - began))
        read_output(record, log.read_text(errors="replace"))
        if piece == "seeds" or not self.is_interrupted:
            with self.lock:
                self.keep([*self.records, record])
        return record

    def run_in_turn(self, pieces: dict[str, int]) -> None:
        """A sample of mutations is not drawn again because its share is too low: one of several would pass by luck."""
        for piece, wanted in pieces.items():
            own = [record for record in self.records if record.piece == piece]
            if any(record.findings or (piece in PERCENT_FOUND and record.amount >= wanted) for record in own):
                continue
            while not self.is_interrupted and not verdict(piece, wanted, self.records, self.equivalent)[0]:
                if not self.run_piece(piece, wanted).has_passed or piece != "seeds":
                    break

    def run(self, pieces: dict[str, int]) -> None:
        if {"seeds", "endurance"} & pieces.keys() and subprocess.call(["ninja", "-C", self.build, "decree", "bench/kube_load"]):
            sys.exit("release-checks: the build has failed")
        for number in signal.SIGINT, signal.SIGTERM:
            signal.signal(number, self.interrupt)
        lanes = [{piece: wanted for piece, wanted in pieces.items() if part_of(piece).lane == lane}
                 for lane in {part.lane for part in PARTS.values()}]
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.run_in_turn, lanes))
        if self.is_interrupted:
            sys.exit("release-checks: interrupted; the same command continues")

    def report(self, piece: str, wanted: int) -> bool:
        has_passed, text = verdict(piece, wanted, self.records, self.equivalent)
        if own := [record for record in self.records if record.piece == piece]:
            text += f"; {sum(record.seconds for record in own) / 60:.0f} min"
            if changed := changed_since(own[-1].commit):
                text += f"; changed since: {' '.join(changed)}"
        print(f"{piece:16} {'passed' if has_passed else 'NOT PASSED':10} {part_of(piece).unit}: {text}")
        return has_passed


def main() -> int:
    version = re.findall(r"\bversion: '(.*?)'", (SOURCE / "meson.build").read_text())[0]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART[=AMOUNT]", default=list(PARTS),
                        help="default: " + ", ".join(f"{name}={part.amount} ({part.unit})" for name, part in PARTS.items()))
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--summary", action="store_true", help="run nothing")
    action.add_argument("--again", action="store_true", help="forget the results of these parts first, as after a fix")
    parser.add_argument("--build", type=Path, default=SOURCE / "build-release", help="for the seeds and the endurance run")
    parser.add_argument("--folder", type=Path, default=SOURCE / "build-release-checks" / version, help="keeps the results")
    options = parser.parse_args()
    fuzzers = sorted(file.stem.replace("_", "-", 1) for file in SOURCE.glob("tests/fuzz/fuzz_*.c"))
    pieces: dict[str, int] = {}
    for word in options.parts:
        name, _, amount = word.partition("=")
        if name not in [*PARTS, *fuzzers]:
            parser.error(f"there is no part {name}; the parts are {' '.join(PARTS)}, or one fuzzer such as {fuzzers[0]}")
        if amount and (part_of(name).unit == "runs" or not re.fullmatch("[1-9][0-9]*", amount)):
            parser.error(f"cannot run {word}: only a part that counts seconds, seeds or changes takes a number, of at least 1")
        pieces.update(dict.fromkeys(fuzzers if name == "fuzz" else [name], int(amount or part_of(name).amount)))
    options.folder.mkdir(parents=True, exist_ok=True)
    for name in ("records", "equivalent"):
        (options.folder / name).touch()
    try:
        if not options.summary:
            fcntl.flock(os.open(options.folder, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"release-checks: another run uses {options.folder}")
    checks = Checks(options.folder.resolve(), options.build.resolve())
    if not options.summary:
        if git("status", "--porcelain", "--", "src", "include"):
            sys.exit("release-checks: commit the changes in src/ and include/ first, since each result names its commit")
        if options.again:
            checks.keep([record for record in checks.records if record.piece not in pieces])
        checks.run(pieces)
    return 0 if all([checks.report(piece, wanted) for piece, wanted in pieces.items()]) else 1


if __name__ == "__main__":
    sys.exit(main())

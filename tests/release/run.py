# SPDX-License-Identifier: MIT
"""Runs the long checks of a release that have not yet passed for the present src/ and include/.

The exit status is 0 only if all named parts have passed. See docs/internals/tests.md.
"""
import argparse
import fcntl
import hashlib
import json
import os
import random
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

from judge import BATCH_SEEDS, Record, verdict

SOURCE = Path(__file__).resolve().parents[2]
PYTHON = "/usr/bin/python3"  # It has the modules of Debian's packages, which the first one in PATH may lack.
PARTS = {"seeds": (100_000, "seeds"), "mutation": (300, "changes"), "fuzz": (600, "seconds"), "endurance": (3600, "seconds"),
         "slow": (1, "runs"), "guest": (1, "runs"), "debian_12": (1, "runs"), "packages": (1, "runs"), "cross": (1, "runs")}
COMMANDS = {
    "seeds": "ninja -C {build} decree && "
             "exec {build}/decree sim --etcd --seed {seed} --count {amount} --json --findings {folder}/findings",
    "mutation": "exec make mutation "
                "MUTATION_OPTIONS='--seed {seed} --count {amount} src/paxos src/register src/journal src/member src/machines/kv'",
    "fuzz": "exec make fuzz FUZZER={name} TIME={amount}s",
    "endurance": "ninja -C {build} decree bench/kube_load && "
                 "exec {python} -B tests/release/endurance.py {build} --seconds {amount} --seed {seed} --folder {folder}",
    "slow": "exec make slow",
    "guest": "exec make guest SCENES= PACKAGES=",
    "debian_12": "exec make test-all STEPS=debian_12",
    "packages": "exec make test-all STEPS=packages",
    "cross": "exec make test-all STEPS=cross",
}


def tree_hash() -> str:
    """Hashes the files themselves, so that uncommitted changes count."""
    files = sorted(file for name in ("src", "include") for file in (SOURCE / name).rglob("[!.]*") if file.is_file())
    lines = (f"{hashlib.sha256(file.read_bytes()).hexdigest()} {file.relative_to(SOURCE)}\n" for file in files)
    return hashlib.sha256("".join(lines).encode()).hexdigest()[:12]


def execute(command: str, log: Path) -> tuple[bool, bool]:
    """Returns whether the command has passed, and whether a signal has come. Ctrl-C reaches the command by itself."""
    signals = []

    def note(number: int, _: object) -> None:
        signals.append(number)
        if number == signal.SIGTERM:
            child.terminate()

    with log.open("w") as output, subprocess.Popen(command, shell=True, cwd=SOURCE, stdout=output, stderr=output) as child:
        handlers = {number: signal.signal(number, note) for number in (signal.SIGINT, signal.SIGTERM)}
    for number, handler in handlers.items():
        signal.signal(number, handler)
    return child.returncode == 0, bool(signals)


def read_output(record: Record, output: str) -> Record:
    """Status 0 says too little: a soak has it after a signal, mutations with any survivors, and `make slow` after skips."""
    if record.piece == "seeds":
        match = re.search(r'^{"event":"summary".*', output, re.MULTILINE)
        record.amount = json.loads(match[0])["next_seed"] - record.seed if match else 0
        record.findings = json.loads(match[0])["findings"] if match else 0
    elif record.piece == "mutation":
        match = re.search(r"The tests found (\d+) of (\d+) changes", output)
        record.survivors = [f"{record.seed}:{number}" for number in re.findall(r"^ *(\d+) \S+ SURVIVED", output, re.MULTILINE)]
        record.amount = int(match[2]) if match and int(match[1]) + len(record.survivors) == int(match[2]) else 0
    elif "test-all" in COMMANDS.get(record.piece, ""):  # These steps judge their skipped tests themselves.
        record.amount = int(record.has_passed and not re.search(r"^not run: ", output, re.MULTILINE))
    elif not record.has_passed or re.search(r"^skipped: (?!.*Helm 3 always patches)", output, re.MULTILINE):
        record.amount = 0
    record.has_passed &= record.amount > 0
    return record


def run_piece(piece: str, amount: int, records: list[Record], tree: str, options: argparse.Namespace) -> None:
    part, _, name = piece.partition("-")
    seed = random.randrange(10**6, 10**12)
    if piece == "seeds":
        seed = max((record.seed + record.amount for record in records if record.piece == piece), default=seed)
        amount = min(amount, BATCH_SEEDS)
    log = options.folder / f"{len(records) + 1:04}-{piece}.log"
    print(f"{piece}: running; the output goes to {log}", flush=True)
    command = COMMANDS[part].format(build=shlex.quote(str(options.build)), folder=shlex.quote(str(options.folder)),
                                    python=PYTHON, name=name, seed=seed, amount=amount)
    has_passed, is_interrupted = execute(command, log)
    is_changed = tree_hash() != tree
    if piece == "seeds" or not is_interrupted:
        record = Record(piece, "unknown" if is_changed else tree, amount, has_passed, seed)
        records.append(read_output(record, log.read_text(errors="replace")))
        with (options.folder / "records").open("a") as file:
            print(json.dumps(vars(record)), file=file, flush=True)
            os.fsync(file)
    if is_interrupted or is_changed:
        sys.exit(f"release-checks: {'the sources have changed' if is_changed else 'interrupted'}; the same command continues")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART[=AMOUNT]", default=list(PARTS),
                        help="default: " + ", ".join(f"{part}={amount} ({unit})" for part, (amount, unit) in PARTS.items()))
    parser.add_argument("--summary", action="store_true", help="run nothing")
    parser.add_argument("--build", type=Path, default=SOURCE / "build-release", help="for the seeds and the endurance run")
    parser.add_argument("--folder", type=Path, default=SOURCE / "build-release-checks", help="keeps the state")
    options = parser.parse_args()
    options.build, options.folder = options.build.resolve(), options.folder.resolve()
    fuzzers = sorted(file.stem.replace("_", "-", 1) for file in SOURCE.glob("tests/fuzz/fuzz_*.c"))
    pieces: dict[str, int] = {}
    for word in options.parts:
        part, _, amount = word.partition("=")
        if part not in PARTS or (amount and (PARTS[part][1] == "runs" or not re.fullmatch("[1-9][0-9]*", amount))):
            parser.error(f"cannot run {word}; the parts are {' '.join(PARTS)}, and the first four take a number")
        pieces.update(dict.fromkeys(fuzzers if part == "fuzz" else [part], int(amount or PARTS[part][0])))
    options.folder.mkdir(parents=True, exist_ok=True)
    for name in ("records", "equivalent"):
        (options.folder / name).touch()
    state = (options.folder / "records").open("r+")
    try:
        if not options.summary:
            fcntl.flock(state, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"release-checks: another run uses {options.folder}")
    records, tree = [Record(**json.loads(line)) for line in state], tree_hash()
    equivalent = set(re.findall(r"^\d+:\d+", (options.folder / "equivalent").read_text(), re.MULTILINE))
    for piece, wanted in pieces.items():
        while not options.summary and not verdict(piece, wanted, records, tree, equivalent)[0]:
            if any(record.findings for record in records if (record.piece, record.tree) == (piece, tree)):
                break
            run_piece(piece, wanted, records, tree, options)
            if piece != "seeds" or not records[-1].has_passed:
                break
    print(f"The last build has the tree {tree}.")
    verdicts = {piece: verdict(piece, wanted, records, tree, equivalent) for piece, wanted in pieces.items()}
    for piece, (has_passed, text) in verdicts.items():
        print(f"{piece:16} {'passed' if has_passed else 'NOT PASSED':10} {PARTS[piece.partition('-')[0]][1]}: {text}")
    return 0 if all(has_passed for has_passed, _ in verdicts.values()) else 1


if __name__ == "__main__":
    sys.exit(main())

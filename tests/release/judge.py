# SPDX-License-Identifier: MIT
"""The verdicts of run.py and endurance.py. These functions only compute, so test_judge.py can show that each check can fail."""
from dataclasses import dataclass, field
from statistics import median

Store = dict[bytes, tuple[bytes, int]]  # key: value, revision
Book = dict[bytes, tuple[bytes, int, bool]]  # the same for acknowledged writes, and whether the write was sent again

BATCH_SEEDS = 1000
PERCENT_FOUND = {"mutation": 85, "core": 96}  # of the changes that are not equivalent
SAMPLES_MIN = 20
# A figure may grow by a tenth and this much: files grow in steps, and the book's keys are never deleted.
SLACK = {"memory": 4 << 20, "descriptors": 4, "disk": 16 << 20}


@dataclass
class Record:
    piece: str
    commit: str
    amount: int  # of seeds, mutations, seconds or runs
    has_passed: bool
    seed: int = 0  # the first of a batch, or that of the mutations
    findings: int = 0
    survivors: list[str] = field(default_factory=list)  # each as SEED:NUMBER
    seconds: int = 0


def verdict(piece: str, wanted: int, records: list[Record], equivalent: set[str]) -> tuple[bool, str]:
    """Says whether the piece has passed, and gives its figures. Seeds add up; of any other piece the last run counts."""
    own = [record for record in records if record.piece == piece]
    if piece == "seeds":
        total, findings = sum(record.amount for record in own), sum(record.findings for record in own)
        return total >= wanted and findings == 0, f"{total} of {wanted}, {findings} findings"
    if not own:
        return False, f"0 of {wanted}"
    last = own[-1]
    text = f"{last.amount} of {wanted}"
    if failures := sum(not record.has_passed for record in own):
        text += f"; {failures} of {len(own)} runs failed"
    found, aside = last.amount - len(last.survivors), len(equivalent.intersection(last.survivors))
    percent = PERCENT_FOUND.get(piece, 0)
    if percent:
        text += f"; seed {last.seed}: {found} found, {aside} equivalent, {percent} % wanted"
    return last.has_passed and last.amount >= wanted and 100 * found >= percent * (last.amount - aside), text


def losses(book: Book, stores: dict[str, Store]) -> list[str]:
    """All stores must be equal, and have each acknowledged write. One that was sent again may have a later revision."""
    found = [] if book else ["no write was acknowledged"]
    first = next(iter(stores))
    for name, store in stores.items():
        lost = [key for key, (value, revision, is_repeated) in book.items() if key not in store or store[key][0] != value
                or store[key][1] < revision or (store[key][1] > revision and not is_repeated)]
        if lost:
            found.append(f"{name} has lost {len(lost)} acknowledged writes, first {lost[0]!r}")
        if store != stores[first]:
            found.append(f"{name} differs from {first}")
    return found


def creep(kind: str, samples: list[int]) -> tuple[bool, str]:
    """Says whether a figure is steady. Caches fill in the first quarter, and medians ignore the peaks of faults."""
    if len(samples) < SAMPLES_MIN:
        return False, f"{len(samples)} samples are too few"
    quarter = len(samples) // 4
    early, late = median(samples[quarter:2 * quarter]), median(samples[-quarter:])
    return late <= 1.1 * early + SLACK[kind], f"{early:,.0f} in the second quarter, {late:,.0f} in the last"

# SPDX-License-Identifier: MIT
"""Shows that each check of a release can pass and can fail."""
import unittest

from judge import SLACK, Record, creep, losses, verdict
from run import read_output


def passes(wanted: int, *records: Record, equivalent: str = "") -> bool:
    return verdict(records[0].piece, wanted, list(records), {equivalent})[0]


class Checks(unittest.TestCase):
    def test_losses(self) -> None:
        book, good = {b"a": (b"v", 5, False), b"b": (b"v", 6, True)}, {b"a": (b"v", 5), b"b": (b"v", 7)}
        assert not losses(book, {"n1": good, "copy": good})
        for bad in ({}, {**good, b"a": (b"w", 5)}, {**good, b"a": (b"v", 6)}, {**good, b"b": (b"v", 5)}):
            assert "copy has lost" in losses(book, {"n1": good, "copy": bad})[0]
        assert losses(book, {"n1": good, "copy": {**good, b"c": (b"v", 8)}}) == ["copy differs from n1"]
        assert losses({}, {"n1": good})

    def test_creep(self) -> None:
        for kind, slack in SLACK.items():
            assert creep(kind, [0] * 15 + [slack, 5 * slack, 50 * slack] * 15)[0]
            assert not creep(kind, [minute * slack // 4 for minute in range(60)])[0]
            assert not creep(kind, [1] * 4)[0]

    def test_seeds(self) -> None:
        old, new = Record("seeds", "old", 2000, True), Record("seeds", "new", 1000, True)
        assert passes(3000, old, new) and not passes(3001, old, new)
        assert not passes(1000, Record("seeds", "old", 1000, False, findings=1), new)
        assert not passes(1000, read_output(new, '{"event":"summary","next_seed":999,"findings":0}'))

    def test_mutations(self) -> None:
        for piece, allowed in ("mutation", 15), ("core", 4):
            def sample(survivors: int) -> Record:
                lines = "".join(f"{number:4} a.c:1: SURVIVED: \n" for number in range(survivors))
                output = f"{lines}The tests found {100 - survivors} of 100 changes"
                return read_output(Record(piece, "new", 100, True, seed=7), output)

            assert passes(100, sample(allowed)) and not passes(101, sample(allowed))
            assert passes(100, sample(allowed), equivalent="7:3") and not passes(100, sample(allowed + 1), equivalent="8:3")
            assert not passes(100, read_output(sample(0), ""))
        assert passes(1, Record("core", "new", 1, True, seed=7, survivors=["7:3"]), equivalent="7:3")

    def test_other_pieces(self) -> None:
        good = Record("slow", "new", 1, True)
        assert passes(1, read_output(good, "")) and not passes(2, good)
        assert not passes(1, good, Record("slow", "new", 1, False))
        assert not passes(1, read_output(good, "skipped: build: chart: Kubernetes is missing"))
        assert passes(1, read_output(Record("debian_12", "new", 1, True), "skipped: build: owner: it needs root"))
        assert not passes(1, read_output(Record("debian_12", "new", 1, True), "not run: bare-debian: only root can make one"))


if __name__ == "__main__":
    unittest.main()

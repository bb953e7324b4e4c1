# SPDX-License-Identifier: MIT
"""search.py [--large] [NAME...] -- spin visits all states of the model within the bounds of searches.py.

See docs/internals/model.md.
"""
import argparse
import re
import sys
import tempfile
from pathlib import Path

import spin
from searches import LARGE, SMALL, Search
from verifier import Bounds, Incomplete, Outcome, Verifier


class Verifiers:
    """Builds a verifier when it is first needed. The small searches share one, because a build takes longer than they do."""

    def __init__(self, folder: Path, megabytes: int):
        self.folder, self.megabytes = folder, megabytes
        self.built: dict[tuple[int, int, bool], Verifier] = {}

    def get(self, bounds: Bounds, large: bool) -> Verifier:
        ballots, slots = max(len(bounds.owners), 3), max(bounds.slots, 2)
        key = ballots, slots, large
        if key not in self.built:
            self.built[key] = Verifier(self.folder / str(len(self.built)), ballots, slots,
                                       ["-O2", "-DNOBOUNDCHECK"] if large else ["-O1"], self.megabytes)
        return self.built[key]

    def search(self, search: Search, bounds: Bounds, without: str = "") -> Outcome:
        large = search in LARGE
        return self.get(bounds, large).search(bounds, without, table_bits=22 if large else 17)


def rules() -> list[str]:
    text = (spin.HERE / "rules.pml").read_text(encoding="utf-8")
    return sorted(set(re.findall(r"\b(?:rule|obeys)\((\w+)", text)) - {"name"})


def print_story(bounds: Bounds, outcome: Outcome) -> None:
    print(bounds, *outcome.story, sep="\n    ")


def check_invariants(verifiers: Verifiers, search: Search) -> bool:
    outcomes = []
    for bounds in search.bounds:
        outcomes.append(verifiers.search(search, bounds))
        if outcomes[-1].story:
            print(f"FAILED {search.name}")
            print_story(bounds, outcomes[-1])
            return False
    missing = set(search.reaches.split()).difference(*(outcome.reached for outcome in outcomes))
    print(f"{'FAILED' if missing else 'ok':6} {search.name:20} {sum(outcome.states for outcome in outcomes):11,} states "
          f"{sum(outcome.seconds for outcome in outcomes):6.1f} s {max(outcome.megabytes for outcome in outcomes):6.0f} MB",
          *(f"  never reaches {name}" for name in sorted(missing)), sep="\n", flush=True)
    return not missing


def check_mutant(verifiers: Verifiers, search: Search, rule: str) -> bool:
    story = verifiers.search(search, search.bounds[0], rule).story
    print(f"{'ok' if story else 'FAILED':6}   without {rule:24} {story[-1] if story else 'no counterexample'}", flush=True)
    return bool(story)


def check(verifiers: Verifiers, search: Search) -> bool:
    try:
        holds = check_invariants(verifiers, search)
        return holds and all([check_mutant(verifiers, search, rule) for rule in search.needs.split()])
    except Incomplete as error:
        print(f"FAILED {search.name}: {error}")
        return False


def main() -> int:
    searches = {search.name: search for search in SMALL + LARGE}
    needed_by = {rule: search for search in searches.values() for rule in search.needs.split()}
    parser = argparse.ArgumentParser(description="Checks the model exhaustively, and shows that it needs each of its rules.",
                                     epilog=f"searches: {', '.join(searches)}. rules: {', '.join(rules())}.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="the searches to run; default: the small ones")
    parser.add_argument("--large", action="store_true", help="run all searches, which takes minutes")
    parser.add_argument("--without", metavar="RULE", help="print a counterexample for the model without this rule")
    parser.add_argument("--memory", type=int, default=3000, metavar="MB", help="a search that needs more fails; default: 3000")
    arguments = parser.parse_args()
    for name in set(arguments.names) - set(searches):
        parser.error(f"there is no search '{name}'; --help lists them")
    if arguments.without not in (None, *needed_by):
        parser.error(f"there is no rule '{arguments.without}'; --help lists them")
    with tempfile.TemporaryDirectory(prefix="decree-model-") as folder:
        verifiers = Verifiers(Path(folder), arguments.memory)
        if arguments.without is not None:
            search = needed_by[arguments.without]
            outcome = verifiers.search(search, search.bounds[0], arguments.without)
            print_story(search.bounds[0], outcome)
            return 0 if outcome.story else 1
        chosen = [searches[name] for name in arguments.names] or (SMALL + LARGE if arguments.large else SMALL)
        passed = sum(check(verifiers, search) for search in chosen)
    print(f"{passed} of {len(chosen)} searches pass", *([] if arguments.names or arguments.large else ["make model has more"]),
          sep="; ")
    return 0 if passed == len(chosen) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Incomplete as incomplete:
        sys.exit(str(incomplete))

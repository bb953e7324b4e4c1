# SPDX-License-Identifier: MIT
"""Plays each file in scripts/ with lab-play, and compares the events with those at the end of the file.

The comment "# until: MS" sets the length of the run, and "# show: REGEX" selects the events.
With GOLDEN_REWRITE=1 in the environment, the test writes the events to the files.
"""
import difflib
import json
import os
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
REFUSALS = json.loads((HERE / "../../web/ui/words/en/refusals.json").read_text(encoding="utf-8"))


def play(program, script):
    settings = dict(re.findall(r"^# (until|show): (.*)$", script, re.M))
    lines = subprocess.check_output([program, settings.get("until", "1000")], input=script, encoding="utf-8").splitlines(True)
    for event in map(json.loads, lines):
        refusals = [event[name] for name in ("reason", "error") if name in event]
        assert all(refusal in REFUSALS for refusal in refusals), f"refusals.json has no text for {event}"
    return [line for line in lines if re.search(settings.get("show", ""), line)]


def differences(program, path):
    expected = path.read_text(encoding="utf-8").splitlines(True)
    script = [line for line in expected if not line.startswith("{")]
    actual = script + play(program, "".join(script))
    assert actual != script, f"{path} shows no event"
    if os.environ.get("GOLDEN_REWRITE") == "1":
        path.write_text("".join(actual), encoding="utf-8")
        return ""
    return "".join(difflib.unified_diff(expected, actual, str(path), "this run"))


def main():
    paths = sorted(HERE.glob("scripts/*.lab"))
    assert paths
    sys.exit("".join(differences(sys.argv[1], path) for path in paths) or 0)


if __name__ == "__main__":
    main()

# SPDX-License-Identifier: MIT
"""host.py -- what the guest and the host tell each other; run.py describes the lines."""
import json
import os
import pathlib

plan = json.loads(pathlib.Path("/srv/plan.json").read_text())


def say(line):
    """One write keeps the lines of several threads apart."""
    os.write(1, f"{line}\n".encode())


def show(text):
    for line in text.splitlines():
        say(f"   {line}")


def note(text):
    say(f"@note {text}")


def cut_power():
    """Returns at once, and the power fails a moment later."""
    say("@cut")


def take_notes():
    """Returns the scene's notes if this boot follows its power cut, and None otherwise."""
    return plan.pop("notes", None)

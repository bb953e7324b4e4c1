# SPDX-License-Identifier: MIT
"""play.py -- installs decree's package in the guest, and plays the scenes of the plan until one fails.

If the plan makes the guest a node of Kubernetes, the scenes are played outside.
"""
import importlib
import os
import termios
import traceback

import node
from host import plan, say, show
from scenes import SCENES
from system import run


def play(name):
    scene = SCENES[name]
    say(f"== {name}: {scene.claim}")
    try:
        getattr(importlib.import_module(scene.module), scene.function)(*scene.arguments)
    except Exception as error:
        show(traceback.format_exc())
        show("The kernel's last lines:\n" + "\n".join(run("dmesg").splitlines()[-10:]))
        say("@failed " + " ".join(f"{type(error).__name__}: {error}".split())[:500])
        return False
    say("@passed")
    return True


def main():
    if "node" in plan:
        node.serve(**plan["node"])
    run("dpkg", "--install", "/srv/decree.deb")
    say(f"The guest runs Linux {os.uname().release} and decree {run('dpkg-query', '-W', '-f', '${Version}', 'decree')}.")
    all(play(name) for name in plan["scenes"])
    termios.tcdrain(1)


if __name__ == "__main__":
    main()

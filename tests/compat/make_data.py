#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""make_data.py RELEASE [SCENE...] -- writes data of a release for the tests of all later ones.

To be run once for each release, with that release's programs:

    DECREE=BUILD/decree DECREE_BUILD=BUILD DECREE_SOURCE=SOURCE python3 tests/compat/make_data.py 0.6.0

SOURCE has the release's sources, and BUILD is their build folder, with decree, libdecree.so and examples/own_transport. For each
scene it makes tests/compat/RELEASE/data/SCENE.tar.xz, and SCENE.json with the values that must be found in it.
"""
import json
import os
import pathlib
import subprocess
import sys
import tempfile

import archives
import library_scenes
from scenes import HERE


def build_program(name, folder):
    """Builds today's NAME.c against the release, whose own sources may lack that program."""
    build, program = os.path.abspath(os.environ["DECREE_BUILD"]), os.path.join(folder, name)
    source = os.environ["DECREE_SOURCE"]
    subprocess.run(["cc", "-o", program, os.path.join(HERE, name + ".c"), "-I", os.path.join(source, "include"),
                    "-L", build, "-ldecree", f"-Wl,-rpath,{build}"], check=True)
    return program


def write(name, release, target):
    scene = archives.scene_of(name, release)
    with tempfile.TemporaryDirectory() as folder:
        values = scene.write(folder)
        if hasattr(scene, "check_files"):
            scene.check_files(pathlib.Path(folder), values)
        archives.pack(folder, target + ".tar.xz")
    with open(target + ".json", "w", encoding="utf-8") as file:
        file.write("{" + ",\n ".join(f"{json.dumps(key)}: {json.dumps(value)}" for key, value in values.items()) + "}\n")
    print(f"{name}: {os.path.getsize(target + '.tar.xz')} bytes")


def main(release, *names):
    target = os.path.join(HERE, release, "data")
    os.makedirs(target, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder:
        library_scenes.Notebook.program = build_program("notebook", folder)
        library_scenes.Switched.program = build_program("editor", folder)
        library_scenes.Digests.program = build_program("tally", folder)
        for name in names or archives.SCENES:
            write(name, release, os.path.join(target, name))


if __name__ == "__main__":
    main(*sys.argv[1:])

#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""make_data.py RELEASE [SCENE...] -- writes data of a release for the tests of all later ones.

To be run once for each release, with that release's programs:

    DECREE=BUILD/cmd/decree DECREE_BUILD=BUILD DECREE_SOURCE=. python3 tests/compat/make_data.py 0.2.0

BUILD is its build folder, with cmd/decree and examples/own_transport. For each scene of scenes.py it makes
tests/compat/RELEASE/data/SCENE.tar.xz, and SCENE.json with the values that must be found in it.
"""
import json
import os
import sys
import tarfile
import tempfile

import scenes


def without_logs(member):
    """Data alone: no log lines, sockets, or pid files."""
    is_data = member.isdir() or member.isreg() and not member.name.endswith((".log", ".json", "/pid"))
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return member if is_data else None


def main(release, *names):
    target = os.path.join(scenes.HERE, release, "data")
    os.makedirs(target, exist_ok=True)
    for name in names or scenes.SCENES:
        with tempfile.TemporaryDirectory() as folder:
            values = scenes.SCENES[name]().write(folder)
            with tarfile.open(os.path.join(target, name + ".tar.xz"), "w:xz") as archive:
                archive.add(folder, ".", filter=without_logs)
        with open(os.path.join(target, name + ".json"), "w", encoding="utf-8") as file:
            file.write("{" + ",\n ".join(f"{json.dumps(key)}: {json.dumps(value)}" for key, value in values.items()) + "}\n")
        print(f"{name}: {os.path.getsize(os.path.join(target, name + '.tar.xz'))} bytes")


if __name__ == "__main__":
    main(*sys.argv[1:])

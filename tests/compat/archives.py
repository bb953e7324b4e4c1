# SPDX-License-Identifier: MIT
"""archives.py -- all scenes by their names, and the archives that keep their folders."""
import os
import pathlib
import subprocess
import tarfile

import library_scenes
import scenes
import store_scenes

SCENES = {**scenes.SCENES, **store_scenes.SCENES, **library_scenes.SCENES}


def scene_of(name, release):
    scene = SCENES[name]()
    scene.release = tuple(map(int, release.split(".")))
    return scene


def pack(folder, archive):
    """Packs the data of a folder into an archive, without logs, sockets and pid files.

    The archive is a GNU tar, because that keeps the holes of files and git does not. Runs of zeros become holes too, so that
    the tests need not unpack and write them.
    """
    for path in sorted(pathlib.Path(folder).rglob("*")):
        is_log = path.suffix in (".log", ".json") and path.name != "base.log"
        if path.is_dir() or path.is_symlink():
            continue
        if is_log or path.name == "pid" or not path.is_file():
            path.unlink()
        elif path.suffix != ".slabs":
            subprocess.run(["cp", "--sparse=always", "--reflink=never", "--preserve", path, f"{path}.sparse"], check=True)
            os.replace(f"{path}.sparse", path)
    subprocess.run(["tar", "--create", "--xz", "--format=gnu", "--sparse", "--sort=name", "--owner=0", "--group=0",
                    "--numeric-owner", "--file", os.path.abspath(archive), "--directory", folder, "."], check=True)


def unpack(archive, folder):
    with tarfile.open(archive) as tar:
        tar.extractall(folder)

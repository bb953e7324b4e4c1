# SPDX-License-Identifier: MIT
"""test_data.py -- opens the data folders of each release, finds everything in them, writes more, and finds it after a restart."""
import glob
import json
import os

import pytest

import archives
import scenes

ARCHIVES = sorted(glob.glob(os.path.join(scenes.HERE, "[0-9]*", "data", "*.tar.xz")))


@pytest.mark.parametrize("archive", ARCHIVES, ids=["-".join(path.split(os.sep)[-3::2])[:-7] for path in ARCHIVES])
def test_data_of_a_release(archive, tmp_path):
    name = os.path.basename(archive)[:-len(".tar.xz")]
    with open(os.path.join(os.path.dirname(archive), name + ".json"), encoding="utf-8") as file:
        values = json.load(file)
    archives.unpack(archive, tmp_path)
    scene = archives.scene_of(name, archive.split(os.sep)[-3])
    if hasattr(scene, "check_files"):
        scene.check_files(tmp_path, values)
    for _ in range(2):
        scene.start(str(tmp_path))
        scene.check(values)
        scene.add(values)
        scene.check(values)
        scene.stop()


def test_there_are_data():
    since_0_6 = {"term", "copies", "witnessed"}
    since_0_5 = since_0_6 | {"digests"}
    since_0_4 = since_0_5 | {"listed", "damaged", "switched_disk", "switched_groups"}
    expected = {"0.1.0": set(scenes.SCENES) - {"changed"}, "0.2.0": scenes.SCENES, "0.3.0": set(archives.SCENES) - since_0_4,
                "0.4.0": set(archives.SCENES) - since_0_5, "0.5.0": set(archives.SCENES) - since_0_6, "0.6.0": archives.SCENES}
    for release, names in expected.items():
        found = {os.path.basename(path)[:-len(".tar.xz")] for path in ARCHIVES if path.split(os.sep)[-3] == release}
        assert found == set(names)

# SPDX-License-Identifier: MIT
"""scenes.py -- the list of scenes, for the host and the guest. A scene is a function of a module in inside/."""
from typing import NamedTuple


class Scene(NamedTuple):
    module: str
    function: str
    arguments: tuple
    claim: str


def on_file_systems(name, function, kinds, claim):
    return {f"{name}-{kind}": Scene("files", function, (kind,), claim) for kind in kinds}


SCENES = {
    **on_file_systems("space", "space_returns", ["btrfs"],
                      "after a deletion and a compaction, df shows the space as free"),
    **on_file_systems("full", "full_disk", ["btrfs"],
                      "a full disk pauses the writes, and loses none"),
    **on_file_systems("read-errors", "read_errors", ["xfs", "nfs"],
                      "read errors give no wrong answer, and leave nothing behind"),
    **on_file_systems("power-cut", "power_cut", ["ext4"],
                      "a power cut loses no acknowledged write"),
    "restarts-decree": Scene("units", "restarts", ("decree",), "decree.service restarts after the statuses that ask for it"),
    "restarts-etcd": Scene("units", "restarts", ("etcd",), "so does etcd.service with decree's drop-in"),
}

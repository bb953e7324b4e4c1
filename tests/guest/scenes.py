# SPDX-License-Identifier: MIT
"""scenes.py -- the list of scenes, for the host and the guest.

A scene is a function of a module in inside/. If it needs the guest as a node of Kubernetes, its module is in outside/.
"""
from typing import NamedTuple

FILE_SYSTEMS = ["ext4", "xfs", "btrfs", "nfs"]


class Scene(NamedTuple):
    module: str
    function: str
    arguments: tuple
    claim: str
    is_outside: bool = False


def on_each_file_system(name, function, claim):
    return {f"{name}-{kind}": Scene("files", function, (kind,), claim) for kind in FILE_SYSTEMS}


def with_kubelet(module, function, claim):
    return Scene(module, function, (), claim, is_outside=True)


SCENES = {
    **on_each_file_system("space", "space_returns", "after a deletion and a compaction, df shows the space as free"),
    **on_each_file_system("full", "full_disk", "a full disk pauses the writes, and loses none"),
    **on_each_file_system("read-errors", "read_errors", "read errors give no wrong answer, and leave nothing behind"),
    **on_each_file_system("power-cut", "power_cut", "a power cut loses no acknowledged write"),
    "memory-limit": Scene("limits", "memory_limit", (), "a member serves ten times as much data as its cgroup has memory"),
    "memory-watches": Scene("limits", "memory_watches", (), "thousands of watches, read, unread and leaked, fit into 64 MiB"),
    "memory-change": Scene("limits", "memory_change", (), "a running member follows a change of its cgroup's limit"),
    "cpu-quota": Scene("limits", "cpu_quota", (), "a quota of half a core causes no election"),
    "restarts-decree": Scene("units", "restarts", ("decree",), "decree.service restarts after the statuses that ask for it"),
    "restarts-etcd": Scene("units", "restarts", ("etcd",), "so does etcd.service with decree's drop-in"),
    "copy-alert": Scene("copies", "alert", (), "Prometheus reports it if no copy of the backup succeeds, whatever the cause"),
    "kubelet-etcd": with_kubelet("static_pod", "as_etcd", "kubeadm's static pod serves Kubernetes, also after a restore"),
    "kubelet-losses": with_kubelet("chart_scenes", "losses", "the chart's cluster outlasts deleted pods and lost volumes"),
    "kubelet-upgrade": with_kubelet("chart_scenes", "upgrade", "no write fails while helm replaces the image"),
    "kubelet-restore": with_kubelet("chart_scenes", "restore", "the chart's backup brings back a store that has lost all"),
}

# SPDX-License-Identifier: MIT
"""play.py SYSTEM SCRATCH PACKAGE SCENE... -- starts Kubernetes with the guest as its node, and plays scenes until one fails.

It is the first process of its namespace, so all that it starts ends with it. run.py describes its lines.
"""
import importlib
import os
import pathlib
import sys
import traceback

from cluster import Cluster, show
from pods import Network
from scenes import SCENES


def play(cluster, name):
    scene = SCENES[name]
    print(f"== {name}: {scene.claim}")
    try:
        getattr(importlib.import_module(scene.module), scene.function)(cluster)
    except Exception as error:
        show(traceback.format_exc())
        try:
            cluster.show_state()
        finally:
            print("@failed " + " ".join(f"{type(error).__name__}: {error}".split())[:500])
        return False
    print("@passed")
    return True


def main():
    system, scratch, package = map(pathlib.Path, sys.argv[1:4])
    if not pathlib.Path(os.environ["DECREE_TEST_KUBERNETES"], "kubelet").exists():
        sys.exit("The kubelet is missing. Install micromamba, or name a folder with Kubernetes in DECREE_TEST_KUBERNETES.")
    if not (system / "images.recipe").exists():
        sys.exit("The container images could not be made.")
    cluster = Cluster(Network(scratch))
    cluster.boot(system, package)
    try:
        cluster.start_control_plane()
    except Exception:
        cluster.show_state()
        raise
    all(play(cluster, name) for name in sys.argv[4:])


if __name__ == "__main__":
    main()

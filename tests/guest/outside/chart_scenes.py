# SPDX-License-Identifier: MIT
"""chart_scenes.py -- the scenes with the Helm chart. They take the steps of docs/running/kubernetes.md."""
import json
import re

from cluster import show, wait
from release import MEMBERS, Release
from store import Store


def found(cluster, namespace, *values):
    release = Release(cluster, namespace, *values)
    store = Store(release)
    store.write(100)
    return release, store


def repair(release, value, job, emptied):
    release.upgrade(value)
    release.wait_for_job(job)
    release.delete_claims(*emptied)
    release.upgrade("restoreFile=,recoverPod=")
    release.wait_for_members()


def losses(cluster):
    release, store = found(cluster, "losses")
    ids = store.check()
    release.wait_for_members(replacing=release.delete_pods(*MEMBERS))
    store.write(10)
    assert store.check() == ids
    show("All pods were deleted at once, and have found each other at new addresses.")

    with store.load():
        release.delete_claims("db-0")
        release.wait_for_members(replacing=release.delete_pods("db-0"))
    assert dict(store.check().items() - ids.items()).keys() == {"db-0"}
    show("db-0 has lost its volume, and has replaced its member.")

    release.delete_claims("db-0", "db-1")
    release.delete_pods("db-0", "db-1")
    repair(release, "recoverPod=db-2", "db-recover", ["db-0", "db-1"])
    store.write(10)
    store.check()
    show("Two volumes were lost, and the cluster was recovered from the third.")
    release.uninstall()


def resize(release, name):
    """Changes the CPU quota of a running pod. The kubelet must not restart its member for that."""
    def limit():
        return release.members()[name]["status"]["containerStatuses"][0].get("resources", {}).get("limits", {}).get("cpu")

    patch = {"spec": {"containers": [{"name": "decree", "resources": {"limits": {"cpu": "800m"}}}]}}
    release.kubectl(f"patch pod {name} --subresource=resize --patch=" + json.dumps(patch, separators=(",", ":")))
    wait(lambda: limit() == "800m", "the kubelet changes the quota")
    release.wait_for_members()


def upgrade(cluster):
    release, store = found(cluster, "upgrade", "tls.enabled=true", "resources.limits.cpu=2")
    ids, old = store.check(), release.members().values()
    with store.load():
        release.upgrade("image.tag=second")
        release.wait_for_members(replacing=old)
        resize(release, "db-1")
    assert store.check() == ids
    show(release.kubectl("exec db-0 -- decree member status"))
    release.uninstall()


def restore(cluster):
    release, store = found(cluster, "restore", "tls.enabled=true", "backup.enabled=true", "backup.schedule=@yearly")
    release.kubectl("create job db-backup-1 --from=cronjob/db-backup")
    release.wait_for_job("db-backup-1")
    file = re.search(r"db-backup-1-\w+\.db", release.kubectl("logs job/db-backup-1"))[0]
    for key in store.write(10):
        del store.acknowledged[key]
    release.delete_claims(*MEMBERS)
    release.delete_pods(*MEMBERS)
    repair(release, f"restoreFile={file}", "db-restore", ["db-1", "db-2"])
    key, = store.write(1)
    assert store.acknowledged[key] > 1000000000
    store.check()
    show(f"All volumes were lost, and three members have the keys of {file}.")
    release.uninstall()

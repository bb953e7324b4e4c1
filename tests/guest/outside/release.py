# SPDX-License-Identifier: MIT
"""release.py -- one installation of the chart, named db, in a namespace of its own and on local volumes."""
import re

from cluster import is_ready, show, wait
from manual_pages import text_of
from pods import CHART

MEMBERS = ["db-0", "db-1", "db-2"]
# A scene may bind a volume for each member three times, and one for the backups.
VOLUME_COUNT = 10
STORAGE_CLASS = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
                 "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
                 "volumeBindingMode": "WaitForFirstConsumer"}


def volume(name):
    here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["node"]}]}
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
            "spec": {"storageClassName": "local", "capacity": {"storage": "64Gi"}, "accessModes": ["ReadWriteOnce"],
                     "local": {"path": f"/mnt/{name}"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}}}}


class Release:
    def __init__(self, cluster, namespace, *values):
        self.cluster, self.namespace, self.service = cluster, namespace, f"db.{namespace}.svc.cluster.local"
        cluster.kubectl(f"create namespace {namespace}")
        cluster.kubectl(f"label namespace {namespace} pod-security.kubernetes.io/enforce=restricted")
        self.make_volumes()
        self.tls = self.make_secrets() if "tls.enabled=true" in values else None
        self.helm(f"install db {CHART} --set " + ",".join(["image.repository=example.com/decree,image.tag=first", *values]))
        self.wait_for_members()
        self.address = self.kubectl("get service db -o jsonpath={.spec.clusterIP}")
        show("Three pods have founded a cluster.")

    def make_volumes(self):
        """The folders belong to root, as a new file system does. None of them is used twice."""
        names = [f"{self.namespace}-{number}" for number in range(VOLUME_COUNT)]
        self.cluster.guest.run("mkdir", *(f"/mnt/{name}" for name in names))
        self.cluster.kubectl("apply -f -", {"apiVersion": "v1", "kind": "List", "items": [STORAGE_CLASS, *map(volume, names)]})

    def make_secrets(self):
        """Runs the commands of the manual, and returns the files of the client root."""
        block = re.search(r"```sh\n(decree cert init.*?)```", text_of("docs/running/kubernetes.md"), re.DOTALL)[1]
        block = block.replace(".default.", f".{self.namespace}.").replace("kubectl", f"kubectl -n {self.namespace}")
        folder = self.cluster.first.folder(f"/var/lib/{self.namespace}")
        self.cluster.first.run(f"cd /var/lib/{self.namespace}\n{block}", KUBECONFIG="/etc/kubernetes/super-admin.conf")
        return [folder / "certs/root" / name for name in ("ca.pem", "client-key.pem", "client.pem")]

    def kubectl(self, line):
        return self.cluster.kubectl(f"-n {self.namespace} {line}")

    def helm(self, line):
        return self.cluster.run("helm", "-n", self.namespace, *line.split())

    def upgrade(self, values):
        self.helm(f"upgrade db {CHART} --reuse-values --set {values}")

    def members(self):
        return {name: pod for name, pod in self.cluster.pods(self.namespace).items() if name in MEMBERS}

    def wait_for_members(self, replacing=()):
        """Waits for three ready pods, which must be others than those of `replacing`. No container may have ended by itself."""
        def are_ready():
            pods = self.members().values()
            for status in (status for pod in pods for status in pod["status"].get("containerStatuses", [])):
                assert status["restartCount"] == 0, f"the kubelet has restarted a member: {status['lastState']}"
            return sum(is_ready(pod) and pod["metadata"]["uid"] not in old for pod in pods) == len(MEMBERS)

        old = [pod["metadata"]["uid"] for pod in replacing]
        wait(are_ready, "three pods are ready")

    def wait_for_job(self, name):
        path = f"/apis/batch/v1/namespaces/{self.namespace}/jobs?fieldSelector=metadata.name={name}"
        wait(lambda: any(job["status"].get("succeeded") for job in self.cluster.items(path)), f"the job {name} succeeds")

    def delete_pods(self, *names):
        """Returns the deleted pods."""
        pods = self.members()
        self.kubectl("delete pod " + " ".join(names))
        return [pods[name] for name in names]

    def delete_claims(self, *names):
        self.kubectl("delete pvc --wait=false --ignore-not-found " + " ".join(f"data-{name}" for name in names))

    def uninstall(self):
        self.helm("uninstall db")
        wait(lambda: not self.members(), "the pods end")

# SPDX-License-Identifier: MIT
"""static_pod.py -- the scene with the image for kubeadm, which the kubelet runs from kubeadm's own manifest for etcd."""
from cluster import is_ready, show, wait
from kubernetes_nodes import CONFIGMAPS
from test_kubernetes import Watch, Writers

PKI = "/etc/kubernetes/pki/etcd"
EXEC = "-n kube-system exec etcd-node --"
ETCDCTL = f"{EXEC} etcdctl --cacert={PKI}/ca.crt --cert={PKI}/healthcheck-client.crt --key={PKI}/healthcheck-client.key"


def wait_for_container(cluster, after=None):
    """Returns the status of the pod's container, when that is ready and is another one than `after`."""
    def find():
        pod = cluster.pods("kube-system").get("etcd-node")
        status = pod and is_ready(pod) and pod["status"]["containerStatuses"][0]
        return status and (not after or status["containerID"] != after["containerID"]) and status
    return wait(find, "the static pod passes its probes")


def kill_under_load(cluster):
    container = wait_for_container(cluster)
    assert container["restartCount"] == 0
    writers = Writers(cluster, 1)
    try:
        writers.go_on("on the static pod")
        watch = Watch(cluster)
        cluster.guest.run("ctr", "-n", "k8s.io", "tasks", "kill", "--signal=KILL", container["containerID"].rpartition("/")[2])
        assert wait_for_container(cluster, after=container)["restartCount"] == 1
        writers.go_on("after the kill")
    finally:
        writers.stop()
    assert watch.has_told(writers) and writers.are_listed()
    show(f"The kubelet has restarted the killed member. One watch has told all {len(writers.acknowledged)} new objects.")
    return writers


def restore(cluster):
    """As in the manual of Kubernetes, the snapshot goes into a new folder, and the manifest gets that folder's path."""
    def names():
        return [it["metadata"]["name"] for it in cluster.items(CONFIGMAPS)]

    container = wait_for_container(cluster)
    cluster.kubectl(f"{ETCDCTL} snapshot save /var/lib/etcd/saved.db")
    assert cluster.create("too-late") and "too-late" in names()
    cluster.kubectl(f"{EXEC} etcdutl snapshot restore /var/lib/etcd/saved.db --data-dir=/var/lib/etcd/restored "
                    "--bump-revision=1000000000 --mark-compacted")
    cluster.guest.run("sh", "-ec", "cd /etc/kubernetes; sed 's|path: /var/lib/etcd$|&/restored|' manifests/etcd.yaml >etcd.yaml; "
                      "mv etcd.yaml manifests")
    wait_for_container(cluster, after=container)
    assert "too-late" not in wait(names, "the API server reads the restored store")
    assert cluster.create("restored") > 1000000000


def as_etcd(cluster):
    cluster.kubectl("create namespace town")
    writers = kill_under_load(cluster)
    restore(cluster)
    assert writers.are_listed()
    show("After a restore with the image's etcdctl and etcdutl, the API server has the objects of the snapshot.")

# SPDX-License-Identifier: MIT
"""cluster.py -- a cluster of Kubernetes whose only node is the guest.

The guest runs the kubelet, containerd, kube-proxy and all pods. One of them is kubeadm's static pod for etcd, so decree's image
is also the store of this cluster. The rest of the control plane and CoreDNS run outside, where they are much faster. All are on
the bridge of tests/clients/pods.py, which leads nowhere else.
"""
import http.client
import json
import pathlib
import shutil
import subprocess
import xmlrpc.client

import yaml

from kubernetes_nodes import DECREE_IMAGE, Host, Kubernetes
from machine import Machine
from pods import GATEWAY, ip, kubernetes_program
from wait import wait_until

SECONDS = 600
PODS, SERVICES = "10.245.0.0/24", "10.96.0.0/12"
COMMAND_PORT = 7000
# As in many clusters, an answer stays in the cache for 30 seconds. So a new pod's name has its old address for a while.
COREFILE = """cluster.local {{
    bind {address}
    errors
    kubernetes {{
        kubeconfig {config} kubernetes-super-admin@kubernetes
        ttl 30
    }}
    cache 30
}}
"""


def show(text):
    for line in text.splitlines():
        print(f"   {line}")


def wait(question, what):
    return wait_until(question, SECONDS, what, pause=1)


def is_ready(item):
    conditions = {it["type"]: it["status"] for it in item["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in item["metadata"]


class Cluster(Kubernetes):
    def __init__(self, network):
        self.folder, self.node = network.folder, Host(network, "node")
        self.guest = xmlrpc.client.ServerProxy(f"http://{self.node.address}:{COMMAND_PORT}")
        super().__init__(network, count=1)

    def write_manifests(self):
        self.etcd = {"imageRepository": DECREE_IMAGE.partition("/")[0], "imageTag": DECREE_IMAGE.partition(":")[2]}
        self.first.kubeadm(self.etcd, "certs all", "kubeconfig all", "control-plane apiserver")
        for name in "ca.crt", "ca.key":
            shutil.copy(self.pki / "etcd" / name, self.node.folder("/etc/kubernetes/pki/etcd"))
        self.node.kubeadm(self.etcd, "certs etcd-server", "certs etcd-peer", "certs etcd-healthcheck-client", "etcd local")
        shutil.copy(self.pki / "ca.crt", self.node.folder("/etc/kubernetes/pki"))
        for name, user in ("kubelet", "system:node:node --org=system:nodes"), ("proxy", "system:kube-proxy"):
            self.first.run(f"cd /etc/kubernetes; kubeadm kubeconfig user --config=kubeadm.yaml --client-name={user} >user.conf")
            shutil.move(self.pki.parent / "user.conf", self.node.manifests.parent / f"{name}.conf")
        self.set_flag("apiserver", "--etcd-servers", f"https://{self.node.address}:2379")

    def set_flag(self, component, flag, value):
        path = self.first.manifests / f"kube-{component}.yaml"
        pod = yaml.safe_load(path.read_text())
        container = pod["spec"]["containers"][0]
        container["command"] = [word for word in container["command"] if word.partition("=")[0] != flag] + [f"{flag}={value}"]
        path.write_text(yaml.safe_dump(pod))

    def boot(self, system, package):
        """The guest takes over the link and the address of the node's namespace."""
        address = self.node.address
        ip(f"-n {address} address flush dev eth0")
        for addresses in PODS, SERVICES:
            ip(f"route add {addresses} via {address}")
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("0")
        files = {"etc/kubernetes": self.node.manifests.parent, "srv/images.tar": system / "images.tar",
                 "srv/kubelet": kubernetes_program("kubelet"), "srv/kube-proxy": kubernetes_program("kube-proxy")}
        plan = {"node": {"address": address, "port": COMMAND_PORT, "gateway": GATEWAY, "pods": PODS}}
        self.machine = Machine(system, self.folder, package, plan, files, namespace=address)
        while (line := self.machine.read_line(SECONDS)) != "@serving":
            assert line is not None, "the guest has ended: " + self.machine.console.read_text(errors="replace")[-2000:]
            show(line)

    def start_control_plane(self):
        wait(lambda: ":2379 " in self.guest.run("ss", "-ltn"), "the kubelet starts the static pod")
        self.sync()
        self.kubectl("create clusterrolebinding scenes --clusterrole=cluster-admin --user=kube-apiserver-kubelet-client")
        for component in "controller-manager", "scheduler":
            self.first.kubeadm(self.etcd, f"control-plane {component}")
            self.set_flag(component, "--leader-elect", "false")  # Otherwise they end while a scene stops their store.
        self.sync()
        self.guest.start("proxy", "/srv/kube-proxy", "--kubeconfig=/etc/kubernetes/proxy.conf", "--conntrack-max-per-core=0")
        (self.folder / "Corefile").write_text(COREFILE.format(address=GATEWAY, config=self.config))
        with open(self.folder / "coredns.log", "wb") as log:
            subprocess.Popen([kubernetes_program("coredns")], cwd=self.folder, env={}, stdout=log, stderr=log)
        node, = wait(lambda: list(filter(is_ready, self.items("/api/v1/nodes"))), "the node is ready")
        show("The node has the kubelet {kubeletVersion}, {containerRuntimeVersion} and Linux {kernelVersion}."
             .format(**node["status"]["nodeInfo"]))

    def items(self, path):
        """Lists objects, or none while the store is away. This takes much less processor time than kubectl."""
        connection = self.connect(SECONDS)
        try:
            connection.request("GET", path)
            return json.load(connection.getresponse()).get("items", [])
        except http.client.RemoteDisconnected:  # The API server has waited for its store for a minute.
            return []
        finally:
            connection.close()

    def pods(self, namespace):
        return {pod["metadata"]["name"]: pod for pod in self.items(f"/api/v1/namespaces/{namespace}/pods")}

    def show_state(self):
        show(self.guest.run("sh", "-c", "tail -n 15 /var/log/kubelet.log /var/log/pods/*/*/*.log | cut -c -300"))
        show(self.kubectl("get pods,pvc --all-namespaces -o wide"))
        show(self.kubectl("get events --all-namespaces --field-selector=type=Warning"))

# SPDX-License-Identifier: MIT
"""kubernetes_nodes.py -- a control plane from kubeadm's manifests: etcd on three hosts, the other programs on the first."""
import http.client
import json
import os
import re
import shutil
import ssl
import subprocess

import yaml

from nodes import DECREE
from pods import SECONDS, Container, kubernetes_program
from wait import wait_until

CONFIGMAPS = "/api/v1/namespaces/town/configmaps"
DECREE_IMAGE = "example.com/etcd:3.6.5-decree"
ETCD = shutil.which("etcd", path=os.environ.get("DECREE_TEST_ETCD"))


def etcd_version():
    return re.search(r"etcd Version: (\S+)", subprocess.check_output([ETCD, "--version"], text=True))[1]


class Host:
    def __init__(self, network, name):
        self.network, self.name, self.address = network, name, network.add()
        self.root, self.pods = network.folder / name, {}
        self.manifests = self.folder("/etc/kubernetes/manifests")

    def folder(self, path):
        if not (self.root / path[1:]).exists():
            (self.root / path[1:]).mkdir(mode=0o700, parents=True)
        return self.root / path[1:]

    def run(self, command, **variables):
        """Runs a command of an administrator."""
        image = {name: shutil.which(name) for name in ("bash", "sed", "mv")}
        image.update(decree=DECREE, kubeadm=kubernetes_program("kubeadm"), kubectl=kubernetes_program("kubectl"))
        spec = {"command": ["bash", "-ec", command], "volumeMounts": [{"name": "etc", "mountPath": "/etc/kubernetes"},
                                                                      {"name": "var", "mountPath": "/var/lib"}]}
        volumes = {"etc": self.folder("/etc/kubernetes"), "var": self.folder("/var/lib")}
        return Container(self.network, self.address, f"{self.name}-bash", spec, image, volumes, variables).finish()

    def kubeadm(self, etcd, *phases):
        head = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
        (self.manifests.parent / "kubeadm.yaml").write_text(yaml.safe_dump_all([
            {**head, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": self.address},
             "nodeRegistration": {"name": self.name, "criSocket": "unix:///run/none.sock"}},
            {**head, "kind": "ClusterConfiguration", "kubernetesVersion": "v1.34.3", "encryptionAlgorithm": "ECDSA-P256",
             "etcd": {"local": etcd}}]))
        self.run("\n".join(f"kubeadm init phase {phase} --config /etc/kubernetes/kubeadm.yaml" for phase in phases))

    def sync(self):
        """As the kubelet: runs the manifests as they are now. It also restarts what has ended."""
        wanted = {path.stem: yaml.safe_load(path.read_text())["spec"] for path in self.manifests.glob("*.yaml")}
        for name, pod in list(self.pods.items()):
            if name not in wanted or wanted[name]["containers"][0] != pod.spec or pod.process.poll() is not None:
                (pod.stop if name == "etcd" else pod.kill)()
                del self.pods[name]
        for name in wanted.keys() - self.pods.keys():
            spec = wanted[name]["containers"][0]
            program = spec["command"][0]
            path = DECREE if spec["image"] == DECREE_IMAGE else ETCD if program == "etcd" else kubernetes_program(program)
            volumes = {it["name"]: self.folder(it["hostPath"]["path"]) for it in wanted[name]["volumes"]}
            self.pods[name] = Container(self.network, self.address, f"{self.name}-{name}", spec, {program: path}, volumes)


class Kubernetes:
    def __init__(self, network, count=3):
        self.hosts = [Host(network, f"cp{number}") for number in range(count)]
        self.first = self.hosts[0]
        self.pki, self.config = self.first.folder("/etc/kubernetes/pki"), self.first.root / "etc/kubernetes/super-admin.conf"
        self.write_manifests()
        self.tls = ssl.create_default_context(cafile=self.pki / "ca.crt")
        self.tls.load_cert_chain(self.pki / "apiserver-kubelet-client.crt", self.pki / "apiserver-kubelet-client.key")

    def write_manifests(self):
        etcd = {"imageTag": etcd_version() + "-0",
                "extraArgs": [{"name": "initial-cluster",
                               "value": ",".join(f"{host.name}=https://{host.address}:2380" for host in self.hosts)}]}
        self.first.kubeadm(etcd, "certs all", "kubeconfig super-admin", "kubeconfig controller-manager", "etcd local")
        for host in self.hosts[1:]:
            for name in ("ca.crt", "ca.key"):
                shutil.copy(self.pki / "etcd" / name, host.folder("/etc/kubernetes/pki/etcd"))
            host.kubeadm(etcd, "certs etcd-server", "certs etcd-peer", "certs etcd-healthcheck-client", "etcd local")
        self.etcd = etcd

    def sync(self):
        for host in self.hosts:
            host.sync()
        for host in self.hosts:
            for pod in host.pods.values():
                if pod.spec["command"][0] != "etcd" or pod.spec["image"] == DECREE_IMAGE:
                    pod.wait_until_ready()
                else:  # etcd 3.4 lacks the paths of kubeadm's probes
                    wait_until(lambda: "etcd_server_has_leader 1" in (pod.get(2381, "/metrics", "127.0.0.1") or ""), SECONDS,
                               "etcd has a leader", pause=0.3)

    def add(self, component):
        self.first.kubeadm(self.etcd, f"control-plane {component}")
        self.sync()

    def run(self, program, *arguments, objects=None):
        """The output of kubectl or helm. objects, if there are any, are its input."""
        done = subprocess.run([kubernetes_program(program), *arguments], input=objects and json.dumps(objects), text=True,
                              capture_output=True, timeout=SECONDS, env={"HOME": self.first.root, "KUBECONFIG": self.config})
        assert done.returncode == 0, f"{program} {arguments}: {done.stdout}{done.stderr}"
        return done.stdout

    def kubectl(self, line, objects=None):
        return self.run("kubectl", *line.split(), objects=objects)

    def connect(self, seconds):
        return http.client.HTTPSConnection(self.first.address, 6443, timeout=seconds, context=self.tls)

    def create(self, name):
        """The resourceVersion of a new object, or None unless it was acknowledged."""
        connection = self.connect(60)
        try:
            message = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"of": name}}
            connection.request("POST", CONFIGMAPS, json.dumps(message), {"Content-Type": "application/json"})
            answer = connection.getresponse()
            return int(json.load(answer)["metadata"]["resourceVersion"]) if answer.status == 201 else None
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()


def definition():
    """Of a kind of object that Kubernetes does not have by itself."""
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "streets.town.example"},
            "spec": {"group": "town.example", "scope": "Namespaced",
                     "names": {"plural": "streets", "singular": "street", "kind": "Street"},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}


def street(name):
    return {"apiVersion": "town.example/v1", "kind": "Street", "metadata": {"name": name}}

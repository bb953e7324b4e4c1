# SPDX-License-Identifier: MIT
"""node.py -- makes the guest a node of Kubernetes, and then runs the commands of the scenes in outside/."""
import json
import pathlib
import xmlrpc.server

from host import say
from system import run

CONTAINERD = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "example.com/pause:1"
cni.bin_dir = "/usr/lib/cni"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
"""
KUBELET = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
           "staticPodPath": "/etc/kubernetes/manifests", "clusterDomain": "cluster.local", "resolvConf": "",
           "authentication": {"x509": {"clientCAFile": "/etc/kubernetes/pki/ca.crt"}}}


def write(path, text):
    pathlib.Path(path).parent.mkdir(parents=True, exist_ok=True)
    pathlib.Path(path).write_text(text)


def start(unit, *command):
    run("systemd-run", "--unit", f"node-{unit}", "--property=DefaultDependencies=no", "--property=Delegate=yes",
        f"--property=StandardOutput=append:/var/log/{unit}.log", *command)


def connect(address, gateway, pods):
    run("hostname", "node")
    write("/etc/hosts", "127.0.0.1 localhost\n")
    run("ip", "address", "add", f"{address}/16", "dev", "vec0")
    run("ip", "link", "set", "vec0", "up")
    run("ip", "route", "add", "default", "via", gateway)
    write("/proc/sys/net/ipv4/ip_forward", "1")
    for name in "iptables", "ip6tables":  # This kernel has no NAT for nftables.
        run("update-alternatives", "--set", name, f"/usr/sbin/{name}-legacy")
    write("/etc/cni/net.d/pods.conflist", json.dumps({"cniVersion": "1.0.0", "name": "pods", "plugins": [
        {"type": "ptp", "ipam": {"type": "host-local", "subnet": pods, "routes": [{"dst": "0.0.0.0/0"}]}}]}))


def mount_disk():
    run("mkfs.ext4", "-F", "/dev/ubdc")
    run("mount", "/dev/ubdc", "/mnt")
    for name in "containerd", "kubelet", "etcd":
        run("mkdir", "-p", "-m", "700", f"/mnt/{name}", f"/var/lib/{name}")
        run("mount", "--bind", f"/mnt/{name}", f"/var/lib/{name}")


def describe_processor():
    """The kubelet does not start without the processor's speed, which User-Mode Linux does not tell."""
    write("/run/cpuinfo", "processor\t: 0\nphysical id\t: 0\ncore id\t: 0\ncpu MHz\t: 1000.000\n")
    run("mount", "--bind", "/run/cpuinfo", "/proc/cpuinfo")


def serve(address, port, gateway, pods):
    connect(address, gateway, pods)
    mount_disk()
    describe_processor()
    run("modprobe", "overlay")
    write("/etc/containerd/config.toml", CONTAINERD)
    start("containerd", "--service-type=notify", "containerd")
    run("ctr", "--namespace=k8s.io", "images", "import", "/srv/images.tar")
    write("/etc/kubernetes/kubelet.json", json.dumps({**KUBELET, "clusterDNS": [gateway]}))
    start("kubelet", "/srv/kubelet", "--config=/etc/kubernetes/kubelet.json", "--kubeconfig=/etc/kubernetes/kubelet.conf",
          f"--node-ip={address}")
    server = xmlrpc.server.SimpleXMLRPCServer((address, port), logRequests=False, allow_none=True)
    server.register_function(run)
    server.register_function(start)
    say("@serving")
    server.serve_forever()

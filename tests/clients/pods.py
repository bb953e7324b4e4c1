# SPDX-License-Identifier: MIT
"""pods.py -- stands in for the kubelet: runs the containers of manifests, with bubblewrap, in network namespaces on one bridge.

A container sees the machine's libraries, the programs of its image and its volumes, and no shell. Its program is process 1,
without capabilities, on a root that is read-only. The tests run under sandbox.py, so the bridge leads nowhere else.
"""
import itertools
import os
import re
import signal
import subprocess
from pathlib import Path

import pytest
import yaml

from members import needed
from nodes import WITH_PARENT
from wait import wait_until

SECONDS = 180
CHART = Path(os.environ["DECREE_SOURCE"]) / "packaging/helm/decree"
GATEWAY = "10.244.0.1"


def kubernetes_program(name):
    given = os.environ.get("DECREE_TEST_KUBERNETES")
    path = Path(given or os.environ["DECREE_BUILD"] + "/kubernetes/bin").absolute() / name
    if not given and not path.exists():
        pytest.skip("Kubernetes is missing: install micromamba for `make slow`, or name its folder in DECREE_TEST_KUBERNETES")
    assert path.exists(), f"DECREE_TEST_KUBERNETES has no {name}"
    return str(path)


def objects_in(text):
    """Returns helm's output by kind and name. Each object must occur once, or a post-renderer with kustomize refuses it."""
    objects = {}
    for it in filter(None, yaml.safe_load_all(text)):
        key = it["kind"], it["metadata"]["name"]
        assert key not in objects, f"{key} occurs twice"
        objects[key] = it
    return objects


def ip(line):
    subprocess.run([needed("ip", "iproute2"), *line.split()], check=True)


class Network:
    numbers = itertools.count(2)  # numbers are never reused, because the network links of an earlier test may still exist

    def __init__(self, folder):
        assert "DECREE_TEST_SANDBOX" in os.environ, "run this test under tests/e2e/sandbox.py"
        self.folder, self.containers = folder, []
        self.etc = folder / "etc"
        self.etc.mkdir()
        (self.etc / "nsswitch.conf").write_text("hosts: files\n")
        self.publish({})
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
        ip("link add pods type bridge")
        ip(f"address add {GATEWAY}/16 dev pods")
        ip("link set pods up")

    def publish(self, addresses):
        """Rewrites the containers' /etc/hosts, so that only these names resolve from now on."""
        lines = [f"{address} {name}\n" for name, address in {"localhost": "127.0.0.1", **addresses}.items()]
        (self.etc / "hosts.new").write_text("".join(lines))
        (self.etc / "hosts.new").rename(self.etc / "hosts")

    def make_place(self, path, is_file):
        """Creates a mount point if it is below /etc. The containers share a read-only /etc, so they cannot create it
        themselves."""
        place = self.folder / path[1:]
        if path.startswith("/etc/"):
            (place.parent if is_file else place).mkdir(parents=True, exist_ok=True)
            place.touch()

    def add(self):
        """Makes a namespace, and returns its address, which is also its name."""
        number = next(self.numbers)
        address = f"10.244.{number // 256}.{number % 256}"
        ip(f"netns add {address}")
        ip(f"link add p{address} master pods up type veth peer name eth0 netns {address}")
        for line in (f"addr add {address}/16 dev eth0", "link set eth0 up", "link set lo up", f"route add default via {GATEWAY}"):
            ip(f"-n {address} {line}")
        return address

    def unplug(self, address):
        ip(f"link delete p{address}")

    def close(self, prints_logs):
        for container in self.containers:
            container.kill()
        for container in self.containers[-12:] if prints_logs else []:
            print(f"--- {container.log.name}:\n{container.text_of_log()[-2500:]}")
        ip("link delete pods")


class Container:
    def __init__(self, network, address, name, spec, image, volumes, variables=(), user=0):
        """Prepares a container from its `spec`. `image` maps program names to paths, and `volumes` maps names to folders."""
        self.address, self.spec, self.variables = address, spec, dict(variables)
        self.log = network.folder / f"{len(network.containers)}-{name}.log"
        self.prefix = [*WITH_PARENT, "ip", "netns", "exec", address, needed("bwrap", "bubblewrap"), "--die-with-parent",
                       "--unshare-user", "--uid", str(user), "--unshare-pid", "--as-pid-1", "--cap-drop", "ALL",
                       "--proc", "/proc", "--dev", "/dev", "--ro-bind", network.etc, "/etc", "--chdir", "/"]
        for folder in ("/usr/lib", "/usr/lib64", "/lib", "/lib64"):
            self.prefix += ["--ro-bind-try", folder, folder]
        for program, path in image.items():
            self.prefix += ["--ro-bind", path, f"/usr/bin/{program}"]
        for mount in spec.get("volumeMounts", []):
            network.make_place(mount["mountPath"], volumes[mount["name"]].is_file())
            self.prefix += ["--ro-bind" if mount.get("readOnly") else "--bind", volumes[mount["name"]], mount["mountPath"]]
        self.prefix += ["--remount-ro", "/", "--setenv", "PATH", "/usr/bin"]
        self.variables["PATH"] = os.environ["PATH"]
        for variable in spec.get("env", []):
            if "value" in variable:
                self.variables[variable["name"]] = self.expand(variable["value"])
        network.containers.append(self)
        self.start()

    def expand(self, text):
        return re.sub(r"\$\((\w+)\)", lambda match: self.variables.get(match[1], match[0]), text)

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([*self.prefix, *map(self.expand, self.spec["command"])], env=self.variables,
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def execute(self, *command):
        """As `kubectl exec`; returns the output, or None after a failure."""
        done = subprocess.run([*self.prefix, *command], env=self.variables, capture_output=True, text=True, timeout=SECONDS)
        return done.stdout if done.returncode == 0 else print(*command, done.stdout, done.stderr)

    def signal(self, number):
        """Sends a signal to the container's program, and returns its exit status."""
        if self.process.poll() is None:
            for child in Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                os.kill(int(child), number)
        return self.process.wait(SECONDS)

    def stop(self):
        return self.signal(signal.SIGTERM)

    def kill(self):
        self.signal(signal.SIGKILL)

    def finish(self):
        assert self.process.wait(SECONDS) == 0, self.text_of_log()
        return self.text_of_log()

    def get(self, port, path, host=None, scheme="http"):
        """Makes an HTTP GET at a port, given by name or number. Returns the body if the status is 200, and otherwise None."""
        port = {entry["name"]: entry["containerPort"] for entry in self.spec.get("ports", [])}.get(port, port)
        done = subprocess.run(["ip", "netns", "exec", self.address, "curl", "-sfk", "--noproxy", "*", "--max-time", "10",
                               f"{scheme.lower()}://{host or self.address}:{port}{path}"], capture_output=True, text=True)
        return done.stdout if done.returncode == 0 else None

    def passes(self, probe):
        return self.get(**self.spec[probe]["httpGet"]) is not None

    def wait_until_ready(self):
        def is_ready():
            assert self.process.poll() is None, f"{self.log.name} has ended"
            return all(self.passes(probe) for probe in ("startupProbe", "livenessProbe", "readinessProbe") if probe in self.spec)
        wait_until(is_ready, SECONDS, f"{self.log.name} passes its probes", pause=0.3)

    def text_of_log(self):
        return self.log.read_text("utf-8", "replace")


@pytest.fixture
def network(tmp_path, request):
    kubernetes_program("helm")
    it = Network(tmp_path)
    yield it
    it.close(getattr(request.node, "failed", True))

# SPDX-License-Identifier: MIT
"""controllers.py -- a real API server for helm and kubectl, and stand-ins for what carries out the objects of the release `db`.

Town.sync() does the work of the controllers of StatefulSets and jobs, of the kubelet, and of DNS. Pods are not objects of the
API, but claims, jobs and the status of the StatefulSet are, because the chart reads them.
"""
import base64
import http.client
import json
import shutil
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

from nodes import DECREE, WITH_PARENT
from pods import GATEWAY, SECONDS, Container, kubernetes_program
from wait import wait_until

SPACE = "town"
SETS, JOBS, CRON_JOBS = (f"/apis/{kind}".replace("*", f"v1/namespaces/{SPACE}")
                         for kind in ("apps/*/statefulsets", "batch/*/jobs", "batch/*/cronjobs"))
CLAIMS, MAPS, SECRETS = (f"/api/v1/namespaces/{SPACE}/{kind}" for kind in ("persistentvolumeclaims", "configmaps", "secrets"))
RESTART_SECONDS = 1


def fetch(address, port, path, message=None, seconds=1):
    """Makes an HTTP GET. Returns the body if the status is 200, and otherwise None."""
    connection = http.client.HTTPConnection(address, port, timeout=seconds)
    try:
        connection.request("GET" if message is None else "POST", path, message and json.dumps(message))
        answer = connection.getresponse()
        return answer.read() if answer.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


class ApiServer:
    """A real API server of Kubernetes. It listens on the sandbox's loopback, and keeps its objects in a decree of its own."""

    def __init__(self, folder):
        self.folder, self.processes, self.connection = folder, [], None
        program = kubernetes_program("kube-apiserver")
        (folder / "tokens").write_text("secret,admin,1,system:masters\n")
        subprocess.run([DECREE, "cert", "init", "api=127.0.0.1"], cwd=folder, check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=folder / "certs/api/ca.pem")
        (folder / "config").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "it", "users": [{"name": "it", "user": {"token": "secret"}}],
            "clusters": [{"name": "it", "cluster": {"server": "https://127.0.0.1:6443",
                                                    "certificate-authority": f"{folder}/certs/api/ca.pem"}}],
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it", "namespace": SPACE}}]}))
        (folder / "config").chmod(0o600)
        subprocess.run(["openssl", "ecparam", "-genkey", "-name", "prime256v1", "-out", "accounts.pem"], cwd=folder, check=True)
        self.start(DECREE, "serve", "--listen=127.0.0.1:4000", "--cluster=api=127.0.0.1:7000", "--name=api", "--spin-us=0")
        self.start(program, "--etcd-servers=http://127.0.0.1:4000", "--bind-address=127.0.0.1",
                   f"--advertise-address={GATEWAY}", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
                   "--tls-cert-file=certs/api/server.pem", "--tls-private-key-file=certs/api/server-key.pem",
                   "--service-account-key-file=accounts.pem", "--service-account-signing-key-file=accounts.pem",
                   "--token-auth-file=tokens", "--watch-cache=false",
                   "--service-account-issuer=town", "--enable-priority-and-fairness=false",
                   # this plugin adds finalizers, which no controller here would remove
                   "--disable-admission-plugins=StorageObjectInUseProtection")

    def start(self, *command):
        with open(self.folder / "log", "ab") as log:
            self.processes.append(subprocess.Popen([*WITH_PARENT, *command], cwd=self.folder, stdout=log, stderr=log))

    def wait(self):
        def serves():
            assert all(it.poll() is None for it in self.processes), (self.folder / "log").read_text()[-3000:]
            try:
                return self.call("GET", "/readyz", allowed=(500,)) == b"ok"
            except OSError:
                self.connection = None
                return False
        wait_until(serves, SECONDS, "the API server is ready", pause=0.3)
        self.call("POST", "/api/v1/namespaces", {"metadata": {"name": SPACE}})

    def call(self, method, path, message=None, allowed=(404,)):
        """Makes a request to the API server. Returns None if it fails with one of the allowed errors."""
        self.connection = self.connection or http.client.HTTPSConnection("127.0.0.1", 6443, timeout=SECONDS, context=self.tls)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        self.connection.request(method, path, message and json.dumps(message),
                                {"Authorization": "Bearer secret", "Content-Type": kind})
        answer = self.connection.getresponse()
        body = answer.read()
        if answer.status in allowed:
            return None
        assert answer.status < 300, f"{method} {path}: {body}"
        return json.loads(body) if body.startswith(b"{") else body

    def names(self, path):
        return [it["metadata"]["name"] for it in self.call("GET", path)["items"]]

    def close(self):
        for process in reversed(self.processes):
            process.kill()
            process.wait()


class Pod:
    def __init__(self, town, name, template):
        self.town, self.name, self.template, self.spec = town, name, template, template["spec"]
        self.address, self.container, self.started, self.starts, self.is_ready = town.network.add(), None, 0, 0, False
        volumes = self.spec.get("volumes", [])
        self.claims = {it["name"]: it["persistentVolumeClaim"]["claimName"] for it in volumes if "projected" not in it}
        self.projections = {it["name"]: it["projected"]["sources"] for it in volumes if "projected" in it}

    def project(self, sources):
        """Returns a folder with the items of those optional Secrets and ConfigMaps that exist."""
        folder = Path(tempfile.mkdtemp(dir=self.town.network.folder))
        for (kind, source), in (it.items() for it in sources):
            assert source["optional"]
            found = self.town.api.call("GET", f"{SECRETS if kind == 'secret' else MAPS}/{source['name']}")
            for item in source["items"] if found else []:
                if item["key"] in found["data"]:
                    (folder / item["path"]).write_text(found["data"][item["key"]])
        return folder

    def status(self):
        """The exit status of the container, or None."""
        return self.container and self.container.process.poll()

    def run(self):
        """Starts the container unless it runs, or lacks a claim or a ConfigMap. Each start reads the variables anew."""
        if (self.container and self.status() is None) or time.monotonic() < self.started + RESTART_SECONDS:
            return
        spec, variables = self.spec["containers"][0], {"POD_NAME": self.name}
        for (kind, source), in (it.items() for it in spec.get("envFrom", [])):
            found = self.town.api.call("GET", f"{SECRETS if kind == 'secretRef' else MAPS}/{source['name']}")
            if not found and not source.get("optional"):
                return
            for name, value in (found or {}).get("data", {}).items():
                variables[name] = base64.b64decode(value).decode() if kind == "secretRef" else value
        if set(self.claims.values()) <= set(self.town.api.names(CLAIMS)):
            volumes = {name: self.town.volume(claim) for name, claim in self.claims.items()}
            volumes.update({name: self.project(sources) for name, sources in self.projections.items()})
            image = {"decree": self.town.images.get(spec["image"], DECREE)}
            self.container = Container(self.town.network, self.address, self.name, spec, image, volumes, variables)
            self.started, self.starts = time.monotonic(), self.starts + 1

    def probe(self):
        """Runs the readiness probe. It first checks for a leader, because without one /readyz takes seconds to fail."""
        self.is_ready = bool(self.container and self.status() is None and self.metric("etcd_server_has_leader") == 1
                             and fetch(self.address, 2381, self.spec["containers"][0]["readinessProbe"]["httpGet"]["path"]))

    def metric(self, name):
        lines = (fetch(self.address, 2381, "/metrics?brief") or b"").decode().splitlines()
        return next((float(line.split()[1]) for line in lines if line.startswith(name + " ")), None)

    def log(self):
        return self.container.text_of_log() if self.container else ""

    def delete(self):
        if self.container:
            self.container.kill()
        self.town.network.unplug(self.address)


class Town:
    def __init__(self, api, network):
        self.api, self.network, self.members, self.jobs, self.set = api, network, {}, {}, None
        self.images = {}  # the programs of other images than the one under test
        self.on_job = self.on_sync = lambda *_: None

    def volume(self, claim):
        (self.network.folder / claim).mkdir(exist_ok=True)
        return self.network.folder / claim

    def ready(self):
        return [pod for pod in self.members.values() if pod.is_ready]

    def publish(self):
        """Updates the DNS names of the Service and the pods. Without a ready pod, the Service's name leads to the network's
        gateway address, which refuses connections as such a Service would."""
        self.network.publish({f"db.{SPACE}.svc.cluster.local": next((pod.address for pod in self.ready()), GATEWAY), **{
            f"{pod.name}.db-peers.{SPACE}.svc.cluster.local": pod.address for pod in self.members.values()}})

    def roll(self, template):
        """Does one step of a rolling update: deletes the outdated pod with the highest number, once all pods above it are
        ready."""
        for number in sorted(self.members, reverse=True):
            if self.members[number].template != template:
                return self.members.pop(number).delete()
            if not self.members[number].is_ready:
                return None

    def sync_members(self):
        self.set = self.api.call("GET", SETS + "/db")
        count = self.set["spec"]["replicas"] if self.set else 0
        for number in [number for number in self.members if number >= count]:
            self.members.pop(number).delete()
        if self.set:
            self.roll(self.set["spec"]["template"])
        for number in set(range(count)) - set(self.members):
            self.members[number] = pod = Pod(self, f"db-{number}", self.set["spec"]["template"])
            pod.claims["data"] = f"data-{pod.name}"
            self.api.call("POST", CLAIMS, {"metadata": {"name": pod.claims["data"]},
                                           "spec": self.set["spec"]["volumeClaimTemplates"][0]["spec"]}, allowed=(409,))
        self.publish()
        for pod in self.members.values():
            pod.run()
            pod.probe()
        if self.set:
            self.api.call("PATCH", SETS + "/db/status", {"status": {"replicas": count, "readyReplicas": len(self.ready())}})

    def end_job(self, job, pod):
        now, has_succeeded = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), pod.status() == 0
        kinds = ("SuccessCriteriaMet", "Complete") if has_succeeded else ("FailureTarget", "Failed")
        status = {"startTime": now, "conditions": [{"type": kind, "status": "True"} for kind in kinds],
                  **({"succeeded": 1, "completionTime": now} if has_succeeded else {"failed": 1})}
        self.on_job(job["metadata"]["labels"]["app.kubernetes.io/component"], pod)
        self.api.call("PATCH", f"{JOBS}/{pod.name}/status", {"status": status})

    def sync_jobs(self):
        """Runs the pods of the jobs. Even a job with restartPolicy Never gets two tries, because the first may find a member
        that still runs."""
        jobs = {it["metadata"]["uid"]: it for it in self.api.call("GET", JOBS)["items"] if not it["status"].get("conditions")}
        for uid in self.jobs.keys() - jobs.keys():
            self.jobs.pop(uid).delete()
        for uid, job in jobs.items():
            pod = self.jobs[uid] = self.jobs.get(uid) or Pod(self, job["metadata"]["name"], job["spec"]["template"])
            if pod.status() == 0 or (pod.status() is not None and pod.spec["restartPolicy"] == "Never" and pod.starts > 1):
                self.end_job(job, pod)
            else:
                pod.run()

    def sync(self):
        self.sync_members()
        self.sync_jobs()
        self.on_sync()

    def until(self, question, what):
        return wait_until(lambda: self.sync() or question(), SECONDS, what, pause=0.15)

    def run(self, program, *words):
        """Runs helm or kubectl while the controllers keep working. Returns whether it has succeeded, and its output."""
        with open(self.network.folder / "output", "w+") as output:
            process = subprocess.Popen([kubernetes_program(program), *map(str, words)], stdout=output, stderr=output,
                                       env={"HOME": self.api.folder, "KUBECONFIG": self.api.folder / "config"})
            self.until(lambda: process.poll() is not None, f"{program} ends")
            self.sync()
            output.seek(0)
            return process.returncode == 0, output.read()

    def delete_claims(self, *claims):
        """Deletes volume claims, and also the pods that use them, as an operator must."""
        for pods in (self.members, self.jobs):
            for key in [key for key, pod in pods.items() if set(claims) & set(pod.claims.values())]:
                pods.pop(key).delete()
        self.on_sync()  # a last look at the volumes
        for claim in claims:
            self.api.call("DELETE", f"{CLAIMS}/{claim}")
            shutil.rmtree(self.volume(claim))

    def back_up(self, name):
        """Runs the CronJob once, and returns its pod when it has ended."""
        pod = Pod(self, name, self.api.call("GET", CRON_JOBS + "/db-backup")["spec"]["jobTemplate"]["spec"]["template"])
        self.publish()
        pod.run()
        pod.container.process.wait(SECONDS)
        pod.delete()
        return pod

    def clear(self):
        """Leaves an empty namespace to the next test."""
        for path in (SETS, JOBS, CRON_JOBS, CLAIMS, MAPS, SECRETS, f"/apis/policy/v1/namespaces/{SPACE}/poddisruptionbudgets",
                     f"/apis/networking.k8s.io/v1/namespaces/{SPACE}/networkpolicies",
                     f"/api/v1/namespaces/{SPACE}/services"):
            self.api.call("DELETE", path + "?propagationPolicy=Background")

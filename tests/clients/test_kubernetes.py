# SPDX-License-Identifier: MIT
"""test_kubernetes.py -- a control plane moves from etcd to decree and back by the commands of docs/migrating.md, while objects
are written and watched. On decree it loses members, runs its controllers, and takes the Helm chart.

It is one test, because each start of the API server is costly.
"""
import json
import re
import threading
from base64 import b64decode

import yaml

from kubernetes_nodes import CONFIGMAPS, DECREE_IMAGE, Kubernetes, definition, street
from manual_pages import text_of
from pods import CHART, SECONDS
from wait import pass_time, wait_until


class Writers:
    """They make objects all the time. What was acknowledged must be there for ever, with the same version."""

    def __init__(self, kubernetes, count=3):
        self.kubernetes, self.acknowledged, self.failures, self.over = kubernetes, {}, 0, False
        self.threads = [threading.Thread(target=self.work, args=(number,), daemon=True) for number in range(count)]
        for thread in self.threads:
            thread.start()

    def work(self, number):
        made = 0
        while not self.over:
            name, made = f"house-{number}-{made}", made + 1
            version = self.kubernetes.create(name)
            if version:
                self.acknowledged[name] = version
            self.failures += not version
            pass_time(0.2)  # the rate is bounded, so that the way back stays short

    def go_on(self, what):
        some = len(self.acknowledged) + 20
        wait_until(lambda: len(self.acknowledged) >= some, SECONDS, "objects are made " + what)

    def are_listed(self):
        acknowledged = dict(self.acknowledged)
        items = json.loads(self.kubernetes.kubectl("-n town get configmaps -o json --chunk-size=50"))["items"]
        return acknowledged.items() <= {(it["metadata"]["name"], int(it["metadata"]["resourceVersion"])) for it in items}

    def are_in_etcd(self, host):
        """The API server asks only one member, and another may differ."""
        acknowledged, pki = dict(self.acknowledged), "/etc/kubernetes/pki/etcd"
        found = json.loads(host.run(f"decree get /registry/configmaps/town/ --prefix --keys-only -w json --cacert {pki}/ca.crt "
                                    f"--cert {pki}/peer.crt --key {pki}/peer.key --timeout 60s"))["kvs"]
        return acknowledged.items() <= {(b64decode(it["key"]).decode().rpartition("/")[2], it["mod_revision"]) for it in found}

    def stop(self):
        self.over = True
        for thread in self.threads:
            thread.join()


class Watch:
    """One request, which is never repeated. It begins with all present objects."""

    def __init__(self, kubernetes):
        connection = kubernetes.connect(None)
        connection.request("GET", CONFIGMAPS + "?watch=1&timeoutSeconds=3600")
        self.told = []
        self.thread = threading.Thread(target=self.read, args=(connection.getresponse(),), daemon=True)
        self.thread.start()

    def read(self, answer):
        for line in answer:
            metadata = json.loads(line)["object"]["metadata"]
            self.told.append((metadata.get("name"), int(metadata.get("resourceVersion", 0))))

    def has_told(self, writers):
        acknowledged = dict(writers.acknowledged).items()
        wait_until(lambda: acknowledged <= set(self.told) or not self.thread.is_alive(), SECONDS, "it tells all", pause=0.2)
        return self.thread.is_alive() and len(set(self.told)) == len(self.told)


class Recipe:
    """The blocks of the manual, in their order. Each has the variables and the folder of the first."""

    def __init__(self, kubernetes):
        section = text_of("docs/migrating.md").split("\n## For kubeadm\n")[1].split("\n## ")[0]
        self.blocks = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
        self.head = "".join(re.findall(r"^(?:cd|export) .*\n", self.blocks[0], re.MULTILINE))
        self.kubernetes = kubernetes
        self.variables = {"IMAGE": DECREE_IMAGE, "ETCD": ",".join(f"https://{host.address}:2379" for host in kubernetes.hosts),
                          "MEMBERS": ",".join(f"{host.name}=https://{host.address}:2480" for host in kubernetes.hosts)}

    def step(self, words, hosts=1):
        block = self.blocks.pop(0)
        assert words in block
        for host in self.kubernetes.hosts[:hosts]:
            print(host.run(self.head + block, **self.variables))

    def edit(self, words, hosts=1):
        self.step(words, hosts)
        self.kubernetes.sync()


def lose_members(kubernetes, writers, watch):
    """Each is killed in turn, so the leader is among them. The API server knows only the member on its own host."""
    for host in kubernetes.hosts[1:]:
        host.pods["decree"].kill()
        writers.go_on(f"without {host.name}")
        kubernetes.sync()
    kubernetes.first.pods["decree"].kill()
    kubernetes.sync()
    writers.go_on("after the restart of the API server's member")
    assert watch.has_told(writers)
    # With etcd a watch ends so, and all that was read through it is read anew, if it comes during an election.
    assert "etcdserver: no leader" not in kubernetes.first.pods["kube-apiserver"].text_of_log()
    for host in kubernetes.hosts:
        host.pods["decree"].kill()
    kubernetes.sync()
    writers.go_on("after all members died")


def take_chart(kubernetes):
    def helm(line):
        return kubernetes.run("helm", *line.split(), CHART, "--namespace=chart")

    def has_pods(count):
        wait_until(lambda: len(kubernetes.kubectl("-n chart get pods -o name").split()) == count, SECONDS, "pods", pause=1)

    block = re.search(r"```sh\n(decree cert init.*?)```", text_of("docs/running/kubernetes.md"), re.DOTALL)[1]
    kubernetes.first.run("cd /var/lib\n" + block, KUBECONFIG="/etc/kubernetes/super-admin.conf")
    secrets = json.loads(kubernetes.kubectl("get secret db-server db-peer db-root -o json"))["items"]
    assert [sorted(secret["data"]) for secret in secrets] == [["ca.crt", "tls.crt", "tls.key"]] * 3

    kubernetes.kubectl("create namespace chart")
    kubernetes.kubectl("label namespace chart pod-security.kubernetes.io/enforce=restricted")
    helm("install db --set tls.enabled=true,backup.enabled=true,backup.schedule=@yearly")
    has_pods(5)  # one requests the founding, and one binds the claim of the backups
    kubernetes.kubectl("-n chart create job by-hand --from=cronjob/db-backup")
    helm("install restored --set restoreFile=x.db,rootPasswordSecret=root")
    helm("install recovered --set recoverPod=recovered-2")
    has_pods(8)
    assert "db-shrink" not in helm("upgrade db --reuse-values --set replicas=5 --dry-run=server")
    kubernetes.kubectl("-n chart delete jobs --selector=app.kubernetes.io/component=found")  # as if the store had begun
    hook = re.search(r"HOOKS:\n(.*)\nMANIFEST:", helm("upgrade db --reuse-values --set replicas=2 --dry-run=server"), re.DOTALL)
    job, = (it for it in yaml.safe_load_all(hook[1]) if it and it["kind"] == "Job")
    assert "db-0,db-1" in job["spec"]["template"]["spec"]["containers"][0]["command"]
    kubernetes.kubectl("create --validate=strict -f -", job)
    helm("upgrade restored --reuse-values --set restoreFile=,recoverPod=")
    wait_until(lambda: "pod/restored-2" in kubernetes.kubectl("-n chart get pods -o name"), SECONDS, "the members start", pause=1)
    assert "/backups/x.db" not in kubernetes.kubectl("-n chart get jobs -o yaml")
    assert "component=member" in kubernetes.kubectl("-n chart get pvc data-restored-0 --show-labels")


def run_controllers(kubernetes):
    kubernetes.add("controller-manager")
    take_chart(kubernetes)
    kubernetes.kubectl("create namespace village")
    kubernetes.kubectl("-n village create deployment post --image=post --replicas=3")
    wait_until(lambda: len(kubernetes.kubectl("-n village get pods -o name").split()) == 3, SECONDS, "it has pods", pause=1)
    kubernetes.kubectl(f"delete namespace village --timeout={SECONDS}s")
    (kubernetes.first.manifests / "kube-controller-manager.yaml").unlink()
    kubernetes.sync()


def test_a_control_plane_moves_to_decree_and_back(network):
    kubernetes = Kubernetes(network)
    recipe = Recipe(kubernetes)
    kubernetes.sync()
    kubernetes.add("apiserver")
    kubernetes.kubectl("create clusterrolebinding writers --clusterrole=cluster-admin --user=kube-apiserver-kubelet-client")
    kubernetes.kubectl("create namespace town")
    kubernetes.kubectl("create -f -", definition())
    kubernetes.kubectl(f"wait --for=condition=Established --timeout={SECONDS}s crd/streets.town.example")
    kubernetes.kubectl("-n town create -f -", street("akersgata"))
    writers = Writers(kubernetes)
    try:
        writers.go_on("on etcd")
        recipe.edit("decree.yaml", hosts=3)
        recipe.step("migrate --from")
        recipe.edit(":2379/:2479")
        writers.go_on("through decree")
        watch, failures = Watch(kubernetes), writers.failures
        recipe.step("--cut-over")
        writers.go_on("on decree")
        assert watch.has_told(writers) and writers.are_listed() and writers.failures == failures

        run_controllers(kubernetes)
        lose_members(kubernetes, writers, watch)
        failures = writers.failures
        recipe.step("--back")
        writers.go_on("through decree again")
        assert all(writers.are_in_etcd(host) for host in kubernetes.hosts)
        assert watch.has_told(writers) and writers.failures == failures
        for host in kubernetes.hosts:
            (host.manifests / "decree.yaml").unlink()
        recipe.edit(":2479/:2379")
        writers.go_on("on etcd again")
        assert writers.are_listed()

        watch = Watch(kubernetes)
        recipe.step("mv etcd.yaml", hosts=3)
        for host in kubernetes.hosts:
            host.sync()
        recipe.edit("image: ${IMAGE", hosts=3)
        writers.go_on("on decree, in etcd's folders")
        assert all("decree_voters 3" in host.pods["etcd"].get(2381, "/metrics", "127.0.0.1") for host in kubernetes.hosts)
        assert watch.has_told(writers) and writers.are_listed() and recipe.blocks == []
        assert "akersgata" in kubernetes.kubectl("-n town get streets -o name")
    finally:
        writers.stop()

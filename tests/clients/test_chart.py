# SPDX-License-Identifier: MIT
"""test_chart.py -- the pods and jobs of the Helm chart, as helm renders them; test_chart_steps.py has an API server.

The class Release stands in for the controllers and for DNS. A pod that is made anew gets another address.
"""
import json
import os
import re
import shutil
import subprocess

import pytest
import yaml

from nodes import DECREE
from pods import CHART, SECONDS, Container, kubernetes_program, objects_in
from wait import wait_until

IMAGE = {"decree": DECREE}
DIGEST = "sha256:" + "ab" * 32
SERVICE = "db.town.svc.cluster.local"
DOMAIN = "db-peers.town.svc.cluster.local"


def helm_template(values, chart=CHART, *flags):
    return subprocess.run([kubernetes_program("helm"), "template", "db", chart, "--namespace=town", f"--set={values}", *flags],
                          capture_output=True, text=True)


def objects_of(done):
    assert done.returncode == 0, done.stderr
    return objects_in(done.stdout)


def chart_beside(folder, pods, ready, members):
    """helm looks the StatefulSet up only at an API server, so a copy of the chart is told of it."""
    found = objects_of(helm_template(f"replicas={members}"))["StatefulSet", "db"]
    found["spec"]["replicas"], found["status"] = pods, {"readyReplicas": ready} if ready else {}
    chart = shutil.copytree(CHART, folder / "chart")
    template = chart / "templates/_state.tpl"
    template.write_text(re.sub(r'lookup "apps/v1" [^|]*', lambda _: f"fromJson `{json.dumps(found)}` ", template.read_text()))
    return chart


class Release:
    def __init__(self, network, values):
        self.network, self.values, self.pods, self.hidden = network, values, {}, set()
        self.render()

    def render(self, more="", chart=CHART):
        self.objects = objects_of(helm_template(f"{self.values},{more}", chart))
        self.set = self.objects["StatefulSet", "db"]["spec"]

    def store(self, name):
        """The folder of a claim or a secret."""
        (self.network.folder / name).mkdir(exist_ok=True)
        return self.network.folder / name

    def data_of(self, source):
        assert source.get("optional") or ("ConfigMap", source["name"]) in self.objects
        return self.objects.get(("ConfigMap", source["name"]), {}).get("data", {})

    def run(self, name, pod, spec, address):
        volumes = {it["name"]: self.store(it.get("secret", {}).get("secretName") or it["persistentVolumeClaim"]["claimName"])
                   for it in pod.get("volumes", []) if "projected" not in it}
        # The optional items of these volumes exist only after earlier requests, which test_chart_steps.py covers.
        volumes |= {it["name"]: self.store("projected") for it in pod.get("volumes", []) if "projected" in it}
        variables = {}
        for source in (it.get("configMapRef") or it["secretRef"] for it in spec.get("envFrom", [])):
            variables.update(self.data_of(source))
        for variable in spec.get("env", []):
            source = variable.get("valueFrom", {})
            if source.get("fieldRef") == {"fieldPath": "metadata.name"}:
                variables[variable["name"]] = name
            elif source:
                secret = source["secretKeyRef"]
                variables[variable["name"]] = (self.store(secret["name"]) / secret["key"]).read_text()
        return Container(self.network, address, name, spec, IMAGE, {"data": self.store(f"data-{name}"), **volumes}, variables,
                         pod["securityContext"]["runAsUser"])

    def publish(self):
        names = {f"db-{number}.{self.set['serviceName']}.town.svc.cluster.local": pod.address
                 for number, pod in self.pods.items() if number not in self.hidden}
        self.network.publish({**names, **{SERVICE: pod.address for pod in self.pods.values()}})

    def create(self, *numbers):
        pod = self.set["template"]["spec"]
        for number in numbers:
            self.pods[number] = self.run(f"db-{number}", pod, pod["containers"][0], self.network.add())
        self.publish()

    def delete(self, *numbers, with_volume=False):
        for number in numbers:
            pod = self.pods.pop(number)
            assert pod.stop() == 0
            self.network.unplug(pod.address)
            if with_volume:
                shutil.rmtree(self.store(f"data-db-{number}"))
        self.publish()

    def wait(self):
        """Until all pods are ready, and they are the voters."""
        assert len(self.pods) == self.set["replicas"]
        for pod in self.pods.values():
            pod.wait_until_ready()
            settled = {f"decree_voters {len(self.pods)}", "decree_members_changing 0"}
            wait_until(lambda: settled <= set(pod.get("metrics", "/metrics?brief").splitlines()), SECONDS, "all vote", pause=0.3)

    def roll(self):
        for number in sorted(self.pods, reverse=True):
            self.delete(number)
            assert self.pods[min(self.pods)].execute("decree", "put", f"rolled/{number}", "yes", "--timeout=60s")
            self.create(number)
            self.pods[number].wait_until_ready()

    def job(self, name, spec):
        pod, address = spec["template"]["spec"], self.network.add()
        for container in pod["containers"]:
            self.run(name, pod, container, address).finish()

    def job_of(self, task):
        name, = (name for kind, name in self.objects if kind == "Job" and name.startswith(f"db-{task}"))
        self.job(name, self.objects["Job", name]["spec"])

    def cron_job(self, task, name):
        self.job(name, self.objects["CronJob", f"db-{task}"]["spec"]["jobTemplate"]["spec"])

    def decree(self, number, line):
        return self.pods[number].execute("decree", *line.split(), "--timeout=60s")

    def all_have(self, city):
        return all(self.decree(number, "get city --print-value-only") == city + "\n" for number in self.pods)

    def logs(self, number, text):
        wait_until(lambda: text in self.pods[number].text_of_log(), SECONDS, f"db-{number} logs: {text}")


def make_secrets(release):
    """With the files and the hosts of docs/running/kubernetes.md."""
    certs = release.network.folder / "certs"
    for words in (["init"], ["member", "db", f"*.{DOMAIN}", SERVICE]):
        subprocess.run([DECREE, "cert", *words, "--dir", certs], check=True, capture_output=True)
    for secret, pair, ca in (("server", "db/server", "db/ca"), ("peer", "db/peer", "db/peer-ca"),
                             ("root", "root/client", "root/ca")):
        for key, file in {"tls.crt": pair, "tls.key": pair + "-key", "ca.crt": ca}.items():
            shutil.copy(certs / f"{file}.pem", release.store(f"db-{secret}") / key)


def check_alerts(release):
    metrics = {"up", *re.findall(r"^(\w+)[ {]", release.pods[0].get("metrics", "/metrics"), re.MULTILINE)}
    for rule in release.objects["PrometheusRule", "db"]["spec"]["groups"][0]["rules"]:
        used = set(re.findall(r'(\w+)\{job="town/db"\}', rule["expr"]))
        assert used or rule["alert"] == "DecreeBackupFails"
        assert used <= metrics and set(re.findall(r"(?:etcd|decree)_\w+", rule["expr"])) <= used, rule


def shrink(release, count):
    release.render(f"replicas={count}", chart_beside(release.network.folder, *[len(release.pods)] * 3))
    release.job_of("shrink")
    for number in range(count, len(release.pods)):
        release.pods[number].finish()
        release.delete(number, with_volume=True)


def back_up(release):
    """Returns the name of the new file."""
    release.job_of("bind")
    for name in ("by-hand", "db-backup-1-old", "db-backup-2-young", "db-backup-3-new"):
        release.cron_job("backup", name)
    files = set(os.listdir(release.store("db-backups"))) - {"db-backup-mark"}
    assert files == {"by-hand.db", "db-backup-2-young.db", "db-backup-3-new.db"}
    return "db-backup-3-new.db"


def test_the_life_of_a_release_with_tls_and_users(network):
    release = Release(network, "tls.enabled=true,backup.enabled=true,backup.keep=2,monitoring.enabled=true")
    make_secrets(release)
    release.hidden = {2}
    release.create(0, 1, 2)
    release.logs(0, "no answer from db-2 (")
    assert not release.pods[0].passes("startupProbe") and os.listdir(release.store("data-db-0")) == []
    release.delete(1)  # process 1 ends on SIGTERM also while it waits
    release.hidden = set()
    release.create(1)
    release.logs(0, "kubectl create job NAME-found-1 --from=cronjob/NAME-found")
    release.cron_job("found", "db-found-1")
    release.wait()
    assert release.decree(0, "put city Paris") and release.decree(1, "user add root:secret") and release.decree(2, "auth enable")
    check_alerts(release)
    assert not re.search(" (plaintext_allowed|peers_not_verified|ca_shared|certificate_unfit) ", release.pods[0].text_of_log())

    release.delete(0, with_volume=True)
    release.create(0)
    release.wait()
    assert release.all_have("Paris")

    release.render("replicas=5")
    release.create(3, 4)
    release.wait()
    release.roll()
    release.delete(1, 4, with_volume=True)
    release.create(1, 4)
    release.wait()
    assert release.all_have("Paris")
    shrink(release, 3)
    release.wait()

    file = back_up(release)
    assert release.decree(0, "put city Rome")
    release.delete(0, 1, 2, with_volume=True)
    release.render(f"restoreFile={file}")
    assert release.set["replicas"] == 0 and release.objects["CronJob", "db-backup"]["spec"]["suspend"]
    release.job_of("restore")
    release.render()
    release.create(0, 1, 2)
    release.wait()
    assert release.all_have("Paris") and "Authentication Status: true" in release.decree(2, "auth status")


def test_a_lost_majority_without_tls(network):
    release = Release(network, "rootPasswordSecret=db-password,auth.enabled=true,backup.enabled=true,backup.keep=2,"
                               "manualFounding=false")
    (release.store("db-password") / "password").write_text("secret")
    release.create(0, 1, 2)
    release.job_of("found")
    release.wait()
    assert release.decree(2, "user add root:early")
    release.job_of("auth")
    status = release.decree(2, "auth status")
    release.job_of("auth")
    assert "Status: true" in status and release.decree(2, "auth status") == status and release.decree(2, "put city Paris")
    back_up(release)
    release.delete(0, 1, with_volume=True)
    release.create(0, 1)
    release.logs(0, "because 2 lost their data")

    release.render("recoverPod=db-2")
    release.delete(0, 1, 2)
    release.job_of("recover")
    release.render()
    release.create(0, 1, 2)
    release.wait()
    assert release.all_have("Paris")


@pytest.mark.parametrize("values, complaint", [
    ("replicas=0", "replicas"), ("replicaCount=3", "replicaCount"), ("storage.size=10", "size"),
    ("tls.certManager=true", "needs tls.enabled"), ("recoverPod=2x", "one of db-0, db-1, db-2."),
    ("recoverPod=db-3", "number of members"), ("recoverPod=db-02", "must be one of"), ("backup.keep=0", "keep"),
    ("recoverPod=db-1,restoreFile=x", "not both"), ("auth.enabled=true", "needs rootPasswordSecret"),
    ("auth.enabled=true,rootPasswordSecret=p,networkPolicy=false", "needs tls.enabled or networkPolicy"),
    ("image.digest=1", "digest"), ("newStoreRevision=-1", "newStoreRevision"),
    ("image.repository=decree:1", "image.tag"), ("image.repository=example.com:5000/decree:v1", "image.tag"),
    (f"image.repository=decree@{DIGEST}", "image.digest"),
    (f"image.repository=decree@{DIGEST},image.digest={DIGEST}", "image.tag"),
    ("podAnnotations.port=2381", "podAnnotations"), ("podAnnotations.scrape=true", "podAnnotations"),
    ("service.nodePort=32379", "needs service.type"), ("fullnameOverride=db-", "end with a dash"),
    ("extraArgs={--replicas=1}", "could split"), ("extraArgs={--data-dir,/tmp/x}", "could split"),
    ("extraArgs={--force-new-cluster}", "Use recoverPod"), ("extraEnv[0].name=ETCD_FORCE_NEW_CLUSTER", "Use recoverPod")])
def test_wrong_values(values, complaint):
    done = helm_template(values)
    assert done.returncode != 0 and complaint in done.stderr


@pytest.mark.parametrize("values", [
    "image.repository=example.com:5000/decree", f"image.repository=decree:1,image.digest={DIGEST}", "podAnnotations.gone=null",
    "service.type=LoadBalancer,service.nodePort=32379", "service=null", "fullnameOverride=a", "backup.schedule=unused"])
def test_unusual_values_that_work(values):
    assert objects_of(helm_template(values))


@pytest.mark.parametrize("values, allows", [
    ("auth.enabled=true", True), ("auth.enabled=true,networkPolicy=false,extraArgs={--peer-allow-plaintext}", True),
    ("networkPolicy=false", False), ("auth.enabled=true,tls.enabled=true", False),
    ("auth.enabled=true,tls.enabled=true,networkPolicy=false", False)])
def test_only_a_guarded_peer_port_may_lack_tls(values, allows):
    members = objects_of(helm_template(f"rootPasswordSecret=p,{values}"))["StatefulSet", "db"]
    assert bool(re.search("(?i)peer.allow.plaintext", json.dumps(members))) == allows


def with_schedule(schedule):
    return helm_template("backup.enabled=true", CHART, f"--set-json=backup.schedule={json.dumps(schedule)}")


@pytest.mark.parametrize("schedule", [
    "*/15 0-23/2 1,31 * ?", " 59  08 * JAN-dec sun,6 ", "5/90 * * 09-12 Mon-5", "@daily", "@every 1h30m",
    "CRON_TZ=UTC 0 3 * * *"])
def test_right_schedules(schedule):
    assert objects_of(with_schedule(schedule))["CronJob", "db-backup"]["spec"]["schedule"] == schedule


@pytest.mark.parametrize("schedule", [
    "daily", "@reboot", "@every 1d", "* * * *", "0 0 3 * * *", "60 * * * *", "0 1,24 * * *", "0 0 0 * *", "0 0 L * *",
    "0 0 * mon *", "0 0 * * 7", "*/0 * * * *", "0 22-2 * * *", "0 0 * * sat-sun"])
def test_wrong_schedules(schedule):
    done = with_schedule(schedule)
    assert done.returncode != 0 and "backup.schedule" in done.stderr


@pytest.mark.parametrize("pods, ready, members, values, complaint", [
    (3, 2, 3, "", "only 2 of 3 members are ready"), (5, 4, 5, "replicas=3", "--set forceRevision=1"),
    (3, 2, 3, "forceRevision=7", "only 2 of 3"),  # the value of another upgrade, which --reuse-values has kept
    (3, 3, 3, "", None), (3, 2, 3, "forceRevision=1", None), (3, 0, 3, "", None), (5, 3, 5, "replicas=5,recoverPod=db-4", None),
    (0, 0, 5, "replicas=5", None), (5, 3, 3, "replicas=5", None)])  # the last follows `kubectl scale`
def test_checks_before_an_upgrade(tmp_path, pods, ready, members, values, complaint):
    done = helm_template(values, chart_beside(tmp_path, pods, ready, members))
    assert (done.returncode == 0) == (complaint is None) and (complaint or "") in done.stderr, done.stderr


def test_a_job_binds_the_claim_of_the_backups_at_once():
    def jobs(values):
        return {name: it for (_, name), it in objects_of(helm_template(values)).items() if name.startswith("db-bind-")}

    (name, job), = jobs("backup.enabled=true").items()
    assert job["spec"]["template"]["spec"]["volumes"][0]["persistentVolumeClaim"] == {"claimName": "db-backups"}
    assert "annotations" not in job["metadata"]  # helm runs a hook before the claim exists, or after it has waited
    assert name not in jobs("backup.enabled=true,image.tag=next") and not jobs("backup.enabled=true,backup.claim=mine")


@pytest.mark.parametrize("values", ["", "newStoreRevision=1", "manualFounding=true"])
def test_helm_template_requests_no_store(values):
    done = helm_template(values, CHART, "--api-versions=apps/v1/StatefulSet")  # as Argo CD does
    objects = objects_of(done)
    assert "helm.sh/hook" not in done.stdout and [name for kind, name in objects if kind == "Job"] == []
    assert objects["CronJob", "db-found"]["spec"]["suspend"]


def test_helm_template_renames_the_founding_job_only_with_its_pod():
    def name_of_job(values):
        name, = (name for kind, name in objects_of(helm_template("manualFounding=false," + values)) if kind == "Job")
        return name

    assert name_of_job("") == name_of_job("podAnnotations.a=b,historyRetention=2h") != name_of_job("image.tag=next")


@pytest.mark.parametrize("has_backups", [False, True])
def test_the_alert_on_backups(has_backups):
    objects = objects_of(helm_template(f"monitoring.enabled=true,backup.enabled={str(has_backups).lower()}"))
    rules = objects["PrometheusRule", "db"]["spec"]["groups"][0]["rules"]
    assert sum(rule["expr"].count('{namespace="town",cronjob="db-backup"}') for rule in rules) == 2 * has_backups


def test_the_values_of_other_charts():
    objects = objects_of(helm_template(
        f"fullnameOverride=store,image.digest={DIGEST},podLabels.team=a,podAnnotations.mesh=on,jobLabels.team=b,"
        r"jobAnnotations.mesh=off,podLabels.app\.kubernetes\.io/name=other,backup.enabled=true,"
        "auth.enabled=true,rootPasswordSecret=p,manualFounding=false,"
        "monitoring.enabled=true,tls.enabled=true,tls.certManager=true,extraEnv[0].name=A,extraVolumes[0].name=jwt,"
        "extraVolumeMounts[0].name=jwt,service.type=NodePort,service.nodePort=32379,service.labels.a=b,service.annotations.c=d,"
        "topologySpreadConstraints[0].maxSkew=1,topologySpreadConstraints[0].topologyKey=zone,"
        "topologySpreadConstraints[0].whenUnsatisfiable=DoNotSchedule"))
    assert re.findall(r'.{0,12}(?<!\.)\bdb\b', json.dumps(list(objects.values())).replace('instance": "db', "")) == []
    members, service = objects["StatefulSet", "store"]["spec"], objects["Service", "store"]
    jobs = [it["spec"].get("jobTemplate", it)["spec"] for (kind, _), it in objects.items() if kind.endswith("Job")]
    assert len(jobs) == 5
    for spec, team, mesh in [(members, "a", "on"), *((job, "b", "off") for job in jobs)]:
        metadata = spec["template"]["metadata"]
        assert metadata["labels"]["team"] == team and metadata["annotations"] == {"mesh": mesh}
        assert spec["template"]["spec"]["containers"][0]["image"] == "decree@" + DIGEST
    assert members["selector"]["matchLabels"].items() <= members["template"]["metadata"]["labels"].items()
    pod = members["template"]["spec"]
    assert pod["topologySpreadConstraints"][0]["labelSelector"] == members["selector"]
    container, = pod["containers"]
    assert [it[-1]["name"] for it in (pod["volumes"], container["volumeMounts"], container["env"])] == ["jwt", "jwt", "A"]
    assert (service["spec"]["type"], service["spec"]["ports"][0]["nodePort"]) == ("NodePort", 32379)
    assert service["metadata"]["labels"]["a"] == "b" and service["metadata"]["annotations"] == {"c": "d"}


def test_a_deleted_member_serves_until_it_has_left_the_service():
    """The scene kubelet-upgrade of `make guest` has failed writes without this pause."""
    container, = objects_of(helm_template("replicas=3"))["StatefulSet", "db"]["spec"]["template"]["spec"]["containers"]
    assert container["lifecycle"]["preStop"]["exec"]["command"] == ["sleep", "5"]


@pytest.mark.parametrize("values, clients", [
    ("replicas=3", [{"podSelector": {}}]), ("clientsFrom=null,service=null", [{"podSelector": {}}]),
    ("clientsFrom[0].namespaceSelector.matchLabels.team=shop",
     [{"podSelector": {}}, {"namespaceSelector": {"matchLabels": {"team": "shop"}}}]),
    ("service.type=LoadBalancer", None),
    ("service.type=NodePort,clientsFrom[0].ipBlock.cidr=192.0.2.0/24",
     [{"podSelector": {}}, {"ipBlock": {"cidr": "192.0.2.0/24"}}])])
def test_only_the_own_namespace_has_clients_by_default(values, clients):
    rules = objects_of(helm_template(values))["NetworkPolicy", "db"]["spec"]["ingress"]
    assert [rule.get("from") for rule in rules if {"port": 2379} in rule["ports"]] == [clients]


def test_members_may_have_no_resources():
    assert objects_of(helm_template("resources=null"))["StatefulSet", "db"]


def test_lint_passes_and_the_schema_describes_each_value():
    def check(values, schema):
        assert values.keys() == schema["properties"].keys() - {"global"}
        for name, rule in schema["properties"].items():
            assert rule["description"].endswith("."), name
            if "properties" in rule:
                check(values[name], rule)

    subprocess.run([kubernetes_program("helm"), "lint", "--strict", CHART], check=True)
    check(yaml.safe_load((CHART / "values.yaml").read_text()), json.loads((CHART / "values.schema.json").read_text()))


def test_the_chart_has_the_version_of_the_program():
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["appVersion"] in subprocess.check_output([DECREE, "--version"], text=True).split()

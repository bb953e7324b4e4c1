# SPDX-License-Identifier: MIT
"""test_chart_steps.py -- an operator handles a release roughly, with the real helm and kubectl; see controllers.py.

At every look of the controllers, Operator.check() demands:

- All ready pods serve one store, and a store that was replaced never returns.
- A store begins only after the operator has asked for it, and each request acts once.
- A store keeps its last acknowledged write, and the backups of an empty store never delete those of another.

DECREE_TEST_SEEDS=7,8 chooses the random sequences. A seed repeats the choices, but with real timing. Its remainder
by three chooses the way: with all hooks, with `--no-hooks`, or with `helm template` and `kubectl apply`.
Even seeds have no backups.
"""
import base64
import itertools
import json
import os
import random
import re
import shlex
import shutil
import subprocess
import time

import pytest
import yaml

from controllers import CLAIMS, JOBS, MAPS, SECRETS, ApiServer, Town, fetch
from pods import CHART, kubernetes_program, objects_in

SEEDS = [int(seed) for seed in os.environ.get("DECREE_TEST_SEEDS", "3,4,5").split(",")]
STEPS = int(os.environ.get("DECREE_TEST_STEPS", "10"))
VALUES = "backup.keep=1,extraArgs={--heartbeat-ms=50,--election-ms=500,--spin-us=0}"
WEIGHTS = {"resize": 3, "upgrade": 1, "rollback": 4, "uninstall": 2, "scale": 2, "lose": 4, "recover": 3, "restore": 2,
           "empty": 1, "back up": 2, "mend": 1, "shrink back": 2}
NO_REPAIR = "restoreFile=,recoverPod="
RELEASE_0_3 = "29becf36"


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    server = ApiServer(tmp_path_factory.mktemp("api"))
    try:
        server.wait()
        yield server
    finally:
        server.close()


@pytest.fixture
def town(api, network):
    it = Town(api, network)
    yield it
    it.clear()


@pytest.fixture
def operator(town):
    return Operator(town)


def identity_of(pod):
    """The third number of the roster; see src/member/roster/roster.h."""
    numbers, shift = [0], 0
    for byte in fetch(pod.address, 2380, "/roster") or b"":
        numbers[-1] |= (byte & 127) << shift
        shift += 7
        if byte < 128:
            numbers, shift = numbers + [0], 0
    return numbers[2] if len(numbers) > 3 else 0


def call(pod, method, **texts):
    message = {name: base64.b64encode(it.encode()).decode() for name, it in texts.items()}
    body = fetch(pod.address, 2379, f"/v3/kv/{method}", message)
    return body and json.loads(body)


class Operator:
    """Each store has one key, with its name and the number of its last write. A restore and a recovery keep the name."""
    weights = WEIGHTS

    def __init__(self, town, has_backups=True):
        self.has_backups, self.values = has_backups, f"{VALUES},backup.enabled={str(has_backups).lower()}"
        self.town, town.on_sync, town.on_job = town, self.check, self.check_job
        self.permitted = None  # restore or recover
        self.may_found = False  # from the request until its job ends
        self.older_jobs = []  # These ran before that request, and do not use it up if they do nothing.
        self.beginnings, self.founders = 0, set()  # the count of foundings, restores and recoveries; the containers that founded
        self.identities, self.name, self.writes = [], None, 0
        self.backups, self.numbers = {}, itertools.count(1)  # the name of the store in each file
        self.revision, self.chart, self.flags = 0, CHART, []  # the flags are for installations, upgrades and rollbacks

    # ---- what must hold ----

    def check_job(self, task, pod):
        if task == "found":
            self.check_foundings()
            self.may_found &= pod in self.older_jobs and pod.log() == ""
        if "is now the only member" in pod.log() or "Restored '" in pod.log():
            assert self.permitted == task, f"the job {task} has acted, although nobody has asked for it"
            self.permitted, self.beginnings = None, self.beginnings + 1

    def check_foundings(self):
        """Replica 0 logs a founding for a restored volume too."""
        for container in [it for it in self.town.network.containers if it.log.name.endswith("-db-0.log")][-2:]:
            if container not in self.founders and " founding " in container.text_of_log():
                self.founders.add(container)
                if not (self.town.volume("data-db-0") / "data/base.snapshot").exists():
                    assert self.may_found, "an empty store has begun, although nobody has asked for it"
                    self.beginnings += 1
                    self.may_found = any("-found-" in pod.name for pod in self.town.jobs.values())

    def check_new_store(self, identity, name):
        assert identity not in self.identities, "a store that was replaced serves again"
        self.check_foundings()
        self.identities.append(identity)
        assert len(self.identities) <= self.beginnings
        self.name, self.writes = name or f"store{len(self.identities)}", 0
        print(f"    {self.name} serves as {identity:x}")

    def check(self):
        self.check_foundings()
        pods = {pod: identity for pod in self.town.ready() if (identity := identity_of(pod))}
        assert len(set(pods.values())) <= 1, f"the Service has two stores: {[(pod.name, it) for pod, it in pods.items()]}"
        if not pods:
            return
        pod, identity = random.choice(list(pods.items()))
        if not (answer := call(pod, "range", key="store")):
            return
        name, writes = base64.b64decode(answer["kvs"][0]["value"]).decode().split() if "kvs" in answer else (None, 0)
        if self.identities[-1:] != [identity]:
            self.check_new_store(identity, name)
        assert int(writes) >= self.writes, f"{pod.name} lacks an acknowledged write"
        number = next(self.numbers)
        if call(pod, "put", key="store", value=f"{self.name} {number}"):
            self.writes = number

    # ---- single steps ----

    def run(self, program, *words):
        has_succeeded, self.output = self.town.run(program, *words)
        print(program, *words, "" if has_succeeded else "\n    " + self.output.strip()[:400])
        return has_succeeded

    def deploy(self, verb, values, request):
        """A request counts from the start of the command, because a job may act before helm ends."""
        before = self.permitted, self.may_found, self.older_jobs
        self.older_jobs = list(self.town.jobs.values()) if request == "found" else self.older_jobs
        self.permitted, self.may_found = request, self.may_found or request == "found"
        words = ["--reuse-values", "--set", values] if verb == "upgrade" else ["--set", f"{self.values},{values}"]
        has_succeeded = self.run("helm", verb, "db", self.chart, *words, *self.flags)
        revisions = [it.rpartition(".v")[2] for it in self.town.api.names(SECRETS) if it.startswith("sh.helm.release.")]
        revision = max(map(int, revisions), default=0)
        if revision == self.revision:  # the chart has refused
            self.permitted, self.may_found, self.older_jobs = before
        self.revision = revision
        return has_succeeded

    def install(self, replicas, restored=""):
        """A first installation asks for an empty store. The claim of the backups shows that it is not the first."""
        is_first = "db-backups" not in self.town.api.names(CLAIMS)
        return self.deploy("install", f"replicas={replicas},restoreFile={restored}",
                           "restore" if restored else "found" if is_first else None)

    def upgrade(self, values="", request=None):
        return self.deploy("upgrade", f"{NO_REPAIR},forceRevision={self.revision + 1},{values}", request)

    def begin_empty(self):
        return self.upgrade(f"newStoreRevision={self.revision + 1}", "found")

    def repair(self, task, value):
        """Returns true if the job has prepared the volume."""
        beginnings = self.beginnings
        if self.upgrade(f"{'restoreFile' if task == 'restore' else 'recoverPod'}={value}", task):
            self.wait_for_jobs()
        return self.beginnings > beginnings and self.permitted is None

    def rollback(self, revision):
        has_succeeded = self.run("helm", "rollback", "db", revision, *self.flags)
        self.revision, self.permitted = self.revision + 1, None
        self.wait_for_jobs()
        return has_succeeded

    def uninstall(self):
        assert self.run("helm", "uninstall", "db")
        self.revision, self.permitted = 0, None

    def scale(self, count):
        assert self.run("kubectl", "scale", "statefulset", "db", f"--replicas={count}")

    def follow_advice(self):
        """Follows the advice of a refused upgrade, if it has one."""
        found = re.search("(?:try again|first run): kubectl (.*)", self.output)
        return found and self.run("kubectl", *shlex.split(found[1]))

    def claims(self):
        return sorted(int(name[8:]) for name in self.town.api.names(CLAIMS) if name.startswith("data-db-"))

    def lose(self, *numbers):
        print("delete the claims", *numbers)
        self.town.delete_claims(*(f"data-db-{number}" for number in numbers))

    def back_up(self):
        """Returns true if a file was saved."""
        if not self.has_backups:
            return False
        pod = self.town.back_up(f"db-backup-{next(self.numbers)}")
        files = {name for name in os.listdir(self.town.volume("db-backups")) if name.endswith(".db")}
        print("back up:", *sorted(files))
        for file in self.backups.keys() - files:
            assert self.backups.pop(file) == self.name, f"the backup {file} of another store is deleted"
        self.backups.update(dict.fromkeys(files - self.backups.keys(), self.name))
        return pod.status() == 0

    # ---- waiting ----

    def wait_for_jobs(self):
        """A job that founds may wait for ever, and so may one without its claim."""
        self.town.until(lambda: all("-found-" in pod.name or not pod.container for pod in self.town.jobs.values()), "jobs end")

    def is_whole(self):
        pods = self.town.ready()
        return (pods and len(pods) == len(self.town.members) and self.writes > 0 and identity_of(pods[0]) == self.identities[-1]
                and all(pod.template == self.town.set["spec"]["template"] and pod.metric("decree_voters") == len(pods)
                        and pod.metric("decree_members_changing") == 0 for pod in pods))

    def wait_until_whole(self):
        self.town.until(lambda: self.is_whole() and not self.town.jobs, "all pods are ready voters")

    def wait_for_log(self, number, text):
        self.town.until(lambda: text in self.town.members[number].log(), f"db-{number} logs: {text}")

    def wait_until_nobody_asks(self):
        self.town.until(lambda: not self.town.jobs, "the jobs end")
        self.wait_for_log(0, "nobody requests an empty cluster")

    def watch(self, seconds):
        """Lets things happen for a while, or until all is well."""
        end = time.monotonic() + seconds
        self.town.until(lambda: self.is_whole() or time.monotonic() > end, "time passes")

    # ---- random sequences ----

    def mend(self):
        """Brings any release back by the manual: from the store that serves, a survivor, a backup, or from nothing."""
        replicas = max(self.claims(), default=2) + 1
        assert self.run("kubectl", "delete", "jobs", "--all")  # Failed upgrades may have left some.
        if self.revision == 0:
            assert self.install(replicas)
        self.scale(replicas)
        while not self.upgrade(f"replicas={replicas}") and self.follow_advice():
            pass
        self.watch(3)
        if self.is_whole():
            return
        self.uninstall()
        while not self.install(replicas):
            assert self.follow_advice()
        survivor = next((it for it in self.claims() if (self.town.volume(f"data-db-{it}") / "data/members").exists()), None)
        if survivor is not None and self.repair("recover", f"db-{survivor}"):
            self.lose(*set(self.claims()) - {survivor})
            assert self.upgrade()
        else:
            assert self.upgrade()
            self.lose(*self.claims())
            assert self.repair("restore", max(self.backups)) and self.upgrade() if self.backups else self.begin_empty()
        self.wait_until_whole()

    def shrink_back(self):
        """Recovers a whole cluster, lets it grow, and shrinks it again by a rollback, all as the manual says."""
        count = len(self.town.members)
        assert self.repair("recover", f"db-{count - 1}")
        self.lose(*set(self.claims()) - {count - 1})
        assert self.upgrade()
        self.wait_until_whole()
        while not self.upgrade("replicas=1"):
            assert self.follow_advice()
        small = self.revision
        self.lose(*set(self.claims()) - {0})
        assert self.upgrade("replicas=2")
        self.wait_until_whole()
        assert self.town.members[0].container.execute("decree", "member", "set", "db-0", "--wait-timeout=1m") is not None
        assert self.rollback(small)
        self.lose(1)
        self.wait_until_whole()

    def take_random_step(self, choices):
        """All choices are drawn first, so that the timing changes none of the later ones."""
        step, = choices.choices(*zip(*self.weights.items()))
        count, share, pause = choices.choice((1, 1, 2, 3, 3, 5)), choices.random(), choices.choice((0, 1, 2))
        lost = choices.choice(([0], [0], [1], [2], [0, 1], [1, 2], [3, 4], range(5), range(5)))
        file = sorted(self.backups)[int(share * len(self.backups))] if self.backups else "missing.db"
        if step == "lose":
            self.lose(*lost)
        elif step == "mend":
            self.mend()
        elif step == "shrink back":
            self.mend()
            self.shrink_back()
        elif self.revision == 0:
            self.install(count, file if step == "restore" else "")
        elif step in ("recover", "restore"):
            self.repair(step, file if step == "restore" else f"db-{int(share * 3)}") or self.follow_advice()
            if pause > 0:
                self.upgrade()
        elif step == "resize":
            self.upgrade(f"replicas={count}") or self.follow_advice()
        else:
            {"upgrade": lambda: self.upgrade(f"podAnnotations.turn=x{self.revision}"), "uninstall": self.uninstall,
             "rollback": lambda: self.rollback(self.revision - int(share * min(self.revision, 9))),
             "scale": lambda: self.scale(count if pause else 0), "empty": self.begin_empty, "back up": self.back_up}[step]()
        self.watch(pause)


class HookSkipper(Operator):
    """Runs hooks only to remove members."""

    def deploy(self, verb, values, request):
        self.flags = [] if verb == "upgrade" and "replicas=" in values else ["--no-hooks"]
        return super().deploy(verb, values, request)

    def rollback(self, revision):
        self.flags = ["--no-hooks"]
        return super().rollback(revision)


class Applier(Operator):
    """Applies the output of `helm template`, and prunes jobs, as Argo CD does. Such a tool has no rollback, and checks no claims,
    so it repairs only in mend(), where all claims have pods."""
    weights = {step: WEIGHTS[step] for step in ("resize", "upgrade", "uninstall", "scale", "lose", "empty", "back up", "mend")}

    def __init__(self, town, has_backups=True):
        super().__init__(town, has_backups)
        self.file = town.network.folder / "objects.yaml"
        self.founding = "first"  # which syncs have manualFounding=false: the first, all or none

    def deploy(self, verb, values, request):
        """Each sync has another image, so it makes all jobs anew. Only the first may begin an empty store."""
        self.values += "," + values.rstrip(",")
        founds = self.founding == "all" or (self.founding == "first" and not self.identities)
        self.may_found |= request == "found" and founds
        self.permitted, self.revision = request, self.revision + 1
        assert self.run("helm", "template", "db", self.chart, "--api-versions=apps/v1/StatefulSet",
                        "--set", f"{self.values},image.tag=sync{next(self.numbers)}" + ",manualFounding=false" * founds)
        self.file.write_text(self.output)
        for job in set(self.town.api.names(JOBS)) - {it["metadata"]["name"] for it in yaml.safe_load_all(self.output) if it}:
            self.town.api.call("DELETE", f"{JOBS}/{job}?propagationPolicy=Background")
        return self.run("kubectl", "apply", "-f", self.file)

    def begin_empty(self):
        self.may_found = True
        return self.run("kubectl", "create", "job", f"db-found-{next(self.numbers)}", "--from=cronjob/db-found")

    def forget_sizes(self):
        assert self.run("kubectl", "delete", "secret", "db-sizes", "--ignore-not-found")

    def mend(self):
        self.forget_sizes()  # The manual allows this, because all claims will have pods.
        super().mend()

    def uninstall(self):
        assert self.run("kubectl", "delete", "statefulsets,jobs,cronjobs,configmaps", "--all")
        self.revision, self.permitted = 0, None


@pytest.mark.parametrize("seed", SEEDS)
def test_random_steps(town, seed):
    choices, operator = random.Random(seed), (Operator, HookSkipper, Applier)[seed % 3](town, seed % 2 == 1)
    assert operator.install(choices.choice((1, 3, 3)))
    operator.wait_until_whole()
    assert operator.back_up() == operator.has_backups
    for _ in range(STEPS):
        operator.take_random_step(choices)
    operator.mend()


@pytest.mark.parametrize("flags", [[], ["--no-hooks"]], ids=["hooks", "no_hooks"])
def test_story_of_a_recovery_and_rollbacks(operator, flags):
    operator.flags = flags
    assert operator.install(1) and operator.upgrade("replicas=3")
    operator.wait_until_whole()
    operator.lose(1, 2)
    operator.wait_for_log(1, "because 2 lost their data")
    assert not operator.back_up()  # without a quorum
    assert operator.repair("recover", "db-0") and "delete pvc --ignore-not-found data-db-1 data-db-2" in operator.output
    assert operator.upgrade()
    operator.wait_until_whole()
    assert operator.rollback(3)
    assert not operator.repair("recover", "db-0") and "is from an earlier revision" in operator.output
    assert operator.rollback(4)
    operator.wait_until_whole()
    assert len(operator.identities) == 2

    # The operator recovers a cluster that has its majority, keeps the other claims, and goes back to one replica.
    assert operator.repair("recover", "db-0") and operator.rollback(1)
    operator.wait_for_log(0, "no answer from db-1, db-2")
    assert not operator.begin_empty() and "no pod would use data-db-1, data-db-2" in operator.output
    assert operator.rollback(4)
    operator.wait_for_log(0, "another store than that of this replica is at db-1, db-2")
    operator.lose(0)
    operator.wait_until_whole()
    assert len(operator.identities) == 2


def test_story_of_lost_volumes(operator):
    assert operator.install(3)
    operator.wait_until_whole()
    assert operator.back_up()
    file, = operator.backups
    operator.uninstall()
    operator.lose(0)
    assert not operator.install(1) and "no pod would use data-db-1, data-db-2" in operator.output
    operator.lose(1, 2)
    assert operator.install(1) and "newStoreRevision=2" in operator.output
    operator.wait_for_log(0, "nobody requests an empty cluster")

    assert operator.begin_empty()
    operator.wait_until_whole()
    operator.town.until(lambda: operator.writes > 2 * int(file[10:-3]) + 10, "its revision passes that of the backup")
    assert operator.back_up() and operator.back_up() and len(operator.backups) == 2

    operator.lose(0)
    assert operator.rollback(1) and operator.rollback(2)
    operator.wait_until_nobody_asks()
    assert operator.repair("restore", file) and operator.upgrade()
    operator.wait_until_whole()
    assert operator.name == "store1"


@pytest.mark.parametrize("count", [1, 2])
def test_story_of_a_recovered_cluster_that_shrinks_by_a_rollback(operator, count):
    """The pod that stays is the recovered one, or one that has joined it."""
    assert operator.install(count)
    operator.wait_until_whole()
    operator.shrink_back()


@pytest.mark.parametrize("flags", [[], ["--server-side=false"]], ids=["applied", "patched"])
def test_story_of_a_rollback_to_the_installation_without_hooks_and_backups(town, flags):
    if flags and subprocess.check_output([kubernetes_program("helm"), "version", "--short"]).startswith(b"v3"):
        pytest.skip("Helm 3 always patches")
    operator = Operator(town, has_backups=False)
    assert not operator.deploy("install", "newStoreRevision=2", None) and "left over" in operator.output
    operator.flags = ["--no-hooks", *flags]
    assert operator.install(1)
    operator.wait_until_whole()
    assert operator.upgrade()
    operator.lose(0)
    for revision in (1, 2, 3):
        assert operator.rollback(revision)
        operator.wait_until_nobody_asks()


def test_story_of_rollbacks_from_and_to_requests_without_hooks(operator):
    """No upgrade follows these requests, so no Secret of the chart notes that they have acted."""
    operator.flags = ["--no-hooks"]
    assert operator.install(1)
    operator.wait_until_whole()
    assert operator.back_up()
    file, = operator.backups
    assert operator.repair("recover", "db-0") and operator.rollback(1)
    operator.wait_until_whole()
    assert operator.rollback(2)
    assert not operator.repair("recover", "db-0") and "is from an earlier revision" in operator.output
    assert operator.rollback(1)

    operator.lose(0)
    assert operator.repair("restore", file) and operator.rollback(1)
    operator.wait_until_whole()
    operator.lose(0)
    assert operator.rollback(6) and operator.rollback(1)
    operator.wait_until_nobody_asks()

    # The first revision knows nothing of the second store, whose backups must not replace that of the first.
    assert operator.begin_empty()
    operator.wait_until_whole()
    assert operator.rollback(1)
    operator.town.until(lambda: operator.writes > 2 * int(file[10:-3]) + 10, "its revision passes that of the backup")
    assert operator.back_up() and operator.back_up() and len(operator.backups) == 2
    operator.lose(0)
    assert operator.rollback(10)
    operator.wait_until_nobody_asks()


def test_story_of_a_rollback_without_hooks_after_an_uninstallation(town):
    """No volume has a trace of the founding, and no upgrade has noted it."""
    operator = HookSkipper(town, has_backups=False)
    assert operator.install(1)
    operator.wait_until_whole()
    assert operator.run("helm", "uninstall", "db", "--keep-history")
    operator.lose(0)
    assert operator.rollback(1)
    operator.wait_until_nobody_asks()

    # The templates of this installation see the revision 1, but Helm records it as 3.
    assert operator.run("helm", "uninstall", "db", "--keep-history")
    operator.flags = ["--replace"]
    assert Operator.deploy(operator, "install", "replicas=1", "found")
    town.until(lambda: len(operator.identities) == 2, "the second store serves")


@pytest.mark.parametrize("task", ["found", "recover"])
def test_story_of_rollbacks_without_hooks_to_a_request_whose_trace_is_lost(town, task):
    """Helm keeps two revisions here, so the records of the request and of its successor disappear too."""
    operator = Operator(town, has_backups=False)
    assert operator.install(1)
    operator.wait_until_whole()
    operator.flags = ["--no-hooks", "--history-max=2"]
    assert operator.begin_empty() if task == "found" else operator.repair("recover", "db-0")
    town.until(lambda: not town.jobs, "the job ends")
    if task == "found":
        operator.lose(0)
    else:  # A volume that has replaced the recovered one has data, but no trace.
        trace, = town.volume("data-db-0").glob("ACT_*")
        trace.unlink()
    for revision in (1, 2, 3, 4):
        assert operator.rollback(revision)
        town.until(lambda: not town.jobs, "the job ends")
    assert operator.beginnings == (1 if task == "found" else 2)


def test_story_of_a_restore_that_is_repeated(operator):
    """The first try names a wrong file, and the volume of the second is lost."""
    assert operator.install(1)
    operator.wait_until_whole()
    assert operator.back_up()
    file, = operator.backups
    assert not operator.repair("restore", "typo.db")
    for _ in range(2):
        operator.lose(0)
        assert not operator.repair("restore", file) and "delete job db-restore" in operator.output
        assert operator.follow_advice() and operator.repair("restore", file)
    assert operator.upgrade()
    operator.wait_until_whole()
    assert operator.name == "store1"


@pytest.mark.parametrize("task", ["recover", "restore"])
def test_story_of_a_repair_whose_value_returns(operator, task):
    """After a failed upgrade, --reuse-values takes the values from before it. An old file of values has the same effect."""
    assert operator.install(1)
    operator.wait_until_whole()
    assert operator.back_up()
    name, value = ("recoverPod", "db-0") if task == "recover" else ("restoreFile", max(operator.backups))
    if task == "restore":
        operator.scale(0)
        operator.lose(0)
        operator.scale(1)
    while not operator.deploy("upgrade", f"{name}={value}", task):
        assert operator.follow_advice()
    operator.wait_for_jobs()
    operator.flags = ["--wait", "--timeout=3s"]  # No controller writes the whole status here, so the wait fails.
    assert not operator.upgrade() and operator.revision == 3
    operator.flags = []
    operator.wait_until_whole()
    assert not operator.deploy("upgrade", "podLabels.team=a", None) and "was requested before" in operator.output
    assert operator.upgrade()
    assert not operator.deploy("upgrade", f"{name}={value}", None) and "--set forceRevision=5" in operator.output
    operator.wait_until_whole()
    assert operator.beginnings == 2


@pytest.mark.parametrize("kind", ["helm", "helm template"])
def test_story_of_a_forgotten_claim_of_backups(town, kind):
    """The job that begins the second store does not mount the claim, so it cannot protect the backups of the first."""
    operator = Operator(town) if kind == "helm" else Applier(town)
    assert operator.install(1)
    operator.wait_until_whole()
    assert operator.back_up() and operator.upgrade("backup.enabled=false,backup.claim=elsewhere")
    first, revision = *operator.backups, operator.writes + 10
    operator.lose(0)
    assert operator.begin_empty()
    town.until(lambda: len(operator.identities) == 2, "the second store serves")
    assert operator.upgrade("backup.enabled=true,backup.claim=")
    operator.wait_until_whole()
    town.until(lambda: operator.writes > revision, "the second store has later revisions than the backup")
    assert operator.back_up() and operator.back_up()
    assert first in operator.backups and len(operator.backups) == 2 and not (town.volume("db-backups") / f"{first}.keep").exists()


def test_story_of_an_installation_whose_request_for_an_empty_store_returns(operator):
    assert operator.deploy("install", "replicas=1,newStoreRevision=1", "found")
    operator.wait_until_whole()
    operator.uninstall()
    operator.lose(0)
    for values in "newStoreRevision=1", "newStoreRevision=1,forceRevision=1":
        assert not operator.deploy("install", "replicas=1," + values, None) and "install without it" in operator.output
    assert operator.deploy("install", "replicas=1", None) and "newStoreRevision=2" in operator.output
    assert operator.begin_empty()
    operator.town.until(lambda: len(operator.identities) == 2, "the second store serves")


def test_story_of_notes_that_do_not_know_whether_members_have_left(operator):
    assert operator.install(3)
    operator.wait_until_whole()
    operator.flags = ["--no-hooks"]
    assert operator.upgrade("replicas=1")
    assert "keep all claims" in operator.output and "delete pvc" not in operator.output
    operator.flags = []
    assert operator.upgrade("replicas=3")
    operator.wait_until_whole()


def test_story_of_wrong_and_withdrawn_requests_for_an_empty_store(town):
    operator = Operator(town, has_backups=False)
    assert operator.deploy("install", "replicas=1,manualFounding=true,extraArgs={--nonsense}", None)  # The pod cannot run.
    assert not operator.upgrade("storage.size=77Gi") and "Enlarge the claims" in operator.output
    for number in (1, 3):
        assert not operator.upgrade(f"newStoreRevision={number}") and "set newStoreRevision=2" in operator.output
    assert operator.begin_empty() and operator.upgrade() and town.api.names(JOBS)
    assert operator.upgrade("newStoreRevision=0") and not town.api.names(JOBS)
    assert not operator.upgrade("newStoreRevision=2") and "set newStoreRevision=5" in operator.output

    # The API server refuses this address, so both upgrades fail, and Helm forgets the job of the first.
    assert not operator.upgrade("newStoreRevision=5,service.clusterIP=10.97.0.1")
    assert not operator.upgrade("newStoreRevision=0") and "may still begin a store" in operator.output
    assert not operator.upgrade("newStoreRevision=6,service.clusterIP=10.97.0.1") and operator.revision == 6
    operator.uninstall()
    assert not operator.install(1) and "may still begin a store" in operator.output
    assert operator.follow_advice() and operator.install(1)


@pytest.mark.parametrize("task", ["recover", "restore"])
def test_story_of_a_repair_without_hooks_and_a_rollback_to_fewer_replicas(operator, task):
    operator.flags = ["--no-hooks"]
    assert operator.install(1) and operator.upgrade("replicas=3")
    operator.wait_until_whole()
    assert operator.back_up()
    if task == "restore":
        operator.scale(0)
        operator.lose(0)
    assert operator.repair(task, "db-0" if task == "recover" else max(operator.backups)) and operator.rollback(1)
    operator.wait_for_log(0, "no answer from db-1, db-2")


def test_fewer_replicas_can_be_forced_while_no_member_runs(town):
    operator = Operator(town, has_backups=False)
    assert operator.deploy("install", "replicas=2,manualFounding=true", None)
    operator.wait_until_nobody_asks()
    operator.scale(0)
    assert not operator.deploy("upgrade", "replicas=1", None) and "--set forceRevision=2" in operator.output
    assert not operator.upgrade("replicas=1,newStoreRevision=2") and "no pod would use data-db-1" in operator.output
    assert operator.run("helm", "upgrade", "db", CHART, "--reuse-values", "--set=replicas=1,forceRevision=2", "--dry-run=server")


def test_a_rollback_restarts_no_pod_without_need(operator):
    assert operator.install(2)
    operator.wait_until_whole()
    assert operator.upgrade("replicas=1")
    template = operator.town.set["spec"]["template"]
    operator.lose(1)
    for step in (lambda: operator.upgrade("backup.keep=2"), lambda: operator.rollback(2), lambda: operator.rollback(3)):
        assert step() and operator.town.set["spec"]["template"] == template
    assert operator.upgrade("replicas=2")
    template = operator.town.set["spec"]["template"]
    assert operator.rollback(1) and operator.town.set["spec"]["template"] == template


@pytest.mark.parametrize("has_backups", [False, True])
def test_story_of_helm_template_that_founds_by_itself(town, has_backups):
    operator = Applier(town, has_backups)
    operator.founding = "all"
    assert operator.install(1 if has_backups else 3)
    operator.wait_until_whole()
    operator.lose(*operator.claims())
    assert operator.run("kubectl", "apply", "-f", operator.file)
    operator.wait_until_nobody_asks()
    if has_backups:  # Their claim also stops a job that is made anew, even before the first backup.
        assert operator.upgrade()
        operator.wait_until_nobody_asks()
    assert operator.begin_empty()
    operator.wait_until_whole()


@pytest.mark.parametrize("has_backups", [False, True])
def test_story_of_helm_template_with_default_values(town, has_backups):
    operator = Applier(town, has_backups)
    operator.founding = "none"
    assert operator.install(1)
    for stores in (1, 2):
        operator.wait_until_nobody_asks()
        assert operator.begin_empty()
        operator.wait_until_whole()
        town.until(lambda: operator.writes > 10 * stores, "its revision passes that of the earlier backup")
        assert operator.upgrade()
        operator.wait_until_whole()
        assert operator.back_up() == has_backups and len(operator.backups) == stores * has_backups
        operator.lose(0)
        assert operator.upgrade()
    town.delete_claims(*town.api.names(CLAIMS))
    assert operator.upgrade()
    operator.wait_until_nobody_asks()


@pytest.mark.parametrize("task", ["found", "recover"])
def test_story_of_a_new_store_beside_claims_that_no_pod_uses(town, task):
    """`helm template` cannot see those claims, so the new store waits for their pods."""
    operator = Applier(town, has_backups=False)
    assert operator.install(3)
    operator.wait_until_whole()
    assert operator.upgrade("replicas=1")
    if task == "found":
        operator.lose(0)
        assert operator.begin_empty()
    else:
        assert operator.repair("recover", "db-0") and operator.upgrade()
    town.until(lambda: len(operator.identities) > 1 or any(
        "no answer from db-1, db-2" in pod.log() for pod in (*town.jobs.values(), town.members[0])), "the new store waits")
    assert len(operator.identities) == 1
    assert operator.upgrade("replicas=3")
    operator.lose(0)
    operator.wait_until_whole()
    assert len(operator.identities) == 1


def test_story_of_an_operator_who_deletes_the_sizes_and_keeps_the_claims(town):
    operator = Applier(town, has_backups=False)
    assert operator.install(3)
    operator.wait_until_whole()
    operator.forget_sizes()
    assert operator.upgrade("replicas=1")
    operator.lose(0)
    assert operator.begin_empty()
    town.until(lambda: len(operator.identities) == 2, "the second store serves")
    assert operator.upgrade("replicas=3")
    for number in (1, 2):
        operator.wait_for_log(number, "another store than that of this replica is at db-0")
    operator.lose(1, 2)
    operator.wait_until_whole()


def test_story_of_a_parent_chart_and_of_jobs_that_do_not_succeed(operator, api, tmp_path):
    """No controller runs here, so the test reports for jobs and pods. The operator only clears the namespace at the end."""
    def helm(*words):
        done = subprocess.run([kubernetes_program("helm"), "upgrade", "--install", "db", tmp_path, *words], text=True,
                              capture_output=True, env={"HOME": api.folder, "KUBECONFIG": api.folder / "config"})
        return done.stderr if done.returncode != 0 else api.names(JOBS)

    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: parent, version: 1.0.0}")
    assert helm() == []
    shutil.copytree(CHART, tmp_path / "charts/decree")
    api.call("POST", MAPS, {"metadata": {"name": "db-rollback"}})
    assert "which is not its own" in helm()
    api.call("DELETE", MAPS + "/db-rollback")
    first, = helm()
    second, = helm()
    assert first != second
    conditions = [{"type": kind, "status": "True"} for kind in ("FailureTarget", "Failed")]
    api.call("PATCH", f"{JOBS}/{second}/status", {"status": {"startTime": "2026-01-01T00:00:00Z", "conditions": conditions}})
    assert helm() == []

    job, = helm("--set=decree.newStoreRevision=5")
    pods, container = "/api/v1/namespaces/town/pods", {"name": "found", "image": "decree"}
    api.call("POST", "/api/v1/namespaces/town/serviceaccounts", {"metadata": {"name": "default"}})
    api.call("POST", pods, {"metadata": {"name": "it", "labels": {"job-name": job}}, "spec": {"containers": [container]}})
    api.call("PATCH", pods + "/it/status",
             {"status": {"containerStatuses": [{**container, "state": {"terminated": {"exitCode": 0}}}]}})
    assert helm() == []


@pytest.mark.parametrize("values", ["replicas=3", "recoverPod=db-0", "backup.enabled=true,restoreFile=it"])
def test_each_object_occurs_once_and_only_a_rollback_ends_a_request(operator, api, values):
    """No controller runs here. Helm 4 gives the hooks to a post-renderer too, and some tools apply them as objects."""
    def helm(*words):
        return subprocess.check_output([kubernetes_program("helm"), *words], text=True,
                                       env={"HOME": api.folder, "KUBECONFIG": api.folder / "config"})

    def first_word(find_map):
        variables = {}
        for source in (it["configMapRef"] for it in container["envFrom"] if "configMapRef" in it):
            variables.update((find_map(source["name"]) or {}).get("data", {}))
        return variables[variables["act"]]

    helm("install", "db", CHART, "--set", values)
    objects = objects_in(helm("get", "manifest", "db") + helm("get", "hooks", "db"))
    pods = [it["spec"]["template"]["spec"] for it in objects.values() if it["kind"] == "Job"]
    container, = (it for pod in pods for it in pod["containers"] if "$(ACT_" in str(it["command"]))
    assert first_word(lambda name: objects["ConfigMap", name]) != "--version"
    assert first_word(lambda name: api.call("GET", f"{MAPS}/{name}")) != "--version"
    helm("rollback", "db", "1")
    assert first_word(lambda name: api.call("GET", f"{MAPS}/{name}")) == "--version"


def test_story_of_a_release_of_0_3_and_kubectl_scale(operator, tmp_path):
    archive = subprocess.run(["git", "-C", CHART, "archive", RELEASE_0_3, "."], capture_output=True)
    if archive.returncode != 0:
        pytest.skip("the chart of 0.3.0 needs git's history")
    subprocess.run(["tar", "-x", "--one-top-level=released"], input=archive.stdout, cwd=tmp_path, check=True)
    operator.chart = tmp_path / "released"
    if "DECREE_RELEASED" in os.environ:  # as in tests/compat/; the program 0.3.0 shares no cluster with today's
        operator.town.images["decree:0.3.0"] = os.environ["DECREE_RELEASED"] + "/0.6.0/decree"
    assert operator.install(3)
    operator.wait_until_whole()
    assert operator.back_up()
    operator.chart = CHART
    assert not operator.upgrade("fullnameOverride=other") and "fullnameOverride=db" in operator.output
    for tag in ("0.3.0", ""):
        assert operator.upgrade(f"image.tag={tag}")
        operator.wait_until_whole()
        assert operator.back_up() and len(operator.backups) == 1

    operator.scale(4)
    operator.wait_for_log(3, "beyond --replicas 3")
    operator.scale(2)
    operator.scale(3)
    operator.wait_until_whole()
    if not operator.upgrade("replicas=1"):  # Helm 3 has no conflicts
        assert operator.is_whole() and operator.follow_advice() and operator.upgrade("replicas=1")
    operator.wait_until_whole()
    assert len(operator.town.members) == len(operator.identities) == 1

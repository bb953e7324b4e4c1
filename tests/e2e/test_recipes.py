# SPDX-License-Identifier: MIT
"""test_recipes.py -- runs the blocks after <!-- recipe --> as the guides have them.

Each machine is a pair of namespaces on a bridge inside the sandbox, and hosts/ has the stand-ins for its programs. A story is one
shell on the operator's machine. Its steps are headings of the guides, and between them the accidents and the checks.
"""
import os
import re
import shutil
import subprocess

import pytest

from manual_pages import PAGES, SOURCE, text_of
from missing_clients import require_clients_of
from nodes import WITH_PARENT
from test_readme import RECIPE, start_shell  # noqa: F401

STAND_INS = SOURCE / "tests/e2e/hosts"
SECTIONS = {section.partition("\n")[0]: "".join(RECIPE.findall(section))
            for page in PAGES for section in re.split(r"^(?=## )", text_of(page), flags=re.MULTILINE) if RECIPE.search(section)}

FUNCTIONS = r'''
eventually() { until "$@"; do sleep 0.2; done; }
has() { test "$(decree get $1 --print-value-only --timeout 60s)" = "$2"; }
members_are() { test "$(decree member list -w simple | cut -d , -f 3 | sort | xargs)" = "$*"; }
lose_disk() { ssh root@10.0.0.$1 'systemctl stop decree && rm -r /var/lib/decree'; }
backup_has() { ssh root@10.0.0.9 decree backup changes /var/lib/decree-backup "$@" | grep $1; }
members_state() { decree member list; cat $HOSTS/10.0.0.[123]/{units/decree.pid,etc/default/decree}; }
refuses() { ! decree get app/colour --endpoints 10.0.0.$1:2379 "${@:2}"; }

# The operator presses Enter when the members have read their files. A signal makes each side log that it has.
reloads() { grep -cE 'tls_(reloaded|unchanged)' $HOSTS/10.0.0.$1/units/decree.log || true; }
read() {
    for i in 1 2 3; do
        before=$(reloads $i)
        kill -HUP $(<$HOSTS/10.0.0.$i/units/decree.pid)
        until [ $(reloads $i) -ge $((before + 2)) ]; do sleep 0.1; done
    done
}
'''
STORAGE = '''
mkdir storage
rclone serve webdav storage --config /dev/null --addr 10.0.0.254:8080 &
rclone config create offsite webdav url=http://10.0.0.254:8080 --config rclone.conf
eventually rclone lsf offsite: --config rclone.conf
'''
WITHOUT_TLS = '''
C=n1=10.0.0.1:2380,n2=10.0.0.2:2380,n3=10.0.0.3:2380
for i in 1 2 3; do
    echo "DAEMON_ARGS='--name n$i --cluster $C --listen 10.0.0.$i:2379'" | ssh root@10.0.0.$i 'cat >/etc/default/decree'
    ssh root@10.0.0.$i systemctl start decree
done
export DECREE_ENDPOINTS=10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379
eventually decree endpoint health
decree put city Paris
'''
PRINTED_OPTIONS = '''
decree member replace n2 n5=10.0.0.5:2380 --no-wait | grep -o 'DAEMON_ARGS=.*' | ssh root@10.0.0.5 'cat >/etc/default/decree'
ssh root@10.0.0.5 systemctl start decree
decree member status --wait
ssh root@10.0.0.5 test -s /var/lib/decree/decree.data/identity
'''
CLUSTER = ["## 2. Certificates and settings", "## 3. The start", "## 4. Users"]
WITH_BACKUP = [*CLUSTER, "## 5. A running backup"]
WITH_SPARES = [*CLUSTER, "## Preparing new machines"]
COPY = "## 6. A copy in object storage"


def total_loss(key):
    """Writes the key, loses all machines, and follows the guide. The operator's folder keeps the files of earlier restores."""
    return [f"decree put {key} yes; eventually backup_has {key}; ssh root@10.0.0.9 systemctl start decree-backup-copy",
            "ssh root@10.0.0.9 'systemctl stop decree-backup && rm -r /var/lib/decree-backup /etc/default/decree-backup'",
            "for i in 1 2 3; do lose_disk $i; ssh root@10.0.0.$i rm -r /etc/default/decree; done; rm -r certs",
            "for i in 1 2 3 9; do ssh root@10.0.0.$i rm -r /etc/decree; done",
            "## Restoring from the copy", CLUSTER[0], "## Restoring a cluster", f"has {key} yes", WITH_BACKUP[-1], COPY]


def harmless(accident, *headings):
    """An operator's shell goes on after a failure. The recipes must fail there, and leave the members as they are."""
    return ["before=$(members_state); set +eu; (", accident, *headings,
            '); status=$?; set -eu; test $status != 0; test "$(members_state)" = "$before"; decree endpoint health']


STORIES = {
    "all_is_lost_but_the_copy": [
        *WITH_BACKUP, "curl -sf http://10.0.0.2:2381/metrics | grep '^etcd_server_quota_backend_bytes 4'",
        STORAGE, COPY, *total_loss("rehearsal"), *total_loss("again"), *total_loss("real"), "decree auth status | grep true",
        *harmless("rm rclone.conf", "## Restoring from the copy", "## Restoring a cluster")],
    "bad_input": [
        *CLUSTER, *harmless("", "## Restoring a cluster"), "## Saving a snapshot",
        *harmless("unset C", "## Restoring a cluster"), *harmless("C=${C%,*}", "## Restoring a cluster"),
        *harmless("truncate -s -1 backup", "## Restoring a cluster"),
        *harmless("", "## Upgrading member by member"),  # The package is missing.
        *harmless("", "## Back to any moment", "## Restoring a cluster"),  # No backup runs.
        *harmless("", "## A lost disk"), *harmless("", "## A lost majority"),  # Nothing is lost.
        "## Saving a snapshot", "decree del city", "## Restoring a cluster"],
    "mistakes": [
        *WITH_BACKUP, "decree put app/size 3; decree del --prefix app/; eventually backup_has app/ --deletions",
        "## Undoing a deletion", "has app/size 3",
        "## Back to any moment", "decree del city", "## Restoring a cluster", "has city Paris",
        "## Saving a snapshot", "decree del city", "## Restoring a cluster"],
    "losses": [
        *CLUSTER, "lose_disk 2; has city Paris", "## A lost disk", "eventually decree endpoint health",
        "touch decree_{0.1.0,$(decree --version | grep -om1 '[0-9][0-9.]*')}_amd64.deb",  # An earlier download is still there.
        "## Upgrading member by member", "ssh root@10.0.0.1 test -f decree.deb",
        "lose_disk 2; lose_disk 3; ssh root@10.0.0.1 systemctl stop decree", "## A lost majority", "members_are n1 n2 n3"],
    "growing": [*WITH_SPARES, "## Growing and shrinking", "members_are n1 n2 n3 n4 n5"],
    "replacing": [*WITH_SPARES, "## Replacing a machine", "members_are n1 n2 n4", PRINTED_OPTIONS, "members_are n1 n4 n5"],
    "moving": [*WITH_SPARES, "## Moving to other machines", "eventually members_are n4 n5 n6"],
    "users_and_certificates": [
        *WITH_BACKUP, "## Users and roles", "## Renewal, revocation and a new CA",
        "for i in 1 2 3; do refuses $i --certs certs/alice; done", "## A lost root password",
        "decree put renewed yes; eventually backup_has renewed"],
    "tls_later": [WITHOUT_TLS, "## TLS for a running cluster", "(unset DECREE_CERTS; for i in 1 2 3; do refuses $i; done)"],
}


def ip(*commands, under=()):
    subprocess.run([*under, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def install(folder):
    """Writes the files of a machine. In a user namespace that has only root, decree is another name of root."""
    shutil.copytree(STAND_INS, folder / "bin")
    shutil.copy(SOURCE / "packaging/copy-backup", folder / "bin")
    for name in ("etc/default", "etc/decree", "root", "units"):
        (folder / name).mkdir(parents=True)
    user = 0 if subprocess.run(["chown", "999:999", folder / "units"], capture_output=True).returncode else 999
    (folder / "etc/passwd").write_text(f"root:x:0:0::/var/lib/root:/bin/sh\ndecree:x:{user}:{user}::/var/lib/decree:/bin/false\n")
    (folder / "etc/group").write_text(f"root:x:0:\ndecree:x:{user}:\n")
    for unit in [*SOURCE.glob("packaging/*.service.in"), *SOURCE.glob("packaging/*.timer")]:
        (folder / "units" / unit.name.removesuffix(".in")).write_text(re.sub(r"@\w+dir@", "/var/lib/bin", unit.read_text()))
    subprocess.run(["chmod", "-R", "a+rX", folder], check=True)


@pytest.fixture
def hosts(sandbox, tmp_path, monkeypatch):
    monkeypatch.setenv("HOSTS", str(tmp_path))
    (tmp_path / "bin").mkdir()
    shutil.copy(STAND_INS / "ssh", tmp_path / "bin")
    ip("link add hosts up type bridge", "address add 10.0.0.254/24 dev hosts")
    machines = []
    for number in (1, 2, 3, 4, 5, 6, 9):
        folder = tmp_path / f"10.0.0.{number}"
        install(folder)
        machine = subprocess.Popen([*WITH_PARENT, "unshare", "--mount", "--net", STAND_INS / "boot", folder],
                                   stdout=subprocess.PIPE)
        machines.append(machine)
        assert machine.stdout.readline() == b"ready\n"
        (folder / "pid").write_text(f"{machine.pid}\n")
        ip(f"link add v{machine.pid} master hosts up type veth peer name eth0 netns {machine.pid}")
        ip("link set lo up", "link set eth0 up", f"address add {folder.name}/24 dev eth0",
           under=["nsenter", f"--target={machine.pid}", "--net"])
    yield
    for machine in machines:
        machine.kill()
        machine.communicate()
    ip("link delete hosts")


@pytest.mark.parametrize("name", STORIES)
def test_story(name, hosts, start_shell, tmp_path):  # noqa: F811
    script = "\n".join([FUNCTIONS, *(SECTIONS[step] if step.startswith("## ") else step for step in STORIES[name]),
                        "has city Paris"])
    require_clients_of("rsync \n" + script)
    try:
        assert start_shell(script, "-euxo").wait(300) == 0
    finally:
        for log in sorted(tmp_path.glob("*/units/*.log")):
            print(os.path.relpath(log, tmp_path), *log.read_text().splitlines()[-10:], sep="\n")


def test_each_recipe_is_in_a_story():
    assert set(SECTIONS) == {step for story in STORIES.values() for step in story if step.startswith("## ")}
    assert "".join(SECTIONS.values()) == "".join(recipe for page in PAGES for recipe in RECIPE.findall(text_of(page)))


def test_no_block_of_the_manual_waits_for_ever():
    for page in PAGES:
        for line in "".join(re.findall(r"```sh\n(.*?)```", text_of(page), re.DOTALL)).splitlines():
            assert "timeout" in line or not re.search(r"\b(until|while) .*; do|status --wait", line), f"{page}: {line}"


def test_the_units_are_confined_alike():
    units = [path.read_text() for path in SOURCE.glob("packaging/*.service.in")]
    assert len(units) == 3 and len({text[text.index("UMask="):].partition("[Install]")[0].strip() for text in units}) == 1

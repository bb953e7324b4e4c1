# SPDX-License-Identifier: MIT
"""test_embedded.py -- backups of a cluster that a program embeds, and the operator's commands for it."""
import contextlib
import json
import os
import re
import shlex
import signal
import socket
import stat
import subprocess
import urllib.request
from pathlib import Path

import pytest

import nodes  # noqa: F401, it puts the folder of `ports` into the path
from ports import free_ports
from wait import wait_until

TIMEOUT = 30
LEAP = 10**9


class Member:
    def __init__(self, name, cluster, folder, options):
        self.name, self.cluster, self.folder, self.options = name, cluster, str(folder), options
        self.process = None

    def open(self, *options):
        self.process = subprocess.Popen([os.environ["EMBEDDER"], self.name, self.cluster, self.folder, *options, *self.options],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        return self.process.stdout.readline().strip()

    def start(self, *options):
        assert self.open(*options) == "open"
        return self

    def ask(self, line):
        print(line, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def numbers(self, line):
        """Returns the sum, its slot and the machine's version."""
        return [int(word) for word in self.ask(line).split()]

    def export(self, file, ms=30000):
        return self.ask(f"export {file} {ms}")

    def stop(self):
        self.process.communicate()
        assert self.process.returncode == 0

    def kill(self):
        if self.process is not None and self.process.returncode is None:
            self.process.kill()
            self.process.communicate()


@pytest.fixture
def plan(tmp_path, monkeypatch):
    """Returns the members of a new cluster, not started."""
    monkeypatch.chdir(tmp_path)
    made = []

    def make(names, *options, peers=()):
        entries = [f"{name}=127.0.0.1:{port}" for name, port in zip(names.split(), free_ports(len(names.split())))]
        members = [Member(name, ",".join([*peers, *entries]), name, options) for name in names.split()]
        made.extend(members)
        return members
    yield make
    for member in made:
        member.kill()


@pytest.fixture
def start(plan):
    return lambda names, *options: [member.start() for member in plan(names, *options)]


@pytest.fixture
def backup(start):
    """The export of a cluster of one with the sum 7, which goes on running."""
    old, = start("old")
    old.ask("add 7")
    assert old.export("backup") == "done"
    return old


def decree(*words, status=0, **options):
    done = subprocess.run([os.environ["DECREE"], *words], capture_output=True, text=True, timeout=TIMEOUT, **options)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + (done.stderr if status != 0 or "add" in words else "")


def report(member):
    return json.loads(decree("member", "status", "--data", member.folder, "--json"))


def leader(member):
    answer = report(member)
    return next((each["name"] for each in answer["members"] if each["id"] == answer.get("leader_id")), None)


def files(folder):
    return {path: path.read_bytes() for path in Path(folder).rglob("*") if path.is_file()}


# ---- exports, and new clusters ----

@pytest.mark.parametrize("kind", [[], ["disk"], ["group"], ["group", "disk"]], ids="-".join)
def test_a_new_cluster_continues_an_export(start, kind):
    old = start("n1 n2 n3", "newest=2", *kind)
    assert old[0].ask("switch") == "done"
    assert old[0].ask("set tea") == "1 tea"
    total, slot, version = old[0].numbers("add 5")
    assert (total, version) == (5, 2)
    assert old[2].export("backup") == "done"
    assert old[0].numbers("add 100")[0] == 105

    a, b = start("a b", "from=backup", "newest=2", *kind)
    assert b.numbers("get") == [5, slot, 2]
    assert a.ask("register") == "1 tea"
    total, later, version = a.numbers("add 1")
    assert (total, version) == (6, 2) and later > slot + LEAP
    assert b.ask("set water") == "2 water"

    # The option stays in the program: first with its file, and then without.
    for step in range(3):
        a.kill(), b.kill()
        a.start(), b.start()
        assert b.numbers("add 1")[::2] == [7 + step, 2] and a.ask("register") == "2 water"
        if step == 0:
            assert a.export("backup") == a.ask("save") == b.ask("save") == "done"
        if step == 1:
            Path("backup").unlink()
    assert not list(Path("a").rglob("base.registers"))
    assert old[1].numbers("get")[0] == 105


def test_a_request_is_not_applied_again_in_the_new_cluster(backup, start):
    session = backup.ask("session")
    assert backup.ask(f"once {session}") == "8"
    backup.ask("add 2")
    assert backup.export("backup") == "done"
    a, b = start("a b", "from=backup")
    assert b.ask(f"once {session}") == "8" and a.numbers("get")[0] == 10


def test_a_member_joins_a_cluster_that_began_with_an_export(backup, start, plan):
    a, = start("a", "from=backup")
    b, = plan("b", "from=backup", peers=[a.cluster])
    advice = decree("member", "add", b.cluster.split(",")[1], "--data", "a")
    assert "  members.join=true name=b cluster=" + b.cluster in advice
    assert a.numbers("add 0")[0] == 7  # The new member does not count before it has caught up.
    assert b.start("join").numbers("add 1")[0] == 8
    b.stop(), a.stop()
    a.options = ()
    a.start(), b.start()
    assert b.numbers("add 1")[0] == 9


@pytest.mark.parametrize("other", [[], ["from=second"]], ids=["no file", "another file"])
def test_founders_with_different_files_form_no_cluster(backup, plan, other):
    backup.ask("add 1")
    assert backup.export("second") == "done"
    a, b, c = plan("a b c")
    a.start("from=backup"), b.start("from=backup"), c.open(*other)
    assert a.ask("get 2500").startswith("error")
    for folder in "ac":
        wait_until(lambda: re.search(r"\| no leader; .*found_from", decree("status", "--data", folder)), TIMEOUT,
                   "it names the file")
        advice = decree("member", "status", "--data", folder)
        assert "found_from" in advice and "replace" not in advice and "recover" not in advice
    c.kill()
    c.folder = "c.again"
    assert c.start("from=backup").numbers("get")[0] == 7


def test_a_restored_member_does_not_join_the_old_cluster(start):
    n1, n2, n3 = start("n1 n2 n3")
    n1.ask("add 1")
    assert n1.export("backup") == "done"
    n3.stop()
    n3.folder = "restored"
    assert n3.open("from=backup") != "open" or n3.ask("get 1500").startswith("error")
    assert n1.numbers("add 1")[0] == 2


def test_damaged_and_foreign_files_are_refused(backup, plan):
    whole = Path("backup").read_bytes()
    new, = plan("new")
    damaged = [whole[:-1], whole[:80], whole + b"x", whole[:40]]
    damaged += [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1:] for at in (25, 73, 77, 90, len(whole) // 2, len(whole) - 1)]
    for data, reason in [*((data, "is damaged") for data in damaged), (b"", "is not the"), (b"x" * 999, "is not the")]:
        Path("bad").write_bytes(data)
        assert reason in new.open("from=bad") and not Path("new").exists()
        new.stop()
    decree("snapshot", "status", "bad", status=64)
    for options, reason in [(["from=missing"], "cannot read 'missing'"), (["from=backup", "disk"], "of another program"),
                            (["from=backup", "other"], "another digest"),
                            (["from=backup", "picky"], "'backup', the file in found_from, may be the backup of another")]:
        assert reason in new.open(*options) and not any(files("new").values())
        new.stop()
    assert new.start("from=backup").numbers("get")[0] == 7


def test_a_state_of_a_later_version_is_refused(start, plan):
    old, = start("old", "newest=2")
    assert old.ask("switch") == old.export("backup") == "done"
    assert "has version 2 of the machine" in plan("new")[0].open("from=backup")


def test_a_used_folder_is_never_rolled_back(backup):
    backup.ask("add 1")
    backup.stop()
    before = files("old")
    assert "was not founded from 'backup'" in backup.open("from=backup")
    backup.stop()
    assert files("old") == before and backup.start().numbers("get")[0] == 8


def test_the_files_of_a_machine_on_disk_are_not_overwritten(start, plan):
    old, = start("old", "disk")
    old.ask("add 7")
    assert old.export("backup") == old.ask("save") == "done"
    Path("new.state").write_bytes(before := Path("old.state").read_bytes())
    assert "have a state already" in plan("new", "disk")[0].open("from=backup")
    assert Path("new.state").read_bytes() == before


def test_an_export_replaces_only_its_own_kind(backup, start):
    other, = start("stranger")
    Path("notes").write_text("mine")
    before = Path("backup").read_bytes()
    for name in ("backup", "notes"):
        assert "is not replaced" in other.export(name)
        assert "is not replaced" in decree("snapshot", "save", name, "--data", "stranger", status=74)
    assert "No such file" in other.export("missing/backup")
    assert Path("notes").read_text() == "mine" and Path("backup").read_bytes() == before
    backup.ask("add 1")
    assert backup.export("backup") == "done" and Path("backup").read_bytes() != before
    assert sorted(os.listdir()) == ["backup", "notes", "old", "stranger"]


def test_nothing_is_exported_without_a_quorum(start):
    n1, n2 = start("n1 n2")
    n1.ask("add 1")
    n2.kill()
    assert "no quorum" in n1.export("backup", 300)
    assert "no quorum" in decree("snapshot", "save", "backup", "--data", "n1", "--timeout", "300ms", status=69)
    assert "no quorum" in decree("snapshot", "save", "backup", "--data", "n1", status=69)
    assert sorted(os.listdir()) == ["n1", "n2"]


# ---- servers ----

def serve_words(member, *more):
    return ["serve", "--name", member.name, "--cluster", member.cluster, "--data", member.folder, "--listen", "127.0.0.1:0",
            *more]


@contextlib.contextmanager
def server(member):
    """Runs a server in the place of a member, and yields its process."""
    with (open("server.log", "w") as log,
          subprocess.Popen([os.environ["DECREE"], *serve_words(member)], stdout=log, stderr=log) as done):
        try:
            wait_until(lambda: Path(member.folder, "members").exists(), TIMEOUT, "the server has begun")
            yield done
        finally:
            done.send_signal(signal.SIGCONT)
            done.terminate()


@pytest.mark.parametrize("step", ["get", "save", "recover"])
def test_a_server_leaves_the_folder_of_a_program_alone(backup, step):
    backup.ask("save" if step == "save" else "get")
    backup.stop()
    if step == "recover":
        advice = decree("recover", "--data", "old")
        assert "Start your program" in advice and "--data old" in advice
        assert not re.search("decree serve|revision|Watches", advice)
    before = files("old")
    restore = ["snapshot", "restore", "old", "--data", "new"]
    for words in (serve_words(backup), serve_words(backup, "--force-new-cluster"), serve_words(backup, "--accept-damaged-values"),
                  restore, [*restore, "--accept-damaged-values"]):
        assert "belongs to a program that embeds decree" in decree(*words, status=78)
    assert files("old") == before and not Path("new").exists()
    assert backup.start().numbers("get")[0] == 7


def test_a_program_leaves_the_folder_of_a_server_alone(backup, plan):
    member, = plan("n1")
    with server(member):
        wait_until(lambda: "ready name=" in Path("server.log").read_text(), TIMEOUT, "the server is ready")
    before = files("n1")
    for options in ([], ["join"], ["from=backup"]):
        assert "belongs to a server" in member.open(*options)
        member.stop()
    assert files("n1") == before


def test_a_server_and_a_program_form_no_cluster(plan):
    a, b = plan("a b")
    with server(a) as process:
        wait_until(lambda: "founders_missing" in Path("server.log").read_text(), TIMEOUT, "the server waits")
        assert "the other members are servers" in b.open()
        b.stop()
        process.send_signal(signal.SIGSTOP)  # As if both had started at once, the program gets no answer.
        b.start()
        process.send_signal(signal.SIGCONT)
        wait_until(lambda: "peer_foreign" in Path("server.log").read_text(), TIMEOUT, "the server refuses its peer")
        assert b.ask("get 1500").startswith("error")


# ---- the commands ----

@pytest.mark.parametrize("kind", [[], ["disk"]], ids="-".join)
def test_snapshot_save_gives_an_export(start, kind):
    old, = start("old", *kind)
    for number in range(3):
        slot = old.numbers("add 2")[1]
        decree("snapshot", "save", f"copy-{number}", "--data", "old", "--rotate", "copy-*", "--keep", "2")
    assert sorted(map(str, Path().glob("copy*"))) == ["copy-1", "copy-2"]
    assert json.loads(decree("snapshot", "status", "copy-2", "--json"))["revision"] >= slot
    assert "found_from" in decree("snapshot", "restore", "copy-2", "--data-dir", "server", status=64)
    assert start("new", "from=copy-2", *kind)[0].numbers("get")[0] == 6


def test_the_lead_moves_from_any_folder(start):
    members = {member.name: member for member in start("n1 n2 n3")}
    members["n1"].ask("add 1")
    for role in ("leader", "target", "third"):
        now = wait_until(lambda: leader(members["n1"]), TIMEOUT, "there is a leader")
        target, third = sorted(members.keys() - {now})
        asked = members[{"leader": now, "target": target, "third": third}[role]]
        wait_until(lambda: leader(asked) == now, TIMEOUT, "the member knows its leader")
        assert "Leadership transferred" in decree("move-leader", target, "--data", asked.folder)
        wait_until(lambda: all(leader(each) == target for each in members.values()), TIMEOUT, "all know the new leader")
        assert re.search(rf"unix:{target}/admin.sock.*true", decree("status", "--data", target))


def test_a_member_that_has_lost_its_folder_is_replaced(start):
    n1, n2, n3 = start("n1 n2 n3")
    n3.ask("add 4")
    wait_until(lambda: all(each["state"] == "ready" for each in report(n1)["members"]), TIMEOUT, "all are ready")
    assert "n3 is running" in decree("member", "replace", "n3", "--data", "n1", status=1)
    n3.kill()
    n3.folder = "n3.new"
    assert "run `decree member replace --data DIR n3`" in n3.open()
    n3.stop()
    os.symlink("n1", "n1's link")
    advice = wait_until(lambda: re.search("^  decree (member replace .*)",
                                          decree("member", "status", "--data", "n1's link"), re.M),
                        TIMEOUT, "the status says what to do")
    words = shlex.split(advice[1])
    assert words == ["member", "replace", "n3", "--data", "n1's link"]
    assert "join=true name=n3" in decree(*words)
    assert n3.start("join").numbers("add 1")[0] == 5
    decree("member", "status", "--wait", "--data", "n2")
    decree("member", "remove", "n1", "--data", "n1")
    wait_until(lambda: len(decree("member", "list", "--data", "n2").splitlines()) == 2, TIMEOUT, "two members are left")
    words = [os.environ["DECREE"], "status", "--data", "n1"]
    wait_until(lambda: subprocess.run(words, capture_output=True).returncode == 69, TIMEOUT, "the status says that n1 has ended")
    assert "permanently removed" in decree(*words[1:], status=69)
    assert n2.numbers("add 1")[0] == 6


@pytest.mark.parametrize("line", ["snapshot status backup", "defrag --data-dir old", "backup list backups"])
def test_a_command_that_asks_no_member_refuses_a_folder(backup, line):
    assert "this command asks no member" in decree(*line.split(), "--data", "old", status=64)


def test_a_running_backup_refuses_an_embedded_member(backup):
    assert "`decree snapshot save FILE --data old`" in decree("backup", "follow", "copies", "--data", "old", status=64)
    assert not os.path.exists("copies")


def test_other_commands_say_that_they_do_not_apply(backup):
    for words, status in [(["diagnose"], 64), (["get", "key"], 1), (["put", "key", "value"], 1), (["alarm", "list"], 1)]:
        assert "does not apply" in decree(*words, "--data", "old", status=status)
    assert "does not go with" in decree("status", "--data", "old", "--endpoints", "unix:none", status=64)


def test_the_socket_follows_its_member(plan, tmp_path):
    member, = plan("n1")
    member.folder = str(tmp_path / ("long" * 40) / "with, comma")
    member.start().ask("add 3")
    decree("status", "--data", member.folder)
    assert stat.S_IMODE(os.stat(member.folder + "/admin.sock").st_mode) == 0o600
    member.kill()
    assert "does not run" in decree("status", "--data", member.folder, status=69)
    subprocess.run(["tar", "cf", "copy.tar", "-C", member.folder, "."], check=True)
    subprocess.run(["cp", "-a", member.folder, "copy"], check=True)
    member.start()
    assert "does not run" in decree("status", "--data", "copy", status=69)
    decree("status", "--data", member.folder)
    member.kill()
    member.folder = "copy"
    assert member.start().numbers("get")[0] == 3 and "n1" in decree("member", "list", "--data", "copy")
    member.stop()
    assert not Path("copy/admin.sock").exists()
    member.start("without_admin")
    assert "without_admin" in decree("status", "--data", "copy", status=69)
    assert "not the data folder" in decree("status", "--data", ".", status=69)


def test_only_the_owner_is_served(backup):
    if os.geteuid() != 0:
        pytest.skip("only root can act as another user")
    os.chmod("old", 0o755)
    program = os.open(os.environ["DECREE"], os.O_RDONLY)  # That user may not reach the build folder.
    for mode, reason in [(0o600, "permission denied"), (0o666, "ended the connection")]:
        os.chmod("old/admin.sock", mode)
        done = subprocess.run(["decree", "status", "--data", "."], executable=f"/proc/self/fd/{program}", pass_fds=[program],
                              cwd="old", user=65534, capture_output=True, text=True, timeout=TIMEOUT)
        assert done.returncode != 0 and reason in done.stderr
    os.close(program)


def exchange(address, request):
    with socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET) as connection:
        connection.settimeout(TIMEOUT)
        connection.connect(address)
        connection.sendall(request)
        return connection.makefile("rb").read()


def test_metrics_are_served_and_nothing_else(plan):
    port, = free_ports(1)
    member, other = plan("n1")[0], plan("n2")[0]
    member.start(f"metrics=127.0.0.1:{port}").ask("add 1")
    page = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/metrics").read().decode()
    wanted = {"etcd_server_has_leader 1", "decree_proposals_total 1", "decree_trouble 0", "decree_voters 1"}
    assert wanted <= set(page.splitlines())
    assert all(re.fullmatch(r"# .*|\w+(\{.*\})? [\d.e+-]+", line) for line in page.splitlines())
    assert b"decree_proposals_total 1" in exchange("n1/admin.sock", b"GET /metrics HTTP/1.1\r\n\r\n")
    export = b"\x05\x01\0\0\0\x7f"
    assert b"decreeX" in exchange("n1/admin.sock", export)
    assert exchange(("127.0.0.1", port), export + b"\r\n\r\n").startswith(b"HTTP/1.1 404")
    for request in (b"\x30\0\0\0\0", b"\x03\x02\0\0\0\xff\xff"):
        assert b"does not know this request" in exchange("n1/admin.sock", request)
    assert "for metrics_listen" in other.open(f"metrics=127.0.0.1:{port}") and not Path("n2").exists()

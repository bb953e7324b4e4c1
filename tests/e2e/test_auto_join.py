# SPDX-License-Identifier: MIT
"""test_auto_join.py -- replicas found, join and mend their cluster by --auto-join."""
import os
import subprocess
import urllib.request

import pytest

from etcd_files import program
from nodes import DECREE, WITH_PARENT
from replicas import QUICK, SECONDS
from test_divergence import harm
from wait import wait_until


def test_found_replace_grow_and_shrink_with_tls_and_users(replicas):
    subprocess.run([DECREE, "cert", "init", *(f"{node.name}={node.peer}" for node in replicas.nodes)], cwd=replicas.folder,
                   check=True, capture_output=True)
    for node in replicas.nodes:
        node.certs = replicas.folder / "certs" / node.name
    replicas.flags = ["--certs", replicas.folder / "certs/root"]
    replicas.run(0, 1)
    replicas.logs(0, "no answer from db-2 (")
    replicas.stay_empty(0, 1)
    assert replicas.nodes[1].terminate() == 0
    replicas.run(1, 2)
    before = replicas.voters(0, 1, 2)
    replicas.put_city()
    assert replicas.ask(0, "user", "add", "root:secret") and replicas.ask(0, "auth", "enable")

    replicas.lose(0)
    replicas.run(0)
    after = replicas.voters(0, 1, 2)
    assert [name for name in before if before[name] != after[name]] == ["db-0"]
    assert replicas.has_city(0)

    # A certificate of another CA is not enough, although name and address fit.
    replicas.count, own = 5, replicas.nodes[3].certs
    subprocess.run([DECREE, "cert", "init", "db-3=127.0.0.13", "--dir", replicas.folder / "other"], check=True)
    replicas.nodes[3].certs = replicas.folder / "other/db-3"
    replicas.run(3)
    replicas.logs(3, "TLS fails")
    replicas.stay_empty(3)
    replicas.lose(3)
    replicas.nodes[3].certs = own
    replicas.run(3, 4)
    replicas.voters(0, 1, 2, 3, 4)
    assert replicas.has_city(3, 4)

    assert replicas.ask(0, "member", "set", "db-0,db-1,db-2")
    assert [replicas.nodes[n].wait() for n in (3, 4)] == [0, 0]
    replicas.run(4)  # a removed replica that is restarted does not undo its removal
    assert replicas.nodes[4].wait() == 0
    assert replicas.voters(0, 1, 2) == after


def test_a_replica_that_joins_anew_does_not_reset_the_password_again(replicas):
    node, file = replicas.nodes[2], replicas.folder / "password"
    replicas.run(0, 1, 2)
    replicas.voters(0, 1, 2)
    wait_until(lambda: replicas.ask(0, "user", "add", "root:lost"), SECONDS, "root exists")
    node.terminate()
    file.write_text("temporary\n")
    replicas.arguments = [*QUICK, "--failpoints=127.0.0.1:0", "--corrupt-check-time=100ms", f"--reset-root-password={file}"]
    replicas.run(2)
    replicas.logs(2, "warn root_password_reset")
    file.unlink()
    os.rename(node.data, replicas.folder / "away")
    harm(node, "flip", replicas.nodes[0])
    wait_until(lambda: node.text_of_log().count("ready name=") > 1 or not node.is_running(), SECONDS, "the replica starts again")
    assert node.is_running(), node.text_of_log()


def test_empty_replicas_leave_the_last_copy_alone(replicas):
    replicas.arguments.append("--transport=grpc")
    replicas.run(0, 1, 2)
    replicas.voters(0, 1, 2)
    replicas.put_city()
    assert replicas.has_city(2)
    replicas.nodes[2].kill()
    replicas.lose(0, 1)
    replicas.run(0, 1)
    replicas.logs(0, "no answer from db-2 (")
    replicas.stay_empty(0, 1)
    replicas.run(2)
    replicas.logs(0, "needs 2 of its 3 voters to admit a replica, and has 1, because 2 lost their data")
    replicas.stay_empty(0, 1)

    replicas.lose(0)
    replicas.count = 1  # an outdated number
    replicas.run(0)
    replicas.logs(0, "needs 2 of its 3 voters")
    replicas.count = 3
    replicas.nodes[2].kill()
    subprocess.run([DECREE, "recover", "--data", replicas.nodes[2].data], check=True, capture_output=True)
    replicas.run(2)
    replicas.voters(0, 1, 2)
    assert replicas.has_city(0, 1, 2)


def test_a_lone_store_does_not_start_beside_another(replicas):
    replicas.run(0, 1, 2)
    replicas.voters(0, 1, 2)
    replicas.put_city()
    for node in replicas.nodes[1:3]:
        node.kill()
    replicas.lose(0)
    replicas.count = 1
    replicas.run(0)
    wait_until(lambda: replicas.ask(0, "put", "city", "Oslo"), SECONDS, "the second store takes a write")
    replicas.nodes[0].kill()
    replicas.count = 3
    replicas.run(1, 2)
    assert replicas.has_city(1, 2)
    replicas.run(0)
    replicas.logs(0, "another store than that of this replica is at db-1, db-2")
    assert not replicas.ask(0, "get", "city", "--timeout=500ms")


def test_an_empty_cluster_begins_only_on_request(replicas):
    replicas.count = 2
    replicas.arguments.append("--found-on-request")
    replicas.run(0, 1)
    replicas.logs(0, "nobody requests an empty cluster")
    subprocess.run([DECREE, "serve", "--request-founding", f"--auto-join=db-{{n}}=127.0.0.1{{n}}:{replicas.port}",
                    "--replicas=2"], cwd=replicas.folder, check=True, timeout=SECONDS)
    replicas.voters(0, 1)
    replicas.lose(0, 1)
    replicas.run(0, 1)
    replicas.logs(0, "nobody requests an empty cluster")
    replicas.stay_empty(0, 1)


def test_a_waiting_replica_listens_on_all_its_peer_urls(replicas):
    second, replicas.count = replicas.nodes[1], 2
    replicas.arguments.append(f"--listen-peer-urls=http://{second.peer},http://127.0.0.12:{replicas.port}")
    replicas.run(1)
    replicas.logs(1, "replica_waits")
    for address in second.peer, f"127.0.0.12:{replicas.port}":
        with urllib.request.urlopen(f"http://{address}/roster", timeout=SECONDS) as answer:
            assert answer.read().startswith(b"no data: db-1=")
    replicas.arguments.pop()
    replicas.run(0)
    replicas.voters(0, 1)
    assert "peer_url_unused" not in second.text_of_log()


def request(replicas, *flags):
    return subprocess.run([DECREE, "serve", "--request-founding", f"--auto-join=db-{{n}}=127.0.0.1{{n}}:{replicas.port}",
                           "--replicas=1", *flags], cwd=replicas.folder, capture_output=True, text=True, timeout=SECONDS)


def repair(replicas, *words, **variables):
    replicas.nodes[0].kill()
    return subprocess.run([DECREE, *words, "--data", replicas.nodes[0].data], cwd=replicas.folder, capture_output=True, text=True,
                          env={**os.environ, **variables}, timeout=SECONDS)


def test_a_request_with_a_trace_acts_once(replicas):
    replicas.count = 1
    replicas.arguments.append("--found-on-request")
    replicas.run(0)
    assert "must be a folder" in request(replicas, "--once=one-").stderr
    assert "missing" in request(replicas, "--once=missing/one-").stderr
    assert request(replicas, "--once=./one-").returncode == 0
    replicas.lose(0)
    replicas.run(0)
    done = request(replicas, "--once=./one-")
    assert done.returncode == 0 and "was done before" in done.stderr
    replicas.stay_empty(0)
    (replicas.folder / "two-1.db.part").touch()  # A backup that finds no store has such a file for a moment.
    assert "was done before" not in request(replicas, "--once=./two-").stderr
    replicas.put_city()


def test_a_request_waits_for_replicas_that_the_first_one_does_not_count(replicas):
    replicas.count = 1
    replicas.arguments.append("--found-on-request")
    replicas.run(0)
    replicas.logs(0, "nobody requests an empty cluster")
    replicas.count = 2
    replicas.nodes[2].serve("--request-founding", f"--auto-join=db-{{n}}=127.0.0.1{{n}}:{replicas.port}", "--replicas=2")
    replicas.logs(2, "no answer from db-1 (")
    replicas.stay_empty(0)
    replicas.run(1)
    replicas.voters(0, 1)


def test_a_request_does_not_fail_while_a_restored_replica_waits(replicas):
    replicas.count = 1
    replicas.run(0)
    replicas.put_city()
    assert replicas.ask(0, "snapshot", "save", replicas.folder / "old-1")
    replicas.lose(0)
    assert repair(replicas, "snapshot", "restore", "old-1", DECREE_WAIT_FOR_REPLICAS="2").returncode == 0
    replicas.run(0)
    replicas.logs(0, "no answer from db-1 (")
    assert request(replicas, "--once=./old-").returncode == 0


def test_an_empty_store_leaves_the_backups_of_the_one_before(replicas):
    def save(number):
        replicas.put_city()
        assert replicas.ask(0, "snapshot", "save", replicas.folder / f"{stem}{number}", f"--rotate={stem}*", "--keep=1")
        return [name[len(stem):] for name in sorted(os.listdir(replicas.folder)) if name.startswith(stem)]

    stem = "long" * 20
    replicas.count = 1
    replicas.arguments.append("--found-on-request")
    replicas.run(0)
    for number in (1, 2):  # the second request finds a store
        assert request(replicas, f"--keep-backups=./{stem}").returncode == 0 and save(number) == [str(number)]
    replicas.lose(0)
    replicas.run(0)
    assert "missing" in request(replicas, "--keep-backups=missing/db-").stderr
    replicas.stay_empty(0)
    assert request(replicas, f"--keep-backups=./{stem}").returncode == 0
    assert [save(number) for number in range(3, 8)][-1] == ["2", "2.keep", "7"]


def test_a_repair_with_a_trace_acts_once(replicas):
    replicas.count = 1
    replicas.run(0)
    replicas.put_city()
    assert replicas.ask(0, "snapshot", "save", replicas.folder / "file")
    for words in (["recover"], ["snapshot", "restore", "file"]):
        once = f"./{words[0]}-"
        assert "from 1 to 31" in repair(replicas, *words, DECREE_ONCE=once, DECREE_WAIT_FOR_REPLICAS="32").stderr
        assert repair(replicas, *words, DECREE_ONCE="missing/x").returncode != 0
        assert repair(replicas, *words, DECREE_ONCE=once).returncode == 0 and os.path.exists(replicas.nodes[0].data)
        replicas.lose(0)
        assert repair(replicas, *words, DECREE_ONCE=once).returncode == 0 and not os.path.exists(replicas.nodes[0].data)


@pytest.mark.parametrize("variable, outdated, current",
                         [("DECREE_UNLESS", "./here", "./gone"), ("DECREE_ONLY_IF", "./gone", "./here")])
def test_an_outdated_request_does_nothing(replicas, monkeypatch, variable, outdated, current):
    (replicas.folder / "here-secret").touch()
    replicas.count = 1
    replicas.arguments.append("--found-on-request")
    replicas.run(0)
    monkeypatch.setenv(variable, outdated)
    assert "this request is outdated" in request(replicas).stderr
    replicas.stay_empty(0)
    monkeypatch.setenv(variable, current)
    assert request(replicas).returncode == 0
    replicas.put_city()
    for value in (outdated, current):
        done = repair(replicas, "recover", **{variable: value})
        assert done.returncode == 0 and ("is now the only member" in done.stdout + done.stderr) == (value == current)


def test_a_request_that_becomes_outdated_while_it_waits_does_nothing(replicas):
    replicas.count = 1
    replicas.arguments.append("--found-on-request")
    replicas.nodes[2].serve("--request-founding", f"--auto-join=db-{{n}}=127.0.0.1{{n}}:{replicas.port}", "--replicas=1",
                            DECREE_UNLESS=f"{replicas.folder}/later")
    replicas.logs(2, "no answer from db-0 (")
    (replicas.folder / "later").touch()
    replicas.run(0)
    assert replicas.nodes[2].wait() == 0 and "this request is outdated" in replicas.nodes[2].text_of_log()
    replicas.stay_empty(0)


def test_a_new_store_waits_for_all_replicas_that_there_have_been(replicas):
    replicas.count = 1
    replicas.run(0)
    replicas.put_city()
    done = repair(replicas, "recover", DECREE_WAIT_FOR_REPLICAS="1", DECREE_HAD_REPLICAS_2="true", DECREE_HAD_REPLICAS_3="true")
    assert done.returncode == 0 and "There have been 3 replicas" in done.stderr
    for replicas.count, silent in ((1, "db-1, db-2"), (4, "db-1, db-2, db-3"), (1, "db-1, db-2, db-3")):
        replicas.run(0)
        replicas.logs(0, f"no answer from {silent} (")
        replicas.nodes[0].terminate()


def test_a_recovered_store_waits_only_for_its_first_start(replicas):
    replicas.count = 1
    replicas.run(0)
    replicas.put_city()
    for _ in range(2):
        assert repair(replicas, "recover", DECREE_WAIT_FOR_REPLICAS="2").returncode == 0
        replicas.run(0)
        replicas.logs(0, "no answer from db-1 (")
        replicas.nodes[1].serve("--name=db-1", f"--auto-join=db-{{n}}=127.0.0.1{{n}}:{replicas.port}", "--replicas=3", *QUICK)
        assert replicas.has_city(0)
        replicas.voters(0, 1)
        assert replicas.ask(0, "member", "set", "db-0")
        replicas.lose(1)
        replicas.nodes[0].kill()
        replicas.run(0)
        assert replicas.has_city(0)
    assert repair(replicas, "recover").returncode == 0 and not os.path.exists(f"{replicas.nodes[0].data}/awaited")
    replicas.run(0)
    assert replicas.has_city(0)


def test_a_query_alone_changes_nothing(replicas):
    replicas.count = 2
    replicas.run(0, 1)
    before = replicas.voters(0, 1)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def refuses():
        for node in replicas.nodes[:2]:
            for query in ("replica=0", "replica=1", "replica=2", "replica=31", "replica=-1", "replica=", "x" * 3000, ""):
                assert opener.open(f"http://{node.peer}/roster?{query}", timeout=SECONDS).read()[0] == 1
        return "replica_refused replica=db-2" in replicas.nodes[0].text_of_log() + replicas.nodes[1].text_of_log()

    # This program has the address of db-2 but another name, and its own pattern leads to the members.
    replicas.nodes[2].serve("--name=guest2", f"--auto-join=guest{{n}}=127.0.0.1{{n}}:{replicas.port}", "--replicas=3")
    replicas.logs(2, "has not admitted this replica")
    wait_until(refuses, SECONDS, "the leader refuses")
    replicas.stay_empty(2)
    assert replicas.voters(0, 1) == before


def test_a_restore_of_replica_0(replicas):
    def restore(number):
        subprocess.run([DECREE, "snapshot", "restore", replicas.folder / "backup", "--data", replicas.nodes[number].data],
                       check=True, capture_output=True)

    replicas.run(0, 1, 2)
    replicas.voters(0, 1, 2)
    replicas.put_city()
    assert replicas.ask(0, "snapshot", "save", replicas.folder / "backup")
    replicas.lose(0)
    restore(0)
    replicas.run(0)
    replicas.logs(0, "restored from a snapshot, but a cluster runs at db-1, db-2")
    replicas.lose(1, 2)
    restore(1)
    replicas.run(1)
    assert replicas.nodes[1].wait() == 78 and "only db-0 founds a cluster" in replicas.nodes[1].text_of_log()
    replicas.lose(1)
    replicas.run(1, 2)
    replicas.voters(0, 1, 2)
    assert replicas.has_city(0, 1, 2)


def test_a_restore_that_was_told_of_members(replicas):
    def restore(number, *listed):
        node, members = replicas.nodes[number], ",".join(f"db-{n}=http://{replicas.nodes[n].peer}" for n in listed)
        subprocess.run([DECREE, "snapshot", "restore", replicas.folder / "backup", "--data", node.data, "--name", node.name,
                        "--initial-cluster", members, "--initial-cluster-token=other"], check=True, capture_output=True)

    replicas.count = 2
    replicas.arguments.append("--cluster-token=db.town")
    replicas.run(0, 1)
    replicas.voters(0, 1)
    replicas.put_city()
    assert replicas.ask(0, "snapshot", "save", replicas.folder / "backup")
    replicas.lose(0)
    restore(0, 0)
    replicas.run(0)
    replicas.logs(0, "restored from a snapshot, but a cluster runs at db-1")
    replicas.lose(1)
    replicas.run(1)
    replicas.voters(0, 1)
    replicas.nodes[0].kill()
    replicas.run(0)
    assert replicas.has_city(0, 1)

    replicas.lose(0, 1)
    for number, listed, remedy in ((0, (0, 2), "restore again without"), (1, (1,), "only db-0 founds")):
        restore(number, *listed)
        replicas.run(number)
        assert replicas.nodes[number].wait() == 78 and remedy in replicas.nodes[number].text_of_log()
        replicas.lose(number)
        restore(number, 0, 1)
    replicas.run(0, 1)
    assert replicas.has_city(0, 1)


def test_a_short_secret_stops_only_the_founding(replicas):
    (replicas.folder / "secret").write_text("x" * 13)
    flag = f"--auth-token=jwt,sign-method=HS256,priv-key={replicas.folder}/secret"
    replicas.arguments.append(flag)
    replicas.run(0, 1, 2)
    assert replicas.nodes[0].wait() == 64 and "is too short" in replicas.nodes[0].text_of_log()
    replicas.arguments[-1] = flag + ",short-key=allow"
    replicas.run(0)
    replicas.voters(0, 1, 2)
    replicas.lose(0)
    replicas.arguments[-1] = flag
    replicas.run(0)
    replicas.voters(0, 1, 2)


def test_a_waiting_replica_listens_on_a_name(replicas):
    replicas.arguments = [*QUICK, f"--listen-peer-urls=http://localhost:{replicas.port}"]
    replicas.run(1)
    replicas.logs(1, "replica_waits")
    with urllib.request.urlopen(f"http://localhost:{replicas.port}/roster", timeout=SECONDS) as answer:
        assert answer.status == 200
    assert replicas.nodes[1].terminate() == 0


def test_a_replica_on_the_folder_of_etcd_admits_others(replicas):
    first = replicas.nodes[0]
    first.process = subprocess.Popen(
        [*WITH_PARENT, program("etcd"), "--name=db-0", f"--data-dir={first.data}", "--heartbeat-interval=10",
         "--election-timeout=100", f"--initial-cluster=db-0=http://{first.peer}",
         *(f"--{flag}-urls=http://{first.peer}" for flag in ("listen-peer", "initial-advertise-peer")),
         *(f"--{flag}-urls=http://{first.endpoint}" for flag in ("listen-client", "advertise-client"))],
        stderr=subprocess.DEVNULL)
    replicas.put_city()
    first.terminate()
    replicas.run(0, 1, 2)
    replicas.voters(0, 1, 2)
    assert replicas.has_city(1, 2)


@pytest.mark.parametrize("line, complaint", [
    ("--replicas=3", "need each other"), ("--auto-join=a{n}=127.0.0.1:1{n}", "need each other"),
    ("--request-founding", "needs --auto-join"), ("--once=a/b", "need --request-founding"),
    ("--keep-backups=a/b", "need --request-founding"),
    ("--replicas=3 --auto-join=a{n}=127.0.0.1:1", "in both name and address"),
    ("--replicas=3 --auto-join=a{n}=127.0.0.1:1{n} --name=b1", "such as a0, not 'b1'"),
    ("--replicas=3 --auto-join=a{n}=127.0.0.1:1{n} --name=a3", "beyond --replicas 3"),
    ("--replicas=3 --auto-join=a{n}=127.0.0.1:1{n} --name=a0 --join", "leave out --join"),
    ("--replicas=3 --auto-join=a{n}=https://127.0.0.1:1{n} --name=a0", "no peer certificate"),
    ("--replicas=3 --auto-join=a{n}=127.0.0.1:1{n} --name=a0 --cluster=a0=127.0.0.1:10", "--cluster does not go with")])
def test_wrong_lines(tmp_path, line, complaint):
    done = subprocess.run([DECREE, "serve", *line.split()], cwd=tmp_path, capture_output=True, text=True, timeout=SECONDS)
    assert done.returncode == 64 and complaint in done.stderr

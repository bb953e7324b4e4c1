# SPDX-License-Identifier: MIT
"""test_start_scripts.py -- what scripts and charts for etcd give a member and wait for: places and lines of the log, SRV records,
several peer URLs. Runs in sandbox.py."""
import contextlib
import gzip
import json
import os
import shutil
import socket
import subprocess

import pytest

from certificates import Authority
from needs import has_ipv6
from test_finding_servers import srv
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")

pytest_plugins = ["as_etcd", "test_finding_servers"]

SECONDS = 60
ESTABLISHED = "established TCP streaming connection with remote peer"
REMOVED = "the member has been permanently removed from the cluster"
THREE = "--initial-cluster=" + ",".join(f"m{i}=http://127.0.0.1:700{i}" for i in (1, 2, 3))
NOISE = {f"ETCD_UNKNOWN_{i:04}_{'X' * 200}": "1" for i in range(3000)}  # each of these variables causes a warning


def events(text):
    return [line.split()[2] for line in text.splitlines() if line[0].isdigit()]


def names(etcdctl):
    return sorted(member.get("name", "") for member in json.loads(etcdctl("member", "list", "-w", "json").stdout)["members"])


# ---- where the log is written ----

def test_each_place_gets_the_log(etcd, tmp_path):
    (tmp_path / "old.log").write_text("0 earlier line\n")
    member = etcd(1, f"--log-outputs=old.log, stdout,file://{tmp_path}/new.log").serves()
    wait_until(lambda: "serving client traffic" in (tmp_path / "new.log").read_text(), SECONDS, "the file has the start")
    (tmp_path / "new.log").rename(tmp_path / "moved.log")
    member.stop()
    assert events((tmp_path / "old.log").read_text()) == ["line", *events(member.log)]
    assert events((tmp_path / "moved.log").read_text() + (tmp_path / "new.log").read_text()) == events(member.log)
    assert events((tmp_path / "new.log").read_text())[-1] == "stopped"
    assert "cannot listen" in etcd(1, "--log-outputs=old.log", "--listen-client-urls=http://192.0.2.1:1").refusal()
    assert "error ended reason=\"cannot listen" in (tmp_path / "old.log").read_text()


def test_the_journal(etcd):
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)
    etcd(1, "--log-outputs=systemd/journal").says("goes to standard error instead").serves().stop()
    os.makedirs("/run/systemd/journal")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        journal.bind("/run/systemd/journal/socket")
        journal.settimeout(SECONDS)
        member = etcd(1, "--log-outputs=systemd/journal")
        while "ready to serve" not in (entry := journal.recv(9000).decode()):
            pass
    assert entry.startswith("PRIORITY=6\nSYSLOG_IDENTIFIER=etcd\nMESSAGE=2") and entry.count("\n") == 3
    assert events(member.log) == []


def test_a_stalled_full_or_missing_file_stops_nothing(etcd, etcdctl, tmp_path):
    os.mkfifo(tmp_path / "pipe")
    with open(os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as pipe:
        member = etcd(1, "--log-outputs=pipe,/dev/full,no/folder", **NOISE).serves()
        assert etcdctl("put", "a", "b").stdout == "OK\n"
        assert 'place="no/folder" reason="No such file' in member.says('place="/dev/full" reason="No space').log
        taken = bytearray()
        wait_until(lambda: taken.extend(pipe.read(1 << 20) or b"") or b"log_lines_dropped count=" in taken, SECONDS, "it is told")
    member.stop()


def test_rotation(etcd, tmp_path):
    logs = tmp_path / "logs"
    logs.mkdir()
    (logs / "e.log").write_bytes(bytes((1 << 20) - 100))
    for name in ["e-2001-01-01T00-00-00.000.log.gz", "e-2999-01-01T00-00-00.000.log", "e-other.log"]:
        (logs / name).write_text("old")
    flags = ["--log-outputs=logs/e.log,stderr", "--enable-log-rotation", "--log-rotation-config-json"]
    member = etcd(1, *flags, '{"maxsize": 1, "MaxAge": 30, "compress": true}').serves()
    wait_until(lambda: len(list(logs.glob("*"))) == 4 and len(list(logs.glob("*.log"))) == 2, SECONDS, "the backups are tidy")
    member.stop()
    ours, future = sorted(logs.glob("*.gz"))
    assert gzip.decompress(ours.read_bytes()).startswith(bytes(1 << 19)) and gzip.decompress(future.read_bytes()) == b"old"
    assert events((logs / "e.log").read_text())[-1] == "stopped"
    etcd(1, *flags, '{"maxbackups": 1}').serves().stop()
    assert sorted(os.listdir(logs)) == [future.name, "e-other.log", "e.log"]
    etcd(1, *flags, '{"maxsize": "1"}').says("the defaults apply").serves()


# ---- lines of the log ----

def test_the_verdicts_that_bitnami_waits_for(etcd, etcdctl, tmp_path):
    """Bitnami's start script deletes a member's data unless the log shows the line ESTABLISHED first."""
    first = etcd(1, THREE).says("ready name=")
    assert etcdctl("endpoint", "status", "--cluster", "--command-timeout=300ms").returncode != 0, "no cluster exists yet"
    second, third = etcd(2, THREE), etcd(3, THREE)
    third.says(ESTABLISHED).stop()
    assert etcdctl("endpoint", "--cluster", "status", at=second.serves().endpoint).stdout.count("\n") >= 2
    etcd(3, THREE).says(ESTABLISHED).stop()

    (tmp_path / "m3.etcd").rename(tmp_path / "kept")
    assert '"level":"fatal"' in etcd(3, THREE).refusal()
    assert json.loads(etcd(3, THREE, "--log-format=json").refusal().splitlines()[-2])["level"] == "fatal"
    shutil.rmtree(tmp_path / "m3.etcd", ignore_errors=True)
    stranger = etcd(3, THREE, "--initial-cluster-token=other").says('"error":"cluster ID mismatch"')
    stranger.stop()

    line = next(line for line in etcdctl("member", "list").stdout.splitlines() if "127.0.0.1:7003" in line)
    assert etcdctl("member", "remove", line.split(",")[0]).returncode == 0
    assert ESTABLISHED not in etcd(3, THREE, "--data-dir=kept").says(REMOVED).log
    assert "mismatch" not in first.log + second.log
    assert "fatal" not in etcd(1, THREE, "--data-dir=other").refusal(), "other data do not mend a busy port"
    (tmp_path / "etcds/member/snap").mkdir(parents=True)
    (tmp_path / "etcds/member/snap/db").write_bytes(b"damaged" * 9000)
    assert "fatal" not in etcd(4, "--data-dir=etcds").refusal(), "the files of an etcd must stay"


# ---- the default peer URL ----

def test_a_grown_member_at_the_default_address_founds_no_second_store(etcd, etcdctl, tmp_path):
    default = "--initial-advertise-peer-urls=http://localhost:2380"
    first = etcd(1, default).serves()
    assert etcdctl("member", "add", "m2", "--learner", "--peer-urls=http://127.0.0.1:7002").returncode == 0
    etcd(2, "--initial-cluster=m1=http://localhost:2380,m2=http://127.0.0.1:7002", "--initial-cluster-state=existing").serves()
    first.stop()
    shutil.rmtree(tmp_path / "m1.etcd")
    assert "member replace m1" in etcd(1, default).refusal()
    assert not (tmp_path / "m1.etcd/member/identity").exists()


# ---- several peer URLs ----

@pytest.mark.parametrize("transport", ["tcp", "grpc"])
def test_all_peer_urls_are_tried(etcd, etcdctl, transport):
    """The first peer URL of each member is useless. Nobody listens there, or, for m2, another program that never answers."""
    def urls(i):
        return [f"http://127.0.0.1:710{i}", f"http://[::1]:720{i}" if i == 1 and has_ipv6() else f"http://localhost:720{i}"]

    def start(i, members, *more):
        cluster = ",".join(f"m{j}={url}" for j in members for url in urls(j))
        listen = f"http://127.0.0.1:730{i},{urls(i)[1]},http://192.0.2.1:1"
        return etcd(i, "--initial-cluster", cluster, "--initial-advertise-peer-urls", ",".join(urls(i)), "--transport", transport,
                    "--listen-peer-urls", f"http://127.0.0.2:710{i},{listen}", *more)

    with socket.create_server(("127.0.0.1", 7102)) if transport == "tcp" else contextlib.nullcontext():
        for member in [start(1, [1, 2]), start(2, [1, 2])]:
            member.serves().says("peer_url_unused host=192.0.2.1")
        assert ",".join(urls(2)) in etcdctl("member", "list").stdout
        wait_until(lambda: etcdctl("member", "add", "m3", "--peer-urls", ",".join(urls(3))).returncode == 0, SECONDS,
                   "it is added")
        start(3, [1, 2, 3], "--initial-cluster-state=existing").serves()


# ---- SRV records ----

def test_members_from_srv_records(etcd, etcdctl, records):
    found = records["_etcd-server-blue._tcp.db.test"] = [srv(0, 7000 + i, f"Host{i}.db.test") for i in (1, 2)]
    flags = ["--discovery-srv=db.test", "--discovery-srv-name=blue"]
    assert 'cannot find local etcd member "m3" in SRV records' in etcd(3, *flags).refusal()
    assert "multiple discovery or bootstrap flags" in etcd(1, *flags, THREE).refusal()
    assert "_etcd-server._tcp.db.test: there is no usable SRV record" in etcd(1, flags[0]).refusal()
    assert "scheme mismatch" in etcd(1, *flags, "--initial-advertise-peer-urls=https://host1.db.test:7001").refusal()
    first = etcd(1, *flags).says("ready name=")
    found.reverse()
    second = etcd(2, *flags, "--initial-advertise-peer-urls=http://host2.db.test:7002").serves()
    first.serves()
    wait_until(lambda: names(etcdctl) == ["m1", "m2"], SECONDS, "clients see the names of --name")

    wait_until(lambda: etcdctl("member", "add", "m3", "--peer-urls=http://127.0.0.1:7003").returncode == 0, SECONDS,
               "it is added")
    found.append(srv(0, 7003, "host3.db.test"))
    third = etcd(3, *flags, "--initial-cluster-state=existing").serves()
    records.clear()
    for member in (second, third):
        member.stop()
        etcd(member.i, *flags).serves()
    assert names(etcdctl) == ["m1", "m2", "m3"]


@pytest.mark.parametrize("host, has_ca_file, works", [("db.test", False, True), ("peer.db.test", False, False),
                                                      ("peer.db.test", True, True)])
def test_without_a_ca_file_discovered_peers_need_a_certificate_for_the_domain(etcd, records, tmp_path, host, has_ca_file, works):
    ca = Authority(tmp_path)
    pair = ca.issue("peer", hosts=[host])
    records["_etcd-server-ssl._tcp.db.test"] = [srv(0, 7000 + i, "peer.db.test") for i in (1, 2)]
    members = [etcd(i, "--discovery-srv=db.test", f"--initial-advertise-peer-urls=https://peer.db.test:700{i}",
                    "--peer-cert-file", pair.cert, "--peer-key-file", pair.key,
                    *(["--peer-trusted-ca-file", ca.cert] if has_ca_file else ["--peer-allow-plaintext"]),
                    SSL_CERT_FILE=ca.cert) for i in (1, 2)]
    members[0].says("ready to serve" if works else "is for peer.db.test, not for db.test")
